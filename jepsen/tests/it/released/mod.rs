//! Data that a release stored opens in today's binary.
//!
//! The tests here cover git and accounts in the archive of baeeba3, which `generate.sh` made and describes.
//! Nothing in the archive expires before 2126: `devflow serve` uses no certificates, and the deadlines of the tokens and
//! of the deleted repository are stored with them.

mod forge;
mod modules;

use std::fs;
use std::path::Path;
use std::process::Command;

use jepsen::harness::run;
use serde_json::{Value, json};
use tempfile::TempDir;

use self::forge::{Forge, PASSWORD};

/// The repositories that are not deleted, and whether each is private.
const REPOSITORIES: [(&str, bool); 5] = [
    ("owner/sha1-public", false),
    ("owner/sha1-private", true),
    ("owner/sha256-public", false),
    ("owner/sha256-private", true),
    ("forker/fork", false),
];

/// The response fields that come from stored data. The others are computed, and later releases may improve them.
const STORED_FIELDS: &str = "id login full_name email is_admin active created name owner user repository parent \
    description private fork empty archived default_branch object_format_name created_at scopes token_last_eight \
    expires_at key title fingerprint read_only deleted_at purged_after confirmed pusher signer certificate locks path \
    locked_at";

#[test]
fn a_released_data_directory_opens_whole_and_takes_writes() {
    let directory = unpack("baeeba3.tar.gz");
    let mut forge = Forge::start(directory.path(), "data");
    check_responses(&forge);
    check_repositories(&forge);
    check_credentials(&forge);

    // The released pack cache must not hide packs that are no longer readable from storage.
    forge.process.stop().unwrap();
    fs::remove_dir_all(directory.path().join("data/cache")).unwrap();
    forge.process.restart().unwrap();
    check_repositories(&forge);
    check_writes(&mut forge);
}

#[test]
fn a_released_backup_restores_whole_and_takes_writes() {
    let directory = unpack("baeeba3.tar.gz");
    let [backup, data] = ["backup", "restored"].map(|name| directory.path().join(name));
    let [backup, data] = [&backup, &data].map(|path| path.to_str().unwrap());
    run(None, &["admin", "verify", backup]).unwrap();
    run(None, &["admin", "restore", backup, "--data", data]).unwrap();
    let mut forge = Forge::start(directory.path(), "restored");
    check_responses(&forge);
    check_repositories(&forge);
    check_credentials(&forge);
    check_writes(&mut forge);

    // The writes have purged the first one.
    for (old, new) in [
        ("owner/sha1-public", "owner/sha1-public"),
        ("owner/sha256-private", "forker/sha256-private"),
    ] {
        run(
            None,
            &[
                "admin",
                "restore",
                backup,
                "--data",
                data,
                "--repository",
                old,
                "--as",
                new,
            ],
        )
        .unwrap();
        check_repository(&forge, new);
    }
}

fn unpack(archive: &str) -> TempDir {
    let directory = tempfile::tempdir().unwrap();
    let mut tar = Command::new("tar");
    tar.args(["-xf", &format!("tests/it/released/{archive}"), "-C"]);
    assert!(tar.arg(directory.path()).status().unwrap().success());
    directory
}

fn check_responses(forge: &Forge) {
    let expected: Value = serde_json::from_str(&forge.read("expected/responses.json")).unwrap();
    for (path, expected) in expected.as_object().unwrap() {
        let actual = forge.http("admin", PASSWORD).call("GET", path, None);
        assert_stored_fields(&actual.unwrap(), expected, path);
    }
}

fn assert_stored_fields(actual: &Value, expected: &Value, path: &str) {
    match expected {
        Value::Object(fields) => {
            for name in STORED_FIELDS.split(' ') {
                if let Some(field) = fields.get(name) {
                    assert_stored_fields(&actual[name], field, &format!("{path}.{name}"));
                }
            }
        }
        Value::Array(items) => {
            assert_eq!(actual.as_array().map(Vec::len), Some(items.len()), "{path}");
            for (index, item) in items.iter().enumerate() {
                assert_stored_fields(&actual[index], item, &format!("{path}[{index}]"));
            }
        }
        _ => assert_eq!(actual, expected, "{path}"),
    }
}

fn check_repositories(forge: &Forge) {
    for (repository, private) in REPOSITORIES {
        check_repository(forge, repository);
        let path = format!("/api/v1/repos/{repository}");
        let anonymous = forge.http("", "").anonymous().send("GET", &path, None);
        let status = if private { 404 } else { 200 };
        assert_eq!(anonymous.unwrap().status, status, "{repository}");
    }
}

/// Checks every ref, git object and LFS object.
fn check_repository(forge: &Forge, repository: &str) {
    let (owner, name) = repository.split_once('/').unwrap();
    let clone = forge.checkout(&forge.url(owner, PASSWORD, repository));
    let refs = clone.run(&["ls-remote", "origin"]).unwrap();
    assert_eq!(refs, forge.read(&format!("expected/{name}.refs")));
    let origin = if name == "fork" { "sha1-public" } else { name };
    assert_lines(clone.directory(), origin, "small.bin", 10);
    assert_lines(clone.directory(), origin, "large.bin", 8000);
    assert_lines(clone.directory(), origin, "text.txt", 100);
    if name == "fork" {
        assert_lines(clone.directory(), name, "fork.bin", 10);
    }
}

/// Compares a file with what `commit` in `generate.sh` wrote.
fn assert_lines(clone: &Path, repository: &str, file: &str, lines: u32) {
    let actual = fs::read_to_string(clone.join(file)).unwrap();
    let expected = (1..=lines).map(|line| format!("{repository} {file} {line}"));
    assert!(actual.lines().eq(expected), "{file} of {repository}");
}

fn check_credentials(forge: &Forge) {
    let status = |user: &str, secret: &str, method: &str| {
        let body = json!({"description": "Über sha1-private"});
        let body = (method == "PATCH").then_some(&body);
        let http = forge.http(user, secret);
        let response = http.send(method, "/api/v1/repos/owner/sha1-private", body);
        response.unwrap().status
    };
    let token = |name: &str| forge.read(&format!("client/{name}-token"));
    assert_eq!(status("owner", "not the password", "GET"), 401);
    assert_eq!(status("forker", PASSWORD, "GET"), 404);
    assert_eq!(status("disabled", PASSWORD, "GET"), 401);
    let (account, enable) = ("/api/v1/admin/users/disabled", json!({"active": true}));
    let admin = forge.http("admin", PASSWORD);
    admin.call("PATCH", account, Some(&enable)).unwrap();
    assert_eq!(status("disabled", PASSWORD, "GET"), 404);
    assert_eq!(status("owner", &token("expired"), "GET"), 401);
    assert_eq!(status("owner", &token("read"), "GET"), 200);
    assert_eq!(status("owner", &token("read"), "PATCH"), 403);
    assert_eq!(status("owner", &token("write"), "PATCH"), 200);

    for (key, name, may_read, may_write) in [
        ("user-key", "sha1-private", true, true),
        ("read-deploy-key", "sha1-private", true, false),
        ("read-deploy-key", "sha256-private", false, false),
        ("write-deploy-key", "sha256-private", true, true),
    ] {
        let may = |service| forge.ssh_allows(key, service, &format!("owner/{name}"));
        let allowed = (may("git-upload-pack"), may("git-receive-pack"));
        assert_eq!(allowed, (may_read, may_write), "{key} on {name}");
    }
}

/// Undeletes, deletes a fork's origin and pushes, then reads it all back after a crash.
fn check_writes(forge: &mut Forge) {
    let owner = forge.http("owner", PASSWORD);
    let deleted = owner.call("GET", "/api/v1/user/deleted/repos", None);
    let undelete = format!(
        "/api/v1/deleted/repos/{}/restore",
        deleted.unwrap()[0]["id"]
    );
    owner.call("POST", &undelete, Some(&json!({}))).unwrap();
    let origin = "/api/v1/repos/owner/sha1-public";
    let id = owner.call("GET", origin, None).unwrap()["id"].clone();
    owner.call("DELETE", origin, None).unwrap();
    let purge = format!("/api/v1/deleted/repos/{id}");
    owner.call("DELETE", &purge, None).unwrap();

    let token = forge.read("client/write-token");
    let pushes = [
        ("owner/sha1-private", "owner/sha1-private"),
        ("owner/sha256-private", "owner/sha256-private"),
        ("owner/sha1-private", "owner/new"),
    ];
    let heads = pushes.map(|(source, target)| {
        let clone = forge.checkout(&forge.url("owner", &token, source));
        let head = clone.commit("new.bin", target).unwrap();
        let url = forge.url("owner", &token, target);
        clone.run(&["push", "--quiet", &url, "main"]).unwrap();
        (target, head)
    });

    forge.process.kill().unwrap();
    forge.process.restart().unwrap();
    check_repository(forge, "owner/deleted");
    check_repository(forge, "forker/fork");
    for (repository, head) in heads {
        let clone = forge.checkout(&forge.url("owner", PASSWORD, repository));
        assert_eq!(clone.run(&["rev-parse", "HEAD"]).unwrap().trim(), head);
        let content = fs::read_to_string(clone.directory().join("new.bin"));
        assert_eq!(content.unwrap(), repository);
    }
}
