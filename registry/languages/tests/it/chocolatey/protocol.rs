//! The requests of Chocolatey, and upstreams in the form of its community repository.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use platform_testkit::{Request, Response};
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::VirtualSettings;
use sha2::{Digest, Sha512};

use super::{BASE, push};
use crate::registry_languages::nuget::v2::read;
use crate::registry_languages::nuget::{nupkg, push_to};

async fn get(h: &Harness, base: &str, path: &str) -> Response {
    h.get(&format!("{base}/{}", path.replace(' ', "%20"))).await
}

#[tokio::test]
async fn the_queries_of_choco_find_their_packages() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    for version in ["1.9", "1.10", "2.0-beta"] {
        push(&h, "Demo", version, "<tags>admin</tags>").await;
    }
    push(&h, "demo.install", "1.0", "").await;
    let search = "targetFramework=''&includePrerelease=false&$skip=0&$top=30&semVerLevel=2.0.0";
    for (path, expected) in [
        (
            "Packages()?$filter=(tolower(Id) eq 'demo') and IsLatestVersion",
            "Demo 1.10.0",
        ),
        (
            "Packages()?$filter=(tolower(Id) eq 'demo') and IsAbsoluteLatestVersion",
            "Demo 2.0.0-beta",
        ),
        (
            "Packages()?$filter=(Id eq 'demo' and Listed) eq false",
            "demo.install 1.0.0",
        ),
        ("api/v2/Packages(Id='demo',Version='1.9.0')", "Demo 1.9.0"),
        (
            "FindPackagesById()?id='demo'&$filter=Version gt '1.9' and Version le '1.10'",
            "Demo 1.10.0",
        ),
        (
            &format!(
                "Search()?$filter=IsLatestVersion&$orderby=DownloadCount desc,Id&searchTerm='demo'&{search}"
            ),
            "Demo 1.10.0,demo.install 1.0.0",
        ),
        (
            &format!(
                "Search()?$filter=(substringof('admin',Tags)) and IsLatestVersion&searchTerm='admin'&{search}"
            ),
            "Demo 1.10.0",
        ),
    ] {
        assert_eq!(
            read(&expect(200, get(&h, BASE, path).await)).0.join(","),
            expected,
            "{path}"
        );
    }
    expect(
        401,
        h.forge
            .get(&format!(
                "{BASE}/Packages()?$filter=tolower(Id)%20eq%20'demo'"
            ))
            .await,
    );
    expect(
        404,
        get(&h, "/api/packages/alice/nuget", "package/demo/1.9").await,
    );
}

#[tokio::test]
async fn the_paths_of_the_community_repository_push_download_and_unlist() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    h.publish_publicly().await;
    let [old, new] = ["1.0", "2.0"].map(|it| {
        nupkg(
            "demo",
            it,
            "<docsUrl>https://example.org/?a&amp;b</docsUrl>",
        )
    });
    for content in [&old, &new] {
        let request = push_to(&format!("{BASE}/api/v2/package/"), content);
        expect(
            201,
            h.forge
                .send(request.header("X-NuGet-ApiKey", &h.token))
                .await,
        );
    }
    let entry = get(&h, BASE, "Packages(Id='demo',Version='1.0')")
        .await
        .text();
    assert!(
        entry.contains("<d:DocsUrl>https://example.org/?a&amp;b</d:DocsUrl>"),
        "{entry}"
    );
    let latest = expect(200, get(&h, BASE, "api/v2/package/demo").await);
    assert_eq!(latest.header("cache-control"), Some("private, no-cache"));
    assert_eq!(latest.body, new);
    expect(
        204,
        h.send(Request::new(
            "DELETE",
            &format!("{BASE}/api/v2/package/demo/2.0"),
        ))
        .await,
    );
    assert_eq!(get(&h, BASE, "package/demo").await.body, old);
    h.assert_refused(push_to(BASE, b"not an archive"), 400, "zip")
        .await;
}

/// Returns a feed whose entries have their id only in the title, and times without a zone.
fn feed(url: &str, entries: &[(&str, &str)], rest: &str) -> String {
    let hash = STANDARD.encode(Sha512::digest(b"content"));
    let entry = |(version, status): &(&str, &str)| {
        format!(
            "<entry><title>Git</title><content src='{url}/package/Git/{version}'/><m:properties>\
             <d:Version>{version}</d:Version><d:Dependencies>git.install:[{version}]:</d:Dependencies>\
             <d:Published>2020-01-02T03:04:05.67</d:Published><d:PackageStatus>{status}</d:PackageStatus>\
             <d:IsApproved>true</d:IsApproved><d:PackageHash>{hash}</d:PackageHash>\
             <d:PackageHashAlgorithm>SHA512</d:PackageHashAlgorithm></m:properties></entry>"
        )
    };
    let entries = String::from_iter(entries.iter().map(entry));
    format!(
        "<feed xmlns='http://www.w3.org/2005/Atom' xmlns:d='d' xmlns:m='m'>{entries}{rest}</feed>"
    )
}

#[tokio::test]
async fn a_remote_keeps_moderation_results_and_verifies_files() {
    let (h, upstream) = (
        Harness::start(crate::registry_languages::ALL).await,
        StaticUpstream::start().await,
    );
    let entries = [
        ("2.01", "Approved"),
        ("3.0", "Submitted"),
        ("invalid", "Approved"),
    ];
    upstream.put("/FindPackagesById()", feed(&upstream.url, &entries, ""));
    let all = h
        .virtual_registry("chocolatey", &upstream.url, VirtualSettings::default())
        .await;
    let found = get(
        &h,
        &all,
        "Packages()?$filter=(tolower(Id) eq 'git') and IsLatestVersion and IsApproved",
    )
    .await;
    assert_eq!(read(&found).0, ["Git 2.1.0"]);
    for part in [
        ">git.install:[2.01]:<",
        ">Approved<",
        ">2020-01-02T03:04:05",
    ] {
        assert!(found.text().contains(part), "{part} in {}", found.text());
    }
    upstream.put("/package/Git/2.01", "changed");
    expect(502, get(&h, &all, "package/git/2.1.0").await);
    upstream.put("/package/Git/2.01", "content");
    assert_eq!(
        expect(200, get(&h, &all, "package/git/2.1.0").await).body,
        b"content"
    );
}

#[tokio::test]
async fn an_upstream_that_is_no_feed_or_never_ends_is_an_error() {
    let (h, upstream) = (
        Harness::start(crate::registry_languages::ALL).await,
        StaticUpstream::start().await,
    );
    let all = h
        .virtual_registry("chocolatey", &upstream.url, VirtualSettings::default())
        .await;
    let endless = feed("", &[], "<link rel='next' href='FindPackagesById?page=2'/>");
    for (body, cause) in [
        ("<html/>", "not a NuGet V2 feed"),
        (&endless, "repeats a page"),
    ] {
        upstream.put("/FindPackagesById()", body);
        let text = expect(502, get(&h, &all, "FindPackagesById()?id='git'").await).text();
        assert!(text.contains(cause), "{text}");
    }
}
