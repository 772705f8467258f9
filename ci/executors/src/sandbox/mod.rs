//! The `sandbox` executor: one bubblewrap sandbox for the whole job.
//!
//! A shell in the sandbox reads commands from the runner, so all steps share their processes and
//! mounts, and no variable of a job reaches a program outside. Each step is a script and two named
//! pipes, for its output and its status, in a directory that the job can only read.

mod confinement;
mod launch;
mod limits;
mod mounts;
mod overlays;
mod snapshot;
mod superuser;

use std::fs::File;
use std::io::{self, Write};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use rustix::fs::{AtFlags, FileType, Mode, OFlags};
use rustix::process::{Pid, PidfdFlags, Signal, pidfd_open, pidfd_send_signal};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader, Lines, Take};
use tokio::net::UnixStream;
use tokio::net::unix::pipe;
use tokio::sync::Mutex;
use tokio_util::sync::CancellationToken;

pub use self::confinement::Confinement;
use self::launch::Launch;
use self::overlays::Overlays;
use crate::process::{forward, supervise};
use crate::{Command, Error, JobSpec, Output, SandboxSystem, Settings, cannot};

/// The sandbox's path of the directory with the steps' scripts and pipes.
const CONTROL: &str = "/run/devflow";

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
    /// The open [`CONTROL`] directory, whose path a container of the job could replace.
    directory: File,
    steps: AtomicU64,
}

impl Sandbox {
    /// Starts a sandbox with a writable system if it can, and otherwise with a read-only one.
    pub(crate) async fn start(
        job: &JobSpec,
        settings: &Settings,
        env: &[(String, String)],
        output: &Output,
    ) -> io::Result<Self> {
        let launch = Launch {
            job: job.clone(),
            control: job.directory.join(".sandbox"),
            hidden: settings.hidden.clone(),
            readable: Vec::new(),
            env: env.to_vec(),
            limits: limits::Limits::of(settings),
        };
        let mut note = None;
        if let Some(cache) = &settings.sandbox_cache
            && settings.sandbox_system != SandboxSystem::ReadOnly
            && job.mounts.iter().all(|it| it.source != job.directory)
        {
            let overlays = Overlays::new(job, cache, settings.sandbox_system);
            match Self::launch(launch.clone(), Some(overlays)).await {
                Ok(sandbox) => return Ok(sandbox),
                Err(cause) => {
                    note = Some(format!(
                        "The sandbox's system is read-only and has no sudo, because this machine \
                     refused its overlays: {cause}"
                    ))
                }
            }
        }
        for mount in &job.mounts {
            mount.copy_layers().await.map_err(io::Error::other)?;
        }
        let sandbox = Self::launch(launch, None).await.map_err(|cause| {
            io::Error::other(format!(
                "{cause} (it needs bubblewrap, util-linux and user namespaces)"
            ))
        })?;
        if let Some(note) = note {
            output.send(note.replace('\n', " ")).await.ok();
        }
        Ok(sandbox)
    }

    async fn launch(launch: Launch, overlays: Option<Overlays>) -> io::Result<Self> {
        std::fs::create_dir_all(launch.control.join("tmp"))?;
        let directory = File::open(&launch.control)?;
        let (shell, inner) = UnixStream::pair()?;
        let inner = inner.into_std()?;
        inner.set_nonblocking(false)?;
        // Bubblewrap dies with the thread that started it, so that thread waits for it.
        std::thread::Builder::new()
            .name("sandbox".into())
            .spawn(move || {
                if let Err(error) = launch.run(overlays, &inner) {
                    writeln!(&inner, "{error}").ok();
                }
            })?;
        let mut shell = BufReader::new(shell);
        let mut text = String::new();
        while !text.ends_with("ready\n") {
            if shell.read_line(&mut text).await? == 0 {
                let cause = text.rsplit("}\n").next().unwrap_or_default().trim();
                return Err(io::Error::other(cause.to_owned()));
            }
        }
        let pid = (text.split("\"child-pid\":").nth(1))
            .and_then(|rest| rest.split([',', '}']).next()?.trim().parse().ok())
            .and_then(Pid::from_raw)
            .ok_or_else(|| io::Error::other("bubblewrap reported no process id"))?;
        Ok(Self {
            shell: Mutex::new(shell.into_inner()),
            init: pipe::Receiver::from_owned_fd_unchecked(pidfd_open(pid, PidfdFlags::empty())?)?,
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
        let path = |name| format!("{CONTROL}/{name}");
        let [script, output, status] = names.each_ref().map(path);
        let start = start_line(command);
        let directory = quote(&command.directory.to_string_lossy());
        let text = format!(
            "exec >{status}; trap : INT TERM; echo $$\n\
             (cd {directory} && {start}) >{output} 2>&1\necho $?\n"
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

/// Returns the shell's line that replaces it with a command, which gets only its own variables.
///
/// Every user of the machine can read a program's arguments, and a shell cannot export every name. So
/// `env` gets the variables in its own environment, and expands them itself if it has `-S`.
fn start_line(command: &Command) -> String {
    let (mut exports, mut expanded, mut arguments) = (String::new(), String::new(), String::new());
    for (index, (name, value)) in command.env.iter().enumerate() {
        exports += &format!("export V{index}={}; ", quote(&format!("{name}={value}")));
        expanded += &format!(" ${{V{index}}}");
        arguments += &format!(" \"$V{index}\"");
    }
    let words = std::iter::once(&command.program).chain(&command.args);
    let words = Vec::from_iter(words.map(|word| quote(word))).join(" ");
    format!(
        "if env -S true 2>/dev/null; then set -- -S '-i --{expanded}'; else set --; fi && {{ {exports}\
         test $# -gt 0 || set -- -i --{arguments}; exec env \"$@\" {words}; }}"
    )
}

fn quote(word: &str) -> String {
    format!("'{}'", word.replace('\'', r"'\''"))
}
