//! Rules in the tables of release 1.1.0, during and after an upgrade.

use std::sync::Arc;

use frontend_core::Module;
use platform_db::{Db, sql};
use platform_testkit::pulls::Project;
use platform_testkit::{TestForge, api};
use runtime::Runtime;
use serde_json::{Value, json};
use storage_node_memory::MemoryStorage;

use crate::review_protection::rulesets::{
    OF_ACME, OF_SITE, OWN, add, push_to, ruleset, start_site,
};
use crate::review_protection::{change, protect, push};

async fn count(db: &Db, rows: &str) -> u64 {
    db.fetch_one(sql!(format!("SELECT count(*) FROM {rows}")))
        .await
        .unwrap()
}

/// Stores a branch rule, a ruleset and a tag rule of the project, and a branch rule of acme, as release 1.1.0 did.
async fn store_former_rules(project: &Project) {
    let (forge, repository) = (&project.forge.forge, project.repository().await);
    let app = forge
        .repositories
        .find("acme", "app")
        .await
        .unwrap()
        .unwrap();
    let bob = forge.accounts.by_name("bob").await.unwrap().unwrap().id;
    let mut document = ruleset("Closed", &["creation"]);
    document["target"] = "branch".into();
    document["bypass_actors"] = json!([{ "actor_type": "RepositoryRole", "actor_id": 5 }]);
    let set = json!({
        "bypassers": { "level": "admin" },
        "ruleset": { "document": document, "exempt": { "level": "admin" }, "exempts_deploy_keys": false },
    });
    let main = json!({ "enable_bypass_allowlist": false, "enable_checked_bypass": true, "bypassers": { "users": [bob] } });
    let rows = [
        ("branch", "main", main),
        ("branch", "\tClosed", set),
        ("tag", "/^v\\d$/", json!({ "users": [bob] })),
    ];
    for ((kind, pattern, settings), id) in rows.into_iter().zip(1_i64..) {
        let insert = "INSERT INTO protection_rules (id, repository_id, kind, pattern, priority, settings, created, updated, \
                      revision) VALUES ($1, $2, $3, $4, 7, $5, 1000, 2000, 3)";
        let insert = sql!(
            insert,
            id,
            repository.key,
            kind,
            pattern,
            settings.to_string()
        );
        forge.db.execute(insert).await.unwrap();
    }
    let insert = "INSERT INTO organization_rules (id, organization_id, kind, pattern, priority, settings, selection, created, \
                  updated, revision) VALUES (4, $1, 'branch', '~DEFAULT_BRANCH', 1, '{}', $2, 1000, 2000, 1)";
    let selection = json!({ "included": ["a*"], "excluded": ["all"] }).to_string();
    forge
        .db
        .execute(sql!(insert, app.owner.id, selection))
        .await
        .unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn stored_rules_hold_before_and_after_they_move() {
    let (project, protection) = start_site(TestForge::builder()).await;
    let forge = &project.forge.forge;
    store_former_rules(&project).await;
    project.commit_here(&[("a", "1")]).await;

    let mut views = Vec::new();
    for round in 0..2 {
        push(&project, "bob", "HEAD:main", "the branch rule \"main\"").await;
        push(
            &project,
            "bob",
            "HEAD:refs/heads/new",
            "the ruleset \"Closed\"",
        )
        .await;
        push(
            &project,
            "alice",
            &format!("HEAD:refs/heads/new{round}"),
            "",
        )
        .await;
        push(&project, "alice", "HEAD:refs/tags/v9", "the tag rule").await;
        push(&project, "bob", &format!("HEAD:refs/tags/v{round}"), "").await;
        push_to(
            &project,
            "bob",
            "acme/app",
            "HEAD:main",
            "the organisation's branch rule",
        )
        .await;
        let of_acme = api::call(
            &project.forge,
            "alice",
            "GET /orgs/acme/branch_protections",
            200,
        )
        .await;
        views.push([
            project.get("/branch_protections").await,
            project.get("/tag_protections").await,
            of_acme.json(),
        ]);
        protection.prepare().await.unwrap();
        assert_eq!(count(&forge.db, "rulesets").await, 4);
    }
    assert_eq!(views[0], views[1]);
    let [branches, _, of_acme] = &views[1];
    assert_eq!(branches[0]["enable_bypass_allowlist"], true);
    assert_eq!(branches[0]["bypass_allowlist_usernames"], json!(["bob"]));
    assert_eq!(of_acme[0]["excluded_repositories"], json!(["all"]));
    // A forgotten frontend of 1.1.0 reads this column as unsigned, and so refuses pushes.
    let priorities = sql!("SELECT priority FROM protection_rules");
    assert!(forge.db.fetch_all::<u32>(priorities).await.is_err());
}

#[tokio::test(flavor = "multi_thread")]
async fn an_edit_moves_a_rule() {
    let (project, _) = start_site(TestForge::builder()).await;
    let (forge, repository) = (&project.forge.forge, project.repository().await);
    let insert = "INSERT INTO protection_rules (id, repository_id, kind, pattern, priority, settings, created, updated, \
                  revision) VALUES (5, $1, 'branch', 'late', 8, '{}', 1000, 2000, 1)";
    forge
        .db
        .execute(sql!(insert, repository.key))
        .await
        .unwrap();
    project
        .send(
            "alice",
            "POST /branch_protections",
            json!({ "rule_name": "late" }),
            403,
        )
        .await;
    project
        .send(
            "alice",
            "PATCH /branch_protections/late",
            json!({ "required_approvals": 2 }),
            200,
        )
        .await;
    assert_eq!(
        project.get("/branch_protections/late").await["required_approvals"],
        2
    );
    assert_eq!(
        count(&forge.db, "protection_rules WHERE priority >= 0").await,
        0
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn beside_the_previous_release_rules_stay_in_its_tables() {
    let storage = MemoryStorage::new(Runtime::real()).at_machine_version(17);
    let (project, protection) = start_site(TestForge::builder().storage(Arc::new(storage))).await;
    let db = &project.forge.forge.db;
    protect(&project, json!({ "rule_name": "main" })).await;
    change(&project, json!({ "required_approvals": 2 })).await;
    let mut document = ruleset("Closed", &["creation"]);
    document["conditions"]["repository_name"] = json!({ "include": ["~ALL"] });
    let path = add(&project, OF_ACME, document.clone()).await;
    let mut by_topic = document["conditions"].clone();
    by_topic["repository_topic"] = json!({ "include": ["pci"] });
    let mut signed_tags = ruleset("Tags", &["required_signatures"]);
    signed_tags["target"] = "tag".into();
    for (path, input) in [
        (path.as_str(), json!({ "enforcement": "evaluate" })),
        (path.as_str(), json!({ "conditions": by_topic })),
        (
            OWN,
            json!({ "name": "Pushes", "target": "push", "enforcement": "active" }),
        ),
        (OWN, signed_tags),
        (OF_SITE, document),
    ] {
        let refused = api::send(&project.forge, "root", &format!("POST {path}"), input, 409).await;
        assert!(refused.message().contains("finish upgrading"));
    }
    protection.prepare().await.unwrap();
    assert_eq!(count(db, "rulesets").await, 0);

    let own: String = db
        .fetch_one(sql!("SELECT settings FROM protection_rules"))
        .await
        .unwrap();
    assert_eq!(
        serde_json::from_str::<Value>(&own).unwrap()["required_approvals"],
        2
    );
    let query = sql!("SELECT pattern, settings, selection FROM organization_rules");
    let (pattern, settings, selection): (String, String, String) =
        db.fetch_one(query).await.unwrap();
    let [settings, selection] =
        [settings, selection].map(|it| serde_json::from_str::<Value>(&it).unwrap());
    assert_eq!(pattern, "\tClosed");
    assert_eq!(
        settings["ruleset"]["document"]["rules"][0]["type"],
        "creation"
    );
    assert_eq!(selection, json!({ "included": ["*"], "excluded": [] }));
    push_to(&project, "bob", "acme/app", "HEAD:refs/heads/new", "Closed").await;

    // The previous release edits the same row.
    let edit = "UPDATE protection_rules SET settings = $1, revision = revision + 1";
    db.execute(sql!(edit, json!({ "required_approvals": 3 }).to_string()))
        .await
        .unwrap();
    assert_eq!(project.get("/branches/main").await["required_approvals"], 3);
}
