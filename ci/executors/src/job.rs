//! The [`Executor`] of every kind: where the steps run, and the job's containers.

use std::collections::BTreeMap;
use std::fmt;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::sync::Arc;

use async_trait::async_trait;
use tokio_util::sync::CancellationToken;

use crate::host::Host;
use crate::sandbox::Sandbox;
use crate::{Command, Error, Executor, Image, JobSpec, Kind, Output, Settings, cannot, toolchains};

/// Variables that name directories of the runner which a sandbox cannot write.
const HOST_ONLY: [&str; 4] = ["CARGO_HOME", "GOPATH", "TMPDIR", "XDG_RUNTIME_DIR"];

enum Steps {
    Host(Arc<Host>),
    Sandbox(Sandbox),
}

pub(crate) struct Job {
    directory: PathBuf,
    env: Vec<(String, String)>,
    steps: Steps,
}

impl Job {
    pub(crate) async fn start(
        kind: &Kind,
        settings: &Settings,
        spec: JobSpec,
        _output: &Output,
        _stop: &CancellationToken,
    ) -> Result<Self, Error> {
        if spec.container.is_some() || !spec.services.is_empty() {
            return Err(no_engine());
        }
        let mut env = toolchains::environment(&settings.inherited_env);
        let steps = match kind {
            Kind::Host => Steps::Host(Arc::new(Host::new(&spec.name))),
            Kind::Sandbox => {
                env.retain(|(name, _)| !HOST_ONLY.contains(&name.as_str()));
                let sandbox = Sandbox::start(&spec.directory, &settings.hidden, &env).await;
                Steps::Sandbox(sandbox.map_err(cannot("start the sandbox"))?)
            }
            Kind::Docker(_) => return Err(no_engine()),
        };
        Ok(Self {
            directory: spec.directory,
            env,
            steps,
        })
    }
}

fn no_engine() -> Error {
    Error("this job needs containers, but the runner has no Docker engine (docker_host)".into())
}

/// Puts `base` below the variables of `command`, and refuses what no process can be given.
fn complete(mut command: Command, base: &[(String, String)]) -> Result<Command, Error> {
    let env = BTreeMap::from_iter(base.iter().cloned().chain(command.env));
    for (name, value) in &env {
        if name.is_empty() || name.contains(['=', '\0']) || value.contains('\0') {
            return Err(Error(format!(
                "the variable {name:?} has an invalid name or contains a NUL character"
            )));
        }
    }
    if (command.args.iter().chain([&command.program])).any(|it| it.contains('\0')) {
        return Err(Error("the command contains a NUL character".into()));
    }
    command.env = Vec::from_iter(env);
    Ok(command)
}

/// Makes all directories of a tree writable. Go's module cache, for one, is read-only.
fn make_removable(root: PathBuf) {
    let mut directories = vec![root];
    while let Some(directory) = directories.pop() {
        std::fs::set_permissions(&directory, std::fs::Permissions::from_mode(0o700)).ok();
        let entries = std::fs::read_dir(directory).into_iter().flatten().flatten();
        let below = entries.filter(|entry| entry.file_type().is_ok_and(|it| it.is_dir()));
        directories.extend(below.map(|entry| entry.path()));
    }
}

impl fmt::Debug for Job {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Job").field(&self.directory).finish()
    }
}

#[async_trait]
impl Executor for Job {
    fn env(&self) -> Vec<(String, String)> {
        self.env.clone()
    }

    fn job_context(&self) -> serde_json::Value {
        serde_json::json!({})
    }

    async fn run(
        &self,
        command: Command,
        output: Output,
        stop: CancellationToken,
    ) -> Result<i32, Error> {
        let command = complete(command, &self.env)?;
        match &self.steps {
            Steps::Host(host) => host.run(command, &output, &stop).await,
            Steps::Sandbox(sandbox) => sandbox.run(command, &output, &stop).await,
        }
    }

    async fn run_container(
        &self,
        _image: Image,
        _command: Command,
        _output: Output,
        _stop: CancellationToken,
    ) -> Result<i32, Error> {
        Err(no_engine())
    }

    async fn stop(&self, _output: Output) {
        match &self.steps {
            Steps::Host(host) => {
                let host = host.clone();
                tokio::task::spawn_blocking(move || host.kill()).await.ok();
            }
            Steps::Sandbox(sandbox) => sandbox.stop().await,
        }
        let directory = self.directory.clone();
        tokio::task::spawn_blocking(|| make_removable(directory))
            .await
            .ok();
    }
}
