//! Line coverage and its change.

use std::collections::BTreeMap;

use scan_core::{Category, ChangedFile, Finding, LineSet, Severity, is_test_path};
use serde::{Deserialize, Serialize};

use crate::functions::place;
use crate::reports::{self, CoverageError};

/// The line coverage of one commit. Its serialised form is stored, so later releases must read it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Coverage {
    files: BTreeMap<String, FileCoverage>,
}

/// The executable lines of a file and those that ran, as sorted runs of a first and a last line.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct FileCoverage {
    pub(crate) lines: Vec<[u32; 2]>,
    pub(crate) covered: Vec<[u32; 2]>,
}

/// The effect of a change on coverage, in percent.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct CoverageDelta {
    /// The coverage after the change.
    pub total: f64,
    /// The difference from the base in percentage points, if that has a report.
    pub delta: Option<f64>,
    /// The coverage of the added lines, if any of them is executable.
    pub changed_lines: Option<f64>,
}

fn line_set(runs: &[[u32; 2]]) -> LineSet {
    runs.iter().map(|[first, last]| *first..=*last).collect()
}

fn percent(part: usize, whole: usize) -> Option<f64> {
    (whole > 0).then(|| (part as f64 * 1e4 / whole as f64).round() / 100.0)
}

impl Coverage {
    /// Parses an lcov or Cobertura report. Its paths, which may be absolute or relative to a source root, are
    /// resolved against `paths`, the files of the commit.
    pub fn parse(report: &[u8], paths: &[String]) -> Result<Self, CoverageError> {
        let mut coverage = Self::default();
        coverage.add(reports::parse(report, paths)?);
        Ok(coverage)
    }

    /// Adds another report of the same commit. Adding one twice changes nothing.
    pub fn merge(&mut self, other: Self) {
        self.add(other.files);
    }

    fn add(&mut self, files: impl IntoIterator<Item = (String, FileCoverage)>) {
        for (path, file) in files {
            let own = self.files.entry(path).or_default();
            own.lines.extend(file.lines);
            own.covered.extend(file.covered);
        }
        for runs in self
            .files
            .values_mut()
            .flat_map(|it| [&mut it.lines, &mut it.covered])
        {
            *runs = line_set(runs)
                .ranges()
                .iter()
                .map(|it| [*it.start(), *it.end()])
                .collect();
        }
    }

    /// Returns the number of files.
    pub fn file_count(&self) -> usize {
        self.files.len()
    }

    /// Returns the percentage of the executable lines that ran.
    pub fn total(&self) -> f64 {
        let count = |runs: fn(&FileCoverage) -> &Vec<[u32; 2]>| {
            self.files
                .values()
                .flat_map(runs)
                .map(|[first, last]| last.saturating_sub(*first) as usize + 1)
                .sum()
        };
        percent(count(|it| &it.covered), count(|it| &it.lines)).unwrap_or_default()
    }

    /// Compares with the base. There are findings if the added lines' coverage is below `minimum` percent.
    pub fn compare(
        &self,
        base: Option<&Self>,
        files: &[ChangedFile],
        minimum: f64,
    ) -> (CoverageDelta, Vec<Finding>) {
        let is_low = |part, whole| percent(part, whole).is_some_and(|it| it < minimum);
        let (mut findings, mut all_covered, mut all_added) = (Vec::new(), 0, 0);
        for change in files.iter().filter(|it| !is_test_path(it.path())) {
            let (Some(file), Some(report)) = (&change.new, self.files.get(change.path())) else {
                continue;
            };
            let (executable, covered) = (line_set(&report.lines), line_set(&report.covered));
            let added = change
                .added
                .lines()
                .filter(|line| executable.contains(*line));
            let (ran, missed): (Vec<_>, Vec<_>) = added.partition(|line| covered.contains(*line));
            let added = ran.len() + missed.len();
            (all_covered, all_added) = (all_covered + ran.len(), all_added + added);
            if let Some(line) = missed.first().filter(|_| is_low(ran.len(), added)) {
                let title = format!(
                    "Tests run {} of {added} added lines in this file; the minimum is {minimum}%",
                    ran.len()
                );
                let mut finding = Finding::new(
                    "quality/coverage",
                    Category::Coverage,
                    Severity::Medium,
                    title,
                );
                finding.is_marked = crate::is_ignored(file, *line);
                findings.push(place(
                    finding.remedy("Add a test that runs this line."),
                    file,
                    *line,
                    String::new(),
                ));
            }
        }
        findings.retain(|_| is_low(all_covered, all_added));
        let total = self.total();
        let delta = base.map(|base| ((total - base.total()) * 100.0).round() / 100.0);
        (
            CoverageDelta {
                total,
                delta,
                changed_lines: percent(all_covered, all_added),
            },
            findings,
        )
    }
}
