//! When a server waits before it serves, and when it refuses.

use std::fs;
use std::process::Command;

use jepsen::harness::{Process, free_address};
use platform_testkit::Request;
use storage_node_server::directory::DataDirectory;

use crate::secrets::host_key;
use crate::support::{Sandbox, wait_for};

fn serve(data: &str) -> String {
    format!("serve --data @/{data} --http 127.0.0.1:0 --ssh 127.0.0.1:0")
}

#[test]
fn an_unfinished_restore_is_not_served_and_resumes_with_a_closed_output() {
    let sandbox = Sandbox::new();
    let (root, server) = (sandbox.root(), sandbox.start(&serve("data"), &[], 2));
    fs::write(root.join("phrase"), "a long enough passphrase").unwrap();
    sandbox.run("admin backup @/backups --data @/data --passphrase-file @/phrase");

    // The last step fails: the key file cannot be written.
    drop(DataDirectory::open(&root.join("restored")).unwrap());
    let key_file = root.join("restored/secrets.key");
    std::os::unix::fs::symlink("missing/secrets.key", &key_file).unwrap();
    let restore = "admin restore @/backups --data @/restored --passphrase-file @/phrase";
    let error = sandbox.fail(restore, &[]);
    assert!(error.contains("secrets.key"), "{error}");
    fs::remove_file(key_file).unwrap();
    let assert_refused = || {
        let error = sandbox.fail(&serve("restored"), &[]);
        assert!(
            error.contains("restore into this forge is unfinished"),
            "{error}"
        );
    };
    assert_refused();
    // A cluster's frontends have only the mark in the storage.
    fs::remove_file(root.join("restored/restoring")).unwrap();
    assert_refused();

    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    let mut command = Command::new(env!("CARGO_BIN_EXE_devflow"));
    command
        .args(restore.replace('@', ".").split(' '))
        .current_dir(root);
    assert!(command.stdout(writer).status().unwrap().success());
    let restored = sandbox.start(&serve("restored"), &[], 2);
    assert_eq!(host_key(&restored), host_key(&server));
}

fn wait_for_retries(process: &mut Process) {
    let count = |process: &Process| {
        let log = fs::read_to_string(process.log()).unwrap();
        log.matches("waiting for the storage").count()
    };
    let before = count(process);
    wait_for("two retries", || {
        assert!(!process.has_ended());
        (count(process) >= before + 2).then_some(())
    });
}

#[tokio::test]
async fn a_first_start_waits_for_the_storage_and_can_be_stopped_meanwhile() {
    let sandbox = Sandbox::new();
    let [listen, bulk, http] = [(); 3].map(|()| free_address().unwrap());
    sandbox.run(&format!(
        "cluster init --data @/node --listen {listen} --bulk {bulk}"
    ));
    let mut node = sandbox.start("storage-node --data @/node", &[], 2);
    sandbox.run("cluster invite frontend --data @/node --out @/invitation");
    sandbox.run("cluster join --data @/front --invitation @/invitation");
    node.stop().unwrap();

    let line = format!("frontend --data @/front --http {http} --ssh 127.0.0.1:0");
    let timeouts = [
        ("DEVFLOW_STORAGE__DEADLINE", "2s"),
        ("DEVFLOW_STORAGE__PATIENCE", "1s"),
    ];
    let mut frontend = sandbox.start(&line, &timeouts, 0);
    wait_for_retries(&mut frontend);
    frontend.stop().unwrap();
    frontend.restart().unwrap();
    wait_for_retries(&mut frontend);
    node.restart().unwrap();
    // The address is already bound, so the request waits for the migrations.
    assert_eq!(Request::get("/login").send(http).await.status, 200);
}
