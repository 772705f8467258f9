//! Starts Gitea as a peer.

use std::fs;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, ensure};
use jepsen::harness::free_address;

use crate::git::child::Daemon;

pub(crate) const USER: &str = "bench";
pub(crate) const PASSWORD: &str = "bench-password-1";
/// Gitea refuses to run as root.
const NOBODY: u32 = 65534;

/// Starts Gitea on SQLite, with one account, and returns its address.
pub(crate) fn start(program: &Path, directory: &Path) -> anyhow::Result<(Daemon, String)> {
    let (home, address) = (directory.join("gitea"), free_address()?);
    fs::create_dir(&home)?;
    // The original may be in a directory that only root can enter.
    fs::copy(program, home.join("gitea")).with_context(|| format!("copy {}", program.display()))?;
    let config = format!(
        "[server]\nHTTP_ADDR = 127.0.0.1\nHTTP_PORT = {}\nDISABLE_SSH = true\nOFFLINE_MODE = true\n\
         LFS_START_SERVER = true\n\
         [database]\nDB_TYPE = sqlite3\nSQLITE_JOURNAL_MODE = WAL\n\
         [security]\nINSTALL_LOCK = true\n\
         [migrations]\nALLOW_LOCALNETWORKS = true\n\
         [log]\nLEVEL = Error\n\
         [cron.update_checker]\nENABLED = false\n",
        address.port()
    );
    fs::write(home.join("app.ini"), config)?;
    let is_root = rustix::process::geteuid().is_root();
    if is_root {
        for path in [home.clone(), home.join("app.ini")] {
            std::os::unix::fs::chown(path, Some(NOBODY), Some(NOBODY))?;
        }
    }
    let command = |arguments: &str| {
        let mut command = Command::new(home.join("gitea"));
        command.arg("--config").arg(home.join("app.ini"));
        command.arg("--work-path").arg(&home);
        command.args(arguments.split(' '));
        command.current_dir(&home).env("HOME", &home);
        if is_root {
            command.uid(NOBODY).gid(NOBODY).env("USER", "nobody");
        }
        command
    };
    let create_user = format!(
        "admin user create --username {USER} --password {PASSWORD} \
         --email bench@example.org --must-change-password=false"
    );
    for arguments in ["migrate", &create_user] {
        let output = command(arguments).output()?;
        let printed = [output.stdout, output.stderr].concat();
        let printed = String::from_utf8_lossy(&printed);
        ensure!(output.status.success(), "gitea {arguments}: {printed}");
    }
    let address = address.to_string();
    let daemon = Daemon::start("gitea", command("web"), &address)?;
    Ok((daemon, address))
}
