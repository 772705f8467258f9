//! Compares this machine's clock with its own files and with the nodes.

use std::os::unix::fs::MetadataExt;

use storage_node_api::NodeId;
use storage_node_api::node::Node;

use super::Subject;
use super::report::{Check, Report};

/// The skews, in milliseconds, from which there is a warning or a failure. Two-factor codes change
/// every 30 seconds, and the leases of background jobs last 60.
const WARNING_SKEW: i64 = 1000;
const FAILURE_SKEW: i64 = 30_000;

const FIX: &str =
    "synchronise the clocks of all machines, for example with `timedatectl set-ntp true`";

/// Finds a clock that was set back after the data was written.
pub(super) fn check_local(subject: &Subject, report: &mut Report) {
    let entries = std::fs::read_dir(&subject.config.data).into_iter();
    let entries = entries.flatten().flatten();
    let changed = entries.filter_map(|entry| Some(entry.metadata().ok()?.mtime()));
    let newest = changed.max().unwrap_or(0);
    let behind = newest - subject.runtime.clock.now().seconds().cast_signed();
    if behind >= FAILURE_SKEW / 1000 {
        let message = format!("the newest file was written {behind} s in the future");
        report.fail(Check::Clock, message, FIX);
    } else {
        report.pass(Check::Clock, "no file was written in the future");
    }
}

/// Measures a node's skew. The node reads its clock between the request and the response, so only a
/// time outside that interval counts.
pub(super) async fn check_node(
    subject: &Subject,
    id: NodeId,
    node: &dyn Node,
    report: &mut Report,
) {
    let now = || subject.runtime.clock.now().millis().cast_signed();
    let before = now();
    let time = match subject.in_time(node.time()).await {
        Ok(Some(time)) => time.millis().cast_signed(),
        Ok(None) => {
            return report.skip(Check::Clock, format!("node {id} does not report its time"));
        }
        Err(error) => return report.skip(Check::Clock, format!("node {id}: {error:#}")),
    };
    let skew = time - time.clamp(before, now().max(before));
    let direction = if skew < 0 { "behind" } else { "ahead of" };
    let seconds = skew.abs() as f64 / 1000.0;
    let message = format!("node {id} is {seconds:.1} s {direction} this machine");
    match skew.abs() {
        ..WARNING_SKEW => report.pass(Check::Clock, format!("node {id} agrees within a second")),
        WARNING_SKEW..FAILURE_SKEW => report.warn(Check::Clock, message, FIX),
        _ => report.fail(Check::Clock, message, FIX),
    }
}
