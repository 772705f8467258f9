//! `devflow admin user` on a running server, a stopped one and a cluster.

use std::fs;
use std::net::SocketAddr;
use std::process::Command;

use jepsen::harness::free_address;
use platform_testkit::Request;

use crate::support::{Sandbox, http_address};

const SERVE: &str = "serve --data @/data --http 127.0.0.1:0 --ssh 127.0.0.1:0";
const ADMIN: &[(&str, &str)] = &[("DEVFLOW_ADMIN__NAME", "admin")];

/// Runs `devflow admin user …` and returns the password that it generated.
fn generate(sandbox: &Sandbox, line: &str) -> String {
    let output = sandbox.run(&format!("admin user {line}"));
    let (_, password) = output.split_once("(shown only once): ").unwrap();
    password.trim().to_owned()
}

/// Returns the status of a request that only administrators may make.
async fn status(address: SocketAddr, name: &str, password: &str) -> u16 {
    let request = Request::get("/api/v1/admin/users").basic(name, password);
    request.send(address).await.status
}

/// Signs in as admin and returns the session cookie.
async fn sign_in(address: SocketAddr, password: &str) -> String {
    let cookie = |response: &platform_testkit::Response| {
        response
            .header("set-cookie")
            .unwrap()
            .split(';')
            .next()
            .unwrap()
            .to_owned()
    };
    let form = Request::get("/login").send(address).await;
    let text = form.text();
    let token = text
        .split("name=\"token\" value=\"")
        .nth(1)
        .unwrap()
        .split('"')
        .next()
        .unwrap();
    let body = format!("name=admin&password={password}&token={token}");
    let request = Request::new("POST", "/login").header("Cookie", &cookie(&form));
    cookie(
        &request
            .body("application/x-www-form-urlencoded", body)
            .send(address)
            .await,
    )
}

#[tokio::test]
async fn a_lost_password_is_reset_while_the_server_runs_or_is_stopped() {
    let sandbox = Sandbox::new();
    let server = sandbox.start(SERVE, ADMIN, 2);
    let address = http_address(&server);
    let first = generate(&sandbox, "set-password admin --data @/data");
    let session = sign_in(address, &first).await;
    let settings = || Request::get("/user/settings/account").header("Cookie", &session);
    assert_eq!(settings().send(address).await.status, 200);

    let file = sandbox.root().join("password");
    fs::write(&file, "\u{feff}battery staple\r\n").unwrap();
    let output =
        sandbox.run("admin user set-password ADMIN --data @/data --password-file @/password");
    assert!(!output.contains("battery"), "{output}");
    assert_eq!(status(address, "admin", &first).await, 401);
    assert_eq!(status(address, "admin", "battery staple").await, 200);
    assert_eq!(
        settings().send(address).await.header("location"),
        Some("/login?redirect_to=%2Fuser%2Fsettings%2Faccount")
    );
    drop(server);

    let second = generate(&sandbox, "set-password admin --data @/data");
    let created = Command::new(env!("CARGO_BIN_EXE_devflow"))
        .args(
            "admin user create bob --email bob@example.org --password-file - --data data"
                .split(' '),
        )
        .current_dir(sandbox.root())
        .stdin(fs::File::open(&file).unwrap())
        .output()
        .unwrap();
    assert!(created.status.success(), "{created:?}");
    let server = sandbox.start(SERVE, ADMIN, 2);
    assert_eq!(status(http_address(&server), "admin", &second).await, 200);
    assert_eq!(
        status(http_address(&server), "bob", "battery staple").await,
        403
    );
    assert_eq!(
        sandbox.run("admin user list --data @/data"),
        "NAME   ROLE           STATUS    EMAIL\n\
         admin  administrator  active    admin@localhost\n\
         bob    user           active    bob@example.org\n"
    );

    fs::write(sandbox.root().join("short"), "short\n").unwrap();
    fs::write(sandbox.root().join("lines"), "battery\nstaple\n").unwrap();
    for (line, expected) in [
        ("set-password nobody --data @/data", "does not exist"),
        (
            "set-password admin --data @/data --password-file @/short",
            "at least",
        ),
        (
            "set-password admin --data @/data --password-file @/lines",
            "more than one line",
        ),
        ("create BOB --email b --data @/data", "not valid"),
        ("list --data @/typo", "--data"),
    ] {
        let error = sandbox.fail(&format!("admin user {line}"), &[]);
        assert!(error.contains(expected), "{line}: {error}");
    }
    assert!(!sandbox.root().join("typo").exists());
}

#[tokio::test]
async fn a_node_directory_manages_the_accounts_of_its_cluster() {
    let sandbox = Sandbox::new();
    let (listen, bulk) = (free_address().unwrap(), free_address().unwrap());
    sandbox.run(&format!(
        "cluster init --data @/node --listen {listen} --bulk {bulk}"
    ));
    let _node = sandbox.start("storage-node --data @/node", &[], 2);
    sandbox.run("cluster invite frontend --data @/node --out @/invitation");
    sandbox.run("cluster join --data @/data --invitation @/invitation");
    let frontend = sandbox.start(&SERVE.replace("serve", "frontend"), ADMIN, 2);
    for (name, line) in [
        ("admin", "set-password admin --data @/node"),
        (
            "root",
            "create root --admin --email=root@example.org --data @/data",
        ),
    ] {
        let password = generate(&sandbox, line);
        assert_eq!(status(http_address(&frontend), name, &password).await, 200);
    }
}
