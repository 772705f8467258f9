//! Unreadable data stays hidden, and forbidden changes are refused.

use platform_testkit::api::request;

use crate::tracker_api::comments::{download_path, upload};
use crate::tracker_api::{run, start};

#[tokio::test]
async fn nothing_private_leaks_through_references_relations_mentions_or_search() {
    run(r#"
        alice POST /user/repos {"name":"vault","private":true} => 201
        alice POST /repos/alice/vault/labels {"name":"secret-label","color":"000"} => 201 as label
        alice POST /repos/alice/vault/milestones {"title":"secret-plan"} => 201 as plan
        alice POST ~/issues {"title":"Public needle"} => 201
        alice POST /repos/alice/vault/issues {"title":"secret needle","body":"@bob, see alice/project#1","labels":[$label]} => 201
        alice POST /repos/alice/vault/issues/1/comments {"body":"secret remark"} => 201 as remark
        alice POST ~/issues/1/dependencies {"repo":"vault","index":1} => 201
        alice POST ~/issues/1/related {"repo":"vault","index":1} => 201
        jobs
        alice GET ~/issues/1/timeline => 200 secret needle
        bob GET ~/issues/1/timeline => 200 []
        alice GET ~/issues/1/dependencies => 200 /title=secret needle
        bob GET ~/issues/1/dependencies => 200 []
        - GET ~/issues/1/related => 200 []
        carol POST ~/issues/1/blocks {"repo":"vault","index":1} => 404
        carol POST ~/issues/1/labels {"labels":[$label]} => 422 !secret
        carol PATCH ~/issues/1 {"milestone":$plan} => 422 !secret
        alice GET ~/issues/comments/$remark => 404
        bob GET ~/milestones/$plan => 404
        bob GET /repos/alice/vault/issues/1 => 404
        alice GET /repos/issues/search?q=needle => 200 secret needle
        bob GET /repos/issues/search?q=needle => 200 /title=Public needle
        - GET /repos/issues/search?q=remark => 200 []
        bob GET /repos/issues/search?mentioned=true => 200 []
        bob GET /repos/issues/search?labels=secret-label => 200 []
        bob POST ~/issues/1/comments {"body":"Fixes alice/vault#1"} => 201
        jobs
        alice GET /repos/alice/vault/issues/1/timeline => 200 !"bob"
        alice GET /repos/alice/vault/issues/1/subscriptions => 200 /login=alice
    "#).await;
}

#[tokio::test]
async fn totals_and_files_follow_the_visibility_of_the_repository() {
    let mut script = start().await;
    script
        .run(r#"bob POST ~/issues {"title":"needle"} => 201"#)
        .await;
    let file = download_path(&upload(&script, "bob", "/issues/1/assets", "attachment").await);
    for (private, total, status) in [(false, "1", 200), (true, "0", 404)] {
        script
            .run(&format!(r#"alice PATCH ~ {{"private":{private}}} => 200"#))
            .await;
        for query in ["q=needle", "created=true"] {
            let line = format!("GET /repos/issues/search?{query}");
            let found = script.forge.send(request("bob", &line)).await;
            assert_eq!(found.header("x-total-count"), Some(total), "{query}");
        }
        assert_eq!(script.forge.get(&file).await.status, status);
    }
}

#[tokio::test]
async fn tokens_need_the_issue_scope_and_no_other() {
    let mut script = start().await;
    let alice = script
        .forge
        .forge
        .accounts
        .by_name("alice")
        .await
        .unwrap()
        .unwrap();
    for (name, scopes) in [
        ("writer", &["write:issue"][..]),
        ("reader", &["read:issue"]),
        ("other", &["write:user"]),
        ("public", &["all", "public-only"]),
    ] {
        let token = script.forge.token(&alice, scopes).await;
        script.set(name, token);
    }
    script
        .run(
            r#"
        $writer POST ~/issues {"title":"Crash"} => 201
        $writer POST ~/labels {"name":"bug","color":"f00"} => 201
        $reader GET ~/issues => 200 /number=1
        $reader GET /repos/issues/search => 200 /number=1
        $reader POST ~/issues/1/comments {"body":"No"} => 403 write:issue
        $reader PUT ~/issues/1/subscriptions/alice => 403
        $other GET ~/issues/1 => 403 read:issue
        $other GET /repos/issues/search => 403
        alice PATCH ~ {"private":true,"name":"moved"} => 200
        $reader GET ~/issues/1 => 301
        $public GET /repos/alice/moved/issues/1 => 404
        $public GET /repos/issues/search => 200 []
    "#,
        )
        .await;
}

#[tokio::test]
async fn blocks_archives_and_disabled_units_are_obeyed() {
    run(r#"
        alice POST ~/issues {"title":"Crash"} => 201
        alice PUT /user/blocks/bob => 204
        bob POST ~/issues {"title":"Again"} => 403 blocked
        bob POST ~/issues/1/comments {"body":"Hello"} => 403 blocked
        bob POST ~/issues/1/reactions {"content":"-1"} => 403 blocked
        alice PATCH ~ {"archived":true} => 200
        alice POST ~/issues {"title":"Late"} => 423
        alice POST ~/issues/1/comments {"body":"Late"} => 423
        alice PATCH ~/issues/1 {"state":"closed"} => 423
        alice POST ~/labels {"name":"late","color":"000"} => 423
        alice DELETE ~/issues/1/subscriptions/alice => 201
        - GET ~/issues => 200 /number=1
        alice PATCH ~ {"archived":false} => 200
        alice PATCH ~ {"has_issues":false} => 200
        alice GET ~/issues/1 => 404
        alice GET ~/issues => 200 []
        alice POST ~/issues {"title":"Off"} => 404
        alice GET /repos/issues/search => 200 []
    "#)
    .await;
}

#[tokio::test]
async fn issues_outlive_their_author_and_follow_their_repository() {
    let mut script = start().await;
    script.forge.account("admin", true).await;
    script
        .run(
            r#"
        bob POST ~/issues {"title":"Crash"} => 201
        bob POST ~/issues/1/comments {"body":"Still"} => 201
        admin DELETE /admin/users/bob => 204
        - GET ~/issues/1 => 200 {"user":{"login":"Ghost"}}
        - GET ~/issues/1/comments => 200 /user/login=Ghost
        - GET ~/issues/1/subscriptions => 200 /login=alice
        admin POST ~/transfer {"new_owner":"carol"} => 202
        - GET /repos/issues/search?owner=carol&q=crash => 200 /repository/full_name=carol/project
        carol DELETE /repos/carol/project => 204
        admin GET /repos/issues/search => 200 []
    "#,
        )
        .await;
}

#[tokio::test]
async fn only_those_with_access_learn_of_private_accounts_that_can_be_assigned() {
    let mut script = start().await;
    script.forge.account("admin", true).await;
    script
        .run(
            r#"
        admin PATCH /admin/users/carol {"visibility":"private"} => 200
        bob POST ~/issues {"title":"Crash"} => 201
        - GET ~/issues/1/assignees/carol => 401
        bob GET ~/issues/1/assignees/carol => 403
        bob GET ~/issues/1/assignees/nobody => 403
        - GET ~/issues?created_by=carol => 404 does not exist
        bob GET ~/issues?assigned_by=carol => 404 does not exist
        bob PATCH ~/issues/1 {"assignees":["carol"]} => 422 does not exist
        alice GET ~/issues/1/assignees/carol => 204
        alice PATCH ~/issues/1 {"assignees":["carol"]} => 201
        alice GET ~/issues?assigned_by=carol => 200 /number=1
    "#,
        )
        .await;
}

#[tokio::test]
async fn feeds_show_the_current_titles_of_readable_issues() {
    run(r#"
        alice POST ~/issues {"title":"Password hunter2"} => 201
        bob POST ~/issues/1/comments {"body":"Oops"} => 201
        jobs
        - GET ~/activities/feeds => 200 "op_type":"comment_issue"
        alice PATCH ~/issues/1 {"title":"Leaked password"} => 201
        jobs
        - GET ~/activities/feeds => 200 "content":"1|Leaked password"
        - GET ~/activities/feeds => 200 !hunter2
        alice PATCH ~ {"has_issues":false} => 200
        - GET ~/activities/feeds => 200 !Leaked
        alice PATCH ~ {"has_issues":true} => 200
        alice DELETE ~/issues/1 => 204
        jobs
        - GET ~/activities/feeds => 200 !Leaked
    "#)
    .await;
}

#[tokio::test]
async fn tokens_stay_within_their_scopes_in_feeds_creation_and_transfers() {
    let mut script = start().await;
    let dave = script.forge.user("dave").await;
    for (name, scopes) in [
        ("code", &["read:repository"][..]),
        ("issues", &["read:repository", "read:issue"]),
        ("public", &["all", "public-only"]),
    ] {
        let token = script.forge.token(&dave, scopes).await;
        script.set(name, token);
    }
    let lines = r#"
        dave POST /user/repos {"name":"vault","private":true} => 201
        dave POST /repos/dave/vault/issues {"title":"secret-title"} => 201
        jobs
        $issues GET /repos/dave/vault/activities/feeds => 200 secret-title
        $code GET /repos/dave/vault/activities/feeds => 200 /op_type=create_repo
        $public POST /user/repos {"name":"app","private":true} => 403 public-only
        $public POST /user/repos {"name":"app","visibility":"internal"} => 403 public-only
        $public POST /user/repos {"name":"app","template":true,"auto_init":true} => 201
        $public POST /repos/dave/app/generate {"name":"copy","private":true,"git_content":true} => 403 public-only
        $public PATCH /repos/dave/app {"private":true} => 403 public-only
        $public PATCH /repos/dave/app {"description":"Open"} => 200
        $public POST /repos/dave/app/transfer {"new_owner":"bob"} => 403 public-only
        alice POST ~/transfer {"new_owner":"dave"} => 201
        $public POST ~/transfer/accept => 403 public-only
    "#;
    script.run(lines).await;
}
