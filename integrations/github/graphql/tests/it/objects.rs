//! The values of fields, and their filters.

use domain::permissions::JobPermission;
use domain::tokens::Level;
use serde_json::json;

use crate::github_graphql::fixture::{Fixture, data, expect, in_project, leaves};
use crate::github_graphql::sample::sample;

const ACCOUNTS_AND_REPOSITORIES: &str = r#"
    { viewer { login organizations { nodes { login viewerIsAMember } } } } => alice acme true
    { user(login: "acme") { id } repositoryOwner(login: "nobody") { id } } => null null NOT_FOUND
    { viewer { repositories(isFork: true) { nodes { name parent { name } } } } } => secret-fork open
    { viewer { repositories(ownerAffiliations: ORGANIZATION_MEMBER) { nodes { name } } } } => open
    { viewer { repositories(privacy: PUBLIC) { totalCount } } } => 0
    { viewer { repositories(last: 1, orderBy: {field: NAME, direction: DESC}) { nodes { name } totalCount } } } => project 2
    { viewer { issues { nodes { title } } } } => Public secret one
    { organization(login: "acme") { teams(query: "TEAM", rootTeamsOnly: true) { nodes { combinedSlug } } } } => acme/secret-team
    { organization(login: "acme") { teams(userLogins: "alice") { nodes { members { nodes { login } } slug } } } } => alice owners
    { organization(login: "acme") { repository(name: "open") { labels { nodes { issues { totalCount } name } } } } } => 1 shared
    { search(type: REPOSITORY, query: "topic:secret") { repositoryCount } } => 1
    { search(type: ISSUE, query: "is:pr is:merged") { nodes { ... on PullRequest { number } } } } => 3
    { search(type: DISCUSSION, query: "is:closed") { discussionCount nodes { ... on Discussion { id } } } } => 0
    { resource(url: "/alice/project/pull/5/files") { resourcePath } } => /alice/project/pull/5
    forkCount isEmpty stargazerCount viewerHasStarred viewerPermission visibility => 0 false 1 true ADMIN PRIVATE
    issueTemplates { body filename } primaryLanguage { name } pullRequestTemplates { body } => Steps bug.md Rust secret checklist
    assignableUsers(query: "A") { nodes { login } } => alice dave
    collaborators(login: "bob") { edges { permission } } => WRITE
    label(name: "BUG") { name } labels(first: 2, orderBy: {field: NAME, direction: DESC}) { nodes { name } totalCount } => bug secret old 3
    milestone(number: 1) { issues { totalCount } title } milestones(states: CLOSED) { totalCount } => 1 secret plan 0
"#;

const ISSUES: &str = r#"
    issues(labels: ["BUG", "old"]) { nodes { number stateReason } } => 1 null 2 REOPENED
    issues(filterBy: {labels: "old", createdBy: "bob", milestone: null}) { nodes { number } } => 2
    issues(filterBy: {assignee: "bob", mentioned: "bob", milestoneNumber: "1"}) { nodes { number } } => 1
    issues(filterBy: {assignee: "nobody"}) { totalCount } => 0
    issues(filterBy: {since: "2200-01-01T00:00:00Z"}) { totalCount } => 0
    issues(filterBy: {states: CLOSED}) { totalCount } => 0
    issue(number: 3) { id } pullRequest(number: 1) { id } => null null NOT_FOUND NOT_FOUND
    issue(number: 1) { authorAssociation bodyText } => OWNER A secret for @bob, see acme/open#1
    issue(number: 1) { comments { nodes { author { __typename login } } } } => User alice Bot github-actions
    issue(number: 1) { reactionGroups { users { totalCount } } } => 0 1 0 0 0 2 0 0
    issue(number: 1) { reactions(content: THUMBS_DOWN) { nodes { content user { login } } } } => THUMBS_DOWN bob
    issues { nodes { blocking { nodes { title } } closedByPullRequestsReferences { nodes { number } } } } => 5 Public
    issue(number: 2) { timelineItems(itemTypes: UNLABELED_EVENT) { nodes { ... on UnlabeledEvent { label { name } } } } } => bug
    issue(number: 2) { timelineItems { nodes { ... on LockedEvent { lockReason } } } } => TOO_HEATED
"#;

const PULLS: &str = r#"
    pullRequests { nodes { mergeStateStatus state } } => UNKNOWN MERGED UNKNOWN CLOSED BLOCKED OPEN
    pullRequests(states: CLOSED) { nodes { number } } => 4
    pullRequests(states: [OPEN, MERGED]) { nodes { number } } => 3 5
    pullRequests(headRefName: "work", baseRefName: "main") { nodes { number } } => 4 5
    pullRequests(baseRefName: "work") { totalCount } => 0
    pullRequest(number: 5) { autoMergeRequest { mergeMethod } mergeable reviewDecision } => SQUASH MERGEABLE REVIEW_REQUIRED
    pullRequest(number: 5) { closingIssuesReferences { nodes { number } } files { nodes { additions changeType path } } } => 1 2 ADDED work
    pullRequest(number: 5) { latestReviews { totalCount } reviews { nodes { state } } } => 1 DISMISSED PENDING
    pullRequest(number: 5) { reviews(states: PENDING, author: "alice") { nodes { comments { nodes { body } } } } } => secret pending
    pullRequest(number: 5) { reviewRequests { nodes { requestedReviewer { ... on User { login } } } } } => dave
    pullRequest(number: 5) { reviewThreads(first: 1) { nodes { isOutdated line startLine } totalCount } } => false 2 1 2
"#;

#[tokio::test]
async fn fields_and_filters_report_what_rest_stored() {
    let site = sample().await;
    expect(
        &site.alice,
        &[ACCOUNTS_AND_REPOSITORIES, ISSUES, PULLS].concat(),
    )
    .await;
    for (path, expected) in [
        ("~", "Repository"),
        ("/users/bob", "User"),
        ("/orgs/acme/teams/owners", "Team"),
        ("~/issues/5", "PullRequest"),
        ("~/labels", "Label"),
        ("~/milestones", "Milestone"),
        ("~/issues/1/comments", "IssueComment"),
        ("~/issues/4/events", "ClosedEvent"),
        ("~/pulls/5/reviews", "PullRequestReview"),
        ("~/pulls/5/comments", "PullRequestReviewComment"),
    ] {
        let model = site.alice.get(path).await;
        let id = &model.get(0).unwrap_or(&model)["node_id"];
        let found = data(
            &site.alice,
            "query($id: ID!) { node(id: $id) { __typename id } }",
            json!({ "id": id }),
        )
        .await;
        assert_eq!(found["node"], json!({ "__typename": expected, "id": id }));
    }
    check_narrow_access(&site).await;

    let decision = "pullRequest(number: 5) { reviewDecision }";
    site.rest(r#"alice POST ^/pulls/5/reviews {"event": "REQUEST_CHANGES", "body": "No"}"#)
        .await;
    expect(&site.alice, &format!("{decision} => CHANGES_REQUESTED")).await;
    site.rest(r#"alice POST ^/pulls/5/reviews {"event": "APPROVED"}"#)
        .await;
    expect(&site.alice, &format!("{decision} => APPROVED")).await;
    site.rest("alice DELETE ^/branch_protections/main\nalice PATCH ^ {\"has_issues\": false}")
        .await;
    expect(
        &site.alice,
        "
        pullRequest(number: 5) { mergeStateStatus reviewDecision } => UNSTABLE null
        hasIssuesEnabled issue(number: 1) { id } issues { totalCount } => false null 0 NOT_FOUND
    ",
    )
    .await;
}

async fn check_narrow_access(site: &Fixture) {
    let pending = data(&site.alice, &in_project("pullRequest(number: 5) { reviews(last: 1) { nodes { id comments { nodes { id } } } } }"), json!({})).await;
    let pending = json!(Vec::from_iter(leaves(&pending).split(' ')));
    expect(
        &site.client("bob"),
        &format!(
            "
        pullRequest(number: 5) {{ reviewThreads {{ totalCount }} reviews {{ totalCount }} }} => 1 1
        {{ nodes(ids: {pending}) {{ id }} }} => null null NOT_FOUND NOT_FOUND
    "
        ),
    )
    .await;
    expect(
        &site.token("alice", &["read:issue"]).await,
        r#"
        description issue(number: 1) { title } => null secret one FORBIDDEN
        pullRequest(number: 5) { files { totalCount } title } => null secret open FORBIDDEN
        { user(login: "bob") { id } viewer { login } } => null alice FORBIDDEN
    "#,
    )
    .await;
    let job = site
        .job(
            &site.project.repository().await,
            &[(JobPermission::PullRequests, Level::Read)],
        )
        .await;
    expect(
        &job,
        "
        { viewer { login } } => github-actions[bot]
        issueTemplates { body } pullRequest(number: 5) { headRepository { name } } => null project
        milestone(number: 1) { issues { totalCount } } => 0
    ",
    )
    .await;
    let refusal = job
        .graphql(
            &in_project("issueOrPullRequest(number: 1) { __typename }"),
            json!({}),
        )
        .await;
    let refusal = leaves(&refusal["errors"]);
    assert!(
        refusal.contains("Resource not accessible by integration")
            && refusal.contains("`issues: read`"),
        "{refusal}"
    );
}
