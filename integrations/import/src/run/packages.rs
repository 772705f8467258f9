//! The stage that copies packages.

use std::mem;

use axum::body::Body;
use domain::Viewer;
use http::StatusCode;
use integrations_sources::registries::Hashes;
use integrations_sources::{Package, PackageFile, Source, SourceError};
use platform_db::ReadPoint;
use registry_core::{Migration, PackageKey, VisibilitySetting};
use registry_protocol::encode_segment;

use super::download::Outcome;
use super::images::Destination;
use super::merge::{KEPT, REPLACED};
use super::records::digest;
use super::{Result, Run, Stop};
use crate::checkpoint::Kind;
use crate::limits::{NPM_TARBALL_BYTES, STAGE_ATTEMPTS};
use crate::publisher::{Publisher, Refusal};
use crate::upload::{Upload, encode_path};

/// A version on its way from the source to its place here.
pub(super) struct Transfer<'a> {
    pub(super) source: &'a Source,
    pub(super) publisher: &'a Publisher,
    pub(super) package: &'a Package,
    pub(super) key: PackageKey,
    pub(super) migration: Migration,
}

impl From<Refusal> for Stop {
    fn from(Refusal { status, message }: Refusal) -> Self {
        let is_slow = matches!(status.as_u16(), 408 | 429);
        match status.is_server_error() || is_slow {
            true => Self::Temporary(message),
            false => Self::Permanent(message),
        }
    }
}

impl Run<'_> {
    pub(super) async fn import_packages(&mut self, source: &Source) -> Result {
        let packages = match source.packages().await {
            Ok(packages) => packages,
            Err(error) => {
                let cause = self
                    .tolerate_after(STAGE_ATTEMPTS, source, error.into())
                    .await?;
                self.progress
                    .omit_gap("The source did not list its packages.", cause);
                return Ok(());
            }
        };
        let reason =
            "The source refused to list some packages. The token may lack the scope for them.";
        self.progress.omissions.remove(reason);
        if !packages.refusals.is_empty() {
            self.check_access(source).await?;
        }
        for refusal in &packages.refusals {
            self.progress.omit(reason, refusal);
        }
        let accounts = &self.module.state.forge.accounts;
        let creator = accounts.by_id(self.import.user_id, ReadPoint::Linearizable);
        let gone = || Stop::Permanent("the account that started the import is gone".to_owned());
        let viewer = Viewer::with_password(creator.await?.ok_or_else(gone)?);
        for package in packages.versions.iter().skip(self.progress.stored_items) {
            Box::pin(self.add_package(source, &viewer, package)).await?;
            self.progress.stored_items += 1;
            self.save().await?;
        }
        Ok(())
    }

    async fn add_package(&mut self, source: &Source, viewer: &Viewer, package: &Package) -> Result {
        let label = format!("{} {} {}", package.kind, package.name, package.version);
        if !package.is_linked && !self.import.plan.options.owner_packages {
            let reason = "Packages of the owner that belong to no repository were not selected.";
            self.progress.omit(reason, label);
            return Ok(());
        }
        self.progress.tally(Kind::Packages).listed += 1;
        if !package.is_supported() {
            let reason = "Packages of these types cannot be imported from this source.";
            self.progress.omit(reason, label);
            return Ok(());
        }
        let publisher = &self.module.publisher;
        let key = publisher.key(&self.repository.owner.name, &package.kind, &package.name);
        let follows = package.is_linked && !package.is_private;
        if !(follows && self.repository.is_public()) && publisher.is_shared(&key).await? {
            let reason = "Private versions were left out, because a package of that name is not private here.";
            self.progress.omit(reason, label);
            return Ok(());
        }
        let migration = Migration {
            viewer: viewer.clone(),
            repository: package.is_linked.then_some(self.repository.key),
            visibility: match follows {
                true => VisibilitySetting::Inherit,
                false => VisibilitySetting::Private,
            },
            published: package.created,
        };
        let transfer = Transfer {
            source,
            publisher,
            package,
            key,
            migration,
        };
        let copied = match package.kind.as_str() {
            "container" => Box::pin(self.copy_image(&transfer)).await,
            _ => Box::pin(self.copy_version(&transfer, &label)).await,
        };
        match copied {
            Ok(()) => self.progress.tally(Kind::Packages).imported += 1,
            Err(stop) => {
                let is_gap = matches!(stop, Stop::Temporary(_));
                let example = format!("{label} ({})", self.tolerate(source, stop).await?);
                let reason = "These package versions could not be copied, or only in part.";
                match is_gap {
                    true => self.progress.omit_gap(reason, example),
                    false => self.progress.omit(reason, example),
                }
            }
        }
        Ok(())
    }

    fn package_id(&self, key: &PackageKey, part: &str, name: &str) -> i64 {
        self.id(format_args!(
            "package {} {} {part} {name}",
            key.package_type, key.name
        ))
    }

    /// Returns whether a tag may be set: `here` is what it names now. An update leaves a tag that was moved
    /// or deleted here.
    async fn may_set_tag(
        &mut self,
        key: &PackageKey,
        tag: &str,
        here: Option<String>,
    ) -> Result<bool> {
        if !self.is_update() || here == self.noted(self.package_id(key, "tag", tag)).await? {
            return Ok(true);
        }
        let (name, overwrites) = (
            format!("{} {} (tag {tag})", key.package_type, key.name),
            self.import.plan.options.overwrites,
        );
        match overwrites {
            true => self.progress.omit(REPLACED, name),
            false => self.progress.omit_gap(KEPT, name),
        }
        Ok(overwrites)
    }

    async fn copy_image(&mut self, transfer: &Transfer<'_>) -> Result {
        let (publisher, key, package) = (transfer.publisher, &transfer.key, transfer.package);
        let (is_digest, mut tags) = (package.version.contains(':'), Vec::new());
        if !is_digest
            && !self
                .may_set_tag(
                    key,
                    &package.version,
                    publisher.digest(key, &package.version).await?,
                )
                .await?
        {
            return Ok(());
        }
        for tag in &package.tags {
            let here = publisher.digest(key, tag).await?;
            if here.as_ref() == Some(&package.version) || self.may_set_tag(key, tag, here).await? {
                tags.push(tag.clone());
            }
        }
        let destination = Destination {
            publisher,
            key,
            migration: &transfer.migration,
        };
        Box::pin(destination.copy(transfer.source.image(package), &package.version, &tags)).await?;
        tags.extend((!is_digest).then(|| package.version.clone()));
        for tag in tags {
            let (id, digest) = (
                self.package_id(key, "tag", &tag),
                publisher.digest(key, &tag).await?,
            );
            self.rows
                .notes
                .extend(digest.map(|digest| (id, None, digest)));
        }
        Ok(())
    }

    /// Copies a version's files. An update skips a version that an earlier run copied, which may have been
    /// deleted here since, unless the source has other files now.
    async fn copy_version(&mut self, transfer: &Transfer<'_>, label: &str) -> Result {
        let (key, package) = (&transfer.key, transfer.package);
        let mut files = transfer.source.package_files(package).await?;
        let id = self.package_id(key, "version", &package.version);
        let content = digest(&String::from_iter(
            files.iter().map(|it| format!("{} {},", it.name, it.sha256)),
        ));
        let before = self.noted(id).await?;
        let reason = "The source does not list the files of these versions, so only the usual ones were copied.";
        let has_guessed = files.iter().any(|file| file.is_guess);
        if before.as_ref() != Some(&content) {
            let mut all = Vec::new();
            for file in &mut files {
                for tag in mem::take(&mut file.tags) {
                    let here = transfer.publisher.alias(key, &tag).await?;
                    if here.as_ref() == Some(&package.version)
                        || self.may_set_tag(key, &tag, here).await?
                    {
                        all.push(self.package_id(key, "tag", &tag));
                        file.tags.push(tag);
                    }
                }
            }
            Box::pin(transfer.copy_files(&files)).await?;
            self.rows.notes.extend(
                all.into_iter()
                    .map(|id| (id, None, package.version.clone())),
            );
            self.rows.notes.push((id, None, content));
            self.count_change(Kind::Packages, before.is_none());
        }
        self.progress.omit_many(reason, has_guessed.into(), label);
        Ok(())
    }
}

impl Transfer<'_> {
    async fn copy_files(&self, files: &[PackageFile]) -> Result {
        if files.is_empty() {
            return Err(Stop::Permanent("it has no files".to_owned()));
        }
        for file in files {
            let response = match self.source.download_package(self.package, file).await {
                Err(SourceError::NotFound(_)) if file.is_guess => continue,
                response => response?,
            };
            let outcome = Outcome::default();
            let expected = Hashes {
                sha256: file.sha256.clone(),
                ..Hashes::default()
            };
            let content = Body::from_stream(outcome.verify(response, expected));
            let upload = self.upload(file, content, &outcome).await?;
            let target = upload.target.clone();
            let sent = self.publisher.send(&self.migration, upload).await;
            let sha256 = outcome.sha256()?.unwrap_or_else(|| file.sha256.clone());
            let Err(refusal) = sent else { continue };
            // An earlier run, or the import of another repository, may have published it.
            let is_same = match self.package.kind.as_str() {
                _ if refusal.status != StatusCode::CONFLICT => false,
                "generic" => {
                    self.publisher.sha256_at(&self.migration, &target).await? == Some(sha256)
                }
                _ => self.publisher.has_file(&self.key, &sha256).await?,
            };
            if !is_same {
                return Err(refusal.into());
            }
        }
        Ok(())
    }

    fn target(&self, path: &str) -> String {
        let key = &self.key;
        format!("/api/packages/{}/{}/{path}", key.owner, key.package_type)
    }

    /// Returns the request with which a type's client uploads a file.
    async fn upload(&self, file: &PackageFile, content: Body, outcome: &Outcome) -> Result<Upload> {
        let (package, name) = (self.package, file.name.as_str());
        let (method, path) = match package.kind.as_str() {
            "npm" => {
                let tarball = outcome.collect(content, NPM_TARBALL_BYTES).await?;
                let target = self.target(&encode_segment(&package.name));
                return Ok(Upload::npm(
                    target,
                    (&package.name, &package.version),
                    &file.tags,
                    (&tarball, None),
                ));
            }
            "generic" => (
                "PUT",
                encode_path(&format!("{}/{}/{name}", package.name, package.version)),
            ),
            "maven" => {
                let (group, artifact) = package.name.split_once(':').unwrap_or_default();
                let parts = group.split('.').chain([artifact, &package.version, name]);
                ("PUT", Vec::from_iter(parts.map(encode_segment)).join("/"))
            }
            "nuget" if name.ends_with(".snupkg") => ("PUT", "symbolpackage".to_owned()),
            "nuget" => ("PUT", String::new()),
            "helm" if name.ends_with(".prov") => ("POST", "api/prov".to_owned()),
            "helm" => ("POST", "api/charts".to_owned()),
            "rubygems" => ("POST", "api/v1/gems".to_owned()),
            _ => {
                let texts = [
                    ("name", package.name.clone()),
                    ("version", package.version.clone()),
                ];
                return Ok(Upload::form(
                    self.publisher.runtime(),
                    self.target(""),
                    &texts,
                    ("content", name),
                    content,
                ));
            }
        };
        Ok(Upload::binary(method, self.target(&path), content))
    }
}
