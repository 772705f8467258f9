//! A site with an instance of every type.
//!
//! `alice/project` is private, and its texts contain the word "secret". Bob may write it and has forked it, dave
//! may read it, and carol is an outsider. The public `acme/open` is referred to from it, and has a pull request
//! from a private fork.

use ci_engine::NewRun;
use domain::permissions::JobPermission;
use domain::tokens::Level;
use serde_json::json;

use crate::github_graphql::fixture::Fixture;

const FILES: &[(&str, &str)] = &[
    ("secret.rs", "fn secret() {}\n"),
    ("SECURITY.md", "secret\n"),
    ("CODE_OF_CONDUCT.md", "secret\n"),
    (".github/pull_request_template.md", "secret checklist"),
    (
        ".github/ISSUE_TEMPLATE/bug.md",
        "---\nname: Bug\nabout: A secret\n---\nSteps",
    ),
    (
        ".github/ISSUE_TEMPLATE/config.yml",
        "contact_links: [{name: Chat, about: secret, url: 'https://example.org'}]",
    ),
];

const ACCOUNTS: &str = r#"
    alice PATCH ^ {"private": true}
    alice PUT ^/collaborators/dave {"permission": "read"}
    bob POST ^/forks
    alice PUT ~/topics {"names": ["secret"]}
    alice PUT /api/v3/user/starred/alice/project
    alice PUT ~/subscription {"subscribed": true}
    alice POST /api/v1/orgs {"username": "acme"}
    alice POST /api/v1/orgs/acme/teams {"name": "secret-team", "permission": "write", "includes_all_repositories": true, "units": ["repo.code", "repo.pulls"]}
    alice POST /api/v1/orgs/acme/labels {"name": "shared", "color": "ffffff"}
    alice POST /api/v1/orgs/acme/repos {"name": "open", "auto_init": true, "private": false}
    alice POST /api/v3/repos/acme/open/issues {"title": "Public", "labels": ["shared"]}
    alice POST /api/v1/repos/acme/open/forks {"name": "secret-fork"}
    alice POST /api/v1/repos/alice/secret-fork/contents/a {"content": "YQ==", "new_branch": "offer"}
    alice POST /api/v1/repos/acme/open/pulls {"title": "Offer", "head": "alice:offer", "base": "main", "team_reviewers": ["secret-team"]}
    alice PATCH /api/v1/repos/alice/secret-fork {"private": true}
"#;

const ISSUES: &str = r#"
    alice POST ~/milestones {"title": "secret plan"}
    alice POST ~/issues {"title": "secret one", "body": "A *secret* for @bob, see acme/open#1", "labels": ["secret", "bug"], "assignees": ["bob"], "milestone": 1}
    bob POST ~/issues {"title": "secret", "labels": ["bug"], "assignees": ["bob"], "milestone": 1}
    alice PATCH ~/issues/2 {"title": "secret two", "body": "secret", "labels": ["old"], "assignees": [], "milestone": null, "state": "closed"}
    alice PATCH ~/issues/2 {"state": "open"}
    alice PUT ~/issues/2/lock {"lock_reason": "too heated"}
    alice DELETE ~/issues/2/lock
    alice POST ^/issues/2/pin
    alice DELETE ^/issues/2/pin
    alice POST /api/v1/repos/acme/open/issues/1/dependencies {"owner": "alice", "repo": "project", "index": 2}
    alice POST ~/issues/1/comments {"body": "secret comment"}
    alice POST ~/issues/1/reactions {"content": "heart"}
    bob POST ~/issues/1/reactions {"content": "heart"}
    bob POST ~/issues/1/reactions {"content": "-1"}
"#;

const PULLS: &str = r#"
    alice POST ~/pulls {"title": "secret merged", "head": "done", "base": "work"}
    alice PATCH ~/pulls/3 {"base": "main"}
    alice PUT ~/pulls/3/merge {"commit_message": "A secret for #2 and acme/open#1"}
    alice POST ~/pulls {"title": "secret closed", "head": "work", "base": "main"}
    alice PATCH ~/pulls/4 {"state": "closed"}
    bob POST ~/pulls {"title": "secret open", "body": "Fixes #1, not #2", "head": "work", "base": "main"}
    bob PATCH ^/pulls/5 {"title": "WIP: secret open"}
    bob PATCH ^/pulls/5 {"title": "secret open"}
    bob POST ~/pulls/5/requested_reviewers {"reviewers": ["alice", "dave"]}
    bob DELETE ~/pulls/5/requested_reviewers {"reviewers": ["alice"]}
    alice POST ~/pulls/5/reviews {"event": "REQUEST_CHANGES", "body": "secret review", "comments": [{"path": "work", "line": 2, "start_line": 1, "body": "secret line"}]}
"#;

#[boxed::future]
pub(crate) async fn sample() -> Fixture {
    let site = Fixture::new().await;
    let project = &site.project;
    project.forge.user("dave").await;
    let main = project.commit("main", FILES).await;
    project.git(&["tag", "-a", "-m", "secret tag", "v1"]).await;
    project
        .git(&["push", "-q", &project.url("alice"), "v1"])
        .await;
    project.commit("done", &[("done", "secret\n")]).await;
    project.commit("work", &[("work", "secret\nlines\n")]).await;
    let review = site.rest(&[ACCOUNTS, ISSUES, PULLS].concat()).await["id"].take();
    project
        .git(&["commit", "-q", "--amend", "-m", "secret work on #2"])
        .await;
    project.push("work").await;
    let head = project.git(&["rev-parse", "HEAD"]).await;
    project.wait_for_head(5, &head).await;
    let release = site.rest(&format!(r#"
        alice PUT ~/pulls/5/reviews/{review}/dismissals {{"message": "secret reason"}}
        alice POST ~/pulls/5/reviews {{"body": "secret draft", "comments": [{{"path": "work", "line": 1, "body": "secret pending"}}]}}
        alice POST ^/branch_protections {{"rule_name": "main", "required_approvals": 1}}
        alice POST ~/statuses/{head} {{"state": "pending", "context": "secret"}}
        alice POST ^/pulls/5/merge {{"Do": "squash", "merge_when_checks_succeed": true}}
        alice POST ~/releases {{"tag_name": "v1", "name": "secret release"}}
    "#)).await;
    let upload = release["upload_url"]
        .as_str()
        .unwrap()
        .split('{')
        .next()
        .unwrap();
    site.alice
        .upload(
            &format!("POST {upload}?name=secret.txt"),
            "text/plain",
            b"secret",
            201,
        )
        .await;
    add_without_routes(&site, main).await;
    // The reference from the commit arrives through the push feed.
    let referenced = async {
        while !site
            .alice
            .get("~/issues/2/events")
            .await
            .to_string()
            .contains(&head)
        {
            project.forge.run_jobs().await;
        }
    };
    tokio::time::timeout(std::time::Duration::from_secs(60), referenced)
        .await
        .unwrap();
    project.forge.run_jobs().await;
    site
}

async fn add_without_routes(site: &Fixture, commit: String) {
    let (repository, forge) = (site.project.repository().await, &site.project.forge.forge);
    let job = site
        .job(&repository, &[(JobPermission::Issues, Level::Write)])
        .await;
    job.send(
        "POST ~/issues/1/comments",
        json!({ "body": "secret report" }),
        201,
    )
    .await;

    let alice =
        domain::Viewer::with_password(forge.accounts.by_name("alice").await.unwrap().unwrap());
    let pull = site.pulls.get(&alice, &repository, 3).await.unwrap();
    site.pulls
        .delete_branch(&alice, &repository, &pull)
        .await
        .unwrap();
    let pull = site.pulls.get(&alice, &repository, 3).await.unwrap();
    site.pulls
        .restore_branch(&alice, &repository, &pull)
        .await
        .unwrap();

    forge
        .repositories
        .set_licenses(repository.key, &["MIT"])
        .await
        .unwrap();
    let run = NewRun {
        occurrence: "push".to_owned(),
        time: forge.db.now(),
        path: ".github/workflows/ci.yml".to_owned(),
        content: "{name: secret, on: push, jobs: {test: {runs-on: linux, steps: [run: make]}}}"
            .into(),
        event: "push".to_owned(),
        git_ref: "refs/heads/main".to_owned(),
        sha: commit.clone(),
        head_sha: commit,
        head_branch: "main".to_owned(),
        ..NewRun::default()
    };
    site.engine
        .start_run(&repository, run)
        .await
        .unwrap()
        .unwrap();
}
