//! The pages in the repository's settings.

use platform_testkit::Browser;

use super::harness::Site;

const PAGE: &str = "/alice/app/settings/purges";
const PREVIEW: &str = "/alice/app/settings/purges/preview";

#[tokio::test(flavor = "multi_thread")]
async fn the_forms_lead_from_the_preview_to_the_status_and_lift_the_block() {
    let site = Site::start().await;
    let leak = site.leak().await;
    let browser = Browser::sign_in(&site.forge, "alice").await;
    assert!(browser.page("/alice/app/settings").await.contains(PAGE));
    assert!(
        browser
            .page(&format!("{PAGE}?finding=123456"))
            .await
            .contains("123456</textarea>")
    );
    for (field, value) in [("paths", "<i>other"), ("secret_findings", "<i>other")] {
        let refused = browser.submit(PAGE, PREVIEW, &[(field, value)]).await;
        assert_eq!(refused.status, 422);
        assert!(
            refused.text().contains("&lt;i&gt;other</textarea>") && !refused.text().contains(value)
        );
    }

    let named = [("paths", "secret.txt\r\n\r\n"), ("commits", &leak.commit)];
    let preview = browser.submit(PAGE, PREVIEW, &named).await.text();
    for text in [
        "refs/heads/main",
        "git filter-repo",
        "git push --force",
        "&lt;b&gt;1 commits",
        "Backups",
    ] {
        assert!(preview.contains(text), "{text}: {preview}");
    }
    assert!(!preview.contains("name=\"confirm\""));
    let confirmed = [named[0], named[1], ("confirm", "alice/app")];
    assert_eq!(browser.post(PAGE, &confirmed).await.status, 409);

    site.rewind(&leak.commit).await;
    let preview = browser.submit(PAGE, PREVIEW, &named).await.text();
    assert!(
        preview.contains("name=\"confirm\"")
            && preview.contains(&format!("value=\"{}\"", leak.commit))
    );
    assert_eq!(browser.post(PAGE, &named).await.status, 422);
    assert_eq!(
        browser.post_without_token(PAGE, &confirmed).await.status,
        403
    );
    let other = Browser::sign_in(&site.forge, "bob").await;
    assert_eq!(other.post(PAGE, &confirmed).await.status, 403);
    assert_eq!(site.count("content_purges").await, 0);

    site.record().absent_nodes = vec![3];
    let started = browser.post(PAGE, &confirmed).await;
    let status = started.header("location").unwrap();
    let purge = format!("/repos{}", status.replace("/settings", ""));
    site.reach(&purge, "erasing").await;
    assert!(browser.page(status).await.contains("Storage node 3"));
    assert!(browser.page(PAGE).await.contains(status));
    site.record().absent_nodes.clear();
    site.reach(&purge, "gone").await;
    assert!(browser.page(status).await.contains("The content is gone."));

    let unblock = format!("{status}/unblock");
    for path in [PAGE, status] {
        assert_eq!(other.get(path).await.status, 403);
    }
    assert_eq!(other.post(&unblock, &[]).await.status, 403);
    let lifted = browser.submit(status, &unblock, &[]).await;
    assert!(!browser.follow(&lifted).await.contains(&unblock));
    assert_eq!(site.status(&purge).await["is_blocking"], false);
}
