//! Mix and rebar3.

use registry_protocol::{Release, Setup};
use registry_testkit::harness::Harness;
use registry_testkit::harness::client::Shell;
use registry_testkit::harness::upstream::StaticUpstream;

use super::BASE;
use crate::registry_management::set_up::follow_pages;

/// Debian's rebar3 needs the Erlang that is installed beside it.
const REBAR: &str = "PATH=$(dirname $(command -v rebar3)):$PATH rebar3";

/// Returns a shell whose clients use alice's own registry in place of hex.pm until they are set up.
#[expect(clippy::print_stdout, reason = "a skipped test prints its reason")]
fn start_shell(h: &Harness) -> Option<Shell> {
    let mut shell = Shell::with(&["mix", "rebar3", "curl", "openssl"])?;
    let Some(hex) = std::env::var_os("MIX_PATH") else {
        println!("SKIPPED: MIX_PATH does not name Hex's ebin; `./dev clients hex` sets it");
        return None;
    };
    shell.set("MIX_PATH", hex.to_str().unwrap());
    shell.set("DEVFLOW_TOKEN", &h.token);
    shell.set("HEX_API_URL", &h.url(&format!("{BASE}/api")));
    shell.set("HEX_CDN", &h.url(BASE));
    let repos = format!("#{{<<\"hexpm\">> => #{{url => <<\"{}\">>}}}}", h.url(BASE));
    shell.write(".hex/hex.config", format!("{{'$repos', {repos}}}.\n"));
    Some(shell)
}

/// Returns one step of the instructions for version 1.0.0 of `lib` in a private registry.
fn step(h: &Harness, base: &str, title: &str) -> String {
    let release = Release {
        version: "1.0.0".to_owned(),
        ..Release::default()
    };
    let setup = Setup {
        url: &h.url(base),
        label: "alice",
        is_private: true,
        package: Some(("lib", &release)),
    };
    let steps = h.server.format("hex").unwrap().instructions(&setup);
    steps.into_iter().find(|it| it.title == title).unwrap().text
}

/// Writes an Erlang application whose function `name` returns its name.
fn write_project(shell: &Shell, name: &str, dependency: &str) {
    let project = format!(
        "defmodule Project.{} do\nuse Mix.Project\n\
         def project, do: [app: :{name}, version: \"1.0.0\", description: \"Café ☃\", deps: [{dependency}],\n\
         package: [licenses: [\"MIT\"], links: %{{}}], aliases: [docs: fn _ -> :ok end]]\nend\n",
        name.to_uppercase()
    );
    shell.write(&format!("{name}/mix.exs"), project);
    shell.write(&format!("{name}/doc/index.html"), "The manual");
    let module = format!("-module({name}_m).\n-export([name/0]).\nname() -> {name}.\n");
    shell.write(&format!("{name}/src/{name}_m.erl"), module);
    let application = format!("{{application, {name}, [{{vsn, \"1.0.0\"}}]}}.\n");
    shell.write(&format!("{name}/src/{name}.app.src"), application);
}

/// Installs `lib` and its dependency `base` with both clients. Returns the output of Mix.
async fn install(h: &Harness, shell: &Shell, registry: &str) -> String {
    write_project(shell, "app", &step(h, registry, "Install with Mix"));
    let run = "cd app\nmix deps.get\nmix run -e 'IO.inspect({:lib_m.name(), :base_m.name()})'";
    let output = shell.run(run).await;
    assert!(
        output.contains("{:lib, :base}") && !output.contains("Failed"),
        "{output}"
    );
    shell.write(
        "erlang/rebar.config",
        step(h, registry, "Install with rebar3"),
    );
    let home = "export REBAR_GLOBAL_CONFIG_DIR=$HOME/.config/devflow/alice";
    let set_up = format!("{home}\n{}", step(h, registry, "Set up rebar3"));
    let built = "test -f _build/default/lib/lib/ebin/lib_m.beam";
    shell
        .run(&format!("{set_up}\ncd erlang\n{REBAR} compile\n{built}"))
        .await;
    output
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: starts Erlang many times"]
async fn clients_publish_install_retire_and_revert_private_packages() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let Some(shell) = start_shell(&h) else {
        return;
    };
    let publish = step(&h, BASE, "Publish") + " --yes";
    write_project(&shell, "base", "");
    write_project(&shell, "lib", "{:base, \"~> 1.0\", repo: \"alice\"}");
    shell.run(&step(&h, BASE, "Set up Mix")).await;
    let script = format!("(cd base; {publish})\ncd lib\nmix deps.get\n{publish}");
    let output = shell.run(&script).await;
    assert!(
        output.contains("/alice/-/packages/hex/lib/1.0.0"),
        "{output}"
    );
    shell
        .fails(&format!("cd lib\n{publish}"), "already exists")
        .await;
    let api = "export HEX_API_KEY=$DEVFLOW_TOKEN\ncd base";
    let change = "mix hex.retire base 1.0.0 security --message 'it leaks'\nmix hex.publish docs";
    shell.run(&format!("{api}\n{change}")).await;
    let docs = h.get(&format!("{BASE}/docs/base-1.0.0.tar.gz")).await;
    assert_eq!(docs.status, 200);

    let output = install(&h, &shell, BASE).await;
    assert!(
        output.contains("RETIRED") && output.contains("(security) it leaks"),
        "{output}"
    );
    let revert = "mix hex.retire base 1.0.0 --unretire\nmix hex.publish --revert 1.0.0";
    let output = shell.run(&format!("{api}\n{revert}")).await;
    assert!(
        output.contains("unretired") && output.contains("Reverted base"),
        "{output}"
    );
    let tarball = h.get(&format!("{BASE}/tarballs/base-1.0.0.tar")).await;
    assert_eq!(tarball.status, 404);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: starts Erlang many times"]
async fn clients_use_a_virtual_registry_and_a_remote_in_place_of_hexpm() {
    let (h, upstream) = (
        Harness::start(crate::registry_languages::ALL).await,
        StaticUpstream::start().await,
    );
    let Some(shell) = start_shell(&h) else {
        return;
    };
    write_project(&shell, "base", "");
    write_project(&shell, "lib", "{:base, \"~> 1.0\"}");
    let build = "mkdir -p public/tarballs\nopenssl genrsa -traditional -out key 2048
        (cd base; mix hex.build -o ../public/tarballs/base-1.0.0.tar)
        mix hex.registry build public --name hexpm --private-key key";
    shell.run(build).await;
    super::upstream::serve(&upstream, &shell.path("public"));
    let key = String::from_utf8(shell.read("public/public_key")).unwrap();
    let all = h
        .virtual_registry_with_key("hex", &upstream.url, &key, <_>::default())
        .await;

    shell
        .run(&step(&h, "/api/registries/alice/remote", "Set up Mix"))
        .await;
    let (set_up, publish) = (step(&h, &all, "Set up Mix"), step(&h, &all, "Publish"));
    shell
        .run(&format!("cd lib\nmix deps.get\n{publish} --yes\n{set_up}"))
        .await;
    shell.run("rm -r .hex/cache.ets .hex/packages").await;
    install(&h, &shell, &all).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: starts mix in several new home directories"]
async fn mix_follows_the_pages_and_still_installs_public_packages() {
    Box::pin(follow_pages("hex", &["mix"])).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: starts rebar3 in several new home directories"]
async fn rebar3_follows_the_pages_and_still_installs_public_packages() {
    Box::pin(follow_pages("hex", &["rebar3", "mix"])).await;
}
