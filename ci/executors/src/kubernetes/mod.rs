//! The autoscaler: one Kubernetes Job with an ephemeral runner for each queued job.
//!
//! It stores nothing. A Job is named after its queued job, so that creating it twice is harmless.

mod manifest;
mod stuck;

use std::path::PathBuf;
use std::time::Duration;

use reqwest::{Certificate, Client, Method, RequestBuilder, StatusCode, Url};
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use self::stuck::PendingJobs;
use crate::{Error, cannot};

/// The label of Jobs and Pods whose value is [`Config::name`].
const LABEL: &str = "devflow-autoscaler";

/// The annotation of a Job with a hash of the settings that it was made from.
const REVISION: &str = "devflow-revision";

const TIMEOUT: Duration = Duration::from_secs(30);
const MAX_RESPONSE_BYTES: usize = 32 << 20;
const PAGE_SIZE: &str = "200";

/// The longest name that leaves room for a job's id in a label's 63 characters.
const MAX_NAME: usize = 40;

/// The settings of an autoscaler.
#[derive(Clone)]
pub struct Config {
    /// The forge's URL, for the autoscaler and for its Pods.
    pub url: String,
    /// The registration token, which also decides whose queued jobs are seen.
    pub token: String,
    /// The runners' labels, each as `NAME` or `NAME:EXECUTOR`.
    pub labels: Vec<String>,
    /// The URL of the Kubernetes API.
    pub api: String,
    /// The file with the API's bearer token. It is read for each request, since tokens rotate.
    pub token_file: PathBuf,
    /// The PEM file with the API's certificate authority; without it, the system's are trusted.
    pub ca_file: Option<PathBuf>,
    /// The namespace of the Jobs.
    pub namespace: String,
    /// The start of the Jobs' names. Autoscalers with different labels need different names.
    pub name: String,
    /// The runners' image, with `devflow` in its `PATH`.
    pub image: String,
    /// The Secret whose key `token` holds the registration token.
    pub secret: String,
    /// A JSON file with a Pod's `metadata` and `spec`.
    pub pod_template: Option<PathBuf>,
    /// The most Jobs that are unfinished at a time.
    pub max_jobs: usize,
    /// The time after which a Job whose Pod has not started is deleted.
    pub start_timeout: Duration,
    /// The pause between two polls of the queue.
    pub poll_interval: Duration,
}

/// Runs until `shutdown`, and leaves its Jobs running. Only invalid settings are an error: failed
/// requests are logged and repeated.
#[boxed::future]
pub async fn run(config: Config, shutdown: CancellationToken) -> Result<(), Error> {
    let mut autoscaler = Autoscaler::new(config)?;
    let poll = async {
        loop {
            if let Err(error) = autoscaler.reconcile().await {
                tracing::warn!(%error, "autoscaling failed, retrying");
            }
            tokio::time::sleep(autoscaler.config.poll_interval).await;
        }
    };
    shutdown.run_until_cancelled(Box::pin(poll)).await;
    Ok(())
}

struct Autoscaler {
    config: Config,
    forge: Client,
    queue: Url,
    cluster: Client,
    jobs: Url,
    /// The Job, without its name.
    manifest: Value,
    pods: Url,
    pending: PendingJobs,
    /// Whether some Jobs may be unfinished.
    has_active: bool,
    /// Whether the last search for stuck Jobs failed, which is logged once.
    has_failed_check: bool,
}

impl Autoscaler {
    fn new(config: Config) -> Result<Self, Error> {
        for (name, limit) in [(&config.name, MAX_NAME), (&config.namespace, 63)] {
            let is_valid = |it: char| it.is_ascii_lowercase() || it.is_ascii_digit() || it == '-';
            if !(1..=limit).contains(&name.len())
                || !name.chars().all(is_valid)
                || name.trim_matches('-') != name
            {
                return Err(Error(format!(
                    "{name:?} is not a Kubernetes name of at most {limit} lower-case letters, digits and hyphens"
                )));
            }
        }
        if config.max_jobs == 0
            || config.labels.is_empty()
            || config.image.is_empty()
            || config.secret.is_empty()
        {
            return Err(Error(
                "the autoscaler needs labels, an image, a Secret and a maximum above 0".into(),
            ));
        }
        if config.start_timeout.is_zero() {
            return Err(Error("the start timeout must be above 0".into()));
        }
        let url = |base: &str, path: &str| {
            let url = Url::parse(&format!("{}/{path}", base.trim_end_matches('/'))).ok();
            (url.filter(|it| ["http", "https"].contains(&it.scheme())))
                .ok_or_else(|| Error(format!("{base:?} is not an HTTP or HTTPS URL")))
        };
        let mut queue = url(&config.url, "api/actions/queue")?;
        let names = Vec::from_iter(config.labels.iter().filter_map(|it| it.split(':').next()));
        queue
            .query_pairs_mut()
            .append_pair("labels", &names.join(","));
        read(&config.token_file)?;
        Ok(Self {
            forge: client(None)?,
            queue,
            cluster: client(config.ca_file.as_deref())?,
            jobs: url(
                &config.api,
                &format!("apis/batch/v1/namespaces/{}/jobs", config.namespace),
            )?,
            manifest: manifest::job(&config)?,
            pods: url(
                &config.api,
                &format!("api/v1/namespaces/{}/pods", config.namespace),
            )?,
            pending: PendingJobs::default(),
            has_active: true,
            has_failed_check: false,
            config,
        })
    }

    async fn reconcile(&mut self) -> Result<(), Error> {
        let request = self
            .forge
            .get(self.queue.clone())
            .bearer_auth(&self.config.token);
        let queue = send(request, &[])
            .await
            .map_err(cannot("read the forge's queue"))?;
        let queue = queue["jobs"]
            .as_array()
            .ok_or_else(|| Error("the forge sent no list of jobs".into()))?;
        if queue.is_empty() && !self.has_active {
            return Ok(());
        }
        let jobs = self.list(&self.jobs).await;
        let jobs = jobs.map_err(cannot("list the Kubernetes Jobs"))?;
        let unfinished = Vec::from_iter(jobs.iter().filter(|it| !is_finished(it)));
        let checked = self.delete_stuck(&unfinished).await;
        if !std::mem::replace(&mut self.has_failed_check, checked.is_err())
            && let Err(error) = checked
        {
            tracing::warn!(%error, "stuck Kubernetes Jobs are not removed");
        }
        let mut active = unfinished.len();
        self.has_active = active > 0 || !queue.is_empty();
        for id in queue.iter().filter_map(|job| job["id"].as_u64()) {
            let name = format!("{}-{id}", self.config.name);
            if active >= self.config.max_jobs {
                break;
            }
            match jobs.iter().find(|it| it["metadata"]["name"] == name) {
                Some(job) if is_finished(job) => self.delete(job).await?,
                Some(_) => continue,
                None => {}
            }
            let created = self.create(&name).await;
            created.map_err(cannot(format!("create the Kubernetes Job {name}")))?;
            active += 1;
        }
        Ok(())
    }

    /// Deletes the Jobs that do not start. The next poll replaces those that are still needed.
    async fn delete_stuck(&mut self, jobs: &[&Value]) -> Result<(), Error> {
        let pods = self.list(&self.pods).await;
        let pods = pods.map_err(cannot("list the Pods"))?;
        let revision = &self.manifest["metadata"]["annotations"][REVISION];
        let is_outdated = |job: &Value| job["metadata"]["annotations"][REVISION] != *revision;
        let timeout = self.config.start_timeout;
        for (job, cause) in self.pending.find_stuck(jobs, &pods, timeout, is_outdated) {
            self.delete(job).await?;
            let job = job["metadata"]["name"].as_str();
            tracing::error!(job, cause, "deleted a Kubernetes Job that did not start");
        }
        Ok(())
    }

    /// Returns this autoscaler's Jobs or Pods.
    async fn list(&self, collection: &Url) -> Result<Vec<Value>, Error> {
        let (mut objects, mut next) = (Vec::new(), String::new());
        let selector = format!("{LABEL}={}", self.config.name);
        loop {
            let mut url = collection.clone();
            let query = [
                ("labelSelector", &*selector),
                ("limit", PAGE_SIZE),
                ("continue", &*next),
            ];
            url.query_pairs_mut().extend_pairs(query);
            let page = send(self.request(Method::GET, url)?, &[]).await?;
            objects.extend(items(&page["items"]).cloned());
            next = page["metadata"]["continue"]
                .as_str()
                .unwrap_or_default()
                .to_owned();
            if next.is_empty() {
                return Ok(objects);
            }
        }
    }

    /// Deletes a Job with its Pods, unless another has taken its name.
    async fn delete(&self, job: &Value) -> Result<(), Error> {
        let name = job["metadata"]["name"].as_str().unwrap_or_default();
        let mut url = self.jobs.clone();
        url.set_path(&format!("{}/{name}", self.jobs.path()));
        let uid = &job["metadata"]["uid"];
        let body = json!({"propagationPolicy": "Background", "preconditions": {"uid": uid}});
        let request = self.request(Method::DELETE, url)?.body(body.to_string());
        let sent = send(request, &[StatusCode::NOT_FOUND, StatusCode::CONFLICT]).await;
        sent.map(drop)
            .map_err(cannot(format!("delete the Kubernetes Job {name}")))
    }

    async fn create(&self, name: &str) -> Result<(), Error> {
        let mut url = self.jobs.clone();
        let mut job = self.manifest.clone();
        job["metadata"]["name"] = name.into();
        url.set_query(Some("fieldValidation=Strict"));
        send(
            self.request(Method::POST, url)?.body(job.to_string()),
            &[StatusCode::CONFLICT],
        )
        .await?;
        tracing::info!(job = name, "created a Kubernetes Job");
        Ok(())
    }

    fn request(&self, method: Method, url: Url) -> Result<RequestBuilder, Error> {
        let token = read(&self.config.token_file)?;
        let request = self.cluster.request(method, url).bearer_auth(token.trim());
        Ok(request.header("content-type", "application/json"))
    }
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn is_finished(job: &Value) -> bool {
    items(&job["status"]["conditions"])
        .any(|it| it["status"] == "True" && (it["type"] == "Complete" || it["type"] == "Failed"))
}

/// Reads a text file without its byte order mark.
fn read(path: &std::path::Path) -> Result<String, Error> {
    let text = std::fs::read_to_string(path).map_err(cannot(format!("read {}", path.display())))?;
    Ok(text.trim_start_matches('\u{feff}').to_owned())
}

fn client(ca_file: Option<&std::path::Path>) -> Result<Client, Error> {
    tls_provider::install();
    let builder = || {
        Client::builder()
            .no_proxy()
            .timeout(TIMEOUT)
            .redirect(reqwest::redirect::Policy::none())
    };
    let client = match ca_file {
        Some(path) => {
            let roots = Certificate::from_pem_bundle(read(path)?.as_bytes()).ok();
            let roots = (roots.filter(|it| !it.is_empty()))
                .ok_or_else(|| Error(format!("{} holds no PEM certificate", path.display())))?;
            builder().tls_certs_only(roots).build()
        }
        // A system without certificate authorities can still call plain HTTP.
        None => builder()
            .build()
            .or_else(|_| builder().tls_certs_only([]).build()),
    };
    client.map_err(cannot("create an HTTP client"))
}

/// Returns the JSON of a response whose status is a success or one of `accepted`.
async fn send(request: RequestBuilder, accepted: &[StatusCode]) -> Result<Value, Error> {
    let failed = |error: reqwest::Error| {
        let first: &dyn std::error::Error = &error;
        let causes = std::iter::successors(Some(first), |it| it.source());
        Error(Vec::from_iter(causes.map(ToString::to_string)).join(": "))
    };
    let (mut response, mut body) = (request.send().await.map_err(failed)?, Vec::new());
    while let Some(chunk) = response.chunk().await.map_err(failed)? {
        body.extend_from_slice(&chunk);
        if body.len() > MAX_RESPONSE_BYTES {
            return Err(Error(format!(
                "the response exceeds {MAX_RESPONSE_BYTES} bytes"
            )));
        }
    }
    let (status, body) = (response.status(), serde_json::from_slice::<Value>(&body));
    if status.is_success() || accepted.contains(&status) {
        return body.map_err(cannot("parse the response"));
    }
    let body = body.unwrap_or_default();
    Err(Error(format!(
        "{status} {}",
        body["message"].as_str().unwrap_or_default()
    )))
}
