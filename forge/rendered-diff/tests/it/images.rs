use platform_testkit::Request;

use crate::frontend_rendered_diff::{assert_has, commit, start};

/// The header of a GIF image of 3 × 2 pixels, and its SHA-256.
const GIF: &str = "GIF89a\x03\0\x02\0\0\0\0;";
const GIF_ID: &str = "b8fb65a2d0cc28345f187165e68eda5f05d7372be287aa021c86c6fcf4b646d4";

#[tokio::test(flavor = "multi_thread")]
async fn both_versions_are_shown_with_their_sizes() {
    let project = start().await;
    let svg = "<svg onload=\"run()\"/>";
    let old = project.commit_here(&[("a.gif", GIF), ("b.svg", svg)]).await;
    std::fs::remove_file(project.work.join("b.svg")).unwrap();
    let wider = GIF.replace('\x03', "\x09") + "more";
    let pages = commit(&project, &[("a.gif", &wider)]).await;
    assert_has(
        &pages[0],
        &[
            "3 × 2 · ",
            "9 × 2 · ",
            "(+4 ",
            "Swipe",
            "Onion skin",
            &format!("/media/commit/{old}/a.gif"),
        ],
    );
    let image = format!("<img src=\"/alice/project/media/commit/{old}/b.svg\"");
    assert_has(&pages[1], &["Deleted", &image, "!Swipe", "!run()"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn lfs_objects_are_read_instead_of_their_pointers() {
    let project = start().await;
    let url = format!("/alice/project.git/info/lfs/objects/{GIF_ID}/{}", GIF.len());
    let upload = Request::new("PUT", &url).by("alice");
    let upload = upload.body("application/octet-stream", GIF);
    assert_eq!(project.forge.send(upload).await.status, 200);
    let [stored, missing] = [GIF_ID, &"0".repeat(64)].map(|id| {
        let version = "version https://git-lfs.github.com/spec/v1";
        format!("{version}\noid sha256:{id}\nsize {}\n", GIF.len())
    });
    let files = [
        ("a.gif", &*stored),
        ("b.gif", &missing),
        ("c.ipynb", &missing),
    ];
    let pages = commit(&project, &files).await;
    assert_has(&pages[0], &["Added", "3 × 2 · "]);
    assert_has(&pages[1], &["never uploaded"]);
    assert_has(&pages[2], &["never uploaded"]);
}
