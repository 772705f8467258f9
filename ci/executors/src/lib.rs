//! The places in which a runner runs a job's processes: the host, a bubblewrap sandbox or containers.
//!
//! A job has one directory, whose parts a sandbox or a container sees as [`Mount`]s.

mod docker;
mod host;
mod image_os;
mod job;
pub mod kubernetes;
mod mount;
mod process;
mod sandbox;
mod toolchains;

use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;
use std::sync::Arc;

use async_trait::async_trait;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

pub use crate::docker::remove_leftovers;
pub use crate::job::make_removable;
pub use crate::mount::Mount;
pub use crate::process::MAX_LINE_BYTES;
pub use crate::sandbox::Confinement;

/// The executor of a runner's label: `host`, `sandbox`, `docker://IMAGE` or `dind://IMAGE`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Processes of the runner's own user, without isolation.
    Host,
    /// Bubblewrap with the host's programs.
    Sandbox,
    /// A container of this image, unless the job names another.
    Docker(String),
    /// Like [`Self::Docker`], with a Docker engine of the job's own.
    DockerInDocker(String),
}

impl Kind {
    /// Returns the image, if steps run in a container.
    pub fn image(&self) -> Option<&str> {
        match self {
            Self::Host | Self::Sandbox => None,
            Self::Docker(image) | Self::DockerInDocker(image) => Some(image),
        }
    }
}

impl FromStr for Kind {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        match (text, text.split_once("://")) {
            ("host", _) => Ok(Self::Host),
            ("sandbox", _) => Ok(Self::Sandbox),
            (_, Some(("dind", image))) => {
                check_image(image).map(|()| Self::DockerInDocker(image.to_owned()))
            }
            (_, Some(("docker", image))) => {
                check_image(image).map(|()| Self::Docker(image.to_owned()))
            }
            _ => Err(Error(format!(
                "{text:?} is not an executor; use host, sandbox or docker://IMAGE, or dind://IMAGE to build images"
            ))),
        }
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Host => f.write_str("host"),
            Self::Sandbox => f.write_str("sandbox"),
            Self::Docker(image) => write!(f, "docker://{image}"),
            Self::DockerInDocker(image) => write!(f, "dind://{image}"),
        }
    }
}

/// Refuses names that could change the path of a request to the Docker API.
fn check_image(image: &str) -> Result<(), Error> {
    let is_part = |part: &str| {
        part.starts_with(|it: char| it.is_ascii_alphanumeric())
            && (part.chars()).all(|it| it.is_ascii_alphanumeric() || "._-:@".contains(it))
    };
    if image.split('/').all(is_part) {
        return Ok(());
    }
    Err(Error(format!(
        "{image:?} is not the name of an image, such as node:24 or registry.example.com/team/app:1"
    )))
}

/// How a sandbox gets the host's programs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SandboxSystem {
    /// Through an overlay, in which a job can add files, and replace those of the runner's user.
    #[default]
    Overlay,
    /// Through an overlay of a copy that the runner keeps, in which a job can replace every file.
    Copy,
    /// Read-only.
    ReadOnly,
}

/// The operator's settings for all jobs. The default has no Docker engine.
#[derive(Clone, Debug, Default)]
pub struct Settings {
    /// The address of the Docker API, such as `unix:///var/run/docker.sock`.
    pub docker_host: Option<String>,
    /// A registry that the engine of a `dind://` job may call without TLS.
    pub insecure_registry: Option<String>,
    /// Where files of images are kept. Without it, a job's mounts hide them.
    pub image_cache: Option<PathBuf>,
    /// The CPUs of each container.
    pub cpus: Option<f64>,
    /// The memory of each container, in bytes.
    pub memory: Option<u64>,
    /// The memory of each sandbox, in bytes; 0 for no limit. `None` is seven eighths of the machine's.
    pub sandbox_memory: Option<u64>,
    /// The processes and threads of each sandbox; 0 for no limit.
    pub sandbox_processes: u64,
    /// Directories that a sandbox must not see, such as the runner's and the server's data.
    pub hidden: Vec<PathBuf>,
    /// How sandboxes get the host's programs.
    pub sandbox_system: SandboxSystem,
    /// Where sandboxes keep their copies of system files. Without it, their system is read-only.
    pub sandbox_cache: Option<PathBuf>,
    /// The variables of the runner's process that host and sandbox jobs inherit, such as `PATH`.
    pub inherited_env: Vec<(String, String)>,
}

/// The evaluated `container` of a job, or one of its `services`.
#[derive(Clone, Debug, Default)]
pub struct Container {
    /// `image`.
    pub image: String,
    /// The user name and password of `credentials`.
    pub credentials: Option<(String, String)>,
    /// `env`.
    pub env: Vec<(String, String)>,
    /// `ports`.
    pub ports: Vec<String>,
    /// `volumes`.
    pub volumes: Vec<String>,
    /// `options`, as for `docker create`. One that is not supported is an error.
    pub options: String,
    /// `entrypoint` of a service.
    pub entrypoint: Option<String>,
    /// `command` of a service.
    pub command: Option<String>,
}

/// The needs of one job.
#[derive(Clone, Debug, Default)]
pub struct JobSpec {
    /// A name that is unique among all runners of a machine, for containers and networks.
    pub name: String,
    /// The job's directory, which exists and holds its workspace, home, actions and temporary files.
    pub directory: PathBuf,
    /// The parts of that directory that the job sees. Without any, it sees the whole at its own path.
    pub mounts: Vec<Mount>,
    /// The workspace, as the job sees it.
    pub workspace: PathBuf,
    /// The job's own home directory, as the job sees it.
    pub home: PathBuf,
    /// `container`.
    pub container: Option<Container>,
    /// `services`, by name.
    pub services: Vec<(String, Container)>,
}

/// A process to run.
#[derive(Clone, Debug, Default)]
pub struct Command {
    /// The program, looked up in the `PATH` of `env`. In a container action it is the entry point,
    /// and empty for the image's own.
    pub program: String,
    /// Its arguments.
    pub args: Vec<String>,
    /// Variables that are added to [`Executor::env`].
    pub env: Vec<(String, String)>,
    /// Its working directory.
    pub directory: PathBuf,
}

/// The image of a container action.
#[derive(Clone, Debug)]
pub enum Image {
    /// An image that is pulled unless it is present.
    Named(String),
    /// The host's path of a Dockerfile, whose directory is the build context.
    Dockerfile(PathBuf),
}

/// The receiver of a process's output: lines without their endings, from both streams. A very long
/// line arrives in parts.
pub type Output = mpsc::Sender<String>;

/// A failure to prepare a job or to start a process. The message is for the job's log.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct Error(pub String);

/// Returns a function that turns a cause into the error "cannot ACTION: CAUSE".
fn cannot<E: fmt::Display>(action: impl fmt::Display) -> impl FnOnce(E) -> Error {
    move |cause| Error(format!("cannot {action}: {cause}"))
}

/// The environment of one running job.
#[async_trait]
pub trait Executor: fmt::Debug + Send + Sync {
    /// Returns the variables that every process starts with, including `PATH`.
    fn env(&self) -> Vec<(String, String)>;

    /// Returns `container` and `services` of the `job` context, as a JSON object.
    fn job_context(&self) -> serde_json::Value;

    /// Runs a process to its end and returns its exit code. `stop` interrupts it, and kills it and its
    /// children after a grace period. Processes that it leaves in the background live until
    /// [`Self::stop`] and do not delay the return. A missing program is an error on the host, and
    /// may be exit code 126 or 127 elsewhere.
    async fn run(
        &self,
        command: Command,
        output: Output,
        stop: CancellationToken,
    ) -> Result<i32, Error>;

    /// Like [`Self::run`], in a new container on the job's network with the job's directory. The
    /// image's variables take the place of [`Self::env`].
    async fn run_container(
        &self,
        image: Image,
        command: Command,
        output: Output,
        stop: CancellationToken,
    ) -> Result<i32, Error>;

    /// Lets the runner read and change the files that the job's containers have written.
    async fn reclaim_files(&self);

    /// Ends all processes, removes all containers, and makes the job's directory removable.
    async fn stop(&self, output: Output);
}

/// Prepares the environment of a job, with its services healthy. A failure leaves nothing behind.
#[boxed::future]
pub async fn start(
    kind: &Kind,
    settings: &Settings,
    job: JobSpec,
    output: Output,
    stop: CancellationToken,
) -> Result<Arc<dyn Executor>, Error> {
    let job = Box::pin(job::Job::start(kind, settings, job, &output, &stop)).await?;
    Ok(Arc::new(job))
}
