//! The builds inside one version, such as the timestamped ones of a Maven snapshot.

use frontend_core::permission::Write;
use platform_db::sql;
use registry_core::{Authorized, Package, RegistryError, VersionId};
use runtime::Timestamp;

use crate::error::{Error, Result};
use crate::limits::{FILES_PER_QUERY, MAX_BUILD_FILES};
use crate::module::Lifecycle;

/// The files that were deployed together.
#[derive(Debug)]
pub(crate) struct Build {
    pub(crate) name: String,
    pub(crate) files: Vec<String>,
    pub(crate) size: u64,
    /// The time of its last upload.
    pub(crate) published: Timestamp,
    /// Whether it has a file that no later build supersedes, so that clients still resolve to it.
    pub(crate) is_current: bool,
}

impl Lifecycle {
    /// Lists the builds of a version, newest first.
    pub(crate) async fn builds(
        &self,
        package: &Package,
        id: VersionId,
        version: &str,
    ) -> Result<Vec<Build>> {
        let format = self.server.format(&package.package_type);
        let Some(format) = format.filter(|it| it.has_builds() && it.is_prerelease(version)) else {
            return Ok(Vec::new());
        };
        let files = self.files_of(id).await?;
        let dated = Vec::from_iter(files.iter().map(|(name, _, time)| (name.as_str(), *time)));
        let builds = format.builds(&package.name, version, &dated).into_iter();
        let builds = builds.map(|build| {
            let own = || build.files.iter().map(|at| &files[*at]);
            Build {
                files: own().map(|file| file.0.clone()).collect(),
                size: own().map(|file| file.1).sum(),
                published: own().map(|file| file.2).max().unwrap_or_default(),
                is_current: build.is_current,
                name: build.name,
            }
        });
        Ok(builds.collect())
    }

    /// Lists the builds of a version by its name.
    pub(crate) async fn builds_of<P>(
        &self,
        access: &Authorized<P>,
        version: &str,
    ) -> Result<Vec<Build>> {
        let found = self.registry.version(access, version).await?;
        self.builds(access.package()?, found.id, version).await
    }

    /// Removes a build for good, or deletes the version if it has nothing else.
    pub(crate) async fn delete_build(
        &self,
        target: Authorized<Write>,
        version: &str,
        build: &str,
    ) -> Result<()> {
        let builds = self.builds_of(&target, version).await?;
        let found = builds.iter().find(|it| it.name == build);
        let files = &found.ok_or(Error::BuildNotFound)?.files;
        Ok(self.registry.delete_files(target, version, files).await?)
    }

    /// Returns the name, size and time of each file of a version.
    async fn files_of(&self, version: VersionId) -> Result<Vec<(String, u64, Timestamp)>> {
        let select = "SELECT f.name, b.size, f.created FROM registry_files f \
             JOIN registry_blobs b ON b.id = f.blob_id \
             WHERE f.version_id = $1 AND f.name > $2 ORDER BY f.name LIMIT $3";
        let mut files: Vec<(String, u64, Timestamp)> = Vec::new();
        while files.len() <= MAX_BUILD_FILES {
            let last = files.last().map_or("", |file| &file.0);
            let query = sql!(select, version, last, FILES_PER_QUERY);
            let mut page = self.db.fetch_all(query).await?;
            let is_last = page.len() < FILES_PER_QUERY as usize;
            files.append(&mut page);
            if is_last {
                return Ok(files);
            }
        }
        let (items, limit) = ("files in one version", MAX_BUILD_FILES);
        Err(RegistryError::TooMany { items, limit }.into())
    }
}
