//! Applies the security rules to the files of an action. All functions block.

use std::cmp::Reverse;
use std::collections::HashSet;
use std::io::{self, Read};

use ci_actions::{ActionFinding, ActionScan};
use scan_core::{Finding, MAX_SOURCE_BYTES, TextFile, excerpt, is_test_path, is_vendored_path};
use scan_dependencies::{MAX_LOCKFILE_BYTES, Package, is_lockfile, parse_graph};

use crate::limits::{LISTED_FINDINGS, SCANNED_PACKAGES, TEXT_CHARS, UNPACKED_BYTES};

/// Returns whether a file of an action is read.
pub(crate) fn is_wanted(path: &str) -> bool {
    // The workflows of an action's repository do not run in the jobs that use it.
    let is_own_automation = path.starts_with('.') && path.contains("/workflows/");
    let is_own_lockfile = is_lockfile(path) && !is_vendored_path(path) && !is_test_path(path);
    is_own_lockfile || (scan_sast::applies_to(path) && !is_own_automation)
}

/// The results of the files that were read so far.
#[derive(Default)]
pub(crate) struct Inspection {
    pub(crate) findings: Vec<Finding>,
    /// The packages that the action needs when it runs, each with its lockfile.
    pub(crate) packages: Vec<(String, Package)>,
    pub(crate) skipped: usize,
    pub(crate) warnings: Vec<String>,
}

impl Inspection {
    pub(crate) fn add(&mut self, file: &TextFile) {
        if is_lockfile(&file.path) {
            match parse_graph(file) {
                Ok(graph) if self.packages.len() + graph.len() <= SCANNED_PACKAGES => {
                    let needed = graph.into_iter().filter(|it| !it.is_dev);
                    self.packages
                        .extend(needed.map(|it| (file.path.clone(), it.package)));
                }
                _ => self.skipped += 1,
            }
            return;
        }
        let is_small = file.text().len() as u64 <= MAX_SOURCE_BYTES;
        match is_small.then(|| scan_sast::scan(file)) {
            Some(Ok(findings)) => self.findings.extend(findings),
            _ => self.skipped += 1,
        }
    }

    /// Reads a gzipped tar archive with one top directory.
    pub(crate) fn of_archive(archive: impl Read) -> io::Result<Self> {
        let mut inspection = Self::default();
        let mut archive =
            tar::Archive::new(flate2::read::GzDecoder::new(archive).take(UNPACKED_BYTES));
        for entry in archive.entries()? {
            let mut entry = entry?;
            let path = String::from_utf8_lossy(&entry.path_bytes()).into_owned();
            let path = path.split_once('/').unwrap_or_default().1;
            if !entry.header().entry_type().is_file() || !is_wanted(path) {
                continue;
            } else if entry.size() > MAX_LOCKFILE_BYTES {
                inspection.skipped += 1;
                continue;
            }
            let mut content = Vec::new();
            entry.read_to_end(&mut content)?;
            match TextFile::decode(path, &content) {
                Ok(file) => inspection.add(&file),
                Err(_) => inspection.skipped += 1,
            }
        }
        Ok(inspection)
    }

    pub(crate) fn into_scan(mut self) -> ActionScan {
        self.findings.sort_by_key(|it| Reverse(it.severity));
        let mut seen = HashSet::new();
        self.findings.retain(|it| seen.insert(it.fingerprint()));
        if self.skipped > 0 {
            let count = self.skipped;
            self.warnings.push(format!(
                "Files that are bundled, too large or unparsable, and were not checked: {count}."
            ));
        }
        let listed = self
            .findings
            .iter()
            .take(LISTED_FINDINGS)
            .map(|it| ActionFinding {
                severity: it.severity,
                rule: excerpt(&it.rule, TEXT_CHARS),
                title: excerpt(&it.title, TEXT_CHARS),
                file_path: excerpt(&it.path, TEXT_CHARS),
                line_number: it.line,
            });
        ActionScan {
            total_count: self.findings.len() as u64,
            findings: listed.collect(),
            warnings: self.warnings,
        }
    }
}
