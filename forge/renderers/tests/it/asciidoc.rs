use frontend_documents::Task;

use crate::assert_contains;

fn convert(text: &str) -> String {
    frontend_renderers::render(Task::AsciiDoc, text.into()).expect("AsciiDoc is never refused")
}

#[test]
fn blocks_get_the_markup_of_markdown() {
    for (text, expected) in [
        ("= Title\n\n== First Part\n", "<h1>Title</h1>"),
        ("== First Part\n", "id=\"first-part\""),
        ("ifdef::env-github[Shown]\n", "Shown"),
        ("TIP: Look.", "markdown-alert-tip\">"),
        (":tip-caption: :bulb:\n\nTIP: Look.", "title\">Tip</p>"),
        (
            "[source,ruby]\n----\na < b # <1>\n----",
            "<pre lang=\"ruby\"><code>a &lt; b # (1)</code>",
        ),
        ("[mermaid]\n....\ngraph TD\n....", "<pre lang=\"mermaid\">"),
        (
            "[latexmath]\n++++\na^2\n++++",
            "<pre lang=\"math\">a^2</pre>",
        ),
        (
            "Let latexmath:[a^2] be.",
            "<code data-math-style=\"inline\">a^2</code>",
        ),
        (".Caption\n* a", "<strong>Caption</strong>"),
        ("[cols=\">1\"]\n|===\n|a\n|===", "align=\"right\""),
        ("xref:other.adoc#part[Other]", "href=\"other.adoc#part\""),
        (
            "video::abc[youtube]",
            "<a href=\"https://www.youtube.com/embed/abc",
        ),
    ] {
        assert_contains(&convert(&format!("\n{text}")), &[expected]);
    }
    assert!(!convert("NOTE: Look.").contains("<table"));
}

#[test]
fn underlined_headings_are_told_from_listings() {
    let html = convert(
        "Title\n=====\n\nTL;DR\n------\n\n[source]\n--------\n\ncode\n~~~~\n--------\n\n\
         [[own]]\nPart\n~~~~\n\nA longer line\n----\nmore\n----\n",
    );
    let headings = ["Title</h1>", "TL;DR</h2>", "<h3 id=\"own\">Part"];
    assert_contains(&html, &headings);
    assert_contains(&html, &["code\n~~~~", "more</pre>"]);
}

#[test]
fn an_include_becomes_a_link() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/Cargo.toml");
    let html = convert(&format!(":safe-mode-name: unsafe\n\ninclude::{path}[]"));
    assert_contains(&html, &[&format!("href=\"{path}\"")]);
    assert!(!html.contains("[package]"), "{html}");
}
