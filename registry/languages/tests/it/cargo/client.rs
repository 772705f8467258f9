//! The real cargo, with a home directory of its own.

use registry_protocol::{Instruction, Setup};
use registry_testkit::harness::client::Shell;
use registry_testkit::harness::public::PublicRegistry;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::VirtualSettings;
use serde_json::json;

use super::{BASE, crate_with, manifest, publish_request};
use crate::registry_management::set_up::follow_pages;

const CONFIG: &str = ".cargo/config.toml";

/// Returns the text of one step of the instructions for the registry at `base`.
fn step(h: &Harness, base: &str, label: &str, title: &str) -> String {
    let setup = Setup {
        url: &h.url(base),
        label,
        is_private: false,
        package: None,
    };
    let steps = h.server.format("cargo").unwrap().instructions(&setup);
    let Instruction { text, .. } = steps.into_iter().find(|it| it.title == title).unwrap();
    text + "\n"
}

fn write_crate(shell: &Shell, name: &str, rest: &str, code: &str) {
    shell.write(&format!("{name}/Cargo.toml"), manifest(name, "1.0.0", rest));
    shell.write(&format!("{name}/src/lib.rs"), code);
}

#[tokio::test(flavor = "multi_thread")]
async fn cargo_publishes_installs_and_yanks_private_crates() {
    let Some(mut shell) = Shell::with(&["cargo"]) else {
        return;
    };
    let h = Harness::start(crate::registry_languages::ALL).await;
    let step = |title| step(&h, BASE, "alice", title);
    shell.set("DEVFLOW_TOKEN", &h.token);
    shell.write(CONFIG, step("Set up with a token"));
    shell.run(&step("Log in")).await;
    write_crate(
        &shell,
        "demo-base",
        "description = 'The base'",
        "pub const N: u8 = 1;",
    );
    let rest = "[dependencies]\nbase = { package = 'demo-base', version = '1', registry = 'alice', optional = true }\n\
                [features]\ndefault = ['n']\nn = ['dep:base']";
    write_crate(&shell, "demo-top", rest, "pub use base::N;");
    for name in ["demo-base", "demo-top"] {
        let output = shell.run(&format!("cd {name}; {}", step("Publish"))).await;
        assert!(
            output.contains(&format!("Published {name} v1.0.0")),
            "{output}"
        );
    }
    write_crate(
        &shell,
        "app",
        "",
        "const _: () = assert!(demo_top::N == 1);",
    );
    let add = step("Install").replace("NAME", "demo-top");
    shell.run(&format!("cd app; {add} cargo check")).await;

    let found = shell.run("cargo search --registry alice base").await;
    assert!(
        found.contains("demo-base = \"1.0.0\"") && found.contains("The base"),
        "{found}"
    );
    let owners = shell
        .run("cargo owner --registry alice --list demo-top")
        .await;
    assert_eq!(owners.lines().last(), Some("alice"));
    shell
        .fails(
            "cargo owner --registry alice --add bob demo-top",
            "give them write access",
        )
        .await;
    write_crate(&shell, "demo_top", "", "");
    shell
        .fails(
            "cd demo_top; cargo publish --no-verify --registry alice",
            "differs only",
        )
        .await;

    shell
        .run("cargo yank --registry alice demo-base@1.0.0")
        .await;
    shell
        .run("rm -r .cargo/registry; cd app; cargo fetch --locked")
        .await;
    shell
        .fails("cd app; rm Cargo.lock; cargo fetch", "is yanked")
        .await;
    shell
        .run("cargo yank --undo --registry alice demo-base@1.0.0; cd app; cargo fetch")
        .await;
    let logged_out = "cargo logout --registry alice; rm -r .cargo/registry; cd app; cargo fetch";
    shell.fails(logged_out, "no token found").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn cargo_installs_public_crates_without_a_token() {
    let Some(shell) = Shell::with(&["cargo"]) else {
        return;
    };
    let h = Harness::start(crate::registry_languages::ALL).await;
    expect(
        200,
        h.send(crate_with(BASE, "secret", "1.0.0", "").request)
            .await,
    );
    h.publish_publicly().await;
    let rest = format!(
        "[dependencies.leaf]\nversion = '1'\nregistry-index = 'sparse+{}/'",
        h.url(BASE)
    );
    for (name, rest) in [("leaf", ""), ("open", &rest)] {
        let dependency = json!({"name": "leaf", "registry": null});
        let announced = json!({"name": name, "vers": "1.0.0", "deps": [dependency]});
        let content = crate_with(BASE, name, "1.0.0", rest).content;
        expect(
            200,
            h.send(publish_request(BASE, &announced, &content)).await,
        );
    }
    shell.write(CONFIG, step(&h, BASE, "1.alice", "Set up without a token"));
    write_crate(&shell, "app", "", "");
    let add = |name| {
        format!(
            "cd app; {}",
            step(&h, BASE, "1.alice", "Install").replace("NAME", name)
        )
    };
    let output = shell.run(&format!("{} cargo fetch", add("open"))).await;
    assert!(output.contains("Downloaded leaf v1.0.0"), "{output}");
    shell.fails(&add("secret"), "could not be found").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn cargo_uses_a_virtual_registry_as_an_alternative_and_in_place_of_crates_io() {
    let Some(mut shell) = Shell::with(&["cargo"]) else {
        return;
    };
    let h = Harness::start(crate::registry_languages::ALL).await;
    let upstream = Harness::start(crate::registry_languages::ALL).await;
    upstream.publish_publicly().await;
    let all = h
        .virtual_registry("cargo", &upstream.url(BASE), VirtualSettings::default())
        .await;
    let config = [
        (&upstream, BASE, "up"),
        (&h, BASE, "alice"),
        (&h, &all, "all"),
    ];
    let config = config
        .map(|(h, base, label)| step(h, base, label, "Set up with a token"))
        .concat();
    shell.write(CONFIG, &config);
    for (label, token) in [
        ("UP", &upstream.token),
        ("ALICE", &h.token),
        ("ALL", &h.token),
    ] {
        shell.set(&format!("CARGO_REGISTRIES_{label}_TOKEN"), token);
    }
    let publish = async |name, label, dependencies: &str, code| {
        write_crate(
            &shell,
            name,
            &format!("[dependencies]\n{dependencies}"),
            code,
        );
        shell
            .run(&format!(
                "cd {name}; cargo publish --no-verify --registry {label}"
            ))
            .await;
    };
    publish("leaf", "up", "", "pub struct Leaf;").await;
    publish(
        "branch",
        "up",
        "leaf = { version = '1', registry = 'up' }",
        "pub use leaf::Leaf;",
    )
    .await;
    publish(
        "mixed",
        "all",
        "branch = { version = '1', registry = 'all' }",
        "pub use branch::Leaf;",
    )
    .await;
    for label in ["all", "alice"] {
        let rest = format!("[dependencies]\nmixed = {{ version = '1', registry = '{label}' }}");
        write_crate(&shell, "app", &rest, "pub use mixed::Leaf;");
        shell.run("cd app; cargo check").await;
    }

    shell.write(
        CONFIG,
        config + &step(&h, &all, "all", "Use in place of crates.io"),
    );
    publish("local", "alice", "branch = '1'", "pub use branch::Leaf;").await;
    // This compiles only if both paths lead to the same crate.
    let code = "pub const LEAF: leaf::Leaf = local::Leaf;";
    for registry in ["", ", registry = 'all'", ", registry = 'alice'"] {
        let rest = format!("[dependencies]\nleaf = '1'\nlocal = {{ version = '1'{registry} }}");
        write_crate(&shell, "app", &rest, code);
        shell.run("cd app; cargo check").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: downloads crates from crates.io"]
async fn real_crates_resolve_as_on_crates_io() {
    let Some(mut shell) = Shell::with(&["cargo"]) else {
        return;
    };
    let names = "anyhow bitflags clap itertools libz-sys log rand regex semver serde_json thiserror toml url";
    let wanted = String::from_iter(names.split(' ').map(|name| format!("{name} = '*'\n")));
    write_crate(&shell, "app", &format!("[dependencies]\n{wanted}"), "");
    let download = "mkdir public; cp \"${CARGO_HOME:-$HOME/.cargo}/config.toml\" public || true
        export CARGO_HOME=$PWD/public; cd app; cargo fetch; mv Cargo.lock ../expected.lock";
    if !shell.download(PublicRegistry::CRATES, download).await {
        return;
    }
    let (h, files) = (
        Harness::start(crate::registry_languages::ALL).await,
        shell.run("ls public/registry/cache/*/*.crate").await,
    );
    assert!(files.lines().count() > 13);
    for path in files.lines() {
        let stem = path.rsplit('/').next().unwrap().trim_end_matches(".crate");
        let dash = stem[..stem.find('.').unwrap()].rfind('-').unwrap();
        let announced = json!({"name": stem[..dash], "vers": stem[dash + 1..]});
        expect(
            200,
            h.send(publish_request(BASE, &announced, &shell.read(path)))
                .await,
        );
    }
    shell.set("CARGO_REGISTRIES_ALICE_TOKEN", &h.token);
    shell.write(
        CONFIG,
        step(&h, BASE, "alice", "Set up with a token")
            + "[source.crates-io]\nreplace-with = 'alice'",
    );
    shell
        .run("cd app; cargo fetch; diff ../expected.lock Cargo.lock")
        .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: starts cargo in several new home directories"]
async fn cargo_follows_the_pages_and_still_installs_public_packages() {
    Box::pin(follow_pages("cargo", &["cargo"])).await;
}
