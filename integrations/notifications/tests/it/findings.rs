//! Notifications of new security findings.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use frontend_home::{ActivityModule, HomeModule};
use frontend_orgs::OrgsModule;
use git_store::View;
use platform_testkit::smtp::{PUBLIC_URL, Sink};
use platform_testkit::{TestForge, api, manual_clock};
use review_findings::{Config, Findings, Report, ScanModule, Scope, Target};
use review_pulls::Pulls;
use runtime::ManualClock;
use scan_core::{Category, Finding, Severity};
use serde_json::{Value, json};
use tracker_core::Tracker;
use tracker_notifications::NotificationsModule;

struct Site {
    forge: TestForge,
    findings: Findings,
    clock: ManualClock,
}

impl Site {
    async fn start(sink: Option<&Sink>) -> Self {
        let ((runtime, clock), first) = (manual_clock(), Arc::new(OnceLock::new()));
        let slot = Arc::clone(&first);
        let builder = TestForge::builder().runtime(runtime).modules(move |state| {
            let config = Config {
                scan_delay: Duration::ZERO,
                ..Config::default()
            };
            let (tracker, findings) = (Tracker::new(state), Findings::new(state, config));
            slot.get_or_init(|| findings.clone());
            vec![
                Box::new(HomeModule),
                Box::new(OrgsModule::new(state)),
                Box::new(ActivityModule::new(state)),
                Box::new(tracker.clone()),
                Box::new(ScanModule::new(
                    &findings,
                    &Pulls::new(&tracker),
                    Vec::new(),
                )),
                Box::new(NotificationsModule::new(&tracker)),
            ]
        });
        let forge = Box::pin(builder.start_with(|config| {
            if let Some(sink) = sink {
                config.public_url = Some(PUBLIC_URL.to_owned());
                config.mail = sink.config.clone();
            }
        }))
        .await;
        forge.run_jobs().await;
        forge.user("alice").await;
        let findings = first.get().unwrap().clone();
        Self {
            forge,
            findings,
            clock,
        }
    }

    async fn send(&self, user: &str, line: &str, body: Value, status: u16) {
        api::send(&self.forge, user, line, body, status).await;
    }

    /// Records the findings of one of alice's repositories, and delivers them.
    async fn record(&self, name: &str, found: &[(&str, Severity)]) {
        let state = &self.findings.state;
        let repository = state
            .forge
            .repositories
            .find("alice", name)
            .await
            .unwrap()
            .unwrap();
        let view = Arc::new(View::open(&state.git, &repository).await.unwrap());
        let target = Target {
            repository,
            view,
            scope: Scope::DefaultBranch,
            commit: "1".repeat(40).parse().unwrap(),
            base: None,
        };
        let mut report = Report::default();
        report.findings.extend(
            found
                .iter()
                .map(|&(title, severity)| Finding::new(title, Category::Code, severity, title)),
        );
        self.findings.record(&target, "tool", report).await.unwrap();
        self.forge.run_jobs().await;
    }

    async fn unread(&self, user: &str) -> Vec<Value> {
        let line = "GET /notifications?subject-type=repository&limit=50";
        let threads = api::send(&self.forge, user, line, json!(null), 200)
            .await
            .json();
        threads
            .as_array()
            .unwrap()
            .iter()
            .map(|it| it["subject"]["title"].clone())
            .collect()
    }
}

#[tokio::test]
async fn severe_findings_are_told_once_to_those_who_may_see_them() {
    let site = Site::start(None).await;
    site.send("alice", "POST /user/repos", json!({"name": "app"}), 201)
        .await;
    let grant = async |user: &str, level: &str| {
        let line = format!("PUT /repos/alice/app/collaborators/{user}");
        site.send("alice", &line, json!({"permission": level}), 204)
            .await;
    };
    for (user, level) in [
        ("bob", "write"),
        ("carol", "read"),
        ("dave", "admin"),
        ("erin", "write"),
    ] {
        site.forge.user(user).await;
        grant(user, level).await;
    }
    for user in ["bob", "carol"] {
        site.send(user, "PUT /repos/alice/app/subscription", json!(null), 200)
            .await;
    }
    let found = [
        ("A", Severity::High),
        ("B", Severity::Critical),
        ("C", Severity::Low),
        ("D", Severity::High),
    ];
    site.record("app", &found[..2]).await;
    for user in ["alice", "bob", "dave"] {
        assert_eq!(
            site.unread(user).await,
            ["New critical finding, and 1 more: B"],
            "{user}"
        );
    }
    grant("bob", "read").await;
    site.send("alice", "PUT /notifications", json!(null), 205)
        .await;
    site.record("app", &found[..3]).await;
    for user in ["alice", "bob", "carol", "erin"] {
        assert!(site.unread(user).await.is_empty(), "{user}");
    }
    site.record("app", &found).await;
    assert_eq!(site.unread("alice").await, ["New high finding: D"]);
}

#[tokio::test]
async fn findings_in_many_repositories_share_one_mail() {
    let Some(mut sink) = Sink::start("none").await else {
        return;
    };
    let site = Site::start(Some(&sink)).await;
    let found = [("A", Severity::High), ("B", Severity::Critical)];
    for name in (0..22).map(|it| format!("app{it}")) {
        site.send("alice", "POST /user/repos", json!({"name": name}), 201)
            .await;
        site.record(&name, &found[..1]).await;
    }
    assert_eq!(site.unread("alice").await.len(), 20);
    site.clock.advance(Duration::from_secs(300));
    let mail = sink.receive(&site.forge, "alice@example.org").await;
    assert_eq!(mail.subject, "New security findings in 22 repositories");
    assert!(mail.body.contains("/alice/app21/security/findings"));
    // The next mail waits for the end of the hour.
    for name in ["app0", "app1"] {
        site.record(name, &found).await;
        site.clock.advance(Duration::from_secs(1800));
        site.forge.run_jobs().await;
    }
    let mail = sink.receive(&site.forge, "alice@example.org").await;
    assert_eq!(mail.subject, "New security findings in 2 repositories");
}
