//! The V3 protocol, symbols and bad input.

use platform_testkit::Request;
use registry_testkit::harness::archive::{multipart, zip, zip_bomb};
use registry_testkit::harness::{Harness, expect};
use serde_json::{Value, json};

use super::{BASE, entries, get_json, nupkg, nuspec, path_of, push, push_to};

const SYMBOLS: &str = "<packageTypes><packageType name='SymbolsPackage'/></packageTypes>";

#[test]
fn versions_are_in_nugets_order() {
    const ASCENDING: &str = "1.x x 0.9 1.0.0-2 1.0.0-10 1.0.0-alpha 1.0.0-alpha.1 1.0.0-Beta 1.0.0-beta.2 1.0.0-BETA.11 \
        1.0.0-beta10 1.0.0-beta9 1 1.0.0.1-rc 1.0.0.1 1.0.1+build 1.9 1.10";
    let format = crate::registry_languages::ALL
        .iter()
        .find(|it| it.name() == "nuget")
        .unwrap();
    let versions = Vec::from_iter(ASCENDING.split_whitespace());
    for (at, lower) in versions.iter().enumerate() {
        for higher in &versions[at + 1..] {
            assert!(
                format.compare_versions(lower, higher).is_lt(),
                "{lower} < {higher}"
            );
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn ids_ignore_case_and_versions_are_normalised() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    for (id, version) in [
        ("Demo.Lib", "1.00"),
        ("DEMO.LIB", "01.2.3.4"),
        ("demo.lib", "2.0.0.0-RC.1+sha.5"),
    ] {
        push(&h, id, version, "").await;
    }
    for version in ["1.0.0.0", "1.0.0+other", "2.0-rc.1"] {
        h.assert_refused(
            push_to(BASE, &nupkg("Demo.Lib", version, "")),
            409,
            "already exists",
        )
        .await;
    }
    assert_eq!(
        get_json(&h, "package/DEMO.lib/index.json").await,
        json!({"versions": ["1.0.0", "1.2.3.4", "2.0.0-rc.1"]})
    );
    let index = get_json(&h, "registration/demo.lib/index.json").await;
    let entry = entries(&index)[2];
    assert_eq!(
        [&entry["id"], &entry["version"]],
        ["Demo.Lib", "2.0.0-RC.1+sha.5"]
    );
    let leaf = h.get(path_of(entry["@id"].as_str().unwrap())).await.json();
    assert_eq!(leaf["packageContent"], entry["packageContent"]);
    expect(
        200,
        h.get(path_of(leaf["packageContent"].as_str().unwrap()))
            .await,
    );
    expect(
        200,
        h.get(&format!("{BASE}/package/Demo.Lib/1.0/Demo.Lib.1.0.nupkg"))
            .await,
    );
    let manifest = h
        .get(&format!("{BASE}/package/demo.lib/1.0.0/demo.lib.nuspec"))
        .await;
    assert_eq!(manifest.text(), nuspec("Demo.Lib", "1.00", ""));
    expect(
        404,
        h.get(&format!(
            "{BASE}/package/demo.lib/1.0.0/demo.lib.1.2.3.4.nupkg"
        ))
        .await,
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn the_manifest_gives_the_registration_and_the_details() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let rest = "<authors>alice, bob</authors><description>Smørrebrød à la crème</description><tags>a b</tags><readme>docs\\Read Me.md</readme>
        <license type='expression'>MIT</license><dependencies><group targetFramework='net8.0'><dependency id='A' version='[1.0, 2.0)'/>
        <dependency id='B'/></group><group targetFramework='net48'><dependency id='B'/></group></dependencies>";
    let text = |version: &str| nuspec("Lib", version, rest);
    let variants: [Vec<u8>; 3] = [
        format!("\u{feff}{}", text("1"))
            .replace('\n', "\r\n")
            .into(),
        format!("\u{feff}{}", text("2"))
            .encode_utf16()
            .flat_map(u16::to_le_bytes)
            .collect(),
        text("3").chars().map(|c| c as u8).collect(),
    ];
    for manifest in variants {
        let content = zip(&[
            ("other.NuSpec", &manifest),
            ("docs/Read%20Me.md", b"# Title"),
        ]);
        let request = Request::new("PUT", BASE).body("application/octet-stream", content);
        expect(
            201,
            h.forge
                .send(request.header("X-NuGet-ApiKey", &h.token))
                .await,
        );
    }
    let deprecated = json!({"state": "deprecated", "reason": "use 2"});
    assert!(
        h.manage("PUT", ("nuget", "Lib"), "/1.0.0/state", deprecated)
            .await
            .status
            < 300
    );
    let index = get_json(&h, "registration/lib/index.json").await;
    for entry in entries(&index) {
        let fields = [
            "description",
            "authors",
            "tags",
            "licenseExpression",
            "iconUrl",
        ]
        .map(|it| &entry[it]);
        assert_eq!(
            json!(fields),
            json!([
                "Smørrebrød à la crème",
                "alice, bob",
                ["a", "b"],
                "MIT",
                null
            ])
        );
        let group = json!({"targetFramework": "net8.0", "dependencies": [{"id": "A", "range": "[1.0, 2.0)"}, {"id": "B"}]});
        assert_eq!(entry["dependencyGroups"][0], group);
    }
    assert_eq!(
        entries(&index)[0]["deprecation"],
        json!({"reasons": ["Other"], "message": "use 2"})
    );
    assert_eq!(
        h.count("registry_details WHERE details LIKE '%# Title%'")
            .await,
        3
    );
    assert_eq!(h.count("registry_dependencies").await, 6);
}

#[tokio::test(flavor = "multi_thread")]
async fn many_versions_are_paged() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    h.publish_publicly().await;
    for minor in 0..130 {
        push(&h, "Lib", &format!("1.{minor}"), "").await;
    }
    let index = get_json(&h, "registration/lib/index.json").await;
    let mut counts = Vec::new();
    for link in index["items"].as_array().unwrap() {
        let page = h.get(path_of(link["@id"].as_str().unwrap())).await.json();
        assert!(
            link["items"].is_null() && page["items"][0]["catalogEntry"]["version"] == link["lower"]
        );
        counts.push(page["items"].as_array().unwrap().len());
    }
    assert_eq!(counts, [64, 64, 2]);
    expect(
        404,
        h.get(&format!("{BASE}/registration/lib/page/2.0.0/3.0.0.json"))
            .await,
    );

    let first = super::v2::get(
        &h,
        "FindPackagesById()?id='lib'&$orderby=Version desc&$top=120",
    )
    .await;
    let (versions, next) = super::v2::read(&first);
    let (rest, end) = super::v2::read(&h.get(path_of(&next.unwrap())).await);
    assert_eq!(
        (versions.len(), rest.len(), rest[0].as_str(), end),
        (100, 20, "Lib 1.29.0", None)
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn delete_unlists_and_post_relists() {
    let (h, path) = (
        Harness::start(crate::registry_languages::ALL).await,
        format!("{BASE}/LIB/1.0"),
    );
    push(&h, "Lib", "1.0.0", "").await;
    for (method, status, hits) in [("DELETE", 204, 0), ("DELETE", 204, 0), ("POST", 200, 1)] {
        expect(401, h.forge.send(Request::new(method, &path)).await);
        expect(
            403,
            h.forge.send(Request::new(method, &path).by("bob")).await,
        );
        expect(
            404,
            h.send(Request::new(method, &format!("{BASE}/Lib/2.0")))
                .await,
        );
        expect(status, h.send(Request::new(method, &path)).await);
        assert_eq!(get_json(&h, "query").await["totalHits"], hits);
        assert_eq!(
            get_json(&h, "registration/lib/1.0.0.json").await["listed"],
            hits == 1
        );
        assert_eq!(
            get_json(&h, "package/lib/index.json").await["versions"],
            json!(["1.0.0"])
        );
    }
}

async fn searchable_feed() -> Harness {
    let h = Harness::start(crate::registry_languages::ALL).await;
    push(&h, "A.Preview", "1.0.0-beta", "").await;
    push(&h, "B.Lib", "1.0.0", "").await;
    push(
        &h,
        "B.Lib",
        "2.0.0-rc.1",
        "<description>Parses tools</description>",
    )
    .await;
    push(
        &h,
        "C.Tool",
        "1.0.0",
        "<packageTypes><packageType name='DotnetTool'/></packageTypes>",
    )
    .await;
    push(
        &h,
        "D.Modern",
        "1.0.0",
        "<dependencies><dependency id='B.Lib' version='2.0.0-rc.1'/></dependencies>",
    )
    .await;
    h
}

#[tokio::test(flavor = "multi_thread")]
async fn search_and_autocomplete_filter_before_they_page() {
    let h = searchable_feed().await;
    for (query, total, expected) in [
        ("", 2, "B.Lib 1.0.0,C.Tool 1.0.0"),
        ("skip=1&take=1", 2, "C.Tool 1.0.0"),
        (
            "prerelease=True&take=2",
            3,
            "A.Preview 1.0.0-beta,B.Lib 1.0.0",
        ),
        (
            "q=b.lib&prerelease=true&semVerLevel=2.0.0",
            1,
            "B.Lib 2.0.0-rc.1",
        ),
        ("q=modern&semVerLevel=2.0.0", 1, "D.Modern 1.0.0"),
        ("q=TOOL", 2, "B.Lib 1.0.0,C.Tool 1.0.0"),
        ("q=packageid:c.tool", 1, "C.Tool 1.0.0"),
        ("q=packageid:tool", 0, ""),
        ("packageType=dotnettool", 1, "C.Tool 1.0.0"),
    ] {
        let found = get_json(&h, &format!("query?{query}")).await;
        let line = |it: &Value| {
            ["id", "version"]
                .map(|field| it[field].as_str().unwrap())
                .join(" ")
        };
        let lines = Vec::from_iter(found["data"].as_array().unwrap().iter().map(line));
        assert_eq!(
            (&found["totalHits"], lines.join(",").as_str()),
            (&json!(total), expected),
            "{query}"
        );
    }
    for (query, expected) in [
        ("q=tool", json!(["C.Tool"])),
        ("id=b.lib", json!(["1.0.0"])),
        (
            "id=b.lib&prerelease=true&semVerLevel=2.0.0",
            json!(["1.0.0", "2.0.0-rc.1"]),
        ),
        ("id=absent", json!([])),
    ] {
        assert_eq!(
            get_json(&h, &format!("autocomplete?{query}")).await["data"],
            expected,
            "{query}"
        );
    }
    expect(400, h.get(&format!("{BASE}/query?skip=-1")).await);
    expect(401, h.forge.get(&format!("{BASE}/query")).await);
    let for_bob = h
        .forge
        .send(Request::get(&format!("{BASE}/query")).by("bob"))
        .await;
    assert_eq!(for_bob.json()["totalHits"], 0);
}

/// Builds the start of a portable PDB whose id has the bytes 0 to 19.
fn portable_pdb() -> Vec<u8> {
    let root = b"BSJB\x01\0\x01\0\0\0\0\0\x0c\0\0\0PDB v1.0\0\0\0\0\0\0\x02\0";
    let streams = b"\0\0\0\0\0\0\0\0#~\0\0\x3c\0\0\0\x14\0\0\0#Pdb\0\0\0\0";
    root.iter().chain(streams).copied().chain(0..20).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn symbols_are_found_by_the_id_of_their_pdb() {
    let (h, path, pdb) = (
        Harness::start(crate::registry_languages::ALL).await,
        format!("{BASE}/symbolpackage"),
        portable_pdb(),
    );
    let snupkg = |pdb: &[u8]| {
        let manifest = nuspec("lib", "1.0", SYMBOLS);
        zip(&[
            ("lib.nuspec", manifest.as_bytes()),
            ("lib/net8.0/Other.Name.pdb", pdb),
            ("lib/net9.0/Other.Name.pdb", pdb),
        ])
    };
    h.assert_refused(push_to(&path, &snupkg(&pdb)), 404, "before its symbols")
        .await;
    push(&h, "Lib", "1.0.0", "").await;
    for (content, cause) in [
        (snupkg(b"Microsoft C/C++ MSF 7.00"), "not a portable PDB"),
        (snupkg(&pdb[..70]), "not a portable PDB"),
        (nupkg("Lib", "1.0", SYMBOLS), "no .pdb file"),
        (nupkg("Lib", "1.0", ""), "must have the package type"),
    ] {
        h.assert_refused(push_to(&path, &content), 400, cause).await;
    }
    expect(201, h.send(push_to(&path, &snupkg(&pdb))).await);
    h.assert_refused(push_to(&path, &snupkg(&pdb)), 409, "already exists")
        .await;

    let symbol = format!(
        "{BASE}/symbols/other.name.pdb/030201000504070608090A0B0C0D0E0FFFFFFFFF/Other.Name.pdb"
    );
    assert_eq!(expect(200, h.get(&symbol).await).body, pdb);
    expect(
        200,
        h.get(&format!("{BASE}/package/lib/1.0.0/lib.1.0.0.snupkg"))
            .await,
    );
    expect(404, h.get(&symbol.replace("0302", "0402")).await);
    expect(401, h.forge.get(&symbol).await);
    expect(404, h.forge.send(Request::get(&symbol).by("bob")).await);
    expect(
        204,
        h.manage("DELETE", ("nuget", "Lib"), "/1.0.0", Value::Null)
            .await,
    );
    expect(404, h.get(&symbol).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn bad_input_is_refused() {
    let (h, manifest) = (
        Harness::start(crate::registry_languages::ALL).await,
        nuspec("Lib", "1.0", ""),
    );
    let with = |path: &str| zip(&[("Lib.nuspec", manifest.as_bytes()), (path, b"<a/>")]);
    let only = |text: String| zip(&[("Lib.nuspec", text.as_bytes())]);
    let depending = |attributes: &str| {
        nupkg(
            "Lib",
            "1.0",
            &format!("<dependencies><dependency {attributes}/></dependencies>"),
        )
    };
    let mut cases = vec![
        (b"text".to_vec(), "not a valid zip"),
        (with("../a.dll"), "leaves its directory"),
        (with("lib/%2E%2E/%2e%2e%5Ca.dll"), "leaves its directory"),
        (with("a.dll -> /etc/passwd"), "is a link"),
        (with("Other.nuspec"), "exactly one .nuspec"),
        (
            zip(&[("lib/Lib.nuspec", manifest.as_bytes())]),
            "exactly one .nuspec",
        ),
        (
            only(format!("<!DOCTYPE package [<!ENTITY a 'a'>]>{manifest}")),
            "not valid XML",
        ),
        (only("<package/>".to_owned()), "no metadata element"),
        (nupkg("Lib", "1.0", SYMBOLS), "symbol package"),
        (depending("id='A|B'"), "not a valid package id"),
        (depending("id='A' version='[1.0'"), "version range"),
    ];
    cases.extend(
        ["", "a..b", "a/b", "-a", "é", &"a".repeat(101)]
            .map(|id| (only(nuspec(id, "1.0", "")), "not a valid package id")),
    );
    let versions = [
        "",
        "v1",
        "1.2.3.4.5",
        "1.0-",
        "1.0-a..b",
        "1.0-01",
        "1.0+",
        "2147483648",
    ];
    cases.extend(versions.map(|version| (nupkg("Lib", version, ""), "not a valid NuGet version")));
    for (content, cause) in cases {
        h.assert_refused(push_to(BASE, &content), 400, cause).await;
    }
    h.assert_refused(
        push_to(BASE, &zip_bomb("Lib.nuspec")),
        413,
        "larger than the limit",
    )
    .await;
    h.assert_refused(
        multipart(Request::new("PUT", BASE), &[("a", "b")], &[]),
        400,
        "no file",
    )
    .await;
}
