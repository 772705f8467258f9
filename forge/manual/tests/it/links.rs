//! Follows every link of the manual.

use std::collections::BTreeMap;
use std::path::Path;

use crate::frontend_manual::{between, start};

const INDEX: &str = "/tools/git/-/help";

#[tokio::test(flavor = "multi_thread")]
async fn every_page_renders_and_every_link_resolves_below_a_sub_path() {
    let forge = start(Some("https://example.org/tools/git")).await;
    let mut pages: BTreeMap<String, String> = BTreeMap::new();
    let mut links = vec![(String::new(), INDEX.to_owned())];
    let mut faults = Vec::new();
    while let Some((source, link)) = links.pop() {
        let (path, anchor) = link.split_once('#').unwrap_or((&link, ""));
        let path = if path.is_empty() {
            source.as_str()
        } else {
            path
        };
        if !pages.contains_key(path) {
            let response = forge.get(path).await;
            assert!(path.starts_with(INDEX), "{source} links to {link}");
            assert_eq!(response.status, 200, "{source} links to {link}");
            let is_image = response
                .header("content-type")
                .unwrap()
                .starts_with("image/");
            let page = if is_image {
                String::new()
            } else {
                response.text()
            };
            let body = between(&page, "class=\"manual-body\"", "class=\"manual-menu\"").concat();
            let targets = [" href=\"", " src=\""].map(|start| between(&body, start, "\""));
            let targets = targets.concat().into_iter().filter(|it| !is_external(it));
            links.extend(targets.map(|target| (path.to_owned(), target.to_owned())));
            faults.extend(missing_sources(&body).map(|file| format!("{path}: {file}")));
            pages.insert(path.to_owned(), body);
        }
        let has = |attribute: &str| pages[path].contains(&format!(" {attribute}=\"{anchor}\""));
        if !anchor.is_empty() && !has("name") && !has("id") {
            faults.push(format!("{source}: {link}"));
        }
    }
    assert!(faults.is_empty(), "broken links: {faults:#?}");
    for name in [
        "ci/runs",
        "images/run.png",
        "ARCHITECTURE",
        "deploy/monitoring/alerts.yml",
    ] {
        assert!(pages.contains_key(&format!("{INDEX}/{name}")), "{name}");
    }
}

fn is_external(link: &str) -> bool {
    let mut schemes = ["http://", "https://", "mailto:"].into_iter();
    schemes.any(|scheme| link.starts_with(scheme))
}

/// Returns the files that a page names in place of a link, and that the repository lacks.
fn missing_sources(body: &str) -> impl Iterator<Item = &str> {
    let files = between(body, "title=\"In the source code: ", "\"").into_iter();
    files.filter(|file| !Path::new("../..").join(file).exists())
}
