//! What Gitea's clients send by default, and what they read back.

use domain::{AccountId, Accounts};
use platform_testkit::pulls::Project;

use crate::integrations_gitea::{run, start};

const KEY: &str =
    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEB";
const OTHER_KEY: &str =
    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAICAgICAgICAgICAgICAgICAgICAgICAgICAgICAgIC";

async fn start_with_administrator() -> Project {
    let project = start().await;
    project.forge.account("root", true).await;
    project
}

#[tokio::test]
async fn a_user_keeps_the_login_name_and_harmless_fields_are_accepted() {
    let script = r#"
        root POST /admin/users {"username":"dave","login_name":"d1","email":"d@example.org","password":"battery staple","send_notify":true} => 201 {"login_name":"d1"}
        root PATCH /admin/users/dave {"login_name":"","allow_git_hook":true,"allow_import_local":true} => 200 {"login_name":"d1"}
        root PATCH /admin/users/dave {"login_name":"d2"} => 200
        root PATCH /admin/users/dave {"login_name":"a\nb"} => 422 login name
        root PATCH /admin/users/dave {"source_id":1} => 422 source_id
        root GET /users/dave => 200 {"login_name":"d2"}
        bob GET /users/dave => 200 {"login_name":""}
        root GET /admin/users?login_name=d2 => 200 /login=dave
        root GET /admin/users?login_name=%00 => 200 []
        root GET /admin/users?source_id=1 => 200 []
        bob PATCH /user/settings {"theme":"gitea-auto","language":"en-US","diff_view_style":"unified"} => 200
        bob PATCH /user/settings {"hide_activity":true} => 422 hide_activity"#;
    run(start_with_administrator().await, &[], script).await;
}

#[tokio::test]
async fn a_repository_takes_harmless_fields() {
    let script = r#"
        alice GET ~ => 200 {"ignore_whitespace_conflicts":false}
        alice PATCH ~ {"ignore_whitespace_conflicts":true,"projects_mode":"all","internal_tracker":{"enable_time_tracker":true}} => 200
        alice PATCH ~ {"allow_rebase":false,"mirror_interval":"8h0m0s","enable_prune":true} => 200
        alice GET ~ => 200 {"ignore_whitespace_conflicts":true,"allow_rebase":false,"mirror":false,"mirror_interval":""}
        alice POST /user/repos {"name":"bare","license":"MIT","gitignores":"Go","trust_model":"collaborator"} => 201 {"empty":true}
        alice GET /repos/search?q=bare&priority_owner_id=1 => 200 alice/bare
        alice POST ~/labels {"name":"bug","color":"f00"} => 201 as bug
        alice POST ~/contents/new.txt {"content":"eA==","new_branch":"feat/x"} => 201
        carol POST ~/pulls {"title":"New","base":"main","head":"feat/x","labels":[$bug],"assignee":"alice"} => 201 {"labels":[],"assignees":[]}
        alice POST ~/statuses/feat%2Fx {"state":"success","context":"build"} => 201
        - GET ~/commits/feat/x/statuses => 200 /context=build
        - GET ~/commits/feat/x/status => 200 {"state":"success"}"#;
    run(start().await, &[], script).await;
}

#[tokio::test]
async fn keys_are_read_back_with_their_comment() {
    let project = start_with_administrator().await;
    let root = project.forge.forge.accounts.by_name("root").await;
    let root = root.unwrap().unwrap();
    let narrow = project.forge.token(&root, &["read:user"]).await;
    let script = r#"
        root POST /admin/users/bob/keys {"title":"a","key":"$key bob@laptop"} => 201 as own
        alice POST ~/keys {"title":"a","key":"$other deploy key"} => 201 {"key":"$other deploy key"} as deploy
        root GET /user/keys/$own => 200 {"key":"$key bob@laptop","user":{"login":"bob"}}
        bob GET /user/keys => 200 [{"key":"$key bob@laptop"}]
        alice GET /users/bob/keys => 200 [{"key":"$key"}]
        alice GET /user/keys/$own => 404
        $narrow GET /user/keys/$own => 404
        root GET /user/keys/$deploy => 404
        alice GET ~/keys/$deploy => 200 {"key":"$other deploy key"}"#;
    let variables = [("key", KEY), ("other", OTHER_KEY), ("narrow", &narrow)];
    run(project, &variables, script).await;
}

#[tokio::test]
async fn organizations_have_no_address_and_bots_can_be_read_through_sudo() {
    let project = start_with_administrator().await;
    let db = &project.forge.forge.db;
    let bot = Accounts::create_bot(AccountId(7), "review[bot]", "Review", db.now());
    db.execute(bot).await.unwrap();
    let script = r#"
        alice POST /orgs {"username":"acme"} => 201
        alice POST /orgs/acme/repos {"name":"app"} => 201 {"owner":{"email":""}}
        bob GET /users/acme => 200 {"email":""}
        bob GET /repos/acme/app => 200 {"owner":{"email":""}}
        bob GET ~ => 200 {"owner":{"email":"alice@noreply.localhost"}}
        root GET /user/emails?sudo=review%5Bbot%5D => 200
        root POST /user/repos?sudo=review%5Bbot%5D {"name":"new"} => 403
        root PATCH /admin/users/carol {"active":false} => 200
        root GET /user?sudo=carol => 404"#;
    run(project, &[], script).await;
}

#[tokio::test]
async fn a_comparison_reaches_the_forks_that_the_caller_may_read() {
    let script = r#"
        carol POST ~/forks {} => 202
        carol POST /repos/carol/project/contents/a {"content":"eA==","new_branch":"fix"} => 201
        alice POST ~/contents/b {"content":"eA==","message":"upstream"} => 201
        - GET ~/compare/main...carol:fix => 200 {"total_commits":1}
        - GET ~/compare/main...carol/project:fix => 200 carol/project/git/commits/
        - GET ~/compare/carol:fix => 200 {"total_commits":1}
        - GET /repos/carol/project/compare/fix...alice:main => 200 upstream
        - GET ~/compare/main...bob:fix => 404
        - GET ~/compare/main...carol:other => 404
        carol PATCH /repos/carol/project {"private":true} => 200
        carol GET ~/compare/main...carol:fix => 200
        bob GET ~/compare/main...carol:fix => 404"#;
    run(start().await, &[], script).await;
}
