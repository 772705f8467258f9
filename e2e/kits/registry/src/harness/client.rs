//! Runs real package clients in a directory of their own.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::Stdio;

use tempfile::TempDir;
use tokio::io::AsyncWriteExt;
use tokio::process::Command;

use super::public::PublicRegistry;

/// A temporary directory that is `$HOME` for the commands that run in it.
pub struct Shell {
    directory: TempDir,
    variables: BTreeMap<String, String>,
}

impl Shell {
    /// Returns a shell, or reports the test as skipped if a program is not on the `PATH`.
    pub fn with(programs: &[&str]) -> Option<Self> {
        let path = std::env::var_os("PATH").unwrap_or_default();
        let is_installed =
            |program: &str| std::env::split_paths(&path).any(|it| it.join(program).exists());
        if let Some(missing) = programs.iter().find(|program| !is_installed(program)) {
            println!("SKIPPED: {missing} is not installed; `./dev clients TYPE` installs it");
            return None;
        }
        let directory = TempDir::new().unwrap();
        let home = directory.path().display().to_string();
        let mut variables = BTreeMap::from([
            ("HOME".to_owned(), home),
            ("NO_COLOR".to_owned(), "1".to_owned()),
        ]);
        // Version managers find their toolchains through the real home directory.
        let real_home = PathBuf::from(std::env::var_os("HOME").unwrap_or_default());
        for (name, default) in [("RUSTUP_HOME", ".rustup"), ("PYENV_ROOT", ".pyenv")] {
            let value = std::env::var_os(name).map_or(real_home.join(default), PathBuf::from);
            variables.insert(name.to_owned(), value.display().to_string());
        }
        Some(Self {
            directory,
            variables,
        })
    }

    pub fn set(&mut self, name: &str, value: &str) {
        self.variables.insert(name.to_owned(), value.to_owned());
    }

    pub fn path(&self, relative: &str) -> PathBuf {
        self.directory.path().join(relative)
    }

    pub fn write(&self, relative: &str, content: impl AsRef<[u8]>) {
        let path = self.path(relative);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, content).unwrap();
    }

    pub fn read(&self, relative: &str) -> Vec<u8> {
        std::fs::read(self.path(relative)).unwrap()
    }

    /// Runs a script that must succeed, and returns its output and errors.
    #[boxed::future]
    pub async fn run(&self, script: &str) -> String {
        let (is_success, output) = self.execute(script, true).await;
        assert!(is_success, "{script} failed:\n{output}");
        output
    }

    /// Runs a script that must fail with output that contains `cause`.
    #[boxed::future]
    pub async fn fails(&self, script: &str, cause: &str) {
        let (is_success, output) = self.execute(script, true).await;
        assert!(
            !is_success && output.contains(cause),
            "{script} should fail with {cause:?}:\n{output}"
        );
    }

    /// Runs a script that must succeed, with the user's own home directory and client settings.
    #[boxed::future]
    pub async fn run_with_user_settings(&self, script: &str) {
        let (is_success, output) = self.execute(script, false).await;
        assert!(is_success, "{script} failed:\n{output}");
    }

    /// Runs a script with the user's own client settings, to download from `registry`.
    ///
    /// The script must succeed unless the registry's own probe fails too, in which case this returns
    /// `false` and reports the test as skipped. The probe comes second, so that cached downloads work offline.
    #[boxed::future]
    pub async fn download(&self, registry: PublicRegistry, script: &str) -> bool {
        let (is_success, output) = self.execute(script, false).await;
        if !is_success {
            let PublicRegistry { name, probe } = registry;
            let probe = format!("cd \"$(mktemp -d -p .)\"\n{probe}");
            let (is_reachable, probe_output) = self.execute(&probe, false).await;
            assert!(!is_reachable, "{script} failed:\n{output}");
            println!("SKIPPED: {name} is not reachable\n{probe_output}");
        }
        is_success
    }

    async fn execute(&self, script: &str, is_isolated: bool) -> (bool, String) {
        let mut command = Command::new("sh");
        command
            .arg("-e")
            .current_dir(self.directory.path())
            .kill_on_drop(true);
        if is_isolated {
            let kept = ["PATH", "JAVA_HOME", "DOTNET_ROOT", "RUSTUP_TOOLCHAIN"];
            command.env_clear().envs(
                kept.iter()
                    .filter_map(|name| Some((name, std::env::var_os(name)?))),
            );
            command.env("LANG", "C.UTF-8").envs(&self.variables);
        }
        let mut child = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let script = format!("exec 2>&1\n{{\n{script}\n}} </dev/null\n");
        child
            .stdin
            .take()
            .unwrap()
            .write_all(script.as_bytes())
            .await
            .unwrap();
        let output = child.wait_with_output().await.unwrap();
        (
            output.status.success(),
            String::from_utf8_lossy(&output.stdout).into_owned(),
        )
    }
}
