//! The rules by which memory, disk space and queues count as level.
//!
//! The first third of a run is its warm-up. The median of the last third is compared with that of
//! the second, so that neither a restart nor a burst decides.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, ensure};
use serde::Serialize;

use crate::checkers::Verdict;

/// The length of a run below which growth cannot be told from warming up.
pub(super) const MIN_SECONDS: u64 = 15 * 60;

const MEMORY: Allowance = Allowance(15, 24 << 20);
const DISK: Allowance = Allowance(15, 64 << 20);
const QUEUE: Allowance = Allowance(50, 50);

/// The growth that still counts as level: a percentage plus an amount.
#[derive(Clone, Copy)]
struct Allowance(u64, u64);

/// The measurements of one moment. Servers that are down have none.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Sample {
    pub(super) seconds: u64,
    pub(super) cpu_seconds: u64,
    /// The bytes of all acknowledged writes so far.
    pub(super) written: u64,
    pub(super) process_ids: BTreeMap<String, u32>,
    pub(super) memory: Values,
    pub(super) disk: Values,
    pub(super) queues: Values,
}

pub(super) type Values = BTreeMap<String, u64>;

/// Judges the samples of a run, or returns `None` if it was too short.
pub(super) fn judge(samples: &[Sample]) -> Option<[Verdict; 3]> {
    (samples.last()?.seconds >= MIN_SECONDS).then(|| {
        [
            Verdict::of("memory", check_memory(samples)),
            Verdict::of("disk", check_disk(samples)),
            Verdict::of("queues", check_queues(samples)),
        ]
    })
}

fn check_memory(samples: &[Sample]) -> anyhow::Result<String> {
    let last = samples.last().context("nothing was measured")?;
    let has_lasted = |name: &String| longest_life(samples, name) >= last.seconds * 2 / 3;
    ensure!(
        last.memory.keys().any(has_lasted),
        "no process ran for two thirds of the time, so a leak would not show"
    );
    let said = check_each(
        samples,
        |it| &it.memory,
        |name, [first, second, last]| {
            let minutes = longest_life(samples, name) / 60;
            let sizes = [first, second, last].map(|bytes| bytes >> 20);
            let said = format!("{sizes:?} MiB, up to {minutes} min without a restart");
            (MEMORY.permits(second, last), said)
        },
    )?;
    Ok(format!("level: {said}"))
}

fn check_disk(samples: &[Sample]) -> anyhow::Result<String> {
    let written = medians(samples, |it| Some(it.written)).context("too few samples")?;
    ensure!(written[2] > written[1], "nothing was written at the end");
    let said = check_each(
        samples,
        |it| &it.disk,
        |_, sizes| {
            let expected = u128::from(sizes[1]) * u128::from(written[2]);
            let expected = u64::try_from(expected / u128::from(written[1].max(1)));
            let is_level = expected.is_ok_and(|it| DISK.permits(it, sizes[2]));
            (is_level, format!("{:?} MiB", sizes.map(|it| it >> 20)))
        },
    );
    let written = format!("for {:?} MiB written", written.map(|bytes| bytes >> 20));
    Ok(format!(
        "level {written}: {}",
        said.context(written.clone())?
    ))
}

fn check_queues(samples: &[Sample]) -> anyhow::Result<String> {
    let said = check_each(
        samples,
        |it| &it.queues,
        |name, lengths| {
            let peak = samples.iter().filter_map(|it| it.queues.get(name)).max();
            let peak = peak.copied().unwrap_or_default();
            let is_level = match name {
                super::DEAD_JOBS => peak == 0,
                _ => QUEUE.permits(lengths[1], lengths[2]),
            };
            (is_level, format!("{lengths:?}, at most {peak}"))
        },
    )?;
    Ok(format!("level: {said}"))
}

/// Applies `rule` to the medians of each series, and describes them all.
fn check_each(
    samples: &[Sample],
    values: fn(&Sample) -> &Values,
    rule: impl Fn(&str, [u64; 3]) -> (bool, String),
) -> anyhow::Result<String> {
    let names = BTreeSet::from_iter(samples.iter().flat_map(|it| values(it).keys()));
    ensure!(!names.is_empty(), "nothing was measured");
    let (mut rising, mut all) = (Vec::new(), Vec::new());
    for name in names {
        let thirds = medians(samples, |it| values(it).get(name).copied());
        let thirds = thirds.with_context(|| format!("{name} was not measured in each third"))?;
        let (is_level, said) = rule(name, thirds);
        rising.extend((!is_level).then_some(name.as_str()));
        all.push(format!("{name} {said}"));
    }
    let (rising, all) = (rising.join(", "), all.join("; "));
    ensure!(rising.is_empty(), "not level: {rising}. All: {all}");
    Ok(all)
}

/// Returns the median of each third of the samples.
fn medians(samples: &[Sample], value: impl Fn(&Sample) -> Option<u64>) -> Option<[u64; 3]> {
    let median = |third: usize| {
        let range = samples.len() * third / 3..samples.len() * (third + 1) / 3;
        let mut values = Vec::from_iter(samples[range].iter().filter_map(&value));
        values.sort_unstable();
        values.get(values.len() / 2).copied()
    };
    Some([median(0)?, median(1)?, median(2)?])
}

/// Returns the most seconds for which one process of this name was seen.
fn longest_life(samples: &[Sample], name: &str) -> u64 {
    let lives = samples.chunk_by(|a, b| a.process_ids.get(name) == b.process_ids.get(name));
    let lengths = lives.filter_map(|life| Some(life.last()?.seconds - life.first()?.seconds));
    lengths.max().unwrap_or_default()
}

impl Allowance {
    fn permits(self, before: u64, after: u64) -> bool {
        after <= before + before * self.0 / 100 + self.1
    }
}

#[cfg(test)]
mod tests {
    use super::{Sample, judge};

    /// Judges a run in which clients write 10 MiB a minute. `measure` maps the minute to the MiB
    /// of memory and of disk, and the queue's length. Returns the verdicts that fail.
    fn failures(minutes: u64, measure: fn(u64) -> [u64; 3]) -> Option<Vec<&'static str>> {
        let samples = (1..=minutes).map(|minute| {
            let [memory, disk, queue] = measure(minute);
            Sample {
                seconds: minute * 60,
                written: (minute * 10) << 20,
                memory: [("node1".to_owned(), memory << 20)].into(),
                disk: [("node1".to_owned(), disk << 20)].into(),
                queues: [("jobs".to_owned(), queue)].into(),
                ..Sample::default()
            }
        });
        let verdicts = judge(&Vec::from_iter(samples))?.into_iter();
        let failed = verdicts.filter(|it| it.kept != Some(true));
        Some(failed.map(|it| it.checker).collect())
    }

    #[test]
    fn warming_up_bursts_and_proportional_growth_are_level() {
        let measure = |it: u64| [it.min(15) * 20, 500 + it * 12, u64::from(it > 55) * 9000];
        assert_eq!(failures(60, measure), Some(vec![]));
    }

    #[test]
    fn a_leak_a_backlog_and_superlinear_growth_are_found() {
        assert_eq!(
            failures(60, |it| [200 + it * 5, 0, 0]),
            Some(vec!["memory"])
        );
        assert_eq!(failures(60, |it| [0, it * it, 0]), Some(vec!["disk"]));
        assert_eq!(failures(60, |it| [0, 0, it * 20]), Some(vec!["queues"]));
    }

    #[test]
    fn memory_is_not_level_if_every_process_was_restarted() {
        let is_level = |lifetime: u32| {
            let samples = (1..=60u32).map(|minute| Sample {
                seconds: u64::from(minute) * 60,
                process_ids: [("node1".to_owned(), minute / lifetime)].into(),
                memory: [("node1".to_owned(), 100 << 20)].into(),
                ..Sample::default()
            });
            super::check_memory(&Vec::from_iter(samples)).is_ok()
        };
        assert!(is_level(50));
        assert!(!is_level(10));
    }

    #[test]
    fn a_short_run_is_not_judged() {
        assert_eq!(failures(14, |_| [1, 1, 1]), None);
    }
}
