//! Rule suites, the page that lists them, and replays.

use std::time::Duration;

use platform_db::sql;
use platform_testkit::pulls::Project;
use platform_testkit::{Browser, Request, TestForge, api, manual_clock};
use serde_json::{Value, json};

use crate::review_protection::expect;
use crate::review_protection::rulesets::{OF_ACME, add, push_to, ruleset, start_site};

const OF_APP: &str = "/repos/acme/app/rulesets";

/// Returns a ruleset for all repositories of acme, whose owners may bypass it.
fn of_acme(name: &str, types: &[&str]) -> Value {
    let mut document = ruleset(name, types);
    document["conditions"]["repository_name"] = json!({ "include": ["~ALL"] });
    document["bypass_actors"] = json!([{ "actor_type": "OrganizationAdmin" }]);
    document
}

/// Gives the app a ruleset that would refuse new branches, and returns its id.
async fn add_trial(project: &Project) -> String {
    let mut trial = ruleset("<Trial>", &["creation"]);
    trial["enforcement"] = json!("evaluate");
    let path = add(project, OF_APP, trial).await;
    path.rsplit('/').next().unwrap().to_owned()
}

/// Returns an expression for each stored suite, oldest first.
async fn stored(project: &Project, expression: &str) -> Vec<String> {
    let frontend = project.forge.frontend();
    frontend.flush().await;
    let query = sql!(format!(
        "SELECT {expression} AS entry FROM rule_suites ORDER BY id"
    ));
    frontend.state().forge.db.fetch_all(query).await.unwrap()
}

#[tokio::test]
async fn the_page_shows_what_passed_failed_and_was_bypassed() {
    let (project, _) = start_site(TestForge::builder()).await;
    add(&project, OF_ACME, of_acme("Keep", &["non_fast_forward"])).await;
    let trial = add_trial(&project).await;
    project.commit_here(&[("a", "a")]).await;
    for (user, repository, refspec, refusal) in [
        ("bob", "acme/app", "HEAD:refs/heads/main", ""),
        ("bob", "acme/app", "HEAD:refs/heads/topic", ""),
        ("bob", "acme/app", "+HEAD~1:refs/heads/main", "force-push"),
        ("alice", "acme/app", "+HEAD~1:refs/heads/main", ""),
        ("bob", "acme/app", "HEAD:refs/tags/uncovered", ""),
        ("bob", "alice/project", "HEAD:refs/heads/main", ""),
    ] {
        push_to(&project, user, repository, refspec, refusal).await;
    }
    let results = stored(&project, "result || ' ' || evaluation_result").await;
    assert_eq!(
        results,
        ["pass pass", "pass fail", "fail fail", "bypass bypass"]
    );
    Box::pin(check_insights(&project, &trial)).await;
}

async fn check_insights(project: &Project, trial: &str) {
    let (own, of_organization) = (
        "/acme/app/settings/rule-insights",
        "/org/acme/settings/rule-insights",
    );
    let (site, root) = (
        "/-/admin/rule-insights",
        Browser::sign_in(&project.forge, "root").await,
    );
    for (path, query, count) in [
        (own, String::new(), 4),
        (own, "ref=topic".to_owned(), 1),
        (own, "ref=refs/tags/topic".to_owned(), 0),
        (own, "actor_name=Alice&time_period=hour".to_owned(), 1),
        (own, "rule_suite_result=fail".to_owned(), 1),
        (
            own,
            "rule_suite_result=fail&evaluate_status=evaluate".to_owned(),
            2,
        ),
        (own, format!("ruleset={trial}&rule_suite_result=fail"), 1),
        (own, format!("ruleset={trial}&rule_suite_result=pass"), 3),
        (own, "ruleset=1".to_owned(), 0),
        ("/alice/project/settings/rule-insights", String::new(), 0),
        (
            of_organization,
            "repository_name=App&evaluate_status=active".to_owned(),
            4,
        ),
        (site, "rule_suite_result=bypass".to_owned(), 1),
        (site, "repository_name=alice/app".to_owned(), 0),
    ] {
        let page = root.page(&format!("{path}?{query}")).await;
        assert_eq!(
            page.matches(r#"class="rule-suite""#).count(),
            count,
            "{path}?{query}"
        );
    }
    for query in ["time_period=year", "ref=%00", "rule_suite_result=maybe"] {
        assert_eq!(
            root.get(&format!("{own}?{query}")).await.status,
            422,
            "{query}"
        );
    }

    let bob = Browser::sign_in(&project.forge, "bob").await;
    let page = bob.page(own).await;
    for text in [
        "Would fail",
        "Bypassed",
        "&lt;Trial&gt;",
        "does not allow you to force-push",
    ] {
        assert!(page.contains(text), "{text}: {page}");
    }
    for path in [
        of_organization,
        site,
        "/alice/project/settings/rule-insights",
    ] {
        assert!([403, 404].contains(&bob.get(path).await.status), "{path}");
    }
}

#[tokio::test]
async fn suites_are_bounded_expire_and_go_with_their_repository() {
    let (runtime, clock) = manual_clock();
    let (project, protection) = start_site(TestForge::builder().runtime(runtime)).await;
    add_trial(&project).await;
    project.commit_here(&[("a", "a")]).await;
    let url = project.forge.url("bob", "acme/app.git");
    let refspecs = Vec::from_iter((0..105).map(|it| format!("HEAD:refs/heads/b{it}")));
    let mut args = vec!["push", url.as_str(), "HEAD:refs/heads/main"];
    args.extend(refspecs.iter().map(String::as_str));
    expect(&project, &args, "").await;
    let mut rows = stored(
        &project,
        "evaluation_result || ' ' || CAST(omitted_count AS TEXT)",
    )
    .await;
    assert_eq!(rows.len(), 101);
    rows.sort();
    rows.dedup();
    assert_eq!(rows, ["fail 0", "fail 5", "pass 0"]);

    project.forge.run_jobs().await;
    clock.advance(Duration::from_hours(31 * 24));
    project.forge.run_jobs().await;
    push_to(&project, "bob", "acme/app", "HEAD:refs/heads/later", "").await;
    assert_eq!(stored(&project, "ref_name").await, ["refs/heads/later"]);

    push_to(&project, "bob", "acme/app", "HEAD:refs/heads/buffered", "").await;
    let repositories = &protection.state.forge.repositories;
    let app = repositories.find("acme", "app").await.unwrap().unwrap();
    repositories.delete(&app).await.unwrap();
    project.forge.run_jobs().await;
    assert!(stored(&project, "ref_name").await.is_empty());
}

/// Replays as root until the history has this many updates that the ruleset covers.
async fn replay(project: &Project, path: &str, document: &Value, updates: u64) -> Value {
    let (line, mut found) = (format!("POST {path}/replay"), Value::Null);
    for _ in 0..500 {
        project.forge.run_jobs().await;
        found = api::send(&project.forge, "root", &line, document.clone(), 200)
            .await
            .json();
        if found["update_count"] == updates {
            break;
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    assert_eq!(found["update_count"], updates, "{found}");
    found
}

/// Describes each update of a replay's list by its pusher, its ref and its first violated rule.
fn describe(list: &Value) -> Vec<String> {
    let text = |it: &Value| {
        format!(
            "{} {} {}",
            it["actor_name"], it["ref"], it["violations"][0]["rule_type"]
        )
    };
    Vec::from_iter(
        list.as_array()
            .unwrap()
            .iter()
            .map(|it| text(it).replace('"', "")),
    )
}

#[tokio::test]
async fn a_replay_names_the_pushes_that_a_ruleset_would_have_refused() {
    let (project, protection) = start_site(TestForge::builder()).await;
    let forge = &project.forge;
    api::send(
        forge,
        "alice",
        "PATCH /repos/acme/app",
        json!({ "private": true }),
        200,
    )
    .await;
    project.commit_here(&[("keys/id", "a")]).await;
    for (user, refspec) in [
        ("bob", "HEAD:refs/heads/topic"),
        ("bob", "HEAD:refs/heads/main"),
        ("bob", "+HEAD~1:refs/heads/main"),
        ("alice", "+HEAD~1:refs/heads/topic"),
    ] {
        push_to(&project, user, "acme/app", refspec, "").await;
    }

    let mut rewrites = of_acme("Keep", &["non_fast_forward"]);
    let checks = json!({ "type": "required_status_checks", "parameters": { "required_status_checks": [{ "context": "ci" }] } });
    rewrites["rules"].as_array_mut().unwrap().push(checks);
    let found = replay(&project, OF_ACME, &rewrites, 5).await;
    assert_eq!(
        describe(&found["refused"]),
        ["bob refs/heads/main non_fast_forward"]
    );
    assert_eq!(
        describe(&found["bypassed"]),
        ["alice refs/heads/topic non_fast_forward"]
    );
    assert_eq!(found["unjudged"][0]["rule_type"], "required_status_checks");

    // The commit was new only once, although no ref has it today.
    let rule = json!({ "type": "file_path_restriction", "parameters": { "restricted_file_paths": ["keys/**"] } });
    let paths = json!({ "target": "push", "rules": [rule] });
    for (path, updates) in [(OF_APP, 5), ("/admin/rulesets", 6)] {
        let found = replay(&project, path, &paths, updates).await;
        assert_eq!(
            describe(&found["refused"]),
            ["bob refs/heads/topic file_path_restriction"]
        );
        assert!(found["refused"].to_string().contains("keys/id"), "{found}");
    }

    let alice = protection
        .state
        .forge
        .accounts
        .by_name("alice")
        .await
        .unwrap()
        .unwrap();
    let token = forge.token(&alice, &["write:organization"]).await;
    let request = Request::new("POST", "/api/v1/orgs/acme/rulesets/replay").json(&rewrites);
    let hidden = forge.send(request.token(&token)).await.json();
    assert_eq!(
        (&hidden["repository_count"], &hidden["refused"]),
        (&json!(0), &json!([]))
    );
    api::send(
        forge,
        "bob",
        "POST /orgs/acme/rulesets/replay",
        rewrites.clone(),
        403,
    )
    .await;
    rewrites["conditions"]["repository_name"]["include"] = json!(["other"]);
    assert_eq!(
        replay(&project, OF_ACME, &rewrites, 0).await["repository_count"],
        0
    );
    api::send(
        forge,
        "bob",
        &format!("POST {OF_APP}/replay"),
        ruleset("Odd", &["odd"]),
        422,
    )
    .await;
    assert!(stored(&project, "ref_name").await.is_empty());
}
