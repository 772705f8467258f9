//! Deleting an image returns its disk space.

use std::path::Path;
use std::time::Duration;

use jepsen::harness::{ADMINISTRATOR, PASSWORD};
use platform_testkit::Request;
use serde_json::json;

use crate::support::{Sandbox, http_address};

const MIB: u64 = 1 << 20;

fn size(directory: &Path) -> u64 {
    let entries = std::fs::read_dir(directory).unwrap().flatten();
    entries
        .flat_map(|entry| entry.metadata())
        .map(|file| file.len())
        .sum()
}

#[tokio::test]
async fn an_image_is_stored_once_and_leaves_the_volumes_when_deleted() {
    let sandbox = Sandbox::new();
    let variables = [
        ("DEVFLOW_FRONTEND__BLOBS__GRACE", "1s"),
        ("DEVFLOW_FRONTEND__BLOBS__COLLECT_SCHEDULE", "@every 1s"),
    ];
    let serve = "serve --data @/data --http localhost:0 --ssh localhost:0";
    let mut server = sandbox.start(serve, &variables, 2);
    let address = http_address(&server);
    let send = async |request: Request, status: u16| {
        let response = request.basic(ADMINISTRATOR, PASSWORD).send(address).await;
        assert_eq!(response.status, status, "{}", response.text());
        response
    };

    let mut layers = Vec::new();
    for (name, length) in [("kept", MIB), ("deleted", 24 * MIB)] {
        let mut layer = vec![0; length as usize];
        blake3::Hasher::new()
            .update(name.as_bytes())
            .finalize_xof()
            .fill(&mut layer);
        let digest = format!("sha256:{}", chunking::BlobId::of(&layer));
        let image = format!("/v2/{ADMINISTRATOR}/{name}");
        let upload = Request::new("POST", &format!("{image}/blobs/uploads/?digest={digest}"));
        send(upload.body("application/octet-stream", layer.clone()), 201).await;
        let media_type = "application/vnd.oci.image.manifest.v1+json";
        let blob =
            json!({"mediaType": "application/octet-stream", "digest": digest, "size": length});
        let manifest =
            json!({"schemaVersion": 2, "mediaType": media_type, "config": blob, "layers": []});
        let put = Request::new("PUT", &format!("{image}/manifests/v1"));
        send(put.body(media_type, manifest.to_string()), 201).await;
        layers.push((format!("{image}/blobs/{digest}"), layer));
    }
    send(Request::get(&layers[1].0), 200).await;
    let data = sandbox.root().join("data");
    let sizes = || ["volumes", "cache"].map(|name| size(&data.join(name)));
    let [stored, cached] = sizes();
    assert!(
        stored >= 24 * MIB && cached < MIB,
        "{stored} and {cached} bytes"
    );

    let packages = format!("/api/v1/packages/{ADMINISTRATOR}");
    send(
        Request::new("DELETE", &format!("{packages}/container/deleted")),
        204,
    )
    .await;
    let deleted = send(Request::get(&format!("{packages}/-/deleted")), 200).await;
    let purge = format!("{packages}/-/deleted/{}", deleted.json()[0]["id"]);
    send(Request::new("DELETE", &purge), 204).await;
    for attempt in 0.. {
        let output = sandbox.run("cluster collect --data @/data --fast");
        assert!(output.contains("all nodes: "), "{output}");
        if sizes().iter().all(|size| *size < 2 * MIB) {
            break;
        }
        assert!(attempt < 120, "still {:?} bytes: {output}", sizes());
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    assert!(send(Request::get(&layers[0].0), 200).await.body == layers[0].1);

    server.stop().unwrap();
    let error = sandbox.fail("cluster collect --data @/data", &[]);
    assert!(error.contains("start `devflow serve` first"), "{error}");
}
