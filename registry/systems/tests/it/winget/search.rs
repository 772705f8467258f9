//! `POST /manifestSearch`.

use registry_testkit::harness::{Harness, expect};
use serde_json::{Value, json};

use super::{BASE, form, manifests, search_request, singleton, texts, upload};

fn condition(field: &str, kind: &str, word: &str) -> Value {
    json!({"PackageMatchField": field, "RequestMatch": {"KeyWord": word, "MatchType": kind}})
}

async fn start() -> Harness {
    let h = Harness::start(crate::registry_systems::ALL).await;
    expect(201, h.send(form(BASE, &manifests(), &[])).await);
    for (version, rest) in [("1", "ProductCode: OLD\n"), ("2", "Tags: [gui]\n")] {
        expect(
            201,
            h.send(upload(singleton("Zeta.App", version, rest))).await,
        );
    }
    h
}

async fn find(h: &Harness, body: &Value) -> String {
    let found = expect(200, h.send(search_request(BASE, body)).await).json();
    texts(&found["Data"], "PackageIdentifier").join(" ")
}

#[tokio::test]
async fn each_field_and_match_type_selects_its_packages() {
    let h = start().await;
    for (field, kind, word, expected) in [
        ("PackageIdentifier", "Exact", "Acme.Demo", "Acme.Demo"),
        ("PackageIdentifier", "Exact", "acme.demo", ""),
        (
            "PackageIdentifier",
            "CaseInsensitive",
            "acme.demo",
            "Acme.Demo",
        ),
        ("PackageIdentifier", "Wildcard", "z*.*p", "Zeta.App"),
        ("PackageName", "StartsWith", "werk", "Acme.Demo"),
        (
            "PackageName",
            "FuzzySubstring",
            "mo-to",
            "Acme.Demo Zeta.App",
        ),
        (
            "NormalizedPackageNameAndPublisher",
            "Exact",
            "demotool",
            "Acme.Demo Zeta.App",
        ),
        ("Moniker", "Substring", "EM", "Acme.Demo"),
        ("Command", "Exact", "demo", "Acme.Demo"),
        ("Tag", "Exact", "gui", "Zeta.App"),
        ("ProductCode", "Exact", "old", "Zeta.App"),
        ("HasInstallerType", "Exact", "msix", "Acme.Demo"),
    ] {
        let body = json!({"Filters": [condition(field, kind, word)]});
        assert_eq!(find(&h, &body).await, expected, "{body}");
    }
    let (gui, cli) = (
        condition("Tag", "Exact", "gui"),
        condition("Tag", "Exact", "cli"),
    );
    let query = json!({"KeyWord": "zeta", "MatchType": "Substring"});
    assert_eq!(
        find(&h, &json!({"Query": query, "Inclusions": [cli]})).await,
        "Acme.Demo Zeta.App"
    );
    assert_eq!(
        find(&h, &json!({"Inclusions": [gui, cli], "Filters": [gui]})).await,
        "Zeta.App"
    );
}

#[tokio::test]
async fn results_are_paged_and_private_and_bad_requests_are_refused() {
    let h = start().await;
    let request = || search_request(BASE, &json!({"MaximumResults": 1}));
    let first = expect(200, h.send(request()).await).json();
    assert_eq!(
        first["Data"][0]["Versions"][0]["ProductCodes"],
        json!(["{AB-12}"])
    );
    let next = request().header(
        "ContinuationToken",
        first["ContinuationToken"].as_str().unwrap(),
    );
    let second = expect(200, h.send(next).await).json();
    assert_eq!(
        texts(&second["Data"][0]["Versions"], "PackageVersion"),
        ["2", "1"]
    );
    assert_eq!(second["ContinuationToken"], Value::Null);
    assert_eq!(
        expect(200, h.forge.send(request()).await).json()["Data"],
        json!([])
    );

    h.assert_refused(
        request().header("ContinuationToken", "x"),
        400,
        "ContinuationToken",
    )
    .await;
    for (filter, cause) in [
        (condition("Market", "Exact", "US"), "Market"),
        (condition("Tag", "Regex", "a"), "Regex"),
        (condition("Tag", "Exact", &"a".repeat(2000)), "at most"),
    ] {
        h.assert_refused(
            search_request(BASE, &json!({"Filters": [filter]})),
            400,
            cause,
        )
        .await;
    }
}
