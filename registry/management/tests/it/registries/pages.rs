//! The pages below `/{owner}/-/registries`.

use platform_testkit::Browser;

use super::{fill_cache, start};

const LIST: &str = "/alice/-/registries";
const HUB: &str = "/alice/-/registries/hub";

#[track_caller]
fn assert_contains(page: &str, parts: &[&str]) {
    for part in parts {
        assert!(page.contains(part), "{part} is not in {page}");
    }
}

#[tokio::test]
async fn forms_create_and_edit_registries_and_keep_refused_input() {
    let (mut script, _) = start().await;
    let alice = Browser::sign_in(&script.forge, "alice").await;
    let [remote, group] =
        ["remote", "virtual"].map(|kind| format!("{LIST}/-/new/{kind}/container"));
    assert_contains(&alice.page(LIST).await, &["No registries", &remote, &group]);
    let fields = [("name", "<b>"), ("username", "bob"), ("password", "s3cret")];
    let refused = alice.submit(&remote, &remote, &fields).await;
    assert_eq!(refused.status, 422);
    assert_contains(
        &refused.text(),
        &["invalid name", "&lt;b&gt;", "value=\"bob\""],
    );
    assert!(!refused.text().contains("s3cret"));

    let created = alice
        .submit(&remote, &remote, &[("name", "hub"), fields[1], fields[2]])
        .await;
    let page = alice.follow(&created).await;
    assert_contains(&page, &["docker login", "/alice/hub/IMAGE:TAG"]);
    assert!(!page.contains("s3cret"));
    assert_eq!(
        alice.submit(HUB, HUB, &[("username", "")]).await.status,
        303
    );
    let refused = alice.submit(HUB, HUB, &[("max_age_seconds", "soon")]).await;
    assert_contains(&refused.text(), &["whole number", "value=\"soon\""]);
    alice
        .submit(&group, &group, &[("name", "all"), ("deny", "a*\r\nb*, c")])
        .await;
    script.run(r#"
        alice GET $all/alice/hub => 200 {"url":"https://registry-1.docker.io","username":"","has_password":true}
        alice GET $all/alice/all => 200 {"owners":["alice"],"remotes":["hub"],"deny":["a*","b*","c"]}
    "#).await;
    alice.submit(HUB, HUB, &[("remove_password", "true")]).await;
    script
        .run(r#"alice GET $all/alice/hub => 200 {"has_password":false}"#)
        .await;
}

#[tokio::test]
async fn only_administrators_see_settings_and_actions() {
    let (mut script, upstreams) = start().await;
    script.run(r#"
        alice POST $all/alice {"name":"hub","type":"npm","kind":"remote","visibility":"public",$url} => 201
        alice POST $all/alice {"name":"unlisted","type":"npm","kind":"virtual","remotes":["hub"]} => 201
    "#).await;
    fill_cache(&upstreams, "hub").await;
    let bob = Browser::sign_in(&script.forge, "bob").await;
    for path in [LIST, HUB] {
        let page = bob.page(path).await;
        assert_contains(&page, &["/api/registries/alice/hub", "cached in 1 file"]);
        for hidden in ["unlisted", "upstream.example.org", "/-/new/", "/delete"] {
            assert!(!page.contains(hidden), "{hidden}");
        }
    }
    let [clear, delete, default] = ["clear", "delete", "default"].map(|it| format!("{HUB}/{it}"));
    for action in [HUB, &clear, &delete] {
        assert_eq!(bob.post(action, &[]).await.status, 404, "{action}");
    }
    let alice = Browser::sign_in(&script.forge, "alice").await;
    assert_eq!(
        alice.post(&default, &[("is_default", "true")]).await.status,
        403
    );
    let carol = Browser::sign_in(&script.forge, "carol").await;
    let chosen = carol.submit(HUB, &default, &[]).await;
    assert_contains(
        &carol.follow(&chosen).await,
        &["also served at", "/registry/npm"],
    );

    let in_use = alice.submit(HUB, &delete, &[]).await;
    assert_contains(&alice.follow(&in_use).await, &["It was not deleted"]);
    alice.submit(HUB, &clear, &[]).await;
    script
        .run(
            r#"
        jobs
        alice GET $all/alice/hub => 200 {"cache_entries":0}
        alice DELETE $all/alice/unlisted => 204
    "#,
        )
        .await;
    let deleted = alice.submit(HUB, &delete, &[]).await;
    assert_contains(&alice.follow(&deleted).await, &["No registries"]);
}
