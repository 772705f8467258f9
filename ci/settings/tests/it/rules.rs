//! The rules for actions, labels and ID tokens, and the storage quota.

use ci_engine::Conclusion;

use crate::ci_settings::{PAGES, World, assert_has, workflow};

#[tokio::test]
async fn each_level_sets_its_rules_and_sees_the_outer_ones() {
    let w = World::start().await;
    let script = r#"
        PUT /admin/actions/rules/actions {"allowed":["actions"]} -> 422 OWNER/NAME
        PUT /admin/actions/rules/actions {"allow":[]} -> 422 unknown field
        PUT /admin/actions/rules/actions {"allowed":["acme/*"],"require_pinning":true} -> 200
        PUT /user/actions/rules/labels {"skip":["a,b"]} -> 422 one label
        PUT /user/actions/rules/labels {"fail":["MacOS-*"]} -> 200 macos-*
        GET /repos/alice/app/actions/rules -> 200 acme/*|"repo:alice/app"
        PUT /user/actions/rules/id-token {"use_immutable_subject":true} -> 200 macos-*"#;
    w.call(script).await;
    let page = format!("{PAGES}/rules");
    w.page(&page, "From the site|acme/*|From the owner|repo:alice@")
        .await;
    let refused = w.submit(&page, "/actions", "allowed=!a/b").await;
    assert_eq!(refused.status, 422);
    assert_has(&refused.text(), "blocked list|!a/b</textarea>");
    w.save(&page, "/actions", "blocked=\u{feff}a/b,\r\n\r\nc/*@v1")
        .await;
    w.save(&page, "/id-token", "use_immutable_subject=false")
        .await;
    let script = r#"GET /repos/alice/app/actions/rules -> 200 null,"blocked":["a/b","c/*@v1"]|"repo:alice/app""#;
    w.call(script).await;

    let run = w.run(&workflow("")).await;
    w.save("/-/admin/actions/rules", "/labels", "skip=linux")
        .await;
    assert_eq!(w.reload(&run).await.conclusion, Some(Conclusion::Skipped));
    assert_eq!(w.audited().await, "policy.edit");

    let limits = "/-/admin/actions/owners/alice";
    assert_eq!(
        w.submit(limits, "/limits", "max_storage_bytes=much")
            .await
            .status,
        422
    );
    let saved = w.save(limits, "/limits", "max_storage_bytes=2gib").await;
    assert_has(&saved, r#"of 2.0 GiB|value="2 GiB""#);
    w.call(r#"GET /user/actions/policy -> 200 :2147483648|"used_storage_bytes":0"#)
        .await;
}
