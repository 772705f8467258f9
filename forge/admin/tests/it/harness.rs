//! A forge with the administrator root, the users alice and bob, and helpers.

use std::sync::Arc;

use async_trait::async_trait;
use domain::Namespace;
use domain::organizations::{NewOrganization, Role};
use frontend_admin::AdminModule;
use frontend_core::cluster::{
    ClusterError, ClusterReport, ClusterSource, Group, Health, Node, NodeUsage,
};
use frontend_core::config::Config;
use frontend_orgs::OrgsModule;
use frontend_releases::ReleasesModule;
use platform_outbound::{HttpClient, OutboundConfig};
use platform_testkit::forge::Builder;
use platform_testkit::{Request, Response, TestForge};
use registry_core::{Registry, RegistryModule};
use registry_oci::OciModule;
use registry_upstream::{UpstreamModule, Upstreams};
use runtime::{Random, SeededRandom};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

/// Two nodes, of which the second is down.
#[derive(Debug)]
struct DegradedCluster;

#[async_trait]
impl ClusterSource for DegradedCluster {
    async fn report(&self) -> Result<ClusterReport, ClusterError> {
        let usage = NodeUsage {
            stored_bytes: 3 << 20,
            available_bytes: 5 << 30,
        };
        Ok(ClusterReport {
            health: Health::Degraded,
            problems: vec!["node 2 is down".to_owned()],
            id: "c1".to_owned(),
            machine_version: 14,
            copies: 2,
            nodes: vec![
                Node {
                    id: 1,
                    usage: Some(usage),
                    ..Node::default()
                },
                Node {
                    id: 2,
                    ..Node::default()
                },
            ],
            groups: vec![Group {
                id: 7,
                leader: Some(1),
                voters: vec![1, 2],
                ..Group::default()
            }],
        })
    }
}

pub(crate) fn builder() -> Builder {
    TestForge::builder().modules(|state| {
        let registry = Registry::new(state, registry_core::Config::default());
        let http = HttpClient::new(&OutboundConfig::default()).unwrap();
        let upstreams = Upstreams::new(&registry, http);
        vec![
            Box::new(OrgsModule::new(state)),
            Box::new(ReleasesModule::new(state)),
            Box::new(AdminModule::new(state).with_cluster(Arc::new(DegradedCluster))),
            Box::new(RegistryModule::new(&registry)),
            Box::new(UpstreamModule::new(&upstreams)),
            Box::new(OciModule::new(state, &upstreams)),
        ]
    })
}

pub(crate) async fn start() -> TestForge {
    start_with(builder(), |_| {}).await
}

pub(crate) async fn start_with(builder: Builder, change: impl FnOnce(&mut Config)) -> TestForge {
    let forge = builder.start_with(change).await;
    forge.account("root", true).await;
    forge.user("alice").await;
    forge.user("bob").await;
    forge
}

/// Creates acme, with the owner alice, the member bob and the billing member carol.
pub(crate) async fn create_acme(forge: &TestForge) -> Namespace {
    let (accounts, organizations) = (&forge.forge.accounts, &forge.forge.organizations);
    let alice = accounts.by_name("alice").await.unwrap().unwrap();
    let bob = accounts.by_name("bob").await.unwrap().unwrap();
    let new = NewOrganization {
        name: "acme",
        ..NewOrganization::default()
    };
    let acme = organizations.create(&alice, new).await.unwrap();
    for (user, role) in [
        (bob, Role::Member),
        (forge.user("carol").await, Role::Billing),
    ] {
        organizations
            .set_role(&acme.owner, &user, role)
            .await
            .unwrap();
    }
    acme
}

/// Sends a REST request, written as `METHOD /path`, as a user.
pub(crate) async fn call(forge: &TestForge, user: &str, line: &str, body: Value) -> Response {
    let (method, path) = line.split_once(' ').unwrap();
    let request = Request::new(method, &format!("/api/v1{path}")).by(user);
    forge
        .send(if body.is_null() {
            request
        } else {
            request.json(&body)
        })
        .await
}

/// Like [`call`], for a request that must succeed. Returns its JSON, if any.
pub(crate) async fn ok(forge: &TestForge, user: &str, line: &str, body: Value) -> Value {
    let response = call(forge, user, line, body).await;
    assert!(
        response.status < 300,
        "{line}: {} {}",
        response.status,
        response.text()
    );
    if response.body.is_empty() {
        Value::Null
    } else {
        response.json()
    }
}

pub(crate) async fn get(forge: &TestForge, user: &str, path: &str) -> Value {
    ok(forge, user, &format!("GET {path}"), Value::Null).await
}

/// Returns one text field of each item of a list.
pub(crate) fn column(list: &Value, field: &str) -> Vec<String> {
    let items = list.as_array().unwrap().iter();
    items
        .map(|item| item[field].as_str().unwrap().to_owned())
        .collect()
}

/// Returns bytes that do not compress.
pub(crate) fn noise(seed: u64, length: usize) -> Vec<u8> {
    let mut bytes = vec![0; length];
    SeededRandom::new(seed).fill(&mut bytes);
    bytes
}

pub(crate) fn sha256(bytes: &[u8]) -> String {
    Sha256::digest(bytes)
        .iter()
        .map(|byte| format!("{byte:02x}"))
        .collect()
}

/// Pushes an artifact with one blob as alice, and returns the first refusal or the last response.
pub(crate) async fn push_image(forge: &TestForge, image: &str, content: &[u8]) -> Response {
    let digest = format!("sha256:{}", sha256(content));
    let upload = Request::new(
        "POST",
        &format!("/v2/{image}/blobs/uploads/?digest={digest}"),
    );
    let response = forge
        .send(upload.by("alice").body("application/octet-stream", content))
        .await;
    if response.status != 201 {
        return response;
    }
    let media_type = "application/vnd.oci.image.manifest.v1+json";
    let config =
        json!({ "mediaType": "application/x-test", "digest": digest, "size": content.len() });
    let manifest =
        json!({ "schemaVersion": 2, "mediaType": media_type, "config": config, "layers": [] });
    let put = Request::new("PUT", &format!("/v2/{image}/manifests/v1")).by("alice");
    forge.send(put.body(media_type, manifest.to_string())).await
}

#[track_caller]
pub(crate) fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "{part:?} is missing in:\n{text}");
    }
}
