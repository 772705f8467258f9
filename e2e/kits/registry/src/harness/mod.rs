//! A frontend that serves package types, with the users alice and bob.

pub mod archive;
pub mod checks;
pub mod client;
mod dying;
pub mod public;
pub mod upstream;

use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock};

use domain::{User, Viewer};
use frontend_core::Module;
use platform_db::sql;
use platform_outbound::{HttpClient, OutboundConfig};
use platform_testkit::forge::Builder;
use platform_testkit::{Request, Response, TestForge, manual_clock};
use registry_core::{Config, Registry, RegistryModule, Visibility};
use registry_protocol::{Format, PackageServer, ProtocolModule, encode_segment};
use registry_upstream::{
    Definition, NamedRegistry, RemoteSettings, Settings, UpstreamModule, Upstreams, VirtualSettings,
};
use runtime::{ManualClock, Runtime};
use serde_json::{Value, json};

use crate::fuzz::Seed;

/// The types that a forge serves.
pub type Formats = &'static [&'static dyn Format];

/// Creates further modules. They come from the test, because a test kit must not depend on page crates.
pub type Pages = fn() -> Vec<Box<dyn Module>>;

pub struct Harness {
    pub forge: TestForge,
    /// The service of the first frontend.
    pub server: Arc<PackageServer>,
    pub alice: User,
    /// A token of alice with the scope `write:package`.
    pub token: String,
}

/// Returns the path of alice's registry of a type.
pub fn base(package_type: &str) -> String {
    format!("/api/packages/alice/{package_type}")
}

/// Asserts a response's status, and returns the response.
#[track_caller]
pub fn expect(status: u16, response: Response) -> Response {
    assert_eq!(
        response.status,
        status,
        "{}",
        String::from_utf8_lossy(&response.body)
    );
    response
}

async fn start_forge(
    formats: Formats,
    builder: Builder,
    config: Config,
    pages: Pages,
) -> (TestForge, Arc<PackageServer>) {
    let first = Arc::new(OnceLock::new());
    let slot = Arc::clone(&first);
    let builder = builder.modules(move |state| {
        let outbound = OutboundConfig {
            // A busy machine must not make an upstream look as if it were down.
            timeout: std::time::Duration::from_secs(120),
            allow: "127.0.0.1/32".parse().unwrap(),
            ..OutboundConfig::default()
        };
        let registry = Registry::new(state, config.clone());
        let upstreams = Upstreams::new(&registry, HttpClient::new(&outbound).unwrap());
        let server = PackageServer::new(&upstreams, formats);
        // So every type's tests show that it can parse stored chunks, and declares the hashes that it uses.
        server.small_upload_bytes.store(0, Ordering::Relaxed);
        slot.get_or_init(|| Arc::clone(&server));
        let packages: [Box<dyn Module>; _] = [
            Box::new(RegistryModule::new(&registry)),
            Box::new(UpstreamModule::new(&upstreams)),
            Box::new(ProtocolModule::new(&server)),
            Box::new(registry_oci::OciModule::new(state, &upstreams)),
        ];
        pages().into_iter().chain(packages).collect()
    });
    let forge = Box::pin(builder.start()).await;
    (forge, Arc::clone(first.get().unwrap()))
}

impl Harness {
    /// Starts with the real clock, which real clients need.
    #[boxed::future]
    pub async fn start(formats: Formats) -> Self {
        Self::start_with(formats, Runtime::real(), Config::default()).await
    }

    #[boxed::future]
    pub async fn start_with_manual_clock(formats: Formats) -> (Self, ManualClock) {
        let (runtime, clock) = manual_clock();
        (
            Self::start_with(formats, runtime, Config::default()).await,
            clock,
        )
    }

    #[boxed::future]
    pub async fn start_with(formats: Formats, runtime: Runtime, config: Config) -> Self {
        Self::start_with_pages(formats, runtime, config, Vec::new).await
    }

    #[boxed::future]
    pub async fn start_with_pages(
        formats: Formats,
        runtime: Runtime,
        config: Config,
        pages: Pages,
    ) -> Self {
        Self::start_from(
            formats,
            TestForge::builder().runtime(runtime),
            config,
            pages,
        )
        .await
    }

    #[boxed::future]
    pub async fn start_from(
        formats: Formats,
        builder: Builder,
        config: Config,
        pages: Pages,
    ) -> Self {
        let (forge, server) = start_forge(formats, builder, config, pages).await;
        forge.user("bob").await;
        let alice = forge.user("alice").await;
        let token = forge.token(&alice, &["write:package"]).await;
        Self {
            server,
            forge,
            alice,
            token,
        }
    }

    /// Returns the absolute URL of a path, for a real client.
    pub fn url(&self, path: &str) -> String {
        format!("http://{}{path}", self.forge.address)
    }

    /// Sends a request with alice's token.
    #[boxed::future]
    pub async fn send(&self, request: Request) -> Response {
        let seed = Seed::to_record(&request);
        let response = self.forge.send(request.basic("alice", &self.token)).await;
        if let Some(seed) = seed.filter(|_| response.status < 300) {
            seed.record();
        }
        response
    }

    /// Gets a path with alice's token.
    #[boxed::future]
    pub async fn get(&self, path: &str) -> Response {
        self.send(Request::get(path)).await
    }

    /// Makes the packages that alice creates from now on public. They are private by default.
    #[boxed::future]
    pub async fn publish_publicly(&self) {
        self.make_public(&self.alice).await;
    }

    /// Creates a user whose packages are public, and returns a token with which it publishes.
    #[boxed::future]
    pub async fn add_public_owner(&self, name: &str) -> String {
        let user = self.forge.user(name).await;
        self.make_public(&user).await;
        self.forge.token(&user, &["write:package"]).await
    }

    async fn make_public(&self, user: &User) {
        let (registry, viewer) = (&self.server.registry, Viewer::with_password(user.clone()));
        let access = registry.open_owner(&viewer, &user.name).await.unwrap();
        let public = registry_core::VisibilitySetting::Public;
        registry
            .set_default_visibility(&access, public)
            .await
            .unwrap();
    }

    /// Calls the REST API below `/api/v1/packages/alice/{type}/{name}` as alice.
    #[boxed::future]
    pub async fn manage(
        &self,
        method: &str,
        package: (&str, &str),
        rest: &str,
        body: Value,
    ) -> Response {
        let path = format!(
            "/api/v1/packages/alice/{}/{}{rest}",
            package.0,
            encode_segment(package.1)
        );
        self.forge
            .send(Request::new(method, &path).by("alice").json(&body))
            .await
    }

    /// Yanks a version through the REST API.
    #[boxed::future]
    pub async fn yank(&self, package: (&str, &str), version: &str, reason: &str) {
        let (rest, body) = (
            format!("/{}/state", encode_segment(version)),
            json!({"state": "yanked", "reason": reason}),
        );
        let response = self.manage("PUT", package, &rest, body).await;
        assert!(response.status < 300, "{}", response.text());
    }

    /// Creates or replaces a public remote or virtual registry of alice at `/api/registries/alice/{name}`.
    #[boxed::future]
    pub async fn create_registry(
        &self,
        name: &str,
        package_type: &str,
        settings: Settings,
    ) -> NamedRegistry {
        let viewer = Viewer::with_password(self.alice.clone());
        let access = self
            .server
            .registry
            .open_owner(&viewer, "alice")
            .await
            .unwrap();
        let definition = Definition {
            name: name.to_owned(),
            package_type: package_type.to_owned(),
            visibility: Visibility::Public,
            settings,
            password: None,
        };
        let existing = self.server.upstreams.find("alice", name).await.unwrap();
        self.server
            .upstreams
            .save(&access, existing.as_ref(), definition)
            .await
            .unwrap()
    }

    /// Creates the remote `/api/registries/alice/remote`, which revalidates on every request, and the
    /// virtual registry `all` of alice's packages and that remote. Returns the latter's path.
    #[boxed::future]
    pub async fn virtual_registry(
        &self,
        package_type: &str,
        upstream_url: &str,
        rules: VirtualSettings,
    ) -> String {
        self.virtual_registry_with_key(package_type, upstream_url, "", rules)
            .await
    }

    /// Like [`virtual_registry`](Self::virtual_registry), with the key that signs the upstream.
    #[boxed::future]
    pub async fn virtual_registry_with_key(
        &self,
        package_type: &str,
        upstream_url: &str,
        signing_key: &str,
        rules: VirtualSettings,
    ) -> String {
        let remote = RemoteSettings {
            url: upstream_url.to_owned(),
            signing_key: signing_key.to_owned(),
            max_age_seconds: 0,
            ..RemoteSettings::default()
        };
        let remote = self
            .create_registry("remote", package_type, Settings::Remote(remote))
            .await;
        let settings = VirtualSettings {
            owners: vec![self.alice.id],
            remotes: vec![remote.id],
            ..rules
        };
        self.create_registry("all", package_type, Settings::Virtual(settings))
            .await;
        "/api/registries/alice/all".to_owned()
    }

    #[boxed::future]
    pub async fn count(&self, table: &str) -> u64 {
        let query = sql!(format!("SELECT count(*) FROM {table}"));
        self.forge.forge.db.fetch_one(query).await.unwrap()
    }

    /// Asserts that a publish is refused with `status` and a message that contains `cause`, and that
    /// it stores nothing.
    #[boxed::future]
    pub async fn assert_refused(&self, request: Request, status: u16, cause: &str) {
        let stored = async || {
            (
                self.count("blobs").await,
                self.count("registry_versions").await,
            )
        };
        let before = stored().await;
        let response = self.send(request).await;
        let text = response.text();
        assert!(
            response.status == status && text.contains(cause),
            "expected {status} {cause:?}, got {} {text}",
            response.status
        );
        assert_eq!(stored().await, before, "{cause}");
    }
}
