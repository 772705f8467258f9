//! The scanner and the graph.

use domain::audit::Event;
use platform_testkit::Browser;
use review_findings::{Holder, Scan, Scope, Settings, State};
use review_testkit::Harness;
use scan_core::Severity;
use serde_json::json;

use crate::review_dependencies::{record, serve, start, wait_until};

const LOCK: &str = "package-lock.json";

/// Returns a lockfile in which the project requires `a`, and `a` all the others.
fn lockfile(packages: &[(&str, &str, &str)]) -> String {
    let mut all = json!({"": {"dependencies": {"a": "*"}}});
    for (name, version, license) in packages {
        all[format!("node_modules/{name}")] = json!({"version": version, "license": license});
        all["node_modules/a"]["dependencies"][*name] = json!("*");
    }
    format!("{:#}", json!({"lockfileVersion": 3, "packages": all}))
}

async fn open_titles(harness: &Harness, scope: Scope) -> Vec<String> {
    let open = harness
        .stored(scope)
        .await
        .into_iter()
        .filter(|it| it.state == State::Open);
    let mut titles = Vec::from_iter(open.map(|it| it.title.replace(": <b>Bad</b>", "")));
    titles.sort();
    titles
}

async fn last_scan(harness: &Harness) -> Scan {
    let key = harness.repository().await.key;
    harness
        .findings
        .scans(key, Scope::DefaultBranch)
        .await
        .unwrap()
        .remove(0)
}

async fn deny(harness: &Harness, license: &str) {
    let settings = Settings {
        denied_licenses: Some(vec![license.to_owned()]),
        ..Settings::default()
    };
    let holder = Holder::Repository(harness.repository().await.key);
    harness
        .findings
        .save_settings(holder, &settings, Event::new("test", ""))
        .await
        .unwrap();
}

#[tokio::test]
async fn new_advisories_reach_branches_and_pull_requests() {
    let (harness, advisories) = start(json!({})).await;
    deny(&harness, "GPL-3.0").await;
    let before = lockfile(&[("a", "1.0.0", "GPL-3.0"), ("b", "1.0.0", "MIT")]);
    let files = [
        (LOCK, &before[..]),
        ("vendor/package-lock.json", &before),
        ("Cargo.lock", "[["),
    ];
    let commit = harness.commit("main", &files).await;
    harness.wait_for_scan(Scope::DefaultBranch, &commit).await;
    let scan = last_scan(&harness).await;
    assert!(scan.warnings[0].contains("nothing for npm"), "{scan:?}");
    assert_eq!(scan.skipped[0].path, "Cargo.lock");

    // `a` and `b` keep their problems in other versions. Only `c` and `d` bring new ones.
    let after = [
        ("a", "1.1.0", "GPL-3.0"),
        ("b", "1.1.0", "MIT"),
        ("c", "1.0.0", ""),
        ("d", "1.0.0", "GPL-3.0+"),
    ];
    let head = harness.commit("topic", &[(LOCK, &lockfile(&after))]).await;
    let pull = Scope::Pull(harness.open("alice", "topic").await);
    harness.wait_for_scan(pull, &head).await;
    let records =
        ["b", "c"].map(|name| record(&format!("CVE-{name}"), ("npm", name), ["0", "2.0.0"]));
    advisories.import(records.to_vec()).await.unwrap();
    let denied = |package: &str, form: &str| {
        format!("{package} has the licence GPL-3.0-{form}, which is not allowed")
    };
    for (scope, expected) in [
        (
            Scope::DefaultBranch,
            [denied("a 1.0.0", "only"), "b 1.0.0".to_owned()],
        ),
        (pull, ["c 1.0.0".to_owned(), denied("d 1.0.0", "or-later")]),
    ] {
        wait_until(&harness, async || {
            open_titles(&harness, scope).await.len() >= 2
        })
        .await;
        assert_eq!(open_titles(&harness, scope).await, expected);
    }
    let vulnerable = async || {
        let mut all = harness.stored(Scope::DefaultBranch).await.into_iter();
        all.find(|it| it.advisory.is_some()).unwrap()
    };
    let finding = vulnerable().await;
    assert_eq!(
        finding.description,
        "b 1.0.0 is affected by CVE-b. Its severity is unrated. It is required through a."
    );
    assert_eq!(finding.remediation, "Upgrade b to 2.0.0 or later.");
    assert!(
        before
            .lines()
            .nth(finding.line as usize - 1)
            .unwrap()
            .contains("1.0.0")
    );

    check_graph(&harness).await;

    let fix = harness
        .commit("main", &[(LOCK, &lockfile(&[("a", "1.0.0", "MIT")]))])
        .await;
    harness.wait_for_scan(Scope::DefaultBranch, &fix).await;
    assert_eq!(vulnerable().await.fixed_sha, Some(fix));
}

async fn check_graph(harness: &Harness) {
    let rows = harness.get("/dependency-graph?limit=1").await;
    assert_eq!(
        json!([
            rows[0]["through"],
            rows[0]["vulnerabilities"][0]["id"],
            rows[1]
        ]),
        json!(["a", "CVE-b", null])
    );
    let rows = harness.get("/dependency-graph?q=gpl+direct").await;
    assert_eq!(
        json!([rows[0]["package_url"], rows[1]]),
        json!(["pkg:npm/a@1.0.0", null])
    );
    let (alice, root) = (
        Browser::sign_in(&harness.forge, "alice").await,
        "/alice/project/security",
    );
    let page = alice.page(&format!("{root}/dependencies")).await;
    assert!(
        page.contains("Through a")
            && page.contains("&lt;b&gt;Bad")
            && page.contains("Cargo.lock: cannot be parsed")
    );
    let bom = alice.get(&format!("{root}/sbom.json")).await.json();
    assert_eq!(bom["components"][1]["purl"], "pkg:npm/b@1.0.0");
    assert_eq!(
        bom["components"],
        harness.get("/dependency-graph/sbom").await["components"]
    );
    harness.call("carol", "GET /dependency-graph", 403).await;
    assert_eq!(
        harness.forge.get(&format!("{root}/sbom.json")).await.status,
        403
    );
}

/// Paths with their responses.
type Responses = &'static [(&'static str, &'static str)];

/// For each registry: a lockfile and its content, and what the registry serves.
#[rustfmt::skip]
const REGISTRIES: [(&str, &str, &str, Responses); 8] = [
    ("npm", "yarn.lock", "\"@s/a@1\":\n  version \"1.0.0\"\n\"x?y@1\":\n  version \"1.0.0\"\n",
        &[("@s/a/latest", r#"{"version": "2.0.0"}"#), ("@s/a/1.0.0", r#"{"license": {"type": "ISC"}}"#)]),
    ("pypi", "requirements.txt", "A_b==1.0\nprivate==1.0\n",
        &[("pypi/a-b/json", r#"{"info": {"version": "2.0"}}"#), ("pypi/a-b/1.0/json", r#"{"info": {"license": "ISC"}}"#)]),
    ("cargo", "Cargo.lock", "[[package]]\nname = 'c'\nversion = '1.0.0'\nsource = 'sparse+https://index.crates.io/'",
        &[("api/v1/crates/c", r#"{"crate": {"max_stable_version": "1.0.0"}}"#),
            ("api/v1/crates/c/1.0.0", r#"{"version": {"license": "ISC/MIT"}}"#)]),
    ("go", "go.mod", "require x.org/Go v1.0.0", &[("x.org/!go/@latest", r#"{"Version": "v1.2.0"}"#)]),
    ("maven", "pom.xml", "<project><dependencies><dependency><groupId>g.h</groupId><artifactId>m</artifactId>\
        <version>1</version></dependency></dependencies></project>",
        &[("g/h/m/maven-metadata.xml", "<version>2-jre</version><version>3-M1</version>")]),
    ("rubygems", "Gemfile.lock", "GEM\n  specs:\n    r (1.0)\nDEPENDENCIES\n  r\n",
        &[("api/v1/gems/r.json", r#"{"version": "2.0"}"#), ("api/v2/rubygems/r/versions/1.0.json", "")]),
    ("nuget", "packages.lock.json", r#"{"dependencies": {"net8.0": {"N": {"type": "Direct", "resolved": "1.0.0"}}}}"#,
        &[("n/index.json", r#"{"versions": ["9.0.0", "10.0.0", "11.0.0-preview"]}"#)]),
    ("composer", "composer.lock", r#"{"packages": [{"name": "v/p", "version": "1.0"}]}"#,
        &[("p2/v/p.json", r#"{"packages": {"v/p": [{"version": "v2.0"}]}}"#)]),
];

#[tokio::test]
async fn registries_supply_latest_versions_and_licences() {
    let ((base, mock), mut config) = (serve().await, json!({}));
    for (kind, _, _, responses) in REGISTRIES {
        config["registries"][kind] = json!(format!("{base}/{kind}/"));
        let files = responses
            .iter()
            .map(|(path, body)| (format!("/{kind}/{path}"), body.as_bytes().to_vec()));
        mock.lock().unwrap().files.extend(files);
    }
    let (harness, _) = start(config).await;
    deny(&harness, "ISC").await;
    for files in [
        &REGISTRIES.map(|it| (it.1, it.2))[..],
        &[("README.md", "Changed")],
    ] {
        let commit = harness.commit("main", files).await;
        harness.wait_for_scan(Scope::DefaultBranch, &commit).await;
    }
    let titles = open_titles(&harness, Scope::DefaultBranch).await.join("; ");
    let titles = titles
        .replace("is outdated: the latest version is", "<")
        .replace("has the licence ", "");
    assert_eq!(
        titles.replace(", which is not allowed", ""),
        "@s/a 1.0.0 ISC; @s/a 1.0.0 < 2.0.0; A_b 1.0 ISC; A_b 1.0 < 2.0; N 1.0.0 < 10.0.0; g.h:m 1 < 2-jre; \
         r 1.0 < 2.0; v/p 1.0 < 2.0; x.org/Go 1.0.0 < 1.2.0"
    );
    let log = mock.lock().unwrap().log.clone();
    let count = |part: &str| log.iter().filter(|it| it.contains(part)).count();
    assert_eq!(
        ["/npm/", "404 /pypi/pypi/private/json"].map(count),
        [2, 1],
        "results are cached: {log:?}"
    );
    let page = Browser::sign_in(&harness.forge, "alice")
        .await
        .page("/alice/project/security/dependencies")
        .await;
    assert!(
        page.contains("10.0.0 available")
            && page.contains("ISC OR MIT")
            && page.contains("Unknown licence")
    );
    wait_until(&harness, async || {
        let warnings = last_scan(&harness).await.warnings.join(" ");
        warnings.contains("rubygems registry failed: it responded with 502")
            && warnings.contains("not checked: 7.")
    })
    .await;
}

#[tokio::test]
async fn a_pull_request_is_charged_only_with_the_risks_that_it_adds() {
    let (harness, _) = start(json!({})).await;
    let before = "--index-url http://mirror.example/simple\na==1.0\n";
    let commit = harness
        .commit("main", &[("requirements.txt", before)])
        .await;
    harness.wait_for_scan(Scope::DefaultBranch, &commit).await;
    let titles = open_titles(&harness, Scope::DefaultBranch).await;
    assert_eq!(
        titles,
        ["Packages are downloaded from mirror.example without TLS"]
    );

    let after = format!("--extra-index-url https://other.example/simple\n{before}");
    let head = harness
        .commit("topic", &[("requirements.txt", &after)])
        .await;
    let pull = Scope::Pull(harness.open("alice", "topic").await);
    harness.wait_for_scan(pull, &head).await;
    let titles = open_titles(&harness, pull).await;
    assert_eq!(
        titles,
        ["Anyone who publishes to either index can replace a package"]
    );
}

#[tokio::test]
async fn an_unrated_finding_counts_as_the_severity_in_the_settings() {
    let (harness, advisories) = start(json!({})).await;
    advisories
        .import(vec![record("X-1", ("npm", "a"), ["0", "2.0.0"])])
        .await
        .unwrap();
    harness
        .commit("main", &[(LOCK, &lockfile(&[("a", "1.0.0", "MIT")]))])
        .await;
    let holder = Holder::Repository(harness.repository().await.key);
    for (unrated_severity, expected) in [
        (None, Severity::Medium),
        (Some(Severity::Critical), Severity::Critical),
    ] {
        let settings = Settings {
            unrated_severity,
            ..Settings::default()
        };
        harness
            .findings
            .save_settings(holder, &settings, Event::new("test", ""))
            .await
            .unwrap();
        wait_until(&harness, async || {
            let all = harness.stored(Scope::DefaultBranch).await;
            all.iter()
                .any(|it| it.is_unrated && it.severity == expected)
        })
        .await;
    }
}
