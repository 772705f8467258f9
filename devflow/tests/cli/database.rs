//! A forge on PostgreSQL: serving, moving the metadata, backups and clusters.
//!
//! Starting a server applies the migrations of every module in `src/modules.rs`.

use std::net::SocketAddr;
use std::time::Duration;

use jepsen::harness::{Process, free_address};
use platform_postgres::testing::{PASSWORD, TestServer};
use platform_testkit::Request;
use platform_testkit::git::{git, inventory, sample};

use crate::support::{Sandbox, http_address};

const LISTEN: &str = "--http 127.0.0.1:0 --ssh 127.0.0.1:0";
const ADMIN: &[(&str, &str)] = &[
    ("DEVFLOW_ADMIN__NAME", "admin"),
    ("DEVFLOW_ADMIN__PASSWORD", "correct-horse"),
];

fn start(sandbox: &Sandbox, line: &str) -> Process {
    sandbox.start(&format!("{line} {LISTEN}"), ADMIN, 2)
}

fn assert_refused(sandbox: &Sandbox, line: &str, expected: &str) {
    let is_server = line.starts_with("serve") || line.starts_with("frontend");
    let line = if is_server {
        format!("{line} {LISTEN}")
    } else {
        line.to_owned()
    };
    let error = sandbox.fail(&line, &[]);
    assert!(error.contains(expected), "{line}: {error}");
    assert!(!error.contains(PASSWORD), "{error}");
}

fn remote(address: SocketAddr, name: &str) -> String {
    format!("http://admin:correct-horse@{address}/admin/{name}.git")
}

/// Creates a private repository by pushing the sample.
async fn push(sandbox: &Sandbox, server: &Process, name: &str) {
    let remote = remote(http_address(server), name);
    git(
        &sandbox.root().join("work"),
        &["push", "-q", "--mirror", &remote],
    )
    .await;
}

/// Starts a server, and checks that it has the repositories with the sample's refs and objects.
async fn start_and_verify(sandbox: &Sandbox, line: &str, names: &[&str]) -> Process {
    let server = start(sandbox, line);
    let expected = inventory(&sandbox.root().join("work")).await;
    for name in names {
        let clone = tempfile::tempdir().unwrap();
        let remote = remote(http_address(&server), name);
        git(clone.path(), &["clone", "-q", "--mirror", &remote, "."]).await;
        assert_eq!(inventory(clone.path()).await, expected, "{line}: {name}");
    }
    server
}

#[tokio::test]
async fn a_forge_moves_to_postgres_and_back_and_restores_into_either_database() {
    let Some(postgres) = TestServer::shared() else {
        return;
    };
    let [first, second] = [(); 2].map(|()| postgres.url(&postgres.create_database("")));
    let sandbox = Sandbox::new();
    sample(&sandbox.root().join("work")).await;
    let on_sqlite = "serve --data @/data";
    let on_postgres = format!("{on_sqlite} --database {first}");
    let migrate = format!("admin migrate-database --data @/data --database {first} --to");

    let mut server = start(&sandbox, on_sqlite);
    push(&sandbox, &server, "one").await;
    assert_refused(&sandbox, &format!("{migrate} postgres"), "stop it first");
    server.stop().unwrap();
    assert_refused(&sandbox, &on_postgres, "migrate-database");
    let output = sandbox.run(&format!("{migrate} postgres"));
    assert!(
        output.contains("all are equal") && !output.contains(PASSWORD),
        "{output}"
    );
    assert_refused(&sandbox, on_sqlite, "keeps its metadata in postgres://");
    assert_refused(
        &sandbox,
        "admin backup @/backups --data @/data --encryption-key include",
        "--database",
    );
    assert_refused(&sandbox, "admin user list --data @/data", "--database");
    assert_refused(
        &sandbox,
        &format!("{on_sqlite} --database {second}"),
        "does not hold",
    );
    assert_refused(
        &sandbox,
        &format!("serve --data @/other --database {first}"),
        "another forge",
    );

    let mut server = start_and_verify(&sandbox, &on_postgres, &["one"]).await;
    push(&sandbox, &server, "two").await;
    sandbox.run("admin backup @/backups --data @/data --encryption-key include");
    server.stop().unwrap();
    assert!(
        !std::fs::read_to_string(server.log())
            .unwrap()
            .contains(PASSWORD)
    );
    let users = sandbox.output(
        "admin user list --data @/data",
        &[("DEVFLOW_DATABASE", &first)],
    );
    assert!(
        String::from_utf8_lossy(&users.stdout).contains("admin@localhost"),
        "{users:?}"
    );

    assert_refused(&sandbox, &format!("{migrate} sqlite"), "--replace");
    sandbox.run(&format!("{migrate} sqlite --replace"));
    assert_refused(&sandbox, &on_postgres, "in SQLite");
    start_and_verify(&sandbox, on_sqlite, &["one", "two"]).await;

    for target in [
        "@/restored".to_owned(),
        format!("@/joined --database {second}"),
    ] {
        sandbox.run(&format!("admin restore @/backups --data {target}"));
        start_and_verify(&sandbox, &format!("serve --data {target}"), &["one", "two"]).await;
    }
}

#[tokio::test]
async fn a_new_cluster_starts_on_postgres_and_its_frontend_stops_when_the_metadata_moves() {
    let Some(postgres) = TestServer::shared() else {
        return;
    };
    let (name, sandbox) = (postgres.create_database(""), Sandbox::new());
    let (file, config) = (sandbox.root().join("url"), sandbox.root().join("config"));
    std::fs::write(&file, format!("\u{feff}{}\r\n", postgres.url(&name))).unwrap();
    std::fs::write(config, format!("[database]\nurl_file = {file:?}\n")).unwrap();
    let (listen, bulk) = (free_address().unwrap(), free_address().unwrap());
    sandbox.run(&format!(
        "cluster init --data @/node --listen {listen} --bulk {bulk}"
    ));
    let _node = sandbox.start("storage-node --data @/node", &[], 2);
    sandbox.run("cluster invite frontend --data @/node --out @/invitation");
    sandbox.run("cluster join --data @/data --invitation @/invitation");

    let mut frontend = start(&sandbox, "frontend --data @/data --config @/config");
    let modules = "SELECT DISTINCT module FROM devflow._devflow_module_migrations";
    assert!(
        postgres
            .sql(&name, modules)
            .lines()
            .any(|module| module == "registry")
    );
    sandbox.run("admin user create bob --email bob@example.org --data @/node --config @/config");
    assert_eq!(
        postgres.sql(&name, "SELECT name FROM devflow.users ORDER BY name"),
        "admin\nbob"
    );
    assert_refused(&sandbox, "admin lost --data @/node", "--database");

    sandbox.run("admin migrate-database --to sqlite --data @/node --config @/config");
    for _ in 0..600 {
        if frontend.has_ended() {
            break;
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    let log = std::fs::read_to_string(frontend.log()).unwrap();
    assert!(log.contains("is being moved"), "{log}");
    let frontend = start(&sandbox, "frontend --data @/data");
    let request = Request::get("/api/v1/users/bob").basic("admin", "correct-horse");
    assert_eq!(request.send(http_address(&frontend)).await.status, 200);
}
