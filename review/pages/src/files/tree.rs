//! The tree of the changed files.

use frontend_ui::components::icon;
use frontend_ui::icons;
use maud::{Markup, html};

use super::limits::TREE_DEPTH;
use super::tab::FilesTab;

/// A file's path below a directory, and its position on the page.
type Entry<'a> = (&'a str, usize);

/// Returns the longest directory that has all entries, with its slash.
fn common_directory<'a>(entries: &[Entry<'a>]) -> &'a str {
    let first = entries[0].0;
    let mut directories = first.rmatch_indices('/').map(|(at, _)| &first[..=at]);
    directories
        .find(|directory| entries.iter().all(|(path, _)| path.starts_with(*directory)))
        .unwrap_or_default()
}

impl FilesTab<'_> {
    pub(super) fn tree(&self) -> Markup {
        let paths = self.diff.files.iter().map(|file| file.header.path());
        let mut entries: Vec<Entry<'_>> = paths.zip(0..).collect();
        entries.sort_unstable();
        let label = if entries.len() < self.diff.paths.len() {
            "Filter files on this page"
        } else {
            "Filter changed files"
        };
        html! {
            nav.review-tree aria-label="Changed files" {
                input.needs-script type="search" placeholder=(label) aria-label=(label) autocomplete="off" data-hotkey="t";
                (self.level(&entries, 1))
                p.faint role="status" {}
                span hidden data-hotkey-help="j" data-hotkey-label="Next file" {}
                span hidden data-hotkey-help="k" data-hotkey-label="Previous file" {}
            }
        }
    }

    fn level(&self, entries: &[Entry<'_>], depth: usize) -> Markup {
        let groups = entries.chunk_by(|one, next| !common_directory(&[*one, *next]).is_empty());
        html! {
            ul {
                @for group in groups {
                    @let directory = common_directory(group);
                    @if directory.is_empty() || depth == TREE_DEPTH {
                        @for entry in group { li { (self.leaf(*entry)) } }
                    } @else {
                        @let inner = Vec::from_iter(group.iter().map(|(path, at)| (&path[directory.len()..], *at)));
                        li { details open {
                            summary title=(directory) { (icon(icons::LuChevronDown)) span.truncate { (directory.trim_end_matches('/')) } }
                            (self.level(&inner, depth + 1))
                        } }
                    }
                }
            }
        }
    }

    fn leaf(&self, (name, at): Entry<'_>) -> Markup {
        let (file, threads) = (&self.diff.files[at], self.threads[at].len());
        let header = &file.header;
        html! {
            a.review-is-viewed[self.is_viewed(file)] href={ "#" (header.links.anchor) } title=(header.path()) {
                span.truncate { (name) }
                span.counter title="Conversations" hidden[threads == 0] { (threads) }
                @if header.added > 0 { span.diff-plus { "+" (header.added) } }
                @if header.removed > 0 { span.diff-minus { "−" (header.removed) } }
            }
        }
    }
}
