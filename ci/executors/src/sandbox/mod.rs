//! The `sandbox` executor: one bubblewrap sandbox for the whole job.
//!
//! A shell in the sandbox reads commands from the runner, so all steps share their processes and
//! mounts, and no variable of a job reaches a program outside. Each step is a script and two named
//! pipes, for its output and its status, in a directory that the job can only read.

mod mounts;

use std::ffi::OsString;
use std::fs::File;
use std::io::{self, Write};
use std::os::fd::OwnedFd;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use rustix::fs::{AtFlags, FileType, Mode, OFlags};
use rustix::process::{Pid, PidfdFlags, Signal, pidfd_open, pidfd_send_signal};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader, Lines, Take};
use tokio::net::UnixStream;
use tokio::net::unix::pipe;
use tokio::sync::Mutex;
use tokio_util::sync::CancellationToken;

use crate::process::{forward, supervise};
use crate::{Command, Error, Output, cannot, toolchains};

const OPTIONS: &str = "--unshare-user --unshare-pid --unshare-ipc --unshare-uts \
    --unshare-cgroup-try --cap-drop ALL --new-session --die-with-parent --info-fd 3 --chdir / \
    --remount-ro /";

/// The most bytes that are read from a step's status pipe.
const MAX_STATUS: u64 = 64;

/// The time in which the sandbox's shell must start a step. A job can suspend that shell.
const START_TIMEOUT: Duration = Duration::from_secs(120);

/// The sandbox of one job. Dropping it kills its processes.
pub(crate) struct Sandbox {
    /// The input of the shell.
    shell: Mutex<UnixStream>,
    /// A pidfd of the sandbox's first process, which ends last. It then becomes readable.
    init: pipe::Receiver,
    control: PathBuf,
    /// The open `control` directory, whose path a container of the job could replace.
    directory: File,
    steps: AtomicU64,
}

impl Sandbox {
    pub(crate) async fn start(
        job: &Path,
        hidden: &[PathBuf],
        env: &[(String, String)],
    ) -> io::Result<Self> {
        let control = job.join(".sandbox");
        std::fs::create_dir_all(control.join("tmp"))?;
        let directory = File::open(&control)?;
        let (shell, inner) = UnixStream::pair()?;
        let inner = inner.into_std()?;
        inner.set_nonblocking(false)?;
        let owned = (
            job.to_owned(),
            control.clone(),
            hidden.to_vec(),
            env.to_vec(),
        );
        // Bubblewrap dies with the thread that started it, so that thread waits for it.
        std::thread::Builder::new()
            .name("sandbox".into())
            .spawn(move || {
                let (job, control, hidden, env) = owned;
                let mounts = mounts::arguments(&job, &control, &hidden, &env);
                if let Err(error) = run_bubblewrap(mounts, &env, &inner) {
                    writeln!(&inner, "{error}").ok();
                }
            })?;
        let mut shell = BufReader::new(shell);
        let mut text = String::new();
        while !text.ends_with("ready\n") {
            if shell.read_line(&mut text).await? == 0 {
                let cause = text.rsplit("}\n").next().unwrap_or_default().trim();
                return Err(io::Error::other(format!(
                    "{cause} (it needs bubblewrap, util-linux and user namespaces)"
                )));
            }
        }
        let pid = (text.split("\"child-pid\":").nth(1))
            .and_then(|rest| rest.split([',', '}']).next()?.trim().parse().ok())
            .and_then(Pid::from_raw)
            .ok_or_else(|| io::Error::other("bubblewrap reported no process id"))?;
        Ok(Self {
            shell: Mutex::new(shell.into_inner()),
            init: pipe::Receiver::from_owned_fd_unchecked(pidfd_open(pid, PidfdFlags::empty())?)?,
            control,
            directory,
            steps: AtomicU64::new(0),
        })
    }

    pub(crate) async fn run(
        &self,
        command: Command,
        output: &Output,
        stop: &CancellationToken,
    ) -> Result<i32, Error> {
        let step = self.steps.fetch_add(1, Ordering::Relaxed);
        let names = ["sh", "output", "status"].map(|it| format!("{step}.{it}"));
        let (pipe, status) = (self.spawn(&names, &command).await)
            .map_err(cannot(format!("run {} in the sandbox", command.program)))?;
        let mut status = BufReader::new(status.take(MAX_STATUS)).lines();
        let run = async {
            let group = tokio::time::timeout(START_TIMEOUT, self.read_number(&mut status)).await;
            let group = (group.unwrap_or(Ok(None))?.filter(|group| *group > 1))
                .ok_or_else(|| Error("the step did not start in the sandbox".into()))?;
            let exit = async {
                let code = self.read_number(&mut status).await?;
                Ok(code.unwrap_or(128 + Signal::KILL.as_raw()))
            };
            let signal = |signal: Signal| async move {
                let line = format!("kill -{} -{group}", signal.as_raw());
                self.send(&line).await.ok();
            };
            supervise(exit, signal, stop).await
        };
        let code = forward(pipe, output, run).await;
        for name in names {
            rustix::fs::unlinkat(&self.directory, name, AtFlags::empty()).ok();
        }
        code
    }

    /// Reads the next line of a step's status. There is none if the step's shell was killed.
    async fn read_number(
        &self,
        status: &mut Lines<BufReader<Take<pipe::Receiver>>>,
    ) -> Result<Option<i32>, Error> {
        tokio::select! {
            line = status.next_line() => Ok(line.ok().flatten().and_then(|it| it.parse().ok())),
            _ = self.init.readable() => Err(Error("the sandbox has ended".into())),
        }
    }

    /// Starts a step, and returns its output and its status: its process group, then its exit code.
    async fn spawn(
        &self,
        names: &[String; 3],
        command: &Command,
    ) -> io::Result<(pipe::Receiver, pipe::Receiver)> {
        if command.program.contains('=') {
            return Err(io::Error::other("the program's path contains \"=\""));
        }
        let mode = Mode::RUSR | Mode::WUSR;
        let open = |name: &str, flags| {
            let flags = flags | OFlags::NOFOLLOW | OFlags::CLOEXEC;
            rustix::fs::openat(&self.directory, name, flags, mode)
        };
        let fifo = |name: &str| {
            rustix::fs::mknodat(&self.directory, name, FileType::Fifo, mode, 0)?;
            pipe::Receiver::from_owned_fd(open(name, OFlags::RDONLY | OFlags::NONBLOCK)?)
        };
        let pipes = (fifo(&names[1])?, fifo(&names[2])?);
        let path = |name| quote(&self.control.join(name).to_string_lossy());
        let [script, output, status] = names.each_ref().map(path);
        let env = command
            .env
            .iter()
            .map(|(name, value)| format!("{name}={value}"));
        let words = env
            .chain([command.program.clone()])
            .chain(command.args.clone());
        let words = Vec::from_iter(words.map(|word| quote(&word))).join(" ");
        let directory = quote(&command.directory.to_string_lossy());
        let text = format!(
            "exec >{status}; trap : INT TERM; echo $$\n\
             (cd {directory} && exec env -i -- {words}) >{output} 2>&1\necho $?\n"
        );
        let file = open(&names[0], OFlags::WRONLY | OFlags::CREATE | OFlags::EXCL)?;
        File::from(file).write_all(text.as_bytes())?;
        // With `&` instead of `setsid -f`, the step would ignore SIGINT.
        self.send(&format!("setsid -f sh {script} </dev/null"))
            .await?;
        Ok(pipes)
    }

    async fn send(&self, line: &str) -> io::Result<()> {
        let mut shell = self.shell.lock().await;
        shell.write_all(format!("{line}\n").as_bytes()).await
    }

    /// Kills all processes of the sandbox and waits for their end.
    pub(crate) async fn stop(&self) {
        pidfd_send_signal(&self.init, Signal::KILL).ok();
        self.init.readable().await.ok();
    }
}

impl Drop for Sandbox {
    fn drop(&mut self) {
        pidfd_send_signal(&self.init, Signal::KILL).ok();
    }
}

/// Runs the sandbox to its end. It writes bubblewrap's report and "ready", or an error, to `socket`.
fn run_bubblewrap(
    mounts: Vec<OsString>,
    env: &[(String, String)],
    socket: &std::os::unix::net::UnixStream,
) -> io::Result<()> {
    // Root owns the host's device nodes and the files of /proc, and needs no capability to change
    // their modes.
    let (launcher, prepare, options) = match rustix::process::geteuid().is_root() {
        true => (
            "unshare --map-root-user --mount sh -c",
            "mount -o remount,bind,ro /dev &&",
            "--remount-ro /proc",
        ),
        // Bubblewrap refuses to run with capabilities, such as a service's for ports below 1024.
        false if has_ambient_capabilities() => {
            ("setpriv --inh-caps=-all --ambient-caps=-all sh -c", "", "")
        }
        false => ("sh -c", "", ""),
    };
    let path = toolchains::variable(env, "PATH").unwrap_or_default();
    let stream = || socket.try_clone().map(OwnedFd::from);
    let mut command = std::process::Command::new("/usr/bin/env");
    command
        .args(launcher.split(' '))
        .args([&format!("{prepare} exec bwrap \"$@\" 3>&1"), "sh"])
        .args(mounts)
        .args(OPTIONS.split_whitespace().chain(options.split_whitespace()))
        .args([
            "sh",
            "-c",
            "setsid -f true && echo ready && exec sh -s >/dev/null 2>&1",
        ])
        .env_clear()
        .env("PATH", format!("{}:{path}", toolchains::DEFAULT_PATH))
        .current_dir("/")
        .process_group(0);
    command.stdin(stream()?).stdout(stream()?).stderr(stream()?);
    command.status().map(drop)
}

fn has_ambient_capabilities() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask = status.lines().find_map(|line| line.strip_prefix("CapAmb:"));
    mask.is_some_and(|mask| mask.trim().bytes().any(|digit| digit != b'0'))
}

fn quote(word: &str) -> String {
    format!("'{}'", word.replace('\'', r"'\''"))
}
