//! Rollouts, as real npm and skopeo see them.

use std::net::{IpAddr, Ipv4Addr};

use chunking::BlobId;
use domain::Viewer;
use frontend_core::Module;
use frontend_core::request::Peer;
use integrations_devflow::RolloutsModule;
use platform_outbound::{HttpClient, OutboundConfig};
use platform_testkit::{Request, TestForge, api};
use registry_core::{Registry, RegistryModule, Rollout};
use registry_oci::OciModule;
use registry_protocol::{PackageServer, ProtocolModule};
use registry_testkit::harness::client::Shell;
use registry_upstream::{UpstreamModule, Upstreams};
use serde_json::{Value, json};

const NPM: &str = "/api/packages/alice/npm";

/// A registry in which alice's packages are public.
struct Forge {
    forge: TestForge,
    /// The path of the test's package below `/api/v1/packages/alice`.
    package: &'static str,
    token: String,
}

fn rollout(version: &str, percent: u8) -> Rollout {
    Rollout {
        tag: "latest".to_owned(),
        from: String::new(),
        version: version.to_owned(),
        percent,
        by_address: false,
    }
}

impl Forge {
    async fn start(package: &'static str) -> Self {
        let builder = TestForge::builder().modules(|state| -> Vec<Box<dyn Module>> {
            let registry = Registry::new(state, registry_core::Config::default());
            let upstreams = Upstreams::new(
                &registry,
                HttpClient::new(&OutboundConfig::default()).unwrap(),
            );
            vec![
                Box::new(RegistryModule::new(&registry)),
                Box::new(UpstreamModule::new(&upstreams)),
                Box::new(ProtocolModule::new(&PackageServer::new(
                    &upstreams,
                    registry_languages::ALL,
                ))),
                Box::new(OciModule::new(state, &upstreams)),
                Box::new(RolloutsModule::new(&registry)),
            ]
        });
        let forge = Box::pin(builder.start()).await;
        let token = forge
            .token(&forge.user("alice").await, &["write:package"])
            .await;
        Self {
            forge,
            package,
            token,
        }
    }

    /// Sends a request below the package's path as alice.
    async fn send(&self, line: &str, body: Value, status: u16) -> Value {
        let line = line.replacen(' ', &format!(" /packages/alice/{}", self.package), 1);
        let response = api::send(&self.forge, "alice", &line, body, status).await;
        serde_json::from_slice(&response.body).unwrap_or_default()
    }

    async fn roll_out(&self, version: &str, percent: u32) -> Value {
        self.send(
            "PUT /-/rollouts/latest",
            json!({ "version": version, "percent": percent }),
            200,
        )
        .await
    }

    /// Returns the tokens of an account that gets a version at 50 percent, and of one that does not.
    async fn clients(&self, version: &str) -> [String; 2] {
        let (mut tokens, peer) = ([None, None], Peer(Ipv4Addr::LOCALHOST.into()));
        for number in 0.. {
            let user = self.forge.user(&format!("client{number}")).await;
            let token = self.forge.token(&user, &["read:package"]).await;
            tokens
                [usize::from(!rollout(version, 50).includes(&Viewer::with_password(user), peer))] =
                Some(token);
            if tokens.iter().all(Option::is_some) {
                break;
            }
        }
        tokens.map(Option::unwrap)
    }
}

#[test]
fn the_share_is_as_stated_and_only_grows() {
    let included = |percent| {
        let rollout = rollout("2.0.0", percent);
        let address = |number: u32| Peer(IpAddr::V4(Ipv4Addr::from_bits(number)));
        Vec::from_iter((0..4000).filter(|it| rollout.includes(&Viewer::Anonymous, address(*it))))
    };
    let (few, half) = (included(10), included(50));
    assert!((340..460).contains(&few.len()) && (1880..2120).contains(&half.len()));
    assert!(few.iter().all(|it| half.binary_search(it).is_ok()));
    assert_eq!((included(0).len(), included(100).len()), (0, 4000));
}

/// Publishes `lib` 1.0.0 as `latest` and 1.1.0 as `next`. npm then takes its token from `$TOKEN`.
async fn publish_with_npm(f: &Forge, shell: &Shell) {
    let registry = format!("//{}{NPM}/", f.forge.address);
    let settings = "update-notifier=false\nfund=false\naudit=false\nfetch-retries=0";
    let npmrc = format!("registry=http:{registry}\n{registry}:_authToken=${{TOKEN}}\n{settings}\n");
    shell.write(".npmrc", npmrc);
    for (version, tag) in [("1.0.0", "latest"), ("1.1.0", "next")] {
        let manifest = json!({ "name": "lib", "version": version });
        shell.write("lib/package.json", manifest.to_string());
        let script = format!("cd lib; TOKEN={} npm publish --tag {tag}", f.token);
        shell.run(&script).await;
    }
    f.send("PATCH /-/settings", json!({ "visibility": "public" }), 200)
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn npm_installs_the_rolled_out_version_until_the_rollback() {
    let f = Forge::start("npm/lib").await;
    let Some(shell) = Shell::with(&["npm"]) else {
        return;
    };
    let [inside, outside] = f.clients("1.1.0").await;
    publish_with_npm(&f, &shell).await;
    // All clients share one cache of npm's, which must not hide a change either.
    let install = async |token: &str| {
        shell.write("app/package.json", r#"{"dependencies": {"lib": "^1.0.0"}}"#);
        shell
            .run(&format!(
                "cd app; rm -rf node_modules; TOKEN={token} npm install --no-package-lock"
            ))
            .await;
        serde_json::from_slice::<Value>(&shell.read("app/node_modules/lib/package.json")).unwrap()["version"].take()
    };
    assert_eq!(install(&inside).await, "1.0.0");
    f.roll_out("1.1.0", 50).await;
    assert_eq!(install(&inside).await, "1.1.0");
    assert_eq!(install(&outside).await, "1.0.0");

    let other = f.forge.add_frontend("second").await;
    let get = async |token: &str, path: &str| {
        let request = Request::get(&format!("{NPM}/{path}"))
            .header("Authorization", &format!("Bearer {token}"));
        request.send(other.http).await
    };
    let (new, old) = (get(&inside, "lib").await, get(&outside, "lib").await);
    assert_eq!(new.json()["dist-tags"]["latest"], "1.1.0");
    assert_eq!(get(&inside, "lib/latest").await.json()["version"], "1.1.0");
    assert_ne!(new.header("etag"), old.header("etag"));
    assert_eq!(new.header("cache-control"), Some("private, no-cache"));
    assert_eq!(
        get(&inside, "lib?write=true").await.json()["dist-tags"]["latest"],
        "1.0.0"
    );

    f.send("DELETE /-/rollouts/latest", json!({}), 204).await;
    assert_eq!(install(&inside).await, "1.0.0");
    assert_eq!(
        get(&inside, "lib").await.json()["dist-tags"]["latest"],
        "1.0.0"
    );

    // Moving the tag completes a rollout, and moving it back does not revive that.
    f.roll_out("1.1.0", 100).await;
    shell
        .run(&format!(
            "TOKEN={} npm dist-tag add lib@1.1.0 latest",
            f.token
        ))
        .await;
    f.send("DELETE /-/rollouts/latest", json!({}), 404).await;
    f.forge.run_jobs().await;
    let back = Request::new("PUT", &format!("{NPM}/-/package/lib/dist-tags/latest")).by("alice");
    assert!(f.forge.send(back.json(&json!("1.0.0"))).await.status < 300);
    assert_eq!(
        get(&inside, "lib").await.json()["dist-tags"]["latest"],
        "1.0.0"
    );

    f.roll_out("1.1.0", 100).await;
    f.send("PUT /1.1.0/state", json!({ "state": "yanked" }), 204)
        .await;
    assert_eq!(
        get(&inside, "lib").await.json()["dist-tags"]["latest"],
        "1.0.0"
    );
    assert_eq!(f.send("GET /-/rollouts", json!({}), 200).await, json!([]));
}

/// Pushes an image without layers under a tag, and returns its digest.
async fn push_image(f: &Forge, tag: &str, content: &str) -> String {
    let digest = |bytes: &str| format!("sha256:{}", BlobId::of(bytes.as_bytes()));
    let rootfs = json!({ "type": "layers", "diff_ids": [] });
    let config =
        json!({ "architecture": "amd64", "os": "linux", "author": content, "rootfs": rootfs })
            .to_string();
    let media_type = "application/vnd.oci.image.manifest.v1+json";
    let manifest = json!({
        "schemaVersion": 2,
        "mediaType": media_type,
        "config": {
            "mediaType": "application/vnd.oci.image.config.v1+json",
            "digest": digest(&config),
            "size": config.len(),
        },
        "layers": [],
    })
    .to_string();
    let upload = Request::new(
        "POST",
        &format!("/v2/alice/app/blobs/uploads/?digest={}", digest(&config)),
    );
    for request in [
        upload.body("application/octet-stream", config),
        Request::new("PUT", &format!("/v2/alice/app/manifests/{tag}"))
            .body(media_type, manifest.clone()),
    ] {
        assert_eq!(f.forge.send(request.by("alice")).await.status, 201);
    }
    digest(&manifest)
}

#[tokio::test(flavor = "multi_thread")]
async fn skopeo_pulls_the_rolled_out_image_until_the_rollback() {
    let f = Forge::start("container/app").await;
    let Some(shell) = Shell::with(&["skopeo"]) else {
        return;
    };
    let (old, new) = (
        push_image(&f, "latest", "old").await,
        push_image(&f, "v2", "new").await,
    );
    f.send("PATCH /-/settings", json!({ "visibility": "public" }), 200)
        .await;
    let [inside, outside] = f.clients(&new).await;
    let pull = async |token: &str, reference: &str| {
        let source = format!(
            "--src-tls-verify=false --src-creds x:{token} docker://{}",
            f.forge.address
        );
        shell
            .run(&format!(
                "skopeo --insecure-policy copy {source}/alice/app{reference} dir:image"
            ))
            .await;
        format!("sha256:{}", BlobId::of(&shell.read("image/manifest.json")))
    };
    assert_eq!(f.roll_out("v2", 50).await["version"], new);
    assert_eq!(pull(&inside, ":latest").await, new);
    assert_eq!(pull(&outside, ":latest").await, old);
    assert_eq!(pull(&inside, &format!("@{old}")).await, old);

    let head = async |known: &str| {
        let request = Request::new("HEAD", "/v2/alice/app/manifests/latest").basic("x", &inside);
        f.forge
            .send(request.header("If-None-Match", &format!("\"{known}\"")))
            .await
    };
    let response = head(&old).await;
    assert_eq!(
        (response.status, response.header("docker-content-digest")),
        (200, Some(&*new))
    );
    assert_eq!(response.header("cache-control"), Some("private, no-cache"));
    assert_eq!(head(&new).await.status, 304);

    f.send("DELETE /-/rollouts/latest", json!({}), 204).await;
    assert_eq!(head(&new).await.status, 200);
    assert_eq!(pull(&inside, ":latest").await, old);

    // By address, the two accounts are one client.
    let by_address = json!({ "version": "v2", "percent": 10, "by_address": true });
    f.send("PUT /-/rollouts/latest", by_address, 200).await;
    assert_eq!(f.roll_out("v2", 50).await["by_address"], true);
    assert_eq!(
        pull(&inside, ":latest").await,
        pull(&outside, ":latest").await
    );
}

#[tokio::test]
async fn a_rollout_that_cannot_work_is_refused() {
    let f = Forge::start("container/app").await;
    let old = push_image(&f, "latest", "old").await;
    push_image(&f, "v2", "new").await;
    f.send(
        "PATCH /-/settings",
        json!({ "visibility": "public", "immutable_tags": ["v*"] }),
        200,
    )
    .await;
    for (tag, version, percent, status, cause) in [
        ("latest", "v2", json!(101), 422, "from 0 to 100"),
        ("latest", "v2", json!(0.5), 422, "percent"),
        ("latest", "v3", json!(5), 422, "no version v3"),
        ("latest", &old, json!(5), 422, "already"),
        ("stable", "v2", json!(5), 404, "no tag stable"),
        (&old, "v2", json!(5), 404, "no tag"),
        ("v2", "latest", json!(5), 409, "immutable"),
    ] {
        let body = json!({ "version": version, "percent": percent });
        let error = f
            .send(&format!("PUT /-/rollouts/{tag}"), body, status)
            .await;
        assert!(
            error["message"].as_str().unwrap().contains(cause),
            "{error}"
        );
    }
    f.roll_out("v2", 5).await;
    f.forge.user("bob").await;
    let path = "/packages/alice/container/app/-/rollouts";
    api::call(&f.forge, "bob", &format!("DELETE {path}/latest"), 403).await;
    let listed = api::call(&f.forge, "bob", &format!("GET {path}"), 200)
        .await
        .json();
    assert_eq!(
        (&listed[0]["from"], &listed[0]["percent"]),
        (&json!(old), &json!(5))
    );
}

#[tokio::test]
async fn a_client_that_pushes_sees_the_stored_tag() {
    let f = Forge::start("container/app").await;
    let old = push_image(&f, "latest", "old").await;
    let new = push_image(&f, "v2", "new").await;
    f.roll_out("v2", 100).await;
    for (actions, digest) in [("pull", &new), ("pull,push", &old)] {
        let request = Request::get(&format!("/v2/token?scope=repository:alice/app:{actions}"));
        let token = f.forge.send(request.by("alice")).await.json();
        let bearer = format!("Bearer {}", token["token"].as_str().unwrap());
        let head = Request::new("HEAD", "/v2/alice/app/manifests/latest");
        let response = f.forge.send(head.header("Authorization", &bearer)).await;
        assert_eq!(response.header("docker-content-digest"), Some(&**digest));
    }
}

#[tokio::test]
async fn too_many_reported_errors_roll_a_version_back() {
    let f = Forge::start("container/app").await;
    let (old, new) = (
        push_image(&f, "latest", "old").await,
        push_image(&f, "next", "new").await,
    );
    let limits = |most: f64| json!({ "version": "next", "percent": 10, "max_error_percent": most, "min_requests": 50 });
    f.send("PUT /-/rollouts/latest", limits(101.0), 422).await;
    f.send("PUT /-/rollouts/latest", limits(2.5), 200).await;
    let report = async |version: &str, requests: u32, errors: u32, status: u16| {
        let body = json!({ "version": version, "requests": requests, "errors": errors });
        f.send("POST /-/rollouts/latest/reports", body, status)
            .await["rolled_back"]
            .take()
    };
    report("other", 1, 0, 422).await;
    report(&new, 1, 2, 422).await;
    // The old version's errors, too few requests and a rate at the limit roll nothing back.
    for (version, requests, errors) in [(&old, 100, 90), (&new, 10, 5), (&new, 190, 0)] {
        assert_eq!(report(version, requests, errors, 200).await, false);
    }
    let health = f.roll_out("next", 100).await["health"].take();
    let expected = json!({ "max_error_percent": 2.5, "min_requests": 50, "version_requests": 200,
        "version_errors": 5, "from_requests": 100, "from_errors": 90 });
    assert_eq!(health, expected);

    assert_eq!(report(&new, 1, 1, 200).await, true);
    let pull = Request::get("/v2/alice/app/manifests/latest").by("alice");
    assert_eq!(
        f.forge.send(pull).await.header("docker-content-digest"),
        Some(&*old)
    );
    report(&new, 1, 0, 404).await;
    f.roll_out("next", 10).await;
    assert_eq!(report(&new, 1000, 1000, 200).await, false);
}
