//! Aliases: movable names for versions, such as npm's dist-tags.

use frontend_core::permission::Write;
use platform_db::{Batch, Statement, sql};

use crate::change::stamp;
use crate::commit::alias_is;
use crate::limits::MAX_ALIASES;
use crate::publish::check_name;
use crate::registry::search_text;
use crate::{Authorized, Change, PackageId, Registry, RegistryError};

impl Registry {
    /// Points an alias at a live version, or removes it.
    #[boxed::future]
    pub async fn set_alias(
        &self,
        target: &Authorized<Write>,
        alias: &str,
        version: Option<&str>,
    ) -> Result<(), RegistryError> {
        let package = target.package()?.id;
        let mut batch = Batch::from(match version {
            Some(version) => {
                let version = self.version(target, version).await?;
                self.write_alias(package, alias, &version.name).await?
            }
            None => sql!(
                format!(
                    "UPDATE registry_aliases SET version = '', {} WHERE package_id = $1 AND name = $2",
                    stamp("changed", "$3")
                ),
                package,
                search_text(alias),
                self.db.now(),
            ),
        });
        self.record_alias(&mut batch, target, alias, version)?;
        self.db.execute(batch).await?;
        Ok(())
    }

    /// Points a new alias at a live version. Returns `false` if the alias exists.
    #[boxed::future]
    pub async fn add_alias(
        &self,
        target: &Authorized<Write>,
        alias: &str,
        version: &str,
    ) -> Result<bool, RegistryError> {
        let (package, found) = (target.package()?.id, self.version(target, version).await?);
        let mut batch = Batch::from(alias_is(package, alias, None));
        batch.push(self.write_alias(package, alias, &found.name).await?);
        self.record_alias(&mut batch, target, alias, Some(version))?;
        self.try_execute(batch).await
    }

    fn record_alias(
        &self,
        batch: &mut Batch,
        target: &Authorized<Write>,
        alias: &str,
        version: Option<&str>,
    ) -> Result<(), RegistryError> {
        let package = target.package()?.id;
        let event = target
            .event("package.set_alias")
            .detail("alias", search_text(alias));
        let event = event.detail("version", version.unwrap_or_default());
        batch.push(event.statement(&self.db));
        Ok(self.record_change(batch, &target.viewer, (package, None), Change::Updated)?)
    }

    pub(crate) async fn write_alias(
        &self,
        package: PackageId,
        alias: &str,
        version: &str,
    ) -> Result<Statement, RegistryError> {
        check_name("tag", alias)?;
        let others = "SELECT count(*) FROM registry_aliases \
             WHERE package_id = $1 AND name <> $2 AND version <> ''";
        let others: u64 = self.db.fetch_one(sql!(others, package, alias)).await?;
        RegistryError::check_count("tags", others as usize + 1, MAX_ALIASES)?;
        Ok(sql!(
            format!(
                "INSERT INTO registry_aliases (package_id, name, version, changed) VALUES ($1, $2, $3, $4) \
                 ON CONFLICT (package_id, name) DO UPDATE SET version = excluded.version, {}",
                stamp("registry_aliases.changed", "excluded.changed")
            ),
            package,
            alias,
            version,
            self.db.now(),
        ))
    }
}
