//! The `host` executor: each step is a process group of the runner's own user.

use std::os::unix::process::CommandExt;
use std::process::{Child, Stdio};
use std::sync::{Mutex, PoisonError};

use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process, kill_process_group};
use tokio::net::unix::pipe;
use tokio_util::sync::CancellationToken;

use crate::process::{forward, supervise};
use crate::{Command, Error, Output, cannot};

/// The variable that marks a job's processes, so that daemons are found outside their groups.
const MARKER: &str = "RUNNER_TRACKING_ID";

/// How often marked processes are searched for, since they may fork meanwhile.
const MAX_SWEEPS: usize = 100;

/// The processes of one job. Dropping it kills them.
pub(crate) struct Host {
    marker: String,
    /// The leaders of the groups. They are reaped last, so that their ids are not reused.
    leaders: Mutex<Vec<Child>>,
}

impl Host {
    pub(crate) fn new(job: &str) -> Self {
        Self {
            marker: format!("{job}-{}", std::process::id()),
            leaders: Mutex::default(),
        }
    }

    pub(crate) async fn run(
        &self,
        command: Command,
        output: &Output,
        stop: &CancellationToken,
    ) -> Result<i32, Error> {
        let action = format!("run {} in {}", command.program, command.directory.display());
        let (pid, pipe) = self.spawn(command).map_err(cannot(&action))?;
        let exit = async {
            let code = tokio::task::spawn_blocking(move || wait(pid)).await;
            code.ok()
                .flatten()
                .ok_or_else(|| Error("the process ended without a status".into()))
        };
        let signal = |signal| async move {
            kill_process_group(pid, signal).ok();
        };
        forward(pipe, output, supervise(exit, signal, stop)).await
    }

    fn spawn(&self, command: Command) -> std::io::Result<(Pid, pipe::Receiver)> {
        let (writer, reader) = pipe::pipe()?;
        let writer = writer.into_blocking_fd()?;
        let child = std::process::Command::new(command.program)
            .args(command.args)
            .env_clear()
            .envs(command.env)
            .env(MARKER, &self.marker)
            .current_dir(command.directory)
            .process_group(0)
            .stdin(Stdio::null())
            .stdout(writer.try_clone()?)
            .stderr(writer)
            .spawn()?;
        let pid = Pid::from_child(&child);
        let mut leaders = self.leaders.lock().unwrap_or_else(PoisonError::into_inner);
        leaders.push(child);
        Ok((pid, reader))
    }

    /// Kills the job's process groups and marked processes. Blocks.
    pub(crate) fn kill(&self) {
        let mut leaders = self.leaders.lock().unwrap_or_else(PoisonError::into_inner);
        if leaders.is_empty() {
            return;
        }
        for mut leader in leaders.drain(..) {
            kill_process_group(Pid::from_child(&leader), Signal::KILL).ok();
            if leader.kill().is_ok() {
                leader.wait().ok();
            }
        }
        let marker = format!("{MARKER}={}", self.marker);
        let marked = |entry: std::fs::DirEntry| {
            let pid = Pid::from_raw(entry.file_name().to_str()?.parse().ok()?)?;
            let env = std::fs::read(entry.path().join("environ")).ok()?;
            let mut variables = env.split(|&byte| byte == 0);
            variables.any(|it| it == marker.as_bytes()).then_some(pid)
        };
        for _ in 0..MAX_SWEEPS {
            let processes = std::fs::read_dir("/proc").into_iter().flatten().flatten();
            let killed = processes
                .filter_map(marked)
                .filter(|&pid| kill_process(pid, Signal::KILL).is_ok());
            if killed.count() == 0 {
                break;
            }
        }
    }
}

impl Drop for Host {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Waits for the exit code of a child without reaping it.
fn wait(pid: Pid) -> Option<i32> {
    let options = WaitIdOptions::EXITED | WaitIdOptions::NOWAIT;
    let wait = || rustix::process::waitid(WaitId::Pid(pid), options);
    let status = rustix::io::retry_on_intr(wait).ok()??;
    (status.exit_status()).or(status.terminating_signal().map(|signal| 128 + signal))
}
