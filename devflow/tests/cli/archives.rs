//! A server converts similar archives by itself, and they survive a restart and both kinds of restore.

use std::io::Write;
use std::net::SocketAddr;
use std::time::Duration;

use flate2::Compression;
use flate2::write::GzEncoder;
use jepsen::harness::{ADMINISTRATOR, PASSWORD};
use platform_testkit::{Request, Response};
use serde_json::json;

use crate::support::{Sandbox, http_address};

/// Returns a gzipped tar file whose only difference from another build is the time of its files.
fn build(time: u64) -> Vec<u8> {
    let mut tar = tar::Builder::new(Vec::new());
    for file in 0..40 {
        let line = |number| format!("{}\n", blake3::hash(&[file, number]));
        let (data, mut header) = (
            String::from_iter((0..200).map(line)),
            tar::Header::new_gnu(),
        );
        header.set_mtime(time);
        header.set_size(data.len() as u64);
        (tar.append_data(&mut header, file.to_string(), data.as_bytes())).unwrap();
    }
    let mut gzip = GzEncoder::new(Vec::new(), Compression::best());
    gzip.write_all(&tar.into_inner().unwrap()).unwrap();
    gzip.finish().unwrap()
}

async fn send(address: SocketAddr, request: Request) -> Response {
    let response = request.basic(ADMINISTRATOR, PASSWORD).send(address).await;
    assert!(response.status < 300, "{}", response.text());
    response
}

async fn counter(address: SocketAddr, name: &str) -> u64 {
    let metrics = send(address, Request::get("/metrics")).await.text();
    let series = format!("devflow_blob_{name}_total ");
    let mut lines = metrics.lines();
    let value = lines.find_map(|it| it.strip_prefix(&series));
    value.unwrap().parse().unwrap()
}

/// Uploads a release asset, an LFS object and a layer, and returns the paths of their downloads.
async fn upload(address: SocketAddr, builds: &[Vec<u8>; 3]) -> [String; 3] {
    let create = async |path: &str, body: serde_json::Value| {
        let request = Request::new("POST", path).body("application/json", body.to_string());
        send(address, request).await.json()
    };
    let repository = json!({"name": "app", "auto_init": true});
    create("/api/v1/user/repos", repository).await;
    let releases = format!("/api/v1/repos/{ADMINISTRATOR}/app/releases");
    let release = create(&releases, json!({"tag_name": "v1"})).await;

    let [lfs, layer] = [1, 2].map(|at| (chunking::BlobId::of(&builds[at]), builds[at].len()));
    let objects = format!("/{ADMINISTRATOR}/app.git/info/lfs/objects/{}", lfs.0);
    let blobs = format!("/v2/{ADMINISTRATOR}/image/blobs");
    let uploads = [
        (
            "POST",
            format!("{releases}/{}/assets?name=a.tgz", release["id"]),
        ),
        ("PUT", format!("{objects}/{}", lfs.1)),
        (
            "POST",
            format!("{blobs}/uploads/?digest=sha256:{}", layer.0),
        ),
    ];
    let downloads = [
        format!("/{ADMINISTRATOR}/app/releases/download/v1/a.tgz"),
        objects,
        format!("{blobs}/sha256:{}", layer.0),
    ];
    for ((method, path), file) in uploads.iter().zip(builds) {
        let upload = Request::new(method, path).body("application/octet-stream", file.clone());
        send(address, upload).await;
    }
    downloads
}

#[tokio::test]
async fn converted_files_are_served_backed_up_and_restored() {
    let (sandbox, builds) = (Sandbox::new(), [1, 2, 3].map(build));
    let variables = [
        ("DEVFLOW_FRONTEND__BLOBS__KEEP_ORIGINAL", "0s"),
        ("DEVFLOW_FRONTEND__BLOBS__GRACE", "2s"),
        ("DEVFLOW_FRONTEND__BLOBS__COLLECT_SCHEDULE", "@every 1s"),
    ];
    let serve = |data: &str, variables| {
        let command = format!("serve --data @/{data} --http localhost:0 --ssh localhost:0");
        sandbox.start(&command, variables, 2)
    };
    let mut server = serve("data", &variables[..]);
    let address = http_address(&server);
    let downloads = upload(address, &builds).await;
    for attempt in 0.. {
        if counter(address, "converted").await == 3 && counter(address, "collected").await >= 3 {
            break;
        }
        assert!(attempt < 600, "the originals are still there");
        tokio::time::sleep(Duration::from_millis(200)).await;
    }

    sandbox.run("admin backup @/backups --data @/data --encryption-key include");
    server.stop().unwrap();
    sandbox.run("admin restore @/backups --data @/restored");
    let server = serve("restored", &[]);
    let address = http_address(&server);
    for (path, file) in downloads.iter().zip(&builds) {
        assert!(
            send(address, Request::get(path)).await.body == *file,
            "{path}"
        );
    }
    let total: usize = builds.iter().map(Vec::len).sum();
    assert!(counter(address, "restored_bytes").await >= total as u64);

    sandbox.run(&format!(
        "admin restore @/backups --data @/restored --repository {ADMINISTRATOR}/app --as {ADMINISTRATOR}/copy"
    ));
    for (path, file) in downloads.iter().zip(&builds).take(2) {
        let path = path.replace("/app", "/copy");
        assert!(
            send(address, Request::get(&path)).await.body == *file,
            "{path}"
        );
    }
}
