//! Opens the same pages offline and days later, when a handler may want to store something that has aged.

use std::collections::BTreeSet;
use std::time::Duration;

use platform_testkit::region::Link;
use platform_testkit::{Browser, TestForge};

use super::super::assert_none;
use super::{Interpreter, Site, Walk, attribute, is_listed, shape, table};

#[tokio::test(flavor = "multi_thread")]
async fn every_page_opens_offline_after_its_data_has_aged() {
    let Walk {
        setup,
        mut start,
        mut skipped,
        ..
    } = table::read("forms.toml");
    let exceptions = std::fs::read_to_string("tests/cli/routes/reads.txt").unwrap();
    let exceptions = exceptions.lines().filter(|it| !it.starts_with('#'));
    skipped.extend(
        exceptions
            .flat_map(str::split_whitespace)
            .map(str::to_owned),
    );
    let (builder, region) = TestForge::builder().remote();
    let mut interpreter = Interpreter::new(Box::pin(Site::start(builder)).await);
    interpreter.run(&setup).await.unwrap();
    let browser = Browser::sign_in(&interpreter.site.forge, "root").await;
    interpreter.site.settle().await;
    region.set(Link::Cut);
    interpreter
        .site
        .clock
        .advance(Duration::from_secs(10 * 24 * 3600));
    let (mut seen, mut refused) = (BTreeSet::new(), Vec::new());
    while let Some(page) = start.pop() {
        if page.starts_with('/')
            && !page.contains(['?', '#'])
            && !is_listed(&skipped, &page)
            && seen.insert(shape(&page))
        {
            let response = browser.get(&page).await;
            start.extend(
                String::from_utf8_lossy(&response.body)
                    .split("<a")
                    .filter_map(|tag| attribute(tag, "href")),
            );
            refused.extend((response.status >= 500).then_some(page));
        }
    }
    assert!(seen.len() > 100, "{}", seen.len());
    region.set(Link::Up);
    let mut faults = Vec::new();
    for page in refused {
        faults.extend(
            (browser.get(&page).await.status == 200).then(|| format!("{page} needs a quorum")),
        );
    }
    assert_none(faults);
}
