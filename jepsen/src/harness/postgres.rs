//! A PostgreSQL server that a test can crash.

use std::fs::{self, File};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use rustix::process::{Pid, Signal, geteuid, kill_process};
use tempfile::TempDir;

/// The time for a start, including crash recovery.
const START_TIMEOUT: Duration = Duration::from_secs(120);
const POLL: Duration = Duration::from_millis(100);
/// The system user that runs the server in place of root, which PostgreSQL refuses.
const USER: &str = "postgres";

/// A server with the default durability, in a temporary directory. It stops when dropped, and when
/// the thread that started it ends.
#[derive(Debug)]
pub struct Postgres {
    programs: PathBuf,
    directory: TempDir,
    address: SocketAddr,
    password: String,
    log: PathBuf,
    child: Option<Child>,
}

impl Postgres {
    /// Returns the directory of the newest installed server's programs.
    pub fn find_programs() -> Option<PathBuf> {
        let versions = fs::read_dir("/usr/lib/postgresql").ok()?.flatten();
        let directories = versions.map(|version| version.path().join("bin"));
        directories.filter(|bin| bin.join("initdb").exists()).max()
    }

    /// Creates the directory of a server.
    fn prepare(address: SocketAddr, password: String, log: PathBuf) -> anyhow::Result<Self> {
        let missing = "there is no PostgreSQL server in /usr/lib/postgresql: run ./dev setup";
        let server = Self {
            programs: Self::find_programs().context(missing)?,
            directory: tempfile::Builder::new().prefix("chaos-pg").tempdir()?,
            address,
            password,
            log,
            child: None,
        };
        let directory = server.directory.path();
        fs::write(directory.join("password"), &server.password)?;
        if geteuid().is_root() {
            run(Command::new("chown").args(["-R", USER]).arg(directory))?;
        }
        Ok(server)
    }

    /// Creates and starts a server in the calling thread's network. Its log goes to `logs`.
    pub fn start(address: SocketAddr, logs: &Path) -> anyhow::Result<Self> {
        let password = format!("{:x}", rand::random::<u128>());
        let mut server = Self::prepare(address, password, logs.join("postgres.log"))?;
        run(server.command("initdb").args([
            "-Ddata",
            "-Udevflow",
            "-EUTF8",
            "--locale=C",
            "--pwfile=password",
            "--no-sync",
            "--auth=password",
        ]))?;
        let access = "host all,replication devflow samenet password\n";
        fs::write(server.directory.path().join("data/pg_hba.conf"), access)?;
        server.restart()?;
        Ok(server)
    }

    /// Starts a streaming standby of it in the calling thread's network.
    pub fn start_standby(&self, address: SocketAddr) -> anyhow::Result<Self> {
        let mut standby = Self::prepare(
            address,
            self.password.clone(),
            self.log.with_file_name("standby.log"),
        )?;
        let options = [
            "-Ddata",
            "--write-recovery-conf",
            "--checkpoint=fast",
            "--no-sync",
            "--dbname",
        ];
        run(standby
            .command("pg_basebackup")
            .args(options)
            .arg(self.url()))?;
        standby.restart()?;
        Ok(standby)
    }

    /// Returns the URL of its database, with the password.
    pub fn url(&self) -> String {
        let (password, address) = (&self.password, self.address);
        format!("postgres://devflow:{password}@{address}/postgres")
    }

    /// Returns the id of its main process, while it runs.
    pub fn id(&self) -> Option<u32> {
        self.child.as_ref().map(Child::id)
    }

    /// Ends all its processes at once, without a checkpoint. The next start replays the log.
    pub fn crash(&mut self) -> anyhow::Result<()> {
        if let Some(mut child) = self.child.take() {
            kill_process(Pid::from_child(&child), Signal::QUIT)?;
            child.wait()?;
        }
        Ok(())
    }

    /// Starts it after a crash, and waits until it accepts connections.
    pub fn restart(&mut self) -> anyhow::Result<()> {
        let (host, port) = (self.address.ip(), self.address.port());
        let address = [format!("-h{host}"), format!("-p{port}")];
        let log = File::options().create(true).append(true).open(&self.log)?;
        let mut server = self.command("postgres");
        server.args(["-Ddata", "--unix-socket-directories="]);
        if let Some(rate) = std::env::var_os("TEST_CONFLICT_RATE") {
            server.arg(format!("--devflow.test_conflict_rate={}", rate.display()));
        }
        server.args(&address).stdout(Stdio::null()).stderr(log);
        self.child = Some(server.spawn().context("start PostgreSQL")?);
        let start = Instant::now();
        while run(self.command("pg_isready").args(&address)).is_err() {
            ensure!(
                start.elapsed() < START_TIMEOUT,
                "PostgreSQL did not start: {}",
                fs::read_to_string(&self.log)?.lines().last().unwrap_or("")
            );
            thread::sleep(POLL);
        }
        Ok(())
    }

    /// Returns a command that no `PG…` variable can direct to another server.
    fn command(&self, program: &str) -> Command {
        let mut command = Command::new("setpriv");
        if geteuid().is_root() {
            command.args(["--reuid", USER, "--regid", USER, "--clear-groups"]);
        }
        command
            .args(["--pdeathsig", "QUIT", "--"])
            .arg(self.programs.join(program))
            .current_dir(self.directory.path())
            .env_clear()
            .env("PATH", "/usr/bin:/bin")
            .stdin(Stdio::null());
        command
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        drop(self.crash());
    }
}

fn run(command: &mut Command) -> anyhow::Result<()> {
    let output = (command.output()).with_context(|| format!("run {command:?}"))?;
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{command:?}: {errors}");
    Ok(())
}
