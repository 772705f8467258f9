//! Replication between two forges.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use domain::accounts::AccountEdit;
use domain::automations::Kind;
use platform_testkit::api::call;
use platform_testkit::automations::{assert_recovered, take_over};
use registry_core::{Config, VersionState};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use crate::registry_lifecycle::harness::{DAY, Site};

const MIB: u64 = 1 << 20;
const MINUTE: Duration = Duration::from_secs(60);

/// A network path to a forge that carries a limited number of bytes towards it.
struct Link {
    url: String,
    allowance: Arc<AtomicU64>,
}

impl Link {
    async fn to(site: &Site, bytes: u64) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let (address, allowance) = (site.forge.address, Arc::new(AtomicU64::new(bytes)));
        let shared = Arc::clone(&allowance);
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                let server = TcpStream::connect(address).await.unwrap();
                tokio::spawn(Self::forward(client, server, Arc::clone(&shared)));
            }
        });
        Self { url, allowance }
    }

    async fn forward(mut client: TcpStream, mut server: TcpStream, allowance: Arc<AtomicU64>) {
        let ((mut from_client, mut to_client), (mut from_server, mut to_server)) =
            (client.split(), server.split());
        let upstream = async {
            let mut buffer = vec![0; 1 << 16];
            while let Ok(length @ 1..) = from_client.read(&mut buffer).await {
                let take = |left: u64| left.checked_sub(length as u64);
                let is_up = allowance
                    .try_update(Ordering::SeqCst, Ordering::SeqCst, take)
                    .is_ok();
                if !is_up || to_server.write_all(&buffer[..length]).await.is_err() {
                    break;
                }
            }
        };
        tokio::select! {
            () = upstream => {}
            _ = tokio::io::copy(&mut from_server, &mut to_client) => {}
        }
    }

    fn allow(&self, bytes: u64) {
        self.allowance.store(bytes, Ordering::SeqCst);
    }
}

/// Returns the settings for copying alice's packages to `target`, with some of them replaced.
async fn settings(target: &Site, changes: Value) -> Value {
    let token = target
        .forge
        .token(&target.alice, &["write:package", "write:user"])
        .await;
    let url = format!("http://{}/", target.forge.address);
    let mut settings = json!({"target_url": url, "target_owner": "alice", "target_token": token});
    (settings.as_object_mut().unwrap()).extend(changes.as_object().unwrap().clone());
    settings
}

/// Creates a rule, waits for its job, and returns its path.
async fn replicate(source: &Site, target: &Site, changes: Value) -> String {
    let rule = source
        .api(
            "POST /replication/alice",
            settings(target, changes).await,
            201,
        )
        .await;
    source.forge.run_jobs().await;
    format!("/replication/alice/{}", rule["id"])
}

async fn status(site: &Site, path: &str) -> Value {
    site.api(&format!("GET {path}"), Value::Null, 200).await["status"].take()
}

async fn assert_copied(source: &Site, target: &Site) {
    source.forge.run_jobs().await;
    assert_eq!(target.contents().await, source.contents().await);
}

#[tokio::test]
async fn a_rule_copies_existing_versions_and_follows_changes_but_not_deletions() {
    let (source, target) = (Site::start().await, Site::start().await);
    let versions = Vec::from_iter((0..20).map(|n| format!("1.0.{n}")));
    source.publish("npm/@acme/ui", &versions.join(" ")).await;
    source
        .set_alias("npm/@acme/ui", "beta", Some("1.0.3"))
        .await;
    source.push_signed_index("1").await;
    let path = replicate(&source, &target, json!({"name": "@acme/* app"})).await;
    assert_copied(&source, &target).await;
    source
        .publish_files("npm/@acme/ui", "1.0.0", &[("empty", b"")])
        .await;
    source
        .set_state("npm/@acme/ui", "1.0.1", VersionState::Yanked)
        .await;
    source.set_alias("npm/@acme/ui", "beta", None).await;
    source
        .set_alias("npm/@acme/ui", "latest", Some("1.0.19"))
        .await;
    source.push_image("1", "a tag that moves", None).await;
    assert_copied(&source, &target).await;
    let before = target.contents().await;
    source.publish("npm/other", "1.0.0").await;
    source.delete("npm/@acme/ui", "1.0.2").await;
    call(
        &source.forge,
        "alice",
        "DELETE /packages/alice/container/app",
        204,
    )
    .await;
    source.forge.run_jobs().await;
    assert_eq!(target.contents().await, before);
    let status = status(&source, &path).await;
    assert!(
        status["last_success_at"].is_string() && status["last_error"].is_null(),
        "{status}"
    );
    source
        .api(&format!("DELETE {path}"), Value::Null, 204)
        .await;
    for table in [
        "registry_sent_versions",
        "registry_sent_packages",
        "module_secrets",
    ] {
        assert_eq!(source.count(table).await, 0);
    }
}

#[tokio::test]
async fn deletions_and_restores_follow_if_the_rule_says_so() {
    let (source, target) = (Site::start().await, Site::start().await);
    source.publish("npm/ui", "1.0.0 2.0.0").await;
    source.push_signed_index("1").await;
    source.push_signed_index("2").await;
    replicate(&source, &target, json!({"deletions": true})).await;
    for (line, status) in [
        ("DELETE /packages/alice/npm/ui/1.0.0", 204),
        ("POST /packages/alice/npm/ui/-/deleted/1.0.0/restore", 204),
        ("DELETE /packages/alice/container/app/1", 204),
        (
            "POST /packages/alice/container/app/-/deleted/1/restore",
            204,
        ),
        ("DELETE /packages/alice/container/app", 204),
    ] {
        source.clock.advance(MINUTE);
        call(&source.forge, "alice", line, status).await;
        assert_copied(&source, &target).await;
    }
    target.pass(DAY).await;
    target.publish("npm/ui", "3.0.0").await;
    call(&source.forge, "alice", "DELETE /packages/alice/npm/ui", 204).await;
    source.forge.run_jobs().await;
    assert_eq!(target.versions("ui").await, "1.0.0 2.0.0 3.0.0");
    let accounts = &source.registry.state.forge.accounts;
    accounts.delete(&source.alice, true).await.unwrap();
    assert_eq!(
        source.count("registry_rules").await + source.count("module_secrets").await,
        0
    );
}

#[tokio::test]
async fn a_replication_waits_for_its_target_and_resumes_a_large_file() {
    let (source, target) = (Site::start().await, Site::start().await);
    let content = Vec::from_iter((0..13 * MIB).map(|n| (n % 251) as u8));
    source
        .publish_files("npm/big", "1.0.0", &[("file", &content)])
        .await;
    let link = Link::to(&target, 0).await;
    let path = replicate(&source, &target, json!({"target_url": link.url})).await;
    // This is more attempts than the job queue would make.
    for _ in 0..20 {
        source.pass(15 * MINUTE).await;
    }
    let down = status(&source, &path).await;
    assert!(
        down["last_error"]
            .as_str()
            .unwrap()
            .contains("could not be reached"),
        "{down}"
    );
    assert!(
        down["failures"].as_u64() > Some(20) && down["last_success_at"].is_null(),
        "{down}"
    );
    link.allow(12 * MIB + MIB / 2);
    source.pass(15 * MINUTE).await;
    assert_eq!(target.count("registry_versions").await, 0);
    // Only the second piece fits, and nothing for another version with the same content.
    link.allow(2 * MIB);
    source.pass(15 * MINUTE).await;
    source
        .publish_files("npm/big", "1.0.1", &[("file", &content)])
        .await;
    assert_copied(&source, &target).await;
    assert_eq!(status(&source, &path).await["failures"], 0);
    assert_eq!(target.count("blob_uploads").await, 0);
}

#[tokio::test]
async fn a_version_that_the_target_refuses_is_listed_and_holds_up_no_other() {
    let config = Config {
        max_file_bytes: 10,
        ..Config::default()
    };
    let (source, target) = (Site::start().await, Site::start_with(true, config).await);
    target
        .publish_files("npm/ui", "1.0.0", &[("file", b"other")])
        .await;
    source
        .publish("npm/ui", "1.0.0 2.0.0-too.large 3.0.0")
        .await;
    let path = replicate(&source, &target, json!({"deletions": true})).await;
    assert_eq!(target.versions("ui").await, "1.0.0 3.0.0");
    let problems = source
        .api(&format!("GET {path}/problems"), Value::Null, 200)
        .await;
    for (index, cause) in ["other content", "limit of 10 bytes"]
        .into_iter()
        .enumerate()
    {
        assert!(
            problems[index]["message"].as_str().unwrap().contains(cause),
            "{problems}"
        );
    }
    call(&target.forge, "alice", "DELETE /packages/alice/npm/ui", 204).await;
    source.delete("npm/ui", "2.0.0-too.large").await;
    source.forge.run_jobs().await;
    source
        .api(&format!("POST {path}/run"), Value::Null, 202)
        .await;
    assert_copied(&source, &target).await;
    assert_eq!(
        source
            .api(&format!("GET {path}/problems"), Value::Null, 200)
            .await,
        json!([])
    );
}

#[tokio::test]
async fn instances_that_replicate_to_each_other_come_to_rest() {
    let (a, b) = (Site::start().await, Site::start().await);
    let links = [Link::to(&b, u64::MAX).await, Link::to(&a, u64::MAX).await];
    replicate(
        &a,
        &b,
        json!({"target_url": links[0].url, "deletions": true}),
    )
    .await;
    replicate(
        &b,
        &a,
        json!({"target_url": links[1].url, "deletions": true}),
    )
    .await;
    let settle = async || {
        for _ in 0..4 {
            a.forge.run_jobs().await;
            b.forge.run_jobs().await;
        }
        assert_eq!(a.contents().await, b.contents().await);
        let waiting = "jobs WHERE name LIKE '%replicat%'";
        assert_eq!(a.count(waiting).await + b.count(waiting).await, 0);
    };
    a.publish("npm/ui", "1.0.0 2.0.0").await;
    a.set_alias("npm/ui", "latest", Some("2.0.0")).await;
    b.push_signed_index("1").await;
    settle().await;
    // While they are apart, both move the alias. The later change wins.
    links.iter().for_each(|link| link.allow(0));
    a.set_alias("npm/ui", "latest", Some("1.0.0")).await;
    a.set_state("npm/ui", "2.0.0", VersionState::Yanked).await;
    a.delete("container/app", "1").await;
    b.publish("npm/ui", "3.0.0").await;
    b.set_alias("npm/ui", "latest", Some("3.0.0")).await;
    tokio::join!(a.forge.run_jobs(), b.forge.run_jobs());
    links.iter().for_each(|link| link.allow(u64::MAX));
    a.clock.advance(15 * MINUTE);
    b.clock.advance(15 * MINUTE);
    settle().await;
    let contents = a.contents().await;
    assert!(
        contents.contains(&"npm ui 3.0.0 alias latest".to_owned()),
        "{contents:?}"
    );
    assert!(contents.iter().any(|line| line.contains("2.0.0 yanked")));
    assert_eq!(b.versions("app").await, "");
}

#[tokio::test]
async fn a_malformed_or_private_target_is_refused() {
    let (source, target) = (
        Site::start().await,
        Site::start_with(false, Config::default()).await,
    );
    let address = target.forge.address;
    for (changes, cause) in [
        (json!({"target_url": "code.example.org"}), "target_url"),
        (
            json!({"target_url": format!("ftp://{address}")}),
            "http and https",
        ),
        (
            json!({"target_url": format!("http://alice:secret@{address}")}),
            "target_url",
        ),
        (json!({"target_owner": "../admin"}), "target_owner"),
        (json!({"target_token": ""}), "target_token"),
        (json!({"target_token": "a\nb"}), "target_token"),
    ] {
        let error = source
            .api(
                "POST /replication/alice",
                settings(&target, changes).await,
                422,
            )
            .await;
        assert!(
            error["message"].as_str().unwrap().contains(cause),
            "{error}"
        );
    }
    let error = target
        .api(
            "POST /replication/alice",
            settings(&source, json!({})).await,
            422,
        )
        .await;
    assert!(
        error["message"]
            .as_str()
            .unwrap()
            .contains("outbound.allow"),
        "{error}"
    );
}

#[tokio::test]
async fn the_token_stays_secret_and_can_be_corrected() {
    let (source, target) = (Site::start().await, Site::start().await);
    source.publish("npm/ui", "1.0.0").await;
    let weak = target.forge.token(&target.alice, &["write:package"]).await;
    let path = replicate(&source, &target, json!({"target_token": weak})).await;
    let rule = source.api(&format!("GET {path}"), Value::Null, 200).await;
    assert!(
        rule["status"]["last_error"]
            .as_str()
            .unwrap()
            .contains("write:user"),
        "{rule}"
    );
    let stored = "SELECT settings FROM registry_rules UNION SELECT details FROM audit_events \
         UNION SELECT encrypted FROM module_secrets";
    assert!(!format!("{rule} {:?}", source.texts(stored).await).contains(&weak));
    let mut moved = rule["settings"].clone();
    moved["target_url"] = format!("http://{}", source.forge.address).into();
    source.api(&format!("PUT {path}"), moved, 422).await;
    source
        .api(
            &format!("PUT {path}"),
            settings(&target, json!({})).await,
            200,
        )
        .await;
    assert_copied(&source, &target).await;
    source
        .api(&format!("PUT {path}"), rule["settings"].clone(), 200)
        .await;
    source.publish("npm/ui", "2.0.0").await;
    assert_copied(&source, &target).await;
}

#[tokio::test]
async fn a_rule_pauses_with_its_user_and_catches_up_when_taken_over() {
    let (source, target) = (Site::start().await, Site::start().await);
    let (forge, kind) = (&source.forge, Kind::PackageReplication);
    let path = replicate(&source, &target, json!({})).await;
    assert_recovered(forge, kind, "alice").await;
    let set_admin = async |user: domain::User, is_admin| {
        let edit = AccountEdit {
            is_admin: Some(is_admin),
            ..AccountEdit::default()
        };
        forge.forge.accounts.edit(&user, edit).await.unwrap()
    };
    set_admin(forge.user("staying").await, true).await;
    let leaving = set_admin(forge.user("leaving").await, true).await;
    take_over(forge, kind, "leaving").await;
    set_admin(leaving, false).await;

    source.publish("npm/ui", "1.0.0").await;
    forge.run_jobs().await;
    assert_ne!(target.contents().await, source.contents().await);
    let rule = source.api(&format!("GET {path}"), Value::Null, 200).await;
    assert_eq!(rule["paused_reason"], "access_lost");
    source
        .api(&format!("POST {path}/run"), Value::Null, 409)
        .await;
    take_over(forge, kind, "alice").await;
    assert_copied(&source, &target).await;
}
