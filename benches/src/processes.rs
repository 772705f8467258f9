//! Processor time and memory of processes, from `/proc`.

use std::collections::BTreeMap;
use std::fs;
use std::time::Duration;

use anyhow::Context;

/// Processor time, user and system, of a process and of all that descend from it,
/// also of those that have ended and were waited for. It grows in steps of 10 ms.
pub(crate) fn processor_time(process: u32) -> anyhow::Result<Duration> {
    let mut all = BTreeMap::new();
    for entry in fs::read_dir("/proc")?.flatten() {
        let id = entry
            .file_name()
            .to_str()
            .and_then(|name| name.parse().ok());
        if let Some(id) = id
            && let Ok(stat) = fs::read_to_string(entry.path().join("stat"))
            && let Some(found) = parent_and_ticks(&stat)
        {
            all.insert(id, found);
        }
    }
    let belongs = |id: u32| {
        // No family is older than this; a number may be given anew while it is read.
        let ancestors = std::iter::successors(Some(id), |id| Some(all.get(id)?.0));
        ancestors.take(64).any(|ancestor| ancestor == process)
    };
    let mine = all.iter().filter(|(id, _)| belongs(**id));
    Ok(from_ticks(mine.map(|(_, (_, ticks))| ticks).sum()))
}

/// Processor time of the children of this process that have ended, and of theirs.
pub(crate) fn children_time() -> anyhow::Result<Duration> {
    let stat = fs::read_to_string("/proc/self/stat")?;
    let fields = fields(&stat).context("no stat")?;
    // Of what is asked below, only the last two.
    Ok(from_ticks(sum(&fields[13..15])))
}

/// Of a line of `/proc/…/stat`.
fn parent_and_ticks(stat: &str) -> Option<(u32, u64)> {
    let fields = fields(stat)?;
    Some((fields[1].parse().ok()?, sum(&fields[11..15])))
}

/// The fields from the third on, as proc(5) counts them: 4 is the parent, 14 to 17 are the times.
fn fields(stat: &str) -> Option<Vec<&str>> {
    let (_, rest) = stat.rsplit_once(") ")?;
    let fields: Vec<&str> = rest.split(' ').collect();
    (fields.len() > 15).then_some(fields)
}

fn sum(fields: &[&str]) -> u64 {
    let ticks = fields.iter().filter_map(|field| field.parse::<u64>().ok());
    ticks.sum()
}

fn from_ticks(ticks: u64) -> Duration {
    Duration::from_millis(ticks * 1000 / rustix::param::clock_ticks_per_second())
}

/// How often threads of one process that run now began or ceased to.
pub(crate) fn thread_switches(process: u32) -> anyhow::Result<u64> {
    let mut switches = 0;
    for entry in fs::read_dir(format!("/proc/{process}/task"))?.flatten() {
        let Ok(status) = fs::read_to_string(entry.path().join("status")) else {
            continue;
        };
        let lines = status.lines().filter(|line| line.contains("ctxt_switches"));
        let counts = lines.filter_map(|line| line.split_whitespace().last()?.parse::<u64>().ok());
        switches += counts.sum::<u64>();
    }
    Ok(switches)
}

/// Anonymous resident memory of one process, in MiB.
pub(crate) fn anonymous_mib(process: u32) -> anyhow::Result<u64> {
    status_mib(process, "RssAnon:")
}

/// Resident memory of one process, in MiB.
pub(crate) fn resident_mib(process: u32) -> anyhow::Result<u64> {
    status_mib(process, "VmRSS:")
}

/// The highest resident memory that one process has had, in MiB.
pub(crate) fn peak_resident_mib(process: u32) -> anyhow::Result<u64> {
    status_mib(process, "VmHWM:")
}

/// The memory of a process and its children, in MiB. Pages that they share count once.
pub(crate) fn proportional_mib(process: u32) -> anyhow::Result<u64> {
    let kib = |id: u32| -> Option<u64> {
        let rollup = fs::read_to_string(format!("/proc/{id}/smaps_rollup")).ok()?;
        let line = rollup.lines().find_map(|line| line.strip_prefix("Pss:"))?;
        line.split_whitespace().next()?.parse().ok()
    };
    let child = |entry: fs::DirEntry| -> Option<u32> {
        let stat = fs::read_to_string(entry.path().join("stat")).ok()?;
        let (parent, _) = parent_and_ticks(&stat)?;
        let id = entry.file_name().to_str()?.parse().ok()?;
        (parent == process).then_some(id)
    };
    let children = fs::read_dir("/proc")?.flatten().filter_map(child);
    let own = kib(process).context("its memory cannot be read")?;
    Ok((own + children.filter_map(kib).sum::<u64>()) / 1024)
}

fn status_mib(process: u32, key: &str) -> anyhow::Result<u64> {
    let status = fs::read_to_string(format!("/proc/{process}/status"))?;
    let line = status.lines().find_map(|line| line.strip_prefix(key));
    let kib = line
        .and_then(|line| line.split_whitespace().next())
        .with_context(|| format!("no {key}"))?;
    Ok(kib.parse::<u64>()? / 1024)
}

/// Returns the sum of the [`processor_time`] of several servers.
pub(crate) fn total_time(processes: &[u32]) -> anyhow::Result<Duration> {
    processes.iter().map(|id| processor_time(*id)).sum()
}

/// Returns the processes of a cluster.
pub(crate) fn of_cluster(cluster: &jepsen::harness::Cluster) -> Vec<u32> {
    cluster
        .frontends
        .iter()
        .chain(&cluster.nodes)
        .filter_map(|it| it.id())
        .collect()
}

/// Waits until servers have used under a fifth of a core for two seconds in a row, or for five minutes.
pub(crate) fn wait_until_quiet(processes: &[u32]) -> anyhow::Result<()> {
    let mut was_quiet = false;
    for _ in 0..300 {
        let before = total_time(processes)?;
        std::thread::sleep(Duration::from_secs(1));
        let is_quiet = total_time(processes)?.saturating_sub(before) < Duration::from_millis(200);
        if is_quiet && was_quiet {
            return Ok(());
        }
        was_quiet = is_quiet;
    }
    anyhow::bail!("the servers stayed busy for five minutes")
}
