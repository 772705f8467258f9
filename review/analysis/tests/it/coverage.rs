//! Coverage reports.

use domain::{permissions::Rights, tokens::JobGrant};
use frontend_core::Module;
use platform_db::sql;
use platform_jobs::Progress;
use platform_testkit::api::request;
use serde_json::json;

use crate::review_analysis::{Analyzer, Config, Duration, Reviews, Site, Suggestions, fields};

#[tokio::test]
async fn reports_merge_refresh_the_review_and_expire() {
    let site = Site::start(Config::default()).await;
    let lines = String::from_iter((1..=10).map(|it| format!("v{it} = {it}\n")));
    site.commit("main", &[("old.py", &lines)]).await;
    assert!(site.open_with(&[("new.py", &lines)]).await["coverage"].is_null());
    let upload = async |user: &str, commit: &str, (path, covered): (&str, u32), status: u16| {
        let hits =
            String::from_iter((1..=10).map(|it| format!("DA:{it},{}\n", u32::from(it <= covered))));
        let request = request(
            user,
            &format!("POST /repos/alice/project/commits/{commit}/coverage"),
        );
        let report = format!("SF:/build/{path}\n{hits}end_of_record\n");
        let response = site.forge.send(request.body("text/plain", report)).await;
        assert_eq!(response.status, status, "{}", response.text());
    };
    upload("carol", "topic", ("new.py", 2), 403).await;
    upload("bob", "topic", ("other.py", 2), 422).await;
    site.send("bob", "POST /commits/topic/coverage", json!({}), 422)
        .await;
    upload("bob", "main", ("old.py", 10), 201).await;
    upload("bob", "topic", ("old.py", 10), 201).await;
    let merge = site.tip("alice", "refs/pull/1/merge").await.unwrap();
    upload("bob", &merge, ("new.py", 2), 201).await;
    let review = site.review(1).await;
    assert_eq!(
        review["coverage"],
        json!({ "total": 60.0, "delta": -40.0, "changed_lines": 20.0 })
    );
    assert_eq!(fields(&review["findings"], "type"), "coverage");
    upload("bob", "topic", ("new.py", 9), 201).await;
    assert_eq!(site.review(1).await["findings"], json!([]));
    Box::pin(check_job_tokens_and_removal(&site)).await;
}

async fn check_job_tokens_and_removal(site: &Site) {
    let (repository, db) = (site.repository().await, &site.findings.db);
    for (may_set_statuses, status) in [(false, 403), (true, 422)] {
        let grant = JobGrant {
            repository: repository.key,
            owner: repository.owner.id,
            rights: Rights::NONE,
            may_set_statuses,
            may_upload_findings: false,
        };
        let (tokens, end) = (
            &site.forge.forge.tokens,
            db.now().plus(Duration::from_secs(9999)),
        );
        let (secret, statements) = tokens.create_for_job(db.new_id(), grant, end);
        db.execute(Vec::from(statements)).await.unwrap();
        let empty = request("", "POST /repos/alice/project/commits/topic/coverage");
        assert_eq!(
            site.forge.send(empty.token(secret.reveal())).await.status,
            status
        );
    }

    let count = async |from: &str| {
        let query = sql!(format!("SELECT count(*) FROM {from}"));
        db.fetch_one::<u64>(query).await.unwrap()
    };
    let blobs = "blob_references WHERE kind = 'coverage'";
    site.sql("UPDATE coverage_reports SET created_at = 1 WHERE base_sha IS NULL")
        .await;
    site.sql("UPDATE jobs SET run_at = 1 WHERE name = 'review.expire_coverage'")
        .await;
    site.forge.run_jobs().await;
    assert_eq!(
        [count("coverage_reports").await, count(blobs).await],
        [1, 1]
    );
    let analyzer = Analyzer::new(
        &site.findings,
        &Reviews::new(&site.pulls),
        &Suggestions::new(&site.pulls),
        None,
    );
    let steps = analyzer.purge_steps();
    while steps[0].purge(&repository).await.unwrap() == Progress::More {}
    assert_eq!(
        [count("coverage_reports").await, count(blobs).await],
        [0, 0]
    );
}
