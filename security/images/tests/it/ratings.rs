//! Advisories without a rating of their own.

use platform_db::sql;
use platform_testkit::Browser;
use serde_json::json;

use crate::review_images::firewall::expect;
use crate::review_images::harness::{POLICY, Test, debian};
use crate::review_images::upstream::Upstream;

#[tokio::test]
async fn each_policy_decides_about_an_unrated_advisory_until_its_cve_is_rated() {
    let (t, upstream) = (Test::start().await, Upstream::start().await);
    t.advise(&["CVE-1-1|Debian:12|openssl|", "CVE-1-2|npm|pad|"])
        .await;
    t.push("v1", &[debian("1")]).await;
    upstream.npm("pad", &["MIT"]);
    t.remote("npm", &upstream.url).await;
    t.mirror().await;
    // The upstream is this forge, so the firewall has to fetch the layers before the owner's policy refuses them.
    t.firewall("container", json!({"severity": "critical"}), 200)
        .await;
    assert_eq!(t.refusal("container/app:v1").await, "");
    let found = t.get("v1/vulnerabilities").await;
    assert!(found[0]["unrated"] == true && found[0]["severity"] == "medium");
    let browser = Browser::sign_in(&t.h.forge, "alice").await;
    let page = browser
        .page("/alice/-/packages/container/app/v1/scan")
        .await;
    assert!(page.contains("1 unrated") && !page.contains("1 medium"));
    let check = async |reason: &str| {
        expect(&t, "npm/pad/-/pad-1.0.0.tgz", reason).await;
        for image in ["app:v1", "container/app:v1"] {
            let refusal = t.refusal(image).await;
            assert!(
                refusal.contains(reason) && refusal.is_empty() == reason.is_empty(),
                "{image}: {refusal}"
            );
        }
    };
    for (policy, reason) in [
        (json!({"severity": "medium"}), "(unrated)"),
        (json!({"severity": "medium", "unrated_severity": "low"}), ""),
        (
            json!({"severity": "high", "unrated_severity": "critical"}),
            "(unrated)",
        ),
        (json!({"severity": "high"}), ""),
    ] {
        t.firewall("npm", policy.clone(), 200).await;
        t.firewall("container", policy.clone(), 200).await;
        t.send("alice", POLICY, policy, 200).await;
        check(reason).await;
    }

    t.h.forge.account("root", true).await;
    let rated = ["CVE-1-1", "CVE-1-2"]
        .map(|id| json!({"id": id, "database_specific": {"severity": "HIGH"}}));
    t.send("root", "POST /admin/advisories", json!(rated), 200)
        .await;
    check("CVE-1-").await;

    // Advisories that cannot be read are the server's failure, not an unchecked image.
    let damage = sql!("UPDATE advisory_ratings SET severity = 'damaged'");
    t.h.findings.db.execute(damage).await.unwrap();
    t.firewall(
        "container",
        json!({"severity": "high", "allow_unchecked": true}),
        200,
    )
    .await;
    assert!(
        t.refusal("container/app:v1")
            .await
            .contains("cannot be scanned now")
    );
}
