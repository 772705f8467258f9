//! Pull requests in lists and on the dashboard.

use frontend_home::HomeModule;
use platform_testkit::Browser;
use platform_testkit::pulls::Project;
use serde_json::json;
use tracker_pages::open_work;

use crate::review_pages::{assert_has, start, start_with, with_topic};

const LIST: &str = "/alice/project/pulls";

async fn report(project: &Project, head: &str, context: &str, state: &str) {
    let status = json!({ "context": context, "state": state });
    project
        .send("bob", &format!("POST /statuses/{head}"), status, 201)
        .await;
}

async fn review(project: &Project, event: &str) {
    let review = json!({ "event": event, "body": "Seen" });
    project
        .send("alice", "POST /pulls/1/reviews", review, 200)
        .await;
}

/// Asserts that the pull request matches these qualifiers, and none of their negations.
async fn assert_matches(browser: &Browser, terms: &[&str]) {
    for term in terms {
        let negation = term
            .strip_prefix('-')
            .map_or(format!("-{term}"), str::to_owned);
        assert_has(
            &browser.page(&format!("{LIST}?q={term}")).await,
            &["Change topic"],
        );
        assert_has(
            &browser.page(&format!("{LIST}?q={negation}")).await,
            &["!Change topic"],
        );
    }
}

#[tokio::test]
async fn rows_and_filters_follow_checks_and_reviews() {
    let project = start().await;
    let (head, alice, _) = with_topic(&project).await;
    let body = json!({ "body": "- [x] a\n- [ ] b\n\n```\n- [ ] code\n```" });
    project.send("bob", "PATCH /pulls/1", body, 201).await;
    assert_has(
        &alice.page(LIST).await,
        &[">topic<", ">main<", "1 of 2 tasks", "!issue-checks"],
    );
    assert_matches(
        &alice,
        &[
            "base:main",
            "-base:Main",
            "head:top",
            "review:none",
            "-review:required",
        ],
    )
    .await;

    report(&project, &head, "lint", "success").await;
    for (state, text) in [
        ("pending", "1 of 2 checks pending"),
        ("failure", "1 of 2 checks failed"),
        ("success", ">2 checks passed"),
    ] {
        report(&project, &head, "test", state).await;
        assert_has(&alice.page(LIST).await, &[text]);
        assert_matches(&alice, &[&format!("status:{state}")]).await;
    }
    for (event, text, term) in [
        (
            "REQUEST_CHANGES",
            "Changes requested</span>",
            "review:changes_requested",
        ),
        ("APPROVED", "Approved</span>", "review:approved"),
    ] {
        review(&project, event).await;
        assert_has(&alice.page(LIST).await, &[text]);
        assert_matches(&alice, &[term, "-review:none"]).await;
    }
    let rule = json!({ "rule_name": "main", "required_approvals": 2 });
    project
        .send("alice", "POST /branch_protections", rule, 201)
        .await;
    assert_has(
        &alice.page("/pulls?q=status:success").await,
        &["1 of 2 approvals"],
    );
    assert_matches(&alice, &["review:required"]).await;
    for term in ["review:required", "review:maybe", "status:green"] {
        assert_eq!(alice.get(&format!("/pulls?q={term}")).await.status, 422);
    }
}

#[tokio::test]
async fn the_dashboard_lists_review_requests_and_own_pull_requests() {
    let project = Box::pin(start_with(|reviews, pages| {
        let tracker = reviews.pulls.tracker.clone();
        let home = HomeModule::with_open_work(move |visitor| open_work(visitor, tracker.clone()));
        vec![home, Box::new(pages)]
    }))
    .await;
    let (head, alice, bob) = with_topic(&project).await;
    let request = json!({ "reviewers": ["alice", "carol"] });
    project
        .send("bob", "POST /pulls/1/requested_reviewers", request, 201)
        .await;
    report(&project, &head, "test", "failure").await;
    assert_has(
        &alice.page("/").await,
        &[
            "Waiting for your review",
            "1 check failed",
            "!Your pull requests",
        ],
    );
    review(&project, "APPROVED").await;
    assert_has(&alice.page("/").await, &["!Waiting for your review"]);
    assert_has(
        &bob.page("/").await,
        &[
            "Your pull requests",
            "Checks failed",
            "Your turn",
            "href=\"/pulls?q=",
        ],
    );

    let carol = Browser::sign_in(&project.forge, "carol").await;
    assert_has(&carol.page("/").await, &["Change topic"]);
    project
        .send("alice", "PATCH ", json!({ "private": true }), 200)
        .await;
    assert_has(&carol.page("/").await, &["!Change topic"]);
}
