//! The parser. Each kind of block has a method that returns `None` if the lines begin with another.

mod directives;
mod explicit;
mod grid_table;
mod images;
mod inline;
mod lines;
mod lists;
mod roles;
mod sections;
mod simple_table;
mod tables;
mod text_blocks;
mod urls;

use std::collections::HashMap;

use crate::Error;
use crate::definitions::{Definitions, Destination, Name, NoteKeys};
use crate::limits::{MAX_CELLS, MAX_DEPTH, MAX_STEPS};
use crate::tree::Node;

/// The nodes of a block, and the number of its lines, which is at least 1.
type Parsed = (Vec<Node>, usize);

#[derive(Default)]
struct Parser {
    definitions: Definitions,
    depth: usize,
    steps: usize,
    cells: usize,
    /// The adornment of each level of section: its character, and whether it has an overline.
    title_styles: Vec<(u8, bool)>,
    /// Targets without a URL, which name the next block or target.
    labels: Vec<Name>,
    anonymous_targets: usize,
    anonymous_references: usize,
    note_keys: NoteKeys,
    reference_keys: NoteKeys,
    /// The roles that the document defines, with the role on which each is based.
    roles: HashMap<String, String>,
    default_role: String,
    /// The language of literal blocks.
    language: String,
}

pub(crate) fn parse(text: &str) -> Result<(Vec<Node>, Definitions), Error> {
    let text = lines::normalize(text);
    let lines: Vec<&str> = text.lines().map(str::trim_end).collect();
    let mut parser = Parser::default();
    let mut nodes = parser.blocks(&lines);
    let labels = std::mem::take(&mut parser.labels);
    nodes.extend(parser.place_labels(labels, None));
    parser.definitions.number_notes();
    match parser.is_exhausted() {
        true => Err(Error::TooComplex),
        false => Ok((nodes, parser.definitions)),
    }
}

impl Parser {
    fn is_exhausted(&self) -> bool {
        self.steps > MAX_STEPS || self.cells > MAX_CELLS
    }

    fn blocks(&mut self, mut lines: &[&str]) -> Vec<Node> {
        if self.depth >= MAX_DEPTH {
            return vec![Node::problem("This is nested too deeply to render.", lines)];
        }
        self.depth += 1;
        let mut nodes = Vec::new();
        while !lines.is_empty() && !self.is_exhausted() {
            let count = match lines[0] {
                "" => 1,
                _ => match self.target(lines) {
                    Some(count) => count,
                    None => self.labelled_block(lines, &mut nodes),
                },
            };
            lines = lines.get(count..).unwrap_or_default();
        }
        self.depth -= 1;
        nodes
    }

    /// Appends the first block to `nodes`, and returns the number of its lines.
    fn labelled_block(&mut self, lines: &[&str], nodes: &mut Vec<Node>) -> usize {
        let labels = std::mem::take(&mut self.labels);
        let (block, count) = self.block(lines);
        nodes.extend(self.place_labels(labels, block.first()));
        for node in block {
            match (nodes.last_mut(), node) {
                (Some(Node::Group(open, members)), Node::Group(kind, more)) if *open == kind => {
                    members.push(Node::text("\n"));
                    members.extend(more);
                }
                (_, node) => nodes.push(node),
            }
        }
        count
    }

    fn block(&mut self, lines: &[&str]) -> Parsed {
        self.block_quote(lines)
            .or_else(|| self.bullet_list(lines))
            .or_else(|| self.enumerated_list(lines))
            .or_else(|| self.field_list(lines))
            .or_else(|| self.option_list(lines))
            .or_else(|| text_blocks::doctest(lines))
            .or_else(|| self.line_block(lines))
            .or_else(|| self.grid_table(lines))
            .or_else(|| self.simple_table(lines))
            .or_else(|| self.explicit_markup(lines))
            .or_else(|| self.section_title(lines))
            .or_else(|| sections::transition(lines))
            .or_else(|| self.definition_list(lines))
            .unwrap_or_else(|| self.paragraph(lines))
    }

    /// Points labels at a block. Returns the anchor to put before it, unless it is a heading.
    fn place_labels(&mut self, labels: Vec<Name>, block: Option<&Node>) -> Option<Node> {
        let (id, anchor) = match (block, labels.first()?) {
            (Some(Node::Heading(index)), _) => (self.definitions.sections[*index].id.clone(), None),
            (_, name) => {
                let id = self.definitions.new_id(match name {
                    Name::Named(name) => name,
                    Name::Anonymous(_) => "target",
                });
                (id.clone(), Some(Node::element("a", vec![]).with("id", id)))
            }
        };
        self.define_all(labels, Destination::Url(format!("#{id}")));
        anchor
    }

    fn define_all(&mut self, names: Vec<Name>, destination: Destination) {
        let size = match &destination {
            Destination::Url(text) | Destination::Target(Name::Named(text)) => text.len(),
            Destination::Target(Name::Anonymous(_)) => 0,
        };
        self.steps += size * names.len();
        if !self.is_exhausted() {
            for name in names {
                self.definitions.define(name, destination.clone());
            }
        }
    }
}
