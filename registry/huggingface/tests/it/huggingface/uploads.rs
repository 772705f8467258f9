//! Uploads with LFS and Xet.

use platform_testkit::Request;
use registry_testkit::harness::{Harness, expect};
use serde_json::{Value, json};

use super::{
    API, BASE, commit, download, file, lfs_file, lfs_path, path_of, post, put, resolve, sha256,
    start, upload,
};

#[tokio::test(flavor = "multi_thread")]
async fn lfs_content_is_verified_and_uploaded_once() {
    let (h, content) = (start().await, b"0123456789".repeat(300_000));
    let path = lfs_path(&h, &content).await.unwrap();
    for (body, status) in [
        (vec![0; content.len()], 400),
        (content[1..].to_vec(), 400),
        (content.repeat(2), 413),
    ] {
        expect(status, h.forge.send(put(&path, &body)).await);
    }
    assert!(lfs_path(&h, &content).await.is_some());
    expect(200, h.forge.send(put(&path, &content)).await);
    assert_eq!(lfs_path(&h, &content).await, None);

    commit(&h, "main", &[lfs_file("model.safetensors", &content)]).await;
    let response = expect(
        200,
        h.get(&resolve(BASE, "main", "model.safetensors")).await,
    );
    assert_eq!(
        response.header("x-linked-etag").unwrap(),
        format!("\"{}\"", sha256(&content))
    );
    assert!(response.body == content);

    let huge =
        json!({"operation": "upload", "objects": [{"oid": sha256(b""), "size": 1_u64 << 40}]});
    let request = post(
        &format!("{BASE}/alice/demo.git/info/lfs/objects/batch"),
        &huge,
    );
    h.assert_refused(request, 413, "larger than the limit")
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lost_file_is_repaired_by_uploading_it_again() {
    let mut h = start().await;
    let files: [(_, &[u8]); 2] = [("model.bin", b"\0weights"), ("vocab.txt", b"some words")];
    let lines = [
        lfs_file(files[0].0, files[0].1),
        file(files[1].0, files[1].1),
    ];
    upload(&h, files[0].1).await;
    let first = commit(&h, "main", &lines).await;
    for (_, content) in files {
        h.forge.lose(content);
    }
    h.forge.restart("empty").await;
    // The client skips a file for which the server names its id.
    let is_skipped = async |path: &str| {
        let body = json!({"files": [{"path": path, "size": 1}]});
        let planned = h.send(post(&format!("{API}/preupload/main"), &body)).await;
        expect(200, planned).json()["files"][0]["oid"].is_string()
    };
    for (path, _) in files {
        let lost = expect(500, h.get(&resolve(BASE, "main", path)).await);
        assert!(lost.text().contains("is lost"), "{}", lost.text());
        assert!(!is_skipped(path).await, "{path}");
    }
    upload(&h, files[0].1).await;
    commit(&h, "main", &lines).await;
    for (path, content) in files {
        assert_eq!(download(&h, &first, path).await, content);
        assert!(is_skipped(path).await, "{path}");
    }
    assert_eq!(lfs_path(&h, files[0].1).await, None);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_server_chooses_lfs_and_applies_gitignore() {
    let h = start().await;
    let ignore = "\u{feff}*.log\r\n!keep.log\r\n# note\r\ncache/\r\n";
    commit(
        &h,
        "main",
        &[file(".gitignore", ignore), file("old.log", "hello\n")],
    )
    .await;
    let cases = [
        ("a.txt", 1 << 20, "YQ==", "regular", false),
        ("big.txt", (1 << 20) + 1, "YQ==", "lfs", false),
        ("cache", 1, "AA==", "lfs", false),
        ("x/cache/a", 1, "", "regular", true),
        ("x/a.log", 1, "", "regular", true),
        ("keep.log", 1, "", "regular", false),
        ("old.log", 1, "", "regular", false),
    ];
    let files =
        cases.map(|(path, size, sample, ..)| json!({"path": path, "size": size, "sample": sample}));
    let plan = async |body: Value| {
        expect(
            200,
            h.send(post(&format!("{API}/preupload/main"), &body)).await,
        )
        .json()
    };
    let planned = plan(json!({"files": files})).await;
    for (file, (path, .., mode, is_ignored)) in
        planned["files"].as_array().unwrap().iter().zip(cases)
    {
        assert_eq!(
            (&file["uploadMode"], &file["shouldIgnore"]),
            (&json!(mode), &json!(is_ignored)),
            "{path}"
        );
    }
    assert_eq!(
        planned["files"][6]["oid"],
        "ce013625030ba8dba906f756967f9e9ca394464a"
    );
    assert_eq!(
        plan(json!({"files": files, "gitIgnore": "/a.*"})).await["files"][0]["shouldIgnore"],
        true
    );
}

fn chunk(scheme: u8, size: u32, data: &[u8]) -> Vec<u8> {
    let (packed, size) = ((data.len() as u32).to_le_bytes(), size.to_le_bytes());
    [&[0], &packed[..3], &[scheme], &size[..3], data].concat()
}

/// Returns an LZ4 frame of one block.
fn frame(block: &[u8]) -> Vec<u8> {
    [
        b"\x04\x22\x4d\x18\x60\x40\x82",
        &(block.len() as u32).to_le_bytes()[..],
        block,
        &[0; 4],
    ]
    .concat()
}

fn record(hash: &[u8], numbers: [u32; 4]) -> Vec<u8> {
    [hash, &numbers.map(u32::to_le_bytes).concat()].concat()
}

/// Returns a shard of one file, made of chunks of the xorb whose hash is all `0x11`.
fn shard(content: &[u8], terms: &[(u32, u32)]) -> Vec<u8> {
    let mut shard = record(&[&b"HFRepoMetaData"[..], &[0; 18]].concat(), [2, 0, 0, 0]);
    shard.extend(record(&[0x22; 32], [1 << 30, terms.len() as u32, 0, 0]));
    shard.extend(
        terms
            .iter()
            .flat_map(|(start, end)| record(&[0x11; 32], [0, 0, *start, *end])),
    );
    let mut hash = hex::decode(sha256(content)).unwrap();
    hash.chunks_mut(8).for_each(<[u8]>::reverse);
    [shard, record(&hash, [0; 4]), record(&[0xff; 32], [0; 4])].concat()
}

/// Returns the requests that send a xorb and a shard.
async fn xet(h: &Harness) -> (impl Fn(Vec<u8>) -> Request, impl Fn(Vec<u8>) -> Request) {
    let token = expect(200, h.get(&format!("{API}/xet-write-token/main")).await).json();
    let sender = |route: &str| {
        let path = format!("{}/v1/{route}", path_of(&token["casUrl"]));
        let bearer = format!("Bearer {}", token["accessToken"].as_str().unwrap());
        move |body: Vec<u8>| {
            let request = Request::new("POST", &path).header("Authorization", &bearer);
            request.body("application/octet-stream", body)
        }
    };
    (
        sender(&format!("xorbs/default/{}", "11".repeat(32))),
        sender("shards"),
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn xet_files_are_joined_from_chunks_and_verified() {
    let h = start().await;
    let (send_xorb, send_shard) = xet(&h).await;
    let refused = async |request, cause: &str| {
        let text = expect(400, h.forge.send(request).await).text();
        assert!(text.contains(cause), "{text}");
    };
    // Two literals, a copy of seven bytes from two back, and one literal.
    let repeated = frame(b"\x23ab\x02\x00\x10c");
    let xorb = [
        chunk(0, 3, b"raw"),
        chunk(1, 10, &repeated),
        chunk(2, 6, &frame(b"\x60041523")),
    ]
    .concat();
    let (content, terms) = (b"012345rawababababac012345", [(2, 3), (0, 3)]);
    refused(send_shard(shard(content, &terms)), "has not been uploaded").await;
    for (body, cause) in [
        (xorb[..xorb.len() - 1].to_vec(), "cut short"),
        (chunk(0, 1 << 20, b"raw"), "invalid chunk header"),
        (chunk(7, 3, b"raw"), "unknown compression"),
        (chunk(1, 9, &repeated), "damaged chunk"),
        (
            chunk(1, 10, &frame(b"\x23ab\x03\x00\x10c")),
            "damaged chunk",
        ),
        (chunk(0, 1, b"x").repeat(8193), "at most 8192 chunks"),
    ] {
        refused(send_xorb(body), cause).await;
    }
    expect(200, h.forge.send(send_xorb(xorb)).await);
    assert_eq!(h.count("registry_cache WHERE owner_id <> 0").await, 2);
    refused(
        send_shard(shard(content, &[(0, 4)])),
        "chunks that their xorb lacks",
    )
    .await;
    refused(
        send_shard(shard(content, &terms)[..100].to_vec()),
        "cut short",
    )
    .await;
    expect(
        400,
        h.forge
            .send(send_shard(shard(b"other content", &terms)))
            .await,
    );
    assert!(lfs_path(&h, b"other content").await.is_some());

    let other = h.forge.add_frontend("second").await;
    expect(
        200,
        send_shard(shard(content, &terms)).send(other.http).await,
    );
    commit(&h, "main", &[lfs_file("model.bin", content)]).await;
    assert_eq!(download(&h, "main", "model.bin").await, content);
    assert_eq!(
        h.count("registry_cache WHERE owner_id <> 0").await,
        0,
        "the quota counts it once"
    );
}
