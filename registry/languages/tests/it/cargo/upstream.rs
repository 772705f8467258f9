//! Remotes of indexes in the shape of crates.io's.

use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::VirtualSettings;
use serde_json::json;
use sha2::{Digest, Sha256};

use super::lines;

#[tokio::test]
async fn lines_are_kept_and_malformed_ones_skipped() {
    let (h, upstream) = (
        Harness::start(crate::registry_languages::ALL).await,
        StaticUpstream::start().await,
    );
    let rules = VirtualSettings {
        minimum_age_hours: 1,
        ..VirtualSettings::default()
    };
    let all = h.virtual_registry("cargo", &upstream.url, rules).await;
    let path = format!("{all}/de/mo/demo");
    assert!(
        expect(502, h.get(&path).await)
            .text()
            .contains("not a sparse index")
    );

    let upstream_index = format!("sparse+{}/", upstream.url);
    let (cksum, pubtime) = ("ab".repeat(32), "2020-02-03T04:05:06Z");
    let modern = json!({
        "name": "Demo", "vers": "1.0.0", "cksum": cksum, "yanked": true, "pubtime": pubtime,
        "features": {}, "features2": {"a": ["dep:a"]}, "v": 3, "links": "z", "rust_version": "1.60",
        "deps": [{"name": "a", "package": "b", "req": "^1", "features": [], "optional": true,
                  "default_features": false, "target": null, "kind": "build", "artifact": ["bin"]}],
    });
    let line = |vers: &str, field: &str, value| {
        let mut line = json!({"name": "Demo", "vers": vers, "cksum": cksum, "pubtime": pubtime});
        line[field] = value;
        line.to_string()
    };
    let body = [
        modern.to_string(),
        line(
            "0.1.0",
            "deps",
            json!([{"name": "a", "req": "*", "kind": null, "registry": upstream_index}]),
        ),
        line("1.0.0", "yanked", json!(false)),
        line("2.0.0", "name", json!("other")),
        line("2.0.1", "cksum", json!("")),
        line(
            "2.0.2",
            "deps",
            json!([{"name": "a", "registry": "/api/packages/bob/cargo/"}]),
        ),
        line("2.0.3", "pubtime", json!("2999-01-01T00:00:00Z")),
        line("../2", "yanked", json!(false)),
        "{\"name\": ".to_owned(),
    ];
    upstream.put("/config.json", r#"{"dl": "https://static.example/crates"}"#);
    upstream.put("/de/mo/demo", body.join("\r\n"));
    let served = lines(&h.get(&path).await);
    assert_eq!(served[1..], [modern]);
    let old = json!([{"name": "a", "req": "*", "features": [], "optional": false,
                      "default_features": true, "target": null, "kind": null}]);
    assert_eq!(
        (&served[0]["deps"], &served[0]["yanked"]),
        (&old, &json!(false))
    );
    expect(
        404,
        h.get(&format!("{all}/api/v1/crates/demo/owners")).await,
    );
}

#[tokio::test]
async fn downloads_follow_the_template_and_are_verified() {
    let (h, upstream, files) = (
        Harness::start(crate::registry_languages::ALL).await,
        StaticUpstream::start().await,
        StaticUpstream::start().await,
    );
    let all = h
        .virtual_registry("cargo", &upstream.url, VirtualSettings::default())
        .await;
    for (number, template, path, status) in [
        (1, "/bad/{crate}", "/bad/Demo", 502),
        (2, "/crates/", "/crates/Demo/2.0.0/download", 200),
        (
            3,
            "/{prefix}/{crate}-{version}.crate",
            "/De/mo/Demo-3.0.0.crate",
            200,
        ),
        (4, "/{lowerprefix}/{sha256-checksum}", "/de/mo/HASH", 200),
    ] {
        let (version, cksum) = (
            format!("{number}.0.0"),
            hex::encode(Sha256::digest(template)),
        );
        let line = json!({"name": "Demo", "vers": version, "cksum": cksum});
        upstream.put("/de/mo/demo", line.to_string());
        upstream.put(
            "/config.json",
            json!({"dl": format!("{}{template}", files.url)}).to_string(),
        );
        let path = path.replace("HASH", &cksum);
        files.put(&path, if status == 200 { template } else { "other" });
        expect(
            status,
            h.get(&format!("{all}/api/v1/crates/demo/{version}/download"))
                .await,
        );
        assert_eq!(files.take_requests()[0].0, path);
    }
    upstream.remove("/config.json");
    upstream.remove("/de/mo/demo");
    expect(
        200,
        h.get(&format!("{all}/api/v1/crates/demo/4.0.0/download"))
            .await,
    );
}
