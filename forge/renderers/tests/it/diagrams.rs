use frontend_documents::Task;
use frontend_documents::limits::MAX_DIAGRAM_BYTES;
use platform_testkit::Request;

use crate::{Project, assert_contains};

#[test]
fn a_note_beside_a_sequence_is_inside_the_picture() {
    let source = "sequenceDiagram\nA->>B: hi\nNote left of A: a note of very many words";
    let svg = frontend_renderers::render(Task::Diagram, source.into()).unwrap();
    assert_contains(&svg, &["<rect x=\"-", "viewBox=\"-"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_diagram_is_drawn_or_refused_with_the_reason() {
    let project = Project::new(&[("flow.MMD", b"graph TD\nA-->B")]).await;
    let marked = "data-diagram=\"mermaid\"><code>graph TD\nA--&gt;B";
    project
        .shows("/flow.MMD", &[marked, "?display=source"])
        .await;
    let long = "a".repeat(MAX_DIAGRAM_BYTES + 1);
    for (media_type, source, status, expected) in [
        (
            "text/vnd.mermaid",
            "\u{feff}graph TD\r\nA[Start]-->B",
            200,
            ">Start<",
        ),
        (
            "text/vnd.mermaid",
            "drawing\nA",
            422,
            "unknown diagram type",
        ),
        ("text/vnd.mermaid", long.as_str(), 413, "larger than 64 KiB"),
        ("text/plain", "graph TD", 415, "text/vnd.mermaid"),
    ] {
        let request = Request::new("POST", "/-/diagram").body(media_type, source);
        let response = project.forge.send(request).await;
        assert_eq!(response.status, status, "{}", response.text());
        assert_contains(&response.text(), &[expected]);
        let policy = response.header("content-security-policy").unwrap();
        assert_contains(policy, &["default-src 'none'", "sandbox"]);
    }
}

#[test]
fn a_diagram_keeps_web_links_and_colours_but_nothing_that_runs_or_loads() {
    let draw = |line: &str| {
        let source = format!("flowchart TD\nA[Start]-->B\n{line}\n");
        frontend_renderers::render(Task::Diagram, source.into())
    };
    let svg = draw("click A \"https://example.org/?a&b\"\nstyle B fill:#f9f").unwrap();
    assert_contains(
        &svg,
        &[
            "href=\"https://example.org/?a&amp;b\"",
            "fill=\"#f9f\"",
            "marker-end=\"url(#",
        ],
    );
    for line in [
        "click A \"javascript:unwanted()\"",
        "click A href \" JavaScript:unwanted()\"",
        "click A \"data:text/html,unwanted\"",
        "click A call unwanted()",
        "C[\"<a href='javascript:unwanted()'>link</a>\"]",
        "style A fill:red\" onload=\"unwanted()",
        "style A fill:red\" style=\"unwanted",
        "style A fill:URL(//unwanted.example/a)",
        "style A fill:red\"/><script>unwanted()</script><rect id=\"a",
        "style A fill:red\"/><animate attributeName=\"href\" values=\"unwanted",
        "classDef default stroke:red\" onclick=\"unwanted()",
        "linkStyle 0 stroke:red\" onclick=\"unwanted()",
    ] {
        let svg = draw(line).unwrap_or_else(|reason| panic!("{line}: {reason}"));
        assert!(
            svg.contains(">Start<") && !svg.contains("unwanted"),
            "{line}: {svg}"
        );
    }
    assert_contains(&draw("style A fill:a<b").unwrap_err(), &["not allowed"]);
}
