//! The revisions, binaries and files of an upstream's recipe.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use registry_common::parse::{parse_time, to_metadata};
use registry_protocol::{
    Context, Error, FileSource, Package, ReleaseFile, Result, UpstreamVersion, encode_segment,
};
use runtime::Timestamp;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::reference::{MANIFEST, Reference, Revision, check_part, is_file_name};

/// The most downloaded revisions of a reference, or missing binaries of a version, that are recorded.
const MAX_RECORDED: usize = 1000;

#[derive(Deserialize)]
struct RevisionList {
    revisions: Vec<ListedRevision>,
}

#[derive(Deserialize)]
struct ListedRevision {
    revision: String,
    time: String,
}

#[derive(Deserialize)]
struct FileList {
    files: BTreeMap<String, IgnoredAny>,
}

/// A recipe or binary of an upstream.
pub(super) struct Proxied<'a> {
    version: UpstreamVersion<'a>,
    reference: &'a Reference<'a>,
}

impl<'a> Proxied<'a> {
    pub(super) fn new(
        context: &'a Context,
        package: &'a Package,
        reference: &'a Reference<'a>,
    ) -> Result<Self> {
        let version = context.upstream_version(package, reference.version);
        let version = version.ok_or_else(|| reference.not_found())?;
        Ok(Self { version, reference })
    }

    async fn get<T: DeserializeOwned + Send + 'static>(&self, path: &str) -> Result<T> {
        let found = self
            .version
            .json(&format!("{}/{path}", self.reference.path))
            .await?;
        found.ok_or_else(|| self.reference.not_found())
    }

    /// Returns the upstream's list. A binary that it lacked stays missing while it is down, so that
    /// clients still build it or take a compatible one.
    async fn list(&self, is_urgent: bool) -> Result<Vec<ListedRevision>> {
        let Reference {
            name,
            version,
            binary,
            path,
        } = self.reference;
        let found = self
            .version
            .current_json::<RevisionList>(&format!("{path}/revisions"), is_urgent)
            .await;
        if let Some((recipe, id)) = binary
            && !matches!(found, Ok(Some(_)))
        {
            let (key, binary) = (
                format!("missing {name} {version}"),
                format!("{recipe}:{id}"),
            );
            let mut missing: Vec<String> = self.recorded(&key).await?;
            if missing.contains(&binary) {
                return Ok(Vec::new());
            }
            if found.is_ok() {
                missing.insert(0, binary);
                self.record(&key, missing).await?;
            }
        }
        Ok(found?.map(|it| it.revisions).unwrap_or_default())
    }

    /// Returns the revisions of any age, newest first.
    async fn all_revisions(&self, is_urgent: bool) -> Result<Vec<Revision>> {
        let mut revisions = Vec::new();
        for listed in self.list(is_urgent).await? {
            check_part("revision", &listed.revision)
                .map_err(|error| self.version.failed(&error.message))?;
            let time = parse_time(&listed.time);
            revisions.push(Revision {
                id: listed.revision,
                time: time.ok_or_else(|| self.version.failed("a revision has an invalid time"))?,
                is_withdrawn: false,
            });
        }
        for (id, time) in self.downloaded().await? {
            if self.version.keeps_removed() && !revisions.iter().any(|it| it.id == id) {
                revisions.push(Revision {
                    id,
                    time,
                    is_withdrawn: true,
                });
            }
        }
        revisions.sort_by_key(|it| Reverse(it.time));
        Ok(revisions)
    }

    /// Returns the revisions that have the minimum age, newest first.
    pub(super) async fn revisions(&self, is_urgent: bool) -> Result<Vec<Revision>> {
        let mut revisions = self.all_revisions(is_urgent).await?;
        let what = format!("every revision of {}", self.reference);
        // A binary that is too new counts as missing, so that the client can build it.
        if let Some(oldest) = revisions.last().filter(|_| self.reference.binary.is_none()) {
            self.version.check_age(&what, oldest.time)?;
        }
        revisions.retain(|it| self.version.check_age(&what, it.time).is_ok());
        let cached = match self.version.is_in_outage().await {
            true => self.downloaded().await?,
            false => Vec::new(),
        };
        for revision in &mut revisions {
            revision.is_withdrawn |=
                !cached.is_empty() && cached.iter().all(|it| it.0 != revision.id);
            revision.is_withdrawn |= self.denial(&revision.id).await?.is_some();
        }
        Ok(revisions)
    }

    async fn denial(&self, revision: &str) -> Result<Option<String>> {
        self.version
            .denial(&self.reference.stored_version(revision))
            .await
    }

    /// Returns the time of a revision that may be served.
    async fn admit(&self, revision: &str) -> Result<Timestamp> {
        if let Some(message) = self.denial(revision).await? {
            return Err(Error::forbidden(message));
        }
        for is_urgent in [false, true] {
            let revisions = self.all_revisions(is_urgent).await?;
            if let Some(found) = revisions.iter().find(|it| it.id == revision) {
                self.version
                    .check_age(&format!("{}#{revision}", self.reference), found.time)?;
                return Ok(found.time);
            }
        }
        Err(self.reference.lacks(revision))
    }

    /// Returns the revisions that clients have downloaded, with their times.
    async fn downloaded(&self) -> Result<Vec<(String, Timestamp)>> {
        self.recorded(&self.reference.path).await
    }

    async fn recorded<T: DeserializeOwned>(&self, key: &str) -> Result<Vec<T>> {
        Ok(serde_json::from_slice(&self.version.note(key).await?).unwrap_or_default())
    }

    async fn record<T: Serialize>(&self, key: &str, mut newest_first: Vec<T>) -> Result<()> {
        newest_first.truncate(MAX_RECORDED);
        let text = to_metadata(&newest_first)?;
        self.version.save_note(key, text).await
    }

    pub(super) async fn configurations(&self, revision: &str) -> Result<Value> {
        self.admit(revision).await?;
        Ok(Value::Object(
            self.get(&format!("revisions/{revision}/search")).await?,
        ))
    }

    pub(super) async fn file_names(&self, revision: &str) -> Result<Vec<String>> {
        self.admit(revision).await?;
        let list: FileList = self.get(&format!("revisions/{revision}/files")).await?;
        let names = list.files.keys().map(|name| name.replace('\\', "/"));
        Ok(names.filter(|name| is_file_name(name)).collect())
    }

    /// Returns a file to download, and records that its revision is in use.
    pub(super) async fn file(&self, revision: &str, name: &str) -> Result<ReleaseFile> {
        let (time, path) = (self.admit(revision).await?, &self.reference.path);
        if name == MANIFEST {
            let mut downloaded = self.downloaded().await?;
            if !downloaded.iter().any(|(id, _)| id == revision) {
                downloaded.insert(0, (revision.to_owned(), time));
                self.record(path, downloaded).await?;
            }
        }
        let encoded = Vec::from_iter(name.split('/').map(encode_segment)).join("/");
        Ok(ReleaseFile {
            name: self.reference.stored_file(revision, name),
            source: FileSource::Upstream(format!("{path}/revisions/{revision}/files/{encoded}")),
            ..ReleaseFile::default()
        })
    }
}
