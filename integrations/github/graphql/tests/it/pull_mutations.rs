//! The effects of the mutations of pull requests and reviews.

use domain::permissions::JobPermission;
use domain::tokens::Level;

use crate::github_graphql::fixture::Fixture;
use crate::github_graphql::script::Script;

#[tokio::test]
async fn a_pull_request_is_opened_updated_merged_and_reverted() {
    let fixture = Fixture::new().await;
    let project = &fixture.project;
    project.fork("carol").await;
    project.commit("fix", &[("a", "1\n")]).await;
    project.commit("carol:idea", &[("b", "1\n")]).await;
    project.commit("main", &[("b", "2\n")]).await;
    let mut script = Script::new(&fixture).await;
    let grant = [
        (JobPermission::Contents, Level::Read),
        (JobPermission::PullRequests, Level::Write),
    ];
    script.add_client(
        "job",
        fixture.job(&project.repository().await, &grant).await,
    );
    let lines = r#"
        job createPullRequest(repositoryId: $repo, baseRefName: "main", headRefName: "fix", title: "Fix", draft: true) { pullRequest { headRefOid id isDraft } } => $head $pull true
        bob createPullRequest(repositoryId: $repo, baseRefName: "main", headRefName: "fix", title: "x") => !UNPROCESSABLE already exists for alice:fix
        carol createPullRequest(repositoryId: $repo, baseRefName: "main", headRefName: "carol:idea", title: "x") { pullRequest { headRef { repository { nameWithOwner } } id maintainerCanModify } } => carol/project $idea true
        carol ? pullRequest(number: 2) { baseRef { compare(headRef: "carol:idea") { aheadBy behindBy commits { nodes { message } } status } } } => 1 1 change b DIVERGED
        carol updatePullRequestBranch(pullRequestId: $idea) => !UNPROCESSABLE merge conflict between base and head
        carol updatePullRequest(pullRequestId: $idea, baseRefName: "fix", title: "WIP: y") { pullRequest { baseRefName isDraft title } } => fix false WIP: y
        carol convertPullRequestToDraft(pullRequestId: $idea) { pullRequest { isDraft } } => true
        carol closePullRequest(pullRequestId: $idea) { pullRequest { state } } => CLOSED
        carol reopenPullRequest(pullRequestId: $idea) { pullRequest { state } } => OPEN
        bob closeIssue(issueId: $pull) => !NOT_FOUND
        alice mergePullRequest(pullRequestId: $pull) => !UNPROCESSABLE draft
        bob markPullRequestReadyForReview(pullRequestId: $pull) { pullRequest { isDraft } } => false
        bob enablePullRequestAutoMerge(pullRequestId: $pull) => !UNPROCESSABLE clean status
        bob updatePullRequestBranch(pullRequestId: $pull, expectedHeadOid: $main) => !UNPROCESSABLE expectedHeadOid
        bob updatePullRequestBranch(pullRequestId: $pull, expectedHeadOid: $head) { pullRequest { commits { totalCount } } } => 2
        bob mergePullRequest(pullRequestId: $pull, expectedHeadOid: $head) => !UNPROCESSABLE Head branch was modified
        job mergePullRequest(pullRequestId: $pull) => !FORBIDDEN contents: write
        bob mergePullRequest(pullRequestId: $pull, mergeMethod: SQUASH, commitHeadline: "Done") { pullRequest { mergeCommit { messageHeadline parents { nodes { oid } } } state } } => Done $main MERGED
        bob revertPullRequest(pullRequestId: $pull, title: "Undo", draft: true) { revertPullRequest { deletions isDraft title } } => 1 true Undo"#;
    script.run(lines).await;
}

#[tokio::test]
async fn rules_hold_back_merges_even_for_those_who_may_override() {
    let fixture = Fixture::new().await;
    for branch in ["a", "b", "c"] {
        fixture.project.commit(branch, &[(branch, "1\n")]).await;
        fixture.project.open("bob", branch).await;
    }
    fixture
        .rest(r#"alice POST ^/branch_protections {"rule_name": "main", "required_approvals": 1, "block_admin_merge_override": false}"#)
        .await;
    let mut script = Script::new(&fixture).await;
    script.add_client(
        "gh",
        fixture.alice.header("User-Agent", "GitHub CLI 2.63.0"),
    );
    let lines = "
        bob ? pullRequests { nodes { id } } => $one $two $three
        bob mergePullRequest(pullRequestId: $one) => !UNPROCESSABLE not mergeable
        bob enablePullRequestAutoMerge(pullRequestId: $one) { pullRequest { autoMergeRequest { mergeMethod } } } => MERGE
        bob disablePullRequestAutoMerge(pullRequestId: $one) { pullRequest { autoMergeRequest { mergeMethod } } } => null
        bob enablePullRequestAutoMerge(pullRequestId: $one) => null
        bob enablePullRequestAutoMerge(pullRequestId: $one, mergeMethod: SQUASH) { pullRequest { autoMergeRequest { mergeMethod } } } => SQUASH
        alice mergePullRequest(pullRequestId: $two) => !UNPROCESSABLE not mergeable
        gh mergePullRequest(pullRequestId: $two) => !UNPROCESSABLE not mergeable
        alice addPullRequestReview(pullRequestId: $one, event: APPROVE) => null";
    script.run(lines).await;
    fixture.project.forge.run_jobs().await;
    script
        .run("bob ? pullRequest(number: 1) { merged } => true")
        .await;
    let queue = r#"alice PATCH ^/branch_protections/main {"required_approvals": 0, "enable_merge_queue": true, "merge_queue_method": "squash", "enable_status_check": true}
        alice POST ^/statuses/c {"context": "test", "state": "success"}"#;
    fixture.rest(queue).await;
    let lines = "
        bob mergePullRequest(pullRequestId: $three) => !UNPROCESSABLE merge queue
        bob enablePullRequestAutoMerge(pullRequestId: $three) { pullRequest { isInMergeQueue } } => true
        bob enablePullRequestAutoMerge(pullRequestId: $three) { pullRequest { isInMergeQueue } } => true";
    script.run(lines).await;
}

#[tokio::test]
async fn reviews_are_requested_drafted_submitted_and_resolved() {
    let fixture = Fixture::new().await;
    fixture.project.commit("fix", &[("a", "1\n2\n3\n")]).await;
    fixture.project.open("bob", "fix").await;
    let lines = r#"
        bob ? pullRequest(number: 1) { id } => $pull
        bob requestReviews(pullRequestId: $pull, userIds: [$carol]) => null
        bob requestReviews(pullRequestId: $pull, userIds: [$bob]) => !UNPROCESSABLE author
        bob requestReviews(pullRequestId: $pull, userIds: [$alice], union: true) { pullRequest { reviewRequests { totalCount } } } => 2
        bob requestReviews(pullRequestId: $pull, userIds: [$alice]) { pullRequest { reviewRequests { nodes { requestedReviewer { ... on User { login } } } } } } => alice
        bob addPullRequestReview(pullRequestId: $pull, event: APPROVE) => !UNPROCESSABLE your own
        alice addPullRequestReview(pullRequestId: $pull, comments: [{path: "a", position: 2, body: "x"}], threads: [{path: "a", line: 2, body: "y"}]) { pullRequestReview { comments { nodes { line } } id state } } => 2 2 $review PENDING
        alice addPullRequestReview(pullRequestId: $pull, event: APPROVE) => !UNPROCESSABLE one pending review
        alice addPullRequestReviewThread(pullRequestReviewId: $review, path: "a", startLine: 1, line: 3, body: "z") { thread { id line startLine } } => $thread 3 1
        alice addPullRequestReviewThread(pullRequestId: $pull, path: "a", subjectType: FILE, body: "z") { thread { subjectType } } => FILE
        alice addPullRequestReviewThread(pullRequestId: $pull, path: "b", subjectType: FILE, body: "z") => !UNPROCESSABLE does not change
        bob addPullRequestReviewThreadReply(pullRequestReviewThreadId: $thread, body: "Early") => !NOT_FOUND
        bob submitPullRequestReview(pullRequestReviewId: $review, event: COMMENT) => !NOT_FOUND
        alice submitPullRequestReview(pullRequestId: $pull, event: REQUEST_CHANGES) { pullRequestReview { id state } } => $review CHANGES_REQUESTED
        alice updatePullRequestReview(pullRequestReviewId: $review, body: "Why") { pullRequestReview { body } } => Why
        alice deletePullRequestReview(pullRequestReviewId: $review) => !UNPROCESSABLE pending
        bob addPullRequestReviewThreadReply(pullRequestReviewThreadId: $thread, body: "Done") { comment { id state } } => $reply SUBMITTED
        bob updatePullRequestReviewComment(pullRequestReviewCommentId: $reply, body: "Fixed") { pullRequestReviewComment { body } } => Fixed
        carol resolveReviewThread(threadId: $thread) => !FORBIDDEN
        bob resolveReviewThread(threadId: $thread) { thread { comments { totalCount } isResolved } } => 2 true
        bob deletePullRequestReviewComment(id: $reply) => null
        bob unresolveReviewThread(threadId: $thread) { thread { comments { totalCount } isResolved } } => 1 false
        alice dismissPullRequestReview(pullRequestReviewId: $review, message: "Old") { pullRequestReview { state } } => DISMISSED
        carol addPullRequestReview(pullRequestId: $pull, body: "Draft") { reviewEdge { node { id } } } => $draft
        carol deletePullRequestReview(pullRequestReviewId: $draft) { pullRequestReview { body } } => Draft
        carol { node(id: $draft) { id } } => !NOT_FOUND"#;
    Script::new(&fixture).await.run(lines).await;
}
