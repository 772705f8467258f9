//! Tests of Markdown, highlighting, diffs, tables and decoding.

mod budget;
mod diff;
mod foreign;
mod highlight;
mod markdown;
mod math;
mod table;
mod text;

/// Asserts that HTML contains each of the parts.
#[track_caller]
fn assert_contains(html: &str, parts: &[&str]) {
    for part in parts {
        assert!(html.contains(part), "no {part} in {html}");
    }
}
