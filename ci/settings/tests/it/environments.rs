//! Environments and their rules.

use ci_engine::{Conclusion, Status};
use platform_db::sql;
use serde_json::{Value, json};

use crate::ci_settings::{PAGES, World, assert_has, workflow};

const LIST: &str = "/repos/acme/tool/environments";

async fn team(w: &World, body: Value) -> Value {
    w.call(&format!("POST /orgs/acme/teams {body} -> 201"))
        .await["id"]
        .take()
}

#[tokio::test]
async fn faulty_rules_and_too_many_environments_are_refused() {
    let w = World::start().await;
    let team = team(&w, json!({ "name": "idle" })).await;
    let bob = format!(r#"{{"type":"User","id":{}}}"#, w.bob.id);
    let script = r#"
        PUT ~/a {"reviewers":[BOB]} -> 422 no user
        PUT ~/a {"reviewers":[{"type":"Team","id":TEAM}]} -> 422 no team
        PATCH /teams/TEAM {"includes_all_repositories":true} -> 200
        PUT /repos/alice/app/environments/a {"reviewers":[{"type":"Team","id":TEAM}]} -> 422 no team
        PUT ~/a {"reviewers":[{"type":"Bot","id":1}]} -> 422 reviewers[0].type
        PUT ~/a {"reviewers":[MANY]} -> 422 at most 20
        PUT ~/a {"wait_timer":-1} -> 422 from 0 to 43200
        PUT ~/a {"can_admins_bypass":true} -> 422 does not support
        PUT ~/a {"deployment_branch_policy":{"custom_branch_policies":true}} -> 422 put patterns
        PUT ~/a {"deployment_branch_policy":{"tags":["v[1"]}} -> 422 invalid pattern `v[1`
        PUT ~/a {"deployment_branch_policy":{"branches":["!main"]}} -> 422 only exclude
        PUT ~/a {"deployment_branch_policy":{"branches":["a\u0000"]}} -> 422 one line
        PUT ~/a {"deployment_branch_policy":{"branches":["LONG"]}} -> 422 4096 bytes
        PUT ~/a%00 -> 422 one line
        PUT ~/%20a -> 422 one line
        PUT ~/LONG -> 422 one line"#;
    let script = script.replace('~', LIST).replace("LONG", &"a".repeat(4097));
    let script = script
        .replace("MANY", &["BOB"; 21].join(","))
        .replace("BOB", &bob);
    w.call(&script.replace("TEAM", &team.to_string())).await;
    assert_eq!(w.count("ci_environments").await, 0);

    let insert = "INSERT INTO ci_environments (id, repository_id, name, name_key, rules, created, updated) \
                  VALUES ($1, $2, $3, $3, '{}', 0, 0)";
    let rows = (1..100).map(|n: i64| sql!(insert, n, w.repository.key, n.to_string()));
    w.engine.db.execute(Vec::from_iter(rows)).await.unwrap();
    let script = "PUT ~/last -> 200
        PUT ~/more -> 422 already 100 environments
        PUT ~/last -> 200
        DELETE ~/last -> 204
        DELETE ~/last -> 404";
    w.call(&script.replace('~', "/repos/alice/app/environments"))
        .await;
    let actions = "environment.create environment.delete environment.edit";
    assert_eq!(w.audited().await, actions);
}

#[tokio::test]
async fn rules_are_kept_until_they_are_removed() {
    let w = World::start().await;
    let parent = json!({ "name": "all", "includes_all_repositories": true });
    let parent = team(&w, parent).await;
    let ops = team(&w, json!({ "name": "ops", "parent": parent })).await;
    let put = async |body: Value| {
        w.call(&format!("PUT {LIST}/EU%2F%C3%9Cber {body} -> 200"))
            .await
    };
    let reviewers = json!([{ "type": "User", "id": w.alice.id }, { "type": "Team", "id": ops }]);
    put(json!({ "wait_timer": 5, "prevent_self_review": true, "reviewers": reviewers })).await;
    let saved = put(json!({ "deployment_branch_policy": { "branches": ["main"] } })).await;
    let reviewers = json!([
        { "type": "User", "reviewer": { "id": w.alice.id, "login": "alice" } },
        { "type": "Team", "reviewer": { "id": ops, "name": "ops" } },
    ]);
    let timer = json!({ "type": "wait_timer", "wait_timer": 5 });
    let review = json!({ "type": "required_reviewers", "prevent_self_review": true, "reviewers": reviewers });
    let rules = json!([timer, review, { "type": "branch_policy" }]);
    assert_eq!(saved["protection_rules"], rules);
    assert_has(&saved.to_string(), r#""EU/Über"|"branches":["main"]"#);
    assert_eq!(w.get(&format!("{LIST}/eu%2F%C3%BCber")).await, saved);

    let page = "/acme/tool/settings/actions/environments/EU%2F%C3%9Cber";
    assert!(saved["html_url"].as_str().unwrap().ends_with(page));
    w.save(page, "", "").await;
    let list = json!({ "total_count": 1, "environments": [saved] });
    assert_eq!(w.get(LIST).await, list);
    w.call(&format!("DELETE /teams/{ops} -> 204")).await;
    w.page(page, "A reviewer no longer exists").await;
    let cleared = put(json!({ "reviewers": null, "deployment_branch_policy": null })).await;
    assert_eq!(cleared["protection_rules"], json!([timer]));
}

#[tokio::test]
async fn waiting_jobs_follow_changed_rules_and_fail_with_their_environment() {
    let w = World::start().await;
    let list = format!("{PAGES}/environments");
    let page = format!("{list}/Live");
    w.save(&list, "", "name= Live ").await;
    let parts = r#"already an environment|value="LIVE""#;
    w.refuse(&list, "name=LIVE", 409, parts).await;
    let parts = "no user “bob”|alice, bob|>v*</textarea>";
    w.refuse(&page, "users=alice, bob&tags=v*", 422, parts)
        .await;
    let fields = "users=@Alice&branches=dev\r\n\r\n ma* \r\n";
    w.save(&page, "", fields).await;

    // These are more runs than one background job wakes.
    let file = workflow("environment: live");
    for _ in 0..41 {
        let run = w.engine.start_run(&w.repository, w.new_run(&file));
        Box::pin(run).await.unwrap();
    }
    w.forge.run_jobs().await;
    assert_eq!(w.count("ci_jobs WHERE status = 'waiting'").await, 41);
    w.save(&page, "", "users=").await;
    w.forge.run_jobs().await;
    assert_eq!(w.count("ci_jobs WHERE status = 'queued'").await, 41);
    let overrides =
        "audit_events WHERE action = 'ci.environment.override' AND details LIKE '%reviewers%'";
    assert_eq!(w.count(overrides).await, 1);

    w.save(&page, "", "wait_minutes=60").await;
    let run = w.run(&file).await;
    let job = w.job(&run, "build").await;
    assert_eq!(job.status, Status::Waiting);
    let parts = format!("{}|>waiting<|#42", job.page_path());
    let deployments = w.page(&format!("{page}/deployments"), &parts).await;
    assert_eq!(deployments.matches("/jobs/").count(), 10);
    w.page(&list, "Waits 60 minutes|Selected branches").await;

    let values = r#"PUT /repos/alice/app/environments/live/secrets/key {"data":"x"} -> 201
        POST /repos/alice/app/environments/live/variables/name {"value":"x"} -> 201"#;
    w.call(values).await;
    assert_has(&w.save(&page, "/delete", "").await, "No environments");
    assert_eq!(w.reload(&run).await.conclusion, Some(Conclusion::Failure));
    assert_eq!(w.count("ci_variables").await, 0);
    assert_eq!(w.count("module_secrets WHERE kind = 'ci.secret'").await, 0);
}

#[tokio::test]
async fn the_security_gate_is_a_rule_of_an_environment() {
    let w = World::start().await;
    let script = r#"
        PUT /repos/alice/app/environments/live {"block_on_findings":"severe"} -> 422 high or critical
        PUT /repos/alice/app/environments/live {"block_on_findings":"High"} -> 200 "block_on_findings":"high"
        PUT /repos/alice/app/environments/live {"wait_timer":0} -> 200 "block_on_findings":"high""#;
    w.call(script).await;
    let run = w.run(&workflow("environment: live")).await;
    w.clock.advance(std::time::Duration::from_secs(6));
    assert_has(&w.job(&run, "build").await.message, "no security scanner");

    let page = format!("{PAGES}/environments/live");
    w.page(&page, r#"value="high" selected"#).await;
    w.save(&page, "", "block_on_findings=critical").await;
    let script = r#"
        GET /repos/alice/app/environments/live -> 200 "block_on_findings":"critical"
        PUT /repos/alice/app/environments/live {"block_on_findings":null} -> 200 "block_on_findings":null"#;
    w.call(script).await;
}
