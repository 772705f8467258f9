//! The settings pages.

use platform_testkit::{Browser, PASSWORD};

use crate::integrations_mirrors::{PULL, PUSH, World, text};

#[tokio::test]
async fn a_pull_mirror_is_set_up_corrected_and_stopped() {
    let world = World::start().await;
    let browser = Browser::sign_in(&world.forge, "alice").await;
    let root = "/alice/copy/settings/mirrors";
    assert!(browser.page(root).await.contains("Set up pull mirror"));
    let (new, edit) = (format!("{root}/new-pull"), format!("{root}/origin"));
    let with_password = world.url("source");
    let fields = [("remote_address", &*with_password), ("interval", "<b>")];
    let refused = browser.submit(&new, &new, &fields).await;
    assert_eq!(refused.status, 422);
    let page = refused.text();
    assert!(page.contains("&lt;b&gt;") && page.contains("from 10m") && !page.contains("horse"));

    let address = world.forge.anonymous_url("alice/source.git");
    browser
        .submit(&new, &new, &[("remote_address", &address)])
        .await;
    world.settle().await;
    let page = browser.page(root).await;
    assert!(
        page.contains("Last error: the remote refused access") && page.contains("Never synced")
    );
    let fields = [("remote_username", "alice"), ("remote_password", PASSWORD)];
    browser.submit(&edit, &edit, &fields).await;
    let mirror = world.synced(PULL).await;
    assert_eq!(mirror["lfs"], true);
    let page = browser.page(&edit).await;
    assert!(page.contains("Last synced") && page.contains("Next sync"));
    assert!(page.contains(text(&mirror["webhook_url"])));
    assert!(!page.contains("Last error") && !page.contains("horse"));
    let code = browser.page("/alice/copy").await;
    assert!(code.contains(&format!("Mirror of {address}")) && !code.contains("/edit/"));
    assert!(browser.page("/alice/source").await.contains("/edit/"));

    browser.post(&format!("{edit}/webhook"), &[]).await;
    assert_ne!(world.get(PULL).await["webhook_url"], mirror["webhook_url"]);
    world.change("new").await;
    browser.post(&format!("{edit}/sync"), &[]).await;
    world.settle().await;
    assert!(world.are_same("source", "copy").await);
    browser.post(&format!("{edit}/delete"), &[]).await;
    assert!(
        browser
            .page(root)
            .await
            .contains("Only an empty repository")
    );
}

#[tokio::test]
async fn a_push_mirror_is_added_by_an_administrator_only() {
    let world = World::start().await;
    let new = "/alice/source/settings/mirrors/new-push";
    let url = world.url("copy");
    let fields = [("remote_address", &*url)];
    world.forge.user("bob").await;
    let bob = Browser::sign_in(&world.forge, "bob").await;
    assert_eq!(bob.post(new, &fields).await.status, 404);
    let alice = Browser::sign_in(&world.forge, "alice").await;
    assert_eq!(alice.post_without_token(new, &fields).await.status, 403);
    let page = alice.follow(&alice.submit(new, new, &fields).await).await;
    assert!(page.contains("Syncs on each push") && !page.contains("horse"));
    world.settle().await;
    assert_eq!(world.get(PUSH).await.as_array().unwrap().len(), 1);
    assert!(world.are_same("source", "copy").await);
}
