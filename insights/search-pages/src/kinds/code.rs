//! Code, symbols and files, which come from the index of code.

use frontend_code_ui::page_url;
use frontend_markup::highlight::{Highlighter, Language};
use frontend_ui::components::{Tone, badge, icon};
use frontend_ui::error::PageError;
use frontend_ui::format::plural;
use http::StatusCode;
use maud::{Markup, html};
use runtime::run_blocking;
use search_code::{
    CodeMatch, CodeRequest, Coverage, File, Line, NameMatch, Results, Scope, SymbolMatch,
};

use super::list;
use crate::kind::Kind;
use crate::limits::PREVIEW_LINES;
use crate::query::{Query, Term, join};
use crate::scope::Place;
use crate::search::{Found, Purpose, Search, Suggestion};

/// Returns the scope for the index, and the terms that it must apply itself.
fn split<'a>(search: &'a Search<'_>) -> (Scope, Vec<&'a Term>) {
    let (scope, terms) = (&search.scope, &search.query.0);
    let is_replaceable = !scope.is_typed || !search.query.is_compound();
    let within = match scope.included.as_slice() {
        [Place::Repository(repository)] if is_replaceable => Scope::Repository(repository.key),
        [Place::Owner(namespace)] if is_replaceable => Scope::Owner(namespace.owner.id),
        _ => return (Scope::Site, terms.iter().collect()),
    };
    let others = terms.iter().filter(|it| !it.is_scope() || it.is_negated);
    (within, others.collect())
}

/// Returns the counts and warnings of results.
fn summary<T>(results: &Results<T>) -> Found {
    Found {
        total: results.total,
        is_lower_bound: !results.is_total_exact || !results.coverage.is_complete(),
        warnings: results.coverage.warnings(),
        ..Found::default()
    }
}

/// Finds the files that contain the query.
pub(crate) async fn contents(search: &Search<'_>, purpose: Purpose) -> Result<Found, PageError> {
    let (scope, terms) = split(search);
    let query = join(terms);
    let mut request = CodeRequest::new(&query, scope, search.slice(purpose));
    if purpose != Purpose::Page {
        request.max_lines = PREVIEW_LINES;
    }
    let results = search.module.code.search_code(search.viewer(), &request);
    let results = results.await?;
    let mut found = summary(&results);
    found.notes.extend(results.coverage.unsearched_note());
    if purpose == Purpose::Count {
        return Ok(found);
    }
    let shows_repository = !matches!(scope, Scope::Repository(_));
    let render = move || {
        let mut highlighter = Highlighter::new();
        html! { @for item in &results.items { (card(item, shows_repository, &mut highlighter)) } }
    };
    let tasks = &*search.visitor.state().runtime.tasks;
    let rendered = run_blocking(tasks, "highlight results", render).await;
    let message = "The results could not be highlighted.";
    found.html =
        rendered.map_err(|_| PageError::new(StatusCode::INTERNAL_SERVER_ERROR, message))?;
    Ok(found)
}

/// Returns the address of a line. A document, such as Markdown, opens as source.
fn line_link(file: &File, number: u32) -> String {
    format!("{}?display=source#L{number}", file.link())
}

fn card(item: &CodeMatch, shows_repository: bool, highlighter: &mut Highlighter) -> Markup {
    let (file, name) = (&item.file, item.file.repository.full_name());
    let matches = || item.lines.iter().filter(|line| line.is_match);
    let best = matches().find(|line| line.is_definition);
    let best = best.or_else(|| matches().next());
    let href = best.map_or_else(|| file.link(), |line| line_link(file, line.number));
    let hidden = item.matching_lines.saturating_sub(matches().count() as u64);
    let follows = |one: &Line, next: &Line| one.number + 1 == next.number;
    html! {
        div.card.search-file {
            header {
                @if shows_repository { a.wrap href={ "/" (name) } { (name) } span.faint aria-hidden="true" { "·" } }
                a.mono.wrap href=(href) { (file.path) }
                @if item.is_definition { (badge(Tone::Info, "definition")) }
                span.faint.small.end {
                    @if !item.is_content_searched { "Binary or very large: only its path was searched" }
                    @else if hidden > 0 { (plural(hidden, "more matching line", "more matching lines")) }
                }
            }
            @if !item.lines.is_empty() {
                div.code-view {
                    table.code-lines {
                        @for (index, lines) in item.lines.chunk_by(follows).enumerate() {
                            (excerpt(file, lines, index > 0, highlighter))
                        }
                    }
                }
            }
        }
    }
}

/// Renders consecutive lines as rows.
fn excerpt(file: &File, lines: &[Line], has_gap: bool, highlighter: &mut Highlighter) -> Markup {
    let texts = lines.iter().map(|line| line.text.as_str());
    let mut rendered = highlighter.highlight(Language::detect(&file.path, ""), texts);
    for (text, line) in rendered.iter_mut().zip(lines) {
        text.mark(line.ranges.clone());
    }
    html! {
        @for (index, (text, line)) in rendered.iter().zip(lines).enumerate() {
            tr.search-gap[has_gap && index == 0] {
                td.line-number { a href=(line_link(file, line.number)) { (line.number) } }
                td { (text) @if line.is_truncated { span title="Only a part of this long line is shown" { " …" } } }
            }
        }
    }
}

/// Waits for recent pushes as the search of contents does, so that the kinds of a page agree.
/// Returns whether to search again.
async fn catches_up(
    search: &Search<'_>,
    purpose: Purpose,
    scope: Scope,
    coverage: Coverage,
) -> Result<bool, PageError> {
    if purpose == Purpose::Suggestions || coverage.pending_repositories == 0 {
        return Ok(false);
    }
    search.module.code.coverage(search.viewer(), scope).await?;
    Ok(true)
}

fn is_symbol_name(term: &Term) -> bool {
    term.name.is_empty() || term.name == "symbol"
}

/// Returns the name that a query looks for, if it has exactly one.
pub(crate) fn symbol_name(query: &Query) -> Option<&str> {
    let mut names = query.0.iter().filter(|term| is_symbol_name(term));
    let term = names.next().filter(|term| !term.is_negated)?;
    let name = term.value.trim_end_matches("()");
    let is_name = !name.is_empty() && !name.contains([' ', '/', '"', '(', ')']);
    (is_name && names.next().is_none()).then_some(name)
}

/// Finds the definitions whose names begin with the query.
pub(crate) async fn symbols(search: &Search<'_>, purpose: Purpose) -> Result<Found, PageError> {
    let (scope, mut terms) = split(search);
    terms.retain(|term| !is_symbol_name(term));
    let name = symbol_name(&search.query).unwrap_or_default();
    let text = format!("{name} {}", join(terms));
    let name_match = match name.len() {
        1 => NameMatch::Exact,
        _ => NameMatch::Prefix,
    };
    let (code, slice) = (&search.module.code, search.slice(purpose));
    let find = || code.search_symbols(search.viewer(), scope, text.trim_end(), name_match, slice);
    let mut results = find().await?;
    if catches_up(search, purpose, scope, results.coverage).await? {
        results = find().await?;
    }
    let suggest = |symbol: &SymbolMatch| Suggestion {
        href: line_link(&symbol.file, symbol.line),
        icon: icon(Kind::Symbols.icon()),
        label: match &symbol.container {
            Some(container) => format!("{container}.{}", symbol.name),
            None => symbol.name.clone(),
        },
        detail: format!(
            "{}:{}",
            locate(search, &symbol.file, &symbol.file.path),
            symbol.line
        ),
    };
    let suggestions = Vec::from_iter(results.items.iter().map(suggest));
    let rows = suggestions
        .iter()
        .zip(&results.items)
        .map(|(line, symbol)| {
            html! {
                li.entry {
                    span.entry-icon { (line.icon) }
                    div.grow.row {
                        a.name.mono href=(line.href) { (line.label) }
                        (badge(Tone::Neutral, symbol.kind.as_str()))
                        span.faint.small.end { (line.detail) }
                    }
                }
            }
        });
    Ok(Found {
        html: list(rows),
        suggestions,
        ..summary(&results)
    })
}

/// Returns a path of a file, after its repository's name if several are searched.
fn locate(search: &Search<'_>, file: &File, path: &str) -> String {
    match (search.scope.repository(), path) {
        (Some(_), _) => path.to_owned(),
        (None, "") => file.repository.full_name(),
        (None, _) => format!("{} · {path}", file.repository.full_name()),
    }
}

/// Finds the files whose paths have the words of the query.
pub(crate) async fn files(search: &Search<'_>, purpose: Purpose) -> Result<Found, PageError> {
    let (scope, terms) = split(search);
    let (text, slice) = (join(terms), search.slice(purpose));
    let code = &search.module.code;
    let find = || code.search_files(search.viewer(), scope, &text, slice);
    let mut results = find().await?;
    if catches_up(search, purpose, scope, results.coverage).await? {
        results = find().await?;
    }
    let suggest = |file: &File| {
        let (directory, name) = file.path.rsplit_once('/').unwrap_or(("", &file.path));
        let repository = format!("/{}", file.repository.full_name());
        Suggestion {
            // Unlike a line, a file is still there after the next push, and can be edited on a branch.
            href: page_url(&repository, "src", "HEAD", &file.path),
            icon: icon(Kind::Files.icon()),
            label: name.to_owned(),
            detail: locate(search, file, directory),
        }
    };
    let suggestions = Vec::from_iter(results.items.iter().map(suggest));
    let rows = suggestions.iter().map(|line| {
        html! {
            li.entry {
                span.entry-icon { (line.icon) }
                div.grow.row { a.name href=(line.href) { (line.label) } span.faint.small.end { (line.detail) } }
            }
        }
    });
    Ok(Found {
        html: list(rows),
        suggestions,
        ..summary(&results)
    })
}
