//! The identity of findings.
//!
//! A finding gets its fingerprint once. Later reports are matched with it by following its file through
//! renames and its line through changes. [`Finding::fingerprint`] is only its *content key*: that changes
//! with the path and the number of equal lines above, so other code can come to have it. A new finding takes
//! its content key as its fingerprint, unless another finding has done so.

mod lines;
mod matcher;
mod sightings;
mod versions;

use std::collections::HashSet;

use git_id::ObjectId;
use platform_jobs::JobError;
use scan_core::{Category, Finding};

pub use self::lines::{follow_line, new_lines};
use crate::limits::SCAN_TIME;
use crate::{Findings, Report, Target};

/// The identity of a reported finding.
pub(crate) struct Identity {
    pub(crate) fingerprint: String,
    /// Whether the scope's row, if there is one, names another version of the file.
    pub(crate) is_outdated: bool,
    /// Whether a concurrent scan could give the same new fingerprint to other code.
    pub(crate) must_be_unused: bool,
}

/// A finding of a report.
struct Reported {
    finding: Finding,
    key: String,
    /// The commit whose lines it names, if the report states one.
    commit: Option<ObjectId>,
}

/// Splits an anchor that has the form of a line's into the prefix that separates several results on that
/// line, and the rest.
fn line_anchor(finding: &Finding) -> Option<(&str, &str)> {
    let (start, _) = finding.anchor.split_once(':')?;
    let variant = start.find('#').map_or(0, |at| at + 1);
    let is_line = start[variant..].parse::<u32>().is_ok() && finding.category != Category::Secret;
    is_line.then(|| finding.anchor.split_at(variant))
}

impl Report {
    /// Orders the findings by severity, and keeps the most severe report of each problem.
    pub fn deduplicate(&mut self) {
        let mut seen = HashSet::new();
        self.findings
            .sort_by_key(|it| std::cmp::Reverse(it.severity));
        // Lines that differ only in their inner spaces have the same content key.
        self.findings
            .retain(|it| seen.insert((it.fingerprint(), line_anchor(it).map(|_| it.line))));
    }
}

impl Findings {
    /// Returns the fingerprints that the findings of a [deduplicated](Report::deduplicate) report would be
    /// stored with now, in order.
    #[boxed::future]
    pub async fn fingerprints(
        &self,
        target: &Target,
        report: &Report,
    ) -> Result<Vec<String>, JobError> {
        let identities = self.identify(target, report, false).await?;
        Ok(identities.into_iter().map(|it| it.fingerprint).collect())
    }

    /// Identifies the findings of a report. With `avoids_keys`, no identity has `must_be_unused`.
    pub(crate) async fn identify(
        &self,
        target: &Target,
        report: &Report,
        avoids_keys: bool,
    ) -> Result<Vec<Identity>, JobError> {
        if report.findings.is_empty() {
            return Ok(Vec::new());
        }
        let keys = Vec::from_iter(report.findings.iter().map(Finding::fingerprint));
        let stored = Box::pin(self.sightings(target, &keys)).await?;
        let reported =
            Vec::from_iter(
                report
                    .findings
                    .iter()
                    .zip(keys)
                    .map(|(finding, key)| Reported {
                        finding: finding.clone(),
                        commit: report.commits.get(&key).copied(),
                        key,
                    }),
            );
        // The target's view lacks the commits of findings that were stored after it was opened.
        let view = Box::pin(git_store::View::open(&self.state.git, &target.repository)).await?;
        let (target, causes) = (target.clone(), report.causes);
        let identities = view.run_with_timeout(SCAN_TIME, move |services| {
            matcher::identify(services, &target, &reported, &stored, causes, avoids_keys)
        });
        Ok(identities.await?)
    }
}
