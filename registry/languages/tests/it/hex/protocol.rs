//! Tarballs, indexes and the API.

use platform_testkit::Request;
use registry_testkit::harness::archive::{tar, tar_gz, tar_gz_bomb};
use registry_testkit::harness::client::Shell;
use registry_testkit::harness::{Harness, expect};
use serde_json::json;

use super::{BASE, config, get, pack, publish, tarball, texts, values};

const ERLANG: &str = "application/vnd.hex+erlang";

fn requiring(name: &str, requirement: &str) -> Vec<u8> {
    let fields = format!("[{{<<\"requirement\">>,<<\"{requirement}\">>}}]");
    tarball(
        "a",
        "1.0.0",
        &format!("{{<<\"requirements\">>,[{{<<\"{name}\">>,{fields}}}]}}."),
    )
}

#[tokio::test]
async fn bad_tarballs_are_refused() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let with_terms = |terms: &str| tarball("a", "1.0.0", terms);
    let with_contents = |contents: Vec<u8>| pack(config("a", "1.0.0", ""), &contents);
    let mut old = with_terms("");
    old[512] = b'2';
    for (body, status, cause) in [
        (b"text".to_vec(), 400, "not a valid Hex tarball"),
        (with_terms("")[..2600].to_vec(), 400, "shorter"),
        (tar(&[("VERSION", b"3")]), 400, "exactly the files"),
        (
            [&old[..1024], &with_terms("")[..]].concat(),
            400,
            "exactly the files",
        ),
        (old.clone(), 400, "VERSION must be 3"),
        (tarball("a-b", "1.0.0", ""), 400, "invalid package name"),
        (tarball("a", "1.0", ""), 400, "invalid version"),
        (with_terms("{<<\"a\">>,os:cmd(\"id\")}."), 400, "line 3"),
        (with_terms("{<<\"a\">>,<<\"open}."), 400, "line 3"),
        (with_terms(&"[".repeat(100_000)), 400, "32 levels"),
        (with_terms("[]."), 400, "{Key, Value}"),
        (with_terms(&" ".repeat(1 << 20)), 413, "metadata"),
        (
            with_terms("{<<\"requirements\">>,[[]]}."),
            400,
            "needs a name",
        ),
        (requiring("../b", "1.0.0"), 400, "invalid dependency"),
        (requiring("b", ">= 1.0"), 400, "invalid dependency"),
        (with_contents(tar(&[("a", b"")])), 400, "gzip"),
        (with_contents(tar_gz(&[("../a", b"")])), 400, "leaves"),
        (with_contents(tar_gz(&[("a -> /etc", b"")])), 400, "leaves"),
        (with_contents(tar_gz_bomb("a")), 413, "unpacked"),
    ] {
        h.assert_refused(publish(BASE, body), status, cause).await;
    }
    let request = Request::new("POST", &format!("{BASE}/api/packages/b/releases"));
    h.assert_refused(request.body("", with_terms("")), 400, "not of b")
        .await;
}

#[tokio::test]
async fn metadata_is_read_in_every_spelling_and_signed_with_the_owners_key() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let descriptions: [&[u8]; 5] = [
        "<<\"Café \\\"x\\\"\"/utf8>>".as_bytes(),
        b"<<67,97,102,195,169,\r\n  32,34,120,34>>",
        b"<<\"Caf\xe9\\s\\042x\\042\">>",
        "\"Café \\\"x\\\"\"".as_bytes(),
        "<<\"Caf\", 233, \" \\\"x\\\"\">>".as_bytes(),
    ];
    let rest = r#"{<<"extra">>, #{'a b' => [-1, {}, nil]}}.
        {<<"requirements">>, [
          [{<<"name">>,<<"b">>},{<<"requirement">>,<<"~> 1.0">>},{<<"repository">>,<<"alice">>}],
          {<<"c">>,[{<<"requirement">>,<<"1.0.0 or >= 2.0.0-rc.1">>},{<<"optional">>,true},
                    {<<"app">>,<<"see">>},{<<"repository">>,<<"hexpm">>}]}]}.
        {<<"description">>,"#;
    for (patch, description) in descriptions.into_iter().enumerate() {
        let start = config("a", &format!("1.0.{patch}"), rest);
        let config = [start.as_bytes(), description, b"}."].concat();
        let body = pack(config, &tar_gz(&[("./Readme.md", b"# Read me")]));
        expect(201, h.send(publish(BASE, body)).await);
    }
    let described = "registry_details WHERE details LIKE '%\"Café __x__\"%# Read me%'";
    assert_eq!(h.count(described).await, 5);
    assert_eq!(
        h.count("registry_dependencies WHERE kind = 'optional'")
            .await,
        5
    );
    let index = get(&h, BASE, "packages/a").await;
    assert_eq!(texts(&index, &[1, 3]), ["alice"]);
    assert_eq!(texts(&index, &[1, 1, 3, 1])[..2], ["b", "c"]);
    for (tag, only_of_c) in [(3, "1"), (4, "see"), (5, "hexpm")] {
        assert_eq!(texts(&index, &[1, 1, 3, tag]), [only_of_c; 5]);
    }

    if let Some(shell) = Shell::with(&["openssl"]) {
        shell.write("key", get(&h, BASE, "public_key").await);
        for path in ["names", "versions", "packages/a"] {
            let index = get(&h, BASE, path).await;
            shell.write("payload", values(&index, &[1]).concat());
            shell.write("signature", values(&index, &[2]).concat());
            shell
                .run("openssl dgst -sha512 -verify key -signature signature payload")
                .await;
        }
    }
    let keys = "module_secrets WHERE kind = 'registry_rsa_key' AND encrypted NOT LIKE 'MII%'";
    assert_eq!(h.count(keys).await, 1);
    let accounts = &h.server.registry.state.forge.accounts;
    accounts.delete(&h.alice, true).await.unwrap();
    assert_eq!(h.count("module_secrets").await, 0);
}

#[tokio::test]
async fn the_api_retires_documents_and_reverts_in_json_and_erlang_terms() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let request =
        |method, rest: &str| Request::new(method, &format!("{BASE}/api/packages/a/releases{rest}"));
    for version in ["1.0.0", "2.0.0+b"] {
        let created = h
            .send(request("POST", "").body("", tarball("a", version, "")))
            .await;
        assert_eq!(expect(201, created).json()["version"], version);
    }
    let again = publish(BASE, tarball("a", "2.0.0", "")).header("Accept", ERLANG);
    let refusal = expect(409, h.send(again).await);
    assert!(refusal.body.starts_with(b"\x83t\0\0\0\x02m"));

    let retire = || request("POST", "/2.0.0+b/retire");
    let terms = b"\x83t\0\0\0\x02m\0\0\0\x06reasonw\x07renamedd\0\x07messagem\0\0\0\x04a: b";
    for (request, reason, message) in [
        (retire().body(ERLANG, terms), "4", &["a: b"][..]),
        (retire().json(&json!({"reason": "other"})), "0", &[]),
    ] {
        expect(204, h.send(request).await);
        let index = get(&h, BASE, "packages/a").await;
        assert_eq!(texts(&index, &[1, 1, 4, 1]), [reason]);
        assert_eq!(texts(&index, &[1, 1, 4, 2]), message);
    }
    assert_eq!(values(&get(&h, BASE, "versions").await, &[1, 1, 3]), [[1]]);
    let docs = |rest, files: &[(&str, &[u8])]| request("POST", rest).body("", tar_gz(files));
    for (request, status, cause) in [
        (
            retire().json(&json!({"reason": "old"})),
            400,
            "one of other, invalid",
        ),
        (
            retire().body(ERLANG, &terms[..20]),
            400,
            "not an Erlang map",
        ),
        (
            retire().json(&json!({"reason": "other", "message": 1})),
            400,
            "must be a string",
        ),
        (docs("/3.0.0/docs", &[]), 404, "not published here"),
        (docs("/1.0.0/docs", &[("/a", b"")]), 400, "leaves"),
        (request("DELETE", "/1.0.0/docs"), 404, "no documentation"),
    ] {
        h.assert_refused(request, status, cause).await;
    }
    expect(
        403,
        h.forge.send(request("DELETE", "/1.0.0").by("bob")).await,
    );

    for page in [b"old", b"new"] {
        let files = [("index.html", &page[..])];
        expect(201, h.send(docs("/1.0.0/docs", &files)).await);
        assert_eq!(get(&h, BASE, "docs/a-1.0.0.tar.gz").await, tar_gz(&files));
    }
    for rest in ["/1.0.0/docs", "/2.0.0+b/retire", "/1.0.0"] {
        expect(204, h.send(request("DELETE", rest)).await);
        expect(404, h.get(&format!("{BASE}/docs/a-1.0.0.tar.gz")).await);
    }
    let versions = get(&h, BASE, "versions").await;
    assert_eq!(texts(&versions, &[1, 1, 2]), ["2.0.0+b"]);
    assert!(values(&versions, &[1, 1, 3]).is_empty());
    h.yank(("hex", "a"), "2.0.0+b", "").await;
    h.assert_refused(request("DELETE", "/2.0.0+b/retire"), 409, "yanked")
        .await;
    assert!(values(&get(&h, BASE, "names").await, &[1, 1]).is_empty());
}
