//! The query language, errors and limits.

use serde_json::{Value, json};

use crate::github_graphql::fixture::{Fixture, data, expect, in_project, leaves};

#[tokio::test]
async fn queries_run_as_the_specification_and_gh_require() {
    let site = Fixture::new().await;
    let issue = site
        .rest(r#"alice POST ~/issues {"title": "One", "assignees": ["bob"]}"#)
        .await;
    expect(&site.alice, r#"
        owner { login } owner { __typename } => User alice
        issueOrPullRequest(number: 1) { ... on Issue { state } ... on PullRequest { state isDraft } } => OPEN
        issue(number: 1) { ... on IssueOrPullRequest { ... on Closable { closed } } ... { title } } => false One
        name @skip(if: true) isFork @include(if: true) ... @include(if: false) { id } => false
        name issue(number: 2) { title } => null project NOT_FOUND
        name issues(after: "nonsense") { totalCount } => null INVALID_CURSOR_ARGUMENTS
        a: description a: name => null null
        label(name: """{{{ \""" """) { id } => null
        { __type(name: "Nothing") { name } __typename } => null Query
        { rateLimit { nodeCount } viewer { repositories(first: 7) { nodes { name } } } } => 7 project
    "#).await;

    let query = json!({ "query": "{ z: viewer { login } a: nodes(ids: [\"x\"]) { id } }" });
    let response = site
        .alice
        .send("POST /api/graphql", query.clone(), 200)
        .await;
    assert!(
        response
            .text()
            .starts_with(r#"{"data":{"z":{"login":"alice"},"a":[null]}"#)
    );
    let error = json!({
        "type": "NOT_FOUND",
        "path": ["a", 0],
        "locations": [{ "line": 1, "column": 23 }],
        "message": "Could not resolve to a node with the global id of 'x'.",
    });
    assert_eq!(response.json()["errors"], json!([error]));
    site.client("").send("POST /api/graphql", query, 401).await;
    site.alice
        .upload("POST /api/graphql", "application/json", b"{", 400)
        .await;

    // An omitted variable is no filter, while null asks for issues without an assignee.
    let list = in_project("issues(states: $states, filterBy: {assignee: $who}) { totalCount }");
    let list = format!("query List($states: [IssueState!] = OPEN, $who: String) {list}");
    for (variables, total) in [
        (json!({}), "1"),
        (json!({ "who": null }), "0"),
        (json!(r#"{"states": "CLOSED"}"#), "0"),
    ] {
        assert_eq!(leaves(&data(&site.alice, &list, variables).await), total);
    }
    let two = json!({ "query": format!("query Me {{ viewer {{ login }} }} {list}"), "operationName": "Me" });
    assert_eq!(
        leaves(&site.alice.send("POST /api/graphql", two, 200).await.json()),
        "alice"
    );

    // A repeated field runs once, and each mutation sees those before it.
    let add = r#"addComment(input: {subjectId: $id, body: "x"}) { subject { ... on Issue { comments { totalCount } } } }"#;
    let query = format!("mutation($id: ID!) {{ a: {add} a: {add} b: {add} }}");
    assert_eq!(
        leaves(&data(&site.alice, &query, json!({ "id": issue["node_id"] })).await),
        "1 2"
    );
}

async fn assert_refused(site: &Fixture, query: &str, variables: Value, reason: &str) {
    let response = site.alice.graphql(query, variables).await;
    let message = leaves(&response["errors"]);
    assert!(
        response.get("data").is_none() && message.contains(reason),
        "{query:.200}: {message}"
    );
}

#[tokio::test]
async fn invalid_queries_are_refused() {
    let site = Fixture::new().await;
    for (query, reason) in [
        ("", "Parse error"),
        ("{ viewer {", "Parse error"),
        ("{ user(login: 1e999) { id } }", "Parse error"),
        (
            "mutation { nothing }",
            "Field 'nothing' doesn't exist on type 'Mutation'",
        ),
        ("{ viewer }", "must have selections"),
        ("{ viewer { id { id } } }", "cannot have selections"),
        ("{ viewer(a: 1) { id } }", "doesn't accept argument 'a'"),
        ("{ user { id } }", "required argument 'login'"),
        ("{ user(login: 1) { id } }", "Expected type 'String!'"),
        (
            r#"{ user(login: "\u0000") { id } }"#,
            "Expected type 'String!'",
        ),
        ("{ user(login: $a) { id } }", "not declared"),
        (
            "query($a: String!) { user(login: $a) { id } }",
            "needs a value",
        ),
        ("query($a: User) { __typename }", "input type"),
        (
            "query A { __typename } query B { __typename }",
            "operationName",
        ),
        ("subscription { a }", "not supported"),
        ("{ __typename @defer }", "@defer"),
        ("{ viewer { ... on Issue { id } } }", "can't be spread"),
        ("{ ...a }", "not defined"),
        ("{ ...a } fragment a on Query { ...a }", "contains itself"),
        (
            &in_project("issues(states: MERGED) { totalCount }"),
            "[IssueState!]",
        ),
    ] {
        assert_refused(&site, query, Value::Null, reason).await;
    }
}

#[tokio::test]
async fn excessive_queries_are_refused() {
    let site = Fixture::new().await;
    let doubling = String::from_iter(
        (0..30).map(|n| format!("fragment f{n} on Query {{ ...f{0} ...f{0} }}", n + 1)),
    );
    let chain =
        String::from_iter((0..99).map(|n| format!("fragment f{n} on Query {{ ...f{} }}", n + 1)));
    let brackets = "[".repeat(50_000);
    let star = r#"addComment(input: {subjectId: "x", body: "x"}) { clientMutationId } "#;
    for (query, reason) in [
        (
            &in_project("issues(first: 101) { totalCount }"),
            "EXCESSIVE_PAGINATION",
        ),
        (
            &in_project("issues(first: 1, last: 1) { totalCount }"),
            "either",
        ),
        (
            &in_project("labels { nodes { issues { nodes { labels { nodes { id } } } } } }"),
            "MAX_NODE_LIMIT_EXCEEDED",
        ),
        (
            &format!("{{ ...f0 }} {doubling} fragment f30 on Query {{ __typename }}"),
            "more than 10000 fields",
        ),
        (&format!("{{ ...f0 }} {chain}"), "nested deeper"),
        (&format!("{{ nodes(ids: {brackets}"), "nested deeper"),
        (&format!(r#"{{ nodes(ids: ["""a" {brackets}"#), "not closed"),
        (
            &format!("mutation {{ {} }}", star.repeat(101)),
            "at most 100 mutations",
        ),
        (&" ".repeat(200_000), "longer than 128 KiB"),
    ] {
        assert_refused(&site, query, Value::Null, reason).await;
    }
    let copies = format!(
        "query($a: ID!) {{ nodes(ids: [{}]) {{ id }} }}",
        "$a ".repeat(100)
    );
    assert_refused(
        &site,
        &copies,
        json!({ "a": "a".repeat(500_000) }),
        "32 MiB",
    )
    .await;
    let long_key = "a".repeat(500_000);
    assert_refused(&site, &copies, json!({ "a": { long_key: 1 } }), "32 MiB").await;
}

#[tokio::test]
async fn a_response_that_multiplies_without_pages_is_cut_off() {
    let site = Fixture::new().await;
    let nested = format!(
        "{} name {}",
        "possibleTypes { interfaces {".repeat(8),
        "} }".repeat(8)
    );
    expect(
        &site.alice,
        &format!(r#"{{ __type(name: "Node") {{ {nested} }} }} => null RESOURCE_LIMITS_EXCEEDED"#),
    )
    .await;
}

#[tokio::test]
async fn an_unknown_field_fails_alone_with_githubs_code() {
    let query = "{ viewer { login status { message } other: nothing } }";
    let site = Fixture::new().await;
    let response = site.alice.graphql(query, Value::Null).await;
    assert_eq!(
        response["data"]["viewer"],
        json!({"login": "alice", "status": null, "other": null})
    );
    assert_eq!(
        github_testkit::pluck(&response["errors"], "extensions/fieldName"),
        "status nothing"
    );
    assert_eq!(
        response["errors"][0]["extensions"]["code"],
        "undefinedField"
    );
}
