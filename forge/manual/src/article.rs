//! Renders a file of the manual as HTML.

use std::borrow::Cow;

use frontend_markup::markdown::{self, Link, MarkdownError, Options};
use maud::{Markup, PreEscaped, html};

use crate::files::File;

/// The scheme that marks a link to a file which is not embedded.
const UNSERVED: &str = "unserved:";

/// A rendered file.
#[derive(Debug)]
pub(crate) struct Article {
    pub(crate) html: Markup,
}

/// A second- or third-level heading of an article.
#[derive(Debug)]
pub(crate) struct Heading<'a> {
    pub(crate) is_subheading: bool,
    /// The anchor, escaped.
    pub(crate) anchor: &'a str,
    /// The text, escaped.
    pub(crate) text: String,
}

impl Article {
    /// Renders a Markdown file, or any other text as a block of code.
    pub(crate) fn render(file: &File) -> Result<Self, MarkdownError> {
        let resolve = |link: &Link| match File::at(&link.path) {
            Some(target) if link.levels_above_root == 0 => target.url(),
            _ => format!("{UNSERVED}{}", link.encoded_path()),
        };
        let options = Options {
            directory: file.directory(),
            ..Options::new(&resolve)
        };
        let html = markdown::render(&as_markdown(file), &options)?;
        let html = PreEscaped(unlink_unserved(&html.0));
        Ok(Self { html })
    }

    /// Returns the headings for the table of contents.
    pub(crate) fn headings(&self) -> Vec<Heading<'_>> {
        let html = self.html.0.as_str();
        let starts = html.match_indices("<h");
        starts
            .filter_map(|(start, _)| Heading::parse(&html[start..]))
            .collect()
    }
}

impl<'a> Heading<'a> {
    /// Reads the heading with which the renderer's output begins.
    fn parse(html: &'a str) -> Option<Self> {
        let is_subheading = html.starts_with("<h3");
        let rest = html.strip_prefix(if is_subheading { "<h3" } else { "<h2" })?;
        let (anchor, rest) = rest
            .strip_prefix(" id=\"user-content-")?
            .split_once("\">")?;
        let (content, _) = rest.split_once("</h")?;
        let pieces = content.split('<');
        let text = pieces.map(|piece| piece.split_once('>').map_or(piece, |(_, text)| text));
        Some(Self {
            is_subheading,
            anchor,
            text: text.collect(),
        })
    }
}

fn as_markdown(file: &File) -> Cow<'static, str> {
    let (path, text) = (file.path, file.text());
    if file.is_markdown() {
        return text.into();
    }
    let language = path.rsplit('.').next().unwrap_or_default();
    format!("# {path}\n\n`````{language}\n{}\n`````\n", text.trim_end()).into()
}

/// Replaces each link to a file that is not embedded by its text, with the file's path as a tooltip.
fn unlink_unserved(html: &str) -> String {
    let start = format!("<a href=\"{UNSERVED}");
    let mut pieces = html.split(start.as_str());
    let mut output = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let (tag, rest) = piece.split_once('>').unwrap_or_default();
        let (text, rest) = rest.split_once("</a>").unwrap_or_default();
        let path = tag.split(['"', '#', '?']).next().unwrap_or_default();
        let span = html! {
            span.manual-source title={ "In the source code: " (path) } { (PreEscaped(text)) }
        };
        output.extend([span.0.as_str(), rest]);
    }
    output
}

#[cfg(test)]
mod tests {
    use super::*;

    fn render(text: &'static str) -> Article {
        let (path, content) = ("docs/ci/new.md", text.as_bytes());
        Article::render(&File { path, content }).unwrap()
    }

    #[test]
    fn relative_links_lead_to_embedded_files_or_become_text() {
        let text =
            "[a](../git.md#ssh) [b](../github) [c](../../SECURITY.md) [`d`](../../xtask/src#e) f";
        let html = render(text).html.0;
        for expected in [
            "<a href=\"/-/help/git#ssh\">a</a>",
            "<a href=\"/-/help/github\">b</a>",
            "<a href=\"/-/help/SECURITY\">c</a>",
            "title=\"In the source code: xtask/src\"><code>d</code></span> f",
        ] {
            assert!(html.contains(expected), "{expected} in {html}");
        }
    }

    #[test]
    fn the_contents_have_the_text_of_two_levels_of_headings() {
        let article = render("# A\n## `b<` and [c](runs.md)\n---\n### D\n#### E\n```\n## F\n```");
        let headings = article.headings();
        let headings = headings.iter();
        let found: Vec<_> = headings
            .map(|it| (it.is_subheading, it.anchor, it.text.as_str()))
            .collect();
        assert_eq!(found, [(false, "b-and-c", "b&lt; and c"), (true, "d", "D")]);
    }
}
