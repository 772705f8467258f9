//! Commits, contributors and complexity.

use platform_db::sql;
use serde_json::{Value, json};

use crate::reporting_insights::{ALICE, Site, functions};

const GUEST: &str = "Guest <guest@example.net>";

fn column(report: &Value, name: &str) -> Value {
    report["code"]["complexity"]
        .as_array()
        .unwrap()
        .iter()
        .map(|it| it[name].clone())
        .collect()
}

/// Pushes `main` and `topic`, and returns the last commit of three days ago.
async fn push_history(site: &Site) -> String {
    let ignored = functions(&[30]);
    site.commit(
        ALICE,
        400,
        &[
            ("old.py", &functions(&[1, 3])),
            ("tests/test_old.py", &ignored),
        ],
    )
    .await;
    site.commit(
        GUEST,
        3,
        &[("new.py", &functions(&[2])), ("vendor/lib.py", &ignored)],
    )
    .await;
    let kept = site
        .commit(ALICE, 3, &[("new.py", &functions(&[12]))])
        .await;
    site.commit(
        "A. L. <ALICE@example.org>",
        1,
        &[(
            "new.py",
            &format!("\u{feff}{}", functions(&[2, 2]).replace('\n', "\r\n")),
        )],
    )
    .await;
    std::fs::remove_file(site.forge.path("work/old.py")).unwrap();
    site.commit("Alice <alice@users.noreply.example>", 0, &[])
        .await;
    site.upload("alice/app", "main").await;
    site.commit(GUEST, 0, &[("topic.py", &ignored)]).await;
    site.upload("alice/app", "topic").await;
    let address =
        "INSERT INTO user_emails (user_id, email, email_key, is_verified) VALUES ($1, $2, $2, 1)";
    site.engine
        .db
        .execute(sql!(address, site.alice.id, "alice@users.noreply.example"))
        .await
        .unwrap();
    kept
}

#[tokio::test]
async fn commits_and_complexity_are_those_of_the_default_branch() {
    let site = Site::start().await;
    assert_eq!(
        site.report("days=2").await["code"]["complexity"],
        json!([null, null])
    );
    push_history(&site).await;
    let report = site.report("days=5").await;
    assert_eq!(
        (&report["since"], &report["until"]),
        (&json!("2024-12-28"), &json!("2025-01-01"))
    );
    assert_eq!(
        report["code"]["commits"],
        json!({ "total": 4, "values": [0, 2, 0, 1, 1] })
    );
    assert_eq!(
        report["code"]["contributors"],
        json!({ "total": 2, "values": [0, 2, 0, 1, 1] })
    );
    let alice = json!({ "name": "Alice", "login": "alice", "commits": 3 });
    assert_eq!(
        report["code"]["top_contributors"],
        json!([alice, { "name": "Guest", "login": null, "commits": 1 }])
    );
    assert_eq!(column(&report, "total"), json!([4, 16, 16, 8, 4]));
    assert_eq!(column(&report, "complex_functions"), json!([0, 1, 1, 0, 0]));
    assert_eq!(
        column(&report, "average"),
        json!([2.0, 5.33, 5.33, 2.0, 2.0])
    );
    let weekly = site.report("days=9&interval=week").await;
    assert_eq!(weekly["dates"], json!(["2024-12-24", "2024-12-31"]));
    assert_eq!(
        (
            &weekly["code"]["commits"]["values"],
            column(&weekly, "total")
        ),
        (&json!([2, 2]), json!([16, 4]))
    );
}

#[tokio::test]
async fn the_index_follows_a_rewrite_a_new_default_branch_and_a_purge() {
    let site = Site::start().await;
    let kept = push_history(&site).await;
    assert_eq!(site.report("days=5").await["code"]["commits"]["total"], 4);
    site.git(&["reset", "-q", "--hard", &kept]).await;
    site.commit(GUEST, 0, &[("old.py", "\0not text")]).await;
    site.upload("alice/app", "main").await;
    let report = site.report("days=5").await;
    assert_eq!(report["code"]["commits"]["values"], json!([0, 2, 0, 0, 1]));
    assert_eq!(column(&report, "total"), json!([4, 16, 16, 16, 12]));

    site.send("alice", "PATCH ~", json!({ "default_branch": "topic" }))
        .await;
    assert_eq!(column(&site.report("days=1").await, "total"), json!([34]));

    site.send("alice", "DELETE ~", json!({})).await;
    let repositories = &site.forge.frontend().forge().repositories;
    let removed = repositories
        .removed(site.repository.key)
        .await
        .unwrap()
        .unwrap();
    Box::pin(repositories.purge(&removed)).await.unwrap();
    site.forge.run_jobs().await;
    for table in ["insight_commits", "insight_complexity", "insight_indexes"] {
        let count = sql!(format!("SELECT count(*) AS total FROM {table}"));
        assert_eq!(
            site.engine.db.fetch_one::<u64>(count).await.unwrap(),
            0,
            "{table}"
        );
    }
}

#[tokio::test]
async fn a_large_history_is_measured_in_several_rounds() {
    let site = Site::start().await;
    let names = Vec::from_iter((0..1001).map(|number| format!("src/m{number}.py")));
    let source = functions(&[2]);
    site.commit(
        ALICE,
        100,
        &Vec::from_iter(names.iter().map(|name| (name.as_str(), source.as_str()))),
    )
    .await;
    site.commit(ALICE, 0, &[("src/m0.py", &functions(&[2, 11]))])
        .await;
    site.upload("alice/app", "main").await;
    let report = site.report("days=112").await;
    let totals = column(&report, "total");
    assert_eq!(
        [&totals[0], &totals[1], &totals[14], &totals[15]],
        [&json!(null), &json!(2002), &json!(2002), &json!(2013)]
    );
    assert_eq!(report["code"]["partial"], false);
}

#[tokio::test]
async fn a_fork_uses_the_complexity_samples_of_its_parent() {
    let site = Site::start().await;
    push_history(&site).await;
    site.report("days=5").await;
    site.send("alice", "POST /orgs", json!({ "username": "acme" }))
        .await;
    // Parsing the files again would undo this.
    let mark = platform_db::sql!("UPDATE insight_complexity SET total = total + 100");
    site.forge.forge.db.execute(mark).await.unwrap();
    site.send(
        "alice",
        "POST ~/forks",
        json!({ "organization": "acme", "name": "fork" }),
    )
    .await;
    let line = "GET /repos/acme/fork/insights?days=5";
    site.send("alice", line, json!({})).await;
    site.forge.run_jobs().await;
    let report = site.send("alice", line, json!({})).await;
    assert_eq!(column(&report, "total"), json!([104, 116, 116, 108, 104]));
}
