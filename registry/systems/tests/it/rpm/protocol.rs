//! Groups, hashed lists, large headers and bad input.

use platform_testkit::Request;
use registry_testkit::harness::{Harness, expect};

use super::{BASE, Tag, list, location, locations, numbers, package, text, texts, upload};
use crate::registry_systems::distro::{assert_ascending, put, sha256, shown_commands};

const DEMO: [&str; 4] = ["demo", "1.0", "1", "x86_64"];

/// Returns the tags of a file list, with each file in the directory of its index.
fn files(directories: &[&str], files: &[(u32, String)]) -> [Tag; 3] {
    let (indexes, names): (Vec<_>, Vec<_>) = files.iter().cloned().unzip();
    [
        numbers(1116, &indexes),
        texts(1117, &names),
        texts(1118, directories),
    ]
}

#[test]
fn versions_are_in_the_order_of_rpm() {
    assert_ascending(
        "rpm",
        "a-1 0.9-1 1.0~~-1 1.0~rc1-1 1.0~rc1^git-1 1.0-1~a 1.0-1 1.0-1.el9 1.0-2 1.0-10 1.0^-1 \
         1.0^git1-1 1.0A-1 1.0a-1 1.0.1-1 1_02-1 1.10-1 99999999999999999999999-1 1:0.1-1 10:0-1",
    );
}

#[tokio::test]
async fn groups_are_separate_repositories_that_can_share_content() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let build = |payload| package(DEMO, &[numbers(1003, &[2])], payload);
    for group in ["", "/rocky/el9"] {
        expect(201, h.send(upload(group, build("one"))).await);
    }
    h.assert_refused(upload("/rocky/el9", build("two")), 409, "other content")
        .await;
    let respelled = package(["demo", "1_0", "1", "x86_64"], &[numbers(1003, &[2])], "");
    h.assert_refused(upload("", respelled), 409, "already exists as 2:1.0-1")
        .await;
    let file = "package/demo/2:1.0-1/x86_64/demo-1.0-1.x86_64.rpm";
    let nested = "/api/packages/alice/dnf/rocky/el9";
    assert_eq!(locations(&list(&h, nested, "primary").await), [file]);
    assert!(locations(&list(&h, &format!("{BASE}/rocky"), "primary").await).is_empty());
    expect(404, h.get(&format!("{BASE}/rocky/{file}")).await);

    let short = format!("{nested}/package/demo/2-1.0-1/x86_64");
    assert_eq!(expect(200, h.get(&short).await).body, build("one"));
    let repomd = h.get(&format!("{nested}/repodata/repomd.xml")).await.text();
    expect(204, h.send(Request::new("DELETE", &short)).await);
    expect(404, h.get(&short).await);
    assert!(locations(&list(&h, nested, "primary").await).is_empty());
    assert_eq!(locations(&list(&h, BASE, "primary").await), [file]);

    // A client that read repomd.xml before the change still gets its lists.
    expect(
        201,
        h.send(upload("", package(["other", "1", "1", "noarch"], &[], "")))
            .await,
    );
    let other = h.forge.add_frontend("second").await;
    for kind in ["primary", "filelists", "other"] {
        let path = format!("{nested}/{}", location(&repomd, kind));
        let response = Request::get(&path).token(&h.token).send(other.http).await;
        assert!(path.contains(&sha256(expect(200, response).body)));
    }
}

#[tokio::test]
async fn repo_files_check_the_signature_of_the_index() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    for (path, id, group) in [(".repo", "", ""), ("/a/el9.repo", "-a-el9", "/a/el9")] {
        let file = expect(200, h.get(&format!("{BASE}{path}")).await).text();
        let url = format!("http://forge.example{BASE}");
        let end = format!(
            "\nbaseurl={url}{group}\nenabled=1\nrepo_gpgcheck=1\ngpgcheck=0\ngpgkey={url}/repository.key\n"
        );
        assert!(
            file.starts_with(&format!("[devflow-alice{id}]\n")) && file.ends_with(&end),
            "{file}"
        );
    }
    expect(201, h.send(upload("/a/el9", package(DEMO, &[], ""))).await);
    assert!(shown_commands(&h, "rpm").await.contains(" URL/a/el9.repo "));
    expect(400, h.get(&format!("{BASE}/a%0Agpgcheck=0.repo")).await);
}

#[tokio::test]
async fn texts_in_any_encoding_stay_text() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let markup = "</summary><location href=\"x\"/>\x01&";
    let tags = [text(1004, markup), text(1005, b"Caf\xe9")];
    expect(201, h.send(upload("", package(DEMO, &tags, ""))).await);
    let primary = list(&h, BASE, "primary").await;
    assert_eq!(locations(&primary).len(), 1);
    assert!(primary.contains("<summary>&lt;/summary&gt;") && primary.contains("<description>Caf"));
}

#[tokio::test]
async fn a_file_list_beyond_the_limit_is_cut_to_the_primary_files() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let directories = ["/usr/share/demo/", "/usr/bin/"];
    let plain = Vec::from_iter((0..30_000).map(|it| (0, format!("module-{it}.py"))));
    let long = package(
        ["long", "1", "1", "noarch"],
        &files(&directories, &plain),
        "",
    );
    assert_eq!(expect(201, h.send(upload("/long", long)).await).text(), "");
    let listed = list(&h, &format!("{BASE}/long"), "filelists").await;
    assert_eq!(listed.matches("<file>").count(), 30_000);

    let random = |directory| (0..8000).map(move |it: u32| (directory, sha256(it.to_be_bytes())));
    let tags = files(&directories, &Vec::from_iter(random(1)));
    h.assert_refused(upload("", package(DEMO, &tags, "")), 413, "primary files")
        .await;
    let tags = files(
        &directories,
        &Vec::from_iter(random(0).chain([(1, "demo".to_owned())])),
    );
    let response = expect(201, h.send(upload("", package(DEMO, &tags, ""))).await);
    assert!(
        response
            .text()
            .starts_with("warning: the file list is too long")
    );
    let listed = list(&h, BASE, "filelists").await;
    assert!(listed.matches("<file>").count() == 1 && listed.contains("/usr/bin/demo"));
}

#[tokio::test]
async fn bad_packages_store_nothing() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let good = package(DEMO, &[], "payload");
    let patched = |at: usize, value: u32| {
        let mut bytes = good.clone();
        bytes[at..at + 4].copy_from_slice(&value.to_be_bytes());
        bytes
    };
    let with = |tags: &[Tag]| package(DEMO, tags, "");
    let named = |nvra| package(nvra, &[], "");
    let name = good.windows(4).position(|it| it == b"demo").unwrap();
    for (content, status, cause) in [
        (b"text".to_vec(), 400, "not an RPM package"),
        (good[..300].to_vec(), 400, "cut short"),
        (
            good[..good.len() - 1].to_vec(),
            400,
            "payload does not match",
        ),
        (patched(name, 0x6f74_6872), 400, "header does not match"),
        // The signature header's number of tags and size, and its first tag's offset and count.
        (patched(104, u32::MAX), 413, "RPM header"),
        (patched(108, u32::MAX), 413, "RPM header"),
        (patched(120, u32::MAX), 400, "damaged"),
        (patched(124, u32::MAX), 400, "damaged"),
        (with(&[(1028, 4, 1 << 30, vec![0; 4])]), 400, "damaged"),
        (with(&files(&["/"], &[(7, "a".to_owned())])), 400, "damaged"),
        (
            with(&files(&["/usr/../../"], &[(0, "a".to_owned())])),
            400,
            "leaves its directory",
        ),
        (
            with(&files(
                &[&"a".repeat(1 << 20)],
                &vec![(0, String::new()); 99],
            )),
            413,
            "file list",
        ),
        (
            named(["../demo", "1", "1", "noarch"]),
            400,
            "invalid package name",
        ),
        (
            named(["demo", "1-1", "1", "noarch"]),
            400,
            "invalid version",
        ),
        (
            named(["demo", "1:1", "1", "noarch"]),
            400,
            "invalid version",
        ),
        (named(["demo", "1", "", "noarch"]), 400, "invalid version"),
        (
            named(["demo", "1", "1", "a\"b"]),
            400,
            "invalid architecture",
        ),
    ] {
        h.assert_refused(upload("", content), status, cause).await;
    }
    h.assert_refused(upload("/%2E%2E", good.clone()), 400, "invalid group")
        .await;
    h.assert_refused(
        put(&format!("{BASE}/upload?sign=true"), good),
        400,
        "rpmsign",
    )
    .await;
}

#[tokio::test]
async fn a_version_is_built_once_for_each_group() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let groups = ["/el8", "/el9"];
    for group in groups {
        expect(201, h.send(upload(group, package(DEMO, &[], group))).await);
    }
    for group in groups {
        let primary = list(&h, &format!("{BASE}{group}"), "primary").await;
        let file = h
            .get(&format!("{BASE}{group}/{}", locations(&primary)[0]))
            .await;
        assert_eq!(file.body, package(DEMO, &[], group));
    }
}
