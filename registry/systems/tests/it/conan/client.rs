//! Conan itself.

use registry_testkit::harness::Harness;
use registry_testkit::harness::client::Shell;
use registry_upstream::VirtualSettings;

use super::BASE;
use crate::registry_management::set_up::follow_pages;

const RECIPE: &str = r#"from conan import ConanFile
from conan.tools.files import copy, load, save

class Recipe(ConanFile):
    settings = "build_type"
    exports = "notes.txt"
    exports_sources = "text.h"

    def package(self):
        copy(self, "text.h", self.source_folder, self.package_folder)
        save(self, self.package_metadata_folder + "/logs/build.log", "logged")

    def package_info(self):
        self.output.info("header: " + load(self, self.package_folder + "/text.h"))
"#;

/// Returns a shell whose only remote is `alice`, the registry at `base`.
async fn start_shell(h: &Harness, base: &str) -> Option<Shell> {
    let mut shell = Shell::with(&["conan"])?;
    shell.set("DEVFLOW_TOKEN", &h.token);
    shell.write(".conan2/remotes.json", r#"{"remotes": []}"#);
    shell.write(".conan2/global.conf", "core:non_interactive=True\n");
    shell.write(
        ".conan2/profiles/default",
        "[settings]\nos=Linux\nbuild_type=Release\n",
    );
    shell.write("recipe/conanfile.py", RECIPE);
    shell.write("recipe/notes.txt", "notes");
    shell
        .run(&h.step(("conan", base), true, ("hello", "1.0"), "Set up"))
        .await;
    Some(shell)
}

async fn publish(shell: &Shell, arguments: &str, text: &str) {
    shell.write("recipe/text.h", text);
    shell
        .run(&format!(
            "conan create recipe {arguments}\nconan upload '*' -c -r alice"
        ))
        .await;
}

/// Installs into an empty cache, and checks the header's text.
async fn install(shell: &Shell, arguments: &str, text: &str) {
    let output = shell
        .run(&format!(
            "rm -rf .conan2/p\nconan install --requires {arguments}"
        ))
        .await;
    assert!(output.contains(&format!("header: {text}")), "{output}");
}

#[tokio::test(flavor = "multi_thread")]
async fn conan_uploads_installs_lists_and_removes_revisions() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let Some(shell) = start_shell(&h, BASE).await else {
        return;
    };
    let step = |title| h.step(("conan", BASE), true, ("hello", "1.0+b"), title);
    let hello = "--name hello --version 1.0+b";
    publish(&shell, hello, "one").await;
    install(&shell, "'hello/[>=1]' --lockfile-out one.lock", "one").await;
    publish(&shell, hello, "two").await;
    install(
        &shell,
        "hello/1.0+b -s build_type=Debug --build missing",
        "two",
    )
    .await;
    shell.run(&step("Publish")).await;
    let list = shell.run("conan list 'hel*/*#*:*#*' -r alice").await;
    let count = |it| list.matches(it).count();
    assert_eq!(
        ["build_type: Release", "build_type: Debug"].map(count),
        [2, 1],
        "{list}"
    );

    install(&shell, "'hello/[>=1]' --lockfile one.lock", "one").await;
    shell
        .run("conan upload 'hello/*' -c -r alice --force")
        .await;
    install(&shell, "hello/1.0+b", "one").await;
    let log =
        "conan download 'hello/1.0+b:*' -r alice -m 'logs/*'\ncat .conan2/p/*/d/metadata/logs/*";
    assert!(shell.run(log).await.ends_with("logged"));

    shell
        .run("conan remove 'hello/*:*' -c -r alice\nrm -rf .conan2/p")
        .await;
    shell
        .fails(
            "conan install --requires hello/1.0+b",
            "Missing prebuilt package",
        )
        .await;
    shell
        .run("conan remove 'hello/*' -c -r alice\nrm -rf .conan2/p")
        .await;
    shell.fails(&step("Install"), "Unable to find").await;
    publish(&shell, hello, "two").await;
    install(&shell, "hello/1.0+b", "two").await;
    shell
        .run("conan remote logout alice\nrm -rf .conan2/p")
        .await;
    shell.fails(&step("Install"), "needs authentication").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn conan_installs_through_a_virtual_registry_and_a_remote_whose_upstream_is_gone() {
    let mut upstream = Harness::start(crate::registry_systems::ALL).await;
    let Some(publisher) = start_shell(&upstream, BASE).await else {
        return;
    };
    upstream.publish_publicly().await;
    publish(&publisher, "--name zlib --version 1.3", "public").await;
    let h = Harness::start(crate::registry_systems::ALL).await;
    let all = h
        .virtual_registry("conan", &upstream.url(BASE), VirtualSettings::default())
        .await;
    let shell = start_shell(&h, &all).await.unwrap();
    publish(&shell, "--name zlib --version 1.3 --user acme", "patched").await;
    install(&shell, "'zlib/[>=1]@acme'", "patched").await;
    install(&shell, "'zlib/[>=1]'", "public").await;
    let list = shell.run("conan list '*:*' -r alice").await;
    assert_eq!(list.matches("build_type: Release").count(), 2, "{list}");
    let debug = "zlib/1.3 -s build_type=Debug --build missing";
    install(&shell, debug, "public").await;
    shell
        .fails("conan upload '*' -c -r alice", "upload it first")
        .await;

    upstream.forge.stop().await;
    let remote = h.url("/api/registries/alice/remote");
    shell
        .run(&format!("conan remote update alice --url {remote}"))
        .await;
    install(&shell, "'zlib/[>=1]'", "public").await;
    install(&shell, debug, "public").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: starts conan in several new home directories"]
async fn conan_follows_the_pages_and_still_installs_public_packages() {
    Box::pin(follow_pages("conan", &["conan"])).await;
}
