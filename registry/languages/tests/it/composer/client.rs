//! The `composer` client, with Packagist turned off.

use registry_protocol::{Release, Setup};
use registry_testkit::harness::archive::tar_gz;
use registry_testkit::harness::client::Shell;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::VirtualSettings;
use serde_json::json;

use super::{BASE, package, publish, put, start_packagist};
use crate::registry_management::set_up::follow_pages;

fn start_shell(h: &Harness) -> Option<Shell> {
    let mut shell = Shell::with(&["composer", "git", "curl"])?;
    shell.set("DEVFLOW_TOKEN", &h.token);
    for name in [
        "COMPOSER_ALLOW_SUPERUSER",
        "COMPOSER_NO_INTERACTION",
        "COMPOSER_NO_AUDIT",
    ] {
        shell.set(name, "1");
    }
    shell.write(
        ".composer/config.json",
        r#"{"repositories": {"packagist.org": false}}"#,
    );
    shell.write("composer.json", "{}");
    Some(shell)
}

/// Returns one step of the instructions for `acme/lib` 1.0.0.
fn step(h: &Harness, base: &str, is_private: bool, title: &str) -> String {
    let release = Release {
        version: "1.0.0".to_owned(),
        ..Release::default()
    };
    let setup = Setup {
        url: &h.url(base),
        label: "alice",
        is_private,
        package: Some(("acme/lib", &release)),
    };
    let steps = h.server.format("composer").unwrap().instructions(&setup);
    steps.into_iter().find(|it| it.title == title).unwrap().text
}

#[tokio::test(flavor = "multi_thread")]
async fn composer_installs_private_packages_also_through_a_virtual_registry() {
    let (h, [packagist, _host]) = (
        Harness::start(crate::registry_languages::ALL).await,
        start_packagist().await,
    );
    let Some(shell) = start_shell(&h) else { return };
    let manifest = json!({"name": "acme/lib", "require": {"acme/base": "^1.0 || 2.*@dev"}, "autoload": {"files": ["lib.php"]}});
    shell.write("lib/composer.json", manifest.to_string());
    shell.write("lib/lib.php", "<?php echo '[lib]';");
    let commit = "cd lib; git init -q; git add .; git -c user.name=alice -c user.email=alice@example.org commit -qm lib";
    shell
        .run(&format!("{commit}\n{}", step(&h, BASE, true, "Publish")))
        .await;
    let base = tar_gz(&[("composer.json", br#"{"name": "acme/base"}"#)]);
    expect(201, h.send(put(BASE, "1.2.0", base)).await);
    let state = json!({"state": "deprecated", "reason": "acme/next"});
    assert!(
        h.manage("PUT", ("composer", "acme/base"), "/1.2.0/state", state)
            .await
            .status
            < 300
    );

    let install = step(&h, BASE, true, "Install");
    shell
        .fails(
            &format!("{}\n{install}", step(&h, BASE, false, "Set up")),
            "authentication",
        )
        .await;
    let rest = "test -f vendor/acme/base/composer.json\nphp vendor/autoload.php";
    let output = shell
        .run(&format!(
            "{}\n{install}\n{rest}",
            step(&h, BASE, true, "Set up")
        ))
        .await;
    assert!(
        output.contains("Use acme/next instead") && output.contains("[lib]"),
        "{output}"
    );

    // In another project, since the search also finds installed packages.
    let search = "mkdir empty; cp composer.json empty; composer -d empty search acme/l";
    assert!(shell.run(search).await.contains("acme/lib"));

    let rules = VirtualSettings {
        deny: vec!["denied/*".to_owned()],
        ..VirtualSettings::default()
    };
    let all = h.virtual_registry("composer", &packagist.url, rules).await;
    let script =
        "rm -r vendor composer.lock\ncomposer require 'public/log:>=2'\nphp vendor/autoload.php";
    let output = shell
        .run(&format!("{}\n{script}", step(&h, &all, true, "Set up")))
        .await;
    assert!(
        output.contains("[lib]") && output.contains("[c2]"),
        "{output}"
    );
    shell
        .fails(
            "composer require denied/a:1.0",
            "rules do not allow denied/a",
        )
        .await;

    // Without a token, although the registry has private packages and lacks a required name.
    h.publish_publicly().await;
    let (provided, required) = (
        json!({"psr/log-implementation": "1.0"}),
        json!({"public/log": "^2"}),
    );
    publish(
        &h,
        "1.0.0",
        &json!({"name": "acme/open", "provide": provided, "require": required}),
    )
    .await;
    publish(
        &h,
        "dev-feature/x",
        &json!({"name": "acme/app", "require": {"psr/log-implementation": "*"}}),
    )
    .await;
    let script =
        "composer require acme/open acme/app:dev-feature/x\ntest -f vendor/acme/app/composer.json";
    let start = "rm .composer/auth.json; mkdir anonymous; cd anonymous; echo {} >composer.json";
    shell
        .run(&format!(
            "{start}\n{}\n{script}",
            step(&h, &all, false, "Set up")
        ))
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn versions_are_normalised_and_ordered_as_composer_does() {
    let h = Harness::start(crate::registry_languages::ALL).await;
    let Some(shell) = start_shell(&h) else { return };
    let versions = "1 v1.1 1.2.3.4 1.02.1 2.0-a 2.0.0b2 2.0_beta.10 2.0-RC1-dev 2.0-rc1 2.0-stable 2.0-pl3 2.0.0.p4.1 \
        2.1+build.5 2.2-dev 3.x-dev 3.1.Xdev dev-Feature/a 20240501 2024-05-02 2024.05.03.1200 20240504-1-b1 \
        1.2.3.4.5 1.0-final 1.0-beta- 1.x x-dev 1..2 2024-1 1.0-alpha..1 v";
    for version in versions.split(' ') {
        let status = h
            .send(put(BASE, version, package(&json!({"name": "acme/lib"}))))
            .await
            .status;
        assert!(matches!(status, 201 | 400), "{version}: {status}");
    }
    for file in ["lib.json", "lib~dev.json"] {
        shell.write(
            file,
            expect(200, h.get(&format!("{BASE}/p2/acme/{file}")).await).body,
        );
    }
    let script = r#"<?php
        // A distribution installs the classes on the include path; otherwise the program is an archive.
        if (!@include 'Composer/autoload.php') {
            Phar::loadPhar($argv[1], 'composer.phar');
            require 'phar://composer.phar/vendor/autoload.php';
        }
        $served = [];
        foreach (['lib.json', 'lib~dev.json'] as $file) {
            $list = array_column(json_decode(file_get_contents($file), true)['packages']['acme/lib'], 'version_normalized', 'version');
            $sorted = Composer\Semver\Semver::rsort(array_map('strval', array_keys($list)));
            if ($file == 'lib.json' && $sorted != array_keys($list)) echo 'order: ', implode(' ', $sorted), "\n";
            $served += $list;
        }
        foreach (array_slice($argv, 2) as $version) {
            try { $normal = (new Composer\Semver\VersionParser)->normalize($version); } catch (Exception $e) { $normal = null; }
            if ($normal !== ($served[$version] ?? null)) echo "$version: $normal\n";
        }
        echo count($served);"#;
    shell.write("compare.php", script);
    assert_eq!(
        shell
            .run(&format!(
                "php compare.php $(command -v composer) {versions}"
            ))
            .await,
        "21"
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: starts composer in several new home directories"]
async fn composer_follows_the_pages_and_still_installs_public_packages() {
    Box::pin(follow_pages("composer", &["composer"])).await;
}
