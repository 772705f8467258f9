//! GitHub's roles, teams, bypass lists and merge settings, through the routes that they affect.

use crate::github_graphql::fixture::Fixture;
use crate::github_repositories::fixture::Fixture as Table;

/// Returns a site where alice owns `acme` with the private repositories `app` and `lib`. bob and carol are members.
pub(super) async fn organization() -> Table {
    let mut site = Box::pin(Table::of(Box::pin(Fixture::new()).await.project)).await;
    site.set("$app", "/repos/acme/app".to_owned());
    site.set("$file", r#"{"message":"m","content":"eA=="}"#.to_owned());
    let requests = r#"
alice POST /api/v1/orgs {"username":"acme","base_permission":"none"} => 201; /id as $org
alice POST /orgs/acme/repos {"name":"app","private":true,"auto_init":true} => 201
alice POST /orgs/acme/repos {"name":"lib","private":true,"auto_init":true} => 201
alice PUT /orgs/acme/memberships/bob {} => 200
alice PUT /orgs/acme/memberships/carol {} => 200
alice POST $app/issues {"title":"t","labels":["bug"]} => 201
alice GET /api/v1$app/labels/bug => 200; /name = bug
alice GET $app/commits/main => 200; /sha as $base
alice POST $app/git/refs {"ref":"refs/heads/topic","sha":"$base"} => 201
alice PUT $app/contents/t {"message":"Subject","content":"eA==","branch":"topic"} => 201; /commit/sha as $tip
alice POST $app/pulls {"title":"Title","body":"Why","head":"topic","base":"main"} => 201
"#;
    site.run(requests).await;
    site
}

#[tokio::test]
async fn each_role_allows_its_operations_and_no_higher_ones() {
    let mut site = organization().await;
    #[rustfmt::skip]
    let operations = [
        (0, "GET $app/issues/1", 200),
        (1, r#"PATCH $app/issues/1 {"state":"closed","labels":["bug"],"assignees":["alice"]}"#, 200),
        (1, r#"PUT $app/issues/2/labels ["bug"]"#, 200),
        (1, r#"PATCH $app/pulls/2 {"state":"open"}"#, 200),
        (1, r#"POST $app/pulls/2/requested_reviewers {"team_reviewers":["owners"]}"#, 201),
        (2, r#"PATCH $app/issues/1 {"title":"NAME"}"#, 200),
        (2, r#"PATCH $app/pulls/2 {"body":"NAME"}"#, 200),
        (2, r#"POST $app/issues/1/labels ["NAME"]"#, 200),
        (2, "PUT $app/issues/1/lock {}", 204),
        (2, "PUT $app/contents/NAME $file", 201),
        (3, r#"PATCH $app {"description":"NAME","allow_auto_merge":false,"private":true}"#, 200),
        (3, r#"PUT $app/topics {"names":["NAME"]}"#, 200),
        (4, r#"PATCH $app {"default_branch":"main"}"#, 200),
        (4, "GET $app/keys", 200),
        (5, "DELETE $app", 204),
    ];
    site.run(r#"alice POST /orgs/acme/teams {"name":"web","maintainers":["carol"],"repo_names":["acme/lib"]} => 201"#).await;
    for (user, grant) in [
        ("bob", "$app/collaborators/bob"),
        ("carol", "/orgs/acme/teams/web$app"),
    ] {
        for (rank, role) in ["read", "triage", "write", "maintain", "admin"]
            .into_iter()
            .enumerate()
        {
            site.run(&format!(
                r#"alice PUT {grant} {{"permission":"{role}"}} => 204"#
            ))
            .await;
            site.run(&format!(
                "alice GET $app/collaborators/{user}/permission => 200; /role_name = {role}"
            ))
            .await;
            for (needed, request, status) in operations {
                let (request, status) = (
                    request.replace("NAME", &[user, role].concat()),
                    if rank < needed { 403 } else { status },
                );
                site.run(&format!("{user} {request} => {status}")).await;
            }
        }
    }
    let requests = r#"
carol PUT /repos/acme/lib/contents/a $file => 403
alice PATCH /orgs/acme/teams/web {"permission":"push"} => 200
alice GET /orgs/acme/teams/web/repos => 200; /*/role_name = admin write
"#;
    site.run(requests).await;
}

#[tokio::test]
async fn a_secret_team_is_hidden_from_other_members_and_its_maintainer_manages_it() {
    let mut site = organization().await;
    site.project.forge.user("dave").await;
    let requests = r#"
alice POST /orgs/acme/teams {"name":"Platform Team","privacy":"secret","maintainers":["bob"],"repo_names":["acme/app"]}
  => 201; /slug = platform-team; /name = Platform Team; /privacy = secret; /id as $id
alice PUT $app/collaborators/carol {} => 204
carol GET /orgs/acme/teams => 200; /*/slug = owners
carol GET $app/teams => 200; /*/slug = owners
carol GET /api/v1/orgs/acme/teams => 200; /*/name = Owners
carol GET /api/v1/repos/acme/app/teams => 200; /*/name = Owners
carol POST /graphql {"query":"{organization(login:\"acme\"){teams{totalCount}}}"} => 200; /data/organization/teams/totalCount = 1
carol GET /orgs/acme/teams/platform-team/members => 404
carol GET /teams/$id => 404
carol GET /api/v1/teams/$id => 404
carol POST $app/pulls/2/requested_reviewers {"team_reviewers":["platform-team"]} => 422
bob PUT /teams/$id/memberships/dave {} => 403
bob PUT /orgs/acme/teams/owners/memberships/bob {} => 403
bob PATCH /teams/$id {"permission":"admin"} => 403
bob PUT /organizations/$org/team/$id/memberships/carol {} => 200; /role = member
carol GET /teams/$id/members/bob => 204
carol GET /teams/$id/members?role=maintainer => 200; /*/login = bob
carol DELETE /teams/$id/memberships/bob => 403
bob DELETE /api/v1/teams/$id/members/carol => 204
"#;
    site.run(requests).await;
    assert!(
        ["$id", "$org"]
            .iter()
            .all(|it| site.expand(it).parse::<i32>().is_ok())
    );
}

#[tokio::test]
async fn exemptions_cover_pushes_but_a_bypass_list_still_needs_the_checks() {
    let requests = r#"
alice PUT $app/collaborators/bob {} => 204
alice PUT $app/collaborators/carol {} => 204
alice PUT $app/branches/main/protection {"required_status_checks":{"contexts":["ci"]},"enforce_admins":true,"restrictions":null,
  "required_pull_request_reviews":{"bypass_pull_request_allowances":{"users":["bob"]}}} => 200
bob PUT $app/pulls/2/merge {} => 405
bob PATCH $app/git/refs/heads/main {"sha":"$tip"} => 422
alice POST $app/statuses/$tip {"context":"ci","state":"success"} => 201
carol PATCH $app/git/refs/heads/main {"sha":"$tip"} => 422
bob PATCH $app/git/refs/heads/main {"sha":"$tip"} => 200
alice PUT $app/contents/u {"message":"m","content":"eA==","branch":"topic"} => 201; /commit/sha as $next
alice DELETE $app/branches/main/protection/required_pull_request_reviews => 204
carol PATCH $app/git/refs/heads/main {"sha":"$next"} => 422
alice POST $app/statuses/$next {"context":"ci","state":"success"} => 201
carol PATCH $app/git/refs/heads/main {"sha":"$next"} => 200
alice PUT $app/contents/a $file => 409
alice DELETE $app/branches/main/protection/enforce_admins => 204
alice PUT $app/contents/a $file => 201
alice PATCH $app/git/refs/heads/main {"sha":"$base","force":true} => 422
"#;
    organization().await.run(requests).await;
}

#[tokio::test]
async fn merge_settings_are_read_back_and_shape_the_message() {
    let requests = r#"
alice PATCH $app {"squash_merge_commit_title":"COMMIT_OR_PR_TITLE","squash_merge_commit_message":"PR_BODY","has_downloads":false}
  => 200; /squash_merge_commit_message = PR_BODY; /merge_commit_title = MERGE_MESSAGE; /has_downloads = false
alice PUT $app/pulls/2/merge {"merge_method":"squash"} => 200
alice GET $app/commits/main => 200; /commit/message = Subject (#2)\n\nWhy
"#;
    organization().await.run(requests).await;
}

#[tokio::test]
async fn comments_and_reviews_get_rising_ids() {
    let (mut site, mut ids) = (organization().await, Vec::new());
    for path in ["issues/1/comments", "pulls/2/reviews"].repeat(4) {
        let status = if path.starts_with("issues") { 201 } else { 200 };
        site.run(&format!(
            r#"alice POST $app/{path} {{"body":"b","event":"COMMENT"}} => {status}; /id as $id"#
        ))
        .await;
        ids.push(site.expand("$id").parse::<u64>().unwrap());
    }
    assert!(ids.is_sorted() && ids[7] < 1 << 53, "{ids:?}");
}

#[tokio::test]
async fn followers_and_empty_lists_are_served() {
    let requests = "
bob PUT /user/following/alice => 204
alice GET /user/followers => 200; /*/login = bob
carol GET /users/alice/followers => 200; /*/login = bob
carol GET /users/bob/following => 200; /*/login = alice
carol GET /users/bob/following/alice => 204
bob GET /user/following/alice => 204
bob DELETE /user/following/alice => 204
bob GET /user/following => 200; body = []
alice GET $app/invitations => 200; body = []
alice GET $app/autolinks => 200; body = []
alice GET $app/comments => 200; body = []
alice GET $app/properties/values => 200; body = []
alice GET /user/repository_invitations => 200; body = []
bob GET $app/invitations => 404
";
    organization().await.run(requests).await;
}

#[tokio::test]
async fn administrators_see_the_unserved_calls_of_signed_in_clients() {
    let mut site = organization().await;
    let requests = r#"
bob GET $app/pages/builds/7 => 404
- GET /gists => 404
bob POST /graphql {"query":"{viewer{sponsors}}"} => 200
"#;
    site.run(requests).await;
    let forge = &site.project.forge;
    forge.frontend().flush().await;
    forge.account("operator", true).await;
    let page = platform_testkit::Browser::sign_in(forge, "operator")
        .await
        .get("/-/admin/unserved-calls")
        .await
        .text();
    assert_eq!(
        ["GET /repos/*/*/pages/builds/*", "User.sponsors", "/gists"].map(|it| page.contains(it)),
        [true, true, false]
    );
}
