//! Turns one item of the model's output into a finding.

use scan_core::{Finding, Severity};
use serde::Deserialize;

use crate::Request;
use crate::context::one_line;
use crate::excerpts::Part;
use crate::open::problem;
use crate::prompt::TYPES;

/// The ends of the rules of findings on a removed line, and in a file that the model looked up.
const REMOVED: &str = "/removed";
const ELSEWHERE: &str = "/elsewhere";
const TITLE_CHARS: usize = 200;
/// The impacts, the lowest first.
pub(crate) const IMPACTS: [&str; 3] = ["low", "medium", "high"];

/// Returns whether the findings of a rule are on removed lines, which are numbered as in the old file.
pub fn is_on_removed_line(rule: &str) -> bool {
    rule.starts_with("model/") && rule.ends_with(REMOVED)
}

/// Returns whether the findings of a rule are in files that the change need not touch. The caller anchors them.
pub fn is_elsewhere(rule: &str) -> bool {
    rule.starts_with("model/") && rule.ends_with(ELSEWHERE)
}

/// A finding with its importance.
#[derive(Clone, Debug)]
pub struct RankedFinding {
    /// The finding, which is at most `Medium`.
    pub finding: Finding,
    /// A higher rank has more impact, or the same impact and a better score.
    pub rank: u32,
}

/// Returns the impact of a rank.
pub fn impact(rank: u32) -> &'static str {
    IMPACTS[(rank as usize / 100).min(2)]
}

impl std::ops::Deref for RankedFinding {
    type Target = Finding;

    fn deref(&self) -> &Finding {
        &self.finding
    }
}

#[derive(Deserialize)]
pub(crate) struct Item {
    file: String,
    line: u32,
    line_kind: Option<String>,
    title: Option<String>,
    impact: Option<String>,
    problem: String,
    remedy: Option<String>,
    replaced_lines: Option<u32>,
    replacement: Option<String>,
    severity: Option<String>,
    r#type: String,
}

impl Item {
    /// Returns a title and a description that together state the problem once.
    fn texts(&self) -> (String, String) {
        let (title, problem) = (
            one_line(self.title.as_deref().unwrap_or_default()),
            one_line(&self.problem),
        );
        let fits = |text: &str| (1..=TITLE_CHARS).contains(&text.chars().count());
        let (first, rest) =
            problem.split_at(problem.find(". ").map_or(problem.len(), |end| end + 1));
        if fits(&title) && !problem.starts_with(&title) {
            (title, problem)
        } else if fits(&problem) {
            (problem, String::new())
        } else if fits(first) {
            (first.to_owned(), rest.trim_start().to_owned())
        } else {
            ("The model found a problem.".to_owned(), problem)
        }
    }

    /// Returns the finding, if it has a requested type and names code that the model has seen.
    pub(crate) fn into_finding(
        self,
        request: &Request,
        part: &Part,
        evidence: &str,
    ) -> Option<RankedFinding> {
        let mut wanted = TYPES
            .iter()
            .map(|it| it.0)
            .filter(|it| request.types.contains(it));
        let category = wanted.find(|it| it.review_type().eq_ignore_ascii_case(&self.r#type))?;
        // The change can steer the model, so the model alone never blocks a merge.
        let severity = match self.severity.as_deref() {
            Some("info") => Severity::Info,
            _ => Severity::Medium,
        };
        let ((title, description), line) = (self.texts(), self.line);
        let mut finding = Finding::new(
            format!("model/{}", category.review_type()),
            category,
            severity,
            title,
        );
        let kind = self.line_kind.as_deref();
        match part
            .files
            .iter()
            .map(|it| &request.files[*it])
            .find(|it| it.path() == self.file)
        {
            Some(change)
                if change.removed.contains(line)
                    && (kind == Some("removed")
                        || kind != Some("unchanged") && !change.added.contains(line)) =>
            {
                finding = finding.at(change.old.as_ref()?, line);
                finding.rule += REMOVED;
            }
            Some(change) => {
                let file = change
                    .new
                    .as_ref()
                    .filter(|it| (1..=it.line_count()).contains(&line))?;
                finding = finding.at(file, line);
                if let Some((count, text)) = self.replaced_lines.zip(self.replacement.as_deref())
                    && let Some(fix) = crate::suggestion::check(request, change, line, count, text)
                {
                    (finding.end_line, finding.fix) = (line + count - 1, Some(fix));
                }
            }
            None if evidence.contains(&format!("\n{:?} ", self.file)) => {
                (finding.line, finding.end_line, finding.anchor) = (line, line, line.to_string());
                finding.rule += ELSEWHERE;
            }
            None => return None,
        }
        let impact = IMPACTS
            .iter()
            .position(|it| Some(*it) == self.impact.as_deref());
        (finding.path, finding.description) = (self.file, description);
        finding.remediation = one_line(self.remedy.as_deref().unwrap_or_default());
        (!self.problem.trim().is_empty()).then_some(RankedFinding {
            finding,
            rank: 100 * impact.unwrap_or(1) as u32,
        })
    }
}

/// Adds the problem of another finding on the same line, unless a finding already states it.
pub fn merge_into(finding: &mut Finding, other: &Finding) {
    if !problem(finding).contains(&problem(other)) {
        finding.description = format!(
            "{}\nAlso: {} {}",
            finding.description,
            problem(other),
            other.remediation
        )
        .trim()
        .to_owned();
    }
}

/// Sorts findings by importance, and joins those that would have the same identity.
pub(crate) fn merge_equal(mut findings: Vec<RankedFinding>) -> Vec<RankedFinding> {
    findings.sort_by_key(|it| std::cmp::Reverse((it.severity, it.rank)));
    let mut merged = Vec::<RankedFinding>::new();
    for new in findings {
        match merged
            .iter_mut()
            .find(|it| (&it.path, it.line, &it.rule) == (&new.path, new.line, &new.rule))
        {
            Some(first) => merge_into(&mut first.finding, &new),
            None => merged.push(new),
        }
    }
    merged
}
