use serde_json::json;

use super::{API, GIF, PAGE, Project, assert_contains, utf16};
use crate::clone_and_push::create;
use crate::http::Request;
use crate::site;

#[tokio::test(flavor = "multi_thread")]
async fn the_front_page_describes_the_repository() {
    let project = Project::new().await;
    project.write("main.rs", "// three quarters of the code\n");
    project.write("a.py", "# a fourth");
    project.write("<b>.txt", "");
    project.write("docs/README.md", "In docs. ![logo](logo.gif)");
    project.publish("<i>first</i>").await;
    let edit = json!({"description": "<u>Tools</u>", "website": "https://example.org"});
    let edit = Request::new("PATCH", API).by("alice").json(&edit);
    assert_eq!(project.forge.send(edit).await.status, 200);
    let expected = [
        "&lt;u&gt;Tools",
        "href=\"https://example.org\"",
        "&lt;i&gt;first",
        "&lt;b&gt;.txt",
        "1 commit<",
        "<strong>Rust</strong> <span class=\"faint\">75.0%",
        "value=\"http://forge.example/alice/project.git\"",
        "value=\"ssh://",
        "/archive/main.tar.gz",
        "In docs. <img src=\"/alice/project/media/branch/main/docs/logo.gif\"",
    ];
    let page = project.shows("", &expected).await;
    assert!(!page.contains("New file"));

    // Each push shows at once, and a README in a better place takes over.
    project.write("readme.txt", "In the *root*.");
    project.publish("second").await;
    project.shows("", &["In the *root*.", "2 commits"]).await;
    project.write("guide/start.md", "Linked. [next](next.md)");
    project.link("README.md", "guide/start.md");
    project.publish("third").await;
    project
        .shows(
            "",
            &["Linked. <a href=\"/alice/project/src/branch/main/guide/next.md\""],
        )
        .await;
    project.write(".github/README.markdown", "In .github.");
    project.publish("fourth").await;
    project.shows("", &["In .github."]).await;
    project
        .shows("/src/branch/main/docs", &["In docs.", "Parent directory"])
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn every_kind_of_file_has_a_fitting_page() {
    let project = Project::new().await;
    project.write("main.rs", "fn main() {}\n");
    project.write("guide.md", "Some **strong** words\n");
    project.write("data.csv", "name;size\n<a>;1\n");
    project.write("dot.gif", GIF);
    project.write(
        "logo.svg",
        "<svg xmlns=\"http://www.w3.org/2000/svg\"><script>a()</script></svg>",
    );
    project.write("data.bin", GIF);
    project.write("empty", "");
    project.write("huge/README.md", "# A heading\n".repeat(900_000));
    let id = project.publish("files").await;
    let permalink = format!("/src/commit/{id}/main.rs");
    for (path, expected) in [
        ("main.rs", "<span class=\"hl-k\">fn</span>"),
        ("main.rs", "<tr id=\"L1\">"),
        ("main.rs", &permalink),
        ("guide.md", "<strong>strong</strong>"),
        ("guide.md?display=source", "<tr id=\"L1\">"),
        ("guide.md?plain=1", "<tr id=\"L1\">"),
        ("data.csv", "<td>&lt;a&gt;</td><td>1</td>"),
        (
            "dot.gif",
            "<img src=\"/alice/project/raw/branch/main/dot.gif\"",
        ),
        (
            "logo.svg",
            "<img src=\"/alice/project/raw/branch/main/logo.svg\"",
        ),
        (
            "logo.svg?display=source",
            "<span class=\"hl-t\">script</span>",
        ),
        ("data.bin", "This file is not text."),
        ("empty", "This file is empty."),
        ("huge", "too large to be shown; the limit is 1.0 MiB"),
        (
            "huge/README.md",
            "too large to be shown; the limit is 1.0 MiB",
        ),
    ] {
        let page = project
            .shows(&format!("/src/branch/main/{path}"), &[expected])
            .await;
        assert!(!page.contains("<script>"), "{path}");
    }
    let svg = project
        .forge
        .get(&format!("{PAGE}/raw/branch/main/logo.svg"))
        .await;
    assert_eq!(svg.header("content-type"), Some("image/svg+xml"));
    let policy = svg.header("content-security-policy").unwrap();
    assert_contains(policy, &["default-src 'none'", "sandbox;"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn symbolic_links_and_submodules_lead_somewhere() {
    let project = Project::new().await;
    project.write("images/dot.gif", GIF);
    project.link("pictures", "images");
    project.link("images/logo.gif", "../pictures/dot.gif");
    project.link("README.md", "README.md");
    project.link("outside", "../images");
    project.link("absolute", "/images");
    project.write(
        ".gitmodules",
        "[submodule \"lib\"]\npath = lib\nurl = ../lib.git\n",
    );
    let commit = "1".repeat(40);
    std::fs::create_dir(project.work.join("lib")).unwrap();
    project
        .git(&format!(
            "update-index --add --cacheinfo 160000,{commit},lib"
        ))
        .await;
    project.publish("links").await;

    let submodule = format!("href=\"/alice/lib/tree/{commit}\"");
    project.shows("", &[&submodule]).await;
    project.shows("/src/branch/main/lib", &[&submodule]).await;
    let real = "/alice/project/src/branch/main/images/dot.gif";
    project
        .shows("/src/branch/main/images/logo.gif", &[real])
        .await;
    let through = project
        .forge
        .get(&format!("{PAGE}/src/branch/main/pictures/dot.gif"))
        .await;
    assert_eq!(through.header("location"), Some(real));
    for name in ["README.md", "outside", "absolute"] {
        project
            .shows(
                &format!("/src/branch/main/{name}"),
                &["not in the repository"],
            )
            .await;
    }
    let download = async |kind| {
        project
            .forge
            .get(&format!("{PAGE}/{kind}/branch/main/images/logo.gif"))
            .await
            .body
    };
    assert_eq!(download("media").await, GIF);
    assert_eq!(download("raw").await, b"../pictures/dot.gif");
}

#[tokio::test(flavor = "multi_thread")]
async fn lfs_files_are_previewed_only_where_they_were_uploaded() {
    let project = Project::new().await;
    project.git("lfs install --local").await;
    project.git("lfs track *.gif *.csv").await;
    project.write("dot.gif", GIF);
    project.write("data.csv", "name\nconfidential\n");
    project.publish("large files").await;
    let image = "<img src=\"/alice/project/media/branch/main/dot.gif\"";
    project
        .shows(
            "/src/branch/main/dot.gif",
            &[image, "Stored with Git LFS", "14 B"],
        )
        .await;
    project
        .shows("/src/branch/main/data.csv", &["<td>confidential</td>"])
        .await;

    // The same pointer elsewhere does not reach the cached preview.
    create(
        &project.forge,
        &project.forge.user("bob").await,
        "copy",
        false,
    )
    .await;
    let url = project.forge.url("bob", "bob/copy.git");
    crate::lfs::track_after_adding(&project.work).await;
    project
        .git(&format!("push -q --no-verify {url} main"))
        .await;
    let copy = project
        .browser
        .page("/bob/copy/src/branch/main/data.csv")
        .await;
    assert!(
        copy.contains("never uploaded") && !copy.contains("confidential"),
        "{copy}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn text_in_other_encodings_is_decoded_for_display() {
    const LATIN: &[u8] = b"Un caf\xe9 tr\xe8s serr\xe9.\n";
    let project = Project::new().await;
    project.write(b"r\xe9sum\xe9/note.txt", LATIN);
    project.write("README.md", utf16("# Wide\r\n"));
    project.write(".git/message", b"Co\xfbt: 5 \xa4\n");
    project.git("add -A").await;
    project
        .git("-c i18n.commitEncoding=ISO-8859-15 commit -q -F .git/message")
        .await;
    project.git("push -q origin main").await;

    let path = "r%C3%A9sum%C3%A9/note.txt";
    project.shows("", &["Wide<a", "Coût: 5 €", "résumé"]).await;
    project
        .shows(
            "/commit/main",
            &["Coût: 5 €", "Un café", "Wide", "résumé/note.txt"],
        )
        .await;
    project
        .shows(
            &format!("/src/branch/main/{path}"),
            &["Un café", "windows-1252"],
        )
        .await;
    project
        .shows(&format!("/blame/branch/main/{path}"), &["Un café"])
        .await;
    project
        .shows(&format!("/commits/branch/main/{path}"), &["Coût"])
        .await;
    project.shows("/search?q=caf", &["é très"]).await;

    let api = async |path: &str| project.forge.get(&format!("{API}/{path}")).await;
    let commit = api("git/commits/main").await.json();
    assert_eq!(commit["commit"]["message"], "Coût: 5 €\n");
    assert_eq!(commit["files"][1]["filename"], "résumé/note.txt");
    assert_eq!(
        api("branches/main").await.json()["commit"]["message"],
        "Coût: 5 €\n"
    );
    assert_eq!(
        api(&format!("contents/{path}")).await.json()["name"],
        "note.txt"
    );
    assert_eq!(
        api("search?q=caf").await.json()["matches"][0]["text"],
        "Un café très serré."
    );
    let raw = api(&format!("raw/{path}")).await;
    assert_eq!(
        raw.header("content-type"),
        Some("text/plain; charset=windows-1252")
    );
    assert_eq!(raw.body, LATIN);
    let patch = api("git/commits/main.diff").await.body;
    assert!(patch.windows(LATIN.len()).any(|line| line == LATIN));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_side_bar_names_topics_and_the_licence() {
    let forge = site::start().await;
    forge.user("alice").await;
    let options = json!({"name": "project", "auto_init": true, "license": "MIT"});
    let create = Request::new("POST", "/api/v1/user/repos").json(&options);
    assert_eq!(forge.send(create.by("alice")).await.status, 201);
    let topic = Request::new("PUT", &format!("{API}/topics/tools"));
    assert_eq!(forge.send(topic.by("alice")).await.status, 204);
    let expected = [
        "MIT licence",
        "/explore/repos?q=tools&amp;topic=1",
        "0 stars",
    ];
    assert_contains(&forge.get(PAGE).await.text(), &expected);
}
