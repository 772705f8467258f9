//! Puts the model's report together from its earlier findings, its verdicts and its new findings.

use std::collections::{HashMap, HashSet};

use platform_jobs::JobError;
use review_findings::{Extent, Filter, FindingId, Report, State, Target};
use review_model::{
    OpenFinding, Outcome, RankedFinding, Verdict, is_elsewhere, is_on_removed_line, merge_into,
};
use scan_core::{ChangedFile, Level};

use super::carry::{Carried, Replies, carry, read};
use super::state::hash;
use super::{ModelState, SOURCE};
use crate::Analyzer;
use crate::limits::{MODEL_FINDINGS, READ_TIMEOUT};
use crate::store::Row;

/// A report in the making.
#[derive(Default)]
pub(super) struct Draft {
    pub(super) report: Report,
    head: String,
    carried: Vec<Carried>,
    /// The findings that the model was asked about, in its order.
    asked: Vec<FindingId>,
    new: Vec<RankedFinding>,
    /// The file of each finding for which there is no room.
    left_out: Vec<String>,
    /// The hash of each changed file.
    hashes: HashMap<String, String>,
    /// The paths whose earlier results the report replaces.
    replaced: HashSet<String>,
}

fn is_blocking(row: &Row, it: &Carried) -> bool {
    row.settings.level(it.stored.category, it.stored.severity) == Some(Level::Error)
}

impl Draft {
    /// Starts with the stored findings whose code is still there.
    pub(super) async fn start(
        analyzer: &Analyzer,
        target: &Target,
        files: &[ChangedFile],
        report: Report,
    ) -> Result<Self, JobError> {
        let stored = analyzer
            .present_findings(
                target,
                Filter {
                    source: Some(SOURCE.to_owned()),
                    ..Filter::default()
                },
            )
            .await?;
        let hashes = files
            .iter()
            .map(|it| (it.path().to_owned(), hash(it)))
            .collect();
        let replaced = stored.iter().map(|it| it.path.clone()).collect();
        let (subject, files) = (target.clone(), files.to_vec());
        let carried = target.view.run_with_timeout(READ_TIMEOUT, move |services| {
            stored
                .into_iter()
                .filter_map(|it| carry(services.objects, &subject, &files, it).transpose())
                .collect()
        });
        Ok(Self {
            report,
            head: target.commit.to_string(),
            carried: carried.await?,
            hashes,
            replaced,
            ..Self::default()
        })
    }

    /// Closes the findings that the model withdrew in their threads, and returns the other open ones.
    pub(super) fn read_replies(
        &mut self,
        row: &mut Row,
        replies: &HashMap<FindingId, Replies>,
    ) -> Vec<OpenFinding> {
        for (id, _) in replies.iter().filter(|it| it.1.is_withdrawn) {
            self.close(row, *id, Verdict::Withdrawn, "");
        }
        let open = self
            .carried
            .iter()
            .filter(|it| it.stored.state == State::Open);
        self.asked = open.clone().map(|it| it.stored.id).collect();
        // Only the code decides about a finding that blocks a merge.
        open.map(|it| it.for_model(replies.get(&it.stored.id).filter(|_| !is_blocking(row, it))))
            .collect()
    }

    fn close(&mut self, row: &mut Row, id: FindingId, verdict: Verdict, reason: &str) {
        let Some(index) = self.carried.iter().position(|it| it.stored.id == id) else {
            return;
        };
        let is_blocking = is_blocking(row, &self.carried[index]);
        let (it, state) = (&self.carried[index].stored, &mut row.model_state);

        // Anybody can argue in a thread, so only a dismissal or other code ends a finding that blocks a merge.
        if is_blocking && (verdict == Verdict::Withdrawn || row.model_reviewed.contains(&self.head))
        {
            return state.notes.push(format!(
                "The model no longer insists on “{}”, but an error needs a dismissal.",
                it.title
            ));
        }
        let word = if verdict == Verdict::Withdrawn {
            "Withdrawn"
        } else {
            "Fixed"
        };
        state.notes.push(format!("{word}: {} {reason}", it.title));
        if verdict == Verdict::Withdrawn {
            state.withdrawn.push(self.carried[index].rejected());
        } else if let Some(hash) = self.hashes.get(&it.path) {
            // Another file may have the fix, and may lose it again.
            state.reviewed.remove(hash);
        }
        self.carried.remove(index);
    }

    pub(super) async fn add(
        &mut self,
        target: &Target,
        row: &mut Row,
        mut outcome: Outcome,
    ) -> Result<(), JobError> {
        for (index, verdict, reason) in &outcome.closed {
            self.close(row, self.asked[*index], *verdict, reason);
        }
        let dismissed = self
            .carried
            .iter()
            .filter(|it| it.stored.state != State::Open)
            .map(Carried::rejected);
        for old in dismissed.chain(row.model_state.withdrawn.clone()) {
            let repeats = outcome
                .findings
                .iter()
                .enumerate()
                .filter(|it| old.is_repeated_by(it.1));
            if let Some((index, _)) = repeats.min_by_key(|it| it.1.line.abs_diff(old.line)) {
                outcome.findings.remove(index);
            }
        }
        for mut new in outcome.findings {
            if is_elsewhere(&new.rule) {
                let (commit, path, line) = (target.commit, new.path.clone(), new.line);
                let file = target
                    .view
                    .read(move |objects| read(objects, commit, &path))
                    .await?;
                let Some(file) = file.filter(|it| (1..=it.line_count()).contains(&line)) else {
                    outcome.unplaced += 1;
                    continue;
                };
                new.finding = new.finding.at(&file, line);
            }
            let is_same = |it: &&mut Carried| {
                it.finding.rule == new.rule && (&it.place.0, it.place.1) == (&new.path, new.line)
            };
            match self
                .carried
                .iter_mut()
                .filter(|it| it.stored.state == State::Open)
                .find(is_same)
            {
                Some(old) => merge_into(&mut old.finding, &new),
                None => self.new.push(new),
            }
        }
        if outcome.unplaced > 0 {
            row.model_state.notes.push(format!(
                "Remarks left out because they named no known line or type: {}.",
                outcome.unplaced
            ));
        }
        self.left_out = outcome.left_out;
        self.replaced.extend(outcome.reviewed);
        self.report.skipped.extend(outcome.skipped);
        self.report.warnings.extend(outcome.problems);
        Ok(())
    }

    fn with_all_findings(&mut self, target: &Target) -> Report {
        let mut report = std::mem::take(&mut self.report);
        report.followed = self.hashes.keys().cloned().collect();
        let base = |rule: &str| {
            target
                .base
                .filter(|_| is_on_removed_line(rule))
                .unwrap_or(target.commit)
        };
        for (finding, commit) in self
            .carried
            .iter()
            .map(|it| (&it.finding, it.commit))
            .chain(self.new.iter().map(|it| (&it.finding, base(&it.rule))))
        {
            report
                .commits
                .entry(finding.fingerprint())
                .or_insert(commit);
            report.findings.push(finding.clone());
        }
        report.commits.retain(|_, commit| *commit != target.commit);
        report.deduplicate();
        report
    }

    /// Returns the report, with the most important new findings that fit.
    pub(super) async fn finish(
        mut self,
        analyzer: &Analyzer,
        target: &Target,
        state: &mut ModelState,
    ) -> Result<Report, JobError> {
        let mut report = self.with_all_findings(target);
        let fingerprints = analyzer.findings.fingerprints(target, &report).await?;
        let mut count = self
            .carried
            .iter()
            .filter(|it| it.stored.state == State::Open)
            .count();
        state.ranks.retain(|key, _| fingerprints.contains(key));
        for (finding, fingerprint) in std::mem::take(&mut report.findings)
            .into_iter()
            .zip(fingerprints)
        {
            let is_carried = self.carried.iter().any(|it| it.finding == finding);
            match self
                .new
                .iter()
                .find(|it| !is_carried && it.finding == finding)
            {
                Some(_) if count >= MODEL_FINDINGS => self.left_out.push(finding.path),
                Some(new) => {
                    count += 1;
                    state.ranks.insert(fingerprint, new.rank);
                    report.findings.push(finding);
                }
                None => report.findings.push(finding),
            }
        }
        if !self.left_out.is_empty() {
            report.warnings.push(format!(
                "Less important findings left out: {}. The next review returns to their files.",
                self.left_out.len()
            ));
        }
        for hash in self.left_out.iter().filter_map(|it| self.hashes.get(it)) {
            state.reviewed.remove(hash);
        }
        let scans = analyzer
            .findings
            .scans(target.repository.key, target.scope)
            .await?;
        let skipped = scans
            .into_iter()
            .filter(|it| it.source == SOURCE)
            .flat_map(|it| it.skipped);
        self.replaced.extend(
            skipped
                .map(|it| it.path)
                .filter(|it| !self.hashes.contains_key(it)),
        );
        (report.extent, report.is_partial) =
            (Extent::Paths(self.replaced), !report.warnings.is_empty());
        Ok(report)
    }
}
