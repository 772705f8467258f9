//! Nothing is lost when a repository's owner changes or is deleted.

use std::time::Duration;

use platform_testkit::script::Script;
use platform_testkit::{Browser, PASSWORD};
use tracker_core::limits::RELABELED_ISSUES;

use crate::tracker_api::{start, start_with_clock};

/// A time in which the periodic clean-ups run.
const TWO_DAYS: Duration = Duration::from_secs(48 * 3600);

const SETUP: &str = r#"
    alice POST /orgs {"username":"first"} => 201
    alice POST /orgs {"username":"second"} => 201
    alice POST /orgs/first/repos {"name":"app","auto_init":true} => 201 as app
    alice POST /orgs/first/labels {"name":"bug","color":"f00","description":"Broken"} => 201 as bug
    alice POST /orgs/first/labels {"name":"unused","color":"000"} => 201
    alice POST /repos/first/app/issues {"title":"Crash","labels":[$bug]} => 201
"#;

async fn count(script: &Script, rows: &str) -> u64 {
    let db = &script.forge.forge.db;
    let query = platform_db::sql!(format!("SELECT count(*) FROM {rows}"));
    db.fetch_one(query).await.unwrap()
}

#[tokio::test]
async fn a_transfer_copies_used_labels_and_merges_those_of_one_name() {
    let mut script = start().await;
    script.run(SETUP).await;
    let lines = r#"
        alice POST /orgs/first/labels {"name":"docs","color":"000"} => 201 as docs
        alice POST /orgs/first/labels {"name":"ui","color":"000"} => 201 as ui
        alice POST /repos/first/app/labels {"name":"Docs","color":"111"} => 201 as own
        alice POST /orgs/second/labels {"name":"UI","color":"222"} => 201
        alice POST /repos/first/app/issues/1/labels {"labels":[$docs,$ui,$own]} => 200
        alice POST /orgs/first/repos {"name":"stays"} => 201
        alice POST /repos/first/stays/issues {"title":"Other","labels":[$bug]} => 201
        alice POST /repos/first/app/transfer {"new_owner":"second"} => 202
        - GET /repos/second/app/issues/1/labels => 200 /name=bug,Docs,UI
        - GET /repos/second/app/labels => 200 [{"name":"bug","color":"ff0000","description":"Broken"},{"name":"Docs"}]
        - GET /repos/second/app/issues?labels=bug => 200 /title=Crash
        - GET /repos/first/stays/issues/1/labels => 200 /id=$bug
        alice POST /repos/second/app/transfer {"new_owner":"bob"} => 201
        bob POST /repos/second/app/transfer/accept => 202
        alice DELETE /orgs/second => 204
        - GET /repos/bob/app/issues/1/labels => 200 /name=bug,Docs,UI
    "#;
    script.run(lines).await;
    assert_eq!(count(&script, "issues WHERE label_count = 3").await, 1);
}

#[tokio::test]
async fn a_job_relabels_older_issues_even_after_the_organization_is_deleted() {
    let (mut script, clock) = start_with_clock().await;
    script.run(SETUP).await;
    for _ in 0..RELABELED_ISSUES {
        let line = r#"alice POST /repos/first/app/issues {"title":"More","labels":[$bug]} => 201"#;
        script.run(line).await;
    }
    let lines = r#"
        alice POST /repos/first/app/transfer {"new_owner":"second"} => 202
        - GET /repos/second/app/issues/2/labels => 200 /name=bug
        alice DELETE /orgs/first => 204
        jobs
        - GET /repos/second/app/issues/1/labels => 200 /name=bug
    "#;
    script.run(lines).await;
    clock.advance(TWO_DAYS);
    script.run("jobs").await;
    assert_eq!(count(&script, "labels").await, 1);
}

#[tokio::test]
async fn restorable_repositories_pass_to_the_user_who_deletes_their_organization() {
    let (mut script, clock) = start_with_clock().await;
    script.run(SETUP).await;
    let lines = r#"
        alice PUT /repos/first/app/collaborators/bob {"permission":"write"} => 204
        alice DELETE /repos/first/app => 204
        alice GET /user/deleted/repos => 200 /full_name=first/app
        bob GET /user/deleted/repos => 200 []
        alice DELETE /orgs/first => 204
        jobs
    "#;
    script.run(lines).await;
    clock.advance(TWO_DAYS);
    let lines = r#"
        jobs
        alice GET /user/deleted/repos => 200 /full_name=alice/app
        bob POST /deleted/repos/$app/restore {} => 404
        alice POST /deleted/repos/$app/restore {} => 200 {"private":true,"empty":false}
        alice GET /repos/alice/app/issues/1/labels => 200 /name=bug
        bob GET /repos/alice/app => 404
    "#;
    script.run(lines).await;
    let events = "audit_events WHERE action = 'repository.transfer_deleted'";
    assert_eq!(count(&script, events).await, 1);
}

#[tokio::test]
async fn deleting_a_user_erases_restorable_repositories_only_on_request() {
    let mut script = start().await;
    script.forge.account("admin", true).await;
    script.run("alice DELETE ~ => 204").await;
    let browser = Browser::sign_in(&script.forge, "alice").await;
    let fields = [("confirm", "alice"), ("password", PASSWORD)];
    let refused = browser.post("/user/settings/account/delete", &fields).await;
    assert!(
        refused
            .text()
            .contains("own deleted repositories that can be restored")
    );
    let lines = r#"
        admin GET /user/deleted/repos => 200 []
        bob POST /user/repos {"name":"notes"} => 201
        bob DELETE /repos/bob/notes => 204
        admin DELETE /admin/users/bob?purge=true => 204
        admin DELETE /admin/users/alice => 204
        admin GET /admin/deleted/repos => 200 /full_name=admin/project as project
        admin POST /deleted/repos/$project/restore {} => 200 {"empty":false}
    "#;
    script.run(lines).await;
}

#[tokio::test]
async fn the_limit_of_repositories_covers_the_organizations_that_a_user_creates() {
    let mut script = start().await;
    script.forge.account("admin", true).await;
    script.run(SETUP).await;
    let lines = r#"
        admin PATCH /admin/users/alice {"max_repo_creation":2} => 200
        alice POST /orgs/second/repos {"name":"more"} => 403 limit of repositories
        alice POST /user/repos {"name":"more","auto_init":true} => 403 limit of repositories
        alice POST ~/forks {"organization":"second"} => 403
        alice POST /repos/first/app/transfer {"new_owner":"second"} => 202
        admin POST /admin/users/alice/orgs {"username":"company"} => 201
        alice POST /orgs/company/repos {"name":"more"} => 201
        alice POST /repos/company/more/transfer {"new_owner":"first"} => 403
    "#;
    script.run(lines).await;
}
