//! The usage of actions and their scans.

use std::time::Duration;

use ci_actions::{ActionUsage, ActionsModule, UsageScope, list_usage};
use ci_engine::Engine;
use ci_testkit::{Harness, create_repository};
use domain::Slice;
use frontend_core::Module;
use platform_outbound::{HttpClient, OutboundConfig};
use platform_testkit::Browser;
use platform_testkit::api::send;
use review_dependencies::Advisories;
use review_findings::{Findings, ScanModule};
use review_pulls::Pulls;
use serde_json::json;
use tracker_core::Tracker;

use crate::ci_actions::support::{Job, assert_contains, count_rows, start, tag};

const UNSAFE: &str = "name: Greet\ndescription: Greets\nruns:\n  using: composite\n  steps:\n    \
    - {shell: sh, run: 'echo ${{ github.event.issue.title }}'}\n";
const LOCK: &str = r#"{"packages": {"node_modules/pad": {"version": "1.0.0"},
    "node_modules/lint": {"version": "1.0.0", "dev": true}}}"#;

fn modules(engine: &Engine) -> Vec<Box<dyn Module>> {
    let outbound = OutboundConfig {
        allow: "127.0.0.1/32".parse().unwrap(),
        ..OutboundConfig::default()
    };
    let http = HttpClient::new(&outbound).unwrap();
    let findings = Findings::new(&engine.state, Default::default());
    let pulls = Pulls::new(&Tracker::new(&engine.state));
    let advisories = Advisories::new(&findings, Default::default(), http.clone());
    vec![
        Box::new(pulls.tracker.clone()),
        Box::new(pulls.clone()),
        Box::new(ScanModule::new(&findings, &pulls, Vec::new())),
        Box::new(
            ActionsModule::new(engine, http).with_scanner(security_actions::Scanner::new(
                &engine.state.runtime,
                &advisories,
            )),
        ),
        Box::new(advisories),
    ]
}

async fn publish(h: &Harness, name: &str) -> String {
    create_repository(&h.forge, &h.bob, name, false).await;
    let own_workflow =
        "on: push\npermissions: write-all\njobs: {a: {runs-on: x, steps: [run: make]}}";
    let files = [
        ("action.yml", UNSAFE),
        ("package-lock.json", LOCK),
        (".github/workflows/ci.yml", own_workflow),
    ];
    let commit = h.push(&format!("bob/{name}"), "main", &files).await;
    tag(h, &format!("bob/{name}"), "v1").await;
    commit
}

/// Lists the usage of a scope once it has `uses` downloads, all of them scanned.
async fn usage(h: &Harness, scope: UsageScope, uses: u64) -> Vec<ActionUsage> {
    h.forge.frontend().flush().await;
    for _ in 0..6000 {
        h.forge.run_jobs().await;
        let slice = Slice {
            limit: 10,
            offset: 0,
        };
        let rows = list_usage(&h.engine.db, scope, slice).await.unwrap().items;
        if rows.iter().map(|it| it.uses).sum::<u64>() == uses
            && rows.iter().all(|it| it.scan.is_some())
        {
            return rows;
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    panic!("the usage never reached {uses}");
}

#[tokio::test(flavor = "multi_thread")]
async fn local_and_upstream_actions_are_counted_and_scanned() {
    let upstream = start("").await;
    let url = format!("http://{}", upstream.forge.address);
    let h = Box::pin(Harness::start(
        |config| config.actions_upstream = url,
        modules,
    ))
    .await;
    let commits = [publish(&h, "near").await, publish(&upstream, "far").await];
    h.forge.account("root", true).await;
    let affected = ["pad", "lint"]
        .map(|name| json!({"package": {"ecosystem": "npm", "name": name}, "versions": ["1.0.0"]}));
    let record = json!({"id": "MAL-1", "modified": "2025-01-01T00:00:00Z", "affected": affected});
    send(&h.forge, "root", "POST /admin/advisories", record, 200).await;

    let job = Job::start(&h, "").await;
    for uses in ["bob/near@v1", "Bob/Near@v1", "bob/far@v1"] {
        assert_eq!(job.download(uses).await.status, 200);
    }
    let rows = usage(&h, UsageScope::Owner(h.alice.id), 3).await;
    let listed = Vec::from_iter(
        rows.iter()
            .map(|it| (&*it.action, it.uses, it.repositories, it.is_upstream)),
    );
    assert_eq!(
        listed,
        [("bob/near@v1", 2, 1, false), ("bob/far@v1", 1, 1, true)]
    );
    for (row, commit) in rows.iter().zip(commits) {
        let scan = row.scan.as_ref().unwrap();
        let rules = Vec::from_iter(scan.findings.iter().map(|it| &*it.rule));
        assert_eq!(rules, ["MAL-1", "workflow/script-injection"], "{scan:?}");
        assert_eq!((&row.commit, scan.warnings.len()), (&commit, 0));
    }
    assert!(usage(&h, UsageScope::Owner(h.bob.id), 0).await.is_empty());
    assert_eq!(usage(&h, UsageScope::Site, 3).await.len(), 2);
    assert_contains(
        &Browser::new(&h.forge)
            .page("/explore/actions/bob/near")
            .await,
        "2 uses",
    );

    h.clock.advance(Duration::from_secs(33 * 24 * 60 * 60));
    h.forge.run_jobs().await;
    assert_eq!(count_rows(&h, "ci_action_usage").await, 0);
    assert_eq!(count_rows(&h, "ci_action_scans").await, 0);
}
