//! The `apk` client, which installs into `$HOME/root`.

use registry_protocol::Setup;
use registry_testkit::harness::client::Shell;
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};

use super::upstream::{new_key, signature};
use super::{BASE, INDEX, REMOTE, package, put};
use crate::registry_management::set_up::follow_pages;

/// Returns the instructions for the package `app`, as a script that starts with an empty system.
fn script(h: &Harness, base: &str, is_private: bool, titles: &[&str]) -> String {
    let setup = Setup {
        url: &h.url(base),
        label: "alice",
        is_private,
        package: None,
    };
    let mut steps = h.server.format("alpine").unwrap().instructions(&setup);
    steps.retain(|step| titles.iter().any(|it| step.title.starts_with(it)));
    let text = String::from_iter(steps.iter().map(|it| format!("{}\n", it.text)))
        .replace("/etc/", "$HOME/root/etc/")
        .replace("BRANCH/REPOSITORY", "v3.22/main")
        .replace("PACKAGE", "app");
    format!(
        "DEVFLOW_TOKEN={}\napk() {{ command apk --root $HOME/root --arch x86_64 \"$@\"; }}
        rm -rf root\nmkdir -p root/etc/apk/keys root/var/cache/apk\napk add --initdb
        cp mirror.rsa.pub root/etc/apk/keys\n{text}",
        h.token
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn apk_installs_from_private_virtual_and_remote_registries() {
    let Some(shell) = Shell::with(&["apk", "curl", "openssl"]) else {
        return;
    };
    let (h, upstream) = (
        Harness::start(crate::registry_systems::ALL).await,
        StaticUpstream::start().await,
    );
    let (key, all_steps) = (new_key(&shell).await, ["Trust", "Set up", "Install"]);
    shell.write("mirror.rsa.pub", &key);
    shell.write("app.apk", package("app", "1.0-r0", "depend = data>=2"));
    shell.run(&script(&h, BASE, true, &["Publish"])).await;
    shell
        .fails(&script(&h, BASE, true, &["Publish"]), "already exists")
        .await;
    for version in ["2.9-r0", "2.10-r0"] {
        let body = package("data", version, "arch = noarch");
        expect(201, h.send(put(BASE, "v3.22/main", body)).await);
    }
    shell.run(&script(&h, BASE, true, &all_steps)).await;
    assert_eq!(shell.read("root/data"), b"2.10-r0");
    shell
        .fails(&script(&h, BASE, true, &all_steps[1..]), "UNTRUSTED")
        .await;
    shell
        .fails(&script(&h, BASE, false, &all_steps[1..]), "no such package")
        .await;

    let library = package("library", "3-r0", "");
    upstream.put("/v3.22/main/x86_64/library-3-r0.apk", library.clone());
    shell.write("library.apk", library);
    shell
        .run("apk index --allow-untrusted --output unsigned library.apk")
        .await;
    let index = shell.read("unsigned");
    upstream.put(
        &format!("/{INDEX}"),
        [signature(&shell, &index).await, index].concat(),
    );
    let all = h
        .virtual_registry_with_key("alpine", &upstream.url, &key, <_>::default())
        .await;
    let body = package("app", "2.0-r0", "depend = library");
    expect(201, h.send(put(&all, "v3.22/main", body)).await);
    let through_remote = script(&h, REMOTE, false, &["Set up"]) + "apk add -U library";
    for script in [script(&h, &all, true, &all_steps), through_remote] {
        shell.run(&script).await;
        assert_eq!(shell.read("root/library"), b"3-r0");
    }

    // apk 2 orders commits and leading zeros differently.
    if shell.run("apk --version").await.starts_with("apk-tools 2") {
        return println!("SKIPPED: comparing the order of versions needs apk-tools 3");
    }
    let versions = super::protocol::VERSIONS;
    let compare = "test \"$(apk version --root $HOME/root -t $last $next)\" = '<'";
    shell
        .run(&format!(
            "last=0\nfor next in {versions}; do {compare}; last=$next; done"
        ))
        .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: starts apk in several new home directories"]
async fn apk_follows_the_pages_and_still_installs_public_packages() {
    Box::pin(follow_pages("alpine", &["apk"])).await;
}
