//! A frontend with the package type `demo`, and the users alice, bob and admin.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock, Mutex, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use axum::response::{IntoResponse, Response as Reply};
use domain::{User, Viewer};
use frontend_core::cluster::{
    ClusterError, ClusterReport, ClusterSource, Erasure, Health, Node, NodeUsage,
};
use frontend_home::HomeModule;
use platform_blobs::Expected;
use platform_outbound::{HttpClient, OutboundConfig};
use platform_testkit::{Request, Response, TestForge, api, manual_clock};
use registry_core::{Config, NewFile, NewRelease, PackageKey, Registry, RegistryModule};
use registry_management::ManagementModule;
use registry_protocol::{
    Context, Dependency, Details, Format, Instruction, OrInvalid, PackageServer, ProtocolModule,
    Publication, PublishedFile, Setup, Upload, encode_segment,
};
use registry_upstream::{UpstreamModule, Upstreams};
use runtime::{ManualClock, Timestamp};
use serde::Deserialize;
use serde_json::{Value, json};

pub(crate) const DAY: Duration = Duration::from_secs(24 * 3600);

/// The content of a version's file, unless the test gives files.
pub(crate) const CONTENT: &str = "0123456789";

/// The product's package types.
pub(crate) static ALL: LazyLock<Vec<&dyn Format>> = LazyLock::new(|| {
    let crates = [
        registry_huggingface::ALL,
        registry_infrastructure::ALL,
        registry_languages::ALL,
        registry_models::ALL,
        registry_systems::ALL,
    ];
    crates.concat()
});

/// A type whose names treat `_` as `-`, and whose versions are numbers with an optional `-rc`.
#[derive(Debug)]
struct Demo;

#[derive(Default, Deserialize)]
#[serde(default)]
struct Manifest {
    details: Details,
    needs: Vec<String>,
    files: Option<BTreeMap<String, String>>,
    aliases: Vec<String>,
}

#[async_trait]
impl Format for Demo {
    fn name(&self) -> &'static str {
        "demo"
    }

    fn title(&self) -> &'static str {
        "Demo"
    }

    fn aliases(&self) -> &'static [&'static str] {
        &["sample"]
    }

    fn canonical_name(&self, name: &str) -> registry_protocol::Result<String> {
        Ok(name.replace('_', "-"))
    }

    fn compare_versions(&self, a: &str, b: &str) -> Ordering {
        let number = |version: &str| version.trim_end_matches("-rc").parse::<u32>().ok();
        (number(a), a).cmp(&(number(b), b))
    }

    fn is_prerelease(&self, version: &str) -> bool {
        version.ends_with("-rc")
    }

    async fn handle(&self, context: &Context) -> registry_protocol::Result<Reply> {
        let ("PUT", &[name, version]) = (context.method(), &context.path()[..]) else {
            return Err(context.unknown_route());
        };
        let manifest: Manifest =
            serde_json::from_slice(&context.body(1 << 20).await?).or_invalid("manifest")?;
        let files = (manifest.files)
            .unwrap_or_else(|| [("data.txt".to_owned(), CONTENT.to_owned())].into());
        let file = |(name, content): (String, String)| {
            PublishedFile::new(name, Upload::from_bytes(content))
        };
        let dependency = |name| Dependency {
            kind: "runtime".to_owned(),
            name,
            requirement: ">=1".to_owned(),
        };
        let publication = Publication {
            name: name.to_owned(),
            version: version.to_owned(),
            details: Some(manifest.details),
            dependencies: manifest.needs.into_iter().map(dependency).collect(),
            files: files.into_iter().map(file).collect(),
            aliases: manifest.aliases,
            ..Publication::default()
        };
        context.publish(publication).await?;
        Ok(().into_response())
    }

    fn instructions(&self, setup: &Setup<'_>) -> Vec<Instruction> {
        let (name, version) = (setup.package).map_or(("NAME", "VERSION"), |(name, release)| {
            (name, release.version.as_str())
        });
        let source = format!(
            "{} = {} private={}",
            setup.label, setup.url, setup.is_private
        );
        vec![
            Instruction::file("Set up", "demo.conf", source),
            Instruction::commands("Install", format!("demo add {name}@{version}")),
            Instruction::commands("Publish", "demo push".to_owned()),
        ]
    }
}

/// Two nodes with 5 bytes each, which are the two copies of the same chunks.
#[derive(Debug, Default)]
pub(crate) struct TwoNodes {
    /// The key of each poll of an erasure. The second one finds it done.
    pub(crate) erasures: Mutex<Vec<Timestamp>>,
}

#[async_trait]
impl ClusterSource for TwoNodes {
    async fn erase(&self, since: Timestamp) -> Result<Erasure, ClusterError> {
        let mut erasures = self.erasures.lock().unwrap();
        let is_done = erasures.contains(&since);
        erasures.push(since);
        Ok(Erasure {
            is_done,
            ..Erasure::default()
        })
    }

    async fn report(&self) -> Result<ClusterReport, ClusterError> {
        let usage = Some(NodeUsage {
            stored_bytes: 5,
            available_bytes: 0,
        });
        Ok(ClusterReport {
            health: Health::AtRisk,
            problems: Vec::new(),
            id: String::new(),
            machine_version: 0,
            copies: 2,
            nodes: vec![
                Node {
                    usage,
                    ..Node::default()
                };
                2
            ],
            groups: Vec::new(),
        })
    }
}

pub(crate) struct Harness {
    pub(crate) forge: TestForge,
    pub(crate) server: Arc<PackageServer>,
    pub(crate) alice: User,
    pub(crate) clock: ManualClock,
    pub(crate) nodes: Arc<TwoNodes>,
}

impl Harness {
    pub(crate) async fn start() -> Self {
        Self::start_with(&[&Demo]).await
    }

    pub(crate) async fn start_with(formats: &'static [&'static dyn Format]) -> Self {
        let (runtime, clock) = manual_clock();
        let first = Arc::new(OnceLock::new());
        let slot = Arc::clone(&first);
        let nodes = Arc::new(TwoNodes::default());
        let cluster = Arc::clone(&nodes);
        let builder = TestForge::builder().runtime(runtime).modules(move |state| {
            let outbound = OutboundConfig {
                allow: "127.0.0.1/32".parse().unwrap(),
                ..OutboundConfig::default()
            };
            let registry = Registry::new(state, Config::default());
            let upstreams = Upstreams::new(&registry, HttpClient::new(&outbound).unwrap());
            let server = PackageServer::new(&upstreams, formats);
            slot.get_or_init(|| Arc::clone(&server));
            vec![
                Box::new(HomeModule),
                Box::new(RegistryModule::new(&registry)),
                Box::new(UpstreamModule::new(&upstreams)),
                Box::new(ProtocolModule::new(&server)),
                Box::new(ManagementModule::new(&server).with_cluster(cluster.clone())),
            ]
        });
        let forge = Box::pin(builder.start()).await;
        forge.account("admin", true).await;
        forge.user("bob").await;
        let alice = forge.user("alice").await;
        Self {
            server: Arc::clone(first.get().unwrap()),
            forge,
            alice,
            clock,
            nodes,
        }
    }

    /// Publishes `OWNER NAME VERSION` as `user`, a moment after the previous version.
    pub(crate) async fn try_publish(&self, user: &str, version: &str, manifest: Value) -> Response {
        self.clock.advance(Duration::from_millis(1));
        let (owner, rest) = version.split_once(' ').unwrap();
        let rest = Vec::from_iter(rest.split(' ').map(encode_segment)).join("/");
        let request = Request::new("PUT", &format!("/api/packages/{owner}/demo/{rest}"));
        self.forge.send(request.by(user).json(&manifest)).await
    }

    /// Publishes `OWNER NAME VERSION` as the owner.
    pub(crate) async fn publish(&self, version: &str, manifest: Value) {
        let response = self
            .try_publish(version.split(' ').next().unwrap(), version, manifest)
            .await;
        assert_eq!(response.status, 200, "{}", response.text());
    }

    /// Gives alice a package of the type `container`.
    pub(crate) async fn publish_image(&self, name: &str, version: &str) {
        self.clock.advance(Duration::from_millis(1));
        let registry = &self.server.registry;
        let key = PackageKey {
            owner: "alice".to_owned(),
            package_type: "container".to_owned(),
            name: name.to_owned(),
        };
        let target = registry
            .open(&Viewer::with_password(self.alice.clone()), key)
            .await
            .unwrap();
        let (options, expected) = (registry.write_options(&target), Expected::default());
        let staged = registry
            .state
            .forge
            .blobs
            .put_bytes(&options, &expected, CONTENT.into());
        let file = NewFile {
            name: "layer".to_owned(),
            content: Box::pin(staged).await.unwrap(),
            metadata: String::new(),
            replaces: false,
        };
        let release = NewRelease {
            version: version.to_owned(),
            files: vec![file],
            ..NewRelease::default()
        };
        registry.publish_release(target, &release).await.unwrap();
    }

    /// Sets the visibility of the packages that an owner creates from now on.
    pub(crate) async fn default_to(&self, owner: &str, visibility: &str) {
        let line = format!("PATCH /packages/{owner}/-/settings");
        self.send(owner, &line, json!({"default_visibility": visibility}), 200)
            .await;
    }

    /// Sends a REST request as `user`, or anonymously, and asserts the status.
    pub(crate) async fn send(&self, user: &str, line: &str, body: Value, status: u16) -> Response {
        api::send(&self.forge, user, line, body, status).await
    }

    pub(crate) async fn call(&self, user: &str, line: &str, status: u16) -> Response {
        api::call(&self.forge, user, line, status).await
    }

    pub(crate) async fn get(&self, user: &str, path: &str) -> Value {
        self.call(user, &format!("GET {path}"), 200).await.json()
    }

    /// Returns one field of each item of a list, joined by spaces.
    pub(crate) async fn listed(&self, user: &str, path: &str, field: &str) -> String {
        api::listed(&self.forge, user, path, field).await
    }

    /// Returns the REST path, by id, of `TYPE/OWNER/NAME`.
    pub(crate) async fn by_id(&self, package: &str) -> String {
        let package = self
            .get("admin", &format!("/registry/packages/{package}"))
            .await;
        format!("/registry/packages/{}", package["id"])
    }

    /// Advances the clock and runs the jobs that are due.
    pub(crate) async fn pass(&self, time: Duration) {
        // A job that is still running would time out when the clock jumps.
        self.forge.run_jobs().await;
        self.clock.advance(time);
        self.forge.run_jobs().await;
    }
}
