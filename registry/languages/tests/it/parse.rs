//! The bounded parsers that all types share.

use std::io::Cursor;

use registry_common::parse::{self, Files, Links};
use registry_protocol::Result;
use registry_testkit::harness::archive::{gzip, tar, tar_gz, tar_gz_bomb, zip, zip_bomb};
use serde_json::Value;

fn read_tar(bytes: &[u8], links: Links) -> Result<Files> {
    parse::read_tar(
        bytes,
        parse::unpack_limit(bytes.len() as u64),
        links,
        |path| path == "a/manifest",
    )
}

fn read_zip(bytes: &[u8]) -> Result<Files> {
    parse::read_zip(
        Cursor::new(bytes),
        parse::unpack_limit(bytes.len() as u64),
        |path| path == "a/manifest",
    )
}

#[track_caller]
fn assert_fails<T: std::fmt::Debug>(result: Result<T>, cause: &str) {
    let error = result.unwrap_err();
    assert!(
        error.status.is_client_error() && error.message.contains(cause),
        "{cause}: {error}"
    );
}

#[test]
fn only_wanted_files_are_read_under_their_normalised_paths() {
    let entries: &[(&str, &[u8])] = &[("a/other", b"other"), ("./a//manifest", b"text")];
    let expected = Files::from([("a/manifest".to_owned(), b"text".to_vec())]);
    for archive in [tar(entries), tar_gz(entries)] {
        assert_eq!(read_tar(&archive, Links::Refuse).unwrap(), expected);
    }
    assert_eq!(read_zip(&zip(entries)).unwrap(), expected);
}

#[test]
fn archives_that_leave_their_directory_are_refused() {
    for path in ["../up", "a/../../up", "/root", "a\\..\\..\\up", "C:\\root"] {
        assert_fails(
            read_tar(&tar_gz(&[(path, b"")]), Links::Inside),
            "leaves its directory",
        );
        assert_fails(read_zip(&zip(&[(path, b"")])), "leaves its directory");
    }
    for link in [
        "a/link -> /root",
        "a/link -> ../../up",
        "a/link -> b/../../..",
    ] {
        assert_fails(
            read_tar(&tar(&[(link, b"")]), Links::Inside),
            "leaves its directory",
        );
    }
    let inside: &[(&str, &[u8])] = &[("a/link -> ../b", b"")];
    assert_eq!(read_tar(&tar(inside), Links::Inside).unwrap(), Files::new());
    assert_fails(read_tar(&tar(inside), Links::Refuse), "is a link");
    assert_fails(read_zip(&zip(inside)), "is a link");
    let chain = tar(&[("a/link -> ..", b""), ("a/link/next -> ..", b"")]);
    assert_fails(read_tar(&chain, Links::Inside), "below the link");
}

#[test]
fn damaged_and_ambiguous_archives_and_bombs_are_refused() {
    assert_fails(
        read_tar(&tar_gz_bomb("a/zeros"), Links::Refuse),
        "larger than the limit",
    );
    assert_fails(read_zip(&zip_bomb("a/zeros")), "larger than the limit");
    let twice: &[(&str, &[u8])] = &[("a/manifest", b"one"), ("./a/manifest", b"two")];
    assert_fails(read_tar(&tar(twice), Links::Refuse), "two different files");
    assert_fails(read_zip(&zip(twice)), "two different files");
    assert_fails(
        read_tar(
            &gzip(&tar(&[("a/file", &[1; 4096])])[..2048]),
            Links::Refuse,
        ),
        "damaged",
    );
    assert_fails(read_zip(&zip(&[(&"a/".repeat(100), b"")])), "64 levels");
    assert_fails(read_zip(b"not an archive"), "not a valid zip");

    let mut long_name = tar::Builder::new(Vec::new());
    let mut header = tar::Header::new_gnu();
    header.set_size(0);
    long_name
        .append_data(&mut header, "n".repeat(3 << 20), &b""[..])
        .unwrap();
    assert_fails(
        read_tar(&long_name.into_inner().unwrap(), Links::Refuse),
        "header is too large",
    );
}

#[test]
fn manifest_bombs_are_refused() {
    let entities = r#"<!DOCTYPE a [<!ENTITY b "b"><!ENTITY c "&b;&b;">]><a>&c;</a>"#;
    assert_fails(parse::xml("the manifest", entities), "DTD");
    assert_fails(parse::xml("the manifest", &"<a>".repeat(100_000)), "nested");
    let level = |n: u32| format!("l{n}: &l{n} [{}]\n", format!("*l{}, ", n - 1).repeat(10));
    let aliases = format!("l0: &l0 [x]\n{}", String::from_iter((1..12).map(level)));
    assert_fails(
        parse::yaml::<Value>("the manifest", aliases.as_bytes()),
        "the manifest is invalid",
    );
    assert_fails(
        parse::yaml::<Value>("the manifest", "[".repeat(100_000).as_bytes()),
        "the manifest is invalid",
    );
    assert_fails(
        parse::json::<Value>("the manifest", "[".repeat(100_000).as_bytes()),
        "recursion",
    );
}

#[test]
fn manifests_are_read_in_any_common_encoding() {
    let text = "{\"author\": \"café société\"}\r\n";
    let utf16 = format!("\u{feff}{text}")
        .encode_utf16()
        .flat_map(u16::to_le_bytes)
        .collect();
    let latin1 = text.chars().map(|c| c as u8).collect();
    for bytes in [
        text.into(),
        format!("\u{feff}{text}").into_bytes(),
        utf16,
        latin1,
    ] {
        let bytes: Vec<u8> = bytes;
        assert_eq!(
            parse::json::<Value>("it", &bytes).unwrap()["author"],
            "café société"
        );
        assert_eq!(
            parse::yaml::<Value>("it", &bytes).unwrap()["author"],
            "café société"
        );
    }
}
