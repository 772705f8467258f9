//! Finds the definitions and references of a name in a commit.

use std::sync::atomic::Ordering;

use frontend_content::read_blob;
use frontend_markup::text;
use git_id::ObjectId;
use git_pack::{Objects, ReadError};
use git_services::Services;
use search_symbols::{Definition, Occurrence, SymbolKind, Symbols};

use crate::candidates::{self, Mention, Word};
use crate::excerpt::Excerpt;
use crate::limits::{
    MAX_FILE_BYTES, MAX_PARSED_BYTES, MAX_SHOWN_DEFINITIONS, MAX_SHOWN_REFERENCES,
};
use crate::parsed;

/// A name, and the place where the user found it.
pub(crate) struct Query {
    pub(crate) name: String,
    pub(crate) word: Word,
    pub(crate) path: String,
    /// The line, from 1, or 0 if it is unknown.
    pub(crate) line: u32,
    /// The offset in the line, in bytes.
    pub(crate) column: u32,
}

/// A definition that was found.
pub(crate) struct Target {
    pub(crate) path: String,
    pub(crate) kind: SymbolKind,
    pub(crate) container: Option<String>,
    pub(crate) excerpt: Excerpt,
}

/// The result of a lookup, nearest first.
#[derive(Default)]
pub(crate) struct Found {
    pub(crate) definitions: Vec<Target>,
    /// The lines with references, by path.
    pub(crate) references: Vec<(String, Vec<Excerpt>)>,
    pub(crate) reference_count: usize,
    /// Whether the name is a parameter or a local variable.
    pub(crate) is_local: bool,
    /// Whether a limit on results or on parsing left something out.
    pub(crate) is_cut: bool,
    /// Whether the time or the number of files ended the search.
    pub(crate) is_stopped: bool,
    /// The number of files that may have the name, but are too large or minified.
    pub(crate) unparsed_files: u64,
}

/// A lookup in progress.
struct Lookup<'a> {
    query: &'a Query,
    found: Found,
    /// The bytes that may still be parsed for references, and then for definitions.
    budgets: (usize, usize),
}

/// Looks a name up in a tree, in which `blob` is the query's file. If it is cancelled, it returns what
/// it has found.
pub(crate) fn find(
    services: &dyn Services,
    tree: &ObjectId,
    blob: ObjectId,
    query: &Query,
) -> Result<Found, ReadError> {
    let mut lookup = Lookup {
        query,
        found: Found::default(),
        budgets: (MAX_PARSED_BYTES, MAX_PARSED_BYTES),
    };
    lookup.search_file(services.objects(), &query.path, blob)?;
    if lookup.found.is_local {
        return Ok(lookup.found);
    }
    let (files, has_more) = candidates::list(services, tree, &query.path)?;
    lookup.found.is_stopped = has_more;
    for (path, blob) in files {
        if services.cancel().load(Ordering::Relaxed) {
            lookup.found.is_stopped = true;
            break;
        }
        lookup.search_file(services.objects(), &path, blob)?;
        let found = &lookup.found;
        let counts = (found.definitions.len(), found.reference_count);
        if found.is_cut && counts == (MAX_SHOWN_DEFINITIONS, MAX_SHOWN_REFERENCES) {
            break;
        }
    }
    Ok(lookup.found)
}

impl Lookup<'_> {
    fn search_file(
        &mut self,
        objects: &Objects,
        path: &str,
        blob: ObjectId,
    ) -> Result<(), ReadError> {
        let query = self.query;
        let Some(bytes) = read_blob(objects, &blob, MAX_FILE_BYTES)? else {
            self.found.unparsed_files += 1;
            return Ok(());
        };
        // Most files lack the name, and need no decoding to show it. UTF-16 has zeros near its start.
        let is_comparable = query.name.is_ascii() && !bytes.iter().take(64).any(|byte| *byte == 0);
        if is_comparable && query.word.mention(&bytes).is_none() {
            return Ok(());
        }
        let Some(text) = text::decode(&bytes).map(|decoded| decoded.text) else {
            return Ok(());
        };
        let mention = query.word.mention(text.as_bytes());
        if !mention.is_some_and(|mention| self.may_parse(mention, text.len())) {
            return Ok(());
        }
        match &parsed::parse(blob, path, &text).0 {
            Ok(symbols) => self.add_file(path, &text, symbols),
            Err(_) => self.found.unparsed_files += 1,
        }
        Ok(())
    }

    /// Takes a file's size from a budget, or notes that the result is cut.
    fn may_parse(&mut self, mention: Mention, size: usize) -> bool {
        let found = &mut self.found;
        let wants_definitions = found.definitions.len() < MAX_SHOWN_DEFINITIONS;
        // Without a definition so far, any file may be the one, whatever it looks like.
        let wants_any =
            found.reference_count < MAX_SHOWN_REFERENCES || found.definitions.is_empty();
        if wants_any && self.budgets.0 >= size {
            self.budgets.0 -= size;
        } else if wants_definitions && mention == Mention::Declaration && self.budgets.1 >= size {
            self.budgets.1 -= size;
        } else {
            found.is_cut = true;
            return false;
        }
        true
    }

    fn add_file(&mut self, path: &str, text: &str, symbols: &Symbols) {
        let (query, lines) = (self.query, text.lines().collect::<Vec<_>>());
        let (is_origin, occurrences) = (path == query.path, symbols.occurrences(&query.name));
        let chosen = occurrences
            .iter()
            .filter(|it| is_origin && it.line == query.line)
            .min_by_key(|it| it.column.abs_diff(query.column));
        let variable = chosen.and_then(|it| it.variable);
        let declaration = variable.and_then(|index| occurrences.get(index as usize));
        self.found.is_local = declaration.is_some();
        let definitions = match declaration {
            Some(declaration) => vec![local_definition(symbols, &query.name, declaration)],
            None => named_definitions(symbols, &query.name, is_origin.then_some(query.line)),
        };
        let excerpt = |line, column| Excerpt::new(&lines, line, column, &query.name);
        let room = MAX_SHOWN_DEFINITIONS - self.found.definitions.len();
        self.found.is_cut |= definitions.len() > room;
        let shown = &definitions[..definitions.len().min(room)];
        self.found.definitions.extend(shown.iter().map(|it| Target {
            path: path.to_owned(),
            kind: it.kind,
            container: it.container.clone(),
            excerpt: excerpt(it.line, it.column),
        }));
        // PHP's `$` is part of a definition's name, but not of its occurrence.
        let is_shown = |it: &Occurrence| {
            shown
                .iter()
                .any(|shown| shown.line == it.line && shown.column.abs_diff(it.column) <= 1)
        };
        let mut uses: Vec<_> = occurrences
            .iter()
            .filter(|it| it.variable == variable && !is_shown(it))
            .collect();
        uses.dedup_by_key(|it| it.line);
        let room = MAX_SHOWN_REFERENCES - self.found.reference_count;
        self.found.is_cut |= uses.len() > room;
        uses.truncate(room);
        if !uses.is_empty() {
            self.found.reference_count += uses.len();
            let excerpts = uses.iter().map(|it| excerpt(it.line, it.column)).collect();
            self.found.references.push((path.to_owned(), excerpts));
        }
    }
}

/// Returns the definitions of a name that are visible from other files, or from a line of this one.
fn named_definitions(symbols: &Symbols, name: &str, line: Option<u32>) -> Vec<Definition> {
    let mut found: Vec<_> = symbols
        .outline()
        .iter()
        .filter(|it| it.name == name && it.kind != SymbolKind::Implementation)
        .filter(|it| !it.is_local || line.is_some())
        .cloned()
        .collect();
    if let Some(line) = line {
        // The members of the type or function around the line come first.
        let around: Vec<_> = enclosing(symbols, line)
            .flat_map(|it| [Some(it.name.as_str()), it.container.as_deref()])
            .flatten()
            .collect();
        found.sort_by_key(|it| {
            !it.container
                .as_deref()
                .is_some_and(|name| around.contains(&name))
        });
    }
    found
}

fn local_definition(symbols: &Symbols, name: &str, declaration: &Occurrence) -> Definition {
    let Occurrence { line, column, .. } = *declaration;
    let listed = symbols
        .outline()
        .iter()
        .find(|it| (it.line, it.column) == (line, column));
    listed.cloned().unwrap_or_else(|| Definition {
        name: name.to_owned(),
        kind: SymbolKind::Variable,
        line,
        column,
        end_line: line,
        container: enclosing(symbols, line)
            .next_back()
            .map(|it| it.name.clone()),
        depth: 0,
        is_local: true,
    })
}

/// Returns the entries of the outline that contain a line, outermost first.
fn enclosing(symbols: &Symbols, line: u32) -> impl DoubleEndedIterator<Item = &Definition> {
    let outline = symbols.outline().iter();
    outline.filter(move |it| (it.line..=it.end_line).contains(&line))
}
