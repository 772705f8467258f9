//! Content that a visitor may not read is in no result, count or suggestion.

use platform_testkit::Browser;
use serde_json::json;

use crate::search_pages::site::{Site, address, counts, labels, names, search, suggest};

const PUBLIC: &str =
    "Code 2, Files 1, Commits 1, Issues 1, Pull requests 1, Packages 1, Repositories 1, People 1";
const ALL: &str =
    "Code 4, Files 2, Commits 2, Issues 2, Pull requests 2, Packages 2, Repositories 2, People 2";

#[tokio::test]
async fn private_results_exist_only_for_their_readers() {
    let site = Site::start().await;
    assert_eq!(counts(&search(&site.alice, "pelican", "").await), ALL);
    assert_eq!(labels(&suggest(&site.alice, "pelican", "").await).len(), 12);
    for browser in [&site.bob, &Browser::new(&site.forge)] {
        assert_eq!(counts(&search(browser, "pelican", "").await), PUBLIC);
        for query in [
            "pelican",
            "feed_pelican",
            "#1",
            "org:alice",
            "org:alice pelican",
        ] {
            for html in [
                search(browser, query, "").await,
                suggest(browser, query, "").await,
            ] {
                assert!(!html.contains("secret"), "{query}: {html}");
            }
        }
    }

    site.send("PATCH /repos/acme/zoo", json!({"private": true}))
        .await;
    assert_eq!(counts(&search(&site.bob, "pelican", "").await), "People 1");
    assert_eq!(
        labels(&suggest(&site.bob, "pelican", "").await),
        ["pelican-keeper"]
    );
    assert_eq!(suggest(&site.bob, "feed_pelican", "").await, "");
}

#[tokio::test]
async fn a_hidden_scope_looks_like_a_missing_one() {
    let site = Site::start().await;
    for (query, rest, name) in [
        ("pelican", "&scope=alice/NAME", "secret"),
        ("pelican repo:alice/NAME", "", "secret"),
        ("pelican -repo:alice/NAME", "", "secret"),
        ("pelican org:NAME", "", "secret-pelicans"),
    ] {
        let mut pages = Vec::new();
        for name in [name, "missing"] {
            let path = address(query, rest).replace("NAME", name);
            let response = site.forge.get(&path).await;
            assert_eq!(response.status, 422, "{path}");
            pages.push(response.text().replace(name, "NAME"));
        }
        assert_eq!(pages[0], pages[1]);
    }
}

#[tokio::test]
async fn a_reader_of_issues_finds_no_code_or_commits() {
    let site = Site::start().await;
    site.send("PATCH /repos/acme/zoo", json!({"private": true}))
        .await;
    let team = json!({"name": "support", "permission": "read", "units": ["repo.issues"], "includes_all_repositories": true});
    let request =
        platform_testkit::api::send(&site.forge, "alice", "POST /orgs/acme/teams", team, 201);
    let id = request.await.json()["id"].clone();
    site.send(&format!("PUT /teams/{id}/members/bob"), json!({}))
        .await;
    for rest in ["", "&scope=acme", "&scope=acme/zoo"] {
        let page = search(&site.bob, "pelican", rest).await;
        assert_eq!(
            counts(&page),
            "Issues 1, Repositories 1, People 1",
            "{rest}"
        );
        assert!(!page.contains("Search another branch"));
    }
    // Only members know of a concealed membership.
    let path = address("org:acme", "&type=users");
    assert_eq!(names(&site.bob.page(&path).await), ["acme", "alice", "bob"]);
    assert_eq!(names(&site.forge.get(&path).await.text()), ["acme"]);
}
