//! Watches a child process through `/proc`, and ends it when it hangs.

use std::fs;
use std::io;
use std::process::{Child, Command, ExitStatus};
use std::time::{Duration, Instant};

const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The unit of times in `/proc` on Linux.
const CLOCK_TICK: Duration = Duration::from_millis(10);

/// Waits for a child and returns its status and CPU time. After `limit` it is killed with its descendants, and has no status.
pub(crate) fn wait(
    mut child: Child,
    limit: Duration,
) -> io::Result<(Option<ExitStatus>, Duration)> {
    let start = Instant::now();
    loop {
        let cpu = cpu_time(child.id()).unwrap_or_default();
        if let Some(status) = child.try_wait()? {
            return Ok((Some(status), cpu));
        }
        if start.elapsed() > limit {
            // Not by process group: the servers that tests start have groups of their own.
            let descendants = descendants(child.id());
            child.kill()?;
            child.wait()?;
            Command::new("sh")
                .args(["-c", "kill -KILL \"$@\"", "sh"])
                .args(descendants.iter().map(u32::to_string))
                .output()?;
            return Ok((None, cpu));
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

/// Returns the CPU time of a process and of the children that it has waited for.
pub(crate) fn cpu_time(process: u32) -> Option<Duration> {
    let fields = stat_fields(process)?;
    let ticks = fields
        .get(11..15)?
        .iter()
        .map(|field| field.parse::<u32>().ok());
    Some(CLOCK_TICK * ticks.sum::<Option<u32>>()?)
}

fn descendants(root: u32) -> Vec<u32> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    let parents: Vec<(u32, u32)> = entries
        .filter_map(|entry| {
            let process = entry.file_name().to_str()?.parse().ok()?;
            Some((process, stat_fields(process)?.get(1)?.parse().ok()?))
        })
        .collect();
    let mut tree = vec![root];
    let mut next = 0;
    while let Some(&current) = tree.get(next) {
        let children = parents.iter().filter(|(_, parent)| *parent == current);
        tree.extend(children.map(|(child, _)| child));
        next += 1;
    }
    tree.split_off(1)
}

/// Returns the fields of `/proc/PID/stat` that follow the command name.
fn stat_fields(process: u32) -> Option<Vec<String>> {
    let stat = fs::read_to_string(format!("/proc/{process}/stat")).ok()?;
    let (_, fields) = stat.rsplit_once(") ")?;
    Some(fields.split(' ').map(str::to_owned).collect())
}

#[cfg(test)]
mod tests {
    use std::io::Read;
    use std::process::{Command, Stdio};
    use std::time::Duration;

    #[test]
    fn a_hung_process_is_killed_with_its_descendants() {
        let mut child = Command::new("sh")
            .args(["-c", "(sleep 60 && echo survived) & echo; wait"])
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut output = child.stdout.take().unwrap();
        output.read_exact(&mut [0]).unwrap();
        // The subshell may not have started `sleep` yet.
        while super::descendants(child.id()).len() < 2 {
            std::thread::yield_now();
        }
        let (status, _) = super::wait(child, Duration::ZERO).unwrap();
        assert_eq!(status, None);
        // The pipe closes when the last descendant has ended.
        let mut rest = String::new();
        output.read_to_string(&mut rest).unwrap();
        assert_eq!(rest, "");
    }
}
