//! An upstream that writes references and times as Artifactory does.

use platform_testkit::Request;
use registry_testkit::harness::checks::put;
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::VirtualSettings;
use serde_json::json;

use super::revisions;

const ZLIB: &str = "/v2/conans/zlib/1.3/_/_";

#[tokio::test(flavor = "multi_thread")]
#[expect(
    clippy::too_many_lines,
    reason = "each step builds on the cache of the last"
)]
async fn new_revisions_wait_for_the_minimum_age_and_downloaded_ones_stay() {
    let (h, upstream) = (
        Harness::start(crate::registry_systems::ALL).await,
        StaticUpstream::start().await,
    );
    let search = |results: &[&str]| {
        let modified = [("last-modified", "Wed, 01 Jan 2020 00:00:00 GMT")];
        upstream.put_with(
            "/v2/conans/search",
            &modified,
            json!({"results": results}).to_string(),
        );
    };
    let list = |revisions: &[(&str, &str)]| {
        let entries = revisions.iter().map(
            |(id, year)| json!({"revision": id, "time": format!("{year}-01-01T10:00:00.123+0000")}),
        );
        upstream.put(
            &format!("{ZLIB}/revisions"),
            json!({"revisions": Vec::from_iter(entries)}).to_string(),
        );
    };
    let manifest = |id: &str| format!("{ZLIB}/revisions/{id}/files/conanmanifest.txt");
    search(&["zlib/1.3@_/_", "zlib/..", "denied/1.0"]);
    list(&[("new", "2999"), ("used", "2021"), ("old", "2020")]);
    for id in ["new", "used"] {
        upstream.put(&manifest(id), id);
    }
    let rules = VirtualSettings {
        minimum_age_hours: 1,
        merge: vec!["zlib".to_owned()],
        deny: vec!["denied".to_owned()],
        ..VirtualSettings::default()
    };
    let all = h.virtual_registry("conan", &upstream.url, rules).await;
    let get = async |path: &str| h.get(&format!("{all}{path}")).await;
    assert_eq!(
        get("/v2/conans/search?q=*").await.json()["results"],
        json!(["zlib/1.3"])
    );
    let latest = json!({"revision": "used", "time": "2021-01-01T10:00:00.123Z"});
    assert_eq!(get(&format!("{ZLIB}/latest")).await.json(), latest);
    expect(403, get(&manifest("new")).await);
    assert_eq!(get(&manifest("used")).await.text(), "used");

    let binary = |id: &str| format!("{ZLIB}/revisions/used/packages/{id}/latest");
    expect(404, get(&binary("absent")).await);
    list(&[("old", "never")]);
    expect(502, get(&format!("{ZLIB}/latest")).await);
    list(&[("old", "2020")]);
    upstream.remove(&manifest("used"));
    assert_eq!(
        revisions(&h, &format!("{all}{ZLIB}")).await,
        ["old", "used"]
    );
    search(&[]);
    upstream.remove(&format!("{ZLIB}/revisions"));
    assert_eq!(get(&manifest("used")).await.text(), "used");
    upstream.set_down(true);
    expect(404, get(&binary("absent")).await);
    expect(502, get(&binary("unknown")).await);

    let upstreams = &h.server.upstreams;
    let remote = upstreams.find("alice", "remote").await.unwrap().unwrap();
    let denied = upstreams.deny_version(&remote, ("zlib", "1.3#used"), "");
    denied.await.unwrap();
    expect(403, get(&manifest("used")).await);

    // A local revision takes the whole version, also for those who may not read it.
    expect(
        201,
        h.send(put(&format!("{all}{}", manifest("own")), "1\n"))
            .await,
    );
    assert_eq!(revisions(&h, &format!("{all}{ZLIB}")).await, ["own"]);
    expect(
        404,
        h.forge
            .send(Request::get(&format!("{all}{ZLIB}/latest")).by("bob"))
            .await,
    );
}
