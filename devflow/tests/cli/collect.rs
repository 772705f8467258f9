//! Garbage collection returns the disk space of a deleted image, and spares uploads in progress.

use std::io::{BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use jepsen::harness::{ADMINISTRATOR, PASSWORD};
use platform_testkit::Request;
use serde_json::json;

use crate::support::{Sandbox, http_address, wait_for};

const MIB: u64 = 1 << 20;

fn size(directory: &Path) -> u64 {
    let entries = std::fs::read_dir(directory).unwrap().flatten();
    entries
        .flat_map(|entry| entry.metadata())
        .map(|file| file.len())
        .sum()
}

fn random_bytes(seed: &str, length: u64) -> Vec<u8> {
    let mut bytes = vec![0; length as usize];
    let mut hasher = blake3::Hasher::new();
    hasher
        .update(seed.as_bytes())
        .finalize_xof()
        .fill(&mut bytes);
    bytes
}

/// Sends the head of a request whose body follows later.
fn start_upload(address: SocketAddr, target: &str, length: usize) -> TcpStream {
    let credentials = BASE64_STANDARD.encode(format!("{ADMINISTRATOR}:{PASSWORD}"));
    let head = format!(
        "{target} HTTP/1.1\r\nHost: {address}\r\nAuthorization: Basic {credentials}\r\n\
         Content-Type: application/octet-stream\r\nContent-Length: {length}\r\n\r\n"
    );
    let mut connection = TcpStream::connect(address).unwrap();
    connection.write_all(head.as_bytes()).unwrap();
    connection
}

#[tokio::test]
async fn every_kind_of_upload_survives_a_collection_in_its_middle() {
    let sandbox = Sandbox::new();
    let serve = "serve --data @/data --http localhost:0 --ssh localhost:0";
    let server = sandbox.start(serve, &[], 2);
    let address = http_address(&server);
    let send = async |request: Request| {
        let response = request.basic(ADMINISTRATOR, PASSWORD).send(address).await;
        assert!(response.status < 300, "{}", response.text());
        response
    };
    let create = async |path: &str, body: serde_json::Value| {
        let request = Request::new("POST", path).body("application/json", body.to_string());
        send(request).await.json()
    };
    create(
        "/api/v1/user/repos",
        json!({"name": "app", "auto_init": true}),
    )
    .await;
    let releases = format!("/api/v1/repos/{ADMINISTRATOR}/app/releases");
    let release = create(&releases, json!({"tag_name": "v1"})).await;
    let asset = format!("POST {releases}/{}/assets?name=a.bin", release["id"]);

    let volumes = sandbox.root().join("data/volumes");
    for (target, download) in [
        (
            "POST /v2/~/image/blobs/uploads/?digest=sha256:@",
            "/v2/~/image/blobs/sha256:@",
        ),
        (
            "PUT /api/packages/~/generic/tool/1/a.bin",
            "/api/packages/~/generic/tool/1/a.bin",
        ),
        (
            "PUT /~/app.git/info/lfs/objects/@/12582912",
            "/~/app.git/info/lfs/objects/@",
        ),
        (&asset, "/~/app/releases/download/v1/a.bin"),
    ] {
        let bytes = random_bytes(target, 12 * MIB);
        let digest = chunking::BlobId::of(&bytes).to_string();
        let expand = |text: &str| text.replace('~', ADMINISTRATOR).replace('@', &digest);
        let before = size(&volumes);
        let mut connection = start_upload(address, &expand(target), bytes.len());
        let (first, rest) = bytes.split_at(11 * MIB as usize);
        connection.write_all(first).unwrap();
        wait_for(target, || (size(&volumes) > before + 3 * MIB).then_some(()));

        sandbox.run("cluster collect --data @/data --fast");

        connection.write_all(rest).unwrap();
        let mut status = String::new();
        BufReader::new(connection).read_line(&mut status).unwrap();
        assert!(status.starts_with("HTTP/1.1 20"), "{target}: {status}");
        assert!(
            send(Request::get(&expand(download))).await.body == bytes,
            "{target}"
        );
    }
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
        let layer = random_bytes(name, length);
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
