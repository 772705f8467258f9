//! The definitions that apply throughout a document: targets, substitutions, notes and sections.

use std::collections::{HashMap, HashSet};

use crate::tree::Node;

const SYMBOLS: [&str; 10] = ["*", "†", "‡", "§", "¶", "#", "♠", "♥", "♦", "♣"];

/// The name of a target.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Name {
    Named(String),
    /// Anonymous references and targets are paired by their positions.
    Anonymous(usize),
}

impl Name {
    /// Creates a name, in which case and the kind of white space do not matter.
    pub(crate) fn new(text: &str) -> Self {
        Self::Named(collapse_spaces(text).to_lowercase())
    }
}

#[derive(Clone, Debug)]
pub(crate) enum Destination {
    Url(String),
    Target(Name),
}

pub(crate) struct Section {
    /// The depth, from 1.
    pub(crate) level: usize,
    pub(crate) id: String,
    pub(crate) title: Vec<Node>,
}

/// A footnote or a citation.
pub(crate) struct Note {
    /// The label as written, and after [`Definitions::number_notes`] as shown.
    pub(crate) label: String,
    pub(crate) id: String,
}

/// Gives notes and their references equal keys: the label, or the position for `#` and `*`.
#[derive(Default)]
pub(crate) struct NoteKeys {
    numbered: usize,
    symbols: usize,
}

impl NoteKeys {
    pub(crate) fn next(&mut self, label: &str) -> String {
        let count = match label {
            "#" => &mut self.numbered,
            "*" => &mut self.symbols,
            _ => return label.trim_start_matches('#').to_lowercase(),
        };
        *count += 1;
        format!("{label}{count}")
    }
}

#[derive(Default)]
pub(crate) struct Definitions {
    pub(crate) targets: HashMap<Name, Destination>,
    /// The targets that section titles imply. Explicit ones take precedence.
    pub(crate) titles: HashMap<Name, Destination>,
    pub(crate) substitutions: HashMap<String, Vec<Node>>,
    pub(crate) sections: Vec<Section>,
    pub(crate) has_section_numbers: bool,
    pub(crate) notes: Vec<Note>,
    pub(crate) notes_by_key: HashMap<String, usize>,
    /// The number of uses of each id.
    ids: HashMap<String, usize>,
}

impl Definitions {
    /// Defines a target. The first definition of a name stays.
    pub(crate) fn define(&mut self, name: Name, destination: Destination) {
        self.targets.entry(name).or_insert(destination);
    }

    /// Returns an id that is derived from a text as the anchors of Markdown headings are.
    pub(crate) fn new_id(&mut self, text: &str) -> String {
        let is_kept = |found: &char| found.is_alphanumeric() || matches!(found, '-' | '_');
        let text = text.to_lowercase().replace(' ', "-");
        let mut id: String = text.chars().filter(is_kept).collect();
        if id.is_empty() {
            id.push_str("section");
        }
        let uses = self.ids.entry(id.clone()).or_default();
        *uses += 1;
        match *uses {
            1 => id,
            uses => format!("{id}-{}", uses - 1),
        }
    }

    /// Replaces the labels `#` and `*` with unused numbers and with symbols.
    pub(crate) fn number_notes(&mut self) {
        let labels = self.notes.iter().map(|note| note.label.parse().ok());
        let taken: HashSet<usize> = labels.flatten().collect();
        let mut numbers = (1..).filter(|number| !taken.contains(number));
        let mut symbols = 0;
        for (index, note) in self.notes.iter_mut().enumerate() {
            if note.label == "*" {
                let repeats = (symbols / SYMBOLS.len() + 1).min(SYMBOLS.len());
                note.label = SYMBOLS[symbols % SYMBOLS.len()].repeat(repeats);
                symbols += 1;
            } else if note.label.starts_with('#') {
                note.label = numbers.next().unwrap_or_default().to_string();
                self.notes_by_key.entry(note.label.clone()).or_insert(index);
            }
        }
    }

    /// Returns the level of the document's title: 1 if one section contains all others, else 0.
    pub(crate) fn title_level(&self) -> usize {
        let top = self.sections.iter().filter(|section| section.level == 1);
        usize::from(top.count() == 1)
    }
}

pub(crate) fn collapse_spaces(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}
