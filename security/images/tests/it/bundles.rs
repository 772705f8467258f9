//! Carrying the advisories to a site without a network.

use platform_db::sql;
use platform_testkit::api::{call, request};

use crate::review_images::harness::Test;

/// Describes the packages, ratings and freshness of all advisories.
async fn advisories(t: &Test) -> Vec<String> {
    let select = "SELECT concat_ws(' ', ecosystem, name, advisory_id, number, advisory) AS line FROM advisory_packages \
         UNION ALL SELECT concat_ws(' ', name, advisory_id, severity, is_exact) FROM advisory_ratings \
         UNION ALL SELECT concat_ws(' ', ecosystem, is_stale) FROM advisory_ecosystems ORDER BY line";
    t.h.findings.db.fetch_all(sql!(select)).await.unwrap()
}

#[tokio::test]
async fn a_bundle_carries_the_advisories_and_then_only_their_changes() {
    let (source, target) = (Test::start().await, Test::start().await);
    for t in [&source, &target] {
        t.h.forge.account("operator", true).await;
    }
    let export = "GET /registry/export/operator?advisories=true&since=last";
    let first = ["CVE-1-1|npm|left|HIGH|2", "CVE-1-2|PyPI|right|LOW"];
    for (lines, has_second) in [
        (&first[..], true),
        (&["CVE-1-1|npm|left|CRITICAL|3"][..], false),
    ] {
        source.advise(lines).await;
        let bundle = call(&source.h.forge, "operator", export, 200).await;
        assert_eq!(bundle.text().contains("CVE-1-2"), has_second);
        for (user, status) in [("alice", 403), ("operator", 200)] {
            let import = request(user, &format!("POST /registry/import/{user}"));
            let import = import.body("application/x-tar", bundle.body.clone());
            assert_eq!(target.h.forge.send(import).await.status, status);
        }
        assert_eq!(advisories(&target).await, advisories(&source).await);
        assert_eq!(target.count("advisories").await, 2);
        assert_eq!(
            target.count("advisory_revision WHERE is_pending = 0").await,
            1
        );
    }
}
