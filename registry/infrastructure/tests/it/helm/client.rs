//! The `helm` client.

use registry_protocol::{Release, Setup};
use registry_testkit::harness::client::Shell;
use registry_testkit::harness::public::PublicRegistry;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::VirtualSettings;

use super::{BASE, chart, manifest, upload, upload_request};
use crate::registry_management::set_up::follow_pages;

fn start_shell(h: &Harness, programs: &[&str]) -> Option<Shell> {
    let mut shell = Shell::with(&[&["helm", "curl"][..], programs].concat())?;
    shell.set("DEVFLOW_TOKEN", &h.token);
    shell.set("URL", &h.url(BASE));
    Some(shell)
}

/// Returns one step of the instructions for version 1.0.0 of a chart in a private registry.
fn step(h: &Harness, base: &str, title: &str, name: &str) -> String {
    let release = Release {
        version: "1.0.0".to_owned(),
        ..Release::default()
    };
    let setup = Setup {
        url: &h.url(base),
        label: "alice",
        is_private: true,
        package: Some((name, &release)),
    };
    let steps = h.server.format("helm").unwrap().instructions(&setup);
    steps.into_iter().find(|it| it.title == title).unwrap().text
}

/// Writes version 1.0.0 of a chart whose one resource has the chart's name.
fn write_chart(shell: &Shell, name: &str, rest: &str) {
    shell.write(&format!("{name}/Chart.yaml"), manifest(name, "1.0.0", rest));
    let template = "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: from-{{ .Chart.Name }}\n";
    shell.write(&format!("{name}/templates/map.yaml"), template);
}

#[track_caller]
fn assert_has(output: &str, expected: &[&str]) {
    assert!(
        expected.iter().all(|it| output.contains(it)),
        "{expected:?} is not in:\n{output}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn helm_searches_and_installs_a_private_chart_with_its_dependency() {
    let h = Harness::start(crate::registry_infrastructure::ALL).await;
    let Some(shell) = start_shell(&h, &[]) else {
        return;
    };
    let step = |title, name| step(&h, BASE, title, name);
    write_chart(
        &shell,
        "base",
        "description: \"Caf\u{e9} \\x85\\u2028 \u{1f600}\"\nunknown: field\n",
    );
    shell.run(&step("Publish", "base")).await;
    shell
        .fails(&step("Publish", "base"), "already exists")
        .await;
    shell
        .fails("helm repo add alice $URL", "401 Unauthorized")
        .await;
    shell.run(&step("Set up", "base")).await;

    write_chart(&shell, "app", &step("Use as a dependency", "base"));
    shell
        .run(&format!(
            "helm dependency update app\n{}",
            step("Publish", "app")
        ))
        .await;
    // `helm template` takes the same arguments, and contacts no cluster.
    let install = step("Install", "app").replace("helm install", "helm template");
    let output = shell.run(&install).await;
    assert_has(&output, &["from-app", "from-base"]);

    upload(&h, chart("base", "v2.0.0+build", "")).await;
    let search = "helm repo update\nhelm search repo alice --versions";
    assert_has(
        &shell.run(search).await,
        &["alice/app", "v2.0.0+build", "Caf\u{e9}"],
    );
    shell
        .run("helm pull alice/base\ntest -f base-v2.0.0+build.tgz")
        .await;
    h.yank(("helm", "base"), "v2.0.0+build", "").await;
    assert!(!shell.run(search).await.contains("v2.0.0"));
}

#[tokio::test(flavor = "multi_thread")]
async fn helm_verifies_and_resolves_through_a_virtual_registry() {
    let (h, upstream) = (
        Harness::start(crate::registry_infrastructure::ALL).await,
        Harness::start(crate::registry_infrastructure::ALL).await,
    );
    let Some(shell) = start_shell(&h, &["gpg"]) else {
        return;
    };
    upstream.publish_publicly().await;
    let all = h
        .virtual_registry("helm", &upstream.url(BASE), VirtualSettings::default())
        .await;
    write_chart(&shell, "base", "keywords: [one, two]\n");
    let sign = format!(
        "trap 'gpgconf --kill gpg-agent' EXIT
        gpg --batch --passphrase '' --quick-generate-key alice rsa2048 sign never
        gpg --export-secret-keys >secret.gpg
        gpg --export >public.gpg
        helm package base --sign --key alice --keyring secret.gpg
        curl --fail-with-body -u alice:{} -F chart=@base-1.0.0.tgz -F prov=@base-1.0.0.tgz.prov {}/api/charts
        rm base-1.0.0.*",
        upstream.token,
        upstream.url(BASE),
    );
    shell.run(&sign).await;
    upload(&h, chart("unsigned", "1.0.0", "")).await;
    shell.run(&step(&h, &all, "Set up", "base")).await;
    let verify = "helm pull --verify --keyring public.gpg";
    assert_has(
        &shell.run(&format!("{verify} alice/base")).await,
        &["Signed by: alice", "Chart Hash Verified"],
    );
    shell
        .fails(&format!("{verify} alice/unsigned"), "provenance")
        .await;

    write_chart(
        &shell,
        "app",
        &step(&h, &all, "Use as a dependency", "base"),
    );
    assert_has(
        &shell
            .run("helm dependency update app\nhelm template app")
            .await,
        &["from-base"],
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn helm_pushes_pulls_and_resolves_over_oci() {
    let h = Harness::start(crate::registry_infrastructure::ALL).await;
    let Some(mut shell) = start_shell(&h, &[]) else {
        return;
    };
    let host = h.forge.address.to_string();
    shell.set("HOST", &host);
    write_chart(&shell, "base", "");
    let push = "helm push base-1.0.0.tgz oci://$HOST/alice/charts --plain-http";
    shell
        .fails(&format!("helm package base\n{push}"), "401")
        .await;
    let login =
        "echo $DEVFLOW_TOKEN | helm registry login $HOST --plain-http -u alice --password-stdin";
    shell.run(&format!("{login}\n{push}")).await;
    shell
        .run("mkdir pulled\nhelm pull oci://$HOST/alice/charts/base --plain-http -d pulled")
        .await;
    assert_eq!(
        shell.read("pulled/base-1.0.0.tgz"),
        shell.read("base-1.0.0.tgz")
    );

    let dependency = format!(
        "dependencies: [{{name: base, version: 1.x, repository: 'oci://{host}/alice/charts'}}]"
    );
    write_chart(&shell, "app", &dependency);
    let output = shell
        .run("helm dependency update app --plain-http\nhelm template app")
        .await;
    assert_has(&output, &["from-app", "from-base"]);
}

/// Charts in Helm's own Go module. The first three are from the former public repositories.
const REAL_CHARTS: [&str; 12] = [
    "pkg/action/testdata/charts/chart-with-compressed-dependencies-2.1.8.tgz",
    "pkg/action/testdata/charts/chart-with-compressed-dependencies/charts/mariadb-4.3.1.tgz",
    "cmd/helm/testdata/testcharts/chart-with-lib-dep/charts/common-0.0.5.tgz",
    "cmd/helm/testdata/testcharts/compressedchart-with-hyphens-0.1.0.tgz",
    "cmd/helm/testdata/testcharts/oci-dependent-chart-0.1.0.tgz",
    "cmd/helm/testdata/testcharts/pre-release-chart-0.1.0-alpha.tgz",
    "cmd/helm/testdata/testcharts/reqtest-0.1.0.tgz",
    "cmd/helm/testdata/testcharts/signtest-0.1.0.tgz",
    "pkg/chart/loader/testdata/frobnitz_backslash-1.2.3.tgz",
    "pkg/chart/loader/testdata/frobnitz_with_bom.tgz",
    "pkg/chartutil/testdata/import-values-from-enabled-subchart/parent-chart/charts/prod-v0.1.0.tgz",
    "pkg/repo/testdata/repository/sprocket-1.2.0.tgz",
];

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: downloads Helm's Go module"]
async fn real_charts_are_published_and_installed() {
    let h = Harness::start(crate::registry_infrastructure::ALL).await;
    let Some(shell) = start_shell(&h, &["go"]) else {
        return;
    };
    let module = "helm.sh/helm/v3@v3.22.2";
    if !shell
        .download(
            PublicRegistry::GO,
            &format!("go mod download {module}\nln -s \"$(go env GOMODCACHE)/{module}\" module"),
        )
        .await
    {
        return;
    }
    for path in REAL_CHARTS {
        upload(&h, shell.read(&format!("module/{path}"))).await;
    }
    let signature = shell.read("module/cmd/helm/testdata/testcharts/signtest-0.1.0.tgz.prov");
    expect(201, h.send(upload_request("prov", signature)).await);
    shell.run(&step(&h, BASE, "Set up", "app")).await;
    let pull = "for chart in $(helm search repo alice/ --devel --max-col-width 99 | cut -f1 | tail -n +2); do
            helm pull $chart --devel
        done
        helm pull alice/signtest --verify --keyring module/cmd/helm/testdata/helm-test-key.pub
        ls *.tgz | wc -l";
    assert_eq!(shell.run(pull).await.lines().last().unwrap().trim(), "12");
    let dependencies = ["mariadb", "common"]
        .map(|name| format!("- {{name: {name}, version: '*', repository: '@alice'}}\n"));
    write_chart(
        &shell,
        "app",
        &format!("dependencies:\n{}", dependencies.concat()),
    );
    let script = "helm dependency update app\nhelm template app\n\
        helm template alice/chart-with-compressed-dependencies";
    assert_has(
        &shell.run(script).await,
        &["app/charts/mariadb/", "dependencies/charts/mariadb/"],
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: starts helm in several new home directories"]
async fn helm_follows_the_pages_and_still_installs_public_packages() {
    Box::pin(follow_pages("helm", &["helm"])).await;
}
