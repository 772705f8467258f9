//! Each figure counts only what its viewer may read.

use platform_testkit::{Browser, api};
use serde_json::{Value, json};

use crate::reporting_insights::{ALICE, Site, functions};

/// Returns the commits, the complexity, the opened issues and the downloads.
fn summary(report: &Value) -> Value {
    let (code, downloads) = (&report["code"], &report["packages"]["downloads"]);
    json!([
        code["commits"]["total"],
        code["complexity"][0]["total"],
        report["issues"]["opened"]["total"],
        downloads["total"]
    ])
}

/// Creates the organisation `acme`, with a public and a private repository and package. bob may read only the issues
/// of the private repository.
async fn create_organization(site: &Site) {
    site.send(
        "alice",
        "POST /orgs",
        json!({ "username": "acme", "visibility": "public" }),
    )
    .await;
    for (name, author, downloads) in [
        ("open", ALICE, 1),
        ("closed", "Insider &amp; \"Co\" <insider@example.net>", 10),
    ] {
        site.send(
            "alice",
            "POST /orgs/acme/repos",
            json!({ "name": name, "private": name == "closed" }),
        )
        .await;
        site.commit(author, 0, &[(&format!("{name}.py"), &functions(&[3]))])
            .await;
        site.upload(&format!("acme/{name}"), "main").await;
        site.send(
            "alice",
            &format!("POST /repos/acme/{name}/issues"),
            json!({ "title": "Task" }),
        )
        .await;
        site.publish(&format!("acme/{name}-package"), "1.0.0", downloads)
            .await;
        site.send(
            "alice",
            &format!("POST /packages/acme/generic/{name}-package/-/link/{name}"),
            json!({}),
        )
        .await;
    }
    let team = json!({ "name": "support", "units_map": { "repo.issues": "read" } });
    let team = site.send("alice", "POST /orgs/acme/teams", team).await["id"].take();
    site.send(
        "alice",
        &format!("PUT /teams/{team}/members/bob"),
        json!({}),
    )
    .await;
    site.send(
        "alice",
        &format!("PUT /teams/{team}/repos/acme/closed"),
        json!({}),
    )
    .await;
}

#[tokio::test]
async fn figures_cover_only_readable_repositories_units_and_packages() {
    let site = Site::start().await;
    create_organization(&site).await;
    let get = async |user: &str, path: &str| {
        api::call(
            &site.forge,
            user,
            &format!("GET {path}/insights?days=1"),
            200,
        )
        .await
    };
    assert_eq!(
        get("alice", "/orgs/acme").await.json()["code"]["pending"],
        true
    );
    // Nobody has looked at the repositories, so it is the sweep that indexes them.
    site.pass(600).await;
    site.pass(60).await;
    for (user, path, expected) in [
        ("alice", "/orgs/acme", json!([3, 9, 2, 11])),
        ("bob", "/orgs/acme", json!([1, 3, 2, 1])),
        ("", "/orgs/acme", json!([1, 3, 1, 1])),
        ("", "/repos/acme/open", json!([1, 3, 1, 1])),
        ("alice", "/repos/acme/closed", json!([2, 6, 1, 10])),
        ("bob", "/repos/acme/closed", json!([null, null, 1, null])),
    ] {
        let response = get(user, path).await;
        assert_eq!(summary(&response.json()), expected, "{user} {path}");
        let text = response.text();
        assert_eq!(
            text.contains("Insider") || text.contains("closed-package"),
            user == "alice",
            "{text}"
        );
        assert!(!text.contains('@'), "{text}");
    }
    api::call(&site.forge, "", "GET /repos/acme/closed/insights", 404).await;

    for (scopes, expected) in [
        (&["read:organization"][..], json!([null, null, null, null])),
        (
            &["read:organization", "read:repository"],
            json!([3, 9, null, null]),
        ),
        (&["all", "public-only"], json!([1, 3, 1, 1])),
    ] {
        let token = site.forge.token(&site.alice, scopes).await;
        let response = site
            .forge
            .send(api::request("", "GET /orgs/acme/insights?days=1").token(&token))
            .await;
        assert_eq!(summary(&response.json()), expected, "{scopes:?}");
    }

    Box::pin(check_pages(&site)).await;
    site.send(
        "alice",
        "PATCH /repos/acme/open",
        json!({ "has_issues": false }),
    )
    .await;
    assert_eq!(
        summary(&get("", "/repos/acme/open").await.json()),
        json!([1, 3, null, 1])
    );
    assert_eq!(
        summary(&get("alice", "/orgs/acme").await.json()),
        json!([3, 9, 1, 11])
    );
}

async fn check_pages(site: &Site) {
    let (alice, bob) = (
        Browser::sign_in(&site.forge, "alice").await,
        Browser::sign_in(&site.forge, "bob").await,
    );
    for path in ["/org/acme/insights", "/acme/closed/insights"] {
        assert!(
            alice
                .page(path)
                .await
                .contains("Insider &amp;amp; &quot;Co&quot;")
        );
        let page = bob.page(path).await;
        assert!(page.contains("Issues opened") && !page.contains("Insider"));
    }
    assert_eq!(
        summary(&bob.get("/acme/closed/insights.json").await.json()),
        json!([null, null, 1, null])
    );
}
