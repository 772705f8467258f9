//! The fields and mutations with which an editor reviews, and merges that a job asks for.

use domain::permissions::JobPermission;
use domain::tokens::Level;

use crate::github_graphql::fixture::Fixture;
use crate::github_graphql::script::Script;

async fn with_pull() -> (Fixture, Script) {
    let site = Fixture::new().await;
    site.project.commit("fix", &[("a", "1\n")]).await;
    let mut script = Script::new(&site).await;
    script.run(r#"bob createPullRequest(repositoryId: $repo, baseRefName: "main", headRefName: "fix", title: "<b>") { pullRequest { headRefOid id titleHTML } } => $head $pull &lt;b&gt;"#).await;
    (site, script)
}

#[tokio::test]
async fn an_editor_comments_marks_files_and_uses_the_queue() {
    let (site, mut script) = with_pull().await;
    // The merge group never gets the required status, so the entry stays in the queue.
    let rule = r#"alice POST ^/branch_protections {"rule_name":"main","enable_merge_queue":true,"merge_queue_method":"squash","enable_status_check":true,"status_check_contexts":["ci"]}
        alice POST ^/statuses/fix {"context":"ci","state":"success"}"#;
    site.rest(rule).await;
    let lines = r#"
        alice ? pullRequest(number: 1) { timelineItems { nodes { ... on PullRequestCommit { commit { oid } } ... on DeployedEvent { id } } } } => $head
        alice markFileAsViewed(pullRequestId: $pull, path: "a") { pullRequest { files { nodes { viewerViewedState } } } } => VIEWED
        alice unmarkFileAsViewed(pullRequestId: $pull, path: "a") { pullRequest { files { nodes { viewerViewedState } } } } => UNVIEWED
        alice addPullRequestReviewComment(pullRequestId: $pull, path: "a", position: 1, body: "x") { comment { id position state } } => $first 1 PENDING
        alice addPullRequestReviewComment(pullRequestId: $pull, inReplyTo: $first, body: "y") { comment { replyTo { id } } } => $first
        alice ? mergeQueue { id } => $queue
        alice enqueuePullRequest(pullRequestId: $pull) { mergeQueueEntry { mergeQueue { configuration { mergeMethod } id } position } } => SQUASH $queue 1"#;
    script.run(lines).await;
    site.project.forge.run_jobs().await;
    let lines = r#"
        alice dequeuePullRequest(id: $pull) { mergeQueueEntry { position } } => 1
        alice dequeuePullRequest(id: $pull) => !UNPROCESSABLE not queued
        alice ? pullRequest(number: 1) { isInMergeQueue } => false"#;
    script.run(lines).await;
}

#[tokio::test]
async fn a_job_enables_auto_merge_and_the_requirements_still_apply() {
    let (site, mut script) = with_pull().await;
    for (name, level) in [("job", Level::Write), ("weak", Level::Read)] {
        let grant = [
            (JobPermission::Contents, Level::Write),
            (JobPermission::PullRequests, level),
        ];
        script.add_client(
            name,
            site.job(&site.project.repository().await, &grant).await,
        );
    }
    site.rest(r#"alice POST ^/branch_protections {"rule_name":"main","required_approvals":1}"#)
        .await;
    #[rustfmt::skip]
    let steps = [
        (r#"alice PATCH ~ {"allow_auto_merge":false}"#, "job enablePullRequestAutoMerge(pullRequestId: $pull) => !UNPROCESSABLE turned off"),
        (r#"alice PATCH ~ {"allow_auto_merge":true}"#, "weak enablePullRequestAutoMerge(pullRequestId: $pull) => !FORBIDDEN"),
        ("", "job enablePullRequestAutoMerge(pullRequestId: $pull) { pullRequest { state } } => OPEN"),
        ("", "alice ? pullRequest(number: 1) { state viewerCanDisableAutoMerge } => OPEN true"),
        (r#"alice POST ~/pulls/1/reviews {"event":"APPROVE"}"#, "alice ? pullRequest(number: 1) { state } => MERGED"),
    ];
    for (request, check) in steps {
        site.rest(request).await;
        site.project.forge.run_jobs().await;
        script.run(check).await;
    }
}

#[tokio::test]
async fn a_job_cannot_queue_a_change_of_workflows() {
    let (site, mut script) = with_pull().await;
    site.project
        .commit("fix", &[(".github/workflows/a.yml", "on: merge_group\n")])
        .await;
    site.rest(r#"alice POST ^/branch_protections {"rule_name":"main","enable_merge_queue":true}"#)
        .await;
    let grant = [JobPermission::Contents, JobPermission::PullRequests].map(|it| (it, Level::Write));
    script.add_client(
        "job",
        site.job(&site.project.repository().await, &grant).await,
    );
    script
        .run("job enqueuePullRequest(pullRequestId: $pull) => !FORBIDDEN workflows")
        .await;
}

#[tokio::test]
async fn a_job_merges_through_the_queue_and_its_reviewer_is_suggested_next_time() {
    let (site, mut script) = with_pull().await;
    site.rest(r#"alice POST ^/branch_protections {"rule_name":"main","enable_merge_queue":true,"merge_queue_method":"squash"}"#).await;
    site.rest(r#"alice POST ~/pulls/1/reviews {"event":"APPROVE"}"#)
        .await;
    let grant = [JobPermission::Contents, JobPermission::PullRequests].map(|it| (it, Level::Write));
    script.add_client(
        "job",
        site.job(&site.project.repository().await, &grant).await,
    );
    // With no required status, the entry may be merged before the response is written.
    script
        .run("job enqueuePullRequest(pullRequestId: $pull) => null")
        .await;
    site.project.forge.run_jobs().await;
    script
        .run("alice ? pullRequest(number: 1) { state } => MERGED")
        .await;
    site.rest(r#"bob POST ^/contents/b {"content":"eA==","new_branch":"next"}"#)
        .await;
    site.project.open("bob", "next").await;
    let lines = "
        bob ? pullRequest(number: 2) { suggestedReviewers { reviewer { login } } } => alice
        bob ? object(oid: $head) { ... on Commit { signature { state } } } => null";
    script.run(lines).await;
}

#[tokio::test]
async fn a_signature_that_does_not_verify_is_shown_with_its_kind() {
    let (site, mut script) = with_pull().await;
    let (project, file) = (&site.project, site.project.forge.path("commit"));
    for (armor, expected) in [
        ("PGP", "GpgSignature false MALFORMED_SIG"),
        ("SSH", "SshSignature false MALFORMED_SIG"),
        ("OTHER", "UnknownSignature false UNKNOWN_KEY"),
    ] {
        let text = project.git(&["cat-file", "commit", "HEAD"]).await;
        std::fs::write(
            &file,
            text.replacen(
                "\n\n",
                &format!("\ngpgsig -----BEGIN {armor} SIGNATURE-----\n x\n\n"),
                1,
            ),
        )
        .unwrap();
        let id = project
            .git(&["hash-object", "-w", "-t", "commit", file.to_str().unwrap()])
            .await;
        project
            .git(&[
                "push",
                "-q",
                &project.url("alice"),
                &format!("{id}:refs/heads/{armor}"),
            ])
            .await;
        script.set("signed", &id);
        script.run(&format!("bob ? object(oid: $signed) {{ ... on Commit {{ signature {{ __typename isValid state }} }} }} => {expected}")).await;
    }
}
