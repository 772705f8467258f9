//! Runs commands as root, and never waits for a password that nobody can type.

use std::io::IsTerminal;
use std::process::{Command, Stdio};
use std::sync::OnceLock;

pub(crate) fn is_root() -> bool {
    let id = Command::new("id").arg("-u").output();
    id.is_ok_and(|id| id.stdout == b"0\n")
}

/// Runs a shell script of package commands as root, without input or standard output.
pub(crate) fn run(script: &str) -> Result<(), String> {
    let mut command = if is_root() {
        Command::new("sh")
    } else {
        sudo_shell()?
    };
    command.args([
        "-ec",
        &format!("export DEBIAN_FRONTEND=noninteractive; {script}"),
    ]);
    match command.stdin(Stdio::null()).stdout(Stdio::null()).status() {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(format!("the installation ended with {status}")),
        Err(error) => Err(format!("run sh: {error}")),
    }
}

fn sudo_shell() -> Result<Command, String> {
    // A user who has declined is not asked again.
    static IS_ALLOWED: OnceLock<bool> = OnceLock::new();
    let stat = std::fs::read_to_string("/proc/self/stat").unwrap_or_default();
    let can_prompt = std::io::stdin().is_terminal() && is_foreground(&stat);
    let shell = || {
        let mut sudo = Command::new("sudo");
        sudo.args((!can_prompt).then_some("-n")).arg("sh");
        sudo
    };
    let probe = || {
        shell()
            .args(["-c", ":"])
            .status()
            .is_ok_and(|it| it.success())
    };
    IS_ALLOWED
        .get_or_init(probe)
        .then(shell)
        .ok_or("this user cannot use sudo here".to_owned())
}

/// Returns whether the process group in `/proc/PID/stat` is the foreground group of its terminal.
fn is_foreground(stat: &str) -> bool {
    let fields = stat.rsplit(") ").next().unwrap_or_default().split(' ');
    matches!(Vec::from_iter(fields)[..], [_, _, group, _, _, foreground, ..] if group == foreground)
}

#[cfg(test)]
mod tests {
    use super::is_foreground;

    #[test]
    fn only_the_foreground_job_of_a_terminal_may_prompt() {
        assert!(is_foreground("9 (a) b) R 1 9 5 34816 9 0"));
        assert!(!is_foreground("9 (xtask) R 1 9 5 34816 5 0"));
        assert!(!is_foreground("9 (xtask) R 1 9 5 0 -1 0"));
    }
}
