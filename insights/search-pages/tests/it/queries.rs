//! Qualifiers, and queries that are wrong.

use serde_json::json;

use crate::search_pages::site::{Site, address, assert_has, counts, search, suggest};

const ONE_REPOSITORY: &str =
    "Code 2, Files 1, Commits 1, Issues 1, Pull requests 1, Packages 1, Repositories 1";
const BOTH_REPOSITORIES: &str =
    "Code 4, Files 2, Commits 2, Issues 2, Pull requests 2, Packages 2, Repositories 2";

#[tokio::test]
async fn repo_and_org_limit_every_kind() {
    let site = Site::start().await;
    for query in [
        "repo:ACME/zoo",
        "org:acme",
        "org:acme repo:acme/zoo repo:alice/secret",
        "-repo:alice/secret",
        "NOT user:@me",
    ] {
        let page = search(&site.alice, &format!("pelican {query}"), "").await;
        assert_eq!(counts(&page), ONE_REPOSITORY, "{query}");
        assert!(!page.contains("href=\"/alice/secret"), "{query}");
    }
    let page = search(&site.alice, "pelican repo:acme/zoo", "&scope=alice/secret").await;
    assert_eq!(counts(&page), ONE_REPOSITORY);
    assert!(!page.contains("secret"));
    let page = search(&site.alice, "repo:acme/zoo heron OR pelican", "").await;
    assert!(page.contains("that the query selects") && page.contains(">alice/secret</a>"));
    for query in ["repo:acme/zoo repo:alice/secret", "org:acme user:alice"] {
        let page = search(&site.alice, &format!("pelican {query}"), "").await;
        assert_eq!(counts(&page), BOTH_REPOSITORIES, "{query}");
    }
}

#[tokio::test]
async fn other_qualifiers_select_the_kinds_that_have_them() {
    let site = Site::start().await;
    for (query, expected) in [
        ("pelican language:python", "Code 1, Files 1"),
        ("pelican -path:birds", "Code 1"),
        ("symbol:feed_pelican", "Code 1, Symbols 1"),
        ("/def feed_\\w+/", "Code 1"),
        ("pelican -fish -lives", "Code 1, Files 1, Commits 1"),
        ("heron OR daily", "Code 1"),
        ("(repo:acme/zoo fish) OR heron", "Code 1"),
        ("pelican is:open", "Issues 1, Pull requests 1"),
        ("pelican is:issue author:alice", "Issues 1"),
        ("pelican is:closed", ""),
        ("pelican is:public", "Repositories 1"),
        ("\"the pelican\"", "Commits 1, Pull requests 1"),
    ] {
        assert_eq!(
            counts(&search(&site.bob, query, "").await),
            expected,
            "{query}"
        );
    }
    let page = search(&site.bob, "pelican label:bug", "&type=code").await;
    assert_has(&page, &["“label:bug” does not apply to code"]);
}

#[tokio::test]
async fn a_kind_that_fails_does_not_hide_the_others() {
    let site = Site::start().await;
    let page = search(&site.bob, "pelican author:thor", "").await;
    assert_eq!(
        counts(&page),
        "Commits 1, Issues failed, Pull requests failed"
    );
    assert_has(
        &page,
        &[
            "Issues, Pull requests not searched",
            "There is no account “thor”",
            "Add the pelican",
        ],
    );
    let response = site.bob.get(&address("author:thor", "&type=issues")).await;
    assert_eq!(response.status, 422);
}

#[tokio::test]
async fn a_wrong_query_is_explained_and_stays_in_the_box() {
    let site = Site::empty(true).await;
    for (query, reason) in [
        ("/(unclosed/".to_owned(), "Code not searched"),
        ("label:bug language:go".to_owned(), "different kinds"),
        ("repo:acme/zoo org:bob".to_owned(), "belongs to its"),
        ("merge:maybe".to_owned(), "merge:true"),
        ("x".repeat(1001), "at most 1000 characters"),
        (["word"; 33].join(" "), "at most 32 words"),
    ] {
        let response = site.bob.get(&address(&query, "")).await;
        assert_eq!(response.status, 422, "{query}");
        assert_has(&response.text(), &[reason, &format!("value=\"{query}\"")]);
    }
    let many = ["größe"; 32].join(" ");
    for odd in [
        "\"",
        "\"\"",
        "\\",
        "/",
        "//",
        "a\0b",
        "%",
        "#",
        "#99999999999",
        "@",
        "-",
        "NOT",
        "repo:/",
        "is:",
        "鳥",
        &many,
    ] {
        let response = site.bob.get(&address(odd, "")).await;
        assert!(
            [200, 422].contains(&response.status),
            "{odd}: {}",
            response.status
        );
        assert!(!response.text().contains("the server failed"), "{odd}");
    }
}

#[tokio::test]
async fn one_letter_searches_only_names() {
    let site = Site::start().await;
    let page = search(&site.bob, "z", "").await;
    assert_eq!(counts(&page), "Repositories 1");
    let reason = "One character is too short";
    assert_has(&page, &[reason]);
    assert_has(&search(&site.bob, "e", "&type=code").await, &[reason]);
}

#[tokio::test]
async fn without_an_index_the_other_kinds_work_and_text_stays_text() {
    let site = Site::empty(false).await;
    let title = "<img src=x onerror=alert(1)> pelican";
    site.send("POST /repos/acme/zoo/issues", json!({"title": title}))
        .await;
    let page = search(&site.bob, "<img", "&scope=acme/zoo").await;
    assert_eq!(counts(&page), "Issues 1");
    assert_has(
        &page,
        &["This site has no index of code", "Search another branch"],
    );
    for html in [page, suggest(&site.bob, "pelican", "").await] {
        assert!(html.contains("&lt;img src=x") && !html.contains("<img src=x"));
    }
}
