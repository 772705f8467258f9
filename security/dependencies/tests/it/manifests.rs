//! Scans of manifests that refer to other files, and of uploaded SBOMs.

use review_findings::{Gate, Scope, State};
use review_testkit::Harness;
use serde_json::{Value, json};

use crate::review_dependencies::{record, start, wait_until};

async fn findings(harness: &Harness, scope: Scope) -> Vec<String> {
    let open = harness
        .stored(scope)
        .await
        .into_iter()
        .filter(|it| it.state == State::Open);
    let mut paths = Vec::from_iter(open.map(|it| it.path));
    paths.sort();
    paths
}

async fn unchecked(harness: &Harness, scope: Scope) -> Vec<String> {
    let scans = harness
        .findings
        .scans(harness.repository().await.key, scope)
        .await
        .unwrap();
    let mut paths = Vec::from_iter(scans[0].skipped.iter().map(|it| it.path.clone()));
    paths.sort();
    paths
}

async fn start_with_advisories() -> Harness {
    let (harness, advisories) = start(json!({})).await;
    let packages = [("Maven", "g:log"), ("NuGet", "Log"), ("PyPI", "log")];
    let records = packages.map(|it| record(&format!("CVE-{}", it.0), it, ["0", "2"]));
    advisories.import(records.to_vec()).await.unwrap();
    harness
}

#[tokio::test]
async fn a_pull_request_that_changes_only_inherited_versions_is_caught() {
    let harness = start_with_advisories().await;
    let shared = [
        (
            "pom.xml",
            "<project><artifactId>p</artifactId><properties><log>2</log></properties></project>",
        ),
        ("gradle.properties", "log=2"),
        (
            "Directory.Packages.props",
            "<Project><ItemGroup><PackageVersion Include='Log' Version='2'/></ItemGroup></Project>",
        ),
        ("deps/base.list", "log==2"),
    ];
    let modules = [
        (
            "a/pom.xml",
            "<project><parent><artifactId>p</artifactId></parent><artifactId>a</artifactId><dependencies>\
          <dependency><groupId>g</groupId><artifactId>log</artifactId><version>${log}</version></dependency>\
          </dependencies></project>",
        ),
        ("a/build.gradle", "dependencies { api \"g:log:$log\" }"),
        (
            "a/A.csproj",
            "<Project><ItemGroup><PackageReference Include='Log'/></ItemGroup></Project>",
        ),
        ("requirements.txt", "-r deps/base.list\nunpinned"),
        ("mix.lock", "%{}"),
    ];
    harness
        .commit("main", &[&shared[..], &modules].concat())
        .await;
    let head = harness.commit("topic", &[("README.md", "Changed")]).await;
    let pull = Scope::Pull(harness.open("alice", "topic").await);
    harness.wait_for_scan(pull, &head).await;
    assert_eq!(unchecked(&harness, pull).await, [""; 0]);

    let older = shared.map(|(path, text)| (path, text.replace('2', "1")));
    let head = harness
        .commit("topic", &older.each_ref().map(|it| (it.0, it.1.as_str())))
        .await;
    harness.wait_for_scan(pull, &head).await;
    let expected = [
        "a/A.csproj",
        "a/build.gradle",
        "a/pom.xml",
        "deps/base.list",
    ];
    assert_eq!(findings(&harness, pull).await, expected);
    assert_eq!(unchecked(&harness, pull).await, expected[..3]);
}

fn sbom(versions: &[&str]) -> Value {
    let components = versions
        .iter()
        .map(|it| json!({"purl": format!("pkg:maven/g/{it}")}));
    json!({"bomFormat": "CycloneDX", "components": Vec::from_iter(components)})
}

#[tokio::test]
async fn an_uploaded_sbom_is_scanned_and_covers_manifests_until_they_change() {
    let (harness, main) = (start_with_advisories().await, Scope::DefaultBranch);
    let put =
        |commit: &str| format!("PUT /dependency-graph/sboms/app?commit_sha={commit}&covers=.");
    let first = harness
        .commit("main", &[("build.sbt", "1"), ("mix.lock", "%{}")])
        .await;
    harness.wait_for_scan(main, &first).await;
    harness.send("carol", &put(&first), sbom(&[]), 403).await;
    harness
        .send("alice", &put(&"1".repeat(40)), sbom(&[]), 422)
        .await;
    let refusal = harness.send("alice", &put(&first), json!({}), 422).await;
    assert!(refusal.message().contains("expected CycloneDX"));
    harness
        .send("alice", &put(&first), sbom(&["log@2"]), 201)
        .await;
    wait_until(&harness, async || {
        unchecked(&harness, main).await == ["mix.lock"]
    })
    .await;

    let head = harness.commit("topic", &[("build.sbt", "2")]).await;
    let pull = Scope::Pull(harness.open("alice", "topic").await);
    harness.wait_for_scan(pull, &head).await;
    assert_eq!(unchecked(&harness, pull).await, ["build.sbt"]);
    harness
        .send("alice", &put(&head), sbom(&["log@1"]), 201)
        .await;
    wait_until(&harness, async || {
        findings(&harness, pull).await == ["sbom:app"]
    })
    .await;
    assert_eq!(harness.get("/dependency-graph").await[0]["version"], "2");

    harness
        .send("alice", &put(&first), sbom(&["log@1.5"]), 201)
        .await;
    assert_eq!(
        harness
            .get("/dependency-graph/sboms")
            .await
            .as_array()
            .unwrap()
            .len(),
        2
    );
    let later = harness.commit("main", &[("build.sbt", "3")]).await;
    harness.wait_for_scan(main, &later).await;
    assert_eq!(findings(&harness, main).await, ["sbom:app"]);
    assert_eq!(
        unchecked(&harness, main).await,
        ["build.sbt", "mix.lock", "sbom:app"]
    );
    harness
        .call("alice", "DELETE /dependency-graph/sboms/app", 204)
        .await;
    wait_until(&harness, async || findings(&harness, main).await.is_empty()).await;
}

#[tokio::test]
async fn a_manifest_blocks_only_for_new_gaps_and_keeps_its_findings_when_it_moves() {
    let harness = start_with_advisories().await;
    let project =
        "<Project><ItemGroup><PackageReference Include='Log' Version='2'/></ItemGroup></Project>";
    let pom = "<project><parent><groupId>g</groupId><artifactId>p</artifactId><version>2</version></parent><artifactId>a</artifactId></project>";
    let (module, source) = (
        "module m\ngo 1.21\nrequire x.test/a v1.0.3\n",
        "git+https://x.test/a\n",
    );
    // Each file has a text, and a part of it with its replacement.
    let changes = [
        ("old/A.csproj", project, "'2'", "'3'"),
        (
            "new/A.csproj",
            project,
            "/>",
            "/><PackageReference Include='More' Version='1'/>",
        ),
        ("old/pom.xml", pom, "2", "3"),
        ("new/pom.xml", pom, "</project>", "<"),
        ("old/requirements.txt", source, "git+", "log==2\ngit+"),
        ("new/requirements.txt", source, "/a", "/b"),
        ("old/go.mod", module, "0.3", "0.4"),
        ("new/go.mod", module, "/a", "/b"),
        ("old/build.sbt", "1", "1", "2"),
    ];
    let mut base = Vec::from(changes.map(|it| (it.0, it.1)));
    base.push(("here/requirements.txt", "log==1\n"));
    let first = harness.commit("main", &base).await;
    harness.wait_for_scan(Scope::DefaultBranch, &first).await;
    let id = harness.stored(Scope::DefaultBranch).await[0].id;
    harness.git(&["mv", "here", "there"]).await;
    let changed = changes.map(|it| (it.0, it.1.replace(it.2, it.3)));
    let head = harness
        .commit_here(&changed.each_ref().map(|it| (it.0, it.1.as_str())))
        .await;
    harness.push("topic").await;
    let scope = Scope::Pull(harness.open("alice", "topic").await);
    harness.wait_for_scan(scope, &head).await;
    let mut paths = changes.map(|it| it.0.to_owned());
    paths.sort();
    assert_eq!(unchecked(&harness, scope).await, paths);
    let repository = harness.repository().await;
    let pull = harness.pulls.find(&repository, 1).await.unwrap().unwrap();
    let gate = harness.findings.gate(&repository, &pull).await.unwrap();
    let created = paths.into_iter().filter(|it| it.starts_with("new/"));
    assert_eq!(gate, Gate::Unchecked(created.collect()));

    harness.push("main").await;
    harness.wait_for_scan(Scope::DefaultBranch, &head).await;
    let stored = harness.stored(Scope::DefaultBranch).await;
    let moved = stored.iter().find(|it| it.id == id).unwrap();
    assert_eq!(
        (&*moved.path, moved.state),
        ("there/requirements.txt", State::Open)
    );
}
