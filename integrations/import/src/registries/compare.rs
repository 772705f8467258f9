//! Compares an index of the source with the packages here, after all files were copied.
//!
//! The index is read with the parser that a remote of its type uses, so it shows what a client would resolve there.

use std::collections::HashMap;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, OnceLock};

use async_trait::async_trait;
use axum::body::Bytes;
use integrations_sources::SourceError;
use integrations_sources::registries::{File, Index, Item, List, RegistrySource, Task};
use registry_core::{Owners, PackageIndex, Release, ReleaseFile, VersionState};
use registry_protocol::{Documents, Error, Format, Package};

use super::copy::{Copier, Done};
use super::items::Outcome;
use super::layout;
use crate::limits::EXAMPLES;
use crate::run::{Result, Stop};

/// The documents of one index, with what happened to their requests.
#[derive(Debug)]
struct SourceDocuments {
    source: Arc<RegistrySource>,
    failure: OnceLock<SourceError>,
    has_any: AtomicBool,
    lacks_any: AtomicBool,
    index: Index,
}

#[async_trait]
impl Documents for SourceDocuments {
    async fn get(
        &self,
        url: &str,
        accept: &'static str,
    ) -> registry_protocol::Result<Option<Bytes>> {
        // The fixed documents only locate others, whose addresses are known.
        let url = match (self.index.repository.kind.as_str(), url.rsplit('/').next()) {
            ("cargo", Some("config.json")) => return Ok(Some(r#"{"dl": "crates"}"#.into())),
            ("terraform", Some("terraform.json")) => {
                return Ok(Some(r#"{"modules.v1": "/", "providers.v1": "/"}"#.into()));
            }
            ("terraform", _) => self.source.terraform_versions_url(&self.index),
            ("vagrant", _) => url.replace("/api/v2/vagrant/", "/"),
            _ => url.to_owned(),
        };
        let found = self.source.document(&url, accept).await;
        let found = found.map_err(|error| Error::invalid(self.failure.get_or_init(|| error)))?;
        self.lacks_any.fetch_or(found.is_none(), Relaxed);
        // An index that has not been built yet offers nothing.
        let is_built = |it: &Vec<u8>| {
            !it.is_empty()
                && (!url.ends_with("/repomd.xml")
                    || String::from_utf8_lossy(it).contains("primary"))
        };
        Ok(found
            .filter(is_built)
            .inspect(|_| self.has_any.store(true, Relaxed))
            .map(Bytes::from))
    }
}

/// Returns how a listed file differs from those of its version here.
fn file_difference(listed: &ReleaseFile, release: &Release, here: &Release) -> Option<String> {
    let agree = |a: &str, b: &str| a.is_empty() || b.is_empty() || a.eq_ignore_ascii_case(b);
    let sums = &listed.checksums;
    let is_present = match listed.name.rsplit('.').next() {
        Some("metadata") => true,
        Some("provenance" | "asc") => here.file(&listed.name).is_some(),
        _ => here.files.iter().map(|it| &it.checksums).any(|it| {
            agree(&sums.sha256, &it.sha256)
                && agree(&sums.sha512, &it.sha512)
                && agree(&sums.sha1, &it.sha1)
        }),
    };
    let is_yanked = || {
        serde_json::from_str::<serde_json::Value>(&listed.metadata)
            .is_ok_and(|it| it["yanked"].is_string())
    };
    match is_present {
        false => Some(format!("{} is missing or has other content", listed.name)),
        true => (!release.is_yanked() && is_yanked()).then(|| {
            format!(
                "{} is yanked, but only whole versions can be yanked here",
                listed.name
            )
        }),
    }
}

impl Copier<'_> {
    pub(super) fn format(&self, index: &Index) -> Result<&'static dyn Format> {
        let kind = &index.repository.kind;
        self.publisher
            .server
            .format(kind)
            .ok_or_else(|| Stop::Permanent(format!("this server has no {kind} registry")))
    }

    /// Returns the index of a file's package, for the types whose indexes the source may not list as files.
    pub(super) async fn index_of(&self, file: &File, sha256: &str) -> Result<Option<Index>> {
        let kind = file.repository.kind.as_str();
        let name = match kind {
            "cargo" | "npm" => layout::package_name(file),
            "pypi" => {
                layout::package_name(file).map(|it| self.publisher.key(&self.owner, kind, &it).name)
            }
            "conan" => Some(String::new()),
            "conda" => file.path.rsplit_once('/').map(|it| it.0.to_owned()),
            "composer" | "go" | "hex" | "nuget" | "pub" | "rubygems" | "terraform" | "vagrant" => {
                self.publisher
                    .package_with(&self.owner, kind, sha256)
                    .await?
            }
            _ => None,
        };
        Ok(name.map(|it| Index::new(&file.repository, &it)))
    }

    /// Returns the packages of an index, or `None` if the source does not serve it.
    pub(super) async fn read_index(&self, index: &Index) -> Result<Option<Vec<PackageIndex>>> {
        let documents = Arc::new(SourceDocuments {
            source: Arc::clone(&self.source),
            failure: OnceLock::new(),
            has_any: false.into(),
            index: index.clone(),
            lacks_any: false.into(),
        });
        let (channel, section) = split_channel(index);
        let url = format!("{}{channel}", self.source.client_url(&index.repository));
        let upstream = self
            .publisher
            .server
            .foreign_upstream(url, documents.clone());
        let format = self.format(index)?;
        let parsed = match (index.is_catalog(), format.canonical_name(&index.name)) {
            (true, _) => format.fetch_catalog(&upstream, section).await,
            (false, Ok(name)) => format
                .fetch_package(&upstream, &name)
                .await
                .map(Vec::from_iter),
            (false, Err(_)) => return Ok(None),
        };
        match documents.failure.get() {
            Some(failure) => Err(failure.clone().into()),
            None if !documents.has_any.load(Relaxed) => {
                let must_exist = index.repository.kind == "npm" || !index.revision.is_empty();
                match must_exist && documents.lacks_any.load(Relaxed) {
                    true => Err(Stop::Permanent(
                        "the source has files of this index, but does not serve it".to_owned(),
                    )),
                    false => Ok(None),
                }
            }
            None => parsed.map(Some).map_err(|cause| {
                Stop::Permanent(format!("the source's index cannot be compared: {cause}"))
            }),
        }
    }

    pub(super) async fn local_package(
        &self,
        format: &'static dyn Format,
        name: &str,
    ) -> Result<Option<Package>> {
        let (registry, key) = (
            self.publisher.registry(),
            self.publisher.key(&self.owner, format.name(), name),
        );
        let Some((_, guarded)) = registry
            .find_by_name(&Owners::Named(key.owner), format.name(), &key.name)
            .await?
            .exact
            .pop()
        else {
            return Ok(None);
        };
        let head = registry.read(&self.migration.viewer, guarded).await?;
        Ok(self
            .publisher
            .server
            .load(format, vec![head])
            .await
            .map_err(|it| Stop::Temporary(it.message))?
            .pop())
    }

    /// Reports what the source offers and this registry does not, and lists the states and tags to copy.
    pub(super) async fn compare(&self, index: &Index, earlier: &str) -> Result<Done> {
        let mut done = Done::because(Outcome::Listed, "");
        if !earlier.is_empty() && earlier == index.revision {
            return Ok(done);
        }
        let (format, mut differences) = (self.format(index)?, Vec::new());
        let Some(packages) = self.read_index(index).await? else {
            return Ok(Done::because(
                Outcome::Skipped,
                "the source does not serve this index, so only the files were compared",
            ));
        };
        for package in &packages {
            let local = self
                .local_package(format, &local_name(index, package))
                .await?;
            let by_key = HashMap::<_, _>::from_iter(
                local
                    .iter()
                    .flat_map(|it| &it.releases)
                    .map(|it| (format.release_key(&it.version), it)),
            );
            for release in &package.releases {
                let exact = local.as_ref().and_then(|it| it.release(&release.version));
                let Some(here) =
                    exact.or(by_key.get(&format.release_key(&release.version)).copied())
                else {
                    differences.push(format!("{} {} is missing", package.name, release.version));
                    continue;
                };
                differences.extend(
                    release
                        .files
                        .iter()
                        .filter_map(|it| file_difference(it, release, here)),
                );
                if !index.is_catalog() && [release.state, here.state] != [VersionState::Active; 2] {
                    done.found.push(state_item(index, release, here));
                }
            }
        }
        if index.repository.kind == "npm" {
            done.found.extend(
                self.source
                    .list(&List::Packument(
                        index.repository.clone(),
                        index.name.clone(),
                    ))
                    .await?,
            );
        }
        done.fingerprint = Some(index.revision.clone());
        if !differences.is_empty() {
            let examples = differences[..differences.len().min(EXAMPLES)].join("; ");
            (done.outcome, done.fingerprint) = (Outcome::LeftOut, Some(String::new()));
            done.reason = format!(
                "clients get other results here ({} in all): {examples}",
                differences.len()
            );
        }
        Ok(done)
    }
}

/// Returns the item that copies a version's state. For npm it shares its record with the item of a deprecation.
fn state_item(index: &Index, listed: &Release, here: &Release) -> Item {
    let label = if index.repository.kind == "npm" {
        "deprecation"
    } else {
        "state"
    };
    let task = Task::State {
        name: index.name.clone(),
        version: here.version.clone(),
        state: listed.state.as_str().to_owned(),
        reason: listed.reason.clone(),
    };
    index.repository.item(
        &format!("{}@{} ({label})", index.name, listed.version),
        task,
    )
}

/// Splits the name of a conda index into its channel, with a leading slash, and its platform.
fn split_channel(index: &Index) -> (String, &str) {
    match index
        .name
        .rsplit_once('/')
        .filter(|_| index.repository.kind == "conda")
    {
        Some((channel, platform)) => (format!("/{channel}"), platform),
        None => (String::new(), &index.name),
    }
}

/// Returns the name that a package of an index has here.
fn local_name(index: &Index, package: &PackageIndex) -> String {
    match index.repository.kind.as_str() {
        "conda" => format!(
            "{}{}/{}",
            index.repository.name,
            split_channel(index).0,
            package.name
        ),
        _ => package.name.clone(),
    }
}
