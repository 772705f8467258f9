//! Marks the inserted and deleted words in a run of text and inline elements.
//!
//! A word is compared together with the elements around it, so a new link target or emphasis is a
//! change too. The elements are written again around the marks, which keeps the result balanced.

use std::collections::HashMap;

use super::Revisions;
use super::tree::{is_void, node_length, tag_name, tokens};
use crate::align::{Stretch, split_words, stretches};
use crate::limits::MAX_WORDS;

/// A word, a space, an image or a formula.
#[derive(Clone, Copy)]
struct Word<'a> {
    html: &'a str,
    /// The index of the innermost element around it.
    parent: Option<usize>,
}

/// The distinct inline elements of both versions, each as its start tag and its parent.
#[derive(Default)]
struct Elements<'a> {
    all: Vec<(&'a str, Option<usize>)>,
    indices: HashMap<(&'a str, Option<usize>), usize>,
}

impl<'a> Elements<'a> {
    /// Returns `None` if there are too many words.
    fn words(&mut self, mut html: &'a str) -> Option<Vec<Word<'a>>> {
        let (mut words, mut parent) = (Vec::new(), None::<usize>);
        while let Some(mut token) = tokens(html).next() {
            match tag_name(token) {
                "" if token.starts_with('<') => parent = parent.and_then(|it| self.all[it].1),
                "" => {
                    let split = split_words(token).take(MAX_WORDS + 1);
                    words.extend(split.map(|html| Word { html, parent }));
                }
                name if is_indivisible(name, token) => {
                    token = &html[..node_length(html)];
                    let html = token;
                    words.push(Word { html, parent });
                }
                _ => {
                    let index = self.indices.entry((token, parent)).or_insert_with(|| {
                        self.all.push((token, parent));
                        self.all.len() - 1
                    });
                    parent = Some(*index);
                }
            }
            if words.len() > MAX_WORDS {
                return None;
            }
            html = &html[token.len()..];
        }
        Some(words)
    }
}

fn is_indivisible(name: &str, tag: &str) -> bool {
    is_void(name)
        || matches!(name, "picture" | "video" | "table" | "pre")
        || tag.starts_with("<span class=\"math")
}

struct Writer<'a> {
    html: &'a mut String,
    elements: &'a Elements<'a>,
    /// The open elements, outermost first.
    open: Vec<usize>,
}

impl Writer<'_> {
    /// Closes and opens elements until `parent` is the innermost.
    fn enter(&mut self, parent: Option<usize>) {
        let all = &self.elements.all;
        let mut path: Vec<usize> = std::iter::successors(parent, |it| all[*it].1).collect();
        path.reverse();
        let pairs = self.open.iter().zip(&path);
        let shared = pairs.take_while(|(one, other)| one == other).count();
        for index in self.open[shared..].iter().rev() {
            self.html.extend(["</", tag_name(all[*index].0), ">"]);
        }
        self.html.extend(path[shared..].iter().map(|it| all[*it].0));
        self.open = path;
    }

    fn write(&mut self, words: &[Word<'_>], mark: impl Fn(String) -> String) {
        for run in words.chunk_by(|one, next| one.parent == next.parent) {
            self.enter(run[0].parent);
            self.html
                .push_str(&mark(run.iter().map(|it| it.html).collect()));
        }
    }
}

/// Joins changes that only a space separates.
fn join_changes(all: Vec<Stretch>, new: &[Word<'_>]) -> Vec<Stretch> {
    let (count, mut joined) = (all.len(), Vec::<Stretch>::new());
    for (index, stretch) in all.into_iter().enumerate() {
        let is_gap = matches!(&new[stretch.new.clone()], [word] if word.html == " ");
        match joined.last_mut() {
            Some(last) if !last.is_same && (!stretch.is_same || (is_gap && index + 1 < count)) => {
                (last.old.end, last.new.end) = (stretch.old.end, stretch.new.end);
            }
            _ => joined.push(stretch),
        }
    }
    joined
}

pub(super) fn inserted(html: String) -> String {
    format!("<ins class=\"rendered-word\">{html}</ins>")
}

pub(super) fn deleted(html: &str, revisions: &Revisions) -> String {
    format!(
        "<del class=\"rendered-word\">{}</del>",
        revisions.to_old(html)
    )
}

pub(super) fn compare(
    [old, new]: [&str; 2],
    is_preformatted: bool,
    revisions: &Revisions,
    html: &mut String,
) {
    let mut elements = Elements::default();
    let Some((before, after)) = elements.words(old).zip(elements.words(new)) else {
        html.extend([deleted(old, revisions), inserted(new.to_owned())]);
        return;
    };
    let [old_keys, new_keys] = [&before, &after].map(|words| {
        let keys = words.iter().map(|word| {
            let is_space = !is_preformatted && word.html.trim_ascii().is_empty();
            (if is_space { " " } else { word.html }, word.parent)
        });
        keys.collect::<Vec<_>>()
    });
    let mut writer = Writer {
        html,
        elements: &elements,
        open: Vec::new(),
    };
    for stretch in join_changes(stretches(&old_keys, &new_keys), &after) {
        if stretch.is_same {
            writer.write(&after[stretch.new], |text| text);
        } else {
            writer.write(&before[stretch.old], |text| deleted(&text, revisions));
            writer.write(&after[stretch.new], inserted);
        }
    }
    writer.enter(None);
}
