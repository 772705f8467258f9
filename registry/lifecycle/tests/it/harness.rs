//! A forge with the users alice and bob, on a clock that the test moves.

use std::sync::{Arc, LazyLock, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use chunking::{BlobId, DigestSet};
use domain::{User, Viewer};
use frontend_core::permission::Permission;
use platform_blobs::{Expected, WriteOptions};
use platform_db::sql;
use platform_outbound::{HttpClient, OutboundConfig};
use platform_testkit::api::{call, send};
use platform_testkit::{Request, Response, TestForge, manual_clock};
use registry_core::{
    Authorized, Cascade, Config, Dependency, Details, NewFile, NewRelease, PackageKey, Registry,
    RegistryModule, VersionState,
};
use registry_lifecycle::LifecycleModule;
use registry_management::RegistriesModule;
use registry_oci::OciModule;
use registry_protocol::{Format, PackageServer, ProtocolModule};
use registry_upstream::{UpstreamModule, Upstreams};
use runtime::ManualClock;
use serde_json::{Value, json};

pub(crate) const DAY: Duration = Duration::from_secs(24 * 60 * 60);

const MANIFEST: &str = "application/vnd.oci.image.manifest.v1+json";
const INDEX: &str = "application/vnd.oci.image.index.v1+json";

pub(crate) static ALL_FORMATS: LazyLock<Vec<&'static dyn Format>> = LazyLock::new(|| {
    [
        registry_languages::ALL,
        registry_systems::ALL,
        registry_infrastructure::ALL,
        registry_models::ALL,
        registry_huggingface::ALL,
    ]
    .concat()
});

pub(crate) struct Site {
    pub(crate) forge: TestForge,
    pub(crate) registry: Arc<Registry>,
    pub(crate) clock: ManualClock,
    pub(crate) alice: User,
}

pub(crate) fn digest(content: &[u8]) -> String {
    format!("sha256:{}", BlobId::of(content))
}

impl Site {
    pub(crate) async fn start() -> Self {
        Self::start_with(true, Config::default()).await
    }

    /// Starts a forge that may or may not call the other servers of its test.
    pub(crate) async fn start_with(allows_loopback: bool, config: Config) -> Self {
        Self::start_serving(registry_languages::ALL, allows_loopback, config).await
    }

    pub(crate) async fn start_serving(
        formats: &'static [&'static dyn Format],
        allows_loopback: bool,
        config: Config,
    ) -> Self {
        let ((runtime, clock), first) = (manual_clock(), Arc::new(OnceLock::new()));
        let slot = Arc::clone(&first);
        let builder = TestForge::builder().runtime(runtime).modules(move |state| {
            let mut outbound = OutboundConfig::default();
            if allows_loopback {
                outbound.allow = "127.0.0.1/32".parse().unwrap();
            }
            let http = HttpClient::new(&outbound).unwrap();
            let registry = Registry::new(state, config.clone());
            let upstreams = Upstreams::new(&registry, http.clone());
            let server = PackageServer::new(&upstreams, formats);
            slot.get_or_init(|| Arc::clone(&registry));
            vec![
                Box::new(RegistryModule::new(&registry)),
                Box::new(UpstreamModule::new(&upstreams)),
                Box::new(ProtocolModule::new(&server)),
                Box::new(OciModule::new(state, &upstreams)),
                Box::new(RegistriesModule::new(&server)),
                Box::new(LifecycleModule::new(&server, http)),
            ]
        });
        let forge = Box::pin(builder.start()).await;
        forge.user("bob").await;
        Self {
            registry: Arc::clone(first.get().unwrap()),
            alice: forge.user("alice").await,
            forge,
            clock,
        }
    }

    /// Moves the clock and runs the jobs that are due.
    pub(crate) async fn pass(&self, time: Duration) {
        self.forge.run_jobs().await;
        self.clock.advance(time);
        self.forge.run_jobs().await;
    }

    /// Opens `TYPE/NAME` of alice, or `OWNER:TYPE/NAME`, as alice.
    pub(crate) async fn open<P: Permission>(&self, package: &str) -> Authorized<P> {
        let (owner, package) = package.split_once(':').unwrap_or(("alice", package));
        let (package_type, name) = package.split_once('/').unwrap();
        let key = PackageKey {
            owner: owner.to_owned(),
            package_type: package_type.to_owned(),
            name: name.to_owned(),
        };
        let viewer = Viewer::with_password(self.alice.clone());
        self.registry.open(&viewer, key).await.unwrap()
    }

    /// Publishes files, a second after the last change.
    pub(crate) async fn publish_files(
        &self,
        package: &str,
        version: &str,
        files: &[(&str, &[u8])],
    ) {
        self.clock.advance(Duration::from_secs(1));
        let target = self.open(package).await;
        let mut release = NewRelease {
            version: version.to_owned(),
            extends: true,
            metadata: json!({"of": version}).to_string(),
            details: Some(Details {
                description: format!("Version {version}"),
                ..Details::default()
            }),
            dependencies: vec![Dependency {
                kind: "runtime".to_owned(),
                name: "left-pad".to_owned(),
                requirement: "^1".to_owned(),
            }],
            ..NewRelease::default()
        };
        let options = WriteOptions {
            digests: DigestSet::ALL,
            ..self.registry.write_options(&target)
        };
        for (name, content) in files {
            let (blobs, expected) = (&self.registry.state.forge.blobs, Expected::default());
            let stored = blobs.put_bytes(&options, &expected, Bytes::copy_from_slice(content));
            release.files.push(NewFile {
                name: (*name).to_owned(),
                content: Box::pin(stored).await.unwrap(),
                metadata: json!({"file": name}).to_string(),
                replaces: false,
            });
        }
        self.registry
            .publish_release(target, &release)
            .await
            .unwrap();
    }

    /// Publishes versions, separated by spaces, with one file that holds the version.
    pub(crate) async fn publish(&self, package: &str, versions: &str) {
        for version in versions.split(' ') {
            self.publish_files(package, version, &[("file", version.as_bytes())])
                .await;
        }
    }

    pub(crate) async fn set_alias(&self, package: &str, alias: &str, version: Option<&str>) {
        let target = self.open(package).await;
        self.registry
            .set_alias(&target, alias, version)
            .await
            .unwrap();
    }

    pub(crate) async fn set_state(&self, package: &str, version: &str, state: VersionState) {
        let target = self.open(package).await;
        self.registry
            .set_state(&target, version, state, "")
            .await
            .unwrap();
    }

    pub(crate) async fn delete(&self, package: &str, version: &str) {
        let deleted =
            self.registry
                .delete_version(self.open(package).await, version, Cascade::Unused);
        Box::pin(deleted).await.unwrap();
    }

    /// Pushes a manifest of alice/app under a tag or, without one, its digest. Returns its descriptor.
    async fn put_manifest(&self, tag: &str, manifest: &Value) -> Value {
        self.clock.advance(Duration::from_secs(1));
        let (text, media_type) = (
            manifest.to_string(),
            manifest["mediaType"].as_str().unwrap(),
        );
        let digest = digest(text.as_bytes());
        let reference = if tag.is_empty() { &digest } else { tag };
        let request = Request::new("PUT", &format!("/v2/alice/app/manifests/{reference}"));
        let response = self
            .forge
            .send(request.by("alice").body(media_type, text.clone()))
            .await;
        assert_eq!(response.status, 201, "{}", response.text());
        json!({"mediaType": media_type, "digest": digest, "size": text.len()})
    }

    /// Pushes an image with one layer, which may be the signature of a `subject`.
    pub(crate) async fn push_image(
        &self,
        tag: &str,
        layer: &str,
        subject: Option<&Value>,
    ) -> Value {
        let mut blobs = Vec::new();
        for content in ["{}", layer] {
            let digest = digest(content.as_bytes());
            let request = Request::new(
                "POST",
                &format!("/v2/alice/app/blobs/uploads/?digest={digest}"),
            );
            let request = request
                .by("alice")
                .body("application/octet-stream", content);
            assert_eq!(self.forge.send(request).await.status, 201);
            blobs.push(json!({"mediaType": "application/vnd.example", "digest": digest, "size": content.len()}));
        }
        let mut manifest = json!({"schemaVersion": 2, "mediaType": MANIFEST, "config": blobs[0], "layers": [blobs[1]]});
        if let Some(subject) = subject {
            manifest["subject"] = subject.clone();
        }
        self.put_manifest(tag, &manifest).await
    }

    /// Pushes an index of two images with a signature, and returns its descriptor.
    pub(crate) async fn push_signed_index(&self, tag: &str) -> Value {
        let amd64 = self.push_image("", &format!("{tag} amd64"), None).await;
        let arm64 = self.push_image("", &format!("{tag} arm64"), None).await;
        let index = json!({"schemaVersion": 2, "mediaType": INDEX, "manifests": [amd64, arm64]});
        let index = self.put_manifest(tag, &index).await;
        self.push_image("", &format!("{tag} signature"), Some(&index))
            .await;
        index
    }

    pub(crate) async fn get(&self, path: &str) -> Response {
        self.forge.send(Request::get(path).by("alice")).await
    }

    /// Sends a request below `/api/v1/registry` as alice, and returns its body.
    pub(crate) async fn api(&self, line: &str, body: Value, status: u16) -> Value {
        let line = line.replacen(' ', " /registry", 1);
        let response = match body {
            Value::Null => call(&self.forge, "alice", &line, status).await,
            body => send(&self.forge, "alice", &line, body, status).await,
        };
        serde_json::from_slice(&response.body).unwrap_or_default()
    }

    /// Returns the single column of a query, sorted.
    pub(crate) async fn texts(&self, query: &str) -> Vec<String> {
        let mut texts: Vec<String> = self.registry.db.fetch_all(sql!(query)).await.unwrap();
        texts.sort();
        texts
    }

    pub(crate) async fn count(&self, rows: &str) -> u64 {
        let query = sql!(format!("SELECT count(*) FROM {rows}"));
        self.registry.db.fetch_one(query).await.unwrap()
    }

    /// Returns the live versions and tags of the packages of this name, without digests.
    pub(crate) async fn versions(&self, name: &str) -> String {
        let query = format!(
            "SELECT v.version FROM registry_versions v JOIN registry_packages p ON p.id = v.package_id \
             WHERE p.name = '{name}' AND p.tombstone = 0 AND v.deletion IS NULL AND v.version NOT LIKE 'sha256:%'"
        );
        self.texts(&query).await.join(" ")
    }

    /// Describes everything about the live packages that a copy must share.
    pub(crate) async fn contents(&self) -> Vec<String> {
        let versions = "FROM registry_packages p JOIN registry_versions v \
             ON v.package_id = p.id AND p.tombstone = 0 AND v.deletion IS NULL";
        let mut lines = Vec::new();
        for (columns, joins) in [
            (
                "v.version_key, v.state, v.reason, v.kind, v.subject, v.metadata, v.size, v.created",
                "",
            ),
            (
                "c.version",
                "JOIN registry_edges e ON e.parent_id = v.id JOIN registry_versions c ON c.id = e.child_id",
            ),
            (
                "t.version",
                "JOIN registry_versions t ON t.id = v.target_id",
            ),
            (
                "f.name, f.metadata, f.created, b.sha256, b.size, b.expires",
                "JOIN registry_files f ON f.version_id = v.id JOIN registry_blobs b ON b.id = f.blob_id",
            ),
            (
                "d.details",
                "JOIN registry_details d ON d.version_id = v.id",
            ),
            (
                "d.kind, d.name, d.requirement",
                "JOIN registry_dependencies d ON d.version_id = v.id",
            ),
            (
                "'alias', a.name",
                "JOIN registry_aliases a ON a.package_id = p.id AND a.version = v.version",
            ),
        ] {
            let query = format!(
                "SELECT concat_ws(' ', p.type, p.name, v.version, {columns}) AS line {versions} {joins}"
            );
            lines.extend(self.texts(&query).await);
        }
        lines
    }
}
