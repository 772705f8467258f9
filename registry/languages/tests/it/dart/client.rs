//! The `dart pub` client.

use registry_testkit::harness::client::Shell;
use registry_testkit::harness::{Harness, expect};
use serde_json::json;

use super::{BASE, archive, pubspec, upload};
use crate::registry_management::set_up::follow_pages;

/// Starts an upstream whose package `base` is discontinued, with 1.0.0 and the retracted 1.1.0.
async fn start_upstream() -> Harness {
    let upstream = Harness::start(crate::registry_languages::ALL).await;
    upstream.publish_publicly().await;
    for version in ["1.0.0", "1.1.0"] {
        let content = archive(
            &pubspec("base", version, ""),
            &format!("const base = '{version}';"),
        );
        expect(204, upstream.send(upload(BASE, &content)).await);
    }
    upstream.yank(("pub", "base"), "1.1.0", "").await;
    let state = json!({"state": "deprecated", "reason": "replaced by better"});
    upstream
        .manage("PUT", ("pub", "base"), "/1.0.0/state", state)
        .await;
    upstream
}

fn start_shell() -> Option<Shell> {
    let mut shell = Shell::with(&["dart"])?;
    shell.set("DASH__SUPPRESS_ANALYTICS", "true");
    shell.set("CI", "true");
    Some(shell)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: starts dart many times"]
async fn dart_publishes_and_resolves_privately_and_through_a_virtual_registry() {
    let Some(mut shell) = start_shell() else {
        return;
    };
    let (h, upstream) = (
        Harness::start(crate::registry_languages::ALL).await,
        start_upstream().await,
    );
    let all = h
        .virtual_registry("pub", &upstream.url(BASE), Default::default())
        .await;
    let step = |base, title| h.step(("pub", base), true, ("demo", "1.0.0+1"), title);
    shell.set("PUB_HOSTED_URL", &h.url(&all));
    shell.set("DEVFLOW_TOKEN", &h.token);

    let rest = format!(
        "description: A demo.\ndependencies: {{base: ^1.0.0}}\n{}",
        step(BASE, "Publish here")
    );
    shell.write("demo/pubspec.yaml", pubspec("demo", "1.0.0+1", &rest));
    shell.write("demo/lib/demo.dart", "export 'package:base/lib.dart';\n");
    shell.write("demo/LICENSE", "MIT");
    // The SDK from conda-forge lacks the file `version`, without which the validation crashes.
    let publish = format!(
        "cd demo\n{} --force --skip-validation",
        step(BASE, "Publish")
    );
    assert!(
        shell
            .run(&publish)
            .await
            .contains("Published demo 1.0.0+1.")
    );

    shell.fails(&publish, "already exists").await;
    let reader = h.forge.token(&h.alice, &["read:package"]).await;
    shell.set("DEVFLOW_TOKEN", &reader);
    shell.fails(&publish, "needs the scope write:package").await;
    assert!(shell.run("dart pub token list").await.contains(BASE));
    shell
        .fails(
            &format!("DEVFLOW_TOKEN=wrong\n{publish}"),
            "Invalid token for",
        )
        .await;

    for (directory, base) in [("direct", BASE), ("virtual", &all)] {
        shell.write(
            &format!("{directory}/pubspec.yaml"),
            pubspec("app", "1.0.0", ""),
        );
        let main = "import 'package:demo/demo.dart';\nvoid main() => print('uses $base');";
        shell.write(&format!("{directory}/main.dart"), main);
        let install = format!("cd {directory}\n{}\ndart main.dart", step(base, "Install"));
        shell.fails(&install, "authentication required").await;
        let output = shell
            .run(&format!("{}\n{install}", step(base, "Set up")))
            .await;
        assert!(output.contains("uses 1.0.0"), "{output}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn dart_reports_discontinued_and_retracted_packages_of_a_remote() {
    let Some(mut shell) = start_shell() else {
        return;
    };
    let (h, upstream) = (
        Harness::start(crate::registry_languages::ALL).await,
        start_upstream().await,
    );
    h.virtual_registry("pub", &upstream.url(BASE), Default::default())
        .await;
    shell.set("PUB_HOSTED_URL", &h.url("/api/registries/alice/remote"));
    for (rest, version, note) in [
        ("", "base 1.0.0", "discontinued replaced by better"),
        (
            "dependency_overrides: {base: 1.1.0}",
            "base 1.1.0",
            "retracted",
        ),
    ] {
        let rest = format!("dependencies: {{base: any}}\n{rest}");
        shell.write("app/pubspec.yaml", pubspec("app", "1.0.0", &rest));
        let output = shell
            .run("cd app; dart pub get; dart pub get --enforce-lockfile")
            .await;
        assert!(
            output.contains(version) && output.contains(note),
            "{output}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: starts dart in several new home directories"]
async fn dart_follows_the_pages_and_still_installs_public_packages() {
    Box::pin(follow_pages("pub", &["dart"])).await;
}
