//! Upstreams in the shape of luarocks.org.

use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::VirtualSettings;

use super::{ALL, entries};

const MANIFEST: &str = r#"commands = {}
modules = {}
repository = {
   ["lua-web"] = {
      ["1.0-1"] = { { arch = "rockspec" }, { arch = "src" }, { arch = "a\"b" } },
      ["../2.0-1"] = { { arch = "src" } },
   },
   old = { ["0.1-1"] = { { arch = "all" } } },
   ["a\"] = os.exit() --"] = { ["1-1"] = { { arch = "src" } } },
   broken = 1,
}"#;

#[tokio::test(flavor = "multi_thread")]
async fn an_upstreams_manifests_are_served_without_malformed_entries() {
    let (h, upstream) = (Harness::start(ALL).await, StaticUpstream::start().await);
    let all = h
        .virtual_registry("luarocks", &upstream.url, VirtualSettings::default())
        .await;
    upstream.put("/manifest", MANIFEST);
    upstream.put("/manifest-5.4", MANIFEST.replace("old =", "_ ="));
    upstream.put("/lua-web-1.0-1.src.rock", "released");
    upstream.put("/dev/manifest", MANIFEST.replace("1.0-1", "scm-1"));
    upstream.put("/dev/lua-web-scm-1.rockspec", "head");
    upstream.put("/manifests/acme/manifest", MANIFEST);
    upstream.put("/manifests/acme/lua-web-1.0-1.src.rock", "acme's");

    let listed = [
        "lua-web 1.0-1 rockspec",
        "lua-web 1.0-1 src",
        "old 0.1-1 all",
    ];
    assert_eq!(entries(&h, &format!("{all}/manifest-5.1")).await, listed);
    assert_eq!(
        entries(&h, &format!("{all}/manifest-5.4")).await,
        listed[..2]
    );
    for (path, content) in [
        ("lua-web-1.0-1.src.rock", "released"),
        ("dev/lua-web-scm-1.rockspec", "head"),
        ("manifests/acme/lua-web-1.0-1.src.rock", "acme's"),
    ] {
        assert_eq!(
            expect(200, h.get(&format!("{all}/{path}")).await).text(),
            content
        );
    }
    for (body, cause) in [
        ("<repository = {}", "invalid at line 1"),
        ("repository = 1", "no repository"),
    ] {
        upstream.put("/manifest", body);
        let text = expect(502, h.get(&format!("{all}/manifest")).await).text();
        assert!(text.contains(cause), "{text}");
    }
}
