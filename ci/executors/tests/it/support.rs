//! A job with a directory, and the checks that every executor must pass.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use ci_executors::{Command, Error, Executor, JobSpec, Kind, Output, Settings};
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

pub(crate) type Fallible<T> = Result<T, Box<dyn std::error::Error>>;

pub(crate) fn pairs(pairs: &[(&str, &str)]) -> Vec<(String, String)> {
    Vec::from_iter(
        pairs
            .iter()
            .map(|&(name, value)| (name.into(), value.into())),
    )
}

/// Returns the path of a program, or reports the test as skipped.
#[expect(clippy::print_stdout, reason = "the test runner reads this line")]
pub(crate) fn program(name: &str) -> Option<PathBuf> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let mut paths = std::env::split_paths(&path).map(|it| it.join(name));
    let found = paths.find(|it| it.is_file());
    if found.is_none() {
        println!("SKIPPED: {name} is not installed; run ./dev clients ci");
    }
    found
}

pub(crate) async fn eventually(what: &str, mut condition: impl AsyncFnMut() -> bool) {
    for _ in 0..6000 {
        if condition().await {
            return;
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    panic!("waited in vain until {what}");
}

/// Serves `router` on a free port, and returns its address.
pub(crate) async fn serve(router: axum::Router) -> std::net::SocketAddr {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0")
        .await
        .expect("a port");
    let address = listener.local_addr().expect("an address");
    tokio::spawn(async { axum::serve(listener, router).await });
    address
}

/// Starts a server in `directory` with the words of `line`. Dropping the result kills it.
pub(crate) fn daemon(
    directory: &Path,
    line: &str,
    env: &[(&str, PathBuf)],
) -> tokio::process::Child {
    let mut words = line.split_whitespace();
    let program = words.next().expect("a program");
    let log = std::fs::File::create(directory.join(format!("{program}.log"))).expect("a log");
    let mut command = tokio::process::Command::new(program);
    command.args(words).current_dir(directory).env_clear();
    command
        .envs(std::env::var_os("PATH").map(|path| ("PATH", path)))
        .envs(env.to_vec());
    command.stdout(log.try_clone().expect("a log")).stderr(log);
    command.kill_on_drop(true).spawn().expect(program)
}

/// Collects the output of `work`, and interrupts it at the line "interrupt".
pub(crate) async fn capture<T, F: Future<Output = T>>(
    work: impl FnOnce(Output, CancellationToken) -> F,
) -> (T, Vec<String>) {
    let (output, mut receiver) = mpsc::channel::<String>(4);
    let stop = CancellationToken::new();
    let collect = async {
        let mut lines = Vec::new();
        while let Some(line) = receiver.recv().await {
            if line == "interrupt" {
                stop.cancel();
            }
            lines.push(line);
        }
        lines
    };
    tokio::join!(work(output, stop.clone()), collect)
}

/// Returns a job whose directory is `name` in `parent`.
pub(crate) fn spec(parent: &Path, name: &str) -> JobSpec {
    let directory = parent.join(name);
    std::fs::create_dir_all(&directory).expect("a directory");
    let unique = parent.to_string_lossy().replace(['/', '.'], "");
    JobSpec {
        name: format!("{unique}-{name}"),
        directory,
        ..JobSpec::default()
    }
}

#[derive(Debug)]
pub(crate) struct Job {
    pub(crate) executor: Arc<dyn Executor>,
    pub(crate) directory: PathBuf,
}

impl Job {
    pub(crate) async fn start(
        kind: &Kind,
        settings: &Settings,
        spec: JobSpec,
    ) -> Result<Self, Error> {
        // Children inherit an ignored SIGINT, as under `nohup … &`, but not a handler such as the runner has.
        let status = std::fs::read_to_string("/proc/self/status").expect("a status");
        let ignored = status.lines().find_map(|it| it.strip_prefix("SigIgn:\t"));
        if ignored.is_some_and(|mask| u64::from_str_radix(mask, 16).is_ok_and(|it| it & 2 != 0)) {
            tokio::signal::unix::signal(tokio::signal::unix::SignalKind::interrupt()).ok();
        }
        let directory = spec.directory.clone();
        let start = |output, stop| ci_executors::start(kind, settings, spec, output, stop);
        Ok(Self {
            executor: capture(start).await.0?,
            directory,
        })
    }

    pub(crate) fn command(&self, program: &str, args: &[&str]) -> Command {
        Command {
            program: program.into(),
            args: Vec::from_iter(args.iter().map(|&it| it.into())),
            env: pairs(&[("INPUT_A-B", "it's $HOME")]),
            directory: self.directory.clone(),
        }
    }

    pub(crate) async fn run(&self, command: Command) -> (Result<i32, Error>, Vec<String>) {
        capture(|output, stop| self.executor.run(command, output, stop)).await
    }

    pub(crate) async fn sh(&self, script: &str) -> (i32, String) {
        let (code, lines) = self.run(self.command("sh", &["-c", script])).await;
        (code.expect(script), lines.join("|"))
    }

    pub(crate) async fn stop(&self) {
        let ((), lines) = capture(|output, _| self.executor.stop(output)).await;
        assert_eq!(lines, [""; 0]);
    }

    /// Checks output, exit codes, variables and background processes.
    pub(crate) async fn check_steps(&self) {
        for (script, code, output) in [
            ("echo a; echo; printf b; exit 7", 7, "a||b"),
            (r"printf 'a\r\nb\rc\377\000\n'", 0, "a|b|c\u{fffd}\u{fffd}"),
            ("cat; echo error >&2", 0, "error"),
            ("sleep 3000 & echo $! >pid", 0, ""),
            ("kill $(cat pid)", 0, ""),
        ] {
            assert_eq!(self.sh(script).await, (code, output.into()), "{script}");
        }
        let (_, lines) = self.sh("seq 30000").await;
        assert_eq!(lines.split('|').count(), 30000);
        let (_, line) = self.sh(r"yes € | head -n 200000 | tr -d '\n'").await;
        assert_eq!(line.split('|').count(), 3);
        assert!(line.replace('|', "") == "€".repeat(200_000));

        let (_, env) = self.run(self.command("env", &[])).await;
        assert!(env.contains(&"INPUT_A-B=it's $HOME".into()), "{env:?}");
        let (missing, _) = self.run(self.command("no-such-program", &[])).await;
        assert!(matches!(missing, Err(_) | Ok(126 | 127)), "{missing:?}");
        let (nul, _) = self.run(self.command("echo", &["\0"])).await;
        assert!(nul.expect_err("NUL").0.contains("NUL"));
    }

    /// Checks that a step gets SIGINT, SIGTERM and SIGKILL, and that the job can continue.
    pub(crate) async fn check_interruption(&self) {
        let wait = "echo interrupt; while :; do sleep 3000 & wait; done";
        let polite = format!("trap '' TERM; trap 'exit 3' INT; {wait}");
        let stubborn = format!("trap '' INT TERM; {wait}");
        let terminated = format!("trap '' INT; trap 'exit 4' TERM; {wait}");
        let ends = tokio::join!(self.sh(&polite), self.sh(&terminated), self.sh(&stubborn));
        // On an overloaded machine, SIGKILL can arrive before the shell has handled SIGTERM.
        assert!(
            matches!((ends.0.0, ends.1.0, ends.2.0), (3, 4 | 137, 137)),
            "{ends:?}"
        );
        assert_eq!(self.sh("echo next").await, (0, "next".into()));
    }
}
