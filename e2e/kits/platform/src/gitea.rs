//! A real Gitea on loopback.

use std::net::{SocketAddr, TcpListener};
use std::os::unix::fs::{MetadataExt, chown};
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use tempfile::TempDir;
use tokio::net::TcpStream;
use tokio::process::{Child, Command};

use crate::PASSWORD;

/// Gitea refuses to run as root.
const NOBODY: u32 = 65534;

/// A Gitea that stops when it is dropped.
#[derive(Debug)]
pub struct GiteaServer {
    /// The address of HTTP.
    pub http: SocketAddr,
    /// The address of SSH.
    pub ssh: SocketAddr,
    _process: Child,
    /// Its work directory.
    pub home: TempDir,
}

impl GiteaServer {
    /// Starts Gitea with one administrator, who has [`PASSWORD`]. `sections` are added to its
    /// settings, and `root_url` replaces its own address in links.
    #[boxed::future]
    pub async fn start(program: &Path, user: &str, root_url: Option<&str>, sections: &str) -> Self {
        let listeners = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
        let [http, ssh] = listeners.map(|listener| listener.local_addr().unwrap());
        let home = TempDir::new().unwrap();
        let (copy, config) = (home.path().join("gitea"), home.path().join("app.ini"));
        // The original may be in a directory that only root can enter.
        let copied = Command::new("cp").arg(program).arg(&copy).status().await;
        assert!(copied.unwrap().success());
        let (http_port, ssh_port) = (http.port(), ssh.port());
        let root_url = root_url.map_or_else(|| format!("http://{http}/"), str::to_owned);
        let settings = format!(
            "[server]\nHTTP_ADDR = 127.0.0.1\nHTTP_PORT = {http_port}\nROOT_URL = {root_url}\n\
             START_SSH_SERVER = true\nSSH_LISTEN_HOST = 127.0.0.1\nSSH_PORT = {ssh_port}\n\
             BUILTIN_SSH_SERVER_USER = git\nLFS_START_SERVER = true\nOFFLINE_MODE = true\n\
             [database]\nDB_TYPE = sqlite3\nSQLITE_JOURNAL_MODE = WAL\n[log]\nLEVEL = Error\n\
             [security]\nINSTALL_LOCK = true\nPASSWORD_HASH_ALGO = pbkdf2_v1\n\
             [cron.update_checker]\nENABLED = false\n{sections}\n"
        );
        std::fs::write(&config, settings).unwrap();
        let is_root = config.metadata().unwrap().uid() == 0;
        for path in [home.path(), &config].into_iter().filter(|_| is_root) {
            chown(path, Some(NOBODY), Some(NOBODY)).unwrap();
        }
        let command = |arguments: &str| {
            let mut command = Command::new(&copy);
            command.arg("--config").arg(&config);
            command.arg("--work-path").arg(home.path());
            command.args(arguments.split(' '));
            command.current_dir(home.path()).env("HOME", home.path());
            command.stdout(Stdio::null()).kill_on_drop(true);
            if is_root {
                command.uid(NOBODY).gid(NOBODY);
                command.env("USER", "nobody").env("PATH", "/usr/bin:/bin");
            }
            command
        };
        assert!(command("migrate").status().await.unwrap().success());
        let mut create = command("admin user create --admin --must-change-password=false");
        create.args(["--username", user, "--password", PASSWORD]);
        create.args(["--email", &format!("{user}@example.org")]);
        assert!(create.status().await.unwrap().success());
        let mut process = command("web").spawn().unwrap();
        for address in [http, ssh] {
            while TcpStream::connect(address).await.is_err() {
                assert_eq!(process.try_wait().unwrap(), None, "Gitea has ended");
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
        }
        Self {
            http,
            ssh,
            _process: process,
            home,
        }
    }
}
