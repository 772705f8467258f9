//! Checks that the machine has the disk space and the memory for a build. What cannot be measured is taken to suffice.

use std::fs;
use std::path::Path;
use std::process::Command;

/// The free space that a rebuild needs, because new files are written before old ones are deleted.
const MIN_FREE_GB: f64 = 2.0;
/// The memory of each job beside the largest.
const JOB_GB: f64 = 1.0;
const GB_PER_KIB: f64 = 1024.0 / 1e9;

/// Fails unless `directory` in `target` can grow to `total_gb`.
pub(super) fn check_disk(target: &Path, directory: &str, total_gb: f64) -> Result<(), String> {
    let free = measure("df", "-Pk", target, 3).unwrap_or(f64::INFINITY);
    let built = || measure("du", "-sk", &target.join(directory), 0).unwrap_or(0.0);
    match missing_space(total_gb, free, built) {
        None => Ok(()),
        Some(missing) => Err(format!(
            "needs about {missing:.0} GB more than the {free:.1} GB that are free in {}: free some space, or set \
             CARGO_TARGET_DIR to a directory on a larger disk",
            target.display()
        )),
    }
}

fn missing_space(total: f64, free: f64, built: impl FnOnce() -> f64) -> Option<f64> {
    // Measuring what is built takes seconds.
    let needed = if free < total { total - built() } else { total };
    Some((needed.max(MIN_FREE_GB) - free).ceil()).filter(|missing| *missing > 0.0)
}

/// Returns a column of the last line of `df` or `du`, in GB.
fn measure(program: &str, flags: &str, path: &Path, column: usize) -> Option<f64> {
    let output = Command::new(program).arg(flags).arg(path).output().ok()?;
    let output = String::from_utf8_lossy(&output.stdout);
    let kib: f64 = output
        .lines()
        .last()?
        .split_whitespace()
        .nth(column)?
        .parse()
        .ok()?;
    Some(kib * GB_PER_KIB)
}

/// The memory that this process and its children may use, in GB.
pub(super) struct Memory {
    /// With swap, and if nothing else ran.
    limit: f64,
    available: f64,
}

impl Memory {
    pub(super) fn read() -> Self {
        Self::read_below(Path::new("/"))
    }

    fn read_below(root: &Path) -> Self {
        let read = |path: &Path| fs::read_to_string(root.join(path)).unwrap_or_default();
        let mut cgroup = f64::INFINITY;
        for line in read(Path::new("proc/self/cgroup")).lines() {
            let (mount, group, file) = match Vec::from_iter(line.splitn(3, ':'))[..] {
                [_, "", group] => ("sys/fs/cgroup", group, "memory.max"),
                [_, "memory", group] => ("sys/fs/cgroup/memory", group, "memory.limit_in_bytes"),
                _ => continue,
            };
            for group in Path::new(group.trim_start_matches('/')).ancestors() {
                let bytes = read(&Path::new(mount).join(group).join(file));
                cgroup = cgroup.min(bytes.trim().parse().unwrap_or(f64::INFINITY) / 1e9);
            }
        }
        let info = read(Path::new("proc/meminfo"));
        let field = |name| {
            let kib = info.split_whitespace().skip_while(|it| *it != name).nth(1);
            kib.and_then(|it| it.parse().ok()).unwrap_or(f64::INFINITY) * GB_PER_KIB
        };
        Self {
            limit: cgroup.min(field("MemTotal:") + field("SwapTotal:")),
            available: cgroup.min(field("MemAvailable:")),
        }
    }

    /// Returns how many jobs fit, or fails if not even the largest does alone.
    pub(super) fn jobs(&self, largest_gb: f64) -> Result<usize, String> {
        if self.limit < largest_gb {
            return Err(format!(
                "needs about {largest_gb} GB of memory, and has {:.1} GB: add memory or swap, or raise the container's limit",
                self.limit
            ));
        }
        Ok((1.0 + (self.available - largest_gb).max(0.0) / JOB_GB) as usize)
    }
}

#[cfg(test)]
mod tests {
    use super::{Memory, check_disk, missing_space};
    use crate::files::Scratch;

    #[test]
    fn what_is_built_counts_towards_the_space() {
        assert_eq!(missing_space(28.0, 10.0, || 0.0), Some(18.0));
        assert_eq!(missing_space(28.0, 10.0, || 20.0), None);
        assert_eq!(missing_space(28.0, 1.0, || 40.0), Some(1.0));
        let error = check_disk(&Scratch::new("disk").0, "debug", 1e12).unwrap_err();
        assert!(error.contains("CARGO_TARGET_DIR"));
    }

    #[test]
    fn the_lowest_limit_of_the_machine_and_its_cgroups_decides_the_jobs() {
        let root = Scratch::new("memory");
        let jobs = || Memory::read_below(&root.0).jobs(3.0);
        assert_eq!(jobs(), Ok(usize::MAX));
        root.write(
            "proc/meminfo",
            "MemTotal: 16000000 kB\nMemAvailable: 8000000 kB\nSwapTotal: 0 kB",
        );
        root.write("proc/self/cgroup", "4:memory:/c\n0::/a/b\n");
        root.write("sys/fs/cgroup/a/b/memory.max", "max\n");
        assert_eq!(jobs(), Ok(6));
        root.write("sys/fs/cgroup/a/memory.max", "3500000000\n");
        assert_eq!(jobs(), Ok(1));
        root.write("sys/fs/cgroup/memory/memory.limit_in_bytes", "2000000000\n");
        assert!(jobs().unwrap_err().contains("has 2.0 GB"));
    }
}
