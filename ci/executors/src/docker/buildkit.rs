//! Builds with BuildKit through `docker buildx`. The engine's HTTP API alone is not enough, since
//! BuildKit pulls images only within a client's gRPC session.

use std::hash::{BuildHasher, RandomState};
use std::io;
use std::process::{ExitStatus, Stdio};

use bollard::query_parameters::BuildImageOptions;
use rustix::process::{Pid, Signal, kill_process_group};
use tempfile::TempDir;
use tokio::io::AsyncWriteExt;
use tokio::net::unix::pipe;
use tokio::process::{Child, Command};

use super::Containers;
use crate::process::forward;
use crate::toolchains::{DEFAULT_PATH, variable};
use crate::{Error, Output, cannot};

/// The client, with an empty configuration so that a build gets none of the runner's credentials.
pub(super) struct Buildx<'a> {
    containers: &'a Containers,
    home: TempDir,
}

/// Kills the client and its plugin when a build is cancelled.
struct ProcessGroup(Child);

impl Drop for ProcessGroup {
    fn drop(&mut self) {
        if let Some(pid) = self.0.id().and_then(|it| Pid::from_raw(it.cast_signed())) {
            kill_process_group(pid, Signal::KILL).ok();
        }
    }
}

impl<'a> Buildx<'a> {
    /// Returns the client, unless the engine's API must build. Podman's builder has BuildKit's syntax;
    /// with Docker, the log says why BuildKit is not used.
    pub(super) async fn find(
        containers: &'a Containers,
        output: &Output,
    ) -> Result<Option<Self>, Error> {
        let version = containers.docker().await?.version().await;
        let components = version
            .map_err(cannot("read the engine's version"))?
            .components;
        if components
            .iter()
            .flatten()
            .any(|it| it.name.contains("Podman"))
        {
            return Ok(None);
        }
        let home = tempfile::tempdir().map_err(cannot("create a temporary directory"))?;
        let (client, settings) = (Self { containers, home }, &containers.settings);
        let cause = if settings.cpus.is_some() || settings.memory.is_some() {
            "BuildKit would ignore the runner's --cpus and --memory"
        } else if client
            .command("version")
            .output()
            .await
            .is_ok_and(|it| it.status.success())
        {
            return Ok(Some(client));
        } else {
            "the runner's machine lacks docker buildx"
        };
        let note = format!("Using Docker's legacy builder, because {cause}");
        output.send(note).await.ok();
        Ok(None)
    }

    fn command(&self, subcommand: &str) -> Command {
        let settings = &self.containers.settings;
        let host = settings.docker_host.as_deref().unwrap_or_default();
        let path = variable(&settings.inherited_env, "PATH").unwrap_or(DEFAULT_PATH);
        let mut command = Command::new("docker");
        command
            .args(["buildx", subcommand])
            .env_clear()
            .env("PATH", path)
            .env("HOME", self.home.path())
            .env("DOCKER_HOST", host.replace("http://", "tcp://"))
            // The engine fetches registries' tokens, with its own proxy and certificates.
            .env("BUILDKIT_NO_CLIENT_TOKEN", "true")
            .current_dir(self.home.path());
        command
    }

    /// Builds the image `name` from the archive `context`, with the Dockerfile and the `pull` of `options`.
    pub(super) async fn build(
        &self,
        name: &str,
        options: &BuildImageOptions,
        context: Vec<u8>,
        output: &Output,
    ) -> io::Result<ExitStatus> {
        let (writer, reader) = pipe::pipe()?;
        let writer = writer.into_blocking_fd()?;
        let labels = self.containers.labels().unwrap_or_default().into_iter();
        // Cache mounts would otherwise be shared with the builds of other repositories.
        let namespace = RandomState::new().hash_one(name);
        let child = self
            .command("build")
            .args(["--progress=plain", "--load", "--tag", name])
            .args(labels.map(|(name, value)| format!("--label={name}={value}")))
            .arg(format!("--build-arg=BUILDKIT_CACHE_MOUNT_NS={namespace}"))
            .arg(format!("--file=./{}", options.dockerfile))
            .args(options.pull.is_some().then_some("--pull"))
            .arg("-")
            .process_group(0)
            .stdin(Stdio::piped())
            .stdout(writer.try_clone()?)
            .stderr(writer)
            .spawn()?;
        let mut group = ProcessGroup(child);
        let exit = async {
            if let Some(mut input) = group.0.stdin.take() {
                // A client that stops reading reports the cause itself.
                input.write_all(&context).await.ok();
            }
            group.0.wait().await
        };
        forward(reader, output, exit).await
    }
}
