//! Finds lost writes, stale reads and outages in a history.

use std::collections::BTreeMap;
use std::time::Duration;

use jepsen_history::register::{Effect, Judgement, judge};
use jepsen_history::{Action, Event, registers};
use serde::Serialize;

use super::client::Kind;
use super::workload::FINAL;

/// The findings of each kind that the text names. The page and the JSON have all.
const PRINTED: usize = 10;

/// A request that takes longer counts towards an outage, even if it succeeds.
const STALL_MICROS: u64 = 5_000_000;

#[derive(Debug, Default, Serialize)]
pub(super) struct Report {
    pub(super) passed: bool,
    /// By kind.
    pub(super) acknowledged: BTreeMap<&'static str, usize>,
    pub(super) lost_writes: Vec<Finding>,
    pub(super) stale_reads: Vec<Finding>,
    /// Acknowledged writes that could not be read at the end.
    pub(super) not_checked: Vec<Finding>,
    pub(super) outages: Vec<Finding>,
}

/// Something that happened through one frontend. Times are seconds since the start.
#[derive(Debug, Serialize)]
pub(super) struct Finding {
    pub(super) frontend: String,
    pub(super) from: f64,
    pub(super) until: f64,
    pub(super) detail: String,
}

impl Finding {
    fn new(event: &Event, detail: String) -> Self {
        Self {
            frontend: event.through.clone(),
            from: event.invoked_us as f64 / 1e6,
            until: event.completed_us as f64 / 1e6,
            detail,
        }
    }
}

pub(super) fn is_unavailable(event: &Event) -> bool {
    !event.answered || event.completed_us - event.invoked_us > STALL_MICROS
}

/// Returns whether a register's writes explain some reads, which may be `allowed_age` old.
fn explains(writes: &[Event], reads: &[Event], allowed_age: Duration) -> bool {
    registers(&[writes, reads].concat(), |_| true)
        .into_values()
        .all(|mut calls| {
            for read in calls
                .iter_mut()
                .filter(|it| matches!(it.effect, Effect::Read(_)))
            {
                read.invoked = read.invoked.saturating_sub(allowed_age.as_micros() as u64);
            }
            judge(&calls) == Judgement::Linearizable
        })
}

impl Report {
    pub(super) fn new(events: &[Event], allowed_age: Duration) -> Self {
        let count = |kind| {
            events
                .iter()
                .filter(|it| it.process == kind && it.action == Action::Swap && it.answered)
                .count()
        };
        let mut report = Self {
            acknowledged: Kind::ALL.map(|it| (it.name(), count(it.name()))).into(),
            outages: outages(events),
            ..Self::default()
        };
        let mut by_key = BTreeMap::<_, Vec<_>>::new();
        for event in events
            .iter()
            .filter(|it| it.answered || it.action == Action::Swap)
        {
            by_key.entry(&event.key).or_default().push(event);
        }
        for (key, events) in by_key {
            let (writes, mut reads): (Vec<_>, Vec<_>) = events
                .into_iter()
                .cloned()
                .partition(|it| it.action == Action::Swap);
            let Some(last) = writes.iter().rfind(|it| it.answered) else {
                continue;
            };
            let found = |read: &Event| {
                format!(
                    "{key} {}",
                    read.value
                        .as_ref()
                        .map_or("is missing".to_owned(), |it| format!(
                            "has the value {it:.60}"
                        ))
                )
            };
            match reads.pop_if(|it| it.process == FINAL) {
                None => report.not_checked.push(Finding::new(last, key.clone())),
                Some(read) if !explains(&writes, std::slice::from_ref(&read), Duration::ZERO) => {
                    report.lost_writes.push(Finding::new(last, found(&read)))
                }
                Some(_) => {}
            }
            let stale = reads
                .chunks(1)
                .filter(|read| !explains(&writes, read, allowed_age));
            report
                .stale_reads
                .extend(stale.map(|read| Finding::new(&read[0], found(&read[0]))));
        }
        report.passed = report.sections()[..3].iter().all(|it| it.1.is_empty())
            && report.acknowledged.values().all(|it| *it > 0);
        report
    }

    pub(super) fn sections(&self) -> [(&'static str, &[Finding]); 4] {
        [
            ("Lost writes", &self.lost_writes),
            ("Stale reads", &self.stale_reads),
            ("Not checked", &self.not_checked),
            ("Outages", &self.outages),
        ]
    }

    pub(super) fn summary(&self) -> String {
        let counts = Vec::from_iter(
            self.acknowledged
                .iter()
                .map(|(kind, count)| format!("{count} of {kind}s")),
        );
        let note = if self.acknowledged.values().any(|it| *it == 0) {
            " A kind without any write is not checked."
        } else {
            ""
        };
        format!(
            "{}. Acknowledged writes: {}.{note}",
            if self.passed { "PASSED" } else { "FAILED" },
            counts.join(", ")
        )
    }

    pub(super) fn lines(&self) -> Vec<String> {
        let mut lines = vec![self.summary()];
        for (title, findings) in self.sections() {
            lines.push(format!("{title}: {}", findings.len()));
            lines.extend(findings.iter().take(PRINTED).map(|it| {
                format!(
                    "  {:.1} s to {:.1} s, {}: {}",
                    it.from, it.until, it.frontend, it.detail
                )
            }));
        }
        lines
    }
}

/// Merges each frontend's failed and stalled requests, until one that began later succeeds.
fn outages(events: &[Event]) -> Vec<Finding> {
    let mut events = Vec::from_iter(events.iter().filter(|it| it.process != FINAL));
    events.sort_by_key(|it| (&it.through, it.action == Action::Read, it.invoked_us));
    let runs = events.chunk_by(|one, next| {
        (&one.through, one.action, is_unavailable(one))
            == (&next.through, next.action, is_unavailable(next))
    });
    let outage = |run: &[&Event]| {
        let what = if run[0].action == Action::Read {
            "reads"
        } else {
            "writes"
        };
        let reason = if run[0].answered {
            "the response was late"
        } else {
            &run[0].said
        };
        let until = run.iter().map(|it| it.completed_us).max().unwrap_or(0) as f64 / 1e6;
        Finding {
            until,
            ..Finding::new(run[0], format!("{} of its {what}: {reason}", run.len()))
        }
    };
    let mut outages = Vec::from_iter(runs.filter(|run| is_unavailable(run[0])).map(outage));
    outages.sort_by(|one, other| one.from.total_cmp(&other.from));
    outages
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks steps such as `w1` (write 1), `u2` (write with an unknown result), `r1` and `f1` (final read), a second apart.
    fn counts(steps: &str, allowed_age: u64) -> [usize; 4] {
        let events = steps.split(' ').zip(1..).map(|(step, second)| {
            let (kind, number) = (&step[..1], step[1..].parse::<i32>().unwrap());
            let value = |it: i32| (it > 0).then(|| it.to_string());
            Event {
                process: if kind == "f" { FINAL } else { "ref" }.into(),
                action: if "wu".contains(kind) {
                    Action::Swap
                } else {
                    Action::Read
                },
                outcome: if kind == "u" {
                    jepsen_history::Outcome::Unknown
                } else {
                    jepsen_history::Outcome::Ok
                },
                answered: kind != "u",
                expected: value(number - 1),
                value: value(number),
                ..Event::fault(
                    "ref a".into(),
                    String::new(),
                    second * 1_000_000,
                    second * 1_000_000 + 1,
                )
            }
        });
        Report::new(&Vec::from_iter(events), Duration::from_secs(allowed_age))
            .sections()
            .map(|it| it.1.len())
    }

    #[test]
    fn each_anomaly_is_reported_as_its_own_kind() {
        assert_eq!(counts("w1 r1 w2 r2 f2", 0), [0, 0, 0, 0]);
        assert_eq!(counts("w1 r1 w2 r2 f1", 9), [1, 0, 0, 0]);
        assert_eq!(counts("w1 r1 f0", 0), [1, 0, 0, 0]);
        assert_eq!(counts("w1 w2 r1 f2", 0), [0, 1, 0, 0]);
        assert_eq!(counts("w1 w2 r1 f2", 2), [0, 0, 0, 0]);
        assert_eq!(counts("w1 r1", 0), [0, 0, 1, 0]);
        assert_eq!(counts("w1 u2 f1", 0), [0, 0, 0, 1]);
        assert_eq!(counts("w1 u2 f2", 0), [0, 0, 0, 1]);
    }
}
