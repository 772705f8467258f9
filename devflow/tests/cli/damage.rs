//! A single server with a flipped bit in each kind of content, handled as the manual says.

use std::fs;
use std::net::SocketAddr;
use std::time::Duration;

use chunking::BlobId;
use jepsen::harness::{ADMINISTRATOR as OWNER, PASSWORD, Process};
use platform_testkit::{Request, Response};
use serde_json::{Value, json};

use crate::support::{Sandbox, http_address};

/// Stored content, with its requests.
pub(crate) struct File {
    /// A part of its name in the reports.
    name: String,
    bytes: Vec<u8>,
    upload: (&'static str, String),
    download: String,
}

fn noise(seed: u8) -> Vec<u8> {
    let mut bytes = vec![0; 100_000];
    let mut hasher = blake3::Hasher::new();
    hasher.update(&[seed]).finalize_xof().fill(&mut bytes);
    bytes
}

async fn send(address: SocketAddr, request: Request) -> Response {
    request.basic(OWNER, PASSWORD).send(address).await
}

async fn post(address: SocketAddr, path: &str, kind: &str, body: Value) -> Value {
    let request = Request::new("POST", path).header("Accept", kind);
    let response = send(address, request.body(kind, body.to_string())).await;
    assert!(response.status < 300, "{path}: {}", response.text());
    response.json()
}

impl File {
    async fn upload(&self, address: SocketAddr) {
        let request = Request::new(self.upload.0, &self.upload.1);
        let request = request.body("application/octet-stream", self.bytes.clone());
        let response = send(address, request).await;
        assert!(response.status < 300, "{}: {}", self.name, response.text());
    }

    /// Returns whether it can be downloaded. Otherwise the error must say that it is lost.
    async fn is_intact(&self, address: SocketAddr) -> bool {
        let response = send(address, Request::get(&self.download)).await;
        if response.status == 200 {
            assert!(response.body == self.bytes, "{}", self.name);
            return true;
        }
        let text = response.text();
        assert!(
            response.status == 500 && text.contains("is lost"),
            "{}: {text}",
            self.name
        );
        false
    }
}

/// Stores a package, a release asset, an LFS object and a layer, and last a file in a commit.
pub(crate) async fn store(address: SocketAddr) -> [File; 5] {
    let (api, json) = (format!("/api/v1/repos/{OWNER}/app"), "application/json");
    let repository = json!({"name": "app", "auto_init": true});
    post(address, "/api/v1/user/repos", json, repository).await;
    let releases = format!("{api}/releases");
    let release = post(address, &releases, json, json!({"tag_name": "v1"})).await;
    let [lfs, layer] = [2, 3].map(|seed| BlobId::of(&noise(seed)));
    let package = format!("/api/packages/{OWNER}/generic/widget/1.0/widget.bin");
    let object = format!("/{OWNER}/app.git/info/lfs/objects/{lfs}");
    let blobs = format!("/v2/{OWNER}/image/blobs");
    let file = |seed, name, upload, download| File {
        name,
        bytes: noise(seed),
        upload,
        download,
    };
    let files = [
        file(
            0,
            format!("generic package {OWNER}/widget 1.0, file widget.bin"),
            ("PUT", package.clone()),
            package,
        ),
        file(
            1,
            format!("asset a.bin of release v1 of {OWNER}/app"),
            (
                "POST",
                format!("{releases}/{}/assets?name=a.bin", release["id"]),
            ),
            format!("/{OWNER}/app/releases/download/v1/a.bin"),
        ),
        file(
            2,
            format!("LFS object {lfs} of {OWNER}/app"),
            ("PUT", format!("{object}/100000")),
            object,
        ),
        file(
            3,
            format!("package {OWNER}/image, upload {layer}"),
            ("POST", format!("{blobs}/uploads/?digest=sha256:{layer}")),
            format!("{blobs}/sha256:{layer}"),
        ),
        file(
            4,
            format!("repository {OWNER}/app"),
            ("POST", format!("{api}/contents/data.bin")),
            format!("{api}/raw/data.bin"),
        ),
    ];
    for file in &files[..4] {
        file.upload(address).await;
    }
    let content = base64::Engine::encode(&base64::prelude::BASE64_STANDARD, &files[4].bytes);
    post(
        address,
        &files[4].upload.1,
        json,
        json!({"content": content}),
    )
    .await;
    files
}

fn serve(sandbox: &Sandbox, data: &str) -> (Process, SocketAddr) {
    let command = format!("serve --data @/{data} --http localhost:0 --ssh localhost:0");
    let server = sandbox.start(&command, &[], 2);
    let address = http_address(&server);
    (server, address)
}

/// Flips a bit in every stored copy of the files, and empties the cache.
pub(crate) fn damage(sandbox: &Sandbox, files: &[File]) {
    let (data, mut is_found) = (sandbox.root().join("data"), vec![false; files.len()]);
    for volume in fs::read_dir(data.join("volumes")).unwrap() {
        let path = volume.unwrap().path();
        let Ok(mut bytes) = fs::read(&path) else {
            continue;
        };
        for (file, is_found) in files.iter().zip(&mut is_found) {
            // One of two places may straddle a boundary of chunks or of compressed blocks.
            for piece in [&file.bytes[20_000..20_016], &file.bytes[70_000..70_016]] {
                while let Some(at) = bytes.windows(piece.len()).position(|it| it == piece) {
                    (bytes[at], *is_found) = (bytes[at] ^ 1, true);
                }
            }
        }
        fs::write(path, bytes).unwrap();
    }
    assert!(!is_found.contains(&false), "{is_found:?}");
    fs::remove_dir_all(data.join("cache")).unwrap();
}

/// Runs a command, and checks its status and that it names the files.
fn assert_names(sandbox: &Sandbox, command: &str, succeeds: bool, files: &[File]) {
    let output = sandbox.output(command, &[]);
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert_eq!(output.status.success(), succeeds, "{command}: {text}");
    for file in files {
        assert!(
            text.contains(&file.name),
            "{command}: {}: {text}",
            file.name
        );
    }
}

#[tokio::test]
async fn lost_content_is_named_stops_no_backup_and_is_repaired_from_one() {
    let sandbox = Sandbox::new();
    let (mut server, address) = serve(&sandbox, "data");
    let files = store(address).await;
    let backup = |to| format!("admin backup @/{to} --data @/data --encryption-key include");
    sandbox.run(&backup("before"));
    server.stop().unwrap();
    damage(&sandbox, &files);

    let (mut server, address) = serve(&sandbox, "data");
    assert_names(
        &sandbox,
        "cluster scrub --fast --data @/data",
        false,
        &files,
    );
    assert_names(&sandbox, "cluster verify --data @/data", false, &files);
    assert_names(&sandbox, "admin lost --data @/data", true, &files);
    assert!(
        sandbox
            .run("cluster status --data @/data")
            .contains("has lost chunks")
    );
    for file in &files {
        assert!(!file.is_intact(address).await, "{}", file.name);
    }
    assert_names(&sandbox, &backup("after"), false, &files);
    assert!(
        sandbox
            .run("admin backup list @/after")
            .contains("INCOMPLETE")
    );
    assert_names(
        &sandbox,
        "admin repair @/after --data @/data",
        false,
        &files,
    );
    assert_names(
        &sandbox,
        "admin repair @/before --data @/data",
        true,
        &files,
    );
    for file in &files {
        assert!(file.is_intact(address).await, "{}", file.name);
    }
    sandbox.run("cluster scrub --fast --data @/data");
    server.stop().unwrap();

    // The incomplete backup restores a site in the same state.
    assert!(
        sandbox
            .run("admin restore @/after --data @/restored")
            .contains("incomplete")
    );
    assert_names(&sandbox, "admin lost --data @/restored", true, &files);
    assert_names(
        &sandbox,
        "admin repair @/before --data @/restored",
        true,
        &files,
    );
    let (_server, address) = serve(&sandbox, "restored");
    for file in &files {
        assert!(file.is_intact(address).await, "{}", file.name);
    }
}

#[tokio::test]
async fn a_repository_that_was_repacked_after_its_backup_is_repaired_with_its_newer_commits() {
    let sandbox = Sandbox::new();
    let (mut server, address) = serve(&sandbox, "data");
    let files = store(address).await;
    let files = &files[4..];
    sandbox.run("admin backup @/backups --data @/data --encryption-key include");
    let (api, json) = (format!("/api/v1/repos/{OWNER}/app"), "application/json");
    let repack = Request::new("POST", &format!("{api}/maintenance"));
    send(address, repack.body(json, r#"{"extent":"full"}"#)).await;
    let is_repacked = async || {
        let metrics = send(address, Request::get("/metrics")).await;
        metrics.text().contains(r#"outcome="replaced"} 1"#)
    };
    let repacked = async {
        while !is_repacked().await {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(60), repacked)
        .await
        .unwrap();
    let newer = json!({"content": "bmV3ZXI="});
    post(address, &format!("{api}/contents/newer"), json, newer).await;
    server.stop().unwrap();
    damage(&sandbox, files);

    let (_server, address) = serve(&sandbox, "data");
    assert!(!files[0].is_intact(address).await);
    assert_names(
        &sandbox,
        "admin repair @/backups --data @/data",
        true,
        files,
    );
    assert!(files[0].is_intact(address).await);
    let newer = send(address, Request::get(&format!("{api}/raw/newer"))).await;
    assert_eq!(newer.text(), "newer");
}

#[tokio::test]
async fn clients_are_asked_for_lost_files_and_their_uploads_repair_them() {
    let sandbox = Sandbox::new();
    let (mut server, address) = serve(&sandbox, "data");
    let files = store(address).await;
    let files = &files[..4];
    server.stop().unwrap();
    damage(&sandbox, files);

    let (_server, address) = serve(&sandbox, "data");
    let are_wanted = async || {
        let object = json!({"oid": BlobId::of(&files[2].bytes).to_string(), "size": 100_000});
        let batch = json!({"operation": "upload", "objects": [object]});
        let path = format!("/{OWNER}/app.git/info/lfs/objects/batch");
        let batch = post(address, &path, "application/vnd.git-lfs+json", batch).await;
        let layer = send(address, Request::new("HEAD", &files[3].download)).await;
        [
            batch["objects"][0]["actions"].is_object(),
            layer.status == 404,
        ]
    };
    for file in files {
        assert!(!file.is_intact(address).await, "{}", file.name);
    }
    assert_eq!(are_wanted().await, [true; 2]);
    for file in files {
        file.upload(address).await;
        assert!(file.is_intact(address).await, "{}", file.name);
    }
    assert_eq!(are_wanted().await, [false; 2]);
    assert!(
        sandbox
            .run("admin lost --data @/data")
            .contains("nothing is lost")
    );
}
