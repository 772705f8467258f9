//! Operations for package types whose names are paths and whose files can be replaced.

use std::collections::BTreeSet;

use domain::Viewer;
use frontend_core::permission::Write;
use platform_db::{Batch, Guard, sql};

use crate::catalog::select_visible;
use crate::registry::search_text;
use crate::{Authorized, Owners, Registry, RegistryError};

/// The package names that one query reads.
const NAME_ROWS: u32 = 5000;

/// The most packages that one directory lists.
const MAX_CHILDREN: usize = 100_000;

/// The bytes of a deleted version's name that are kept when it gets a suffix.
const KEPT_NAME_BYTES: usize = 200;

impl Registry {
    /// Returns the path segments that follow `prefix` in the names of the packages that the viewer
    /// sees, each with whether it is a directory. A version named `file_version` stands for a file.
    #[boxed::future]
    pub async fn child_names(
        &self,
        viewer: &Viewer,
        scope: (&Owners, &str),
        prefix: &str,
        file_version: &str,
    ) -> Result<BTreeSet<(String, bool)>, RegistryError> {
        const OFFERED: &str = "FROM registry_versions v WHERE v.package_id = named.id \
             AND v.deletion IS NULL AND v.state <> 'yanked' AND v.version";
        let (prefix, mut children, mut after) = (search_text(prefix), BTreeSet::new(), 0_i64);
        let length = prefix.chars().count();
        loop {
            let named = select_visible("p.id, p.name", viewer, scope)?
                .push(sql!(
                    format!("AND substr(p.name, 1, {length}) = $1 AND p.id + 0 > $2 ORDER BY p.id + 0 LIMIT $3"),
                    prefix,
                    after,
                    NAME_ROWS
                ))
                .build();
            let columns = format!(
                "SELECT id, name, (SELECT count(*) {OFFERED} = $1) AS files, \
                 (SELECT count(*) {OFFERED} <> $1) AS directories FROM ("
            );
            let query = platform_db::SqlBuilder::new(sql!(columns, file_version))
                .push(named)
                .push(sql!(") AS named"))
                .build();
            let page: Vec<(i64, String, u64, u64)> = self.db.fetch_all(query).await?;
            for (id, name, files, directories) in &page {
                after = after.max(*id);
                let rest = name.get(prefix.len()..).unwrap_or_default();
                let child = rest.split('/').next().unwrap_or_default();
                children.extend((*files > 0).then(|| (child.to_owned(), false)));
                children.extend((*directories > 0).then(|| (child.to_owned(), true)));
            }
            RegistryError::check_count("directory entries", children.len(), MAX_CHILDREN)?;
            if page.len() < NAME_ROWS as usize {
                return Ok(children);
            }
        }
    }

    /// Frees the name of a version if it is deleted. It stays restorable as `VERSION~deleted-ID`.
    /// An immutable version keeps its name.
    #[boxed::future]
    pub async fn rename_deleted_version(
        &self,
        target: &Authorized<Write>,
        version: &str,
    ) -> Result<(), RegistryError> {
        let Some(package) = target
            .package
            .as_ref()
            .filter(|it| !it.is_immutable(version))
        else {
            return Ok(());
        };
        let found = self
            .versions_by_name(package.id, &[version.to_owned()])
            .await?;
        let Some(deleted) = found.iter().find(|it| !it.is_live()) else {
            return Ok(());
        };
        let kept = &version[..version.floor_char_boundary(KEPT_NAME_BYTES)];
        let rename = sql!(
            "UPDATE registry_versions SET version = $1, version_key = $1 \
             WHERE id = $2 AND deletion + 0 IS NOT NULL",
            format!("{kept}~deleted-{}", deleted.id.0),
            deleted.id,
        );
        // If it was restored or purged meanwhile, the publish that follows sees that.
        self.try_execute(Batch::from(rename.guarded(Guard::Rows(1))))
            .await?;
        Ok(())
    }
}
