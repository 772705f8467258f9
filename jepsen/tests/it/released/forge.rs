//! Today's `devflow serve` on an unpacked archive, and its clients.

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use jepsen::harness::{Git, Http, Process};

/// The password of every account in the archive.
pub(super) const PASSWORD: &str = "correct-horse-battery-staple";

pub(super) struct Forge {
    directory: PathBuf,
    pub(super) process: Process,
}

impl Forge {
    /// Serves the data directory `data` below `directory`.
    pub(super) fn start(directory: &Path, data: &str) -> Self {
        let data = directory.join(data);
        let listen = ["--http", "127.0.0.1:0", "--ssh", "127.0.0.1:0"];
        let arguments = [&["serve", "--data", data.to_str().unwrap()], &listen[..]].concat();
        Self {
            directory: directory.to_owned(),
            process: Process::start("forge", &arguments, 2, directory).unwrap(),
        }
    }

    /// Reads a file of the archive.
    pub(super) fn read(&self, file: &str) -> String {
        fs::read_to_string(self.directory.join(file)).unwrap()
    }

    pub(super) fn http(&self, user: &str, secret: &str) -> Http {
        Http::new(self.process.listener("http").unwrap()).as_user(user, secret)
    }

    pub(super) fn url(&self, user: &str, secret: &str, repository: &str) -> String {
        let base = self.process.listener("http").unwrap();
        let base = base.replace("//", &format!("//{user}:{secret}@"));
        format!("{base}/{repository}.git")
    }

    /// Clones a repository with its LFS objects into a new directory, and runs `git fsck`.
    pub(super) fn checkout(&self, url: &str) -> Git {
        let clone = Git::at(tempfile::tempdir_in(&self.directory).unwrap().keep());
        clone.run(&["clone", "--quiet", url, "."]).unwrap();
        clone.run(&["lfs", "install", "--local"]).unwrap();
        clone.run(&["lfs", "pull"]).unwrap();
        clone.run(&["fsck", "--strict"]).unwrap();
        clone
    }

    /// Returns whether a key may start a git service over SSH. The forge must present the archive's host key.
    pub(super) fn ssh_allows(&self, key: &str, service: &str, repository: &str) -> bool {
        let (_, port) = self
            .process
            .listener("ssh")
            .unwrap()
            .rsplit_once(':')
            .unwrap();
        let options = "UserKnownHostsFile=known_hosts HostKeyAlias=forge StrictHostKeyChecking=yes \
                       IdentitiesOnly=yes IdentityAgent=none BatchMode=yes";
        let mut ssh = Command::new("ssh")
            .current_dir(self.directory.join("client"))
            .args(["-F", "/dev/null", "-i", key, "-p", port])
            .args(options.split(' ').flat_map(|option| ["-o", option]))
            .args(["git@127.0.0.1", &format!("{service} '{repository}.git'")])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        // A flush packet ends the session after the ref advertisement. A refused session may be closed already.
        drop(ssh.stdin.take().unwrap().write_all(b"0000"));
        let output = ssh.wait_with_output().unwrap();
        let error = String::from_utf8_lossy(&output.stderr);
        assert_ne!(output.status.code(), Some(255), "{key}: {error}");
        String::from_utf8_lossy(&output.stdout).contains("refs/heads/main")
    }
}
