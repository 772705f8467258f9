//! The results of the checks, and their output.

use std::fmt::Display;

use serde::Serialize;
use serde_json::{Value, json};

#[derive(Clone, Copy, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Check {
    Directory,
    Configuration,
    Space,
    Permissions,
    Sync,
    Clock,
    Https,
    Identity,
    Peers,
    Location,
    Database,
    Key,
    Advisories,
    Sandbox,
    Upgrade,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum Status {
    Ok,
    Skipped,
    Notice,
    Warning,
    Failure,
}

#[derive(Debug, Serialize)]
struct Finding {
    check: Check,
    status: Status,
    message: String,
    fix: Option<String>,
}

#[derive(Debug, Default)]
pub(super) struct Report(Vec<Finding>);

impl Report {
    /// Adds a finding. The message of an `anyhow::Error` includes its causes.
    fn add(&mut self, check: Check, status: Status, message: impl Display, fix: Option<&str>) {
        self.0.push(Finding {
            check,
            status,
            message: format!("{message:#}"),
            fix: fix.map(str::to_owned),
        });
    }

    pub(super) fn pass(&mut self, check: Check, message: impl Display) {
        self.add(check, Status::Ok, message, None);
    }

    pub(super) fn skip(&mut self, check: Check, reason: impl Display) {
        self.add(check, Status::Skipped, reason, None);
    }

    pub(super) fn notify(&mut self, check: Check, message: impl Display, fix: &str) {
        self.add(check, Status::Notice, message, Some(fix));
    }

    pub(super) fn warn(&mut self, check: Check, message: impl Display, fix: &str) {
        self.add(check, Status::Warning, message, Some(fix));
    }

    pub(super) fn fail(&mut self, check: Check, message: impl Display, fix: &str) {
        self.add(check, Status::Failure, message, Some(fix));
    }

    fn count(&self, status: Status) -> usize {
        let findings = self.0.iter();
        findings.filter(|finding| finding.status == status).count()
    }

    pub(super) fn failures(&self) -> usize {
        self.count(Status::Failure)
    }

    pub(super) fn summary(&self) -> String {
        let count = |status, noun: &str| match self.count(status) {
            1 => format!("1 {noun}"),
            count => format!("{count} {noun}s"),
        };
        let failures = count(Status::Failure, "failure");
        format!("{failures}, {}", count(Status::Warning, "warning"))
    }

    /// Prints the findings. After a failure, the command's error has the summary.
    pub(super) fn print(&self, as_json: bool) {
        let (failures, warnings) = (self.failures(), self.count(Status::Warning));
        if as_json {
            let report = json!({"failures": failures, "warnings": warnings, "checks": self.0});
            return println!("{report}");
        }
        let word = |name: Value| name.as_str().unwrap_or_default().to_owned();
        for finding in &self.0 {
            let (status, check) = (word(json!(finding.status)), word(json!(finding.check)));
            println!("{status:<8} {check:<14} {}", finding.message);
            if let Some(fix) = &finding.fix {
                println!("{:<23} fix: {fix}", "");
            }
        }
        if failures == 0 {
            println!("{}", self.summary());
        }
    }
}
