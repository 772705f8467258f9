use std::sync::LazyLock;

use syntect::parsing::{BasicScopeStackOp, ParseState, Scope, ScopeStack};

use super::language::{Language, SYNTAXES};
use super::line::{Class, Line, Span};
use crate::limits::{MAX_HIGHLIGHT_WORK, MAX_HIGHLIGHTED_LINE_BYTES};

/// The CSS class of each scope prefix; the first match wins. `None` resets the colour, and a scope
/// that is not listed inherits it.
const CLASSES: &[(&str, Class)] = &[
    ("comment", Some("hl-c")),
    ("meta.mapping.key.json", Some("hl-t")),
    ("string", Some("hl-s")),
    ("constant", Some("hl-n")),
    ("keyword.operator", Some("hl-n")),
    ("keyword", Some("hl-k")),
    ("storage", Some("hl-k")),
    ("entity.name.tag", Some("hl-t")),
    ("entity.name.section", Some("hl-h")),
    ("entity.other.attribute-name", Some("hl-n")),
    ("entity", Some("hl-e")),
    ("variable.function", Some("hl-e")),
    ("variable.annotation", Some("hl-e")),
    ("variable.language", Some("hl-n")),
    ("variable.parameter", Some("hl-v")),
    ("support.function", Some("hl-e")),
    ("support", Some("hl-n")),
    ("meta.interpolation", None),
    ("meta.template.expression", None),
    ("meta.diff", Some("hl-e")),
    ("markup.heading", Some("hl-h")),
    ("markup.inserted", Some("hl-t")),
    ("markup.deleted", Some("hl-k")),
    ("markup.raw.inline", Some("hl-n")),
    ("markup.underline.link", Some("hl-s")),
    ("markup.quote", Some("hl-t")),
];

static SCOPES: LazyLock<Vec<(Scope, Class)>> = LazyLock::new(|| {
    let parse = |(name, class): &(&str, Class)| Some((Scope::new(name).ok()?, *class));
    CLASSES.iter().filter_map(parse).collect()
});

/// Highlights texts within one budget of work, such as all code blocks of a document.
#[derive(Debug)]
pub struct Highlighter {
    budget: usize,
}

impl Default for Highlighter {
    fn default() -> Self {
        Self::new()
    }
}

impl Highlighter {
    /// Creates a highlighter with a budget of [`MAX_HIGHLIGHT_WORK`].
    pub fn new() -> Self {
        Self {
            budget: MAX_HIGHLIGHT_WORK,
        }
    }

    /// Returns the work that is left, in bytes of ordinary lines.
    pub fn budget(&self) -> usize {
        self.budget
    }

    /// Highlights consecutive lines, which have no line endings.
    pub fn highlight<'a>(
        &mut self,
        language: Option<Language>,
        lines: impl IntoIterator<Item = &'a str>,
    ) -> Vec<Line<'a>> {
        let mut parser = language.map(Parser::new);
        let highlight_line = |text: &'a str| {
            let mut line = Line::plain(text);
            if let Some(active) = &mut parser
                && text.len() <= MAX_HIGHLIGHTED_LINE_BYTES
            {
                // Every token restarts the search in the rest of its line.
                let cost = 1 + text.len() + text.len().pow(2) / 256;
                self.budget = self.budget.saturating_sub(cost);
                match (self.budget > 0).then(|| active.parse(text)).flatten() {
                    Some(spans) => line.spans = spans,
                    None => parser = None,
                }
            }
            line
        };
        lines.into_iter().map(highlight_line).collect()
    }
}

struct Parser {
    state: ParseState,
    scopes: ScopeStack,
    /// The class in effect at each level of `scopes`.
    classes: Vec<Class>,
}

impl Parser {
    fn new(language: Language) -> Self {
        Self {
            state: ParseState::new(language.0),
            scopes: ScopeStack::new(),
            classes: Vec::new(),
        }
    }

    /// Parses the next line. Returns `None` if the parser cannot continue.
    fn parse(&mut self, text: &str) -> Option<Vec<Span>> {
        let changes = self
            .state
            .parse_line(&format!("{text}\n"), &SYNTAXES)
            .ok()?;
        let mut spans = Vec::new();
        for (position, change) in changes {
            self.extend(&mut spans, position.min(text.len()));
            let classes = &mut self.classes;
            let follow = |step, _: &[Scope]| match step {
                BasicScopeStackOp::Push(scope) => {
                    let inherited = classes.last().copied().flatten();
                    classes.push(class_of(scope, inherited));
                }
                BasicScopeStackOp::Pop => {
                    classes.pop();
                }
            };
            self.scopes.apply_with_hook(&change, follow).ok()?;
        }
        self.extend(&mut spans, text.len());
        Some(spans)
    }

    /// Covers the line up to `end` with the current class.
    fn extend(&self, spans: &mut Vec<Span>, end: usize) {
        let class = self.classes.last().copied().flatten();
        match spans.last_mut() {
            Some(last) if end <= last.end => {}
            Some(last) if last.class == class => last.end = end,
            None if end == 0 => {}
            _ => spans.push(Span { end, class }),
        }
    }
}

fn class_of(scope: Scope, inherited: Class) -> Class {
    let found = SCOPES.iter().find(|(prefix, _)| prefix.is_prefix_of(scope));
    match found {
        // The string that is a JSON key keeps the key's colour.
        Some((_, Some("hl-s"))) if inherited == Some("hl-t") => inherited,
        Some((_, class)) => *class,
        None => inherited,
    }
}
