use anyhow::ensure;

use crate::history::{Action, Event, Outcome};

/// How the names of the processes begin that call once all is mended.
pub const FINAL: &str = "final";

/// Whether the cluster works in the end, and the other verdicts had something to judge: a history in which
/// every call failed breaks none of their promises.
pub fn check_liveness(events: &[Event]) -> anyhow::Result<String> {
    let mut calls = 0;
    for event in events
        .iter()
        .filter(|event| event.process.starts_with(FINAL))
    {
        ensure!(
            event.outcome == Outcome::Ok,
            "when all was mended, {:?} of {} through {} failed: {}",
            event.action,
            event.key,
            event.through,
            event.said
        );
        calls += 1;
    }
    for action in [Action::Read, Action::Swap, Action::Push] {
        let succeeded = |event: &Event| event.action == action && event.outcome == Outcome::Ok;
        ensure!(events.iter().any(succeeded), "no {action:?} ever succeeded");
    }
    Ok(format!(
        "all {calls} reads and writes after the last fault succeeded"
    ))
}
