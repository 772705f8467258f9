//! Says how much of a build is finished, and estimates the rest from its pace so far.

use std::time::Duration;

use super::plan::Unit;
use crate::cargo::json_string;

/// The fewest compiled units from which a pace is derived.
const MIN_UNITS: usize = 3;

/// Describes a build by the messages that cargo has printed. Units that were up to date are not work.
pub(super) fn describe(units: &[Unit], messages: &str, elapsed: Duration) -> String {
    let mut pending: Vec<&Unit> = units.iter().collect();
    let (mut compiled, mut count) = (Vec::<&Unit>::new(), 0);
    for message in messages.lines() {
        let package = json_string(message, "package_id");
        let (source, is_work) = match json_string(message, "reason") {
            "compiler-artifact" => (
                json_string(message, "src_path"),
                message.contains("\"fresh\":false"),
            ),
            // Cargo also sends this for a script that it did not have to run.
            "build-script-executed" => ("", compiled.iter().any(|it| it.package == package)),
            _ => continue,
        };
        count += usize::from(is_work);
        let position = pending
            .iter()
            .position(|it| it.package == package && it.source == source);
        compiled.extend(position.map(|at| pending.remove(at)).filter(|_| is_work));
    }
    // Cargo reports some units as up to date only late. Dependencies rarely change, so they count once one has.
    if !compiled.iter().any(|it| it.is_dependency()) {
        pending.retain(|it| !it.is_dependency());
    }
    let minutes = elapsed.as_secs_f64() / 60.0;
    if compiled.is_empty() || (compiled.len() < MIN_UNITS && !pending.is_empty()) {
        return format!("no estimate after {minutes:.0} min (units compiled: {count})");
    }
    let [done, left] =
        [&compiled, &pending].map(|units| units.iter().map(|it| it.weight).sum::<f64>());
    format!(
        "{}% after {minutes:.0} min ({count} of {} units), about {} min left at this pace",
        (done / (done + left) * 100.0).floor(),
        count + pending.len(),
        (minutes * left / done).ceil().max(1.0),
    )
}

#[cfg(test)]
mod tests {
    use super::{Duration, Unit, describe};

    /// Describes a build in which the first unit was up to date and the next three are compiled.
    fn after(minutes: u64, plan: &[(&str, f64)]) -> String {
        let unit = |&(package, weight): &(&str, f64)| Unit {
            package: package.to_owned(),
            source: "s".to_owned(),
            weight,
        };
        let messages = [true, false, false, false].map(|fresh| {
            format!(r#"{{"reason":"compiler-artifact","package_id":"path+a","src_path":"s","fresh":{fresh}}}"#)
        });
        describe(
            &Vec::from_iter(plan.iter().map(unit)),
            &messages.join("\n"),
            Duration::from_secs(60 * minutes),
        )
    }

    #[test]
    fn the_estimate_follows_weights_and_pace_and_ignores_what_is_up_to_date() {
        let mut plan = [500.0, 1.0, 1.0, 1.0, 9.0]
            .map(|it| ("path+a", it))
            .to_vec();
        plan.push(("registry+b", 500.0));
        assert_eq!(
            after(2, &plan),
            "25% after 2 min (3 of 4 units), about 6 min left at this pace"
        );
        assert!(after(40, &plan).contains("about 120 min left"));
    }

    #[test]
    fn without_a_plan_units_are_only_counted() {
        assert_eq!(after(2, &[]), "no estimate after 2 min (units compiled: 3)");
    }
}
