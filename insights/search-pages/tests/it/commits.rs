//! Searching commits.

use platform_testkit::git::git;
use serde_json::json;

use crate::search_pages::site::{Site, assert_has, counts, names, search};

const ZOO: &str = "acme/zoo";

#[tokio::test]
async fn commits_are_found_by_message_author_and_id() {
    let site = Site::empty(true).await;
    let first = site
        .commit(ZOO, &[("a", "")], &["-m", "Build the pond\n\nFür Vögel."])
        .await;
    site.commit(
        ZOO,
        &[],
        &[
            "-m",
            "Fill the pond",
            "--author",
            "Keeper <bob@example.org>",
        ],
    )
    .await;
    site.push(ZOO, "main").await;
    let unmerged = site.commit(ZOO, &[], &["-m", "Drain the pond"]).await;
    site.push(ZOO, "drain").await;
    let tree = git(&site.forge.path(ZOO), &["rev-parse", "HEAD^{tree}"]).await;
    let (build, fill) = ("Build the pond", "Fill the pond");
    for (query, expected) in [
        ("POND", vec![fill, build]),
        ("pond VÖGEL", vec![build]),
        ("\"pond the\"", vec![]),
        ("keeper", vec![fill]),
        ("author:@me", vec![fill]),
        ("author-email:author@example.org", vec![build]),
        ("pond -author:bob", vec![build]),
        ("committer:mitter merge:false", vec![fill, build]),
        (&first[..7], vec![build]),
        (&format!("hash:{}", first.to_uppercase()), vec![build]),
        (&unmerged[..8], vec!["Drain the pond"]),
        (&tree, vec![]),
    ] {
        let page = search(&site.bob, query, "&type=commits&scope=acme/zoo").await;
        assert_eq!(names(&page), expected, "{query}");
        assert!(!page.contains("were not searched"), "{query}");
    }
    let page = search(&site.bob, "build", "&type=commits").await;
    assert_has(&page, &[&format!("href=\"/acme/zoo/commit/{first}\"")]);
}

#[tokio::test]
async fn a_search_of_many_repositories_says_which_it_read() {
    let site = Site::empty(true).await;
    for number in 0..30 {
        let new = json!({"name": format!("cage-{number}"), "private": false});
        site.send("POST /orgs/acme/repos", new).await;
    }
    site.commit("acme/cage-29", &[], &["-m", "Lock the gate"])
        .await;
    site.push("acme/cage-29", "main").await;
    let page = search(&site.bob, "gate", "&type=commits&scope=acme").await;
    assert_eq!(names(&page), ["Lock the gate"]);
    assert_has(&counts(&page), &["Commits 1+"]);
    assert_has(&page, &["only in the 30 most recently pushed repositories"]);
}
