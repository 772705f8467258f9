//! The `luarocks` client.

use registry_protocol::{Release, Setup};
use registry_testkit::harness::Harness;
use registry_testkit::harness::archive::tar_gz;
use registry_testkit::harness::client::Shell;
use registry_testkit::harness::upstream::StaticUpstream;
use registry_upstream::VirtualSettings;

use super::{ALL, BASE, rockspec};
use crate::registry_management::set_up::follow_pages;

/// Prints the value of the installed module `app`.
const RUN: &str =
    r#"eval "$(luarocks path)"; "$(luarocks config variables.LUA)" -e 'print((require "app"))'"#;

fn start_shell(h: &Harness) -> Option<Shell> {
    let mut shell = Shell::with(&["luarocks", "curl", "zip", "unzip"])?;
    // An empty server replaces luarocks.org. An empty list of servers would not.
    shell.write(
        "empty/manifest",
        "commands = {} modules = {} repository = {}",
    );
    let servers = format!("rocks_servers = {{{:?}}}", shell.path("empty"));
    shell.write("config.lua", servers);
    let config = shell.path("config.lua").display().to_string();
    shell.set("LUAROCKS_CONFIG", &config);
    shell.set("USER", "alice");
    shell.set("DEVFLOW_TOKEN", &h.token);
    Some(shell)
}

fn step(h: &Harness, base: &str, title: &str, (name, version): (&str, &str)) -> String {
    let release = Release {
        version: version.to_owned(),
        ..Release::default()
    };
    let setup = Setup {
        url: &h.url(base),
        label: "alice",
        is_private: true,
        package: Some((name, &release)),
    };
    let steps = h.server.format("luarocks").unwrap().instructions(&setup);
    steps.into_iter().find(|it| it.title == title).unwrap().text
}

/// Writes the rockspec and the source archive of a module that returns `value`.
fn write_project(shell: &Shell, (name, version): (&str, &str), value: &str, dependencies: &str) {
    let (archive, code) = (format!("sources/{name}.tar.gz"), format!("return {value}"));
    shell.write(
        &archive,
        tar_gz(&[(&format!("{name}/init.lua"), code.as_bytes())]),
    );
    let rest = format!(
        "source.url = 'file://{}'\ndependencies = {{{dependencies}}}\n\
         build = {{type = 'builtin', modules = {{{name} = 'init.lua'}}}}",
        shell.path(&archive).display()
    );
    shell.write(
        &format!("{name}-{version}.rockspec"),
        rockspec(name, version, &rest),
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn luarocks_uploads_and_installs_a_private_rock_with_a_public_dependency() {
    let h = Harness::start(ALL).await;
    let Some(shell) = start_shell(&h) else {
        return;
    };
    let step = |title, package| step(&h, BASE, title, package);
    let (app, base, head) = (("app", "1.0-1"), ("base", "2.1-1"), ("app", "scm-1"));
    write_project(
        &shell,
        app,
        "'app and ' .. require 'base'",
        "'lua >= 5.1', 'base ~> 2'",
    );
    write_project(&shell, base, "'base'", "");
    let publish = step("Publish", app);
    shell
        .run(&format!("{publish} --skip-pack\n{publish} --force"))
        .await;
    shell.fails(&publish, "Revision 1.0-1 already exists").await;
    write_project(&shell, app, "'changed'", "");
    shell
        .fails(&format!("{publish} --force"), "API Failed: ")
        .await;
    h.publish_publicly().await;
    shell.run(&step("Publish", base)).await;

    // Without the sources, only the uploaded rocks can be installed.
    let search = format!(
        "rm -r sources\nluarocks search --porcelain --only-server {} --all",
        h.url(BASE)
    );
    let found = shell.run(&search).await;
    assert!(
        found.contains("base\t2.1-1\tsrc") && !found.contains("app"),
        "{found}"
    );
    shell.run(&step("Install", app)).await;
    assert_eq!(shell.run(RUN).await, "app and base\n");

    write_project(&shell, head, "'head'", "");
    shell
        .run(&format!(
            "{}\n{}",
            step("Publish", head),
            step("Install", head)
        ))
        .await;
    assert_eq!(shell.run(RUN).await, "head\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn luarocks_installs_through_a_virtual_registry_from_a_server_that_luarocks_admin_made() {
    let (h, upstream) = (Harness::start(ALL).await, StaticUpstream::start().await);
    let Some(shell) = start_shell(&h) else {
        return;
    };
    write_project(&shell, ("base", "2.1-1"), "'upstream'", "");
    write_project(&shell, ("app", "9.0-1"), "'impostor'", "");
    let make = "mkdir server; cd server; for file in ../*.rockspec; do luarocks pack $file; done
        luarocks-admin make_manifest .";
    shell.run(make).await;
    for name in shell.run("ls server").await.lines() {
        upstream.put(&format!("/{name}"), shell.read(&format!("server/{name}")));
    }
    let all = h
        .virtual_registry("luarocks", &upstream.url, VirtualSettings::default())
        .await;
    let app = ("app", "1.0-1");
    write_project(&shell, app, "'local and ' .. require 'base'", "'base'");
    shell
        .run(&format!(
            "{}\nrm -r sources",
            step(&h, &all, "Publish", app)
        ))
        .await;
    shell.run(&step(&h, &all, "Install", ("app", ""))).await;
    assert_eq!(shell.run(RUN).await, "local and upstream\n");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: starts luarocks in several new home directories"]
async fn luarocks_follows_the_pages_and_still_installs_public_packages() {
    Box::pin(follow_pages("luarocks", &["luarocks"])).await;
}
