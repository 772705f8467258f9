use std::time::Duration;

use domain::site_policy::SitePolicy;
use domain::tokens::JobGrant;
use github_testkit::pluck;
use serde_json::json;

use crate::github_accounts::support::{logins, start};

#[tokio::test]
async fn teams_pass_their_repositories_on_to_their_children() {
    let (project, alice) = start().await;
    SitePolicy::RequireInvitations
        .set(&project.forge.forge.db, false)
        .await
        .unwrap();
    for (status, body) in [
        (
            201,
            json!({ "name": "Dev", "permission": "push", "repo_names": ["acme/app"] }),
        ),
        (201, json!({ "name": "web", "parent_team_slug": "dev" })),
        (
            422,
            json!({ "name": "ops", "privacy": "secret", "parent_team_slug": "dev" }),
        ),
        (422, json!({ "name": "ops", "maintainers": ["bob"] })),
        (
            404,
            json!({ "name": "ops", "repo_names": ["alice/project"] }),
        ),
    ] {
        alice.send("POST ~/teams", body, status).await;
    }
    assert_eq!(pluck(&alice.get("~/teams").await, "slug"), "owners dev web");
    assert_eq!(
        pluck(&alice.get("~/teams/dev/teams").await, "parent/name"),
        "Dev"
    );
    assert_eq!(alice.get("~/teams/dev").await["repos_count"], 1);
    alice.call("PUT ~/teams/web/memberships/bob", 200).await;
    assert_eq!(logins(&alice, "~/teams/dev/members").await, "bob");
    assert_eq!(
        alice.get("~/teams/dev/memberships/bob").await["state"],
        "active"
    );
    assert_eq!(
        pluck(&alice.by("bob").get("/user/teams").await, "slug"),
        "web"
    );

    let app = alice.under("/repos/acme/app");
    app.send(
        "PUT ~/collaborators/carol",
        json!({ "permission": "pull" }),
        204,
    )
    .await;
    assert_eq!(
        pluck(&app.get("~/collaborators").await, "role_name"),
        "admin write read"
    );
    for (query, expected) in [
        ("permission=push", "alice bob"),
        ("affiliation=direct", "carol"),
        ("affiliation=outside", "carol"),
    ] {
        assert_eq!(
            logins(&app, &format!("~/collaborators?{query}")).await,
            expected
        );
    }
    assert_eq!(pluck(&app.get("~/teams").await, "permission"), "admin push");
    alice
        .send("PATCH ~/teams/web", json!({ "parent_team_id": null }), 200)
        .await;
    app.call("GET ~/collaborators/bob", 404).await;
}

#[tokio::test]
async fn a_team_gains_and_loses_repositories_and_members() {
    let (_project, alice) = start().await;
    alice
        .send("POST ~/teams", json!({ "name": "web" }), 201)
        .await;
    alice.call("PUT ~/teams/web/memberships/alice", 200).await;
    let web = alice.under("/orgs/acme/teams/web");
    web.send(
        "PUT ~/repos/acme/app",
        json!({ "permission": "owner" }),
        422,
    )
    .await;
    web.call("PUT ~/repos/acme/app", 204).await;
    web.call("GET ~/repos/acme/app", 204).await;
    let detailed = web.accept("application/vnd.github.v3.repository+json");
    assert_eq!(
        detailed.get("~/repos/acme/app").await["permissions"]["push"],
        false
    );
    assert_eq!(pluck(&web.get("~/repos").await, "name"), "app");
    for path in ["~/repos/acme/app", "~/memberships/alice", "~"] {
        web.call(&format!("DELETE {path}"), 204).await;
        web.call(&format!("GET {path}"), 404).await;
    }
}

#[tokio::test]
async fn a_job_learns_the_permission_of_a_commenter() {
    let (project, alice) = start().await;
    let alice = alice.under("/repos/alice/project/collaborators");
    let forge = &project.forge.forge;
    let grant = JobGrant::new(&project.repository().await, &[]);
    let expires = forge.db.now().plus(Duration::from_secs(3600));
    let (secret, statements) = forge.tokens.create_for_job(1, grant, expires);
    forge.db.execute(Vec::from(statements)).await.unwrap();
    let job = alice.token(secret.reveal());
    for (name, expected) in [
        ("alice", "admin"),
        ("bob", "write"),
        ("carol", "read"),
        ("github-actions%5Bbot%5D", "none"),
    ] {
        assert_eq!(
            job.get(&format!("~/{name}/permission")).await["permission"],
            expected
        );
    }
    project.fork("bob").await;
    for (line, status) in [
        ("GET ~/nobody/permission", 404),
        ("GET ~/alice", 204),
        ("GET ~/carol", 404),
        ("GET ~", 403),
        ("PUT ~/carol", 403),
        ("DELETE ~/bob", 403),
        ("GET /user", 403),
        ("GET /repos/bob/project/collaborators/bob/permission", 403),
    ] {
        job.call(line, status).await;
    }
    alice.by("carol").call("GET ~/bob/permission", 403).await;
    alice.by("carol").call("GET ~/carol/permission", 200).await;
    alice
        .send("PUT ~/carol", json!({ "permission": "owner" }), 422)
        .await;
    alice.by("bob").call("DELETE ~/bob", 204).await;
    assert_eq!(logins(&alice, "~").await, "alice");
}
