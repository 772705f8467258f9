//! Runs each task in a process of its own, so that no document can end or block the server.

use std::io;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};

use async_trait::async_trait;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::process::Command;

use crate::limits::MAX_OUTPUT_BYTES;
use crate::{Failure, Renderer, Task};

/// The exit status of a child that has written the reason for a refusal instead of a result.
pub const REFUSED_STATUS: u8 = 3;

/// The exit status after a panic.
const PANIC_STATUS: i32 = 101;

/// The signal that ends a process at its limit of CPU time.
const SIGXCPU: i32 = 24;

/// SIGHUP, SIGINT, SIGKILL and SIGTERM, which say nothing about the document.
const OUTSIDE_SIGNALS: [i32; 4] = [1, 2, 9, 15];

/// Names the running executable, even after an upgrade has replaced or deleted its file.
const OWN_EXECUTABLE: &str = "/proc/self/exe";

/// A program that takes a [`Task`] as its last argument, reads the document from its standard input
/// and writes the result to its standard output. It gets no environment, and limits itself.
#[derive(Clone, Debug)]
pub struct ChildProcess {
    program: PathBuf,
    arguments: Vec<String>,
}

impl ChildProcess {
    /// Runs a program with these leading arguments.
    pub fn new(program: impl Into<PathBuf>, arguments: &[&str]) -> Self {
        Self {
            program: program.into(),
            arguments: arguments.iter().map(|it| (*it).to_owned()).collect(),
        }
    }

    /// Runs a subcommand of this executable.
    pub fn own(subcommand: &str) -> Self {
        let program = match std::env::current_exe() {
            Ok(path) if !Path::new(OWN_EXECUTABLE).exists() => path,
            _ => PathBuf::from(OWN_EXECUTABLE),
        };
        Self::new(program, &[subcommand])
    }

    /// Returns `None` if the child writes too much.
    async fn run(&self, task: Task, input: Vec<u8>) -> io::Result<Option<(ExitStatus, Vec<u8>)>> {
        let mut child = Command::new(&self.program)
            .args(&self.arguments)
            .arg(task.to_string())
            .env_clear()
            .current_dir("/")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .kill_on_drop(true)
            .spawn()?;
        let pipes = child.stdin.take().zip(child.stdout.take());
        let (mut stdin, stdout) = pipes.ok_or(io::ErrorKind::BrokenPipe)?;
        // The child reads all before it writes. If it ends early, its status tells why.
        let _ = stdin.write_all(&input).await;
        drop((stdin, input));
        let mut output = Vec::new();
        let mut stdout = stdout.take(MAX_OUTPUT_BYTES as u64 + 1);
        if stdout.read_to_end(&mut output).await? > MAX_OUTPUT_BYTES {
            return Ok(None);
        }
        Ok(Some((child.wait().await?, output)))
    }
}

#[async_trait]
impl Renderer for ChildProcess {
    async fn render(&self, task: Task, input: Vec<u8>) -> Result<String, Failure> {
        let broken = |cause: String| {
            tracing::warn!(%task, %cause, "could not run the renderer of documents");
            Failure::unavailable("the server could not run its renderer")
        };
        let ended = self.run(task, input).await;
        let ended = ended.map_err(|error| broken(error.to_string()))?;
        let (status, output) = ended.ok_or_else(|| Failure::refused("the result is too large"))?;
        let output = String::from_utf8_lossy(&output).into_owned();
        match (status.code(), status.signal()) {
            (Some(0), _) => Ok(output),
            (Some(code), _) if code == i32::from(REFUSED_STATUS) => Err(Failure::Refused(output)),
            (_, Some(SIGXCPU)) => Err(Failure::refused("rendering it takes too long")),
            (Some(code), _) if code != PANIC_STATUS => Err(broken(status.to_string())),
            (_, Some(signal)) if OUTSIDE_SIGNALS.contains(&signal) => {
                Err(broken(status.to_string()))
            }
            _ => Err(Failure::refused("the renderer failed on it")),
        }
    }
}
