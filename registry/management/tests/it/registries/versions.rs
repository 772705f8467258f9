//! The cached and denied versions of a remote.

use platform_testkit::Browser;
use registry_upstream::{Fetch, Tracking, VersionRecord};

use super::start;

#[tokio::test]
async fn versions_are_listed_purged_and_denied() {
    let (mut script, upstreams) = start().await;
    script.run(r#"
        alice POST $all/alice {"name":"up","type":"pypi","kind":"remote","visibility":"public",$url} => 201 {"removed_versions":"keep"}
        alice PATCH $all/alice/up {"removed_versions":"list"} => 200 {"removed_versions":"list"}
        alice POST $all/alice {"name":"java","type":"maven","kind":"virtual"} => 201 {"merge":[]}
        alice POST $all/alice {"name":"all","type":"pypi","kind":"virtual"} => 201 {"merge":[]}
        alice PATCH $all/alice/all {"merge":["a b"]} => 422 invalid merge
    "#).await;
    let named = upstreams.find("alice", "up").await.unwrap().unwrap();
    let remote = upstreams.remotes(&named).await.unwrap().remove(0);
    for version in ["1", "2"] {
        let (fetch, key) = (
            Fetch::index(version),
            format!("{}/{version} ", remote.settings.url),
        );
        upstreams
            .cache_bytes(&remote.scope, &key, "", "12345".into())
            .await
            .unwrap();
        let tracking = Tracking::Index {
            listing: version.into(),
            file: "file".into(),
            document: "{}".into(),
        };
        let mut record = VersionRecord::new("my-lib", version);
        record.tracking = tracking;
        upstreams.record_file((&remote, &fetch), &record).await;
    }
    let file = upstreams
        .listed_files(&remote, "2", None)
        .await
        .unwrap()
        .remove(0);
    upstreams.mark_removed(&[file.id], true).await.unwrap();

    let (alice, page) = (
        Browser::sign_in(&script.forge, "alice").await,
        "/alice/-/registries/up/versions",
    );
    assert!(alice.page(page).await.contains("Removal noticed"));
    let page = format!("{page}?show=denied");
    for (version, status) in [(">=3", 422), ("3", 303)] {
        let fields = [("package", "other"), ("version", version)];
        assert_eq!(alice.submit(&page, &page, &fields).await.status, status);
    }
    script.run(r#"
        alice GET $all/alice/up/versions?q=MY => 200 [{"package":"my-lib","files":1,"bytes":5,"removed_upstream_at":null},{"version":"2"}]
        alice GET $all/alice/up/versions?removed=true => 200 [{"version":"2"}]
        alice GET $all/alice/all/versions => 422 use its remotes
        bob GET $all/alice/up/versions => 404
        bob DELETE $all/alice/up/versions?package=my-lib&version=1 => 404
        alice DELETE $all/alice/up/versions?package=My_Lib&version=1 => 204
        alice DELETE $all/alice/up/versions?package=my-lib&version=1 => 404 is not cached
        alice GET $all/alice/up => 200 {"cache_entries":1}
        $publishing POST $all/alice/up/denied {"package":"my-lib","version":"2"} => 403
        alice POST $all/alice/up/denied {"package":"a/b","version":"2"} => 422 invalid package
        alice POST $all/alice/up/denied {"package":"My_Lib","version":"2","reason":"malware"} => 204
        alice DELETE $all/alice/up/denied?package=other&version=3 => 204
        alice DELETE $all/alice/up/denied?package=other&version=3 => 404 is not denied
        alice GET $all/alice/up/denied => 200 [{"package":"my-lib","version":"2","reason":"malware"}]
        alice DELETE $all/alice/up => 204
    "#).await;
    assert!(
        upstreams
            .denied_versions(named.id)
            .await
            .unwrap()
            .is_empty()
    );
}
