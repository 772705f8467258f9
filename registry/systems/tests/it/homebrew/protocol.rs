//! Publishing formulae and casks, and what the tap then has.

use platform_testkit::Request;
use registry_testkit::harness::upstream::StaticUpstream;
use registry_testkit::harness::{Harness, expect};
use registry_testkit::suite::misbehaving::assert_file_survives_habits;
use registry_upstream::VirtualSettings;

use super::{BASE, bottle_block, formula, sha256, tap_file, upload};

fn demo(text: impl AsRef<[u8]>) -> Request {
    upload(BASE, &[], &[("demo.rb", text.as_ref())])
}

async fn read(h: &Harness, base: &str, path: &str) -> Option<String> {
    tap_file(base, path, async |path| h.get(path).await).await
}

async fn versions(h: &Harness, name: &str) -> Vec<String> {
    let list = expect(200, h.get(&format!("{BASE}/files/{name}")).await).json();
    list.as_array()
        .unwrap()
        .iter()
        .map(|it| it["version"].as_str().unwrap().to_owned())
        .collect()
}

#[tokio::test]
async fn versions_are_read_and_ordered_and_the_tap_has_the_highest_stable_one() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let stanzas = [
        "url \"https://example.org/7zip-0.9.7z\"",
        "url \"https://example.org/v1.0-rc1/demo-linux-64.tar.gz\"",
        "url \"https://example.org/demo2.git\",\n      tag: \"v1.0\"",
        "url \"https://example.org/libdemo2-1.0.tar.xz\"\n  revision 2",
        "url \"https://example.org/demo-9.9.zip\"\n  version '1.10'",
        "url \"https://example.org/demo-2.0.0-beta.1.tgz\"\n  resource \"r\" do\n    version \"5\"\n  end",
    ];
    let text = |stanza| format!("class Demo < Formula\n  {stanza}\nend\n");
    for stanza in stanzas.into_iter().rev() {
        expect(201, h.send(demo(text(stanza))).await);
    }
    assert_eq!(
        versions(&h, "demo").await,
        ["0.9", "1.0-rc1", "1.0", "1.0_2", "1.10", "2.0.0-beta.1"]
    );
    assert_eq!(
        read(&h, BASE, "Formula/demo.rb").await,
        Some(text(stanzas[4]))
    );
    expect(
        204,
        h.send(Request::new("DELETE", &format!("{BASE}/files/demo/1.10")))
            .await,
    );
    assert_eq!(
        read(&h, BASE, "Formula/demo.rb").await,
        Some(text(stanzas[3]))
    );
}

#[tokio::test]
async fn a_cask_is_published_with_its_download() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let cask = format!(
        "cask \"demo-app\" do\n  version :latest\n  sha256 \"{}\"\nend\n",
        sha256(b"image")
    );
    let files = [("demo-app.rb", cask.as_bytes()), ("Demo App.dmg", b"image")];
    h.assert_refused(upload(BASE, &[], &files), 400, "send it in the field")
        .await;
    expect(
        201,
        h.send(upload(BASE, &[("version", "1.2,34")], &files)).await,
    );
    assert_eq!(read(&h, BASE, "Casks/demo-app.rb").await, Some(cask));
    assert_eq!(
        h.get(&format!("{BASE}/files/demo-app/1.2,34/Demo%20App.dmg"))
            .await
            .body,
        b"image"
    );
}

#[tokio::test]
async fn bottles_are_added_to_a_version_whose_formula_is_otherwise_the_same() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    expect(201, h.send(demo(formula("Demo", "1.0", ""))).await);
    h.assert_refused(demo(formula("Demo", "1.0", "")), 409, "already exists")
        .await;
    let bottles = [("x86_64_linux", &b"linux"[..]), ("arm64_tahoe", b"mac")];
    let add = |count: usize, rest: &str| {
        let text = formula("Demo", "1.0", &(bottle_block(&bottles[..count]) + rest));
        let (platform, content) = bottles[count - 1];
        let name = format!("demo--1.0.{platform}.bottle.tar.gz");
        upload(BASE, &[], &[("demo.rb", text.as_bytes()), (&name, content)])
    };
    h.assert_refused(add(1, "  depends_on \"other\""), 409, "already exists")
        .await;
    expect(201, h.send(add(1, "")).await);
    expect(201, h.send(add(2, "")).await);
    h.assert_refused(add(2, ""), 409, "arm64_tahoe").await;
    let block = bottle_block(&bottles);
    for changed in [
        bottle_block(&bottles[..1]),
        block.replace(
            "bottle do",
            "bottle do end; def install = system(\"other\"); bottle do",
        ),
        block.replace(":any", "system(\"other\")"),
        block.replace(":any", "\"#{system 'other'}\""),
    ] {
        h.assert_refused(
            demo(formula("Demo", "1.0", &changed)),
            409,
            "already exists",
        )
        .await;
    }
    let text = read(&h, BASE, "Formula/demo.rb").await.unwrap();
    assert!(
        text.contains(&format!(
            "root_url 'http://forge.example{BASE}/files/demo/1.0'\n  end"
        )),
        "{text}"
    );
    for (platform, content) in bottles {
        assert!(text.contains(&sha256(content)));
        assert_eq!(
            h.get(&format!(
                "{BASE}/files/demo/1.0/demo-1.0.{platform}.bottle.tar.gz"
            ))
            .await
            .body,
            content
        );
    }
}

#[tokio::test]
async fn formulae_in_other_encodings_reach_the_tap_as_utf8() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let text = |version| formula("Demo", version, "");
    let utf16 = format!("\u{feff}{}", text("2.0"))
        .encode_utf16()
        .flat_map(u16::to_le_bytes)
        .collect();
    let latin1 = text("3.0")
        .chars()
        .map(|c| u8::try_from(c).unwrap())
        .collect();
    let crlf = text("4.0").replace('\n', "\r\n");
    for (bytes, expected) in [
        (format!("\u{feff}{}", text("1.0")).into_bytes(), text("1.0")),
        (utf16, text("2.0")),
        (latin1, text("3.0")),
        (crlf.clone().into_bytes(), crlf),
    ] {
        expect(201, h.send(demo(bytes)).await);
        assert_eq!(read(&h, BASE, "Formula/demo.rb").await, Some(expected));
    }
}

#[tokio::test]
async fn invalid_uploads_are_refused_with_their_cause() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    let text = formula("Demo", "1.0", &bottle_block(&[("all", b"bottle")]));
    let ruby = ("demo.rb", text.as_bytes());
    for (request, cause) in [
        (demo("puts 1"), "the file has no"),
        (demo(formula("Other", "1.0", "")), "must define Demo"),
        (
            demo(formula("Demo", "#{number}", "")),
            "version cannot be read",
        ),
        (demo("class Demo < Formula\n  bottle do\n"), "has no end"),
        (upload(BASE, &[], &[("Demo.rb", ruby.1)]), "lower-case"),
        (upload(BASE, &[], &[ruby, ruby]), "exactly one"),
        (
            upload(BASE, &[("version", "1/0")], &[ruby]),
            "not a valid version",
        ),
        (upload(BASE, &[("tag", "1")], &[ruby]), "only files"),
        (
            upload(
                BASE,
                &[],
                &[ruby, ("demo--1.0.sonoma.bottle.tar.gz", b"bottle")],
            ),
            "checksum",
        ),
        (
            upload(
                BASE,
                &[],
                &[ruby, ("other--1.0.all.bottle.tar.gz", b"bottle")],
            ),
            "not named as a bottle",
        ),
        (
            upload(BASE, &[], &[ruby, ("source.zip", b"source")]),
            "checksum",
        ),
    ] {
        h.assert_refused(request, 400, cause).await;
    }
    h.assert_refused(
        demo(formula("Demo", "1.0", &"#".repeat(128 << 10))),
        413,
        "limit",
    )
    .await;
}

#[tokio::test]
async fn a_tap_has_only_what_its_viewer_may_read() {
    let h = Harness::start(crate::registry_systems::ALL).await;
    expect(201, h.send(demo(formula("Demo", "1.0", ""))).await);
    h.publish_publicly().await;
    let open = formula("OpenxxAT12", "1.2", "");
    expect(
        201,
        h.send(upload(BASE, &[], &[("open++@1.2.rb", open.as_bytes())]))
            .await,
    );
    let head = h.get(&format!("{BASE}/info/refs")).await.text();
    let anonymous = async |path: &str| h.forge.get(path).await;
    assert_eq!(
        tap_file(BASE, "Formula/open++@1.2.rb", anonymous).await,
        Some(open)
    );
    assert_eq!(tap_file(BASE, "Formula/demo.rb", anonymous).await, None);
    expect(
        401,
        anonymous(&format!("{BASE}/objects/{}/{}", &head[..2], &head[2..40])).await,
    );
}

#[tokio::test]
async fn a_remote_mirrors_signed_files_and_a_virtual_registry_is_a_tap_of_its_owners() {
    let (h, upstream) = (
        Harness::start(crate::registry_systems::ALL).await,
        StaticUpstream::start().await,
    );
    upstream.put("/api/formula.jws.json", "{ \"payload\": \"signed\" }");
    let all = h
        .virtual_registry(
            "homebrew",
            &format!("{}/api", upstream.url),
            VirtualSettings::default(),
        )
        .await;
    let (url, path) = (
        format!("{}/api", upstream.url),
        "/api/registries/alice/{remote}/formula.jws.json",
    );
    assert_file_survives_habits(&h, "homebrew", &url, path, b"{ \"payload\": \"signed\" }").await;
    for is_down in [false, true] {
        upstream.set_down(is_down);
        let response = h.get("/api/registries/alice/remote/formula.jws.json").await;
        assert_eq!(expect(200, response).text(), "{ \"payload\": \"signed\" }");
    }
    let text = formula("Demo", "1.0", "");
    expect(
        201,
        h.send(upload(&all, &[], &[("demo.rb", text.as_bytes())]))
            .await,
    );
    assert_eq!(read(&h, &all, "Formula/demo.rb").await, Some(text));
}
