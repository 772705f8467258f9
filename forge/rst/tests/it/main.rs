//! Tests of reStructuredText as HTML.

mod blocks;
mod directives;
mod inline;
mod limits;
mod tables;

/// Returns the HTML of a document, without line endings after tags.
fn html(text: &str) -> String {
    let html = frontend_rst::to_html(text).expect("the document is rendered");
    html.replace(">\n", ">")
}

#[track_caller]
fn assert_html(cases: &[(&str, &str)]) {
    for (text, expected) in cases {
        assert_eq!(html(text), *expected, "{text}");
    }
}

#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    let html = html(text);
    for part in parts {
        assert!(html.contains(part), "no {part} in {html}");
    }
}
