//! A PostgreSQL server in a temporary directory.

use std::ffi::OsStr;
use std::fs;
use std::net::TcpListener;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU32, Ordering};

/// The password of the role `devflow`, which owns the test databases and is no superuser.
pub const PASSWORD: &str = "s3cret-of-the-test";

const SETTINGS: &str = "fsync = off\nfull_page_writes = off\nmax_connections = 1500\n\
    shared_buffers = 32MB\ndynamic_shared_memory_type = mmap\nlisten_addresses = ''\n";

const ACCESS: &str = "local all postgres trust\nlocal all all password\n\
    local replication postgres trust\n\
    hostssl all devflow 127.0.0.1/32 scram-sha-256\n";

/// Stops the server and deletes its directory when its input closes, as it does if the test dies.
const WATCHDOG: &str = r#"read -r _; "$0" stop -D "$1/data" -m immediate; rm -rf "$1""#;

/// A running server. It listens on a Unix socket in its own directory.
///
/// With `TEST_CONFLICT_RATE=0.3` in the environment, that share of all attempts at a batch ends in a conflict.
#[derive(Debug)]
pub struct TestServer {
    programs: PathBuf,
    directory: PathBuf,
    /// The user and group that run it if the tests run as root, which PostgreSQL refuses.
    owner: Option<(u32, u32)>,
    port: u16,
    watchdog: Option<Child>,
    databases: AtomicU32,
}

impl TestServer {
    /// Returns the server that the tests of this process share. Without PostgreSQL it reports the
    /// test as skipped and returns `None`.
    pub fn shared() -> Option<&'static Self> {
        static SHARED: OnceLock<TestServer> = OnceLock::new();
        let programs = find_programs()?;
        Some(SHARED.get_or_init(|| Self::launch(programs, None)))
    }

    /// Starts a server for one test, which also accepts TLS on a loopback port. The certificate and
    /// the key are in PEM.
    pub fn start_with_tls(certificate: &str, key: &str) -> Option<Self> {
        Some(Self::launch(find_programs()?, Some((certificate, key))))
    }

    /// Starts a server for one test, which may crash it.
    pub fn start_own() -> Option<Self> {
        Some(Self::launch(find_programs()?, None))
    }

    /// Starts a streaming standby of this server.
    pub fn start_standby(&self) -> Self {
        let standby = Self::in_new_directory(self.programs.clone());
        let source = format!("-h{}", self.directory.display());
        let port = format!("-p{}", self.port);
        let arguments = ["-Ddata", "-Upostgres", "-RN", "-cfast", &source, &port];
        standby.run("pg_basebackup", &arguments);
        let socket = standby.directory.display();
        let settings = format!("{SETTINGS}unix_socket_directories = '{socket}'\n");
        standby.write("postgresql.conf", &settings);
        standby.start();
        standby
    }

    /// Makes a standby the primary.
    pub fn promote(&self) {
        self.run("pg_ctl", &["promote", "-Ddata"]);
    }

    /// Returns the directory of the server's socket.
    pub fn directory(&self) -> &Path {
        &self.directory
    }

    fn in_new_directory(programs: PathBuf) -> Self {
        let directory = tempfile::Builder::new().prefix("devflow-pg").tempdir();
        let mut server = Self {
            programs,
            directory: directory.unwrap().keep(),
            owner: rustix::process::geteuid()
                .is_root()
                .then(|| (id("-u"), id("-g"))),
            port: 5432,
            watchdog: None,
            databases: AtomicU32::new(0),
        };
        server.hand_over(&server.directory);
        let mut watchdog = server.command("sh");
        watchdog
            .args(["-c", WATCHDOG])
            .arg(server.programs.join("pg_ctl"))
            .arg(&server.directory);
        watchdog
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        server.watchdog = Some(watchdog.process_group(0).spawn().unwrap());
        server
    }

    fn launch(programs: PathBuf, tls: Option<(&str, &str)>) -> Self {
        let mut server = Self::in_new_directory(programs);
        server.run(
            "initdb",
            &["-Ddata", "-Upostgres", "-EUTF8", "--locale=C", "--no-sync"],
        );
        let socket = server.directory.display();
        let mut settings = format!("{SETTINGS}unix_socket_directories = '{socket}'\n");
        if let Some(rate) = std::env::var_os("TEST_CONFLICT_RATE") {
            let rate = rate.display();
            settings.push_str(&format!("devflow.test_conflict_rate = '{rate}'\n"));
        }
        if let Some((certificate, key)) = tls {
            server.write("server.crt", certificate);
            server.write("server.key", key);
            server.port = TcpListener::bind("127.0.0.1:0")
                .unwrap()
                .local_addr()
                .unwrap()
                .port();
            settings.push_str("ssl = on\nlisten_addresses = '127.0.0.1'\n");
        }
        server.write(
            "postgresql.conf",
            &format!("{settings}port = {}\n", server.port),
        );
        server.write("pg_hba.conf", ACCESS);
        server.start();
        server.sql(
            "postgres",
            &format!("CREATE ROLE devflow LOGIN PASSWORD '{PASSWORD}'"),
        );
        server
    }

    /// Starts the server after [`crash`](Self::crash).
    pub fn start(&self) {
        self.run("pg_ctl", &["start", "-Ddata", "-llog"]);
    }

    /// Stops the server without a checkpoint or a notice to its clients.
    pub fn crash(&self) {
        self.run("pg_ctl", &["stop", "-Ddata", "-mimmediate"]);
    }

    /// Creates a database with these options of `CREATE DATABASE`, and returns its name.
    pub fn create_database(&self, options: &str) -> String {
        let name = format!("forge{}", self.databases.fetch_add(1, Ordering::Relaxed));
        self.sql(
            "postgres",
            &format!("CREATE DATABASE {name} OWNER devflow {options}"),
        );
        name
    }

    /// Returns the URL of a database, with the password.
    pub fn url(&self, database: &str) -> String {
        let (socket, port) = (self.directory.display(), self.port);
        format!("postgres://devflow:{PASSWORD}@localhost:{port}/{database}?host={socket}")
    }

    /// Returns the TCP port of a server that accepts TLS.
    pub fn port(&self) -> u16 {
        self.port
    }

    /// Runs SQL as the superuser, and returns the rows as text.
    pub fn sql(&self, database: &str, sql: &str) -> String {
        let (socket, port) = (self.directory.to_str().unwrap(), self.port.to_string());
        let arguments = [
            "-XAt",
            "-Upostgres",
            "-h",
            socket,
            "-p",
            &port,
            "-d",
            database,
            "-c",
            sql,
        ];
        self.run("psql", &arguments)
    }

    fn run(&self, program: &str, arguments: &[&str]) -> String {
        let mut command = self.command(self.programs.join(program));
        let output = command.args(arguments).output().unwrap();
        let log = || fs::read_to_string(self.directory.join("log")).unwrap_or_default();
        assert!(output.status.success(), "{program}: {output:?}\n{}", log());
        String::from_utf8_lossy(&output.stdout).trim().to_owned()
    }

    /// Returns a command of the server's user that no `PG…` variable can direct to another server.
    pub fn command(&self, program: impl AsRef<OsStr>) -> Command {
        let mut command = Command::new(program);
        command
            .current_dir(&self.directory)
            .env_clear()
            .env("PATH", "/usr/bin:/bin");
        if let Some((user, group)) = self.owner {
            command.uid(user).gid(group);
        }
        command
    }

    fn write(&self, name: &str, contents: &str) {
        let path = self.directory.join("data").join(name);
        fs::write(&path, contents).unwrap();
        rustix::fs::chmod(&path, rustix::fs::Mode::RUSR | rustix::fs::Mode::WUSR).unwrap();
        self.hand_over(&path);
    }

    fn hand_over(&self, path: &Path) {
        let (user, group) = self.owner.unzip();
        std::os::unix::fs::chown(path, user, group).unwrap();
    }
}

impl Drop for TestServer {
    fn drop(&mut self) {
        // Waiting closes the watchdog's input.
        drop(self.watchdog.take().map(|mut watchdog| watchdog.wait()));
    }
}

/// Returns the directory of the newest installed server.
#[expect(clippy::print_stdout, reason = "the test runner reads this line")]
fn find_programs() -> Option<PathBuf> {
    let versions = fs::read_dir("/usr/lib/postgresql")
        .into_iter()
        .flatten()
        .flatten();
    let directories = versions.map(|version| version.path().join("bin"));
    let found = directories.filter(|bin| bin.join("initdb").exists()).max();
    if found.is_none() {
        println!("SKIPPED: there is no PostgreSQL server in /usr/lib/postgresql");
    }
    found
}

/// Returns the user or group id of the system user `postgres`.
fn id(flag: &str) -> u32 {
    let output = Command::new("id")
        .args([flag, "postgres"])
        .output()
        .unwrap();
    String::from_utf8_lossy(&output.stdout)
        .trim()
        .parse()
        .unwrap()
}
