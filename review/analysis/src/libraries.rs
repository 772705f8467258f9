//! The changed files that belong to published libraries.

use std::collections::{HashMap, HashSet};

use domain::{DbError, Repository};
use git_pack::ReadError;
use git_services::Services;
use platform_db::sql;
use review_findings::{Target, read_file};
use scan_core::ChangedFile;
use scan_quality::Project;

use crate::limits::DOCUMENT_BYTES;
use crate::settings::Settings;
use crate::{Analyzer, files};

/// The most packages of a repository that are compared with its manifests.
const PACKAGES: u32 = 5000;

impl Analyzer {
    /// Returns the types and names of the packages that are linked to a repository.
    pub(crate) async fn packages(
        &self,
        repository: &Repository,
    ) -> Result<Vec<(String, String)>, DbError> {
        let query = "SELECT type, name FROM registry_packages \
                     WHERE owner_id = $1 AND tombstone = 0 AND repository_id = $2 LIMIT $3";
        self.db
            .fetch_all(sql!(query, repository.owner.id, repository.key, PACKAGES))
            .await
    }
}

/// Returns the old paths of the changed files of libraries. The manifests are those before the change, so a
/// pull request cannot exempt itself. Blocks.
pub(crate) fn library_paths(
    services: &dyn Services,
    target: &Target,
    settings: &Settings,
    changed: &[ChangedFile],
    packages: &[(String, String)],
) -> Result<HashSet<String>, ReadError> {
    let old = changed
        .iter()
        .filter_map(|it| Some(it.old.as_ref()?.path.clone()));
    let mut sources: HashSet<_> = old.filter(|it| scan_quality::applies_to(it)).collect();
    if let Some(globs) = &settings.libraries {
        sources.retain(|path| globs.1.is_match(path));
        return Ok(sources);
    }
    let Some(base) = target.base.filter(|_| !sources.is_empty()) else {
        return Ok(sources);
    };
    let mut paths = files::paths(services, &base)?;
    paths.sort();
    let project = Project {
        paths: &paths,
        packages,
    };
    let mut by_manifest = HashMap::<_, Vec<_>>::new();
    for path in sources.drain() {
        for manifest in project.manifests_of(&path) {
            by_manifest.entry(manifest).or_default().push(path.clone());
        }
    }
    for (manifest, members) in by_manifest {
        let file = read_file(services.objects(), &base, &manifest, DOCUMENT_BYTES)?;
        if file
            .and_then(Result::ok)
            .is_some_and(|it| project.is_library(&it))
        {
            sources.extend(members);
        }
    }
    Ok(sources)
}
