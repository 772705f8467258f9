//! Cursors, and the number of queries that a list costs.

use std::sync::Arc;

use platform_testkit::TestForge;
use prometheus_client::registry::Registry;
use reporting_monitoring::MeasuredStorage;
use runtime::Runtime;
use serde_json::{Value, json};

use crate::github_graphql::fixture::{Fixture, data, in_project, leaves};

/// Reads a connection to its end, and returns its pages. `PAGE` in the query stands for its selection.
async fn pages(
    site: &Fixture,
    query: &str,
    pointer: &str,
    is_backward: bool,
    closes: bool,
) -> String {
    let (cursor, more) = if is_backward {
        ("startCursor", "hasPreviousPage")
    } else {
        ("endCursor", "hasNextPage")
    };
    let selection =
        format!("{{ nodes {{ ... on Issue {{ number }} }} pageInfo {{ {cursor} {more} }} }}");
    let query = format!("query($at: String) {}", query.replace("PAGE", &selection));
    let (mut pages, mut at) = (Vec::new(), Value::Null);
    while pages.len() < 9 {
        let response = data(&site.alice, &query, json!({ "at": at })).await;
        let page = response.pointer(pointer).unwrap();
        pages.push(leaves(&page["nodes"]));
        for node in page["nodes"].as_array().unwrap().iter().filter(|_| closes) {
            site.rest(&format!(
                r#"alice PATCH ~/issues/{} {{"state": "closed"}}"#,
                node["number"]
            ))
            .await;
        }
        at = page["pageInfo"][cursor].clone();
        if page["pageInfo"][more] == false {
            break;
        }
    }
    pages.join(", ")
}

#[tokio::test]
async fn cursors_page_in_both_directions_and_survive_changes() {
    let site = Fixture::new().await;
    site.rest(&"alice POST ~/issues {\"title\": \"Same\"}\n".repeat(5))
        .await;
    site.rest(r#"alice POST ~/issues/2/comments {"body": "x"}"#)
        .await;
    // gh searches forwards with `last`.
    let search =
        r#"{ search(type: ISSUE, query: "repo:alice/project", last: 2, after: $at) PAGE }"#;
    assert_eq!(
        pages(&site, search, "/search", false, false).await,
        "5 4, 3 2, 1"
    );
    for (arguments, expected) in [
        ("first: 2, after: $at", "1 2, 3 4, 5"),
        ("first: 5, after: $at", "1 2 3 4 5"),
        ("last: 2, before: $at", "4 5, 2 3, 1"),
        (
            "first: 2, after: $at, orderBy: {field: COMMENTS, direction: DESC}",
            "2 5, 4 3, 1",
        ),
        (
            "last: 2, before: $at, orderBy: {field: COMMENTS, direction: DESC}",
            "3 1, 5 4, 2",
        ),
        ("first: 2, after: $at, states: OPEN", "1 2, 3 4, 5"),
    ] {
        let query = in_project(&format!("issues({arguments}) PAGE"));
        let found = pages(
            &site,
            &query,
            "/repository/issues",
            arguments.starts_with("last"),
            arguments.ends_with("OPEN"),
        )
        .await;
        assert_eq!(found, expected, "{arguments}");
    }
}

const PULL_FIELDS: &str = "
    author { login } authorAssociation assignees { nodes { login } } participants { totalCount }
    labels { nodes { name } } milestone { title } reactionGroups { users { totalCount } }
    headRepository { name } headRepositoryOwner { login } autoMergeRequest { enabledAt }
    mergeStateStatus reviewDecision isInMergeQueue files { nodes { path } }
    closingIssuesReferences { nodes { title stateReason closedByPullRequestsReferences { totalCount } } }
    comments(last: 1) { totalCount nodes { body author { login } authorAssociation reactions { totalCount } } }
    reviews { nodes { state author { login } commit { oid } } } latestReviews { totalCount }
    reviewThreads { nodes { line comments { nodes { body } } } }
    headRef { associatedPullRequests(states: OPEN) { nodes { number } } }
    reviewRequests { nodes { requestedReviewer { __typename } } } timelineItems { nodes { __typename } }
    commits(last: 1) { nodes { commit { message statusCheckRollup { contexts { nodes { __typename } } } } } }
";

fn count_queries(registry: &Registry) -> u64 {
    let mut text = String::new();
    prometheus_client::encoding::text::encode(&mut text, registry).unwrap();
    let series = r#"devflow_database_seconds_count{operation="query"} "#;
    text.lines()
        .find_map(|it| it.strip_prefix(series))
        .unwrap()
        .parse()
        .unwrap()
}

#[tokio::test]
async fn a_list_runs_no_query_per_item() {
    let (mut registry, runtime) = (Registry::default(), Runtime::real());
    let storage = Arc::new(platform_testkit::storage(runtime.clone()));
    let storage = MeasuredStorage::new(storage, &runtime.clock, &mut registry);
    let site = Fixture::on(TestForge::builder().storage(Arc::new(storage))).await;
    for index in 1..=6 {
        let (issue, pull) = (index * 2 - 1, index * 2);
        let head = site
            .project
            .commit_here(&[("file", &index.to_string())])
            .await;
        site.project.push(&format!("b{index}")).await;
        site.project.forge.user(&format!("user{index}")).await;
        site.rest(&format!(r#"
            alice POST ~/milestones {{"title": "M{index}"}}
            alice POST ~/issues {{"title": "Issue"}}
            alice POST ~/pulls {{"title": "Fixes #{issue}", "head": "b{index}", "base": "main"}}
            alice PATCH ~/issues/{pull} {{"labels": ["L{index}"], "assignees": ["bob"], "milestone": {index}}}
            alice POST ~/pulls/{pull}/requested_reviewers {{"reviewers": ["bob"]}}
            alice POST ~/statuses/{head} {{"state": "success"}}
            alice POST ~/issues/{pull}/comments {{"body": "First"}}
            user{index} POST ~/issues/{pull}/comments {{"body": "Last on {pull}"}}
            user{index} POST ~/pulls/{pull}/reviews {{"event": "APPROVE", "comments": [{{"path": "file", "line": 1, "body": "Note {pull}"}}]}}
        "#)).await;
    }
    site.project.forge.run_jobs().await;
    let mut least = [u64::MAX; 2];
    // Background work also queries, now and then.
    for _ in 0..8 {
        for (least, size) in least.iter_mut().zip([2, 6]) {
            let query = in_project(&format!(
                "pullRequests(first: {size}) {{ nodes {{ {PULL_FIELDS} }} }}"
            ));
            let before = count_queries(&registry);
            let found = data(&site.alice, &query, Value::Null).await;
            *least = (count_queries(&registry) - before).min(*least);
            let (last, pull) = (
                &found["repository"]["pullRequests"]["nodes"][size - 1],
                size * 2,
            );
            assert_eq!(
                ["comments", "reviewThreads", "headRef"].map(|name| leaves(&last[name])),
                [
                    format!("user{size} NONE Last on {pull} 0 2"),
                    format!("Note {pull} 1"),
                    pull.to_string(),
                ]
            );
        }
    }
    // A single query per item would add four.
    assert!(least[0] > 20 && least[1] < least[0] + 4, "{least:?}");
}
