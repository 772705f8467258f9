//! The scanner `sast`.

use std::collections::HashSet;

use async_trait::async_trait;
use platform_jobs::JobError;
use review_findings::{
    Policy, Report, Scanner, Scope, Selection, Target, is_same_gap, new_lines, walk_changes,
};
use scan_core::{ChangedFile, Finding, MAX_SOURCE_BYTES, SkipReason, Skipped, TextFile};

use crate::SecurityModule;
use crate::history::SCAN_TIMEOUT;
use crate::languages::unsupported_files;

/// Returns the weaknesses in the new side of a change: all, or those on its new lines.
pub(crate) fn weaknesses(change: &ChangedFile, is_whole: bool) -> Result<Vec<Finding>, Skipped> {
    let Some(file) = change
        .new
        .as_ref()
        .filter(|it| scan_sast::applies_to(&it.path))
    else {
        return Ok(Vec::new());
    };
    // A bundle is skipped only if its name or its earlier version shows what it is.
    let is_minified = |it: &TextFile| {
        it.require_handwritten()
            .is_err_and(|it| it.reason == SkipReason::Minified)
    };
    let is_bundle = !scan_sast::is_automation(&file.path)
        && is_minified(file)
        && (file.path.ends_with(".min.js") || change.old.as_ref().is_some_and(is_minified));
    match is_whole {
        _ if is_bundle => Err(Skipped::new(&file.path, SkipReason::Minified)),
        true => scan_sast::scan(file),
        false => scan_sast::scan_change(change.old.as_ref(), file, &new_lines(change)),
    }
}

/// Returns whether the old side of a change cannot be scanned for the same reason as the new one.
fn is_old_gap(change: &ChangedFile, gap: &Skipped) -> bool {
    let old = change
        .old
        .as_ref()
        .and_then(|it| scan_sast::scan_lines(it, &change.removed).err());
    old.is_some_and(|old| is_same_gap(&old, gap))
}

/// The scanner. With the module, a fork's whole scans use the results of its parent.
#[derive(Debug)]
pub(crate) struct SastScanner(pub(crate) Option<SecurityModule>);

#[async_trait]
impl Scanner for SastScanner {
    fn source(&self) -> &str {
        "sast"
    }

    async fn version(&self, _: &Policy) -> Result<String, JobError> {
        Ok(format!("{} with languages", scan_sast::VERSION))
    }

    async fn scan(&self, target: &Target, policy: &Policy) -> Result<Report, JobError> {
        let (range, is_whole) = (
            (target.base, target.commit),
            target.scope == Scope::DefaultBranch,
        );
        let selection = Selection {
            wanted: scan_sast::applies_to,
            max_bytes: MAX_SOURCE_BYTES,
        };
        let clean = match self
            .0
            .as_ref()
            .filter(|_| is_whole && target.base.is_none())
        {
            Some(module) => {
                module
                    .clean_files(target, &self.version(policy).await?)
                    .await?
            }
            None => HashSet::new(),
        };
        let is_clean =
            move |it: &TextFile| clean.contains(&it.path) && it.require_handwritten().is_ok();
        let scan = target.view.run_with_timeout(SCAN_TIMEOUT, move |services| {
            let mut report = Report::default();
            let walk = walk_changes(services, range, selection, |change| {
                if change.new.as_ref().is_some_and(&is_clean) {
                    return;
                }
                match weaknesses(&change, is_whole) {
                    Ok(findings) => report.findings.extend(findings),
                    Err(skipped) => {
                        if !is_whole && is_old_gap(&change, &skipped) {
                            report.old_gaps.insert(skipped.path.clone());
                        }
                        report.skipped.push(skipped);
                    }
                }
            })?;
            let base = range.0.filter(|_| !is_whole);
            let unsupported = unsupported_files(services, (base, range.1))?;
            report.skipped.extend(unsupported.skipped);
            report.old_gaps.extend(unsupported.old_gaps);
            Ok((report, walk))
        });
        let (mut report, walk) = scan.await?;
        report.causes = Some(scan_sast::causes);
        walk.finish(target, &mut report);
        crate::unpinned::fold(target, &mut report).await?;
        Ok(report)
    }
}
