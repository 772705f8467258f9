//! The command that starts bubblewrap.

use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;

use super::limits::Limits;
use super::overlays::Overlays;
use super::{mounts, quote, superuser};
use crate::{JobSpec, toolchains};

const OPTIONS: &str = "--unshare-user --unshare-pid --unshare-ipc --unshare-uts \
    --unshare-cgroup-try --cap-drop ALL --new-session --die-with-parent --chdir /";

/// All that a sandbox is made from.
#[derive(Clone)]
pub(super) struct Launch {
    pub(super) job: JobSpec,
    /// The host's path of the directory with the steps' scripts and pipes.
    pub(super) control: PathBuf,
    pub(super) hidden: Vec<PathBuf>,
    /// Further paths of the host that it can read.
    pub(super) readable: Vec<PathBuf>,
    pub(super) env: Vec<(String, String)>,
    pub(super) limits: Limits,
}

impl Launch {
    /// Runs the sandbox to its end. It writes bubblewrap's report and "ready", or an error, to `socket`.
    pub(super) fn run(&self, overlays: Option<Overlays>, socket: &UnixStream) -> io::Result<()> {
        let groups = self.limits.create_groups();
        let stream = || socket.try_clone().map(OwnedFd::from);
        let mut command =
            self.command(overlays, &format!("{}exec 3>&1; ", groups.outer_script()))?;
        let shell = format!(
            "{}setsid -f true && echo ready && exec sh -s >/dev/null 2>&1",
            groups.inner_script()
        );
        command.args(["--info-fd", "3", "sh", "-c", &shell]);
        command.stdin(stream()?).stdout(stream()?).stderr(stream()?);
        command.status().map(drop)
    }

    /// Returns the command that runs the shell script `prelude`, and then bubblewrap. The caller appends further options
    /// and the program.
    pub(super) fn command(
        &self,
        mut overlays: Option<Overlays>,
        prelude: &str,
    ) -> io::Result<std::process::Command> {
        let mounts = mounts::arguments(self, overlays.as_mut())?;
        let (user, group) = (rustix::process::geteuid(), rustix::process::getegid());
        let mut command = std::process::Command::new("/usr/bin/env");
        // Bubblewrap refuses to run with capabilities, such as a service's for ports below 1024.
        if !user.is_root() && has_ambient_capabilities() {
            command.args(["setpriv", "--inh-caps=-all", "--ambient-caps=-all"]);
        }
        if user.is_root() || overlays.is_some() {
            command.args(["unshare", "--map-root-user", "--mount"]);
        }
        let mut script = String::new();
        let mut options = format!("{OPTIONS} --uid {} --gid {}", user.as_raw(), group.as_raw());
        if let Some(overlays) = &overlays {
            let filter = self.control.join("chown.bpf");
            std::fs::write(&filter, superuser::chown_filter())?;
            // A service's stricter mask would give packages unusual modes.
            script = format!("{} umask 022 && ", overlays.script());
            if user.is_root() {
                script += &format!("exec 4<{} && ", quote(&filter.to_string_lossy()));
                options += " --seccomp 4";
            }
        } else {
            options += " --remount-ro /";
        }
        // Root owns the host's device nodes and the files of /proc, and needs no capability to change
        // their modes.
        if user.is_root() {
            script += "mount -o remount,bind,ro /dev && ";
            options += " --remount-ro /proc";
        }
        let path = toolchains::variable(&self.env, "PATH").unwrap_or_default();
        command
            .args([
                "sh",
                "-c",
                &format!("{prelude}{script}cd / && exec bwrap \"$@\""),
                "sh",
            ])
            .args(mounts)
            .args(options.split_whitespace())
            .env_clear()
            .env("PATH", format!("{}:{path}", toolchains::DEFAULT_PATH))
            .current_dir("/")
            .process_group(0);
        Ok(command)
    }
}

fn has_ambient_capabilities() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask = status.lines().find_map(|line| line.strip_prefix("CapAmb:"));
    mask.is_some_and(|mask| mask.trim().bytes().any(|digit| digit != b'0'))
}
