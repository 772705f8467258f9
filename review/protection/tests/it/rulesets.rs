//! Rulesets of the site, organisations and repositories.

use std::sync::Arc;

use async_trait::async_trait;
use axum::Json;
use axum::extract::Path;
use domain::properties::{Definition, Editor, Properties, PropertyValue};
use domain::{Repository, Viewer};
use frontend_core::Module;
use frontend_core::api::ApiError;
use frontend_core::routing::{ApiRouter, post};
use frontend_orgs::OrgsModule;
use frontend_ref_history::RefHistoryModule;
use git_id::{ObjectId, RefName};
use git_pack::Objects;
use git_serve::RefCommand;
use git_store::{CheckError, PushOrigin};
use platform_db::sql;
use platform_testkit::TestForge;
use platform_testkit::api;
use platform_testkit::forge::Builder;
use platform_testkit::pulls::Project;
use review_protection::{Attempt, Evaluator, History, Protection, RuleId, Ruleset, RulesetEditor};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::review_protection::{expect, protect, push};

pub(super) const OWN: &str = "/repos/alice/project/rulesets";
pub(super) const OF_ACME: &str = "/orgs/acme/rulesets";
pub(super) const OF_SITE: &str = "/admin/rulesets";

/// Mounts the editor, whose routes belong to GitHub's API.
#[derive(Debug)]
pub(super) struct EditorRoutes;

#[derive(Deserialize)]
struct IdPath {
    id: Option<i64>,
}

async fn save(
    editor: RulesetEditor,
    Path(path): Path<IdPath>,
    Json(input): Json<Value>,
) -> Result<Json<RuleId>, ApiError> {
    Ok(Json(editor.save(path.id.map(RuleId), &input).await?.id))
}

impl Module for EditorRoutes {
    fn api_routes(&self) -> ApiRouter {
        let mut routes = ApiRouter::new();
        for holder in ["/repos/{owner}/{repo}", "/orgs/{org}", "/admin"] {
            routes = routes
                .route(&format!("{holder}/rulesets"), post(save))
                .route(&format!("{holder}/rulesets/{{id}}"), post(save));
        }
        routes
    }
}

/// Starts a site with the administrator root, and alice's organisation acme. Its repository `app` has the history of the
/// project, and bob administers it.
pub(super) async fn start_site(builder: Builder) -> (Project, Protection) {
    let builder = builder.modules(|state| {
        vec![
            Box::new(Protection::new(state)),
            Box::new(OrgsModule::new(state)),
            Box::new(RefHistoryModule::new(state)),
            Box::new(EditorRoutes),
        ]
    });
    let project = Project::create(builder.start().await).await;
    let forge = &project.forge;
    forge.account("root", true).await;
    for (line, body, status) in [
        ("POST /orgs", json!({ "username": "acme" }), 201),
        ("POST /orgs/acme/repos", json!({ "name": "app" }), 201),
        (
            "PUT /repos/acme/app/collaborators/bob",
            json!({ "permission": "admin" }),
            204,
        ),
    ] {
        api::send(forge, "alice", line, body, status).await;
    }
    push_to(&project, "alice", "acme/app", "HEAD:refs/heads/main", "").await;
    let protection = Protection::new(forge.frontend().state());
    (project, protection)
}

/// Returns an active ruleset for all branches, with rules of these types.
pub(super) fn ruleset(name: &str, types: &[&str]) -> Value {
    let rules = Vec::from_iter(types.iter().map(|it| json!({ "type": it })));
    json!({ "name": name, "enforcement": "active", "conditions": { "ref_name": { "include": ["~ALL"] } }, "rules": rules })
}

/// Saves a ruleset as root, and returns the path at which it is changed.
pub(super) async fn add(project: &Project, path: &str, document: Value) -> String {
    let saved = api::send(
        &project.forge,
        "root",
        &format!("POST {path}"),
        document,
        200,
    )
    .await;
    format!("{path}/{}", saved.json())
}

pub(super) async fn push_to(
    project: &Project,
    user: &str,
    repository: &str,
    refspec: &str,
    refusal: &str,
) {
    let url = project.forge.url(user, &format!("{repository}.git"));
    expect(project, &["push", &url, refspec], refusal).await;
}

async fn is_protected(project: &Project, repository: &str) -> bool {
    let line = format!("GET /repos/{repository}/branches/main");
    api::call(&project.forge, "alice", &line, 200).await.json()["protected"] == true
}

#[tokio::test(flavor = "multi_thread")]
async fn a_ruleset_of_the_site_binds_all_but_its_bypass_actors() {
    let (project, _) = start_site(TestForge::builder()).await;
    let (forge, mut document) = (&project.forge, ruleset("Closed", &["creation"]));
    api::send(
        forge,
        "alice",
        &format!("POST {OF_SITE}"),
        document.clone(),
        403,
    )
    .await;
    document["bypass_actors"] = json!([{ "actor_type": "EnterpriseOwner" }]);
    document["conditions"]["repository_name"] = json!({ "include": ["~ALL"], "exclude": ["free"] });
    let path = add(&project, OF_SITE, document.clone()).await;
    let (new, refusal) = (
        "HEAD:refs/heads/new",
        "the site's ruleset \"Closed\" does not allow you to create",
    );
    push(&project, "alice", new, refusal).await;
    push_to(&project, "alice", "acme/app", new, refusal).await;
    push(&project, "root", new, "").await;
    let query = "SELECT details FROM audit_events WHERE action = 'branch_protection.override'";
    let details: String = forge.forge.db.fetch_one(sql!(query)).await.unwrap();
    assert!(
        details.contains("bypass_list") && details.contains("creation"),
        "{details}"
    );
    let refused = project
        .send("alice", "PATCH ", json!({ "name": "free" }), 403)
        .await;
    assert!(refused.message().contains("ask a site administrator"));

    for (condition, value, expected) in [
        (
            "organization_name",
            json!({ "include": ["~ALL"] }),
            [true, false],
        ),
        (
            "organization_name",
            json!({ "include": ["~ALL", "~EMUS"], "exclude": ["AC*"] }),
            [false, true],
        ),
        (
            "organization_id",
            json!({ "organization_ids": [7] }),
            [false, false],
        ),
    ] {
        document["conditions"] = json!({ "ref_name": { "include": ["~ALL"] }, condition: value });
        add(&project, &path, document.clone()).await;
        let found = [
            is_protected(&project, "acme/app").await,
            is_protected(&project, "alice/project").await,
        ];
        assert_eq!(found, expected, "{document}");
    }
}

/// Gives a repository the custom property `tier` with the value `gold`.
async fn make_gold(properties: &Properties, app: &Repository) {
    let tier = Definition {
        name: "tier".to_owned(),
        ..Definition::default()
    };
    properties.define(&app.owner, vec![tier]).await.unwrap();
    let gold = vec![(
        "tier".to_owned(),
        Some(PropertyValue::One("gold".to_owned())),
    )];
    let gold = properties
        .prepare(app.owner.id, Editor::Owner, gold)
        .await
        .unwrap();
    properties
        .assign(&gold, std::slice::from_ref(app))
        .await
        .unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn repositories_are_selected_by_id_topic_and_property() {
    let (project, _) = start_site(TestForge::builder()).await;
    let forge = &project.forge;
    let app = forge
        .forge
        .repositories
        .find("acme", "app")
        .await
        .unwrap()
        .unwrap();
    make_gold(&forge.forge.properties, &app).await;
    api::call(forge, "bob", "PUT /repos/acme/app/topics/pci", 204).await;

    let mut document = ruleset("Kept", &["deletion"]);
    api::send(
        forge,
        "root",
        &format!("POST {OF_ACME}"),
        document.clone(),
        422,
    )
    .await;
    document["conditions"]["repository_name"] = json!({ "include": ["other"] });
    let path = add(&project, OF_ACME, document.clone()).await;
    let tier = |value: &str| json!([{ "name": "tier", "property_values": [value] }]);
    for (condition, value, expected) in [
        (
            "repository_id",
            json!({ "repository_ids": [app.key] }),
            true,
        ),
        ("repository_id", json!({ "repository_ids": [7] }), false),
        (
            "repository_property",
            json!({ "include": tier("gold") }),
            true,
        ),
        (
            "repository_property",
            json!({ "include": tier("tin") }),
            false,
        ),
        (
            "repository_property",
            json!({ "exclude": tier("gold") }),
            false,
        ),
        ("repository_topic", json!({ "include": ["docs"] }), false),
        ("repository_topic", json!({ "exclude": ["pci"] }), false),
        (
            "repository_topic",
            json!({ "include": ["docs", "pc*"], "exclude": ["toy"] }),
            true,
        ),
    ] {
        document["conditions"] = json!({ "ref_name": { "include": ["~ALL"] }, condition: value });
        add(&project, &path, document.clone()).await;
        assert_eq!(
            is_protected(&project, "acme/app").await,
            expected,
            "{document}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_an_owner_takes_a_repository_out_of_a_ruleset_by_its_topics() {
    let (project, _) = start_site(TestForge::builder()).await;
    let (forge, mut document) = (&project.forge, ruleset("Kept", &["deletion"]));
    api::call(forge, "bob", "PUT /repos/acme/app/topics/pci", 204).await;
    document["conditions"]["repository_topic"] =
        json!({ "include": ["docs", "pci"], "exclude": ["toy"] });
    add(&project, OF_ACME, document).await;
    for line in [
        "DELETE /repos/acme/app/topics/pci",
        "PUT /repos/acme/app/topics/toy",
        "PUT /repos/acme/app/topics",
    ] {
        let refused = api::send(forge, "bob", line, json!({ "topics": ["web"] }), 403).await;
        assert!(refused.message().contains("would no longer apply"));
    }
    api::send(
        forge,
        "bob",
        "PUT /repos/acme/app/topics",
        json!({ "topics": ["docs"] }),
        204,
    )
    .await;
    api::call(forge, "alice", "DELETE /repos/acme/app/topics/docs", 204).await;
    assert!(!is_protected(&project, "acme/app").await);
    let query = "SELECT count(*) FROM audit_events WHERE action = 'repository.override'";
    assert_eq!(forge.forge.db.fetch_one::<u64>(sql!(query)).await, Ok(1));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_tag_needs_its_checks_and_a_linear_signed_history() {
    let (project, _) = start_site(TestForge::builder()).await;
    let mut document = ruleset("Releases", &["pull_request"]);
    document["target"] = "tag".into();
    api::send(
        &project.forge,
        "root",
        &format!("POST {OWN}"),
        document.clone(),
        422,
    )
    .await;
    let checks = json!({ "type": "required_status_checks", "parameters": { "required_status_checks": [{ "context": "ci" }] } });
    document["rules"] =
        json!([{ "type": "required_linear_history" }, { "type": "required_signatures" }, checks]);
    add(&project, OWN, document).await;
    let identity = ["-c", "user.name=bob", "-c", "user.email=bob@example.org"];
    project
        .git(&[&identity[..], &["tag", "-am", "First", "v1"][..]].concat())
        .await;
    push(&project, "bob", "v1", "have not passed: ci").await;
    let passed = json!({ "context": "ci", "state": "success" });
    project
        .send("bob", "POST /statuses/main", passed, 201)
        .await;
    push(&project, "bob", "v1", "").await;
    let side = project.commit_here(&[("a", "1")]).await;
    push(
        &project,
        "bob",
        "HEAD:refs/tags/v2",
        "requires signed commits",
    )
    .await;
    project.checkout("main").await;
    project
        .git(&["merge", "-q", "--no-ff", "-m", "merge", &side])
        .await;
    push(
        &project,
        "bob",
        "HEAD:refs/tags/v2",
        "requires a linear history",
    )
    .await;
}

/// A repository whose objects cannot be read.
struct Unreadable;

#[async_trait]
impl History for Unreadable {
    async fn objects(&self) -> Result<Objects, CheckError> {
        Err("unreadable".into())
    }

    async fn has_branches(&self) -> Result<bool, CheckError> {
        Ok(true)
    }

    async fn accepted_tips(
        &self,
        _: &Ruleset,
        _: Option<&str>,
    ) -> Result<Vec<ObjectId>, CheckError> {
        Ok(Vec::new())
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_evaluated_ruleset_yields_results_and_blocks_nothing() {
    let (project, protection) = start_site(TestForge::builder()).await;
    let old = project.tip("alice", "main").await.unwrap();
    let new = project.commit_here(&[("a", "1")]).await;
    let mut document = ruleset(
        "Trial",
        &["deletion", "pull_request", "required_signatures"],
    );
    document["enforcement"] = "evaluate".into();
    add(&project, OWN, document).await;
    push(&project, "bob", "HEAD:refs/heads/main", "").await;
    let repository = project.repository().await;
    assert!(
        protection
            .branch_rules(&repository, "main")
            .await
            .unwrap()
            .is_empty()
    );

    let listed = json!({
        "rule_name": "main", "enable_push": true, "enable_push_whitelist": true, "push_whitelist_usernames": ["bob"],
    });
    let bob = project
        .forge
        .forge
        .accounts
        .by_name("bob")
        .await
        .unwrap()
        .unwrap();
    let update = RefCommand {
        name: RefName::branch("main").unwrap(),
        old: old.parse().unwrap(),
        new: new.parse().unwrap(),
    };
    let attempt = Attempt {
        actor: &Viewer::with_password(bob),
        origin: PushOrigin::Client,
        repository: &repository,
        updates: std::slice::from_ref(&update),
        history: &Unreadable,
    };
    let evaluator = Evaluator::new(&protection.state, attempt);
    let mut rulesets: Vec<Arc<Ruleset>> = protection.applying_rulesets(&repository).await.unwrap();
    let found = evaluator.evaluate(&rulesets, &update).await.unwrap();
    let results = Vec::from_iter(
        found
            .iter()
            .map(|it| (it.rule_type, it.result.as_str(), it.refuses())),
    );
    assert_eq!(
        results,
        [
            ("deletion", "pass", false),
            ("pull_request", "fail", false),
            ("unknown", "fail", false)
        ]
    );
    // An active rule that cannot be evaluated fails closed.
    protect(&project, listed).await;
    rulesets = protection.applying_rulesets(&repository).await.unwrap();
    assert!(evaluator.evaluate(&rulesets, &update).await.is_err());

    let damage = "UPDATE rulesets SET document = 'damaged' WHERE enforcement = 'evaluate'";
    project.forge.forge.db.execute(sql!(damage)).await.unwrap();
    push(&project, "bob", "HEAD:refs/heads/other", "").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn one_query_finds_the_rules_of_all_levels() {
    let (builder, log) = TestForge::builder().query_log();
    let (project, protection) = start_site(builder).await;
    add(&project, OF_SITE, ruleset("Kept", &["deletion"])).await;
    let app = project
        .forge
        .forge
        .repositories
        .find("acme", "app")
        .await
        .unwrap()
        .unwrap();
    project.forge.run_jobs().await;
    log.take();
    assert_eq!(protection.applying_rulesets(&app).await.unwrap().len(), 1);
    let mut queries = log.take();
    queries.retain(|sql| {
        ["rules", "repository_topics", "repository_properties"]
            .iter()
            .any(|it| sql.contains(it))
    });
    assert_eq!(queries.len(), 1, "{queries:?}");
}
