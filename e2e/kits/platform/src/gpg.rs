//! Runs the real GnuPG in a home directory of its own.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::process::Command;

use tempfile::TempDir;

/// A keyring whose keys have no passphrase. Its agent stops when it is dropped.
pub struct Gpg(TempDir);

impl Gpg {
    /// Creates an empty keyring, or reports the test as skipped if GnuPG is not installed.
    pub fn new() -> Option<Self> {
        if Command::new("gpg").arg("--version").output().is_err() {
            eprintln!("SKIPPED: gpg is not installed");
            return None;
        }
        let gpg = Self(TempDir::new().unwrap());
        let script = "#!/bin/sh\nexec gpg --homedir \"$(dirname \"$0\")\" --batch --yes \
                      --pinentry-mode loopback --passphrase '' \"$@\"\n";
        fs::write(gpg.program(), script).unwrap();
        for path in [gpg.program().as_path(), gpg.0.path()] {
            fs::set_permissions(path, fs::Permissions::from_mode(0o700)).unwrap();
        }
        Some(gpg)
    }

    /// Returns a program that runs GnuPG on this keyring, for git's `gpg.program`.
    pub fn program(&self) -> PathBuf {
        self.0.path().join("gpg")
    }

    /// Runs GnuPG with text on its standard input, and returns its output; panics if it fails.
    pub fn run(&self, args: &[&str], input: &str) -> String {
        let file = self.0.path().join("input");
        fs::write(&file, input).unwrap();
        let mut command = Command::new("sh");
        command.arg(self.program()).args(args);
        let output = command.stdin(fs::File::open(file).unwrap()).output();
        let output = output.unwrap();
        assert!(output.status.success(), "gpg {args:?}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    /// Generates a signing key that never expires, and returns its fingerprint.
    pub fn generate(&self, user_id: &str, algorithm: &str) -> String {
        self.create(&["--quick-generate-key", user_id, algorithm, "sign", "never"])
    }

    /// Runs a command that creates a key or a subkey, and returns the new fingerprint.
    pub fn create(&self, args: &[&str]) -> String {
        let status = self.run(&[&["--status-fd=1"], args].concat(), "");
        let (_, created) = status.split_once("KEY_CREATED ").unwrap();
        created.split_whitespace().nth(1).unwrap().to_owned()
    }

    /// Exports a public key in ASCII armor.
    pub fn export(&self, fingerprint: &str) -> String {
        self.run(&["--armor", "--export", fingerprint], "")
    }

    /// Returns a detached signature by exactly this key or subkey.
    pub fn sign(&self, fingerprint: &str, text: &str, options: &[&str]) -> String {
        let key = format!("{fingerprint}!");
        let sign = ["--armor", "--local-user", &key, "--detach-sign"];
        self.run(&[options, &sign].concat(), text)
    }
}

impl Drop for Gpg {
    fn drop(&mut self) {
        let mut stop = Command::new("gpgconf");
        stop.arg("--homedir").arg(self.0.path());
        // The agent also exits by itself once its directory is gone.
        let _ = stop.args(["--kill", "gpg-agent"]).output();
    }
}
