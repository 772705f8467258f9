//! A forge with the registry and the scanner, and builders of images.

use std::sync::{Arc, OnceLock};

use frontend_core::Module;
use frontend_orgs::OrgsModule;
use platform_db::sql;
use platform_outbound::{HttpClient, OutboundConfig};
use platform_testkit::{Request, Response, api};
use registry_core::{Registry, RegistryModule};
use registry_lifecycle::{LifecycleModule, SiteData};
use registry_management::{ManagementModule, RegistriesModule};
use registry_oci::OciModule;
use registry_protocol::{PackageServer, ProtocolModule};
use registry_upstream::{UpstreamModule, Upstreams};
use review_dependencies::Advisories;
use review_images::{Firewall, ImageScanner, RegistryPoms};
use review_testkit::Harness;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

pub(crate) const LAYER: &str = "application/vnd.oci.image.layer.v1.tar";
pub(crate) const APP: &str = "/packages/alice/container/app";
pub(crate) const POLICY: &str = "PUT /packages/alice/-/image-policy";

/// Builds a tar archive of executable files.
pub(crate) fn layer<C: AsRef<[u8]>>(files: &[(&str, C)]) -> Vec<u8> {
    let mut archive = tar::Builder::new(Vec::new());
    for (path, content) in files {
        let mut header = tar::Header::new_gnu();
        header.set_size(content.as_ref().len() as u64);
        header.set_mode(0o755);
        archive
            .append_data(&mut header, path, content.as_ref())
            .unwrap();
    }
    archive.into_inner().unwrap()
}

/// Builds a layer of Debian 12 with one package from the source `openssl`.
pub(crate) fn debian(version: &str) -> Vec<u8> {
    let status = format!("Package: libssl3\nSource: openssl ({version})\nVersion: {version}+b1\n");
    layer(&[
        ("etc/os-release", "ID=debian\nVERSION_ID=\"12\"\n"),
        ("var/lib/dpkg/status", &status),
    ])
}

/// Joins fields of each item of a list.
pub(crate) fn rows(list: &Value, fields: &[&str]) -> Vec<String> {
    let row = |item: &Value| {
        Vec::from_iter(fields.iter().map(|it| item[it].as_str().unwrap_or("-"))).join(" ")
    };
    list.as_array().unwrap().iter().map(row).collect()
}

/// All images are versions of `alice/app`.
pub(crate) struct Test {
    pub(crate) h: Harness,
    pub(crate) upstreams: Arc<Upstreams>,
    advisories: Advisories,
}

impl Test {
    pub(crate) async fn start() -> Self {
        let shared = Arc::new(OnceLock::new());
        let first = Arc::clone(&shared);
        let start = Harness::start(move |findings, _| {
            let outbound = OutboundConfig {
                // A busy machine must not make an upstream look as if it were down.
                timeout: std::time::Duration::from_secs(120),
                allow: "127.0.0.1/32".parse().unwrap(),
                ..OutboundConfig::default()
            };
            let http = HttpClient::new(&outbound).unwrap();
            let registry = Registry::new(&findings.state, Default::default());
            let upstreams = Upstreams::new(&registry, http.clone());
            let advisories = Advisories::new(findings, Default::default(), http.clone());
            let scanner = ImageScanner::new(&registry, findings, &advisories);
            let formats = [
                registry_languages::ALL,
                registry_infrastructure::ALL,
                registry_systems::ALL,
            ]
            .concat();
            let packages = PackageServer::new(&upstreams, formats.leak());
            let advisories = advisories.with_poms(RegistryPoms::new(&packages));
            let firewall = Firewall::new(&scanner, &packages);
            let site_data = SiteData {
                advisories: Some(Arc::new(advisories.clone())),
                actions: None,
            };
            let modules: Vec<Box<dyn Module>> = vec![
                Box::new(RegistryModule::new(&registry)),
                Box::new(UpstreamModule::new(&upstreams)),
                Box::new(
                    OciModule::new(&findings.state, &upstreams)
                        .with_security(scanner.clone())
                        .with_firewall(firewall.clone()),
                ),
                Box::new(advisories.clone()),
                Box::new(scanner),
                Box::new(ProtocolModule::new(&packages)),
                Box::new(RegistriesModule::new(&packages)),
                Box::new(ManagementModule::new(&packages)),
                Box::new(LifecycleModule::with_site_data(&packages, http, site_data)),
                Box::new(OrgsModule::new(&findings.state)),
                Box::new(firewall),
            ];
            first.get_or_init(|| (upstreams, advisories));
            (Vec::new(), modules)
        });
        let h = Box::pin(start).await;
        let (upstreams, advisories) = shared.get().unwrap().clone();
        Self {
            h,
            upstreams,
            advisories,
        }
    }

    /// Imports advisories, each given as `ID|ECOSYSTEM|PACKAGE|SEVERITY` and optionally `|FIXED`.
    pub(crate) async fn advise(&self, lines: &[&str]) {
        let record = |line: &&str| {
            let parts = Vec::from_iter(line.split('|'));
            let mut events = vec![json!({"introduced": "0"})];
            events.extend(parts.get(4).map(|fixed| json!({"fixed": fixed})));
            let package = json!({"ecosystem": parts[1], "name": parts[2]});
            let affected =
                json!([{"package": package, "ranges": [{"type": "ECOSYSTEM", "events": events}]}]);
            let (id, label) = (parts[0], json!({"severity": parts[3]}));
            json!({"id": format!("OSV-{id}"), "aliases": [id], "summary": "<b>Bad</b>", "affected": affected, "database_specific": label})
        };
        self.advisories
            .import(lines.iter().map(record).collect())
            .await
            .unwrap();
        self.h.forge.run_jobs().await;
    }

    /// Uploads a blob, or a manifest if there is a tag, and returns its descriptor.
    pub(crate) async fn upload(
        &self,
        media_type: &str,
        content: &[u8],
        tag: Option<&str>,
    ) -> Value {
        let digest = format!("sha256:{}", hex::encode(Sha256::digest(content)));
        let request = match tag {
            Some(tag) => Request::new("PUT", &format!("/v2/alice/app/manifests/{tag}")),
            None => Request::new(
                "POST",
                &format!("/v2/alice/app/blobs/uploads/?digest={digest}"),
            ),
        };
        let response = self
            .h
            .forge
            .send(request.by("alice").body(media_type, content))
            .await;
        assert_eq!(response.status, 201, "{}", response.text());
        self.h.forge.run_jobs().await;
        json!({"mediaType": media_type, "digest": digest, "size": content.len()})
    }

    pub(crate) async fn push(&self, tag: &str, layers: &[Vec<u8>]) -> Value {
        self.push_with(tag, json!({}), LAYER, layers).await
    }

    /// Pushes an image, waits for its scan and returns its descriptor.
    pub(crate) async fn push_with(
        &self,
        tag: &str,
        mut config: Value,
        layer_type: &str,
        layers: &[Vec<u8>],
    ) -> Value {
        let mut stored = Vec::new();
        for layer in layers {
            stored.push(self.upload(layer_type, layer, None).await);
        }
        (config["os"], config["architecture"]) = ("linux".into(), "amd64".into());
        config["rootfs"] = json!({"type": "layers", "diff_ids": rows(&json!(stored), &["digest"])});
        let (media_type, config) = (registry_oci::IMAGE_CONFIGS[0], config.to_string());
        let config = self.upload(media_type, config.as_bytes(), None).await;
        let manifest = json!({"schemaVersion": 2, "config": config, "layers": stored}).to_string();
        self.upload(
            "application/vnd.oci.image.manifest.v1+json",
            manifest.as_bytes(),
            Some(tag),
        )
        .await
    }

    pub(crate) async fn push_index(&self, tag: &str, images: &[&Value]) {
        let index = json!({"schemaVersion": 2, "manifests": images}).to_string();
        self.upload(
            "application/vnd.oci.image.index.v1+json",
            index.as_bytes(),
            Some(tag),
        )
        .await;
    }

    /// Sends a REST request in which `~` stands for the package, and runs the jobs.
    pub(crate) async fn send(&self, user: &str, line: &str, body: Value, status: u16) -> Response {
        let response = api::send(&self.h.forge, user, &line.replace('~', APP), body, status).await;
        self.h.forge.run_jobs().await;
        response
    }

    pub(crate) async fn call(&self, user: &str, line: &str, status: u16) -> Response {
        self.send(user, line, json!({}), status).await
    }

    pub(crate) async fn get(&self, path: &str) -> Value {
        self.call("alice", &format!("GET ~/{path}"), 200)
            .await
            .json()
    }

    pub(crate) async fn count(&self, rows: &str) -> u64 {
        let query = sql!(format!("SELECT count(*) FROM {rows}"));
        self.h.findings.db.fetch_one(query).await.unwrap()
    }
}
