//! Deleting, restoring and purging.

use std::time::Duration;

use registry_core::{NewTag, NewVersion};
use serde_json::{Value, json};

use crate::registry_core::harness::{DAY, Harness, column, version};

#[tokio::test]
async fn a_version_is_restorable_until_its_window_ends() {
    let h = Harness::start().await;
    h.publish("lib", "1").await;
    h.send(
        "alice",
        "PUT generic/lib/1/state",
        json!({"state": "yanked"}),
        204,
    )
    .await;
    h.call("DELETE generic/lib/1", 204).await;
    h.call("GET generic/lib/1", 404).await;
    h.try_publish("lib", &version("1")).await.unwrap_err();
    assert_eq!(
        column(&h.call("GET generic/lib/-/deleted", 200).await, "state"),
        json!(["deleted"])
    );
    h.pass(2 * DAY).await;
    h.call("POST generic/lib/-/deleted/1/restore", 204).await;
    h.pass(2 * DAY).await;
    assert_eq!(
        h.call("GET generic/lib/1", 200).await.json()["state"],
        "yanked"
    );

    h.call("DELETE generic/lib/1", 204).await;
    h.pass(3 * DAY).await;
    h.call("POST generic/lib/-/deleted/1/restore", 404).await;
    h.pass(DAY).await;
    assert_eq!(h.count("blobs").await, 0);
    h.publish("lib", "1").await;
}

#[tokio::test]
async fn a_shared_part_stays_until_every_version_that_needs_it_is_purged() {
    let h = Harness::start().await;
    h.publish("lib", "part").await;
    for name in ["1", "2"] {
        let new = NewVersion {
            parts: vec!["part".to_owned()],
            ..version(name)
        };
        h.try_publish("lib", &new).await.unwrap();
    }
    h.call("DELETE generic/lib/part", 409).await;
    h.call("DELETE generic/lib/1", 204).await;
    h.call("GET generic/lib/part", 200).await;
    h.call("DELETE generic/lib/2", 204).await;
    h.call("GET generic/lib/part", 404).await;
    h.call("DELETE generic/lib/-/deleted/2", 204).await;
    h.pass(Duration::ZERO).await;
    assert_eq!(h.count("registry_versions").await, 2);
    h.call("POST generic/lib/-/deleted/1/restore", 204).await;
    h.pass(9 * DAY).await;
    h.call("GET generic/lib/part", 200).await;
}

#[tokio::test]
async fn a_deleted_package_frees_its_name_and_can_be_restored() {
    let h = Harness::start().await;
    h.publish("lib", "old").await;
    h.send(
        "alice",
        "PATCH generic/lib/-/settings",
        json!({"visibility": "public"}),
        200,
    )
    .await;
    h.call("DELETE generic/lib", 204).await;
    assert_eq!(h.call("GET /packages/alice", 200).await.json(), json!([]));
    let id = h.call("GET -/deleted", 200).await.json()[0]["id"].clone();
    h.send(
        "bob",
        &format!("POST /packages/bob/-/deleted/{id}/restore"),
        Value::Null,
        404,
    )
    .await;

    h.publish("lib", "new").await;
    h.send("", "GET generic/lib", Value::Null, 404).await;
    h.call(&format!("POST -/deleted/{id}/restore"), 409).await;
    h.call("DELETE generic/lib", 204).await;
    h.call(&format!("POST -/deleted/{id}/restore"), 204).await;
    h.pass(9 * DAY).await;
    assert_eq!(
        column(
            &h.send("", "GET generic/lib", Value::Null, 200).await,
            "version"
        ),
        json!(["old"])
    );
    assert_eq!(h.count("registry_packages").await, 1);
}

#[tokio::test]
async fn a_package_larger_than_one_batch_is_purged_on_request() {
    let h = Harness::start().await;
    for number in 0..40 {
        let tags = vec![NewTag {
            name: format!("v{number}"),
            subject: None,
        }];
        h.try_publish(
            "lib",
            &NewVersion {
                tags,
                ..version(&number.to_string())
            },
        )
        .await
        .unwrap();
    }
    h.send(
        "alice",
        "PATCH generic/lib/-/settings",
        json!({"immutable_tags": ["v1"]}),
        200,
    )
    .await;
    h.call("DELETE generic/lib/v1", 409).await;
    h.call("DELETE generic/lib", 409).await;
    h.send(
        "alice",
        "PATCH generic/lib/-/settings",
        json!({"immutable_tags": []}),
        200,
    )
    .await;
    h.call("DELETE generic/lib", 204).await;
    let id = h.call("GET -/deleted", 200).await.json()[0]["id"].clone();
    h.call(&format!("DELETE -/deleted/{id}"), 204).await;
    h.call(&format!("POST -/deleted/{id}/restore"), 404).await;
    h.pass(Duration::ZERO).await;
    h.pass(DAY).await;
    for table in [
        "registry_packages",
        "registry_versions",
        "registry_edges",
        "registry_blobs",
        "blobs",
    ] {
        assert_eq!(h.count(table).await, 0, "{table}");
    }
}
