//! Limits a sandbox's memory and processes with control groups below the runner's own, where it may create them.
//!
//! Elsewhere, processes are limited by `RLIMIT_NPROC`. In any case the kernel ends a job's processes first when the
//! machine runs out of memory.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use super::quote;
use crate::Settings;

const ROOT: &str = "/sys/fs/cgroup";

/// The limits of one sandbox; 0 for none.
#[derive(Clone, Copy)]
pub(super) struct Limits {
    memory: u64,
    processes: u64,
}

/// The control groups of one sandbox, which are removed on drop.
pub(super) struct Groups {
    directories: Vec<PathBuf>,
    processes: u64,
}

impl Limits {
    pub(super) fn of(settings: &Settings) -> Self {
        let memory = settings
            .sandbox_memory
            .or_else(|| Some(machine_memory()? / 8 * 7));
        Self {
            memory: memory.unwrap_or(0),
            processes: settings.sandbox_processes,
        }
    }

    pub(super) fn create_groups(self) -> Groups {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        let name = format!(
            "devflow-job-{}-{}",
            std::process::id(),
            NEXT.fetch_add(1, Ordering::Relaxed)
        );
        let mut directories = Vec::new();
        for (controller, limit) in [("memory", self.memory), ("pids", self.processes)] {
            let parent = (limit > 0)
                .then(|| own_group(controller).or_else(delegated_group))
                .flatten();
            if let Some(directory) = parent
                .map(|it| it.join(&name))
                .filter(|it| it.exists() || fs::create_dir(it).is_ok())
            {
                // Each version of control groups has one of these files.
                for file in ["max", "limit_in_bytes"] {
                    fs::write(
                        directory.join(format!("{controller}.{file}")),
                        limit.to_string(),
                    )
                    .ok();
                }
                directories.push(directory);
            }
        }
        Groups {
            directories,
            processes: self.processes,
        }
    }
}

impl Groups {
    /// Returns the commands by which the shell that starts the sandbox joins the groups.
    pub(super) fn outer_script(&self) -> String {
        let join = |it: &PathBuf| {
            format!(
                "echo $$ >{}; ",
                quote(&it.join("cgroup.procs").to_string_lossy())
            )
        };
        format!(
            "{{ {}echo 1000 >/proc/$$/oom_score_adj; }} 2>/dev/null; ",
            String::from_iter(self.directories.iter().map(join))
        )
    }

    /// Returns the commands of the sandbox's first shell. The kernel counts processes for each user namespace.
    pub(super) fn inner_script(&self) -> String {
        match self.processes {
            0 => String::new(),
            limit => format!("prlimit --pid $$ --nproc={limit} 2>/dev/null; "),
        }
    }
}

impl Drop for Groups {
    /// The sandbox's last processes end shortly after bubblewrap.
    fn drop(&mut self) {
        for _ in 0..100 {
            self.directories
                .retain(|it| it.exists() && fs::remove_dir(it).is_err());
            if self.directories.is_empty() {
                return;
            }
            std::thread::sleep(Duration::from_millis(50));
        }
    }
}

fn machine_memory() -> Option<u64> {
    let text = fs::read_to_string("/proc/meminfo").ok()?;
    Some(
        text.strip_prefix("MemTotal:")?
            .split_whitespace()
            .next()?
            .parse::<u64>()
            .ok()?
            << 10,
    )
}

/// Returns this process's group for a controller of version 1, or with `""` that of version 2.
fn own_group(controller: &str) -> Option<PathBuf> {
    let groups = fs::read_to_string("/proc/self/cgroup").ok()?;
    let (_, path) = groups
        .lines()
        .find_map(|line| line.split_once(&format!(":{controller}:/")))?;
    Some(Path::new(ROOT).join(controller).join(path)).filter(|it| it.join("cgroup.procs").exists())
}

/// Prepares a group of version 2 in which the runner is alone. A group that limits its children can hold no process,
/// so the runner moves into a child too.
fn delegated_group() -> Option<PathBuf> {
    static GROUP: OnceLock<Option<PathBuf>> = OnceLock::new();
    let prepare = || {
        let (group, pid) = (own_group("")?, std::process::id().to_string());
        fs::read_to_string(group.join("cgroup.procs"))
            .ok()
            .filter(|it| it.trim() == pid)?;
        fs::create_dir_all(group.join("runner")).ok()?;
        fs::write(group.join("runner/cgroup.procs"), pid).ok()?;
        fs::write(group.join("cgroup.subtree_control"), "+memory +pids").ok()?;
        Some(group)
    };
    GROUP.get_or_init(prepare).clone()
}
