//! The sandbox of jobs for a single program, with a read-only system and without a network.

use std::io;
use std::path::PathBuf;
use std::process::Command;

use super::launch::Launch;
use super::limits::Limits;
use crate::{JobSpec, Mount, Settings};

/// What a single program gets of the host.
#[derive(Clone, Debug)]
pub struct Confinement {
    /// Its working directory and home, and the only one of the host that it can change.
    pub directory: PathBuf,
    /// Files and directories that it can read, besides the system and the programs in its `PATH`.
    pub readable: Vec<PathBuf>,
    /// Files and directories that it must not see. A readable directory that holds one of them is left out.
    pub hidden: Vec<PathBuf>,
    /// All its variables.
    pub env: Vec<(String, String)>,
}

impl Confinement {
    /// The line that the command writes to its standard error once the sandbox stands. Without it, the program did not run.
    pub const READY: &str = "the sandbox is ready\n";

    /// Returns a command, in a process group of its own, to which the caller appends the program and its arguments. The
    /// sandbox ends with that group, or with the thread that starts it. It blocks.
    pub fn command(self) -> io::Result<Command> {
        let Self {
            directory,
            readable,
            hidden,
            env,
        } = self;
        let launch = Launch {
            control: directory.join(".sandbox"),
            job: JobSpec {
                directory: directory.clone(),
                mounts: vec![Mount::new(&directory, &directory)],
                home: directory.clone(),
                ..JobSpec::default()
            },
            hidden,
            readable,
            env,
            limits: Limits::of(&Settings::default()),
        };
        std::fs::create_dir_all(launch.control.join("tmp"))?;
        let mut command = launch.command(None, "")?;
        command.arg("--unshare-net");
        // The values stay out of the arguments, which every user of the machine can read.
        command.envs(launch.env.iter().filter(|it| it.0 != "PATH").cloned());
        for (name, path) in launch.env.iter().filter(|it| it.0 == "PATH") {
            command.arg("--setenv").arg(name).arg(path);
        }
        let script = r#"cd "$0" && printf %s "$1" >&2 && shift && exec "$@""#;
        command
            .args(["/bin/sh", "-c", script])
            .arg(directory)
            .arg(Self::READY);
        Ok(command)
    }
}
