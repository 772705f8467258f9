//! Changes to local packages: publishing, yanking, aliases and deleting.

use frontend_core::permission::Write;
use futures_util::TryStreamExt;
use http::StatusCode;
use platform_blobs::{ChunkWriter, Expected, StagedBlob, WriteOptions};
use registry_core::{Authorized, Cascade, NewFile, NewRelease, Owners, PackageKey};

use crate::metrics::ByType;
use crate::{
    Context, Dependency, Details, Error, Package, Result, Upload, VersionState, VisibilitySetting,
};

/// A version to publish, or files to add to one.
#[derive(Debug, Default)]
pub struct Publication {
    /// The package's name.
    pub name: String,
    /// The version, which the type has checked.
    pub version: String,
    /// The text that all spellings of this version share. Empty means `version` itself.
    pub version_key: String,
    /// Whether the files are added to the version if it exists. Otherwise that is a 409 error.
    pub extends: bool,
    /// Type-specific JSON of at most 256 KiB. An existing version keeps its own unless it is empty.
    pub metadata: String,
    /// The description for pages and search. If its `repository_url` names a repository of the
    /// owner on this forge, a new package is linked to it.
    pub details: Option<Details>,
    /// Other packages that it depends on, for pages and dependents.
    pub dependencies: Vec<Dependency>,
    /// The files, which appear together.
    pub files: Vec<PublishedFile>,
    /// Aliases to point at it.
    pub aliases: Vec<String>,
    /// The widest visibility if this creates the package, so `Internal` means "not public". The
    /// owner's policy can narrow it.
    pub visibility: Option<VisibilitySetting>,
}

/// A file of a [`Publication`].
#[derive(Debug)]
pub struct PublishedFile {
    /// Its name of at most 255 bytes, which is unique within the version.
    pub name: String,
    /// Its content.
    pub upload: Upload,
    /// Type-specific JSON of at most 256 KiB.
    pub metadata: String,
    /// Whether it replaces a file of that name. Otherwise that is a 409 error.
    pub replaces: bool,
}

impl PublishedFile {
    /// Creates a file without metadata.
    pub fn new(name: impl Into<String>, upload: Upload) -> Self {
        Self {
            name: name.into(),
            upload,
            metadata: String::new(),
            replaces: false,
        }
    }

    /// Sets the metadata.
    #[must_use]
    pub fn metadata(self, metadata: String) -> Self {
        Self { metadata, ..self }
    }
}

impl Context {
    /// Stores the files, then makes them visible in one step.
    #[boxed::future]
    pub async fn publish(&self, publication: Publication) -> Result<()> {
        Box::pin(self.store_and_publish(publication)).await
    }

    async fn store_and_publish(&self, publication: Publication) -> Result<()> {
        let (registry, target) = (self.registry(), self.target(&publication.name).await?);
        self.check_visibility(&target, publication.visibility)
            .await?;
        let mut release = NewRelease {
            version: publication.version,
            version_key: publication.version_key,
            extends: publication.extends,
            ignores_case: self.format.ignores_case(),
            metadata: publication.metadata,
            details: publication.details,
            dependencies: publication.dependencies,
            aliases: publication.aliases,
            visibility: publication.visibility,
            ..NewRelease::default()
        };
        let names = publication.files.iter().filter(|file| !file.replaces);
        let names: Vec<_> = names.map(|file| file.name.as_str()).collect();
        if let Err(error) = registry.check_release(&target, &release, &names).await {
            let files = &publication.files;
            return (self.accept_repair(&target, &release, files, error.into())).await;
        }
        let bytes = publication
            .files
            .iter()
            .map(|file| file.upload.size())
            .sum();
        registry.check_quota(&target, bytes).await?;
        let url = release
            .details
            .as_ref()
            .map_or("", |details| &details.repository_url);
        if let Some(name) = repository_name(url, &self.site.base_url, &target.owner().name)
            && target.package().map_or(true, |package| package.auto_link)
        {
            release.source = registry.linkable_repository(&target, name).await?;
        }
        let options = registry.write_options(&target);
        self.received().clear();
        for PublishedFile {
            name,
            upload,
            metadata,
            replaces,
        } in publication.files
        {
            let content = self.stage(&target, &options, upload).await?;
            release.files.push(NewFile {
                name,
                content,
                metadata,
                replaces,
            });
        }
        registry.publish_release(target, &release).await?;
        let package_type = self.format.name();
        self.server
            .metrics
            .publishes
            .get_or_create(&ByType { package_type })
            .inc();
        Ok(())
    }

    async fn stage(
        &self,
        target: &Authorized<Write>,
        options: &WriteOptions,
        upload: Upload,
    ) -> Result<StagedBlob> {
        let blobs = &self.registry().state.forge.blobs;
        if let Some(content) = upload.stored().filter(|it| it.domain() == options.domain) {
            self.server.unpublished.add(
                target.owner().id,
                -content.size().cast_signed(),
                self.now(),
            );
            return Ok(blobs.stage(content).await?);
        }
        self.write_blob(options, &upload).await
    }

    #[boxed::future]
    pub(crate) async fn write_blob(
        &self,
        options: &WriteOptions,
        upload: &Upload,
    ) -> Result<StagedBlob> {
        let blobs = &self.registry().state.forge.blobs;
        let expected = Expected {
            size: Some(upload.size()),
            ..Expected::default()
        };
        let mut writer = ChunkWriter::new(blobs, options, &expected).await?;
        let mut blocks = self.blocks(upload);
        while let Some(block) = blocks.try_next().await? {
            writer.write(block).await?;
        }
        Ok(blobs.stage(&writer.finish(upload.hashes).await?).await?)
    }

    /// Checks that the viewer may write a name.
    #[boxed::future]
    pub async fn check_write(&self, name: &str) -> Result<()> {
        self.target(name).await.map(drop)
    }

    /// Checks that the viewer may write a name, and returns its local package if that has versions.
    #[boxed::future]
    pub async fn writable_package(&self, name: &str) -> Result<Option<Package>> {
        self.target(name).await?;
        match self.local_package(name).await {
            Err(error) if matches!(error.status, StatusCode::NOT_FOUND | StatusCode::FORBIDDEN) => {
                Ok(None)
            }
            found => found,
        }
    }

    /// Marks a version as active, deprecated or yanked. An active one has no reason.
    #[boxed::future]
    pub async fn set_state(
        &self,
        name: &str,
        version: &str,
        state: VersionState,
        reason: &str,
    ) -> Result<()> {
        Ok(self
            .registry()
            .set_state(&self.target(name).await?, version, state, reason)
            .await?)
    }

    /// Points an alias at a version, or removes it.
    #[boxed::future]
    pub async fn set_alias(&self, name: &str, alias: &str, version: Option<&str>) -> Result<()> {
        Ok(self
            .registry()
            .set_alias(&self.target(name).await?, alias, version)
            .await?)
    }

    /// Whether the patterns in a package's `immutable_tags` match a name.
    #[boxed::future]
    pub async fn is_immutable_tag(&self, name: &str, tag: &str) -> Result<bool> {
        let target = self.target(name).await?;
        Ok(target.package()?.immutable_tags.matches(tag))
    }

    /// Deletes a version. It can be restored, and its name stays taken until it is purged.
    #[boxed::future]
    pub async fn delete_version(&self, name: &str, version: &str) -> Result<()> {
        let target = self.target(name).await?;
        Ok(self
            .registry()
            .delete_version(target, version, Cascade::No)
            .await?)
    }

    /// Removes files for good, or deletes the version if they are all that it has.
    #[boxed::future]
    pub async fn delete_files(&self, name: &str, version: &str, files: &[String]) -> Result<()> {
        let target = self.target(name).await?;
        Ok(self.registry().delete_files(target, version, files).await?)
    }

    /// Removes a file's name from a version, and keeps its content under the name `tombstone`.
    #[boxed::future]
    pub async fn retire_file(
        &self,
        name: &str,
        version: &str,
        file: &str,
        tombstone: &str,
    ) -> Result<()> {
        let (registry, target) = (self.registry(), self.target(name).await?);
        Ok(registry
            .retire_file(&target, version, file, tombstone)
            .await?)
    }

    /// Deletes a package with all its versions. It can be restored.
    #[boxed::future]
    pub async fn delete_package(&self, name: &str) -> Result<()> {
        Ok(self
            .registry()
            .delete_package(&self.target(name).await?)
            .await?)
    }

    /// Fails unless the viewer is signed in and the address has local packages.
    pub(crate) fn check_writable(&self) -> Result<()> {
        self.user_name()?;
        match &self.source.owners {
            Owners::Ids(owners) if owners.is_empty() => Err(Error::new(
                StatusCode::METHOD_NOT_ALLOWED,
                "this registry only serves upstream packages; publish to an owner's registry",
            )),
            _ => Ok(()),
        }
    }

    /// Opens a name for writing: with the first owner that has it, or else the first of all.
    pub(crate) async fn target(&self, name: &str) -> Result<Authorized<Write>> {
        self.check_writable()?;
        let name = self.format.canonical_name(name)?;
        let refused = || {
            let place = match &self.source.owners {
                Owners::Named(owner) => format!("here, in the account {owner}"),
                Owners::Ids(_) => "here".to_owned(),
            };
            Error::forbidden(format!(
                "you may not write {name} {place}: it needs write access to the owner's packages or to the \
                 package's repository, and a token that covers the package"
            ))
        };
        let owner = match &self.source.owners {
            Owners::Named(owner) => owner.clone(),
            Owners::Ids(owners) => {
                let holder = self
                    .find_local(&name)
                    .await?
                    .exact
                    .first()
                    .map(|(owner, _)| *owner);
                let id = holder.or(owners.first().copied()).ok_or_else(refused)?;
                self.registry().owner_name(id).await?.ok_or_else(refused)?
            }
        };
        let key = PackageKey {
            owner,
            package_type: self.format.name().to_owned(),
            name: name.clone(),
        };
        let opened = Box::pin(self.registry().open(&self.viewer, key))
            .await
            .map_err(Error::from);
        opened.map_err(|error| {
            if error.is_not_found() {
                refused()
            } else {
                error
            }
        })
    }
}

/// Returns the name of the owner's repository that a URL points to on this forge.
fn repository_name<'a>(url: &'a str, base_url: &str, owner: &str) -> Option<&'a str> {
    let (_, host_and_path) = base_url.split_once("://")?;
    let path = url
        .split_once("://")?
        .1
        .strip_prefix(host_and_path)?
        .strip_prefix('/')?;
    let mut segments = path.split(['/', '#', '?']);
    segments
        .next()
        .filter(|first| first.eq_ignore_ascii_case(owner))?;
    segments
        .next()
        .map(|name| name.strip_suffix(".git").unwrap_or(name))
}
