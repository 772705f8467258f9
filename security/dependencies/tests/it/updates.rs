//! Update pull requests.

use frontend_core::Module;
use platform_outbound::{HttpClient, OutboundConfig};
use platform_testkit::Browser;
use review_dashboard::DashboardModule;
use review_dependencies::{Advisories, Config, Updates};
use review_findings::Scope;
use review_testkit::Harness;
use serde_json::json;

use crate::review_dependencies::{record, wait_until};

const FILE: &str = "requirements.txt";

/// Starts a forge whose advisories say that version 2 fixes the packages `a` to `g`, but that `a` needs 3.
async fn start() -> Harness {
    let shared = std::sync::Arc::new(std::sync::OnceLock::new());
    let first = shared.clone();
    let harness = Harness::start(move |findings, pulls| {
        let http = HttpClient::new(&OutboundConfig::default()).unwrap();
        let advisories = Advisories::new(findings, Config::default(), http);
        let (scanner, updates) = (advisories.scanner(), Updates::new(&advisories, pulls));
        first.get_or_init(|| advisories.clone());
        let dashboard = DashboardModule::new(findings, pulls).with_updates(&updates);
        let modules: Vec<Box<dyn Module>> =
            vec![Box::new(advisories), Box::new(updates), Box::new(dashboard)];
        (vec![scanner], modules)
    });
    let harness = Box::pin(harness).await;
    let names = ["a", "b", "c", "d", "e", "f", "g"];
    let mut records = names
        .map(|it| record(&format!("OSV-{it}"), ("PyPI", it), ["0", "2"]))
        .to_vec();
    records.push(record("OSV-later", ("PyPI", "a"), ["2", "3"]));
    shared.get().unwrap().import(records).await.unwrap();
    harness
}

/// Waits until the open pull requests are those of these packages.
async fn expect_open(harness: &Harness, names: &str) {
    let open = async || {
        let pulls = harness.get("/pulls?state=open").await;
        let titles = pulls
            .as_array()
            .unwrap()
            .iter()
            .map(|it| it["title"].as_str().unwrap());
        let mut names = Vec::from_iter(titles.map(|it| it.split(' ').nth(1).unwrap()));
        names.sort_unstable();
        names.concat()
    };
    wait_until(harness, async || open().await == names).await;
}

#[tokio::test]
async fn updates_are_opened_once_within_a_limit_and_follow_the_default_branch() {
    let harness = start().await;
    let pins = "a==1\nb==1\nc==1\nd==1\ne==1\nf==1\n";
    let files = [
        (FILE, pins),
        ("poetry.lock", "[[package]]\nname = 'g'\nversion = '1'\n"),
    ];
    harness
        .wait_for_scan(Scope::DefaultBranch, &harness.commit("main", &files).await)
        .await;
    assert_eq!(harness.get("/pulls").await, json!([]));
    let findings = harness.stored(Scope::DefaultBranch).await;
    let route = |name| {
        format!(
            "/security/findings/{}/update",
            findings
                .iter()
                .find(|it| it.title.starts_with(name))
                .unwrap()
                .id
        )
    };
    let expect_reason = async |name, part: &str| {
        wait_until(&harness, async || {
            harness.get(&route(name)).await["reason"]
                .to_string()
                .contains(part)
        })
        .await
    };
    harness
        .call("carol", &format!("POST {}", route('a')), 403)
        .await;
    harness
        .call("bob", &format!("POST {}", route('g')), 202)
        .await;
    expect_reason('g', "only by its package manager").await;

    let action = format!("/{}{}", harness.repository().await.full_name(), route('a'));
    let browser = Browser::sign_in(&harness.forge, "bob").await;
    browser
        .submit(action.trim_end_matches("/update"), &action, &[])
        .await;
    expect_open(&harness, "a").await;
    let pull = harness.get("/pulls/1").await;
    assert_eq!(pull["title"], "Update a from 1 to 3");
    assert!(pull["user"]["login"] == "updates[bot]" && !pull.to_string().contains("OSV-"));

    harness
        .send(
            "alice",
            "PATCH /security/settings",
            json!({"dependency_updates": true}),
            200,
        )
        .await;
    expect_reason('f', "limit of 5").await;
    expect_open(&harness, "abcde").await;
    harness
        .send("bob", "PATCH /pulls/1", json!({"state": "closed"}), 201)
        .await;
    expect_open(&harness, "bcdef").await;

    fix_by_hand(&harness, pins).await;
    expect_reason('e', "commits of others").await;
    assert_eq!(harness.get(&route('a')).await["state"], "closed");
}

/// Fixing `d` by hand conflicts with the updates of its neighbours. That of `e` has a person's commit.
async fn fix_by_hand(harness: &Harness, pins: &str) {
    let branch = async |number| {
        harness.get(&format!("/pulls/{number}")).await["head"]["ref"]
            .as_str()
            .unwrap()
            .to_owned()
    };
    let (rebuilt, edited) = (branch(3).await, branch(5).await);
    let own = harness.commit(&edited, &[("notes.txt", "mine")]).await;
    harness
        .commit("main", &[(FILE, &pins.replace("d==1", "d==5"))])
        .await;
    expect_open(harness, "bcef").await;
    assert_eq!(
        harness.tip("alice", &format!("refs/heads/{edited}")).await,
        Some(own)
    );
    harness.commit(&rebuilt, &[("notes.txt", "mine")]).await;
    assert!(
        std::fs::read_to_string(harness.work.join(FILE))
            .unwrap()
            .contains("b==1\nc==2\nd==5")
    );
}
