//! Compares two rendered documents: block by block, and within edited blocks word by word.

mod tree;
mod words;

use std::hash::RandomState;

use frontend_ui::format::plural;
use maud::{Markup, PreEscaped, html};

use crate::align::{Item, Step, align};
use tree::Block;
pub(crate) use tree::without_anchors;

/// The unchanged blocks that stay visible beside a change.
const CONTEXT: usize = 1;

/// The fewest blocks that are folded.
const MIN_FOLDED: usize = 2;

/// The elements that cannot be wrapped, because their parents allow no other children.
#[rustfmt::skip]
const PARTS: [&str; 13] = [
    "caption", "colgroup", "dd", "dt", "figcaption", "li", "summary", "tbody", "td", "tfoot", "th",
    "thead", "tr",
];

/// The parts of URLs that name the two commits, such as `commit/1a2b…`.
///
/// Relative links differ by these alone. So the old document is compared with links to the new
/// commit, and what was removed gets its own links back.
#[derive(Clone, Default)]
pub(crate) struct Revisions(pub(crate) Option<[String; 2]>);

impl Revisions {
    fn to_new(&self, html: &str) -> String {
        let replace = |[old, new]: &[String; 2]| html.replace(old, new);
        self.0.as_ref().map_or_else(|| html.to_owned(), replace)
    }

    fn to_old(&self, html: &str) -> String {
        let replace = |[old, new]: &[String; 2]| html.replace(new, old);
        self.0.as_ref().map_or_else(|| html.to_owned(), replace)
    }
}

/// Returns the new document with the changes marked, or `None` if both look the same.
pub(crate) fn compare(old: &Markup, new: &Markup, revisions: &Revisions) -> Option<Markup> {
    let old = revisions.to_new(&without_anchors(&old.0));
    let (new, hasher) = (without_anchors(&new.0), RandomState::new());
    let [old, new] = [&old, &new].map(|html| Block::read_all(html, &hasher));
    if old.iter().map(Item::key).eq(new.iter().map(Item::key)) {
        return None;
    }
    let mut writer = Writer {
        html: String::new(),
        revisions,
        depth: 0,
    };
    writer.blocks(&old, &new, "");
    Some(PreEscaped(writer.html))
}

struct Writer<'a> {
    html: String,
    revisions: &'a Revisions,
    depth: usize,
}

impl Writer<'_> {
    /// Writes the children of an element with this name; the name is empty for the document.
    fn blocks(&mut self, old: &[Block<'_>], new: &[Block<'_>], parent: &str) {
        let steps = if parent == "tr" && old.len() == new.len() {
            // Cells stay in their columns.
            let step = |at: usize| match old[at].key() == new[at].key() {
                true => Step::Same(at, at),
                false => Step::Changed(at, at),
            };
            (0..new.len()).map(step).collect()
        } else {
            align(old, new)
        };
        let mut done = 0;
        for run in
            steps.chunk_by(|one, next| matches!((one, next), (Step::Same(..), Step::Same(..))))
        {
            match run[0] {
                Step::Same(_, first) => {
                    let context = [done > 0, done + run.len() < steps.len()];
                    self.unchanged(&new[first..first + run.len()], context, parent);
                }
                Step::Changed(from, to) => self.changed(&old[from], &new[to]),
                Step::Removed(index) => self.whole(&old[index], false),
                Step::Added(index) => self.whole(&new[index], true),
            }
            done += run.len();
        }
    }

    /// Writes unchanged blocks. `context` tells whether a change precedes and follows them.
    fn unchanged(&mut self, blocks: &[Block<'_>], context: [bool; 2], parent: &str) {
        let [before, after] = context.map(|is_needed| usize::from(is_needed) * CONTEXT);
        let join =
            |blocks: &[Block<'_>]| PreEscaped(String::from_iter(blocks.iter().map(|it| it.html)));
        let count = blocks.len().saturating_sub(before + after);
        if count < MIN_FOLDED || !matches!(parent, "" | "ul") {
            self.html += &join(blocks).0;
            return;
        }
        let (folded, number) = (join(&blocks[before..before + count]), count as u64);
        let markup = html! {
            (join(&blocks[..before]))
            @if parent == "ul" {
                li.rendered-folded-items { details.rendered-fold { summary { (plural(number, "unchanged item", "unchanged items")) } ul { (folded) } } }
            } @else {
                details.rendered-fold { summary { (plural(number, "unchanged block", "unchanged blocks")) } (folded) }
            }
            (join(&blocks[before + count..]))
        };
        self.html += &markup.0;
    }

    fn changed(&mut self, old: &Block<'_>, new: &Block<'_>) {
        if new.tag.is_empty() || old.tag.is_empty() {
            let runs = [old.html, new.html];
            return words::compare(runs, new.is_preformatted, self.revisions, &mut self.html);
        }
        let is_wrapped = self.depth == 0;
        if is_wrapped {
            self.html += "<div data-change=\"changed\">";
        }
        self.html += new.tag;
        self.depth += 1;
        self.blocks(&old.children, &new.children, new.name());
        self.depth -= 1;
        if !tree::is_void(new.name()) {
            self.html.extend(["</", new.name(), ">"]);
        }
        if is_wrapped {
            self.html += "</div>";
        }
    }

    /// Writes a block that is only in one version.
    fn whole(&mut self, block: &Block<'_>, is_added: bool) {
        let (html, change) = match is_added {
            true => (block.html.to_owned(), "added"),
            false => (self.revisions.to_old(block.html), "removed"),
        };
        let label = format!("<span class=\"visually-hidden\">{change}: </span>");
        self.html += &match block.name() {
            "" if is_added => words::inserted(html),
            "" => words::deleted(block.html, self.revisions),
            name if PARTS.contains(&name) => {
                let rest = &html[1 + name.len()..];
                format!("<{name} data-change=\"{change}\"{rest}")
            }
            _ => format!("<div data-change=\"{change}\">{label}{html}</div>"),
        };
    }
}
