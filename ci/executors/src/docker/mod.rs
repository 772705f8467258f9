//! The containers of a job: its own, its services and its container actions, on one network.

mod buildkit;
mod cleanup;
mod engine;
mod exec;
mod image_files;
mod images;
mod mounts;
mod options;
mod ownership;
mod ports;
mod services;

use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

use bollard::models::{
    ContainerInspectResponse, EndpointSettings, Mount, MountType, NetworkCreateRequest,
    NetworkingConfig, VolumeCreateRequest,
};
use bollard::query_parameters::CreateContainerOptions;
use bollard::{API_DEFAULT_VERSION, Docker};
use serde_json::{Value, json};
use tokio::sync::{Mutex, OnceCell};
use tokio_util::sync::CancellationToken;

pub use self::cleanup::remove_leftovers;
use self::options::Request;
use self::ownership::Owner;
use crate::{Container, Error, JobSpec, Kind, Output, Settings, cannot};

/// The labels of everything that is created in the engine: the job's name and its directory.
const JOB_LABEL: &str = "devflow.job";
const DIRECTORY_LABEL: &str = "devflow.directory";

/// The seconds that the engine may take to begin a response.
const TIMEOUT: u64 = 600;

const MAX_SERVICES: usize = 20;

async fn connect(settings: &Settings) -> Result<Docker, Error> {
    let Some(host) = settings.docker_host.as_deref() else {
        return Err(Error(
            "this job needs containers, but the runner has no Docker engine (docker_host)".into(),
        ));
    };
    let docker = match host.split_once("://") {
        Some(("unix", _)) => Docker::connect_with_unix(host, TIMEOUT, API_DEFAULT_VERSION),
        Some(("tcp" | "http", _)) => Docker::connect_with_http(host, TIMEOUT, API_DEFAULT_VERSION),
        _ => {
            return Err(Error(format!(
                "docker_host {host:?} must start with unix:// or tcp://"
            )));
        }
    };
    let connected = async { docker?.negotiate_version().await };
    connected
        .await
        .map_err(cannot(format!("connect to the Docker engine at {host}")))
}

/// Returns a mount of a directory of the host.
fn bind(source: &Path, target: &Path) -> Mount {
    Mount {
        typ: Some(MountType::BIND),
        source: Some(source.to_string_lossy().into()),
        target: Some(target.to_string_lossy().into()),
        ..Mount::default()
    }
}

/// The job's own container.
pub(crate) struct JobContainer {
    pub(crate) id: String,
    pub(crate) env: Vec<(String, String)>,
}

/// A job's use of the Docker engine, which begins with its first container.
pub(crate) struct Containers {
    settings: Settings,
    /// The name of the job and of its network.
    name: String,
    directory: PathBuf,
    mounts: Vec<crate::Mount>,
    workspace: PathBuf,
    /// The source of `/github`.
    links: Option<tempfile::TempDir>,
    owner: Mutex<Owner>,
    /// The image of the job's own engine, if its label has one.
    engine_image: Option<String>,
    /// The image of the job's label, which the operator gives to every job.
    label_image: Option<String>,
    /// The images that the job's container and services have pulled with credentials.
    pulled: Mutex<HashSet<String>>,
    docker: OnceCell<Docker>,
    /// `container` and `services` of the `job` context.
    pub(crate) context: Value,
    counter: AtomicU64,
}

impl Containers {
    pub(crate) fn new(kind: &Kind, settings: &Settings, job: &JobSpec) -> Self {
        // An overlay that a sandbox has mounted cannot be mounted again.
        let mut mounts = job.mounts.clone();
        mounts.retain(|it| job.container.is_some() || it.layers.is_empty());
        Self {
            settings: settings.clone(),
            name: job.name.clone(),
            directory: job.directory.clone(),
            mounts,
            workspace: job.workspace.clone(),
            links: None,
            owner: Mutex::new(Owner::Fixed),
            engine_image: match kind {
                Kind::DockerInDocker(image) => Some(image.clone()),
                _ => None,
            },
            label_image: kind.image().map(str::to_owned),
            pulled: Mutex::default(),
            docker: OnceCell::new(),
            context: json!({}),
            counter: AtomicU64::new(0),
        }
    }

    /// Starts the services and the job's own container, and waits until the services are healthy.
    pub(crate) async fn start(
        &mut self,
        job: &JobSpec,
        output: &Output,
        stop: &CancellationToken,
    ) -> Result<Option<JobContainer>, Error> {
        if job.services.len() > MAX_SERVICES {
            return Err(Error(format!(
                "a job can have at most {MAX_SERVICES} services"
            )));
        }
        let request = |container: &Container| {
            let mut request = Request::new(container, &self.name, &self.settings)?;
            // Steps in a container reach services by name, so fixed ports could only clash.
            let ports = request
                .host
                .port_bindings
                .iter_mut()
                .flat_map(HashMap::values_mut);
            for binding in ports
                .flatten()
                .flatten()
                .filter(|_| job.container.is_some())
            {
                binding.host_port = Some(String::new());
            }
            Ok::<_, Error>(request)
        };
        let own = job.container.as_ref().map(request).transpose()?;
        let mut requests = Vec::new();
        for (name, service) in &job.services {
            requests.push(request(service).map_err(cannot(format!("start the service {name}")))?);
        }
        if self.settings.docker_host.is_some() {
            self.create_links(job).map_err(cannot("create /github"))?;
        }
        let mut services = Vec::new();
        for ((name, service), request) in job.services.iter().zip(requests) {
            self.pull(service, output, stop).await?;
            let started = Box::pin(self.start_service(name, request, output)).await;
            services.push((
                name,
                started.map_err(cannot(format!("start the service {name}")))?,
            ));
        }
        let mut started = None;
        if let Some((container, request)) = job.container.as_ref().zip(own) {
            self.pull(container, output, stop).await?;
            let os_release = until(stop, self.add_image_files(&container.image, output)).await?;
            let mut own = Box::pin(self.start_own(request, output)).await?;
            crate::image_os::add(&mut own.env, &os_release);
            let registry = self.settings.insecure_registry.as_deref();
            Box::pin(self.start_engine(&own.id, registry, output, stop)).await?;
            until(stop, self.forward_ports(job, &own)).await?;
            started = Some(own);
        }
        let checks = services
            .iter()
            .map(|(name, id)| self.await_service(name, id, output));
        until(stop, futures_util::future::try_join_all(checks)).await?;
        Ok(started)
    }

    async fn start_own(
        &mut self,
        mut request: Request,
        output: &Output,
    ) -> Result<JobContainer, Error> {
        let idle = ["tail", "-f", "/dev/null"].map(String::from).to_vec();
        if request.body.entrypoint.replace(idle).is_some() {
            request
                .notes
                .push("--entrypoint has no effect on a job's container".into());
        }
        self.share_engine(&mut request);
        let mut launched = Box::pin(self.launch_own(request.clone(), output)).await;
        // Rootless engines and some file systems have no overlays.
        if let Err(error) = &launched
            && self.mounts.iter().any(|it| !it.layers.is_empty())
        {
            let note = format!("Trying again with a copy of the tool cache: {error}");
            output.send(note).await.ok();
            self.copy_layers().await?;
            launched = Box::pin(self.launch_own(request, output)).await;
        }
        let id = launched?;
        let config = self.inspect(&id).await?.config.unwrap_or_default();
        self.context["container"] = json!({"id": id, "network": self.name});
        *self.owner.get_mut() = Owner::initial(&config.user.unwrap_or_default());
        let env = config.env.unwrap_or_default();
        // Podman reports an empty HOME for an image that has none.
        let env = env
            .iter()
            .filter(|it| *it != "HOME=")
            .filter_map(|it| it.split_once('='));
        let mut env = Vec::from_iter(env.map(|(name, value)| (name.into(), value.into())));
        if crate::toolchains::variable(&env, "PATH").is_none() {
            env.push(("PATH".into(), crate::toolchains::DEFAULT_PATH.into()));
        }
        Ok(JobContainer { id, env })
    }

    /// Starts a container with the job's directories, and returns its id.
    async fn launch_own(&self, mut request: Request, output: &Output) -> Result<String, Error> {
        self.create_overlays().await?;
        self.mount_directories(&mut request);
        let id = Box::pin(self.create(request, output)).await?;
        let started = self.docker().await?.start_container(&id, None).await;
        started.map_err(cannot("start a container"))?;
        Ok(id)
    }

    /// Returns the engine, in which the job's network exists.
    async fn docker(&self) -> Result<&Docker, Error> {
        let init = || async {
            let docker = connect(&self.settings).await?;
            let network = NetworkCreateRequest {
                name: self.name.clone(),
                labels: self.labels(),
                ..NetworkCreateRequest::default()
            };
            docker
                .create_network(network)
                .await
                .map_err(cannot("create the job's network"))?;
            Ok(docker)
        };
        Box::pin(self.docker.get_or_try_init(init)).await
    }

    fn labels(&self) -> Option<HashMap<String, String>> {
        Some(HashMap::from([
            (JOB_LABEL.into(), self.name.clone()),
            (
                DIRECTORY_LABEL.into(),
                self.directory.to_string_lossy().into(),
            ),
        ]))
    }

    fn next_number(&self) -> u64 {
        self.counter.fetch_add(1, Ordering::Relaxed)
    }

    /// Creates a container and its named volumes, and returns its id.
    async fn create(&self, request: Request, output: &Output) -> Result<String, Error> {
        let Request {
            mut body,
            mut host,
            aliases,
            notes,
        } = request;
        let docker = self.docker().await?;
        for note in notes {
            output.send(note).await.ok();
        }
        // Overlays, which alone have options, exist already.
        let mounts = host
            .mounts
            .iter()
            .flatten()
            .filter(|it| it.volume_options.is_none());
        for mount in mounts.filter(|it| it.typ == Some(MountType::VOLUME) && it.source.is_some()) {
            let volume = VolumeCreateRequest {
                name: mount.source.clone(),
                labels: self.labels(),
                ..VolumeCreateRequest::default()
            };
            docker
                .create_volume(volume)
                .await
                .map_err(cannot("create a volume"))?;
        }
        if host.network_mode.is_none() {
            host.network_mode = Some(self.name.clone());
            let endpoint = EndpointSettings {
                aliases: Some(aliases),
                ..EndpointSettings::default()
            };
            body.networking_config = Some(NetworkingConfig {
                endpoints_config: Some(HashMap::from([(self.name.clone(), endpoint)])),
            });
        }
        // Podman waits 10 s for the stop signal to work, even when a removal is forced.
        body.stop_signal = Some("SIGKILL".into());
        (body.labels, body.host_config) = (self.labels(), Some(host));
        let options = CreateContainerOptions {
            name: Some(format!("{}_{}", self.name, self.next_number())),
            ..CreateContainerOptions::default()
        };
        let created = docker.create_container(Some(options), body).await;
        Ok(created.map_err(cannot("create a container"))?.id)
    }

    async fn launch(&self, id: &str) -> Result<ContainerInspectResponse, Error> {
        let started = self.docker().await?.start_container(id, None).await;
        started.map_err(cannot("start a container"))?;
        self.inspect(id).await
    }

    async fn inspect(&self, id: &str) -> Result<ContainerInspectResponse, Error> {
        let details = self.docker().await?.inspect_container(id, None).await;
        details.map_err(cannot("inspect a container"))
    }

    /// Removes all that the job created in the engine.
    pub(crate) async fn remove(&self, output: &Output) {
        if let Some(docker) = self.docker.get()
            && let Err(error) = Box::pin(cleanup::remove(docker, |job| job == self.name)).await
        {
            tracing::warn!(job = self.name, %error, "cannot remove a job's containers");
            output.send(error.0).await.ok();
        }
    }
}

/// Runs `work` unless the job is stopped first.
async fn until<T>(
    stop: &CancellationToken,
    work: impl Future<Output = Result<T, Error>>,
) -> Result<T, Error> {
    let result = stop.run_until_cancelled(Box::pin(work)).await;
    result.unwrap_or_else(|| Err(Error("the job was stopped".into())))
}
