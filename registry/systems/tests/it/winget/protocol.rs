//! Publishing manifests and reading them as winget does.

use platform_testkit::Request;
use registry_protocol::Setup;
use registry_testkit::harness::client::Shell;
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use registry_upstream::VirtualSettings;
use serde_json::{Value, json};

use super::{
    BASE, data, form, installer, manifests, search_request, sha256, singleton, texts, upload,
};
use crate::registry_management::set_up::follow_pages;

fn installer_path(package: &Value) -> &str {
    let url = package["Versions"][0]["Installers"][0]["InstallerUrl"].as_str();
    url.unwrap().strip_prefix("http://forge.example").unwrap()
}

#[tokio::test]
async fn manifests_are_merged_and_installers_inherit_what_applies_to_them() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    expect(201, h.send(form(BASE, &manifests(), &[b"setup"])).await);
    let package = data(&h, "acme.demo").await;
    let version = &package["Versions"][0];
    assert_eq!(package["PackageIdentifier"], "Acme.Demo");
    assert_eq!(version["PackageVersion"], "1.10");
    assert_eq!(version["DefaultLocale"]["Tags"], json!(["cli", "7"]));
    assert_eq!(
        version["Locales"],
        json!([{"PackageLocale": "de-DE", "PackageName": "Werkzeug"}])
    );
    let (wix, msix) = (&version["Installers"][0], &version["Installers"][1]);
    assert_eq!(
        wix["InstallerSwitches"],
        json!({"Silent": "/quiet", "Log": "/l"})
    );
    assert_eq!(
        wix["Dependencies"]["PackageDependencies"][0]["MinimumVersion"],
        "2.0"
    );
    assert_eq!(
        json!([
            wix["InstallerType"],
            wix["Scope"],
            wix["ProductCode"],
            wix["InstallerSuccessCodes"]
        ]),
        json!(["wix", "machine", "{AB-12}", [3010]])
    );
    assert_eq!(
        json!([
            msix["InstallerType"],
            msix["ProductCode"],
            msix["RequireExplicitUpgrade"],
            msix["InstallerUrl"]
        ]),
        json!(["msix", null, true, "https://example.org/setup.msi"])
    );
    assert_eq!(
        expect(200, h.get(installer_path(&package)).await).body,
        b"setup"
    );
    assert_eq!(h.count("registry_dependencies").await, 1);
}

#[tokio::test]
async fn versions_are_ordered_selected_and_deleted() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let ordered = [
        "Latest", "v2", "1.10", "1.9.1", "1.0", "1.0-beta", "Unknown",
    ];
    for at in [3, 0, 6, 1, 5, 2, 4] {
        expect(
            201,
            h.send(upload(singleton("Acme.Demo", ordered[at], "")))
                .await,
        );
    }
    let versions = async |id: &str| texts(&data(&h, id).await["Versions"], "PackageVersion");
    assert_eq!(versions("Acme.Demo").await, ordered);
    assert_eq!(versions("Acme.Demo?Version=1.10").await, ["1.10"]);
    h.assert_refused(
        upload(singleton("acme.demo", "1.10.0", "")),
        409,
        "already exists",
    )
    .await;
    let delete = async |path: &str| {
        h.send(Request::new("DELETE", &format!("{BASE}/{path}")))
            .await
    };
    expect(204, delete("packages/Acme.Demo/versions/v2").await);
    for id in [
        "Acme.Demo?Version=v2",
        "Acme.Demo?Channel=beta",
        "Acme.Absent",
        "word",
    ] {
        assert_eq!(data(&h, id).await, Value::Null, "{id}");
    }
    expect(204, delete("packageManifests/Acme.Demo").await);
    assert_eq!(data(&h, "Acme.Demo").await, Value::Null);
}

#[tokio::test]
async fn the_custom_header_signs_in_and_gives_installer_addresses_that_need_no_token() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    expect(201, h.send(form(BASE, &manifests(), &[b"setup"])).await);
    let request = || Request::get(&format!("{BASE}/packageManifests/Acme.Demo"));
    assert_eq!(
        expect(401, h.forge.send(request()).await).json()[0]["ErrorCode"],
        401
    );
    let response = h
        .forge
        .send(request().header("Windows-Package-Manager", &h.token))
        .await;
    let package = expect(200, response).json()["Data"].take();
    let path = installer_path(&package);
    assert!(!path.contains(&h.token));
    assert_eq!(expect(200, h.forge.get(path).await).body, b"setup");
    expect(401, h.forge.get(path.split_once('?').unwrap().0).await);
}

#[tokio::test]
async fn manifests_are_read_as_windows_saves_them() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let text = |version| singleton("Acme.Demo", version, "").replace('\n', "\r\n");
    let utf16 = format!("\u{feff}{}", text("2"))
        .encode_utf16()
        .flat_map(u16::to_le_bytes)
        .collect();
    let latin1 = text("3")
        .chars()
        .map(|c| u8::try_from(c).unwrap())
        .collect();
    for bytes in [format!("\u{feff}{}", text("1")).into_bytes(), utf16, latin1] {
        expect(201, h.send(upload(bytes)).await);
    }
    let package = data(&h, "Acme.Demo").await;
    for at in 0..3 {
        assert_eq!(
            package["Versions"][at]["DefaultLocale"]["ShortDescription"],
            "Makes café"
        );
    }
}

#[tokio::test]
async fn invalid_manifests_are_refused_with_their_cause() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let with = |rest: &str| singleton("Acme.Demo", "1.0", rest);
    let zip = "  InstallerType: zip\n  NestedInstallerType: exe\n";
    for (text, cause) in [
        ("- a list".to_owned(), "a manifest is invalid"),
        (singleton("Demo", "1.0", ""), "PackageIdentifier"),
        (singleton("Acme.Demo", "1/0", ""), "PackageVersion"),
        (with("").replace("License: MIT\n", ""), "has no License"),
        (with("").replace("x64", "sparc"), "Architecture must"),
        (with("").replace("https://", "file://"), "InstallerUrl must"),
        (
            with("").replace("singleton", "merged"),
            "send one singleton",
        ),
        (with("Licence: MIT\n"), "Licence"),
        (with("Channel: beta\n"), "Channel"),
        (with("Scope: all\n"), "Scope must"),
        (with("ReleaseDate: 31.01.2026\n"), "ReleaseDate must"),
        (
            with("Dependencies: {PackageDependencies: [{PackageIdentifier: a}]}\n"),
            "PackageDependencies",
        ),
        (
            with("Dependencies: {WindowsFeatures: [a b]}\n"),
            "WindowsFeatures",
        ),
        (
            with("  InstallerType: portable\n  Commands: [../demo]\n"),
            "which is a file name",
        ),
        (with("InstallerLocale: en_US\n"), "language tag"),
        (
            with("Markets: {AllowedMarkets: [US], ExcludedMarkets: [DE]}\n"),
            "Markets has both",
        ),
        (
            with("InstallerSuccessCodes: [5]\nExpectedReturnCodes: [{InstallerReturnCode: 5}]\n"),
            "a code is in both",
        ),
        (with(zip), "one entry in NestedInstallerFiles"),
        (
            with(&format!(
                "{zip}  NestedInstallerFiles: [{{RelativeFilePath: ../a.exe}}]\n"
            )),
            "within the archive",
        ),
        (with(&installer("x64", b"again")), "installer 2 is invalid"),
    ] {
        h.assert_refused(upload(text), 400, cause).await;
    }
    h.assert_refused(upload(with(&"#".repeat(1 << 20))), 413, "limit")
        .await;
}

#[tokio::test]
async fn manifests_that_do_not_fit_together_are_refused() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    for (at, from, to, cause) in [
        (0, "en-US", "fr-FR", "no defaultLocale manifest"),
        (1, "Scope:", "Moniker:", "Moniker does not belong"),
        (
            3,
            "PackageName:",
            "ProductCode:",
            "ProductCode does not belong",
        ),
        (
            3,
            "Version: 1.10\n",
            "Version: 1.11\n",
            "the manifests differ",
        ),
    ] {
        let mut all = manifests();
        all[at] = all[at].replace(from, to);
        h.assert_refused(form(BASE, &all, &[]), 400, cause).await;
    }
}

#[tokio::test]
async fn a_remote_verifies_installers_and_leaves_out_invalid_versions() {
    let (h, upstream) = (
        Harness::start(crate::registry_systems::ALL).await,
        StaticUpstream::start().await,
    );
    let version = |number: &str, architecture: &str| {
        json!({
            "PackageVersion": number,
            "DefaultLocale": {"PackageLocale": "en-US", "Publisher": "A", "PackageName": "B", "License": "C", "ShortDescription": "D"},
            "Channel": null,
            "Installers": [{
                "Architecture": architecture, "InstallerType": "exe", "Scope": null,
                "InstallerUrl": format!("{}/My%20Setup.exe", upstream.url), "InstallerSha256": sha256(b"setup"),
            }],
        })
    };
    let package = json!({"PackageIdentifier": "Other.Tool", "Versions": [version("1.0", "x64"), version("2.0", "sparc")]});
    upstream.put(
        "/packageManifests/Other.Tool",
        json!({"Data": package}).to_string(),
    );
    let all = h
        .virtual_registry("winget", &upstream.url, VirtualSettings::default())
        .await;
    let query = json!({"Query": {"KeyWord": "Other.Tool", "MatchType": "Substring"}});
    let found = expect(200, h.forge.send(search_request(&all, &query)).await).json();
    assert_eq!(
        texts(&found["Data"][0]["Versions"], "PackageVersion"),
        ["1.0"]
    );
    let response = expect(
        200,
        h.get(&format!("{all}/packageManifests/Other.Tool")).await,
    )
    .json();
    let path = installer_path(&response["Data"]);
    assert!(path.ends_with("/My%20Setup.exe"), "{path}");
    upstream.put("/My%20Setup.exe", "changed");
    expect(502, h.get(path).await);
    upstream.put("/My%20Setup.exe", "setup");
    assert_eq!(expect(200, h.get(path).await).body, b"setup");
}

#[tokio::test(flavor = "multi_thread")]
async fn powershell_publishes_with_the_instructions() {
    let Some(mut shell) = Shell::with(&["pwsh", "curl"]) else {
        return;
    };
    let h = Harness::start(crate::registry_systems::ALL).await;
    shell.set("DEVFLOW_TOKEN", &h.token);
    shell.set("POWERSHELL_TELEMETRY_OPTOUT", "1");
    shell.set("POWERSHELL_UPDATECHECK", "Off");
    for (at, text) in manifests().iter().enumerate() {
        shell.write(&format!("part {at}.yaml"), text);
    }
    let setup = Setup {
        url: &h.url(BASE),
        label: "forge",
        is_private: true,
        package: None,
    };
    let format = crate::registry_systems::ALL
        .iter()
        .find(|it| it.name() == "winget")
        .unwrap();
    let publish = format.instructions(&setup).pop().unwrap();
    shell.write("publish.ps1", publish.text.replace("curl.exe", "curl"));
    shell.run("pwsh -NoProfile publish.ps1").await;
    assert_eq!(
        data(&h, "Acme.Demo").await["Versions"][0]["Locales"][0]["PackageName"],
        "Werkzeug"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn winget_follows_the_pages_and_still_installs_public_packages() {
    Box::pin(follow_pages("winget", &["winget"])).await;
}
