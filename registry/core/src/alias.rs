//! Aliases: movable names for versions, such as npm's dist-tags.

use frontend_core::permission::Write;
use platform_db::{Batch, Statement, sql};

use crate::change::stamp;
use crate::limits::MAX_ALIASES;
use crate::publish::check_name;
use crate::registry::search_text;
use crate::{Authorized, Change, PackageId, Registry, RegistryError};

impl Registry {
    /// Points an alias at a live version, or removes it.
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
        let event = target
            .event("package.set_alias")
            .detail("alias", search_text(alias));
        let event = event.detail("version", version.unwrap_or_default());
        batch.push(event.statement(&self.db));
        self.record_change(&mut batch, &target.viewer, (package, None), Change::Updated)?;
        self.db.execute(batch).await?;
        Ok(())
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
