//! The versions that clients get when they name none.

use std::collections::{BTreeSet, HashMap, HashSet};

use platform_db::{SqlBuilder, sql};
use registry_core::{VersionId, VersionState};
use registry_protocol::{Format, TargetOf};

use crate::error::Result;
use crate::limits::{FILES_PER_QUERY, IDS_PER_QUERY};
use crate::module::Lifecycle;
use crate::outline::{Item, Outline};

/// Returns the defaults among versions in ascending order. Some clients avoid deprecated ones.
fn choose<'a>(format: &dyn Format, offered: &[&'a Item]) -> Vec<&'a str> {
    let mut chosen = Vec::new();
    for allows_deprecated in [true, false] {
        let mut versions: Vec<&'a str> = Vec::new();
        for &item in offered {
            if allows_deprecated || item.state == VersionState::Active {
                versions.push(&item.version);
            }
        }
        let stable = versions.iter().rfind(|it| !format.is_prerelease(it));
        chosen.extend(stable.or(versions.last()).copied());
        chosen.extend(format.default_prereleases(&versions));
    }
    chosen
}

impl Lifecycle {
    /// Returns the default versions of a package, and those of each of its targets.
    pub(super) async fn default_versions<'a>(
        &self,
        format: &dyn Format,
        outline: &'a Outline,
    ) -> Result<Vec<&'a Item>> {
        let mut offered = outline.live();
        offered.retain(|item| item.state != VersionState::Yanked);
        offered.sort_by(|a, b| format.compare_versions(&a.version, &b.version));
        let mut chosen = HashSet::<&str>::from_iter(choose(format, &offered));
        if let Some(target_of) = format.target_of() {
            for positions in self.targets(&offered, target_of).await?.into_values() {
                let items = Vec::from_iter(positions.into_iter().map(|at| offered[at]));
                chosen.extend(choose(format, &items));
            }
        }
        offered.retain(|item| chosen.contains(item.version.as_str()));
        Ok(offered)
    }

    /// Returns for each target the positions of the items that have a file for it.
    async fn targets(
        &self,
        items: &[&Item],
        target_of: TargetOf,
    ) -> Result<HashMap<String, BTreeSet<usize>>> {
        let positions: HashMap<VersionId, usize> = items.iter().map(|it| it.id).zip(0..).collect();
        let next = "AND (version_id > $1 OR (version_id = $1 AND name > $2)) ORDER BY version_id, name LIMIT $3";
        let mut targets = HashMap::<String, BTreeSet<usize>>::new();
        for chunk in items.chunks(IDS_PER_QUERY) {
            let mut after = Some((VersionId(0), String::new()));
            while let Some((id, name)) = after {
                let query = SqlBuilder::new(sql!("SELECT version_id, name FROM registry_files"))
                    .push_in("WHERE version_id", chunk.iter().map(|item| item.id))
                    .push(sql!(next, id, name, FILES_PER_QUERY))
                    .build();
                let files: Vec<(VersionId, String)> = self.db.fetch_all(query).await?;
                for (id, name) in &files {
                    if let Some(&at) = positions.get(id)
                        && let Some(target) = target_of(&items[at].version, name)
                    {
                        targets.entry(target).or_default().insert(at);
                    }
                }
                after = files.get(FILES_PER_QUERY as usize - 1).cloned();
            }
        }
        Ok(targets)
    }
}
