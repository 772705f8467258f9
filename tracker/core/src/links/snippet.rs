//! The code that a permalink names, for readers of that code.

use std::collections::HashMap;

use domain::{Action, Repository, Unit, Viewer};
use frontend_content::{Revision, TreeNode, read_blob, short_id};
use frontend_markup::highlight::{Highlighter, Language};
use frontend_markup::text::decode;
use git_store::View;
use maud::{Markup, html};

use super::urls::{Lines, LocalUrl, Target};
use crate::Tracker;

/// The most permalinks of one page that show their code.
pub(super) const SNIPPETS_PER_PAGE: usize = 20;
/// The most lines of a snippet.
const MAX_LINES: usize = 50;
/// The most characters of each line.
const MAX_LINE_CHARS: usize = 300;
/// The largest file that a snippet is taken from, in bytes.
const MAX_FILE_BYTES: u64 = 1 << 20;

impl Tracker {
    /// Renders the code of permalinks, by their address. What cannot be read is left out.
    pub(super) async fn snippets(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        permalinks: Vec<(String, LocalUrl)>,
    ) -> HashMap<String, Markup> {
        let mut groups: HashMap<_, Vec<_>> = HashMap::new();
        for (url, local) in permalinks.into_iter().take(SNIPPETS_PER_PAGE) {
            if let Target::Lines(lines) = local.target {
                groups
                    .entry(local.repository)
                    .or_default()
                    .push((url, lines));
            }
        }
        let (repositories, mut snippets) = (&self.state.forge.repositories, HashMap::new());
        for ((owner, name), group) in groups {
            let found = repositories
                .find_as(viewer, &owner, &name)
                .await
                .ok()
                .flatten();
            let Some(found) = found.filter(|it| it.allows(viewer, Action::Read, Unit::Code)) else {
                continue;
            };
            let Ok(view) = View::open(&self.state.git, &found).await else {
                continue;
            };
            for (url, lines) in group {
                let link = html! {
                    a href=(url) { @if found.key != repository.key { (found.full_name()) "/" } (lines.path) }
                };
                snippets.extend(read(&view, lines, link).await.map(|code| (url, code)));
            }
        }
        snippets
    }
}

async fn read(view: &View, lines: Lines, link: Markup) -> Option<Markup> {
    // The commit is resolved as on the file's page.
    let commit = Revision::split_id(view, &lines.commit.to_string())
        .await
        .ok()?
        .0
        .tip;
    let read = view.read(move |objects| {
        let content = match TreeNode::find(objects, &commit, &lines.path)? {
            Some(file) if file.mode.is_file() => read_blob(objects, &file.id, MAX_FILE_BYTES)?,
            _ => None,
        };
        Ok(content.and_then(|content| render(&lines, &link, &decode(&content)?.text)))
    });
    read.await.ok()?
}

/// Renders a snippet with inline elements only, because it stands in a paragraph.
fn render(lines: &Lines, link: &Markup, text: &str) -> Option<Markup> {
    let first = *lines.range.start();
    let selected = text.lines().take(*lines.range.end()).skip(first - 1);
    let last = first + selected.clone().count().checked_sub(1)?;
    let shorten = |line: &str| match line.char_indices().nth(MAX_LINE_CHARS) {
        Some((end, _)) => format!("{}…", &line[..end]),
        None => line.to_owned(),
    };
    let shown: Vec<_> = selected.take(MAX_LINES).map(shorten).collect();
    let language = Language::detect(&lines.path, text);
    let code = Highlighter::new().highlight(language, shown.iter().map(String::as_str));
    Some(html! {
        span.code-snippet {
            span.code-snippet-title {
                (link) " "
                span.faint {
                    @if first == last { "Line " (first) } @else { "Lines " (first) " to " (last) }
                    " in " (short_id(&lines.commit))
                    @if last - first >= MAX_LINES { "; the first " (MAX_LINES) " are shown" }
                }
            }
            span.code-snippet-lines tabindex="0" role="group" aria-label="Source" {
                @for (index, line) in code.iter().enumerate() { span data-line=(first + index) { (line) "\n" } }
            }
        }
    })
}
