//! The progress bar and the reports.

use std::io::{IsTerminal, stderr};

use serde::Deserialize;

/// The characters of the bar, and of the whole line.
const BAR_WIDTH: usize = 20;
const LINE_WIDTH: usize = 79;

#[derive(Deserialize)]
struct Count {
    kind: String,
    source: u64,
    imported: u64,
}

#[derive(Deserialize)]
struct Omission {
    reason: String,
    count: u64,
    examples: Vec<String>,
    #[serde(default)]
    incomplete: bool,
}

#[derive(Deserialize)]
struct Change {
    kind: String,
    added: u64,
    changed: u64,
}

/// An import as the REST API describes it.
#[derive(Deserialize)]
pub(super) struct Report {
    pub(super) id: i64,
    pub(super) full_name: String,
    pub(super) state: String,
    pub(super) source: String,
    stage: String,
    percent: usize,
    message: String,
    resume_at: Option<String>,
    counts: Vec<Count>,
    counts_match: bool,
    left_out: Vec<Omission>,
    notes: Vec<String>,
    #[serde(default)]
    changes: Vec<Change>,
}

impl Report {
    /// Returns whether it is from this address, and for this owner if one is given.
    pub(super) fn is_of(&self, source: &str, owner: Option<&str>) -> bool {
        let own = self.full_name.split('/').next().unwrap_or_default();
        self.source == source && owner.is_none_or(|owner| owner.eq_ignore_ascii_case(own))
    }

    /// Returns whether it lacks something that an update may bring.
    pub(super) fn is_incomplete(&self) -> bool {
        self.left_out.iter().any(|it| it.incomplete)
    }

    /// Returns the lines about an import that has ended.
    pub(super) fn summary(&self) -> String {
        let result = match self.state.as_str() {
            "finished" if self.counts_match => "imported; every count equals the source's",
            "finished" if self.is_incomplete() => "imported, but incomplete",
            "finished" => "imported; some counts differ from the source's",
            "failed" => return format!("{}: failed: {}", self.full_name, self.message),
            state => return format!("{}: {state}", self.full_name),
        };
        let mut lines = vec![format!("{}: {result}", self.full_name)];
        let counts = self.counts.iter().filter(|it| it.source + it.imported > 0);
        lines.extend(counts.map(|it| {
            format!(
                "{:<16}{:>8} of {}",
                it.kind.replace('_', " "),
                it.imported,
                it.source
            )
        }));
        lines.extend(self.changes.iter().map(|it| {
            let kind = it.kind.replace('_', " ");
            format!("{kind}: {} added, {} changed", it.added, it.changed)
        }));
        let omissions = self.left_out.iter();
        lines.extend(
            omissions.map(|it| format!("{} ({}: {})", it.reason, it.count, it.examples.join(", "))),
        );
        lines.extend(self.notes.iter().cloned());
        lines.join("\n  ")
    }
}

/// Keeps a source's texts from controlling the terminal.
pub(super) fn printable(text: &str) -> String {
    text.replace(|it: char| it.is_control() && it != '\n', " ")
}

/// The progress of all imports, on standard error. Without a terminal, each change is a line.
pub(super) struct Bar {
    total: usize,
    done: usize,
    is_terminal: bool,
    /// The last stage or wait that was printed as a line.
    announced: String,
}

impl Bar {
    pub(super) fn new(total: usize) -> Self {
        Self {
            total,
            done: 0,
            is_terminal: stderr().is_terminal(),
            announced: String::new(),
        }
    }

    fn clear(&self) {
        if self.is_terminal {
            eprint!("\r{:LINE_WIDTH$}\r", "");
        }
    }

    pub(super) fn show(&mut self, report: &Report) {
        let wait = report
            .resume_at
            .as_deref()
            .map(|time| (time, report.message.as_str()));
        self.update(&report.full_name, &report.stage, report.percent, wait);
    }

    /// Shows an import's progress. `wait` says until when it waits, and why.
    pub(super) fn update(
        &mut self,
        name: &str,
        stage: &str,
        percent: usize,
        wait: Option<(&str, &str)>,
    ) {
        let status = match wait {
            Some((time, reason)) => format!("waiting until {time}: {reason}"),
            None => stage.replace('_', " "),
        };
        let status = printable(&format!("{name}: {status}"));
        if status != self.announced && (!self.is_terminal || wait.is_some()) {
            self.clear();
            eprintln!("{status}");
            self.announced.clone_from(&status);
        }
        if self.is_terminal {
            let percent = (self.done * 100 + percent) / self.total;
            let (bar, position) = ("#".repeat(percent * BAR_WIDTH / 100), self.done + 1);
            let line = format!(
                "[{bar:-<BAR_WIDTH$}] {percent:>3}% {position}/{} {status}",
                self.total
            );
            eprint!("\r{line:LINE_WIDTH$.LINE_WIDTH$}");
        }
    }

    /// Prints the result of one repository.
    pub(super) fn finish_one(&mut self, result: &str) {
        self.done += 1;
        self.clear();
        println!("{}", printable(result));
    }
}
