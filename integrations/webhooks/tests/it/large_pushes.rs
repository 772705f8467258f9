//! Pushes of more refs than a hook gets events for, and of more commits than a payload holds.

use std::collections::BTreeSet;

use platform_testkit::Browser;
use serde_json::json;

use crate::integrations_webhooks::{HOOKS, World};

/// Pushes a new commit on `main`, with `count` refs to it that are named `prefix` and a number.
async fn push_refs(world: &World, prefix: &str, count: usize) {
    let commit = world.commit_here(&[("file", prefix)]).await;
    let lines: Vec<_> = (0..count)
        .map(|it| format!("{commit} {prefix}{it:04}\n"))
        .collect();
    std::fs::write(world.work.join(".git/packed-refs"), lines.concat()).unwrap();
    let (url, refs) = (world.url("alice"), format!("{prefix}*:{prefix}*"));
    world
        .git(&["push", "-q", &url, &refs, "HEAD:refs/heads/main"])
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_push_of_many_tags_sends_a_bounded_number_and_logs_the_rest() {
    let world = World::start().await;
    let hook = world.hook(HOOKS, "/all", json!({})).await;
    let filter = json!({ "events": ["push"], "branch_filter": "refs/tags/v1999" });
    world.hook(HOOKS, "/one", filter).await;
    push_refs(&world, "refs/tags/v", 2000).await;
    let mut received = world.take().await;
    let filtered = received.pop().unwrap();
    assert_eq!(filtered.path, "/one");
    assert_eq!(filtered.summary(), "push refs/tags/v1999");
    assert_eq!(received.len(), 2 * 100 + 1);
    let mut reported: BTreeSet<_> = received.iter().map(|it| it.summary()).collect();
    assert!(reported.remove("push refs/heads/main"));
    reported.retain(|it| it.starts_with("push "));

    let browser = Browser::sign_in(&world.forge, "alice").await;
    for page in 1..=5 {
        let line = format!("GET {hook}/deliveries?limit=50&page={page}");
        let log = world.api(&line, json!({}), 200).await;
        for entry in log
            .as_array()
            .unwrap()
            .iter()
            .filter(|it| it["action"] == "skipped")
        {
            let path = format!("{hook}/deliveries/{}", entry["id"]);
            let whole = world.api(&format!("GET {path}"), json!({}), 200).await;
            for name in whole["request"]["payload"]["skipped_refs"]
                .as_array()
                .unwrap()
            {
                assert!(reported.insert(format!("push {}", name.as_str().unwrap())));
            }
            world
                .api(&format!("POST {path}/attempts"), json!({}), 422)
                .await;
            let page = browser
                .page(&path.replace(HOOKS, "/alice/project/settings/hooks"))
                .await;
            assert!(page.contains("the limit is 100 per push") && !page.contains("Redeliver"));
        }
    }
    assert_eq!(reported.len(), 2000);

    // The next push has a quota of its own.
    push_refs(&world, "refs/tags/w", 2).await;
    assert_eq!(world.take().await.len(), 2 * 2 + 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_hook_without_the_limit_gets_every_tag_in_few_jobs() {
    let world = World::start().await;
    let options = json!({ "events": ["push"], "limit_large_pushes": false });
    let hook = world.hook(HOOKS, "/", options).await;
    let edit = json!({ "name": "edited" });
    world.api(&format!("PATCH {hook}"), edit, 200).await;
    push_refs(&world, "refs/tags/v", 300).await;
    assert_eq!(world.take().await.len(), 300 + 1);
    assert_eq!(world.count("webhook_push_shares").await, 0);
    let metrics = world.forge.metrics().await;
    let prefix = r#"jobs_runs_total{job="webhook.deliver",outcome="done"} "#;
    let runs = metrics.lines().find_map(|line| line.split_once(prefix));
    let runs: u64 = runs.unwrap().1.parse().unwrap();
    // One job for each round of eight requests would be more.
    assert!(runs < 300 / 8, "{runs}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_limit_can_be_turned_off_and_on() {
    let world = World::start().await;
    let options = json!({ "events": ["push"], "limit_large_pushes": false });
    let hook = world.hook(HOOKS, "/", options).await;
    push_refs(&world, "refs/tags/v", 101).await;
    assert_eq!(world.take().await.len(), 101 + 1);

    let browser = Browser::sign_in(&world.forge, "alice").await;
    let page = hook.replace(HOOKS, "/alice/project/settings/hooks");
    let fields = [("limit_large_pushes", "true")];
    browser.submit(&page, &page, &fields).await;
    let edit = json!({ "name": "edited" });
    let shown = world.api(&format!("PATCH {hook}"), edit, 200).await;
    assert_eq!(shown["limit_large_pushes"], true);
    push_refs(&world, "refs/tags/w", 101).await;
    assert_eq!(world.take().await.len(), 100 + 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_push_of_many_branches_still_reports_the_default_branch() {
    let world = World::start().await;
    world.hook(HOOKS, "/", json!({ "events": ["push"] })).await;
    push_refs(&world, "refs/heads/b", 510).await;
    let received = world.take().await;
    assert!((500..=501).contains(&received.len()), "{}", received.len());
    assert!(
        received
            .iter()
            .any(|it| it.summary() == "push refs/heads/main")
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_push_names_every_changed_file_also_if_its_commits_do_not_fit() {
    let world = World::start().await;
    for kind in ["gitea", "github"] {
        let options = json!({ "type": kind, "events": ["push"] });
        world.hook(HOOKS, &format!("/{kind}"), options).await;
    }
    world.take().await;
    // The commits, the files of each, the size of each message, and whether all fit.
    for (commits, files, message, is_complete) in
        [(25, 1, 1, true), (1, 3100, 1, true), (200, 1, 4000, false)]
    {
        let (mut stream, mut expected) = (String::new(), BTreeSet::new());
        let tip = world.tip("alice", "refs/heads/main").await.unwrap();
        stream += &format!("reset refs/heads/next\nfrom {tip}\n");
        for commit in 0..commits {
            stream += "commit refs/heads/next\ncommitter A <a@example.org> 2000000000 +0000\n";
            stream += &format!("data {message}\n{}\n", "m".repeat(message));
            for file in 0..files {
                let path = format!("{commits}/{commit}-{file}");
                stream += &format!("M 644 inline {path}\ndata 0\n");
                expected.insert(path);
            }
        }
        std::fs::write(world.work.join("stream"), stream).unwrap();
        world
            .git(&["-c", "alias.load=!git fast-import <stream", "load"])
            .await;
        world
            .git(&["push", "-q", &world.url("alice"), "next:main"])
            .await;
        let received = world.take().await;
        assert_eq!(received.len(), 2);
        for body in received.iter().map(|it| it.json()) {
            let listed = body["commits"].as_array().unwrap();
            assert_eq!(listed.len() == commits, is_complete);
            assert_eq!(body["truncated"].is_null(), is_complete);
            assert!(listed.iter().any(|it| it["id"] == body["after"]));
            let named = listed.iter().flat_map(|it| it["added"].as_array().unwrap());
            let named = BTreeSet::from_iter(named.map(|it| it.as_str().unwrap().to_owned()));
            assert_eq!(named, expected);
        }
    }
}
