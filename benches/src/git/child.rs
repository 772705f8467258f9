use std::net::TcpStream;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::Duration;

use anyhow::{Context, bail, ensure};

/// Another's server, ended with all of its processes when dropped.
#[derive(Debug)]
pub(crate) struct Daemon(Child);

impl Daemon {
    /// Starts it in a group of its own and waits until it listens at the address.
    pub(crate) fn start(
        package: &str,
        mut command: Command,
        address: &str,
    ) -> anyhow::Result<Self> {
        let program = command.get_program().to_owned();
        ensure!(
            Path::new(&program).exists(),
            "{} is not there: `apt-get install {package}`, without starting its service",
            program.display()
        );
        let spawned = command
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .process_group(0)
            .spawn();
        let daemon = Self(spawned.with_context(|| format!("start {}", program.display()))?);
        for _ in 0..600 {
            if TcpStream::connect(address).is_ok() {
                return Ok(daemon);
            }
            thread::sleep(Duration::from_millis(50));
        }
        bail!("{} does not listen at {address}", program.display())
    }

    /// Its process id.
    pub(crate) fn id(&self) -> u32 {
        self.0.id()
    }
}

impl Drop for Daemon {
    fn drop(&mut self) {
        let pid = rustix::process::Pid::from_child(&self.0);
        // Its workers are in its group; nothing is left to lose.
        let _ = rustix::process::kill_process_group(pid, rustix::process::Signal::TERM);
        drop(self.0.wait());
    }
}
