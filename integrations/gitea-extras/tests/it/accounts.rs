use platform_db::sql;

use crate::integrations_gitea::{run, start, token};

#[tokio::test]
async fn a_token_describes_and_revokes_itself() {
    let project = start().await;
    let narrow = token(&project, &["read:package"]).await;
    let other = token(&project, &["read:user"]).await;
    let script = r#"
        $narrow GET /token => 200 {"scopes":["read:package"],"user":{"login":"alice"}}
        - GET /token => 401
        alice GET /token => 404 personal access token
        alice DELETE /token => 404
        $narrow DELETE /token => 204
        $narrow GET /token => 401
        $other GET /token => 200 {"scopes":["read:user"]}"#;
    run(project, &[("narrow", &narrow), ("other", &other)], script).await;
}

#[tokio::test]
async fn an_owner_deletes_the_repositories_that_an_organization_has() {
    let project = start().await;
    let narrow = token(&project, &["write:organization"]).await;
    let public = token(&project, &["all", "public-only"]).await;
    let script = r#"
        alice POST /orgs {"username":"acme"} => 201
        alice DELETE /orgs/acme/repos => 204
        alice POST /orgs/acme/repos {"name":"one"} => 201
        alice POST /orgs/acme/repos {"name":"two","private":true} => 201
        alice PATCH /repos/acme/two {"archived":true} => 200
        bob DELETE /orgs/acme/repos => 403
        $narrow DELETE /orgs/acme/repos => 403 write:repository
        $public DELETE /orgs/acme/repos => 403
        alice DELETE /orgs/acme/repos => 202
        alice POST /orgs/acme/repos {"name":"later"} => 201
        jobs
        alice GET /orgs/acme/repos => 200 /name=later
        alice GET ~ => 200"#;
    let project = run(project, &[("narrow", &narrow), ("public", &public)], script).await;
    let query = sql!("SELECT actor_name FROM audit_events WHERE action = 'repository.delete'");
    let actors: Vec<String> = project.forge.forge.db.fetch_all(query).await.unwrap();
    assert_eq!(actors, ["alice", "alice"]);
}

#[tokio::test]
async fn those_with_access_learn_who_can_be_assigned() {
    let script = "
        alice GET ~/assignees/bob => 204
        bob GET ~/assignees/alice => 204
        alice GET ~/assignees/carol => 404
        alice GET ~/assignees/nobody => 404
        carol GET ~/assignees/bob => 403
        - GET ~/assignees/bob => 401";
    run(start().await, &[], script).await;
}
