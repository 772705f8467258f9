//! Repositories, their lists and their settings.

use crate::github_repositories::fixture::Fixture;

#[tokio::test]
async fn a_repository_is_created_edited_copied_and_deleted() {
    let mut fixture = Fixture::new().await;
    let requests = r#"
alice POST /user/repos {"name":"project"} => 422; /errors/0/message = name already exists on this account
alice POST /user/repos {"name":"app","has_discussions":true} => 422
alice POST /user/repos {"name":"app","homepage":"no address"} => 422
alice POST /user/repos {"name":"app","private":true,"homepage":"https://example.org","has_wiki":false,"license_template":"mit",
  "gitignore_template":"Rust","allow_merge_commit":false} => 201; /visibility = private; /has_wiki = false;
  /homepage has example.org; /allow_merge_commit = false; /permissions/admin = true; /url as $app
bob GET $app => 404
alice GET $app/license => 200; /license/spdx_id = MIT; /path = LICENSE
bob PATCH ~ {"description":"x"} => 403
alice PATCH $app {"merge_commit_title":"OTHER"} => 422
alice PATCH $app {"default_branch":"absent"} => 422
alice PATCH $app {"visibility":"public","is_template":true,"homepage":null,"delete_branch_on_merge":true,"allow_auto_merge":true}
  => 200; /private = false; /homepage = null; /delete_branch_on_merge = true; /has_wiki = false
bob POST $app/generate {"name":"copy","private":true} => 201; /full_name = bob/copy; /private = true
bob GET /repos/bob/copy/contents => 200; /*/name = .gitignore LICENSE
bob POST ~/forks {"name":"mine"} => 202; /parent/full_name = alice/project; /id as $fork
bob POST ~/forks => 202; /id = $fork
- GET ~/forks?sort=oldest => 200; /*/full_name = bob/mine
alice POST ~/keys {"title":"deploy","read_only":true,
  "key":"ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f"} => 201; /url as $key
bob GET ~/keys => 403
alice GET ~/keys => 200; /*/title = deploy
alice GET $key => 200; /read_only = true
alice DELETE $key => 204
alice GET $key => 404
alice POST /api/v1/orgs {"username":"acme"} => 201
alice POST $app/transfer {"new_owner":"acme","new_name":"other"} => 422
alice POST $app/transfer {"new_owner":"acme"} => 202; /full_name = acme/app
alice GET $app => 301
alice PATCH ~ {"archived":true} => 200; /archived = true
alice POST ~/git/blobs {"content":"x"} => 403
bob DELETE ~ => 403
alice DELETE ~ => 204
alice GET ~ => 404
"#;
    fixture.run(requests).await;
}

#[tokio::test]
async fn lists_and_searches_obey_their_filters() {
    let mut fixture = Fixture::new().await;
    let requests = r#"
bob POST /api/v1/orgs {"username":"acme"} => 201
bob POST /orgs/acme/repos {"name":"tools","private":false,"visibility":"internal","license_template":"mit"} => 201; /visibility = internal
bob POST /user/repos {"name":"diary","private":true,"description":"Notes on a project"} => 201
bob POST ~/forks {"organization":"acme","name":"copy"} => 202
alice PUT ~/topics {"names":["Rust","cli"]} => 200; /names = ["cli","rust"]
- GET ~/topics?per_page=1 => 200; /names = ["cli"]
bob GET /user/repos => 200; /*/name = copy tools project diary
bob GET /user/repos?affiliation=owner,collaborator&direction=desc => 200; /*/name = diary project
bob GET /user/repos?affiliation=organization_member&visibility=public => 200; /*/name = copy
bob GET /user/repos?type=owner&since=2020-01-01T00:00:00Z => 200; /*/name = diary
bob GET /user/repos?before=2020-01-01T00:00:00Z => 200; body = []
bob GET /user/repos?sort=size => 422
- GET /users/bob/repos?type=all => 200; body = []
bob GET /users/bob/repos?type=member => 200; /*/name = copy tools project
bob GET /orgs/acme/repos?type=sources => 200; /*/name = tools
- GET /orgs/acme/repos => 200; /*/name = copy
bob GET /repositories => 200; /2 = null; /0/id as $first; /1/id as $second
bob GET /repositories?since=$first => 200; /*/id = $second
bob GET /search/repositories?q=project+sort:name-asc => 200; /items/*/name = diary project
- GET /search/repositories?q=project&sort=updated => 200; /total_count = 1
bob GET /search/repositories?q=project+in:description+user:@me+is:private => 200; /items/*/name = diary
bob GET /search/repositories?q=org:acme => 200; /items/*/name = tools
bob GET /search/repositories?q=org:acme+user:alice+fork:true+-topic:rust+-license:mit => 200; /items/*/name = copy
bob GET /search/repositories?q=repo:alice/project+archived:false+created:>2020-01-01+stars:0 => 200; /total_count = 1
bob GET /search/repositories?q=language:rust => 422
- GET /search/topics?q=ru => 200; /items/*/name = rust
"#;
    fixture.run(requests).await;
}

#[tokio::test]
async fn repositories_are_starred_and_watched() {
    let mut fixture = Fixture::new().await;
    let requests = r#"
carol PUT /user/starred/alice/project => 204
carol GET /user/starred/alice/project => 204
carol GET /user/starred => 200; /*/stargazers_count = 1
-:star GET /users/carol/starred?sort=updated => 200; /*/repo/name = project; /0/starred_at has Z
- GET ~/stargazers => 200; /*/login = carol
-:star GET ~/stargazers => 200; /*/user/login = carol
carol DELETE /user/starred/alice/project => 204
carol GET /user/starred/alice/project => 404
carol PUT ~/subscription {"ignored":true} => 422
carol PUT ~/subscription {"subscribed":true} => 200
carol GET ~/subscription => 200; /subscribed = true
- GET ~/subscribers => 200; /*/login has carol
carol GET /user/subscriptions => 200; /*/name = project
- GET /users/carol/subscriptions => 200; /*/name = project
carol DELETE ~/subscription => 204
carol GET ~/subscription => 404
"#;
    fixture.run(requests).await;
}
