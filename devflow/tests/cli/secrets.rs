//! The encryption key through first start, backup, rotation, loss, invitations and an upgrade.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use jepsen::harness::{Process, free_address};
use platform_testkit::Request;

use crate::support::{Sandbox, http_address};

const ADMIN: &[(&str, &str)] = &[("DEVFLOW_ADMIN__NAME", "admin")];

fn start(sandbox: &Sandbox, program: &str, data: &str) -> Process {
    let line = format!("{program} --data @/{data} --http 127.0.0.1:0 --ssh 127.0.0.1:0");
    sandbox.start(&line, ADMIN, 2)
}

/// Returns the Ed25519 host key that a server presents.
pub(crate) fn host_key(server: &Process) -> String {
    let (_, port) = server.listener("ssh").unwrap().rsplit_once(':').unwrap();
    let mut scan = Command::new("ssh-keyscan");
    let output = scan
        .args(["-t", "ed25519", "-p", port, "127.0.0.1"])
        .output();
    let text = String::from_utf8(output.unwrap().stdout).unwrap();
    text.split_once(" ssh-ed25519 ")
        .unwrap()
        .1
        .trim()
        .to_owned()
}

/// Restarts a server and returns its host key.
fn restart(server: &mut Process) -> String {
    server.stop().unwrap();
    server.restart().unwrap();
    host_key(server)
}

fn secrets(sandbox: &Sandbox, command: &str, data: &str) -> String {
    sandbox.run(&format!("admin secrets {command} --data @/{data}"))
}

#[tokio::test]
async fn a_backup_and_a_restore_without_the_key_need_an_explicit_choice() {
    let sandbox = Sandbox::new();
    let key_file = |data: &str| sandbox.root().join(data).join("secrets.key");
    let mut server = start(&sandbox, "serve", "data");
    let original = host_key(&server);
    let status = secrets(&sandbox, "status", "data");
    assert!(
        status.contains("current") && !status.contains("not encrypted"),
        "{status}"
    );
    let error = sandbox.fail("admin backup @/backups --data @/data", &[]);
    assert!(error.contains("--passphrase-file"), "{error}");
    assert!(error.contains("the backup was taken, but"), "{error}");
    let output = sandbox.run("admin backup @/backups --data @/data --encryption-key omit");
    assert!(output.contains("does not contain the encryption key"));

    secrets(&sandbox, "new-key", "data");
    assert!(secrets(&sandbox, "rotate", "data").contains("older backups still need"));
    assert!(secrets(&sandbox, "status", "data").contains(": 0 secrets"));
    assert_eq!(restart(&mut server), original);
    let reset = sandbox.run("admin user reset-two-factor admin --data @/data");
    assert!(reset.contains("has no two-factor"));

    let error = sandbox.fail("admin restore @/backups --data @/restored", &[]);
    assert!(error.contains("lacks the encryption key"), "{error}");
    assert!(!sandbox.root().join("restored").exists());
    let output = sandbox.run("admin restore @/backups --data @/restored --without-key");
    assert!(output.contains("need the encryption key"), "{output}");
    let mut restored = start(&sandbox, "serve", "restored");
    assert_eq!(
        Request::get("/login")
            .send(http_address(&restored))
            .await
            .status,
        200
    );
    let temporary = host_key(&restored);
    assert!(temporary != original && !key_file("restored").exists());
    assert!(secrets(&sandbox, "status", "restored").contains("MISSING"));
    fs::copy(key_file("data"), key_file("restored")).unwrap();
    assert_eq!(restart(&mut restored), original);

    // The key is lost for good.
    fs::remove_file(key_file("restored")).unwrap();
    secrets(&sandbox, "new-key", "restored");
    let error = sandbox.fail("admin secrets rotate --data @/restored", &[]);
    assert!(error.contains("nothing was changed"), "{error}");
    secrets(&sandbox, "rotate --accept-loss", "restored");
    assert_eq!(restart(&mut restored), temporary);
    assert!(!secrets(&sandbox, "status", "restored").contains("MISSING"));
}

#[test]
fn a_configured_key_is_used_and_a_bad_one_is_named_without_being_printed() {
    let sandbox = Sandbox::new();
    let serve = "serve --data @/data --http 127.0.0.1:0 --ssh 127.0.0.1:0";
    for (variable, value, expected) in [
        ("DEVFLOW_SECRETS__KEY", "hunter2", "32 bytes in Base64"),
        (
            "DEVFLOW_SECRETS__KEY_FILE",
            "/nowhere/key",
            "does not exist",
        ),
    ] {
        let error = sandbox.fail(serve, &[(variable, value)]);
        assert!(
            error.contains(expected) && !error.contains("hunter2"),
            "{error}"
        );
    }
    let key = format!("{}=", "A".repeat(43));
    let variables = [("DEVFLOW_SECRETS__KEY", key.as_str())];
    let _server = sandbox.start(serve, &variables, 2);
    assert!(!sandbox.root().join("data/secrets.key").exists());
    let status = sandbox.output("admin secrets status --data @/data", &variables);
    assert!(
        String::from_utf8(status.stdout)
            .unwrap()
            .ends_with("current\n")
    );
}

#[test]
fn a_cluster_without_a_key_encrypts_its_host_keys_when_a_frontend_starts_with_one() {
    let sandbox = Sandbox::new();
    let key_file = |data: &str| sandbox.root().join(data).join("identity/secrets.key");
    let (listen, bulk) = (free_address().unwrap(), free_address().unwrap());
    sandbox.run(&format!(
        "cluster init --data @/node --listen {listen} --bulk {bulk}"
    ));
    // The first release made no key.
    fs::remove_file(key_file("node")).unwrap();
    let _node = sandbox.start("storage-node --data @/node", &[], 2);
    let join = |role: &str, data: &str, options: &str| {
        sandbox.run(&format!(
            "cluster invite {role} --data @/node --out @/invitation"
        ));
        sandbox.run(&format!(
            "cluster join --data @/{data} --invitation @/invitation{options}"
        ));
    };
    join("frontend", "old", "");
    let mut old = start(&sandbox, "frontend", "old");
    let original = host_key(&old);
    assert!(secrets(&sandbox, "status", "old").contains("no encryption key yet"));

    secrets(&sandbox, "new-key", "node");
    join("frontend", "old", " --renew");
    join("frontend", "new", "");
    let mut new = start(&sandbox, "frontend", "new");
    assert!(!secrets(&sandbox, "status", "old").contains("not encrypted"));
    assert_eq!(
        [restart(&mut new), restart(&mut old)],
        [original.as_str(); 2]
    );
    join(
        "node",
        "other",
        &format!(" --listen {listen} --bulk {bulk}"),
    );
    assert!(!key_file("other").exists());
}

#[test]
fn a_backup_with_the_key_restores_a_cluster_whose_frontends_have_another() {
    let sandbox = Sandbox::new();
    let original = host_key(&start(&sandbox, "serve", "data"));
    sandbox.run("admin backup @/backups --data @/data --encryption-key include");
    let backups = fs::metadata(sandbox.root().join("backups")).unwrap();
    assert_eq!(backups.permissions().mode() & 0o777, 0o700);

    let (listen, bulk) = (free_address().unwrap(), free_address().unwrap());
    sandbox.run(&format!(
        "cluster init --data @/node --listen {listen} --bulk {bulk}"
    ));
    let _node = sandbox.start("storage-node --data @/node", &[], 2);
    sandbox.run("cluster invite frontend --data @/node --out @/invitation");
    sandbox.run("cluster join --data @/frontend --invitation @/invitation");
    sandbox.run("admin restore @/backups --data @/node");
    assert_eq!(host_key(&start(&sandbox, "frontend", "frontend")), original);
}
