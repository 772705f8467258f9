//! Issues, reviews, builds, deployments and downloads.

use ci_engine::Conclusion::{Cancelled, Failure, Success};
use platform_db::sql;
use platform_testkit::api;
use serde_json::json;

use crate::reporting_insights::{ALICE, DAY, HOUR, Site};

async fn work_for_two_days(site: &Site) {
    site.commit(ALICE, 0, &[("README.md", "# App\n")]).await;
    site.upload("alice/app", "main").await;
    for title in ["One", "Two"] {
        site.send("alice", "POST ~/issues", json!({ "title": title }))
            .await;
    }
    let (quick, slow) = (site.open_pull("quick").await, site.open_pull("slow").await);
    // Neither the author's own review nor a pending one ends the wait.
    site.review("alice", &quick, "COMMENT").await;
    site.review("bob", &slow, "PENDING").await;
    site.pass(2 * HOUR).await;
    site.review("bob", &quick, "REQUEST_CHANGES").await;
    for (seconds, conclusion) in [(10, Success), (20, Success), (40, Failure), (40, Cancelled)] {
        site.build("", seconds, conclusion).await;
    }
    site.publish("alice/rocket", "1.0.0", 3).await;
    site.publish("alice/unlinked", "1.0.0", 50).await;
    site.send(
        "alice",
        "POST /packages/alice/generic/rocket/-/link/app",
        json!({}),
    )
    .await;

    site.pass(DAY - 110).await;
    site.review("bob", &quick, "APPROVED").await;
    site.review("bob", &slow, "COMMENT").await;
    site.send(
        "alice",
        &format!("POST ~/pulls/{quick}/merge"),
        json!({ "do": "merge" }),
    )
    .await;
    site.send("alice", "PATCH ~/issues/1", json!({ "state": "closed" }))
        .await;
    site.build("production", 30, Success).await;
    site.build("production", 5, Failure).await;
    site.publish("alice/rocket", "2.0.0", 5).await;
}

#[tokio::test]
async fn activity_is_counted_on_its_day() {
    let site = Site::start().await;
    let first_day = site.engine.db.now().seconds() / DAY;
    Box::pin(work_for_two_days(&site)).await;
    let report = site.report("days=3").await;
    let counts =
        |values: [u64; 3]| json!({ "total": values.iter().sum::<u64>(), "values": values });
    assert_eq!(
        report["issues"],
        json!({ "opened": counts([0, 2, 0]), "closed": counts([0, 0, 1]) })
    );
    let pulls = json!({
        "opened": counts([0, 2, 0]),
        "merged": counts([0, 0, 1]),
        "reviews": counts([0, 1, 2]),
        "first_review_seconds": { "median": 14 * HOUR, "values": [null, 2 * HOUR, 26 * HOUR] },
        "merge_seconds": { "median": 26 * HOUR, "values": [null, null, 26 * HOUR] },
    });
    assert_eq!(report["pulls"], pulls);
    let seconds = json!({ "median": 20, "values": [null, 15, 30] });
    assert_eq!(
        report["builds"],
        json!({ "succeeded": counts([0, 2, 1]), "failed": counts([0, 1, 1]), "seconds": seconds })
    );
    assert_eq!(report["deployments"], counts([0, 0, 1]));
    let version = |version, downloads| json!({ "type": "generic", "name": "rocket", "version": version, "tag": null, "downloads": downloads });
    let versions = [version("2.0.0", 5), version("1.0.0", 3)];
    assert_eq!(
        report["packages"],
        json!({ "downloads": counts([0, 3, 5]), "versions": versions })
    );
    // The merge commit does not count.
    assert_eq!(report["code"]["commits"], counts([0, 2, 0]));

    let of_day = async |day| {
        site.insights
            .metrics_of_day(&site.repository, day)
            .await
            .unwrap()
    };
    let metrics = json!({
        "date": "2025-01-01", "commits": 2, "contributors": 1, "issues_opened": 2, "issues_closed": 0,
        "pulls_opened": 2, "pulls_merged": 0, "reviews": 1, "median_first_review_seconds": 2 * HOUR,
        "median_merge_seconds": null, "builds_succeeded": 2, "builds_failed": 1, "median_build_seconds": 15,
        "deployments": 0, "package_downloads": 3, "complexity": null,
    });
    assert_eq!(json!(of_day(first_day).await), metrics);
    assert!(of_day(first_day - 1).await.is_empty() && !of_day(first_day).await.is_empty());
}

#[tokio::test]
async fn the_period_is_checked() {
    let site = Site::start().await;
    assert_eq!(site.report("").await["dates"].as_array().unwrap().len(), 30);
    assert_eq!(
        site.report("days=366").await["dates"]
            .as_array()
            .unwrap()
            .len(),
        53
    );
    for (query, name) in [
        ("days=0", "days"),
        ("days=367", "days"),
        ("days=many", "days"),
        ("interval=month", "interval"),
    ] {
        let request = api::request("alice", &format!("GET /repos/alice/app/insights?{query}"));
        let response = site.forge.send(request).await;
        assert!(
            [400, 422].contains(&response.status) && response.message().contains(name),
            "{}",
            response.text()
        );
    }
}

/// Copies rows of a table until there are `2^doublings` times as many, with other values in the unique columns.
async fn multiply(site: &Site, table: &str, columns: &str, unique: &[&str], doublings: u32) {
    for round in 0..doublings {
        let value = |column: &str| match unique.contains(&column) {
            true if column == "number" => format!("{column} + {}", 16_u64 << round),
            // Some ids are made of the time, so the step must exceed the two days that they span.
            true => format!("{column} + {}", 1_u64 << (44 + round)),
            false => column.to_owned(),
        };
        let values = Vec::from_iter(columns.split(", ").map(value)).join(", ");
        let copy = format!("INSERT INTO {table} ({columns}) SELECT {values} FROM {table}");
        site.engine.db.execute(sql!(copy)).await.unwrap();
    }
}

#[tokio::test]
#[ignore = "long: fills tables with 100,000 rows"]
async fn a_busy_repository_stays_within_the_limits_of_queries() {
    let site = Site::start().await;
    Box::pin(work_for_two_days(&site)).await;
    let issues = "id, repository_id, number, is_pull, is_closed, author_id, created, updated, closed, merged, is_draft, \
                  title, git_ref";
    multiply(&site, "issues", issues, &["id", "number"], 13).await;
    let reviews = "id, repository_id, issue_id, author_id, sequence, verdict, is_latest, is_official, is_dismissed, \
                   commit_id, carried_head, carried_base, submitted, updated, body";
    multiply(&site, "reviews", reviews, &["id", "issue_id"], 13).await;
    let runs = "id, repository_id, workflow_id, path, name, number, event, title, git_ref, sha, head_sha, head_branch, \
                base_branch, is_fork, needs_approval, depth, status, conclusion, message, created, started, completed";
    multiply(&site, "ci_runs", runs, &["id", "number"], 14).await;
    let report = site.report("days=366").await;
    assert_eq!(report["pulls"]["reviews"]["total"], 3 << 13);
    assert_eq!(report["builds"]["succeeded"]["total"], 3 << 14);
    // A third each of the builds took 10, 20 and 30 seconds, so an even sample has the same median.
    assert_eq!(report["builds"]["seconds"]["median"], 20);
}

#[tokio::test(flavor = "multi_thread")]
async fn only_large_reports_are_cached_and_only_for_five_minutes() {
    let site = Site::start().await;
    let opened = async || site.report("").await["issues"]["opened"]["total"].clone();
    let open = async || {
        site.send("alice", "POST ~/issues", json!({"title": "a"}))
            .await
    };
    assert_eq!(opened().await, 0);
    open().await;
    assert_eq!(opened().await, 1);
    let copy = "INSERT INTO issues (id, repository_id, number, is_pull, author_id, created, updated, is_draft, title, git_ref) \
         SELECT i, repository_id, 100 + i, 0, author_id, created, updated, 0, title, git_ref FROM issues CROSS JOIN \
         (WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 10000) SELECT i FROM n) AS numbers";
    site.engine
        .db
        .execute(platform_db::sql!(copy))
        .await
        .unwrap();
    assert_eq!(opened().await, 10_001);
    open().await;
    assert_eq!(opened().await, 10_001);
    site.pass(300).await;
    assert_eq!(opened().await, 10_002);
}
