//! The search box, and what its results and suggestions show.

use frontend_home::HomeModule;
use platform_testkit::TestForge;
use serde_json::json;

use crate::search_pages::site::{Site, assert_has, counts, labels, names, search, suggest, text};

#[tokio::test]
async fn the_box_searches_where_the_visitor_stands() {
    let site = Site::empty(true).await;
    for (path, scope) in [
        ("/acme/zoo", Some("acme/zoo")),
        ("/acme", Some("acme")),
        ("/", None),
    ] {
        let page = site.bob.page(path).await;
        assert_has(&page, &["method=\"get\" action=\"/search\""]);
        let field = page.split_once("name=\"scope\" value=\"");
        assert_eq!(field.map(|it| it.1.split_once('"').unwrap().0), scope);
    }
    let page = search(&site.bob, "a \"b\"", "&scope=acme&type=issues").await;
    assert_eq!(page.matches("id=\"site-search\"").count(), 1);
    let fields = [
        "name=\"q\" value=\"a &quot;b&quot;\"",
        "name=\"scope\" value=\"acme\"",
        "name=\"type\" value=\"issues\"",
        "href=\"/search?q=a+%22b%22&amp;type=issues\">Search the whole site",
    ];
    assert_has(&page, &fields);
    assert_has(
        &site.bob.page("/search").await,
        &["<details open><summary>Search syntax"],
    );
    assert_eq!(
        names(&site.bob.page("/explore/repos?q=zoo").await),
        ["acme/zoo"]
    );
}

#[tokio::test]
async fn without_the_module_the_box_searches_repositories() {
    let builder = TestForge::builder().modules(|_| vec![Box::new(HomeModule)]);
    let page = builder.start().await.get("/").await.text();
    assert_has(&page, &["method=\"get\" action=\"/explore/repos\""]);
}

#[tokio::test]
async fn a_name_finds_its_definition_its_uses_and_its_issue() {
    let site = Site::start().await;
    let page = search(&site.bob, "feed_pelican", "&scope=acme/zoo").await;
    assert_eq!(counts(&page), "Code 2, Symbols 1, Issues 1");
    assert_eq!(names(&page), ["feed_pelican", "feed_pelican is slow"]);
    let links = [
        "/birds/pelican.py?display=source#L4\"",
        "href=\"/acme/zoo/issues/1\"",
        "href=\"/acme/zoo/search?q=feed_pelican\">Search another branch",
    ];
    assert_has(&page, &links);

    let page = search(&site.bob, "feed_pelican", "&scope=acme/zoo&type=code").await;
    assert!(page.find("birds/pelican.py").unwrap() < page.find("CHANGES.md").unwrap());
    let marks = page.split("<mark>").skip(1);
    let marked: String = marks
        .map(|it| text(it.split_once("</mark>").unwrap().0))
        .collect();
    assert_eq!(marked, "feed_pelican".repeat(2));
    assert_has(&text(&page), &["definition", "return fish &lt; 3"]);

    let other_branch = site.bob.page("/acme/zoo/search?q=feed_pelican").await;
    assert_has(
        &other_branch,
        &["href=\"/search?q=feed_pelican&amp;scope=acme%2Fzoo\""],
    );
}

#[tokio::test]
async fn each_type_of_github_lists_its_kind() {
    let site = Site::start().await;
    for (kind, name) in [
        ("files", "pelican.py"),
        ("commits", "Add the pelican"),
        ("issues", "feed_pelican is slow"),
        ("pullrequests", "Tame the pelican"),
        ("registrypackages", "pelican-food"),
        ("Repositories", "acme/zoo"),
        ("users", "pelican-keeper"),
    ] {
        let page = search(&site.bob, "pelican", &format!("&type={kind}")).await;
        assert_eq!(names(&page), [name], "{kind}");
    }
    let page = search(&site.bob, "pelican is:pr", "&type=issues").await;
    assert_eq!(names(&page), ["Tame the pelican"]);
    let page = search(&site.bob, "pelican", "&type=marketplace").await;
    assert_has(
        &page,
        &["There is no search for “marketplace”", "Tame the pelican"],
    );
}

#[tokio::test]
async fn suggestions_lead_to_each_kind() {
    let site = Site::start().await;
    let html = suggest(&site.bob, "pelic", "").await;
    let expected = [
        "acme/zoo",
        "pelican-keeper",
        "pelican-food",
        "pelican.py",
        "feed_pelican is slow",
        "Tame the pelican",
    ];
    assert_eq!(labels(&html), expected);
    let file = "/acme/zoo/src/HEAD/birds/pelican.py";
    assert_has(
        &html,
        &[
            file,
            "/acme/-/packages/generic/pelican-food",
            "/acme/zoo/pulls/2",
        ],
    );
    assert_has(
        &site.bob.page(file).await,
        &["/blame/branch/main/birds/pelican.py"],
    );

    let scope = "&scope=acme/zoo";
    let html = suggest(&site.bob, "fe", scope).await;
    assert_eq!(labels(&html), ["feed_pelican", "feed_pelican is slow"]);
    assert_eq!(
        labels(&suggest(&site.bob, "#2", scope).await),
        ["Tame the pelican"]
    );
    for unfinished in ["", " ", "repo:acme/z", "/(/", "\0"] {
        assert_eq!(
            suggest(&site.bob, unfinished, scope).await,
            "",
            "{unfinished}"
        );
    }
}

#[tokio::test]
async fn better_matches_come_first_and_pages_miss_none() {
    let site = Site::empty(true).await;
    for number in 0..25 {
        let issue = match number % 2 {
            0 => json!({"title": format!("Heron {number}")}),
            _ => json!({"title": format!("Bird {number}"), "body": "It is a heron."}),
        };
        site.send("POST /repos/acme/zoo/issues", issue).await;
    }
    let first = search(&site.bob, "heron", "&type=issues").await;
    assert_eq!(counts(&first), "Issues 25");
    assert_has(&first, &["href=\"?q=heron&amp;type=issues&amp;page=2\""]);
    let second = search(&site.bob, "heron", "&type=issues&page=2").await;
    let mut all = [names(&first), names(&second)].concat();
    assert!(
        all[..13].iter().all(|title| title.starts_with("Heron")),
        "{all:?}"
    );
    all.sort();
    all.dedup();
    assert_eq!((all.len(), names(&second).len()), (25, 5));
    let beyond = search(&site.bob, "heron", "&type=issues&page=4000000000").await;
    assert_has(&beyond, &["No further results"]);

    for name in ["pelican", "pelican-tools"] {
        site.send("POST /user/repos", json!({"name": name, "private": false}))
            .await;
    }
    let page = search(&site.bob, "Pelican", "&type=repositories").await;
    assert_eq!(
        names(&page),
        ["alice/pelican", "alice/pelican-tools", "acme/zoo"]
    );
    site.forge.user("a-bob").await;
    assert_eq!(
        names(&search(&site.bob, "@bob", "&type=users").await),
        ["bob", "a-bob"]
    );
}
