//! Other clients of V2 feeds, because Chocolatey itself needs Windows.

use registry_testkit::harness::Harness;
use registry_testkit::harness::archive::zip;
use registry_testkit::harness::client::Shell;
use registry_upstream::VirtualSettings;

use super::{BASE, push};
use crate::registry_languages::nuget::client::{restored, shell, write_project};
use crate::registry_languages::nuget::nupkg;
use crate::registry_management::set_up::follow_pages;

const DEPENDS_ON_BASE: &str = "<dependencies><dependency id='base' version='0.5'/></dependencies>";

#[tokio::test(flavor = "multi_thread")]
async fn dotnet_pushes_and_restores_through_a_remote_of_a_v2_feed() {
    let Some(shell) = shell() else { return };
    let (h, upstream) = (
        Harness::start(crate::registry_languages::ALL).await,
        Harness::start(crate::registry_languages::ALL).await,
    );
    upstream.publish_publicly().await;
    // Enough versions for two pages.
    for minor in 0..105 {
        push(&upstream, "Base", &format!("0.{minor}"), "").await;
    }
    let all = h
        .virtual_registry(
            "chocolatey",
            &upstream.url(BASE),
            VirtualSettings::default(),
        )
        .await;
    shell.write(
        ".nuget/NuGet/NuGet.Config",
        "<configuration><packageSources><clear/></packageSources></configuration>",
    );
    shell.write("demo.nupkg", nupkg("demo", "1.0", DEPENDS_ON_BASE));
    write_project(
        &shell,
        "app/App.csproj",
        "",
        "<PackageReference Include='demo' Version='*'/>",
    );
    let (url, token) = (h.url(&all), &h.token);
    let script = format!(
        "dotnet nuget add source {url}/ --name forge --allow-insecure-connections \\
            --username token --password {token} --store-password-in-clear-text
        dotnet nuget push demo.nupkg --source forge --api-key {token}
        cd app; dotnet add package base"
    );
    shell.run(&script).await;
    assert_eq!(restored(&shell), ["Base/0.104.0", "demo/1.0.0"]);
}

/// Returns a package as `choco pack` makes it, as far as a client reads it.
fn package(id: &str, version: &str, rest: &str) -> Vec<u8> {
    let nuspec = format!(
        "<package xmlns='http://schemas.microsoft.com/packaging/2015/06/nuspec.xsd'><metadata><id>{id}</id>\
         <version>{version}</version><authors>Acme</authors><description>A tool</description><tags>admin</tags>\
         <packageSourceUrl>https://example.org/source</packageSourceUrl>{rest}</metadata></package>"
    );
    zip(&[
        (&format!("{id}.nuspec"), nuspec.as_bytes()),
        ("tools/chocolateyInstall.ps1", version.as_bytes()),
    ])
}

#[tokio::test(flavor = "multi_thread")]
async fn powershell_finds_and_saves_private_packages_with_their_dependencies() {
    let Some(mut shell) = Shell::with(&["pwsh"]) else {
        return;
    };
    shell.set("POWERSHELL_TELEMETRY_OPTOUT", "1");
    shell.set("POWERSHELL_UPDATECHECK", "Off");
    let h = Harness::start(crate::registry_languages::ALL).await;
    for (id, version, rest) in [
        ("base", "0.5.0", ""),
        ("demo", "1.9.0", DEPENDS_ON_BASE),
        ("demo", "1.10.0", DEPENDS_ON_BASE),
    ] {
        assert_eq!(
            h.send(crate::registry_languages::nuget::push_to(
                BASE,
                &package(id, version, rest)
            ))
            .await
            .status,
            201
        );
    }
    let (url, token) = (h.url(BASE), &h.token);
    let script = format!(
        "$ErrorActionPreference = 'Stop'
        Unregister-PSResourceRepository PSGallery
        Register-PSResourceRepository forge -Uri {url}/api/v2 -Trusted
        $credential = [pscredential]::new('token', (ConvertTo-SecureString '{token}' -AsPlainText))
        $from = @{{Repository = 'forge'; Credential = $credential}}
        Find-PSResource demo @from | ForEach-Object {{ \"latest $($_.Version)\" }}
        Find-PSResource demo -Version '[1.0, 1.10)' @from | ForEach-Object {{ \"range $($_.Version)\" }}
        Find-PSResource 'ba*' @from | ForEach-Object {{ \"pattern $($_.Name)\" }}
        Save-PSResource demo -Version 1.9.0 -AsNupkg -Path saved @from"
    );
    shell.write("test.ps1", script);
    let output = shell.run("mkdir saved; pwsh -NoProfile test.ps1").await;
    assert!(
        output.contains("latest 1.10.0\nrange 1.9.0\npattern base\n"),
        "{output}"
    );
    assert_eq!(
        shell.read("saved/demo.1.9.0.nupkg"),
        package("demo", "1.9.0", DEPENDS_ON_BASE)
    );
    assert_eq!(
        shell.read("saved/base.0.5.0.nupkg"),
        package("base", "0.5.0", "")
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn choco_follows_the_pages_and_still_installs_public_packages() {
    Box::pin(follow_pages("chocolatey", &["choco"])).await;
}
