//! Suites, architectures, hashed indexes, source packages and bad input.

use futures_util::future::join_all;
use platform_testkit::Request;
use registry_testkit::harness::archive::{multipart, tar_gz, tar_gz_bomb};
use registry_testkit::harness::{Harness, expect};
use serde_json::Value;

use super::{BASE, ar, by_hash, control, deb, deb_with_archive, dsc, index, upload, upload_source};
use crate::registry_systems::distro::{assert_ascending, new_key, sha256, shown_commands};

#[test]
fn versions_are_in_the_order_of_dpkg() {
    assert_ascending(
        "debian",
        "0.9 1.0~~ 1.0~~a 1.0~ 1.0~rc1 1.0 1.0-1~bpo1 1.0-1 1.0-1+b1 1.0-2 1.0-10 1.0A 1.0a 1.0+dfsg \
         1.0-1-1 1.0.1 1.02 1.10 99999999999999999999999 1:0.1 2:0 10:0",
    );
}

#[tokio::test]
async fn a_version_has_one_content_per_architecture_in_each_suite() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let package = |version, architecture| deb(control("demo", version, architecture));
    let places = ["stable/main", "testing/contrib", "sid/main"];
    let uploads = places.map(|place| h.send(upload(place, package("1:2.0", "amd64"))));
    for response in join_all(uploads).await {
        expect(201, response);
    }
    for architecture in ["riscv64", "all"] {
        expect(
            201,
            h.send(upload("stable/main", package("1:2.0", architecture)))
                .await,
        );
    }
    let other = || deb(control("demo", "1:2.0", "amd64") + "Section: other\n");
    for (place, content, cause) in [
        ("stable/main", package("1:2.0", "amd64"), "already exists"),
        ("sid/main", other(), "already exists with other content"),
        (
            "new/main",
            package("1:2.00", "amd64"),
            "already exists as 1:2.0",
        ),
    ] {
        h.assert_refused(upload(place, content), 409, cause).await;
    }
    let release = h
        .get("/api/packages/alice/apt/dists/stable/Release")
        .await
        .text();
    assert!(release.contains("Architectures: all amd64 arm64 riscv64\nComponents: main\n"));
    for path in ["stable/main/binary-all", "testing/contrib/binary-amd64"] {
        let listed = index(&h, BASE, &format!("{path}/Packages")).await;
        let file = expect(
            200,
            h.get(&format!("{BASE}/{}", listed[0]["filename"])).await,
        );
        assert_eq!(
            (listed.len(), &sha256(file.body)),
            (1, &listed[0]["sha256"])
        );
    }
    expect(
        404,
        h.get(&format!("{BASE}/pool/sid/main/demo_1:2.0_all.deb"))
            .await,
    );

    let delete = async |place: &str, architecture: &str| {
        let path = format!("{BASE}/pool/{place}/demo/1:2.0/{architecture}");
        h.send(Request::new("DELETE", &path)).await
    };
    for place in places {
        expect(204, delete(place, "amd64").await);
        expect(404, delete(place, "amd64").await);
        expect(
            404,
            h.get(&format!("{BASE}/pool/{place}/demo_1:2.0_amd64.deb"))
                .await,
        );
    }
    assert!(
        index(&h, BASE, "stable/main/binary-amd64/Packages")
            .await
            .is_empty()
    );
    h.assert_refused(upload("sid/main", other()), 409, "other content")
        .await;
    expect(204, delete("stable/main", "all").await);
    expect(204, delete("stable/main", "riscv64").await);
    assert_eq!(h.count("registry_versions WHERE deletion IS NULL").await, 0);
}

#[tokio::test]
async fn of_several_contents_for_one_suite_one_wins() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let request = |section: &str| {
        let content = deb(control("demo", "1.0", "amd64") + &format!("Section: {section}\n"));
        h.send(upload("sid/main", content))
    };
    let responses = join_all(["a", "b", "c"].map(request)).await;
    let mut statuses = Vec::from_iter(responses.iter().map(|it| it.status));
    statuses.sort_unstable();
    assert_eq!(statuses, [201, 409, 409]);
    let winner = ["a", "b", "c"][responses.iter().position(|it| it.status == 201).unwrap()];
    let listed = index(&h, BASE, "sid/main/binary-amd64/Packages").await;
    assert_eq!(listed[0]["section"], winner);
    assert!(
        shown_commands(&h, "debian")
            .await
            .contains("] URL sid main")
    );
}

#[tokio::test]
async fn each_suite_keeps_its_own_build_of_a_version() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let build = |suite: &str| deb(control("demo", "1.0", "amd64") + &format!("Section: {suite}\n"));
    let request = |suite: &str, built_for: &str| upload(&format!("{suite}/main"), build(built_for));
    let suites = ["a", "b", "c"];
    for response in join_all(suites.map(|suite| h.send(request(suite, suite)))).await {
        expect(201, response);
    }
    for suite in [suites, suites].concat() {
        let listed = index(&h, BASE, &format!("{suite}/main/binary-amd64/Packages")).await;
        assert_eq!(
            (listed.len(), &listed[0]["sha256"]),
            (1, &sha256(build(suite)))
        );
        let file = h.get(&format!("{BASE}/{}", listed[0]["filename"])).await;
        assert_eq!(file.body, build(suite));

        let path = format!("{BASE}/pool/{suite}/main/demo/1.0/amd64");
        expect(204, h.send(Request::new("DELETE", &path)).await);
        for other in suites.iter().filter(|it| **it != suite) {
            h.assert_refused(request(suite, other), 409, "other content")
                .await;
        }
        expect(201, h.send(request(suite, suite)).await);
    }
    for suite in suites {
        let (pool, code) = (format!("{BASE}/pool/{suite}/main"), suite.as_bytes());
        let text = dsc("demo.tar.gz", code);
        let parts = [
            ("file", "a.dsc", text.as_bytes()),
            ("file", "demo.tar.gz", code),
        ];
        let put = Request::new("PUT", &format!("{pool}/upload"));
        expect(201, h.send(multipart(put, &[], &parts)).await);
        let listed = index(&h, BASE, &format!("{suite}/main/source/Sources")).await;
        assert!(listed[0]["checksums-sha256"].contains(&sha256(code)));
        let file = h
            .get(&format!("{pool}/demo-lib/1.0.0/source/demo.tar.gz"))
            .await;
        assert_eq!(file.text(), suite);
    }
}

#[tokio::test]
async fn files_of_an_earlier_release_stay_available_on_every_frontend() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let suite = format!("{BASE}/dists/stable");
    let mut releases = Vec::new();
    for version in ["1", "2", "3"] {
        releases.push(expect(200, h.get(&format!("{suite}/InRelease")).await).text());
        expect(
            201,
            h.send(upload(
                "stable/main",
                deb(control("demo", version, "amd64")),
            ))
            .await,
        );
    }
    let other = h.forge.add_frontend("second").await;
    for release in &releases {
        for file in [
            "main/binary-amd64/Packages",
            "main/binary-amd64/Packages.gz",
        ] {
            let path = format!("{suite}/{}", by_hash(release, file));
            for address in [h.forge.address, other.http] {
                let response = Request::get(&path).token(&h.token).send(address).await;
                assert!(path.ends_with(&sha256(expect(200, response).body)));
            }
        }
    }
    let private = format!(
        "{suite}/{}",
        by_hash(&releases[2], "main/binary-amd64/Packages")
    );
    expect(404, h.forge.send(Request::get(&private).by("bob")).await);

    let retained = h.count("registry_cache").await;
    expect(200, h.get(&format!("{BASE}/dists/unknown/InRelease")).await);
    assert_eq!(h.count("registry_cache").await, retained);
}

#[tokio::test]
async fn control_fields_cannot_change_what_the_registry_states() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let fields = "filename: pool/other.deb\nSIZE : 1\nSHA256: 00\nMD5sum: 00\nStatus: install ok\n\
         X-Note: a\rFilename: b\nDescription: short\n .\n Package: other\n \x01\n end\n";
    let content = deb(control("demo", "1.0", "amd64") + fields);
    expect(201, h.send(upload("stable/main", content.clone())).await);
    let listed = index(&h, BASE, "stable/main/binary-amd64/Packages").await;
    assert_eq!(listed.len(), 1);
    assert_eq!(listed[0]["filename"], "pool/stable/main/demo_1.0_amd64.deb");
    assert_eq!(listed[0]["size"], content.len().to_string());
    assert_eq!(listed[0]["sha256"], sha256(&content));
    assert_eq!(listed[0]["x-note"], "aFilename: b");
    assert_eq!(
        listed[0]["description"],
        "short\n .\n Package: other\n .\n end"
    );
    assert!(!listed[0].contains_key("status"));

    // An import can bring any metadata.
    let forged =
        r#"{"fields": [["A", "1\n\nPackage: b\nSize: 1"], ["B\nSize", "1"], ["size", "1"]]}"#;
    let db = &h.forge.forge.db;
    let update = platform_db::sql!("UPDATE registry_files SET metadata = $1", forged);
    db.execute(update).await.unwrap();
    expect(201, h.send(upload("sid/main", content)).await);
    let listed = index(&h, BASE, "sid/main/binary-amd64/Packages").await;
    assert_eq!(
        (listed.len(), &*listed[0]["a"]),
        (1, "1\n .\n Package: b\n Size: 1")
    );
}

#[tokio::test]
async fn control_files_are_read_as_people_save_them() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let text = |version: &str| {
        control("demo", version, "all")
            + "# A comment\nMaintainer: Zoé Müller <zoe@example.org>\n\
               Depends: libc6:any (>= 2.34),\n a | b [amd64]\nDescription: Café für alle\n Long.\n"
    };
    let utf16 = format!("\u{feff}{}", text("3"));
    for bytes in [
        format!("\u{feff}{}\n\n", text("1")).into_bytes(),
        text("2").replace('\n', " \r\n").into_bytes(),
        utf16.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        text("4").chars().map(|it| it as u8).collect(),
        text("5")
            .replace("Package: ", "package:\t")
            .trim_end()
            .into(),
    ] {
        expect(201, h.send(upload("stable/main", deb(bytes))).await);
    }
    let listed = index(&h, BASE, "stable/main/binary-all/Packages").await;
    let descriptions = Vec::from_iter(listed.iter().map(|it| it["description"].as_str()));
    assert_eq!(descriptions, ["Café für alle\n Long."; 5]);
    let found = h
        .manage("GET", ("debian", "demo"), "/4/dependencies", Value::Null)
        .await
        .json();
    let pair = |it: &Value| format!("{} {}", it["name"], it["requirement"]).replace('"', "");
    let pairs = Vec::from_iter(found.as_array().unwrap().iter().map(pair));
    assert_eq!(pairs, ["libc6 >= 2.34", "a ", "b "]);
}

#[tokio::test]
async fn bad_packages_store_nothing() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let good = control("demo", "1.0", "amd64");
    let archive = tar_gz(&[("control", good.as_bytes())]);
    let with = |path: &str| deb_with_archive(&tar_gz(&[("control", good.as_bytes()), (path, b"")]));
    let twice = [
        ("debian-binary", &b"2.0\n"[..]),
        ("control.tar.gz", &archive),
        ("control.tar", &archive),
    ];
    for (content, status, cause) in [
        (b"text".to_vec(), 400, "not a .deb file"),
        (
            deb(&good)[..deb(&good).len() - 8].to_vec(),
            400,
            "cut short",
        ),
        (ar(&twice[..2]), 400, "cut short"),
        (ar(&twice), 400, "two control archives"),
        (
            deb_with_archive(&tar_gz(&[("other", b"")])),
            400,
            "no control file",
        ),
        (with("../postinst"), 400, "leaves its directory"),
        (with("postinst -> /etc/passwd"), 400, "leaves its directory"),
        (
            deb_with_archive(&tar_gz_bomb("md5sums")),
            413,
            "larger than",
        ),
        (
            deb(format!("{good}X: {}", "x".repeat(300_000))),
            413,
            "control file",
        ),
        (
            deb(format!("{good}\n{good}")),
            400,
            "more than one paragraph",
        ),
        (deb(format!("{good}version: 2\n")), 400, "version twice"),
        (deb(format!("{good}words\n")), 400, "no field"),
        (
            deb("Package: demo\nArchitecture: all\n"),
            400,
            "no Version field",
        ),
    ] {
        h.assert_refused(upload("stable/main", content), status, cause)
            .await;
    }
}

#[tokio::test]
async fn bad_names_store_nothing() {
    let (h, good) = (
        Harness::start(crate::registry_systems::ALL).await,
        control("demo", "1.0", "amd64"),
    );
    for (name, version, architecture, cause) in [
        ("Demo", "1", "all", "invalid package name"),
        ("../demo", "1", "all", "invalid package name"),
        ("demo", "v1", "all", "invalid version"),
        ("demo", "1_1", "all", "invalid version"),
        ("demo", "1a:1", "all", "invalid version"),
        ("demo", "1", "a/b", "invalid architecture"),
        ("demo", "1", "source", "invalid architecture"),
    ] {
        let request = upload("stable/main", deb(control(name, version, architecture)));
        h.assert_refused(request, 400, cause).await;
    }
    for place in ["a%0Ab/main", "stable/%2E%2E", "a%2Fb/main", "stable/a%20b"] {
        h.assert_refused(upload(place, deb(&good)), 400, "invalid distribution")
            .await;
    }
}

#[tokio::test]
async fn a_source_package_is_published_with_exactly_its_files() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let (file, good) = (
        ("demo.tar.xz", &b"source"[..]),
        dsc("demo.tar.xz", b"source"),
    );
    for (dsc, files, cause) in [
        (good.clone(), vec![], "was not sent"),
        (good.clone(), vec![file, ("extra", b"")], "does not list"),
        (good.replace(" 6 ", " 7 "), vec![file], "size"),
        (
            good.replace(&sha256("source"), &sha256("")),
            vec![file],
            "SHA-256 checksum",
        ),
        (
            dsc("../x", b""),
            vec![("../x", b"")],
            "invalid source file name",
        ),
        (
            dsc("demo-lib_1.0.0_all.deb", b""),
            vec![],
            "invalid source file name",
        ),
    ] {
        h.assert_refused(upload_source(BASE, &dsc, &files), 400, cause)
            .await;
    }
    let signed = new_key()
        .clearsign(&(good + "Directory: /etc\n"), 0)
        .unwrap();
    expect(201, h.send(upload_source(BASE, &signed, &[file])).await);
    let listed = index(&h, BASE, "stable/main/source/Sources").await;
    let directory = format!("{BASE}/{}", listed[0]["directory"]);
    assert_eq!(
        directory,
        format!("{BASE}/pool/stable/main/demo-lib/1.0.0/source")
    );
    for (name, content) in [file, ("demo-lib_1.0.0.dsc", signed.as_bytes())] {
        let line = format!(" {} {} {name}", sha256(content), content.len());
        assert!(listed[0]["checksums-sha256"].lines().any(|it| it == line));
        assert_eq!(
            expect(200, h.get(&format!("{directory}/{name}")).await).body,
            content
        );
    }
    expect(204, h.send(Request::new("DELETE", &directory)).await);
    assert!(
        index(&h, BASE, "stable/main/source/Sources")
            .await
            .is_empty()
    );
}
