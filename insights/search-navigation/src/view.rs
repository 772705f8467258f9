//! Renders an outline and the result of a lookup.

use frontend_code_ui::Location;
use frontend_markup::highlight::{Highlighter, Language};
use frontend_ui::components::{Alert, Button, counter};
use frontend_ui::format::{encode_query, number, plural};
use maud::{Markup, Render, html};
use search_code::SymbolMatch;
use search_symbols::{Definition, MAX_DEFINITIONS, NoOutline, SymbolKind, Symbols};

use crate::excerpt::Excerpt;
use crate::limits::MAX_OUTLINE_URL_BYTES;
use crate::lookup::Found;

/// The deepest indentation that the style sheet has.
const MAX_INDENT: u8 = 4;

/// Renders the field that filters an outline and looks up a name.
pub(crate) fn form(location: &Location, name: &str) -> Markup {
    html! {
        form.symbols-find method="get" action=(location.url_of("symbols/search")) role="search" aria-label="Symbols" data-no-draft {
            input type="search" name="name" value=(name) required placeholder="Name" aria-label="Name of a symbol" autocomplete="off" spellcheck="false";
            (Button::submit("Look up").small())
            @if !name.is_empty() { (Button::link("Outline", location.url_of("symbols")).small().class("symbols-open")) }
        }
    }
}

/// Renders the definitions in a file, or the reason why they are unknown.
pub(crate) fn outline(location: &Location, symbols: &Result<Symbols, NoOutline>) -> Markup {
    let symbols = match symbols {
        Ok(symbols) => symbols,
        Err(reason) => return Alert::info(reason.to_string()).render(),
    };
    let (file, lookup) = (location.url_of("src"), location.url_of("symbols/search"));
    let (all, limit) = (
        symbols.outline(),
        MAX_DEFINITIONS.min(MAX_OUTLINE_URL_BYTES / lookup.len()),
    );
    let entries = &all[..all.len().min(limit)];
    html! {
        (form(location, ""))
        div.symbols-scroll {
            @if entries.len() == limit {
                (Alert::info(format!("Only the first {} definitions are shown.", number(limit as u64))))
            }
            @if entries.is_empty() { p.symbols-note { "This file defines nothing." } }
            p.symbols-note.symbols-unmatched hidden { "No definition in this file matches. Press Enter to look the name up in the repository." }
            ul.symbols-entries { @for entry in entries { (outline_entry(entry, &file, &lookup)) } }
            @if symbols.has_errors() { p.symbols-note { "A part of this file could not be parsed, so definitions may be missing." } }
        }
    }
}

fn outline_entry(entry: &Definition, file: &str, lookup: &str) -> Markup {
    html! {
        li class={ "symbols-depth-" (entry.depth.min(MAX_INDENT)) } {
            a.symbols-link href={ (file) "#L" (entry.line) } data-line=(entry.line) {
                (kind(entry.kind)) " " span.symbols-name { (entry.name) }
                @if let (0, Some(container)) = (entry.depth, &entry.container) { " " span.faint { (container) } }
            }
            @if entry.kind != SymbolKind::Implementation {
                a.symbols-open.symbols-uses rel="nofollow" aria-label={ "References to " (entry.name) }
                    href={ (lookup) "?name=" (encode_query(&entry.name)) "&line=" (entry.line) "&column=" (entry.column) } { "References" }
            }
        }
    }
}

fn kind(kind: SymbolKind) -> Markup {
    html! { span.symbols-kind data-kind=(kind.as_str()) { (kind.as_str()) } }
}

/// Renders the definitions, and the references.
pub(crate) fn lists(location: &Location, found: &Found) -> (Markup, Markup) {
    let (mut highlighter, language) = (Highlighter::new(), Language::detect(&location.path, ""));
    let mut link = |path: &str, excerpt: &Excerpt| {
        let mut lines = highlighter.highlight(language, [excerpt.text.as_str()]);
        for line in &mut lines {
            line.mark(vec![excerpt.mark.clone()]);
        }
        let own_line = (path == location.path).then_some(excerpt.line);
        html! {
            a.symbols-link.symbols-line href={ (location.url("src", path)) "#L" (excerpt.line) } data-line=[own_line] {
                span.faint { (excerpt.line) } " " code { @for line in &lines { (line) } }
            }
        }
    };
    let definitions = html! {
        (limits(found))
        h2 { "Definitions " (counter(found.definitions.len() as u64)) }
        @if found.definitions.is_empty() { p.symbols-note { "None was found in this repository." } }
        ul.symbols-definitions {
            @for target in &found.definitions {
                li {
                    p.symbols-place {
                        (kind(target.kind))
                        @if let Some(container) = &target.container { " in " (container) }
                        " " span.mono { (target.path) }
                    }
                    (link(&target.path, &target.excerpt))
                }
            }
        }
    };
    let references = html! {
        h2 { "References " (counter(found.reference_count as u64)) }
        @if found.references.is_empty() { p.symbols-note { "None was found." } }
        ul.symbols-references {
            @for (path, excerpts) in &found.references {
                li { p.symbols-place { span.mono { (path) } } @for excerpt in excerpts { (link(path, excerpt)) } }
            }
        }
        p.symbols-note {
            @if found.is_local { "This is a local name, so only its scope was searched." }
            @else { "Matches are by name, so some may belong to other types." }
        }
    };
    (definitions, references)
}

/// Renders the reasons why a result is incomplete.
fn limits(found: &Found) -> Markup {
    html! {
        @if found.is_stopped { (Alert::warning("The repository is too large to search in time. Files far from this one were left out.")) }
        @if found.is_cut { (Alert::info("There are more matches than are shown. These are the nearest to this file.")) }
        @if found.unparsed_files > 0 {
            p.symbols-note { (plural(found.unparsed_files, "file was", "files were")) " too large or minified, and not searched." }
        }
    }
}

/// The definitions in other repositories.
#[derive(Default)]
pub(crate) struct Foreign {
    pub(crate) matches: Vec<SymbolMatch>,
    /// The reasons why there may be others.
    pub(crate) notes: Vec<String>,
}

impl Render for Foreign {
    fn render(&self) -> Markup {
        html! {
            @if !self.matches.is_empty() {
                h2 { "In other repositories " (counter(self.matches.len() as u64)) }
                ul.symbols-foreign {
                    @for found in &self.matches {
                        li {
                            p.symbols-place {
                                (kind(found.kind))
                                @if let Some(container) = &found.container { " in " (container) }
                                " " span.mono { (found.file.repository.full_name()) }
                            }
                            a.symbols-link.symbols-line href={ (found.file.link()) "#L" (found.line) } {
                                span.faint { (found.line) } " " code { (found.file.path) }
                            }
                        }
                    }
                }
            }
            @for note in &self.notes { p.symbols-note { (note) } }
        }
    }
}
