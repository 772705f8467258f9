//! Keeps the unpinned actions of a repository, or of a pull request, in one finding.

use platform_jobs::JobError;
use review_findings::{Extent, Report, Scope, Selection, Target, walk_changes};
use scan_core::MAX_SOURCE_BYTES;
use scan_sast::{fold_unpinned, is_automation};

use crate::history::SCAN_TIMEOUT;

/// Folds them in a finished report. If it covers only some workflows of the default branch, the others are
/// scanned again first.
pub(crate) async fn fold(target: &Target, report: &mut Report) -> Result<(), JobError> {
    if let Extent::Paths(paths) = &mut report.extent
        && target.scope == Scope::DefaultBranch
        && paths.iter().any(|path| is_automation(path))
    {
        let range = (None, target.commit);
        let selection = Selection {
            wanted: is_automation,
            max_bytes: MAX_SOURCE_BYTES,
        };
        let scan = target.view.run_with_timeout(SCAN_TIMEOUT, move |services| {
            let mut files = Vec::new();
            walk_changes(services, range, selection, |change| {
                files.extend(
                    change
                        .new
                        .and_then(|it| Some((scan_sast::scan(&it).ok()?, it.path))),
                );
            })?;
            Ok(files)
        });
        for (findings, path) in scan.await? {
            if paths.insert(path) {
                report.findings.extend(findings);
            }
        }
    }
    fold_unpinned(&mut report.findings);
    Ok(())
}
