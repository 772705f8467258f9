//! Lets a fork skip the files in which its parent's static analysis found nothing.
//!
//! No finding is copied, and only files with the same path and content count. In any doubt a file is analysed again.

use std::collections::HashSet;

use git_id::ObjectId;
use git_pack::ReadError;
use git_services::{DiffOptions, Services};
use platform_db::sql;
use platform_jobs::JobError;
use review_findings::{Scan, ScanStatus, Scope, Target};
use scan_core::excerpt;

use crate::SecurityModule;
use crate::history::SCAN_TIMEOUT;

/// The number of a parent's files with findings from which a fork inherits nothing.
const MAX_SUSPECTS: usize = 2000;

/// The length up to which a path is certainly stored whole.
const WHOLE_PATH_CHARS: usize = 200;

impl SecurityModule {
    /// Returns the paths of a fork's files that its parent has analysed with this version of the rules.
    pub(crate) async fn clean_files(
        &self,
        fork: &Target,
        version: &str,
    ) -> Result<HashSet<String>, JobError> {
        let Some((parent, view)) = self.open_parent(&fork.repository).await? else {
            return Ok(HashSet::new());
        };
        let (findings, key) = (&self.findings, parent.key);
        let usable = |scans: Vec<Scan>| scans.into_iter().find(|it| is_usable(it, version));
        let Some(scan) = usable(findings.scans(key, Scope::DefaultBranch).await?) else {
            return Ok(HashSet::new());
        };
        let select = "SELECT DISTINCT file_path FROM security_findings WHERE repository_id = $1 AND pull_number = 0 LIMIT $2";
        let suspects: Vec<String> = findings
            .db
            .fetch_all(sql!(select, key, MAX_SUSPECTS))
            .await?;
        // A later scan may have moved findings to other paths meanwhile.
        let latest = usable(findings.scans(key, Scope::DefaultBranch).await?);
        if suspects.len() == MAX_SUSPECTS
            || latest.is_none_or(|it| it.scanned_sha != scan.scanned_sha)
        {
            return Ok(HashSet::new());
        }
        let (scanned, commit) = (scan.scanned_sha.parse()?, fork.commit);
        let analysed = view
            .run_with_timeout(SCAN_TIMEOUT, move |it| source_files(it, scanned))
            .await?;
        let own = fork
            .view
            .run_with_timeout(SCAN_TIMEOUT, move |it| source_files(it, commit))
            .await?;
        let mut clean = HashSet::from_iter(own.intersection(&analysed).map(|it| it.0.clone()));
        for path in suspects
            .iter()
            .chain(scan.skipped.iter().map(|it| &it.path))
        {
            clean.remove(path);
        }
        Ok(clean)
    }
}

/// Returns whether a scan is a whole static analysis with these rules.
fn is_usable(scan: &Scan, version: &str) -> bool {
    scan.source == "sast"
        && scan.version == version
        && scan.status == ScanStatus::Completed
        && !scan.scanned_sha.is_empty()
        && scan.names_all_failures()
}

/// Lists the paths and ids of a commit's source files, or nothing if it was pruned or is too large. Workflows are left out,
/// because one finding can stand for several of them.
fn source_files(
    services: &dyn Services,
    commit: ObjectId,
) -> Result<HashSet<(String, ObjectId)>, ReadError> {
    let Some(commit) = services.objects().commit(&commit)? else {
        return Ok(HashSet::new());
    };
    let changes = match services.diff_trees(None, Some(&commit.tree), &DiffOptions::default()) {
        Err(ReadError::TooLarge(_)) => Vec::new(),
        changes => changes?,
    };
    let files = changes.into_iter().filter_map(|change| {
        let file = change.after.filter(|it| it.mode.is_file())?;
        let path = str::from_utf8(&file.path).ok()?;
        // Other paths can be decoded or stored as the name of another file.
        let is_plain = path.is_ascii()
            && !path.contains(['%', '\\'])
            && excerpt(path, WHOLE_PATH_CHARS) == path;
        (is_plain && scan_sast::applies_to(path) && !scan_sast::is_automation(path))
            .then(|| (path.to_owned(), file.id))
    });
    Ok(files.collect())
}
