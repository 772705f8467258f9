use platform_testkit::git::git;

use crate::{Project, assert_contains};

const NOTEBOOK: &str = r##"{"nbformat": 4, "nbformat_minor": 5, "metadata": {},
    "cells": [{"cell_type": "markdown", "metadata": {}, "source": ["Some **bold** text"]}]}"##;

#[tokio::test(flavor = "multi_thread")]
async fn documents_render_as_files_and_as_readmes() {
    let marked = "\u{feff}Größe\r\n=====\r\n\r\nSome **bold** text\r\n";
    let utf16: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let asciidoc = "\u{feff}= Title\r\n\r\nSome *bold* text\r\n\r\nimage::logo.png[]\r\n\r\n\
                    ++++\r\n<script>run()</script>\r\n++++\r\n";
    let project = Project::new(&[
        ("a/README.rst", &utf16),
        ("b/readme.ADOC", asciidoc.as_bytes()),
        ("c/README.ipynb", NOTEBOOK.as_bytes()),
    ])
    .await;
    let bold = "<strong>bold</strong>";
    for path in ["/a/README.rst", "/b/readme.ADOC", "/c/README.ipynb"] {
        project.shows(&path[..2], &[bold]).await;
        project.shows(path, &[bold, "?display=source"]).await;
        let source = format!("{path}?display=source");
        assert!(
            !project
                .shows(&source, &["<tr id=\"L1\">"])
                .await
                .contains(bold)
        );
    }
    project.shows("/a", &[">Größe<"]).await;
    let image = "src=\"/alice/project/media/branch/main/b/logo.png\"";
    assert!(
        !project
            .shows("/b", &[image, ">Title<"])
            .await
            .contains("run()")
    );

    let action = "/alice/project/edit/branch/main/b/readme.ADOC";
    let fields = [
        ("action", "preview"),
        ("path", "b/readme.ADOC"),
        ("content", "*bold*"),
    ];
    assert_contains(&project.browser.post(action, &fields).await.text(), &[bold]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_document_that_is_not_rendered_says_why() {
    let project = Project::new(&[
        ("broken.ipynb", b"{\"cells\": ["),
        ("empty.rst", b""),
        ("binary.adoc", b"\0\x01\x02"),
    ])
    .await;
    let explained = ["The source is shown because", "<tr id=\"L1\">"];
    project.shows("/broken.ipynb", &explained).await;
    project.shows("/empty.rst", &["This file is empty."]).await;
    project
        .shows("/binary.adoc", &["This file is not text."])
        .await;

    let (url, work) = (
        project.forge.url("alice", "alice/project.git"),
        project.forge.path("work"),
    );
    git(&project.forge.path(""), &["clone", "-q", &url, "work"]).await;
    let padded = |bytes: usize| NOTEBOOK.to_owned() + &" ".repeat(bytes);
    std::fs::write(work.join("large.ipynb"), padded(2 << 20)).unwrap();
    std::fs::write(work.join("README.ipynb"), padded(21 << 20)).unwrap();
    git(&work, &["add", "."]).await;
    git(&work, &["commit", "-qm", "Add notebooks"]).await;
    git(&work, &["push", "-q"]).await;
    project
        .shows("/large.ipynb", &["<strong>bold</strong>"])
        .await;
    project
        .shows("/large.ipynb?display=source", &["too large", ">Preview<"])
        .await;
    for path in ["", "/README.ipynb"] {
        project
            .shows(path, &["too large to be shown; the limit is 20"])
            .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn images_from_other_hosts_are_not_loaded() {
    let text = ".. image:: https://host.example/a.png\n\n.. image:: own.png\n\n\
                Say src=\"https://text.example\".\n\n.. raw:: html\n\n   \
                <img alt='x src=\"' src='//host.example/b.png'>\n   \
                <img srcset='own.png 1x, https://host.example/c.png 2x'>\n   \
                <video poster='https://host.example/d.png'></video>\n";
    let project =
        Project::new(&[("a.rst", text.as_bytes()), ("b.rst", b".. image:: own.png")]).await;
    let choice = "Load images from other hosts";
    let own = " src=\"/alice/project/media/branch/main/own.png\"";
    let page = project.shows("/a.rst", &[choice, own]).await;
    assert_eq!(page.matches(" data-held-").count(), 4, "{page}");
    assert!(!page.contains(" src=\"https://host"), "{page}");
    assert!(!project.shows("/b.rst", &[own]).await.contains(choice));
}

#[tokio::test]
async fn a_small_file_that_expands_too_far_is_shown_as_source_in_every_format() {
    let table = format!(
        "{}|\n{}|\n{}",
        "|a".repeat(300),
        "|-".repeat(300),
        "|b\n".repeat(300)
    );
    let cell = serde_json::json!({"cell_type": "markdown", "source": table});
    let notebook = serde_json::json!({"nbformat": 4, "cells": [cell]}).to_string();
    let long = "word ".repeat(400);
    let rst = format!("{}\n\n.. |a| replace:: {long}\n", "|a| ".repeat(500));
    let asciidoc = format!(":a: {long}\n\n{}", "{a}\n".repeat(500));
    let csv = format!("{}\n{}", ",".repeat(1_000), "a\n".repeat(500));
    let files = [
        ("a.md", table),
        ("a.ipynb", notebook),
        ("a.rst", rst),
        ("a.adoc", asciidoc),
        ("a.csv", csv),
    ];
    let project = Project::new(
        &files
            .each_ref()
            .map(|(path, text)| (*path, text.as_bytes())),
    )
    .await;
    for (path, _) in &files {
        project
            .shows(&format!("/{path}"), &["The source is shown because"])
            .await;
    }
}
