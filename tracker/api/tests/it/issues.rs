//! Opening, editing, listing and searching issues.

use std::time::Duration;

use frontend_core::time::rfc3339;
use futures_util::future::join_all;
use platform_testkit::git::git;
use runtime::Clock;

use crate::tracker_api::{run, start, start_with_clock};

#[tokio::test]
async fn an_issue_is_opened_edited_closed_and_deleted() {
    run(r#"
        bob POST ~/issues {"title":" Crash ","body":"At start","ref":"main"} => 201 {"number":1,"title":"Crash","state":"open","ref":"main","user":{"login":"bob"},"pull_request":null,"closed_at":null,"html_url":"http://forge.example/alice/project/issues/1","repository":{"full_name":"alice/project"}}
        - GET ~ => 200 {"open_issues_count":1}
        bob PATCH ~/issues/1 {"title":"","body":"Always","content_version":0} => 201 {"title":"Crash","body":"Always","content_version":1}
        carol PATCH ~/issues/1 {"title":"Lost","body":"Stale","content_version":0} => 409
        bob PATCH ~/issues/1 {"title":"Crash on start","state":"closed","state_reason":"not_planned"} => 201 {"state":"closed","body":"Always"}
        - GET ~ => 200 {"open_issues_count":0}
        bob PATCH ~/issues/1 {"state":"closed"} => 201
        carol PATCH ~/issues/1 {"state":"open"} => 201 {"state":"open","closed_at":null}
        - GET ~/issues/1/timeline => 200 /type=change_title,close,reopen
        - GET ~/issues/1/history => 200 /body=Always,At start
        alice POST ~/issues {"title":"Done","closed":true} => 201 {"number":2,"state":"closed"}
        bob PATCH ~/issues/2 {"title":"Mine"} => 403
        bob DELETE ~/issues/1 => 403
        carol DELETE ~/issues/1 => 403
        alice DELETE ~/issues/1 => 204
        - GET ~/issues/1 => 404
        - GET ~/issues/first => 404
        - GET ~ => 200 {"open_issues_count":0}
        alice POST ~/issues {"title":"Next"} => 201 {"number":3}
        alice PATCH ~ {"name":"renamed"} => 200
        - GET ~/issues/3 => 301
        - GET /repos/alice/renamed/issues/3 => 200 {"title":"Next"}
    "#).await;
}

#[tokio::test]
async fn bad_input_is_refused_by_name() {
    let mut script = start().await;
    script.set("longest", "\\ud83d\\ude00".repeat(65_536));
    script.set("title", "é".repeat(256));
    script
        .run(
            r#"
        alice POST ~/issues {"title":"Long","body":"$longest"} => 201 {"body":"$longest"}
        alice PATCH ~/issues/1 {"body":"$longestx"} => 422 body
        alice POST ~/issues {"title":"Long","body":"$longestx"} => 422 65536
        alice POST ~/issues/1/comments {"body":"$longest"} => 201 as comment
        alice POST ~/issues/1/comments {"body":"$longestx"} => 422 body
        alice PATCH ~/issues/comments/$comment {"body":"$longestx"} => 422 body
        alice DELETE ~/issues/comments/$comment => 204
        alice POST ~/issues/1/comments {"body":" "} => 422 body
        alice POST ~/issues {"title":"$title"} => 422 title
        alice POST ~/issues {"title":" "} => 422 title
        alice POST ~/issues {"body":"x"} => 422 title
        alice POST ~/issues {"title":"a\u0000"} => 422 title
        alice POST ~/issues {"title":"a","body":"\u0000"} => 422 body
        alice POST ~/issues {"title":"a","labels":[7]} => 422 label
        alice POST ~/issues {"title":"a","labels":[true]} => 422 labels
        alice POST ~/issues {"title":"a","milestone":7} => 422 milestone
        alice POST ~/issues {"title":"a","assignees":["nobody"]} => 422 assignees
        alice POST ~/issues {"title":"a","assignees":["bob"]} => 422 assign
        alice POST ~/issues {"title":"a","due_date":"soon"} => 422 due_date
        alice POST ~/issues {"title":"a","projects":[1]} => 422 projects
        alice PATCH ~/issues/1 {"title":"Kept?","state":"done"} => 422 state
        alice PATCH ~/issues/1 {"title":"Kept?","milestone":7} => 422 milestone
        alice PATCH ~/issues/1 {"state_reason":"duplicate"} => 422 state_reason
        - GET ~/issues?state=all => 200 /title=Long
        - GET ~/issues?state=done => 422 state
        - GET ~/issues?sort=size => 422 sort
        - GET ~/issues?type=epics => 422 type
        - GET ~/issues?since=yesterday => 422 since
        - GET ~/issues?created_by=nobody => 404 nobody
        - GET ~/issues?labels=%00 => 200 []
        - GET ~/issues?milestones=%00 => 200 []
        - GET ~/issues?q=%22)(*%27%25unknown => 200 []
        - GET ~/issues?page=99999999999 => 200 []
        - GET ~/issues/18446744073709551615 => 404
        - GET ~/milestones/%00 => 404
        - GET /repos/issues/search?team=x => 400 owner
        - GET /repos/issues/search?owner=nobody => 400 owner
    "#,
        )
        .await;
}

#[tokio::test]
async fn lists_are_filtered_sorted_and_paged() {
    let (mut script, clock) = start_with_clock().await;
    script.run(r#"
        alice POST ~/labels {"name":"bug","color":"f00"} => 201
        alice POST ~/labels {"name":"ui","color":"0f0"} => 201
        alice POST ~/milestones {"title":"v1"} => 201 as v1
        alice POST ~/issues {"title":"Parser crashes","labels":["bug"],"milestone":$v1,"due_date":"2031-01-01"} => 201
        carol POST ~/issues {"title":"Dark theme","labels":["bug","ui"],"assignee":"alice"} => 201
        bob POST ~/issues {"title":"Question","body":"@carol is the parser fast?"} => 201
        alice POST ~/issues {"title":"Old","closed":true} => 201
        bob POST ~/issues/2/reactions {"content":"+1"} => 201
        bob POST ~/issues/3/reactions {"content":"-1"} => 201
    "#).await;
    script.set("early", rfc3339(clock.now()));
    clock.advance(Duration::from_secs(5));
    script.set("late", rfc3339(clock.now()));
    script
        .run(
            r#"
        bob POST ~/issues/1/comments {"body":"A segmentation fault"} => 201
        - GET ~/issues => 200 /number=3,2,1
        - GET ~/issues?state=closed => 200 /number=4
        - GET ~/issues?state=all&limit=3&page=2 => 200 /number=1
        - GET ~/issues?type=pulls => 200 []
        - GET ~/issues?type=issues&labels=bug => 200 /number=2,1
        - GET ~/issues?labels=bug,UI => 200 /number=2
        - GET ~/issues?labels=unknown => 200 []
        - GET ~/issues?milestones=v1 => 200 /number=1
        - GET ~/issues?milestones=$v1 => 200 /number=1
        - GET ~/issues?created_by=bob => 200 /number=3
        - GET ~/issues?assigned_by=alice => 200 /number=2
        - GET ~/issues?mentioned_by=carol => 200 /number=3
        - GET ~/issues?since=$late => 200 /number=1
        - GET ~/issues?before=$early => 200 /number=3,2
        - GET ~/issues?sort=votes => 200 /number=2,1,3
        - GET ~/issues?sort=oldest => 200 /number=1,2,3
        - GET ~/issues?sort=mostcomment&limit=1 => 200 /number=1
        - GET ~/issues?sort=nearduedate&limit=1 => 200 /number=1
        - GET ~/issues?q=PARSER => 200 /number=3,1
        - GET ~/issues?q=parser&labels=bug => 200 /number=1
        - GET ~/issues?q=%22segmentation+fault%22 => 200 /number=1
        - GET ~/issues?q=%22fault+segmentation%22 => 200 []
        alice PATCH ~/issues/1 {"title":"Lexer crashes"} => 201
        alice DELETE ~/issues/3 => 204
        - GET ~/issues?q=parser => 200 []
        - GET /repos/issues/search?q=lexer => 200 /number=1
        - GET /repos/issues/search?labels=ui,unknown&owner=alice => 200 /number=2
        - GET /repos/issues/search?owner=bob => 200 []
        alice GET /repos/issues/search?assigned=true => 200 /number=2
        alice GET /repos/issues/search?created=true&state=closed => 200 /number=4
        alice GET /repos/issues/search?review_requested=true => 200 []
        - GET /repos/issues/search?assigned=true => 401
    "#,
        )
        .await;
    let page = script.send("- GET ~/issues?limit=1").await;
    assert_eq!(page.header("x-total-count"), Some("2"));
    assert!(page.header("link").unwrap().contains("page=2"));
}

#[tokio::test]
async fn simultaneous_changes_get_distinct_numbers_and_count_once() {
    let mut script = start().await;
    let eight = |call| join_all((0..8).map(|_| script.send(call)).collect::<Vec<_>>());
    let opened = eight(r#"bob POST ~/issues {"title":"Same"}"#).await;
    let closed = eight(r#"bob PATCH ~/issues/1 {"state":"closed"}"#).await;
    assert!(opened.iter().chain(&closed).all(|it| it.status == 201));
    script
        .run(
            r#"
        - GET ~/issues => 200 /number=8,7,6,5,4,3,2
        - GET ~/issues/1/timeline => 200 /type=close
        - GET ~ => 200 {"open_issues_count":7}
    "#,
        )
        .await;
}

#[tokio::test]
async fn commits_refer_to_issues_and_close_them_on_the_default_branch() {
    let mut script = start().await;
    let open = r#"bob POST ~/issues {"title":"Crash"} => 201"#;
    script.run(&[open, open].join("\n")).await;
    let (url, work) = (
        script.forge.url("alice", "alice/project.git"),
        script.forge.path("work"),
    );
    git(&script.forge.path(""), &["clone", "-q", &url, "work"]).await;
    git(
        &work,
        &["commit", "--allow-empty", "-m", "Fixes #1, see #2"],
    )
    .await;
    for (branch, open) in [("HEAD:topic", "2,1"), ("HEAD", "2")] {
        git(&work, &["push", "-q", "origin", branch]).await;
        let check = format!(
            "jobs\n- GET ~/issues => 200 /number={open}\n- GET ~/issues/2/timeline => 200 /type=commit_ref"
        );
        script.run(&check).await;
    }
}

#[tokio::test]
async fn templates_and_their_faults_are_served() {
    let mut script = start().await;
    script
        .run(
            r#"
        - GET ~/issue_templates => 200 []
        - GET ~/issue_config => 200 {"blank_issues_enabled":true,"contact_links":[]}
        - GET ~/issue_config/validate => 200 {"valid":true,"message":""}
    "#,
        )
        .await;
    let (url, work) = (
        script.forge.url("alice", "alice/project.git"),
        script.forge.path("work"),
    );
    git(&script.forge.path(""), &["clone", "-q", &url, "work"]).await;
    let directory = work.join(".github/ISSUE_TEMPLATE");
    std::fs::create_dir_all(&directory).unwrap();
    for (name, text) in [
        (
            "bug.md",
            "---\nname: Bug\nabout: A defect\nlabels: bug\n---\nSteps",
        ),
        ("broken.yml", "name: ["),
        (
            "config.yml",
            "contact_links:\n  - name: Chat\n    url: javascript:x\n",
        ),
    ] {
        std::fs::write(directory.join(name), text).unwrap();
    }
    git(&work, &["add", "."]).await;
    git(&work, &["commit", "-m", "Add templates"]).await;
    git(&work, &["push", "-q"]).await;
    script
        .run(
            r#"
        - GET ~/issue_templates => 200 [{"name":"Bug","labels":["bug"],"content":"Steps"}]
        - GET ~/issue_config/validate => 200 config.yml:2
        - GET ~/issue_config/validate => 200 broken.yml
        - GET ~/issue_config/validate => 200 {"valid":false}
    "#,
        )
        .await;
}
