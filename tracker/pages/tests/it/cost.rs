//! The number of queries of an issue's page.

use platform_testkit::{QueryLog, TestForge};

use crate::tracker_pages::{FIRST, check, comment, open, start_on};

#[tokio::test]
async fn an_issue_page_runs_few_queries_however_many_comments_it_has() {
    let (log, storage) = QueryLog::with_storage();
    let site = start_on(TestForge::builder().storage(storage)).await;
    open(&site.alice, "project", &[("title", "Slow")]).await;
    let mut counts = Vec::new();
    for numbers in [0..2, 2..20] {
        for number in numbers {
            let text = format!("Comment {number} on #1, @alice");
            let author = [&site.alice, &site.bob][number % 2];
            assert_eq!(comment(author, &[("body", &text)]).await.status, 303);
        }
        site.forge.run_jobs().await;
        log.take();
        check(&site.alice.page(FIRST).await, &["Comment 1 on <a"]);
        let queries = log.take();
        let count = |text| queries.iter().filter(|sql| sql.contains(text)).count();
        assert_eq!(count("issue_relations"), 1, "{queries:#?}");
        assert_eq!(count("sub_issues"), 1, "{queries:#?}");
        assert!(queries.len() <= 22, "{queries:#?}");
        counts.push(count("issue"));
    }
    assert_eq!(counts[0], counts[1]);
}
