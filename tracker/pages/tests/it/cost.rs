//! The queries and the rendering of an issue's page.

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

#[tokio::test]
async fn the_comments_of_a_page_share_one_budget_also_when_they_are_cached() {
    let site = start_on(TestForge::builder()).await;
    open(&site.alice, "project", &[("title", "Wide")]).await;
    let table = |columns: usize, rows: usize| {
        let (head, rule) = ("|a".repeat(columns), "|-".repeat(columns));
        format!("{head}|\n{rule}|\n{}", "|b\n".repeat(rows))
    };
    let mut texts = vec![table(1_000, 490)];
    texts.extend((0..60).map(|number| format!("{number}\n\n{}", table(100, 20))));
    texts.push("A **short** reply".to_owned());
    for text in &texts {
        assert_eq!(comment(&site.alice, &[("body", text)]).await.status, 303);
    }
    for _ in 0..2 {
        let page = site.alice.page(FIRST).await;
        let cells = page.matches("<td>").count();
        assert!((40_000..120_000).contains(&cells), "{cells}");
        for part in [
            "expand too far",
            "too much to render",
            "<strong>short</strong>",
        ] {
            assert!(page.contains(part), "no {part}");
        }
    }
}
