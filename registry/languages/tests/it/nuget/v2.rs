//! The V2 protocol.

use platform_testkit::{Request, Response};
use registry_testkit::harness::{Harness, expect};

use super::{BASE, path_of, push};

pub(super) async fn get(h: &Harness, path: &str) -> Response {
    h.get(&format!("{BASE}/{}", path.replace(' ', "%20"))).await
}

/// Returns the id and version of each entry of a feed, and the link to the next page.
pub(crate) fn read(feed: &Response) -> (Vec<String>, Option<String>) {
    let text = feed.text();
    let tree = roxmltree::Document::parse(&text).unwrap_or_else(|error| panic!("{error}: {text}"));
    let texts = |name: &'static str| {
        tree.descendants()
            .filter(move |it| it.tag_name().name() == name)
            .filter_map(|it| it.text())
    };
    let entries = texts("Id")
        .zip(texts("Version"))
        .map(|(id, version)| format!("{id} {version}"));
    let next = tree
        .descendants()
        .find(|it| it.attribute("rel") == Some("next"));
    (
        entries.collect(),
        next.and_then(|it| it.attribute("href")).map(str::to_owned),
    )
}

async fn start() -> Harness {
    let h = Harness::start(crate::registry_languages::ALL).await;
    for version in ["1.0", "2.0", "3.0-beta", "4.0-rc.1"] {
        push(&h, "Lib", version, "").await;
    }
    let rest = "<description>It's &lt;b&gt;</description><tags>cli fast</tags><dependencies><group targetFramework='net8.0'>
        <dependency id='Lib' version='[1.0,2.0)'/></group><group targetFramework='net48'/></dependencies>";
    push(&h, "Tool", "1.0", rest).await;
    expect(
        204,
        h.send(Request::new("DELETE", &format!("{BASE}/Lib/2.0")))
            .await,
    );
    h
}

#[tokio::test(flavor = "multi_thread")]
async fn feeds_are_filtered_ordered_and_counted() {
    let h = start().await;
    let tagged = "(((Id ne null) and substringof('fast',tolower(Id))) or ((Tags ne null) and substringof(' fast ',tolower(Tags)))) and IsLatestVersion";
    for (function, query, expected) in [
        (
            "FindPackagesById()",
            "id='LIB'",
            "Lib 1.0.0,Lib 2.0.0,Lib 3.0.0-beta",
        ),
        (
            "FindPackagesById()",
            "id='lib'&semVerLevel=2.0.0&$skip=3",
            "Lib 4.0.0-rc.1",
        ),
        (
            "FindPackagesById()",
            "id='lib'&$filter=IsLatestVersion",
            "Lib 1.0.0",
        ),
        ("FindPackagesById", "id='absent'", ""),
        ("Search()", "searchTerm=''", "Lib 1.0.0,Tool 1.0.0"),
        ("Search()", "searchTerm='it''s'", "Tool 1.0.0"),
        (
            "Search()",
            "searchTerm='lib'&includePrerelease=true&$filter=IsAbsoluteLatestVersion",
            "Lib 3.0.0-beta",
        ),
        (
            "Packages",
            "$orderby=Id desc,Version desc&$top=2",
            "Tool 1.0.0,Lib 3.0.0-beta",
        ),
        (
            "Packages()",
            "$filter=(tolower(Id) eq 'lib') and not Listed",
            "Lib 2.0.0",
        ),
        (
            "Packages()",
            "$filter=Id eq 'Tool' or Id eq 'Lib' and IsPrerelease eq true",
            "Lib 3.0.0-beta,Tool 1.0.0",
        ),
        (
            "Packages()",
            "$filter=startswith(Description,'it''s')",
            "Tool 1.0.0",
        ),
        ("Packages()", &format!("$filter={tagged}"), "Tool 1.0.0"),
    ] {
        let (entries, next) = read(&expect(200, get(&h, &format!("{function}?{query}")).await));
        assert_eq!(
            (entries.join(",").as_str(), next),
            (expected, None),
            "{query}"
        );
        assert_eq!(
            get(&h, &format!("{function}/$count?{query}")).await.text(),
            entries.len().to_string()
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn unsupported_options_are_refused() {
    let h = start().await;
    for query in [
        "$filter=Owner eq 'bob'",
        "$filter=DownloadCount gt 5",
        "$filter=IsLatestVersion Listed",
        "$filter=Id",
        "$filter=Id eq 'open",
        "$filter=Id eq true",
        &format!("$filter={}Listed{}", "(".repeat(100), ")".repeat(100)),
        "$orderby=Size",
        "$skiptoken='a'",
        "$top=many",
    ] {
        let refusal = expect(400, get(&h, &format!("Packages()?{query}")).await).text();
        assert!(
            refusal.contains(query.split('=').next().unwrap()),
            "{refusal}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_entry_describes_its_version() {
    let h = start().await;
    let entry = expect(200, get(&h, "Packages(Id='tool',Version='1.0')").await).text();
    let tree = roxmltree::Document::parse(&entry).unwrap();
    let element = |name: &str| {
        tree.descendants()
            .find(|it| it.tag_name().name() == name)
            .unwrap()
    };
    let fields = ["Description", "Dependencies", "IsLatestVersion"]
        .map(|name| element(name).text().unwrap());
    assert_eq!(fields, ["It's <b>", "Lib:[1.0,2.0):net8.0|::net48", "true"]);
    let content = expect(
        200,
        h.get(path_of(element("content").attribute("src").unwrap()))
            .await,
    );
    assert_eq!(
        element("PackageSize").text().unwrap(),
        content.body.len().to_string()
    );
    assert!(
        get(&h, "Packages(Id='Lib',Version='2.0.0')")
            .await
            .text()
            .contains(">1900-01-01T00:00:00Z</d:Published>")
    );
    expect(404, get(&h, "Packages(Id='Lib',Version='9')").await);
    expect(400, get(&h, "Packages(Id='Lib')").await);

    for (path, root) in [("", "service"), ("$metadata", "Edmx")] {
        let text = expect(200, h.forge.get(&format!("{BASE}/{path}")).await).text();
        assert_eq!(
            roxmltree::Document::parse(&text)
                .unwrap()
                .root_element()
                .tag_name()
                .name(),
            root
        );
    }
    for path in [
        "FindPackagesById()?id='Lib'",
        "Search()",
        "Packages()/$count",
    ] {
        expect(401, h.forge.get(&format!("{BASE}/{path}")).await);
    }
}
