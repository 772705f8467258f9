use frontend_code_ui::has_symbols;
use platform_testkit::{Browser, Request};
use search_symbols::Language;
use serde_json::json;

use crate::search_navigation::{REPO, page, start, targets};

const TANK: &str =
    "struct Tank;\n\nimpl<T> From<T> for Tank {\n    fn from(_: T) -> Self { Tank }\n}\n";

#[tokio::test]
async fn files_and_both_sides_of_diffs_link_to_their_outlines() {
    let (project, _) = start(&[("a b/tank.rs", TANK)]).await;
    let old = project.git(&["rev-parse", "HEAD"]).await;
    let link = format!("href=\"{REPO}/symbols/branch/main/a%20b/tank.rs\"");
    for view in ["src", "blame"] {
        assert!(
            page(&project, &format!("{view}/branch/main/a%20b/tank.rs"), 200)
                .await
                .contains(&link)
        );
        assert!(
            !page(&project, &format!("{view}/branch/main/README.md"), 200)
                .await
                .contains("symbols-outline")
        );
    }
    let outline = page(&project, "symbols/branch/main/a%20b/tank.rs", 200).await;
    assert_eq!(
        targets(&outline, "entries"),
        ["a%20b/tank.rs#L1", "a%20b/tank.rs#L3", "a%20b/tank.rs#L4"]
    );
    assert!(outline.contains("From&lt;T&gt; for Tank"));

    project.git(&["mv", "a b/tank.rs", "fuel.rs"]).await;
    let new = project
        .commit_here(&[("fuel.rs", &format!("{TANK}// Full.\n"))])
        .await;
    project.push("main").await;
    let diff = page(&project, &format!("commit/{new}"), 200).await;
    for (side, file) in [
        ("L", format!("{old}/a%20b/tank.rs")),
        ("R", format!("{new}/fuel.rs")),
    ] {
        assert!(diff.contains(&format!(
            "data-side=\"{side}\" href=\"{REPO}/symbols/commit/{file}\""
        )));
        let path = format!("{REPO}/symbols/commit/{file}");
        let request = Request::get(&path).header("x-devflow-fragment", "1");
        let fragment = project.forge.send(request).await.text();
        assert!(
            fragment.starts_with("<div class=\"symbols\">"),
            "{fragment}"
        );
        assert_eq!(targets(&fragment, "entries").len(), 3);
    }
}

#[tokio::test]
async fn a_file_without_an_outline_says_why() {
    let (minified, large) = ("function f(){};".repeat(1000), "x = 1\n".repeat(200_000));
    let files = [
        ("min.js", minified.as_str(), "is minified"),
        ("large.py", large.as_str(), "too large"),
        ("video.ts", "G\0\0\0\x01\0\x02\x03\0\0\0", "not text"),
        ("empty.go", "", "defines nothing"),
        ("broken.rs", "fn a() {}\n) ) ]", "could not be parsed"),
        ("notes.txt", "fn a() {}", "only in C#, Go"),
    ];
    let (project, _) = start(&files.map(|(path, text, _)| (path, text))).await;
    for (path, _, reason) in files {
        let outline = page(&project, &format!("symbols/branch/main/{path}"), 200).await;
        assert!(outline.contains(reason), "{path}");
    }
    for path in [
        "branch/main/missing.rs",
        "branch/main",
        "branch/gone/broken.rs",
    ] {
        page(&project, &format!("symbols/{path}"), 404).await;
    }
}

#[tokio::test]
async fn a_private_repository_has_symbols_only_for_its_readers() {
    let (project, _) = start(&[("tank.rs", TANK)]).await;
    let paths = [
        "symbols/branch/main/tank.rs",
        "symbols/search/branch/main/tank.rs?name=Tank",
    ];
    for path in paths {
        page(&project, path, 200).await;
    }
    project
        .send("alice", "PATCH ", json!({"private": true}), 200)
        .await;
    for (user, status) in [("bob", 200), ("carol", 404)] {
        let browser = Browser::sign_in(&project.forge, user).await;
        for path in paths {
            assert_eq!(browser.get(&format!("{REPO}/{path}")).await.status, status);
        }
    }
}

#[test]
fn pages_offer_an_outline_for_exactly_the_parsed_extensions() {
    let mut extensions = vec!["phtml".to_owned(), "java".to_owned(), "PY".to_owned()];
    for first in 'a'..='z' {
        for second in 'a'..='z' {
            extensions.push(format!("{first}{second}"));
            extensions.extend(('a'..='z').map(|third| format!("{first}{second}{third}")));
        }
    }
    for path in extensions.iter().map(|extension| format!("a.{extension}")) {
        assert_eq!(
            has_symbols(&path),
            Language::of_path(&path).is_some(),
            "{path}"
        );
    }
}
