//! Gitea's routes for cron jobs, badges and settings.

use platform_testkit::{manual_clock, openapi};
use serde_json::{Value, json};

use crate::frontend_admin::harness::{builder, call, column, get, ok, start, start_with};

#[tokio::test]
async fn cron_jobs_are_listed_and_run() {
    let forge = start_with(builder().runtime(manual_clock().0), |_| {}).await;
    let sweep = async || {
        let jobs = get(&forge, "root", "/admin/cron").await;
        jobs.as_array()
            .unwrap()
            .iter()
            .find(|job| job["name"] == "session.sweep")
            .unwrap()
            .clone()
    };
    let before = sweep().await;
    assert_eq!(before["schedule"], "@every 3600s");
    assert_eq!(
        (&before["exec_times"], &before["prev"]),
        (&json!(0), &json!("0001-01-01T00:00:00Z"))
    );
    ok(
        &forge,
        "root",
        "POST /admin/cron/session.sweep",
        Value::Null,
    )
    .await;
    forge.run_jobs().await;
    let after = sweep().await;
    assert_eq!(
        (&after["exec_times"], &after["next"]),
        (&json!(1), &before["next"])
    );
    assert_ne!(after["prev"], before["prev"]);
    for (user, task, status) in [("alice", "session.sweep", 403), ("root", "nothing%00", 404)] {
        assert_eq!(
            call(
                &forge,
                user,
                &format!("POST /admin/cron/{task}"),
                Value::Null
            )
            .await
            .status,
            status
        );
    }
    assert_eq!(
        column(
            &get(&forge, "root", "/admin/audit?action=job.run").await,
            "target"
        ),
        ["session.sweep"]
    );
}

#[tokio::test]
async fn badges_are_added_and_removed_and_settings_are_described() {
    let forge = start().await;
    assert!(
        openapi::check(&forge)
            .await
            .contains(&"adminAddUserBadges".to_owned())
    );
    let path = "/admin/users/alice/badges";
    let change = async |method, slugs: Value| {
        call(
            &forge,
            "root",
            &format!("{method} {path}"),
            json!({ "badge_slugs": slugs }),
        )
        .await
        .status
    };
    assert_eq!(
        change("POST", json!(["staff", "early", "staff"])).await,
        204
    );
    assert_eq!(change("POST", json!(["staff"])).await, 204);
    let many: Vec<_> = (0..99).map(|number| number.to_string()).collect();
    for slugs in [json!([]), json!(["<b>"]), json!(many)] {
        assert_eq!(change("POST", slugs).await, 422);
    }
    assert_eq!(
        column(&get(&forge, "root", path).await, "slug"),
        ["early", "staff"]
    );
    assert_eq!(change("DELETE", json!(["early"])).await, 204);
    assert_eq!(column(&get(&forge, "root", path).await, "slug"), ["staff"]);

    assert_eq!(
        forge.get("/api/v1/settings/repository").await.json()["mirrors_disabled"],
        false
    );
    assert_eq!(
        forge.get("/api/v1/settings/ui").await.json()["default_theme"],
        "system"
    );
    assert_eq!(
        forge.get("/api/v1/nodeinfo").await.json()["openRegistrations"],
        false
    );
}
