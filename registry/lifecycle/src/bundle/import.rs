//! Importing a bundle. Content is stored as it arrives, and each version appears in one batch.

use platform_db::sql;
use registry_core::{
    AliasRecord, Cascade, ImportOptions, Imported, PackageKey, VersionRecord, Visibility,
    VisibilitySetting, search_text,
};
use runtime::Timestamp;
use serde::Deserialize;

use super::caches::CONTENTS;
use super::names::check_record;
use super::reader::{Input, Reader};
use super::{CACHES_VERSION, Deletion, FORMAT, FORMAT_VERSION, PackageRecord, Report, Start};
use crate::error::{Error, Result, invalid};
use crate::module::Lifecycle;
use crate::rules::Access;

/// The choices of an import.
#[derive(Clone, Copy, Debug, Default, Deserialize, utoipa::IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub(crate) struct ImportQuery {
    /// Gives new packages the visibility that they had, instead of the owner's default.
    keep_visibility: bool,
    /// Applies the bundle's deletions, and restores versions that were restored at its source.
    deletions: bool,
}

struct Import<'a> {
    service: &'a Lifecycle,
    access: &'a Access,
    query: ImportQuery,
    reader: Reader<'a>,
    report: Report,
}

impl Lifecycle {
    /// Imports a bundle. The packages that precede an error stay imported.
    pub(crate) async fn import(
        &self,
        access: &Access,
        query: ImportQuery,
        body: Input<'_>,
    ) -> Result<Report> {
        // A request can be relayed to the owner's region only while little of its body is read.
        let state = &self.registry.state;
        state.require_resident(&access.owner().name).await?;
        let mut import = Import {
            service: self,
            access,
            query,
            reader: Reader::new(body),
            report: Report::default(),
        };
        let result = Box::pin(import.read_entries()).await;
        import.reader.discard().await;
        match (result, import.report.created + import.report.updated) {
            (Ok(()), _) => Ok(import.report),
            (Err(Error::Bundle(message)), done @ 1..) => Err(Error::Bundle(format!(
                "{message} (imported before that: {done}; importing again skips them)"
            ))),
            (Err(error), _) => Err(error),
        }
    }
}

impl Import<'_> {
    async fn read_entries(&mut self) -> Result<()> {
        if self.read_start().await? == CACHES_VERSION {
            self.reader.next_entry().await?;
            if self.reader.path != CONTENTS {
                return Err(self.reader.damaged("the format has no such entry here"));
            }
            let imported = self.service.import_caches(self.access, &mut self.reader);
            self.report.cached = Box::pin(imported).await?;
            return Ok(());
        }
        let mut current: Option<PackageRecord> = None;
        loop {
            let size = self.reader.next_entry().await?;
            let path = self.reader.path.clone();
            match (&Vec::from_iter(path.split('/'))[..], &current) {
                (["end.json"], _) => break,
                ([_, "package.json"], _) => current = Some(self.read_package().await?),
                ([_, "blobs", digest], Some(package)) => {
                    Box::pin(self.blob(package, digest, size)).await?
                }
                ([_, "versions", _], Some(package)) => {
                    let record: VersionRecord = self.reader.json().await?;
                    let result = self.version(package, &record).await;
                    self.report.add(package, &record.version, result)?;
                }
                ([_, "aliases.json"], Some(package)) => {
                    for alias in self.reader.json::<Vec<AliasRecord>>().await? {
                        let result = self.alias(package, &alias).await;
                        self.report.add(package, &alias.name, result)?;
                    }
                }
                ([_, "deletions.json"], Some(package)) => {
                    for deletion in self.reader.json::<Vec<Deletion>>().await? {
                        let version = deletion.version.as_deref().unwrap_or_default();
                        match Box::pin(self.delete(package, &deletion)).await {
                            Ok(Imported::Updated) => self.report.deleted += 1,
                            result => self.report.add(package, version, result)?,
                        }
                    }
                }
                _ => return Err(self.reader.damaged("the format has no such entry here")),
            }
        }
        self.reader.read_end(false).await
    }

    /// Returns the version of the format.
    async fn read_start(&mut self) -> Result<u32> {
        self.reader.next_entry().await?;
        let start: Option<Start> = match self.reader.path == "bundle.json" {
            true => Some(self.reader.json().await?),
            false => None,
        };
        let message = match start
            .filter(|start| start.format == FORMAT)
            .map(|start| start.version)
        {
            Some(version @ (FORMAT_VERSION | CACHES_VERSION)) => return Ok(version),
            Some(version) => format!(
                "the bundle has format version {version}, and this server reads up to {CACHES_VERSION}; upgrade it"
            ),
            None => {
                "the archive is not a package bundle: it must begin with bundle.json".to_owned()
            }
        };
        Err(Error::Bundle(message))
    }

    async fn read_package(&mut self) -> Result<PackageRecord> {
        let package: PackageRecord = self.reader.json().await?;
        for version in &package.refused {
            let error = invalid("version", "the source's policy kept it out of the bundle");
            self.report.add(&package, version, Err(error))?;
        }
        Ok(package)
    }

    fn key(&self, package: &PackageRecord) -> Result<PackageKey> {
        (self.service).import_key(self.access, &package.package_type, &package.name)
    }

    /// Stores content under the package's name, where it expires unless a version claims it.
    async fn blob(&mut self, package: &PackageRecord, digest: &str, size: u64) -> Result<()> {
        let service = self.service;
        let digest = self.reader.digest(digest)?;
        // The versions of a package with an invalid name report it.
        let Ok(key) = self.key(package) else {
            return Ok(());
        };
        if service.has_content(self.access, &key, digest).await? {
            return Ok(());
        }
        let target = service.open(self.access, &key).await?;
        service.registry.check_quota(&target, size).await?;
        let options = service.write_options(&target, &key);
        let staged = (self.reader.blob(&service.blobs, &options, digest, size)).await?;
        Ok(service.registry.add_blob(&target, &staged).await?)
    }

    async fn version(
        &mut self,
        package: &PackageRecord,
        record: &VersionRecord,
    ) -> Result<Imported> {
        let (service, key) = (self.service, self.key(package)?);
        check_record(&key.package_type, record)?;
        let options = ImportOptions {
            visibility: self
                .query
                .keep_visibility
                .then_some(match package.visibility {
                    Visibility::Public => VisibilitySetting::Public,
                    Visibility::Internal => VisibilitySetting::Internal,
                    Visibility::Private => VisibilitySetting::Private,
                }),
            ignores_case: (service.server.format(&key.package_type))
                .is_some_and(|it| it.ignores_case()),
            restores: self.query.deletions,
        };
        let target = service.open(self.access, &key).await?;
        Ok(service
            .registry
            .import_version(&target, record, options)
            .await?)
    }

    async fn alias(&mut self, package: &PackageRecord, alias: &AliasRecord) -> Result<Imported> {
        let key = self.key(package)?;
        let target = self.service.open(self.access, &key).await?;
        Ok(self.service.registry.import_alias(&target, alias).await?)
    }

    /// Returns `Updated` if it deleted something.
    async fn delete(&mut self, package: &PackageRecord, deletion: &Deletion) -> Result<Imported> {
        if !self.query.deletions {
            return Err(invalid(
                "deletion",
                "it is applied only with ?deletions=true",
            ));
        }
        let (service, key) = (self.service, self.key(package)?);
        let (registry, target) = (&service.registry, service.open(self.access, &key).await?);
        let Ok(id) = target.package().map(|package| package.id) else {
            return Ok(Imported::Unchanged);
        };
        let live = "FROM registry_versions WHERE package_id = $1 AND deletion IS NULL";
        let Some(version) = &deletion.version else {
            let newer = sql!(
                format!("SELECT id {live} AND created > $2 LIMIT 1"),
                id,
                deletion.time
            );
            if service.db.fetch_optional::<i64>(newer).await?.is_some() {
                let message = "the package was not deleted, because it has newer versions here";
                return Ok(Imported::Conflict(message.to_owned()));
            }
            registry.delete_package(&target).await?;
            return Ok(Imported::Updated);
        };
        let changed = format!("SELECT changed {live} AND version = $2");
        let changed = sql!(changed, id, search_text(version));
        match service.db.fetch_optional::<Timestamp>(changed).await? {
            None => Ok(Imported::Unchanged),
            Some(changed) if changed >= deletion.time => Ok(Imported::Outdated),
            Some(_) => {
                // The source deletes its own tags first, so a remaining one was made here.
                let tag = format!(
                    "SELECT version {live} AND id <> target_id AND target_id IN \
                     (SELECT t.id FROM registry_versions t WHERE t.package_id = $1 AND t.version = $2) LIMIT 1"
                );
                let tag = sql!(tag, id, search_text(version));
                if let Some(tag) = service.db.fetch_optional::<String>(tag).await? {
                    return Ok(Imported::Conflict(format!(
                        "it was not deleted, because it has the tag {tag} here"
                    )));
                }
                registry
                    .delete_version(target, version, Cascade::No)
                    .await?;
                Ok(Imported::Updated)
            }
        }
    }
}
