//! Walks every field and mutation that introspection lists, so that a new one is tested without being named here.

mod mutations;
mod schema;

use std::collections::BTreeSet;

use domain::permissions::JobPermission;
use domain::tokens::{Level, NewToken, TokenPermission};
use github_core::NodeId;
use github_testkit::Client;
use schema::{Schema, items, name};
use serde_json::{Value, json};

use crate::github_graphql::fixture::{Fixture, expect, leaves};
use crate::github_graphql::sample::sample;

/// Members of unions that exist only so that clients' fragments are valid.
const WITHOUT_INSTANCES: [&str; 4] = [
    "ConnectedEvent",
    "DisconnectedEvent",
    "Discussion",
    "Mannequin",
];

/// The sample lacks these, and `reviewing.rs` or the binary's tests read them.
const TESTED_APART: &[&str] = &[
    "Project",
    "Rule",
    "Parameters",
    "Condition",
    "StatusCheckConfiguration",
    "Package",
    "Deploy",
    "Environment",
    "Vulnerability",
    "SecurityAdvisory",
    "Submodule",
    "Guidelines",
    "AddedEvent",
    "RemovedEvent",
    "abledEvent",
    "Transferred",
    "Allowance",
    "RequiredStatusCheck",
    "MergeQueue",
    "Signature",
    "SuggestedReviewer",
];

/// All that a client can reach from the root and from some id.
#[derive(Default)]
struct Crawl {
    /// The ids and types of the nodes. A bot is also a `User`.
    nodes: BTreeSet<(String, String)>,
    pending: Vec<(String, String)>,
    /// The fields that were returned, as `Type.field`.
    fields: BTreeSet<String>,
    /// The types and messages of errors, by their place.
    errors: BTreeSet<(String, String)>,
    /// Every scalar that was returned, by `Type.field`.
    values: BTreeSet<(String, String)>,
}

impl Crawl {
    async fn run(schema: &Schema, client: &Client, start: &NodeId) -> Self {
        let mut crawl = Self::default();
        crawl.pending.push((start.to_string(), "Query".to_owned()));
        while let Some((id, ty)) = crawl.pending.pop() {
            let fields = Vec::from_iter(schema.fields(&ty).iter().map(|it| schema.select(&ty, it)));
            let mut groups = vec![fields.as_slice()];
            while let Some(group) = groups.pop() {
                // A failed field that cannot be null takes the others with it.
                if !crawl
                    .visit(schema, client, (&id, &ty), &group.concat())
                    .await
                    && group.len() > 1
                {
                    groups.extend(group.chunks(group.len().div_ceil(4)));
                }
            }
        }
        crawl
    }

    /// Requests fields of a node. Returns false if one of them made it null.
    async fn visit(
        &mut self,
        schema: &Schema,
        client: &Client,
        (id, ty): (&str, &str),
        fields: &str,
    ) -> bool {
        let (selection, pointer) = match ty {
            "Query" => (format!("__typename {fields}"), "/data"),
            _ => (
                format!("node(id: $id) {{ __typename ... on {ty} {{ {fields} }} }}"),
                "/data/node",
            ),
        };
        let response = client
            .graphql(
                &format!("query($id: ID!) {{ {selection} }}"),
                json!({ "id": id }),
            )
            .await;
        assert!(response.get("data").is_some(), "{ty}: {response}");
        self.note(schema, "", &response["data"]);
        for error in items(&response["errors"]) {
            let text = leaves(&json!([error["type"], error["message"]]));
            self.errors
                .insert((format!("{ty} {}", leaves(&error["path"])), text));
        }
        let is_hidden = ty != "Query" && response["errors"][0]["path"] == json!(["node"]);
        is_hidden || response.pointer(pointer).is_some_and(Value::is_object)
    }

    fn note(&mut self, schema: &Schema, field: &str, value: &Value) {
        match value {
            Value::Array(list) => list.iter().for_each(|it| self.note(schema, field, it)),
            Value::Object(fields) => {
                let ty = leaves(&value["__typename"]);
                if let Some(id) = value["id"].as_str().filter(|_| schema.is_node(&ty))
                    && self.nodes.insert((id.to_owned(), ty.clone()))
                {
                    self.pending.push((id.to_owned(), ty.clone()));
                }
                for (name, value) in fields {
                    let field = format!("{ty}.{name}");
                    self.note(schema, &field, value);
                    self.fields.insert(field);
                }
            }
            scalar => drop(self.values.insert((field.to_owned(), leaves(scalar)))),
        }
    }
}

/// Returns the clients for whom `alice/project` must not exist.
async fn outsiders(site: &Fixture) -> Vec<(&'static str, Client)> {
    let repositories = &site.project.forge.forge.repositories;
    let open = repositories.find("acme", "open").await.unwrap().unwrap();
    let permissions = [
        JobPermission::Contents,
        JobPermission::Issues,
        JobPermission::PullRequests,
        JobPermission::Checks,
    ];
    let forge = &site.project.forge.forge;
    let scopes = domain::Scopes::parse(["write:repository", "write:issue"]).unwrap();
    let new = NewToken {
        name: "elsewhere",
        scopes: scopes.limited_to([open.key].into()).unwrap(),
        expires: None,
    };
    let alice = forge.accounts.by_name("alice").await.unwrap().unwrap();
    let (_, elsewhere) = forge.tokens.create(alice.id, new).await.unwrap();
    vec![
        ("an outsider", site.client("carol")),
        (
            "a token for another repository",
            site.alice.token(elsewhere.reveal()),
        ),
        (
            "a public-only token",
            site.token("alice", &["all", "public-only"]).await,
        ),
        (
            "a token without the scopes",
            site.token("alice", &["write:user"]).await,
        ),
        (
            "another repository's job",
            site.job(&open, &permissions.map(|it| (it, Level::Write)))
                .await,
        ),
    ]
}

#[tokio::test]
async fn every_field_resolves_for_the_owner_and_shows_outsiders_nothing_private() {
    let site = sample().await;
    let (schema, key) = (
        Schema::read(&site.alice).await,
        site.project.repository().await.key,
    );
    let (start, mut faults) = (NodeId::Repository(key), Vec::new());
    let all = Crawl::run(&schema, &site.alice, &start).await;
    // The other repositories have fewer issues.
    faults.extend(
        all.errors
            .iter()
            .filter(|it| !it.1.contains("with the number of"))
            .map(|it| format!("{it:?}")),
    );
    let mut types = BTreeSet::new();
    schema.reachable("Query", &mut types);
    types.retain(|it| schema.0[*it]["kind"] == "OBJECT" && !WITHOUT_INSTANCES.contains(it));
    types.retain(|it| !TESTED_APART.iter().any(|part| it.contains(part)));
    for ty in types {
        let fields = schema
            .fields(ty)
            .iter()
            .map(|it| format!("{ty}.{}", name(it)));
        faults.extend(
            fields
                .filter(|it| !all.fields.contains(it))
                .map(|it| format!("the sample has no {it}")),
        );
    }

    let is_private = |id: &str| NodeId::parse(id).and_then(|it| it.repository()) == Some(key);
    let private = Vec::from_iter(all.nodes.iter().map(|it| &it.0).filter(|it| is_private(it)));
    assert!(private.len() > 50, "{faults:#?}");
    for (who, client) in outsiders(&site).await {
        let seen = Crawl::run(&schema, &client, &start).await;
        assert!(!seen.nodes.is_empty(), "{who}");
        let leaks = seen
            .values
            .iter()
            .filter(|(_, it)| is_private(it) || it.contains("secret") || it.contains("/project"));
        let failures = seen
            .errors
            .iter()
            .filter(|it| it.1.starts_with("INTERNAL") || it.1.contains("secret"));
        faults.extend(leaks.chain(failures).map(|it| format!("{who}: {it:?}")));
        for ids in private.chunks(100) {
            let found = client
                .graphql(
                    "query($ids: [ID!]!) { nodes(ids: $ids) { __typename } }",
                    json!({ "ids": ids }),
                )
                .await;
            assert_eq!(found["data"]["nodes"], json!(vec![(); ids.len()]), "{who}");
        }
    }
    assert!(faults.is_empty(), "{faults:#?}");
    check_forged_ids(&site, &private).await;
    check_edges(&site).await;
    check_units(&site, &schema, &start).await;
}

/// An id that pairs a public repository with a private row finds nothing of that row.
async fn check_forged_ids(site: &Fixture, private: &[&String]) {
    use base64::Engine;
    use base64::engine::general_purpose::URL_SAFE_NO_PAD;
    let open = site.alice.get("/repos/acme/open").await["id"].take();
    for id in private {
        let (prefix, fields) = id.split_once('_').unwrap();
        let fields = String::from_utf8(URL_SAFE_NO_PAD.decode(fields).unwrap()).unwrap();
        // Numbers and branch names exist in both repositories.
        if let Some((_, row)) = fields
            .split_once(':')
            .filter(|_| !["I", "PR", "REF"].contains(&prefix))
        {
            let forged = URL_SAFE_NO_PAD.encode(format!("{open}:{row}"));
            expect(
                &site.client("carol"),
                &format!(r#"{{ node(id: "{prefix}_{forged}") {{ id }} }} => null NOT_FOUND"#),
            )
            .await;
        }
    }
}

/// Counts and edges that lead from a readable repository to a hidden one.
async fn check_edges(site: &Fixture) {
    let query = r#"{ repository(owner: "acme", name: "open") { forkCount
        issue(number: 1) { blockedBy { totalCount } timelineItems(itemTypes: CROSS_REFERENCED_EVENT) { totalCount } }
        pullRequest(number: 2) { headRepository { name } headRepositoryOwner { login } reviewRequests { totalCount } }
    } user(login: "alice") { issues { totalCount } } }"#.replace('\n', " ");
    expect(
        &site.alice,
        &format!("{query} => 1 1 1 secret-fork alice 1 2"),
    )
    .await;
    expect(
        &site.client("carol"),
        &format!("{query} => 0 0 0 null null 0 1"),
    )
    .await;
    let fork = site
        .project
        .forge
        .forge
        .repositories
        .find("bob", "project")
        .await
        .unwrap()
        .unwrap();
    let job = site
        .job(&fork, &[(JobPermission::Contents, Level::Read)])
        .await;
    expect(
        &job,
        r#"{ repository(owner: "bob", name: "project") { isFork parent { name } } } => true null"#,
    )
    .await;
}

/// Within a repository, a permission for one unit reaches no object of another.
async fn check_units(site: &Fixture, schema: &Schema, start: &NodeId) {
    let repository = site.project.repository().await;
    let issues = site
        .job(&repository, &[(JobPermission::Issues, Level::Read)])
        .await;
    let pulls = site
        .job(&repository, &[(JobPermission::PullRequests, Level::Read)])
        .await;
    let private = [
        TokenPermission::Contents,
        TokenPermission::Issues,
        TokenPermission::PullRequests,
        TokenPermission::Checks,
    ];
    for (client, shown, hidden) in [
        (
            token_without(site, &private, Level::Read).await,
            "Repository",
            "Blob CheckRun Issue IssueComment Label PullRequest PullRequestReview Release Tree",
        ),
        (
            site.token("alice", &["contents:read"]).await,
            "Tree",
            "BranchProtectionRule CheckRun Issue Label PullRequest StatusContext",
        ),
        (
            site.token("alice", &["issues:read"]).await,
            "Issue",
            "Blob CheckRun Commit PullRequest Release Tree",
        ),
        (
            issues,
            "Issue",
            "Blob CheckRun Commit PullRequest PullRequestReview Release Tree",
        ),
        (
            pulls,
            "PullRequestReview",
            "Blob Issue IssueComment Release Tree",
        ),
        (
            site.token("alice", &["read:issue"]).await,
            "PullRequest",
            "Blob CheckRun Commit PullRequestReview Ref Release Tree",
        ),
    ] {
        let mut nodes = Crawl::run(schema, &client, start).await.nodes;
        nodes.retain(|(id, _)| NodeId::parse(id).unwrap().repository() == Some(repository.key));
        let types = BTreeSet::from_iter(nodes.into_iter().map(|it| it.1));
        assert!(
            types.contains(shown) && !hidden.split(' ').any(|it| types.contains(it)),
            "{hidden}: {types:?}"
        );
    }
}

/// Returns the owner's client with every permission, but with those of `lacking` only below `level`.
async fn token_without(site: &Fixture, lacking: &[TokenPermission], level: Level) -> Client {
    let names = Vec::from_iter(TokenPermission::ALL.into_iter().filter_map(|it| {
        let held = it
            .levels()
            .iter()
            .rfind(|held| !lacking.contains(&it) || **held < level)?;
        Some(format!("{}:{held}", it.name()))
    }));
    site.token("alice", &Vec::from_iter(names.iter().map(String::as_str)))
        .await
}
