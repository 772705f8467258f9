//! Calls every mutation with an input that is built from its type.

use domain::permissions::JobPermission;
use domain::tokens::{Level, TokenPermission};
use github_core::NodeId;
use github_testkit::Client;
use serde_json::{Value, json};

use super::schema::{Schema, is_required, items, name};
use super::{Crawl, outsiders, token_without};
use crate::github_graphql::fixture::{Fixture, data, in_project, leaves};
use crate::github_graphql::sample::sample;

/// The mutations open to every reader of a repository, as far as it concerns their own contributions.
const OPEN_TO_READERS: [&str; 12] = [
    "addPullRequestReviewComment",
    "markFileAsViewed",
    "unmarkFileAsViewed",
    "addComment",
    "addPullRequestReview",
    "addPullRequestReviewThread",
    "addPullRequestReviewThreadReply",
    "addReaction",
    "createIssue",
    "createPullRequest",
    "removeReaction",
    "submitPullRequestReview",
];

/// Optional inputs without which a mutation would have no target or no effect.
const NEEDED: &str = "actorIds assigneeIds body description id labelIds line ownerId path position pullRequestId subIssueId userIds";

const TARGETS: &str = r#"
    id branchProtectionRules { nodes { id } } owner { id } label(name: "old") { id } ref(qualifiedName: "done") { id target { oid } }
    issue(number: 1) { id comments { nodes { id } } } other: issue(number: 2) { id } merged: pullRequest(number: 3) { id }
    pullRequest(number: 5) { id headRefOid reviews { nodes { id } } reviewThreads { nodes { id comments { nodes { id } } } } }
"#;

/// Returns where [`TARGETS`] has the id for an input.
fn target(mutation: &str, input: &str) -> &'static str {
    match (input, mutation) {
        ("repositoryId", _) => "/id",
        ("branchProtectionRuleId", _) => "/branchProtectionRules/nodes/0/id",
        ("ownerId" | "actorIds" | "assigneeIds" | "userIds", _) => "/owner/id",
        ("labelIds", _) | ("id", "updateLabel" | "deleteLabel") => "/label/id",
        ("refId", _) | ("id", "createCommitOnBranch") => "/ref/id",
        ("expectedHeadOid", _) => "/ref/target/oid",
        ("oid", _) => "/pullRequest/headRefOid",
        (
            _,
            "minimizeComment" | "unminimizeComment" | "updateIssueComment" | "deleteIssueComment",
        ) => "/issue/comments/nodes/0/id",
        ("blockingIssueId" | "subIssueId", _) | (_, "deleteIssue") => "/other/id",
        ("issueId" | "subjectId" | "lockableId" | "labelableId" | "assignableId", _)
        | ("id", "updateIssue") => "/issue/id",
        (_, "revertPullRequest") => "/merged/id",
        ("pullRequestId", _) | (_, "dequeuePullRequest") => "/pullRequest/id",
        (_, "deletePullRequestReview") => "/pullRequest/reviews/nodes/1/id",
        ("pullRequestReviewId", _) => "/pullRequest/reviews/nodes/0/id",
        ("threadId" | "pullRequestReviewThreadId", _) => "/pullRequest/reviewThreads/nodes/0/id",
        (_, "updatePullRequestReviewComment" | "deletePullRequestReviewComment") => {
            "/pullRequest/reviewThreads/nodes/0/comments/nodes/0/id"
        }
        _ => panic!("add a target for {input} of {mutation}"),
    }
}

fn input(schema: &Schema, targets: &Value, mutation: &str, field: &Value) -> Value {
    let ty = &schema.0[name(&field["type"])];
    match (name(ty), name(field)) {
        ("ID" | "GitObjectID", input) => targets.pointer(target(mutation, input)).unwrap().clone(),
        ("Int", _) => json!(1),
        ("String", "name") if mutation == "createRef" => json!("refs/heads/new"),
        ("String", "color") => json!("123456"),
        ("String", "base" | "baseRefName") => json!("done"),
        ("String", "head" | "headRefName" | "path") => json!("work"),
        ("String", _) => json!(mutation),
        ("RepositoryVisibility", _) => json!("PRIVATE"),
        _ if ty["kind"] == "ENUM" => ty["enumValues"][0]["name"].clone(),
        _ => {
            let fields = items(&ty["inputFields"]).iter();
            let fields = fields
                .filter(|it| is_required(it) || NEEDED.split(' ').any(|needed| needed == name(it)));
            fields
                .map(|it| (name(it), input(schema, targets, mutation, it)))
                .collect()
        }
    }
}

async fn call(schema: &Schema, targets: &Value, client: &Client, mutation: &Value) -> Value {
    let (argument, selection) = (
        &mutation["args"][0],
        schema.selection(name(&mutation["type"])),
    );
    let query = format!(
        "mutation($input: {}!) {{ result: {}(input: $input) {selection} }}",
        name(&argument["type"]),
        name(mutation)
    );
    client
        .graphql(
            &query,
            json!({ "input": input(schema, targets, name(mutation), argument) }),
        )
        .await
}

const READ: [JobPermission; 3] = [
    JobPermission::Contents,
    JobPermission::Issues,
    JobPermission::PullRequests,
];

/// Parts of the names of mutations, and the permissions of which a token needs one. The first match counts.
const PERMISSIONS: [(&str, &[TokenPermission]); 5] = [
    (
        "Repository deleteIssue$ ProtectionRule",
        &[TokenPermission::Administration],
    ),
    (
        "Ref$ Branch$ merge Merge revert queue",
        &[TokenPermission::Contents],
    ),
    (
        "PullRequest Review Viewed",
        &[TokenPermission::PullRequests],
    ),
    (
        "Label$",
        &[TokenPermission::Issues, TokenPermission::PullRequests],
    ),
    ("$", &[TokenPermission::Issues]),
];

/// Calls each mutation with a token that may do everything else.
async fn check_permissions(site: &Fixture, schema: &Schema, targets: &Value) -> Vec<String> {
    let (mut rest, mut faults) = (Vec::from_iter(schema.fields("Mutation")), Vec::new());
    for (parts, needed) in PERMISSIONS {
        let client = token_without(site, needed, Level::Write).await;
        let own: Vec<_>;
        (own, rest) = rest.into_iter().partition(|it| {
            parts
                .split(' ')
                .any(|part| format!("{}$", name(it)).contains(part))
        });
        for mutation in own {
            let response = call(schema, targets, &client, mutation).await;
            if !matches!(
                response["errors"][0]["type"].as_str(),
                Some("FORBIDDEN" | "NOT_FOUND")
            ) {
                faults.push(format!(
                    "without {needed:?}: {}: {}",
                    name(mutation),
                    leaves(&response)
                ));
            }
        }
    }
    faults
}

#[tokio::test]
async fn every_mutation_admits_the_owner_and_changes_nothing_for_readers() {
    let site = sample().await;
    site.rest(r#"alice PATCH ^ {"template": true}"#).await;
    let (schema, repository) = (
        Schema::read(&site.alice).await,
        site.project.repository().await,
    );
    let targets = data(&site.alice, &in_project(TARGETS), Value::Null).await["repository"].take();
    let mut mutations = Vec::from_iter(schema.fields("Mutation"));
    mutations.sort_by_key(|it| {
        ["merge", "close", "reopen", "delete", "archive", "unarchive"]
            .iter()
            .position(|verb| name(it).starts_with(verb))
    });

    let read = READ.map(|it| (it, Level::Read));
    let mut clients = outsiders(&site).await;
    clients.push(("a reading job", site.job(&repository, &read).await));
    clients.push((
        "a reading token",
        site.token("alice", &["read:repository", "read:issue", "read:user"])
            .await,
    ));
    clients.push(("a reader", site.client("dave")));
    let (start, mut faults) = (NodeId::Repository(repository.key), Vec::new());
    let before = Crawl::run(&schema, &site.alice, &start).await.values;
    for (who, client) in &clients {
        for mutation in mutations
            .iter()
            .filter(|it| *who != "a reader" || !OPEN_TO_READERS.contains(&name(it)))
        {
            let response = call(&schema, &targets, client, mutation).await;
            let is_refused = matches!(
                response["errors"][0]["type"].as_str(),
                Some("FORBIDDEN" | "NOT_FOUND")
            );
            if !is_refused || !response["data"]["result"].is_null() {
                faults.push(format!("{who}: {}: {}", name(mutation), leaves(&response)));
            }
        }
    }
    faults.extend(check_permissions(&site, &schema, &targets).await);
    let after = Crawl::run(&schema, &site.alice, &start).await.values;
    let changes = before
        .symmetric_difference(&after)
        .filter(|it| !it.0.starts_with("RateLimit."));
    faults.extend(changes.map(|it| format!("changed: {it:?}")));

    let mut unsuitable = Vec::new();
    for mutation in &mutations {
        let response = call(&schema, &targets, &site.alice, mutation).await;
        for error in items(&response["errors"]) {
            let list = if error["type"] == "UNPROCESSABLE" {
                &mut unsuitable
            } else {
                &mut faults
            };
            list.push(format!("the owner: {}: {}", name(mutation), leaves(error)));
        }
    }
    // A few mutations do not apply to the state that those before them left.
    assert!(
        faults.is_empty() && unsuitable.len() * 5 < mutations.len(),
        "{faults:#?} {unsuitable:#?}"
    );
}
