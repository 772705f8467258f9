//! The .NET SDK, set up with the registry's own instructions.

use registry_protocol::{Release, Setup};
use registry_testkit::harness::client::Shell;
use registry_testkit::harness::public::PublicRegistry;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::VirtualSettings;
use serde_json::Value;

use super::{BASE, get_json, push};
use crate::registry_management::set_up::follow_pages;

/// The settings that keep the SDK from contacting other servers and from leaving processes behind.
const VARIABLES: [(&str, &str); 9] = [
    ("DOTNET_CLI_TELEMETRY_OPTOUT", "1"),
    ("DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE", "true"),
    ("DOTNET_SKIP_WORKLOAD_INTEGRITY_CHECK", "true"),
    ("DOTNET_GENERATE_ASPNET_CERTIFICATE", "false"),
    ("DOTNET_NUGET_SIGNATURE_VERIFICATION", "false"),
    ("DOTNET_NOLOGO", "1"),
    ("MSBUILDDISABLENODEREUSE", "1"),
    ("UseSharedCompilation", "false"),
    ("NuGetAudit", "false"),
];

const FORGET_PACKAGES: &str = "rm -rf ~/.nuget/packages ~/.local/share/NuGet ~/app/obj";

/// Returns the commands of an instruction for the feed at `url` and the package `Demo.Lib` 1.0.0.
fn instruction(title: &str, url: &str) -> String {
    let release = Release {
        version: "1.0.0".to_owned(),
        ..Release::default()
    };
    let setup = Setup {
        url,
        label: "forge",
        is_private: true,
        package: Some(("Demo.Lib", &release)),
    };
    let format = crate::registry_languages::ALL
        .iter()
        .find(|it| it.name() == "nuget")
        .unwrap();
    format
        .instructions(&setup)
        .into_iter()
        .find(|it| it.title == title)
        .unwrap()
        .text
}

pub(crate) fn shell() -> Option<Shell> {
    let mut shell = Shell::with(&["dotnet"])?;
    for (name, value) in VARIABLES {
        shell.set(name, value);
    }
    Some(shell)
}

/// Makes a feed the only source, by its V3 or V2 address.
async fn use_feed(shell: &mut Shell, h: &Harness, path: &str, is_v2: bool) {
    shell.set("DEVFLOW_TOKEN", &h.token);
    shell.write(
        ".nuget/NuGet/NuGet.Config",
        "<configuration><packageSources><clear/></packageSources></configuration>",
    );
    let commands = instruction("Set up", &h.url(path));
    shell.run(FORGET_PACKAGES).await;
    shell
        .run(&if is_v2 {
            commands.replace("/index.json", "")
        } else {
            commands
        })
        .await;
}

pub(crate) fn write_project(shell: &Shell, path: &str, properties: &str, items: &str) {
    let properties = format!(
        "<PropertyGroup><TargetFramework>net10.0</TargetFramework>{properties}</PropertyGroup>"
    );
    shell.write(
        path,
        format!(
            "<Project Sdk='Microsoft.NET.Sdk'>{properties}<ItemGroup>{items}</ItemGroup></Project>"
        ),
    );
}

/// Returns the packages that the project `app` has restored.
pub(crate) fn restored(shell: &Shell) -> Vec<String> {
    let assets: Value = serde_json::from_slice(&shell.read("app/obj/project.assets.json")).unwrap();
    assets["libraries"]
        .as_object()
        .unwrap()
        .keys()
        .cloned()
        .collect()
}

const DEPENDS_ON_BASE: &str =
    "<dependencies><dependency id='Demo.Base' version='0.5'/></dependencies>";

#[tokio::test(flavor = "multi_thread")]
async fn dotnet_pushes_a_private_package_with_symbols_and_installs_it() {
    let Some(mut shell) = shell() else { return };
    let h = Harness::start(crate::registry_languages::ALL).await;
    use_feed(&mut shell, &h, BASE, false).await;
    push(&h, "Demo.Base", "0.5", "").await;
    let symbols =
        "<IncludeSymbols>true</IncludeSymbols><SymbolPackageFormat>snupkg</SymbolPackageFormat>";
    write_project(
        &shell,
        "lib/Demo.Lib.csproj",
        symbols,
        "<PackageReference Include='Demo.Base' Version='0.5'/>",
    );
    shell.write("lib/Library.cs", "public class Library {}");
    let publish = instruction("Publish", "");
    shell
        .run(&format!("cd lib\n{publish}\n{FORGET_PACKAGES}"))
        .await;
    shell
        .fails(
            &format!("cd lib\n{}", publish.lines().last().unwrap()),
            "version 1.0.0 already exists",
        )
        .await;

    // A debugger takes the GUID from the assembly's CodeView record.
    let assembly = shell.read("lib/bin/Release/net10.0/Demo.Lib.dll");
    let record = &assembly[assembly.windows(4).position(|it| it == b"RSDS").unwrap() + 4..];
    let guid =
        hex::encode([3, 2, 1, 0, 5, 4, 7, 6, 8, 9, 10, 11, 12, 13, 14, 15].map(|at| record[at]));
    let pdb = expect(
        200,
        h.get(&format!(
            "{BASE}/symbols/demo.lib.pdb/{guid}FFFFFFFF/demo.lib.pdb"
        ))
        .await,
    );
    assert_eq!(pdb.body, shell.read("lib/bin/Release/net10.0/Demo.Lib.pdb"));

    write_project(&shell, "app/App.csproj", "", "");
    shell
        .run(&format!("cd app\n{}", instruction("Install", "")))
        .await;
    assert_eq!(restored(&shell), ["Demo.Base/0.5.0", "Demo.Lib/1.0.0"]);
    assert!(
        shell
            .run("dotnet package search demo")
            .await
            .contains("Demo.Lib")
    );
    let anonymous =
        "NuGetPackageSourceCredentials_forge='Username=bob;Password=wrong' dotnet restore app";
    shell
        .fails(&format!("{FORGET_PACKAGES}; {anonymous}"), "401")
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn dotnet_unlists_and_installs_with_both_protocols() {
    let Some(mut shell) = shell() else { return };
    for is_v2 in [false, true] {
        let h = Harness::start(crate::registry_languages::ALL).await;
        use_feed(&mut shell, &h, BASE, is_v2).await;
        push(&h, "Demo.Base", "0.5", "").await;
        for version in ["1.0.0", "2.0.0"] {
            shell.write(
                &format!("out/{version}.nupkg"),
                super::nupkg("Demo.Lib", version, DEPENDS_ON_BASE),
            );
        }
        let options = "--source forge --api-key \"$DEVFLOW_TOKEN\"";
        shell
            .run(&format!("dotnet nuget push 'out/*.nupkg' {options}"))
            .await;
        shell
            .run(&format!(
                "dotnet nuget delete Demo.Lib 2.0.0 --non-interactive {options}"
            ))
            .await;
        assert_eq!(
            get_json(&h, "registration/demo.lib/2.0.0.json").await["listed"],
            false
        );
        write_project(&shell, "app/App.csproj", "", "");
        shell.run("cd app; dotnet add package demo.lib").await;
        assert_eq!(restored(&shell), ["Demo.Base/0.5.0", "Demo.Lib/1.0.0"]);
        let found = shell.run("dotnet package search lib").await;
        assert!(
            found.contains("Demo.Lib") && found.contains("1.0.0"),
            "{found}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn dotnet_restores_through_a_virtual_registry() {
    let Some(mut shell) = shell() else { return };
    let (h, upstream) = (
        Harness::start(crate::registry_languages::ALL).await,
        Harness::start(crate::registry_languages::ALL).await,
    );
    upstream.publish_publicly().await;
    // Enough versions for several pages in both protocols.
    for minor in 0..130 {
        push(&upstream, "Demo.Base", &format!("0.{minor}"), "").await;
    }
    push(&upstream, "Demo.Lib", "99.0", "").await;
    push(&h, "Demo.Lib", "1.0", DEPENDS_ON_BASE).await;
    let all = h
        .virtual_registry("nuget", &upstream.url(BASE), VirtualSettings::default())
        .await;
    for is_v2 in [false, true] {
        use_feed(&mut shell, &h, &all, is_v2).await;
        write_project(
            &shell,
            "app/App.csproj",
            "",
            "<PackageReference Include='Demo.Lib' Version='*'/>",
        );
        shell.run("cd app; dotnet add package Demo.Base").await;
        assert_eq!(restored(&shell), ["Demo.Base/0.129.0", "Demo.Lib/1.0.0"]);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: publishes the packages that the SDK and Debian carry"]
async fn real_packages_are_published_and_restored() {
    let Some(mut shell) = shell() else { return };
    let download = "apt-get download nupkg-newtonsoft.json.6.0.8 nupkg-nunit.2.6.4 nupkg-nunit.mocks.2.6.4 nupkg-nunit.runners.2.6.4
        for file in *.deb; do dpkg -x \"$file\" debian; done";
    if !shell.download(PublicRegistry::DEBIAN, download).await {
        return;
    }
    let h = Harness::start(crate::registry_languages::ALL).await;
    use_feed(&mut shell, &h, BASE, false).await;
    let publish = "mkdir real; find debian \"$(dirname \"$(realpath \"$(command -v dotnet)\")\")\" -name '*.nupkg' -exec cp {} real ';'
        dotnet nuget push 'real/*.nupkg' --source forge --api-key \"$DEVFLOW_TOKEN\"";
    shell.run(publish).await;
    let found = get_json(&h, "query?prerelease=true&semVerLevel=2.0.0&take=100").await;
    let packages = found["data"].as_array().unwrap();
    assert!(packages.len() >= 12, "{found}");
    let item =
        |package: &Value| match ["id", "version"].map(|field| package[field].as_str().unwrap()) {
            ["NUnit", _] => String::new(),
            [id, version] if id.contains("Templates") => {
                format!("<PackageDownload Include='{id}' Version='[{version}]'/>")
            }
            [id, version] => format!("<PackageReference Include='{id}' Version='{version}'/>"),
        };
    // Otherwise the SDK's own copy of FSharp.Core would be a source too.
    let properties = "<DisableImplicitLibraryPacksFolder>true</DisableImplicitLibraryPacksFolder>";
    write_project(
        &shell,
        "app/App.csproj",
        properties,
        &String::from_iter(packages.iter().map(item)),
    );
    for is_v2 in [false, true] {
        use_feed(&mut shell, &h, BASE, is_v2).await;
        shell.run("dotnet restore app").await;
        assert!(restored(&shell).contains(&"NUnit/2.6.4".to_owned()));
        assert_eq!(
            shell.run("ls .nuget/packages").await.lines().count(),
            packages.len()
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: starts dotnet in several new home directories"]
async fn dotnet_follows_the_pages_and_still_installs_public_packages() {
    Box::pin(follow_pages("nuget", &["dotnet", "zip"])).await;
}
