//! A frontend with the registry's modules, two users, and a client for each.

use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use domain::User;
use platform_blobs::Blobs;
use platform_db::{Db, sql};
use platform_outbound::{HttpClient, OutboundConfig};
use platform_testkit::{Request, Response, TestForge, manual_clock};
use registry_core::{Config, Registry, RegistryModule};
use registry_oci::OciModule;
use registry_upstream::{UpstreamModule, Upstreams};
use runtime::ManualClock;
use serde_json::{Value, json};
use storage_node_api::DedupDomain;

use crate::registry_oci::image::{Image, sha256};
use crate::registry_oci::storage::TestStorage;

pub(crate) const HOUR: Duration = Duration::from_secs(3600);
pub(crate) const OCTETS: &str = "application/octet-stream";
pub(crate) const MAX_FILE_BYTES: usize = 3 << 20;

/// The deduplication domain of bob's content.
pub(crate) const BOBS_DOMAIN: DedupDomain = DedupDomain(7);

pub(crate) struct Harness {
    blobs: Blobs,
    pub(crate) forge: TestForge,
    pub(crate) upstreams: Arc<Upstreams>,
    pub(crate) storage: Arc<TestStorage>,
    pub(crate) clock: ManualClock,
    pub(crate) alice_account: User,
    pub(crate) alice: Client,
    pub(crate) bob: Client,
    pub(crate) anonymous: Client,
}

impl Harness {
    pub(crate) async fn start() -> Self {
        Self::start_at(None).await
    }

    pub(crate) async fn start_at(public_url: Option<&str>) -> Self {
        let (runtime, clock) = manual_clock();
        let storage = Arc::new(TestStorage::new(runtime.clone()));
        let builder = TestForge::builder()
            .runtime(runtime.clone())
            .storage(storage.clone());
        let first = Arc::new(OnceLock::new());
        let slot = Arc::clone(&first);
        let builder = builder.modules(move |state| {
            let config = Config {
                max_file_bytes: MAX_FILE_BYTES as u64,
                ..Config::default()
            };
            let registry = Registry::new(state, config);
            let outbound = OutboundConfig {
                // A busy machine must not make an upstream look as if it were down.
                timeout: Duration::from_secs(120),
                allow: "127.0.0.1/32".parse().unwrap(),
                ..OutboundConfig::default()
            };
            let upstreams = Upstreams::new(&registry, HttpClient::new(&outbound).unwrap());
            slot.get_or_init(|| Arc::clone(&upstreams));
            vec![
                Box::new(RegistryModule::new(&registry)),
                Box::new(UpstreamModule::new(&upstreams)),
                Box::new(OciModule::new(state, &upstreams)),
            ]
        });
        let forge = builder
            .start_with(|config| {
                config.domains = [("bob".to_owned(), BOBS_DOMAIN.0)].into();
                config.public_url = public_url.map(str::to_owned);
            })
            .await;
        let (alice, bob) = (forge.user("alice").await, forge.user("bob").await);
        let anonymous = Client {
            address: forge.address,
            bearer: None,
        };
        let db = Db::new(Arc::clone(&forge.storage), runtime);
        Self {
            blobs: Blobs::new(
                db,
                platform_blobs::Config::default(),
                platform_blobs::Metrics::default(),
            ),
            alice: anonymous.with_token(&forge.token(&alice, &["all"]).await),
            bob: anonymous.with_token(&forge.token(&bob, &["all"]).await),
            anonymous,
            alice_account: alice,
            upstreams: Arc::clone(first.get().unwrap()),
            forge,
            storage,
            clock,
        }
    }

    /// Advances the clock, runs the jobs that are due, and collects what they released.
    pub(crate) async fn pass(&self, time: Duration) {
        // A job that is still running would time out when the clock jumps.
        self.forge.run_jobs().await;
        for step in [time, HOUR] {
            self.clock.advance(step);
            self.forge.run_jobs().await;
            self.blobs.collect().await.unwrap();
        }
    }

    pub(crate) async fn count(&self, rows: &str) -> u64 {
        let query = sql!(format!("SELECT count(*) FROM {rows}"));
        self.forge.forge.db.fetch_one(query).await.unwrap()
    }

    pub(crate) async fn assert_nothing_stored(&self) {
        for table in [
            "registry_packages",
            "registry_versions",
            "registry_blobs",
            "blob_references",
            "blobs",
        ] {
            assert_eq!(self.count(table).await, 0, "{table}");
        }
    }
}

#[derive(Clone)]
pub(crate) struct Client {
    pub(crate) address: SocketAddr,
    pub(crate) bearer: Option<String>,
}

impl Client {
    pub(crate) fn with_token(&self, token: &str) -> Self {
        Self {
            address: self.address,
            bearer: Some(token.to_owned()),
        }
    }

    pub(crate) fn at(&self, address: SocketAddr) -> Self {
        Self {
            address,
            ..self.clone()
        }
    }

    pub(crate) async fn send(&self, mut request: Request) -> Response {
        if let Some(token) = &self.bearer {
            request = request.header("Authorization", &format!("Bearer {token}"));
        }
        request.send(self.address).await
    }

    pub(crate) async fn call(&self, method: &str, path: &str) -> Response {
        self.send(Request::new(method, path)).await
    }

    pub(crate) async fn get(&self, path: &str) -> Response {
        self.call("GET", path).await
    }

    /// Exchanges this client's credentials for a registry token.
    pub(crate) async fn login(&self, query: &str) -> Self {
        let issued = self.get(&format!("/v2/token?{query}")).await.ok(200).json();
        self.with_token(issued["token"].as_str().unwrap())
    }

    /// Opens an upload session and returns its location.
    pub(crate) async fn start_upload(&self, name: &str) -> String {
        let response = self
            .call("POST", &format!("/v2/{name}/blobs/uploads/"))
            .await
            .ok(202);
        response.header("location").unwrap().to_owned()
    }

    pub(crate) async fn patch(&self, location: &str, range: &str, chunk: &str) -> Response {
        let request = Request::new("PATCH", location).header("Content-Range", range);
        self.send(request.body(OCTETS, chunk)).await
    }

    pub(crate) async fn finish(&self, location: &str, digest: &str, last_chunk: &str) -> Response {
        let request = Request::new("PUT", &format!("{location}?digest={digest}"));
        self.send(request.body(OCTETS, last_chunk)).await
    }

    pub(crate) async fn upload_as(
        &self,
        name: &str,
        digest: &str,
        content: impl AsRef<[u8]>,
    ) -> Response {
        let request = Request::new(
            "POST",
            &format!("/v2/{name}/blobs/uploads/?digest={digest}"),
        );
        self.send(request.body(OCTETS, content.as_ref())).await
    }

    pub(crate) async fn upload_blobs(&self, name: &str, image: &Image) {
        for blob in &image.blobs {
            self.upload_as(name, &sha256(blob), blob).await.ok(201);
        }
    }

    pub(crate) async fn put_manifest(
        &self,
        name: &str,
        reference: &str,
        image: &Image,
    ) -> Response {
        let request = Request::new("PUT", &format!("/v2/{name}/manifests/{reference}"));
        self.send(request.body(image.media_type(), image.manifest.to_string()))
            .await
    }

    /// Pushes an image with everything that it refers to.
    pub(crate) async fn push(&self, name: &str, reference: &str, image: &Image) -> Response {
        for child in &image.children {
            Box::pin(self.push(name, &child.digest(), child)).await;
        }
        self.upload_blobs(name, image).await;
        self.put_manifest(name, reference, image).await.ok(201)
    }

    /// Pulls an image with everything that it refers to, and compares the bytes.
    pub(crate) async fn assert_pulls(&self, name: &str, reference: &str, image: &Image) {
        let response = self.manifest("GET", name, reference).await.ok(200);
        assert_eq!(response.text(), image.manifest.to_string());
        assert_eq!(response.header("content-type"), Some(image.media_type()));
        assert_eq!(
            response.header("docker-content-digest"),
            Some(&*image.digest())
        );
        for blob in &image.blobs {
            assert_eq!(&self.blob("GET", name, blob).await.ok(200).body, blob);
        }
        for child in &image.children {
            Box::pin(self.assert_pulls(name, &child.digest(), child)).await;
        }
    }

    pub(crate) async fn manifest(&self, method: &str, name: &str, reference: &str) -> Response {
        self.call(method, &format!("/v2/{name}/manifests/{reference}"))
            .await
    }

    pub(crate) async fn blob(
        &self,
        method: &str,
        name: &str,
        content: impl AsRef<[u8]>,
    ) -> Response {
        self.call(method, &format!("/v2/{name}/blobs/{}", sha256(content)))
            .await
    }

    pub(crate) async fn tags(&self, name: &str) -> Value {
        self.get(&format!("/v2/{name}/tags/list"))
            .await
            .ok(200)
            .json()["tags"]
            .clone()
    }

    /// Calls the REST API below the package of an image.
    pub(crate) async fn rest(&self, method: &str, name: &str, path: &str, body: Value) -> Response {
        let (owner, package) = name.split_once('/').unwrap();
        let path = format!(
            "/api/v1/packages/{owner}/container/{}{path}",
            package.replace('/', "%2F")
        );
        self.send(Request::new(method, &path).json(&body)).await
    }

    pub(crate) async fn set_visibility(&self, name: &str, visibility: &str) {
        self.rest(
            "PATCH",
            name,
            "/-/settings",
            json!({"visibility": visibility}),
        )
        .await
        .ok(200);
    }
}

pub(crate) trait Expect {
    /// Asserts the status.
    fn ok(self, status: u16) -> Self;
    /// Asserts an OCI error.
    fn fails(self, status: u16, code: &str) -> Self;
}

impl Expect for Response {
    #[track_caller]
    fn ok(self, status: u16) -> Self {
        assert_eq!(self.status, status, "{}", self.text());
        self
    }

    #[track_caller]
    fn fails(self, status: u16, code: &str) -> Self {
        let response = self.ok(status);
        let error = &response.json()["errors"][0];
        assert_eq!(error["code"], code, "{error}");
        assert!(
            error["message"]
                .as_str()
                .is_some_and(|message| !message.is_empty())
        );
        assert_eq!(response.header("content-type"), Some("application/json"));
        response
    }
}
