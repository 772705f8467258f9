//! npm, pnpm and Yarn.

use platform_testkit::PASSWORD;
use registry_protocol::{Release, Setup};
use registry_testkit::harness::Harness;
use registry_testkit::harness::client::Shell;
use registry_testkit::harness::public::PublicRegistry;
use registry_upstream::VirtualSettings;
use serde_json::{Value, json};

use super::{BASE, publish, read};
use crate::registry_management::set_up::follow_pages;

/// Returns a shell whose clients use only the registry at `path`.
fn shell(h: &Harness, path: &str, programs: &[&str]) -> Option<Shell> {
    let mut shell = Shell::with(programs)?;
    shell.set("DEVFLOW_TOKEN", &h.token);
    let url = h.url(path);
    let settings = "update-notifier=false\nfund=false\nfetch-retries=0\nprefer-online=true";
    shell.write(".npmrc", format!("registry={url}/\n{settings}\n"));
    Some(shell)
}

/// Like [`shell`], with alice's token.
fn signed_in(h: &Harness, path: &str, programs: &[&str]) -> Option<Shell> {
    let shell = shell(h, path, programs)?;
    let token = format!("//{}{path}/:_authToken={}\n", h.forge.address, h.token);
    shell.write(
        ".npmrc",
        [shell.read(".npmrc"), token.into_bytes()].concat(),
    );
    Some(shell)
}

/// Writes a package that exports its own version.
fn project(shell: &Shell, directory: &str, manifest: &Value) {
    shell.write(&format!("{directory}/package.json"), manifest.to_string());
    let source = format!("module.exports = {}", manifest["version"]);
    shell.write(&format!("{directory}/index.js"), source);
}

/// Returns the commands of one step that a package's page shows.
fn instruction(h: &Harness, name: &str, title: &str) -> String {
    let release = Release {
        version: "1.0.0".to_owned(),
        ..Release::default()
    };
    let setup = Setup {
        url: &h.url(BASE),
        label: "alice",
        is_private: true,
        package: Some((name, &release)),
    };
    let steps = h.server.format("npm").unwrap().instructions(&setup);
    steps.into_iter().find(|it| it.title == title).unwrap().text
}

#[tokio::test(flavor = "multi_thread")]
async fn npm_publishes_workspaces_and_installs_private_packages() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let Some(shell) = shell(&h, BASE, &["npm", "node"]) else {
        return;
    };
    let step = |title| instruction(&h, "@acme/ui", title);
    project(
        &shell,
        "repo",
        &json!({"private": true, "workspaces": ["core", "ui"]}),
    );
    project(
        &shell,
        "repo/core",
        &json!({"name": "@acme/core", "version": "1.2.0"}),
    );
    let ui = json!({"name": "@acme/ui", "version": "1.0.0", "dependencies": {"@acme/core": "^1"}});
    project(&shell, "repo/ui", &ui);
    project(&shell, "app", &json!({}));
    let anonymous = shell.read(".npmrc");
    let (set_up, publish) = (step("Set up"), step("Publish"));
    shell
        .run(&format!("{set_up}\ncd repo\n{publish} --workspaces"))
        .await;

    let script = format!(
        "cd app\n{}\nnode -p 'require(\"@acme/core\")'",
        step("Install")
    );
    let output = shell.run(&script).await;
    assert!(
        output.ends_with("1.2.0\n") && !output.contains("vulnerabilities"),
        "{output}"
    );
    shell
        .fails("cd app; npm audit", "no security advisories")
        .await;
    project(
        &shell,
        "repo/core",
        &json!({"name": "@acme/core", "version": "1.3.0"}),
    );
    super::set_policy(&h, json!({"allow_public_publish": true})).await;
    shell
        .fails(
            "cd repo/core; npm publish --access public",
            "the package is private",
        )
        .await;
    shell.write(".npmrc", anonymous);
    shell
        .fails("npm view @acme/ui --cache empty", "authentication required")
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn npm_tags_deprecates_searches_and_unpublishes() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let Some(shell) = signed_in(&h, BASE, &["npm"]) else {
        return;
    };
    publish(&h, "@acme/lib", &["1.0.0", "2.0.0", "3.0.0"]).await;
    h.yank(("npm", "@acme/lib"), "3.0.0", "broken").await;
    project(&shell, "app", &json!({}));
    let script = "npm dist-tag add @acme/lib@1.0.0 old; npm deprecate @acme/lib@2 'too slow'
        npm search lib; cd app; npm install @acme/lib@2";
    let output = shell.run(script).await;
    for expected in [
        "Version 2.0.0 published",
        "deprecated @acme/lib@2.0.0: too slow",
    ] {
        assert!(output.contains(expected), "{output}");
    }
    assert_eq!(read(&h, "@acme/lib/old").await["version"], "1.0.0");
    shell
        .run("npm deprecate @acme/lib@2 ''; npm unpublish @acme/lib@1.0.0")
        .await;
    let packument = read(&h, "@acme/lib").await;
    assert_eq!(packument["dist-tags"], json!({"latest": "2.0.0"}));
    assert_eq!(packument["versions"]["2.0.0"].get("deprecated"), None);
    assert_eq!(h.count("registry_versions WHERE deletion IS NULL").await, 2);
    shell.run("npm unpublish @acme/lib --force").await;
    assert_eq!(h.get(&format!("{BASE}/@acme/lib")).await.status, 404);
}

/// A script that runs npm and answers its prompts for a name and a password.
const ANSWER: &str = r"
const npm = require('child_process').spawn('npm', process.argv.slice(3), { stdio: ['pipe', 'pipe', 'inherit'] })
npm.stdout.on('data', (text) => {
  process.stdout.write(text)
  if (/username:/i.test(text)) npm.stdin.write('alice\n')
  if (/password:/i.test(text)) npm.stdin.end(process.argv[2] + '\n')
})
npm.on('close', (code) => { process.exitCode = code })";

#[tokio::test(flavor = "multi_thread")]
async fn npm_logs_in_and_manages_tokens() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let Some(shell) = shell(&h, BASE, &["npm", "node"]) else {
        return;
    };
    shell.write("answer.js", ANSWER);
    let npm = format!("node answer.js '{PASSWORD}'");
    let output = shell
        .run(&format!("{npm} login; npm ping; npm whoami"))
        .await;
    assert!(output.ends_with("alice\n"), "{output}");
    let output = shell.run(&format!("{npm} token create")).await;
    let created = &output[output.find("dft_").unwrap()..][..44];
    let listed = shell.run("npm token list").await;
    assert_eq!(listed.matches("with id").count(), 2, "{listed}");
    shell
        .run(&format!("npm token revoke {created}; npm logout"))
        .await;
    assert_eq!(h.count("tokens").await, 1);
}

/// Starts a forge whose virtual registry has the upstream package `foreign`.
async fn with_upstream() -> (Harness, Harness, String) {
    let (h, upstream) = (
        Harness::start(crate::registry_languages::ALL).await,
        Harness::start(crate::registry_languages::ALL).await,
    );
    upstream.publish_publicly().await;
    publish(&upstream, "foreign", &["1.0.0", "1.5.0"]).await;
    publish(&upstream, "@acme/lib", &["1.9.0"]).await;
    let all = h
        .virtual_registry("npm", &upstream.url(BASE), VirtualSettings::default())
        .await;
    (h, upstream, all)
}

/// Publishes a private package that needs `foreign`, and installs both through the virtual registry.
/// npm wants an explicit tag, because the upstream has a higher version of that name.
async fn publish_and_install(shell: &Shell, publish: &str, add: &str) {
    let manifest =
        json!({"name": "@acme/lib", "version": "1.0.0", "dependencies": {"foreign": "^1"}});
    project(shell, "lib", &manifest);
    project(shell, "app", &json!({}));
    shell
        .run(&format!(
            "cd lib; {publish} --tag latest; cd ../app; {add} @acme/lib@^1"
        ))
        .await;
    let versions = "cd app; node -p 'const paths = [require.resolve(\"@acme/lib\")];
        require(paths[0]) + \" \" + require(require.resolve(\"foreign/package.json\", {paths})).version'";
    assert_eq!(shell.run(versions).await, "1.0.0 1.5.0\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn npm_installs_through_a_virtual_registry() {
    let (h, _upstream, all) = with_upstream().await;
    if let Some(shell) = signed_in(&h, &all, &["npm", "node"]) {
        publish_and_install(&shell, "npm publish", "npm install").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: needs pnpm"]
async fn pnpm_publishes_and_installs_through_a_virtual_registry() {
    let (h, _upstream, all) = with_upstream().await;
    if let Some(shell) = signed_in(&h, &all, &["pnpm", "npm", "node"]) {
        publish_and_install(&shell, "pnpm publish --no-git-checks", "pnpm add").await;
        shell
            .fails("cd app; pnpm audit", "no security advisories")
            .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: needs Yarn 4"]
async fn yarn_publishes_and_installs_through_a_virtual_registry() {
    let (h, _upstream, all) = with_upstream().await;
    let Some(shell) = Shell::with(&["yarn", "node"]) else {
        return;
    };
    let settings = json!({
        "npmRegistryServer": h.url(&all), "npmAuthToken": h.token, "npmAlwaysAuth": true,
        "unsafeHttpWhitelist": ["127.0.0.1"], "enableTelemetry": false, "nodeLinker": "node-modules",
    });
    shell.write(".yarnrc.yml", settings.to_string());
    publish_and_install(&shell, "yarn install; yarn npm publish", "yarn add").await;
    shell
        .run("cd lib; yarn npm tag add @acme/lib@1.0.0 stable")
        .await;
    assert_eq!(read(&h, "@acme/lib/stable").await["version"], "1.0.0");
    project(
        &shell,
        "plain",
        &json!({"name": "plain", "version": "1.0.0"}),
    );
    super::set_policy(&h, json!({"allow_public_publish": true})).await;
    shell
        .fails(
            "cd plain; yarn install; yarn npm publish",
            "publishConfig.access",
        )
        .await;
    shell
        .run("cd plain; yarn npm publish --access restricted")
        .await;
    assert_eq!(h.forge.get(&format!("{BASE}/plain")).await.status, 401);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: downloads packages from the public registry"]
async fn real_packages_are_published_and_installed() {
    const DIRECT: &str = "chalk@4.1.2 debug@4.3.7 semver@7.6.3 lodash@4.17.21 JSONStream@1.3.5 \
        @types/ms@0.7.34 @sindresorhus/is@4.6.0 commander@12.1.0";
    const INDIRECT: &str = "ansi-styles@4.3.0 color-convert@2.0.1 color-name@1.1.4 \
        supports-color@7.2.0 has-flag@4.0.0 ms@2.1.3 jsonparse@1.3.1 through@2.3.8";
    let h = Harness::start(crate::registry_languages::ALL).await;
    let Some(shell) = signed_in(&h, BASE, &["npm", "node"]) else {
        return;
    };
    project(&shell, "real", &json!({}));
    if !shell
        .download(
            PublicRegistry::NPM,
            &format!("cd real; npm pack {DIRECT} {INDIRECT}"),
        )
        .await
    {
        return;
    }
    shell
        .run("cd real; for file in *.tgz; do npm publish \"./$file\"; done")
        .await;
    assert_eq!(h.count("registry_packages").await, 16);
    project(&shell, "app", &json!({}));
    let script = format!(
        "cd app; npm install {DIRECT}
        node -e 'for (const name of [\"chalk\", \"debug\", \"lodash\", \"JSONStream\"]) require(name)'
        node_modules/.bin/semver --increment 1.2.3"
    );
    let output = shell.run(&script).await;
    assert!(
        output.contains("added 16 packages") && output.ends_with("1.2.4\n"),
        "{output}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn npm_follows_the_pages_and_still_installs_public_packages() {
    Box::pin(follow_pages("npm", &["npm"])).await;
}
