//! The fuzz targets. Each returns whether its parser accepted the input, and must never panic.

use frontend_markup::markdown::{self, Link, Options};
use frontend_markup::table;

type Target = fn(&[u8]) -> bool;

pub(crate) const ALL: [(&str, Target); 5] = [
    ("markdown", markdown),
    ("formulas", formulas),
    ("tables", tables),
    ("notebooks", notebooks),
    ("rst", rst),
];

fn options() -> Options<'static> {
    Options {
        directory: "docs",
        wiki_links: true,
        ..Options::new(&Link::encoded_path)
    }
}

/// Returns whether there is HTML, and panics if it has a script.
fn is_rendered(html: Option<String>) -> bool {
    let text = html.as_deref().unwrap_or_default();
    assert!(!text.to_ascii_lowercase().contains("<script"), "{text}");
    html.is_some()
}

/// Renders the input as a document, as a fragment and as the HTML of another format.
fn markdown(input: &[u8]) -> bool {
    let (text, options) = (String::from_utf8_lossy(input), options());
    drop(markdown::linkable_text(&text));
    drop(markdown::task_marks(&text));
    let results = [
        markdown::render(&text, &options),
        markdown::render_fragment(&text, &options),
        markdown::render_html(&text, &options),
    ];
    results.map(|it| is_rendered(it.ok().map(|html| html.0))) == [true; 3]
}

/// Typesets the input as a displayed formula and as an inline one.
fn formulas(input: &[u8]) -> bool {
    let formula = String::from_utf8_lossy(input);
    let text = format!("```math\n{formula}\n```\n\n$`{formula}`$\n");
    is_rendered(markdown::render(&text, &options()).ok().map(|it| it.0))
}

fn tables(input: &[u8]) -> bool {
    let text = String::from_utf8_lossy(input);
    let render = |path| is_rendered(table::render(path, &text).ok().map(|it| it.0));
    ["a.csv", "a.tsv"].map(render).contains(&true)
}

fn notebooks(input: &[u8]) -> bool {
    let html = frontend_notebook::render(&String::from_utf8_lossy(input), &options());
    is_rendered(html.ok().map(|it| it.0))
}

/// Converts the input to HTML, which the `markdown` target's sanitiser gets next.
fn rst(input: &[u8]) -> bool {
    frontend_rst::to_html(&String::from_utf8_lossy(input)).is_ok()
}
