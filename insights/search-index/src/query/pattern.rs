//! A regular expression that matches within one line, with its filter of n-grams.

use memchr::{memchr, memrchr};
use regex::bytes::{Regex, RegexBuilder};
use regex_syntax::ParserBuilder;
use regex_syntax::hir::{
    Capture, Class, ClassBytes, ClassBytesRange, ClassUnicode, ClassUnicodeRange, Hir, HirKind,
    Look,
};

use super::{QueryError, filter};
use crate::limits::{MAX_NESTING, MAX_REGEX_BYTES};

#[derive(Debug)]
pub(crate) struct Pattern {
    pub(crate) regex: Regex,
    /// The same without its word boundaries, if it has any. They are slow in text that is not ASCII.
    relaxed: Option<Regex>,
    /// An FTS5 query that all matching text passes; `None` if any text may match.
    pub(crate) filter: Option<String>,
    /// The most steps that matching takes for each byte; 0 for plain text.
    pub(crate) positions: usize,
}

impl Pattern {
    /// Compiles a user's regular expression, unless it has more than `max_positions`.
    pub(super) fn regex(
        source: &str,
        is_case_sensitive: bool,
        max_positions: usize,
    ) -> Result<Self, QueryError> {
        let tree = parse(source, is_case_sensitive)?;
        match positions(&tree) {
            positions if positions <= max_positions => Self::compile(&tree, positions),
            _ => Err(QueryError::ComplexRegex),
        }
    }

    /// Compiles the translation of plain text or of a glob.
    pub(super) fn simple(source: &str, is_case_sensitive: bool) -> Result<Self, QueryError> {
        Self::compile(&parse(source, is_case_sensitive)?, 0)
    }

    fn compile(tree: &Hir, positions: usize) -> Result<Self, QueryError> {
        let build = |tree: &Hir| {
            let mut builder = RegexBuilder::new(&tree.to_string());
            let regex = builder.size_limit(MAX_REGEX_BYTES).build();
            regex.map_err(|_| QueryError::ComplexRegex)
        };
        let relaxed = match tree.properties().look_set().contains_word_unicode() {
            true => Some(build(&within_line(tree, false)?)?),
            false => None,
        };
        Ok(Self {
            regex: build(tree)?,
            relaxed,
            filter: filter::filter(tree),
            positions,
        })
    }

    /// Returns an offset in the first matching line from `start` on, which is the start of a line.
    pub(crate) fn find_line(&self, text: &[u8], mut start: usize) -> Option<usize> {
        while start <= text.len() {
            let Some(relaxed) = &self.relaxed else {
                return self.regex.shortest_match_at(text, start);
            };
            let at = relaxed.shortest_match_at(text, start)?;
            let first = memrchr(b'\n', &text[..at]).map_or(0, |before| before + 1);
            let end = memchr(b'\n', &text[at..]).map_or(text.len(), |rest| at + rest);
            if self.regex.is_match(&text[first..end]) {
                return Some(at);
            }
            start = end + 1;
        }
        None
    }

    pub(crate) fn is_match(&self, text: &str) -> bool {
        self.regex.is_match(text.as_bytes())
    }
}

fn parse(source: &str, is_case_sensitive: bool) -> Result<Hir, QueryError> {
    let mut parser = ParserBuilder::new()
        .case_insensitive(!is_case_sensitive)
        .nest_limit(MAX_NESTING)
        .build();
    let tree = parser.parse(source).map_err(|error| {
        QueryError::InvalidRegex(match error {
            regex_syntax::Error::Parse(error) => error.kind().to_string(),
            regex_syntax::Error::Translate(error) => error.kind().to_string(),
            other => other.to_string(),
        })
    })?;
    within_line(&tree, true)
}

/// Removes the line break from all classes, and makes the anchors of the text those of a line.
fn within_line(tree: &Hir, keeps_boundaries: bool) -> Result<Hir, QueryError> {
    let rewrite = |part: &Hir| within_line(part, keeps_boundaries);
    let all = |parts: &[Hir]| parts.iter().map(rewrite).collect::<Result<Vec<_>, _>>();
    Ok(match tree.kind() {
        HirKind::Literal(literal) if literal.0.contains(&b'\n') => {
            return Err(QueryError::LineBreak);
        }
        HirKind::Class(Class::Unicode(class)) => {
            let mut class = class.clone();
            class.difference(&ClassUnicode::new([ClassUnicodeRange::new('\n', '\n')]));
            Hir::class(Class::Unicode(class))
        }
        HirKind::Class(Class::Bytes(class)) => {
            let mut class = class.clone();
            class.difference(&ClassBytes::new([ClassBytesRange::new(b'\n', b'\n')]));
            Hir::class(Class::Bytes(class))
        }
        HirKind::Look(Look::Start) => Hir::look(Look::StartLF),
        HirKind::Look(Look::End) => Hir::look(Look::EndLF),
        HirKind::Look(_) if !keeps_boundaries && tree.properties().look_set().contains_word() => {
            Hir::empty()
        }
        HirKind::Repetition(repetition) => {
            let mut inner = rewrite(&repetition.sub)?;
            // Without a group, `(a+)?` could be printed as `a+?`.
            if matches!(inner.kind(), HirKind::Repetition(_)) {
                inner = Hir::capture(Capture {
                    index: 1,
                    name: None,
                    sub: Box::new(inner),
                });
            }
            Hir::repetition(repetition.with(inner))
        }
        HirKind::Capture(capture) => rewrite(&capture.sub)?,
        HirKind::Concat(parts) => Hir::concat(all(parts)?),
        HirKind::Alternation(parts) => Hir::alternation(all(parts)?),
        HirKind::Empty | HirKind::Literal(_) | HirKind::Look(_) => tree.clone(),
    })
}

/// Counts the characters and classes, with repetitions written out.
fn positions(tree: &Hir) -> usize {
    match tree.kind() {
        HirKind::Literal(literal) => literal.0.len(),
        HirKind::Empty | HirKind::Class(_) | HirKind::Look(_) => 1,
        HirKind::Repetition(repetition) => {
            let count = repetition.max.unwrap_or(repetition.min).max(1);
            positions(&repetition.sub).saturating_mul(count as usize)
        }
        HirKind::Capture(capture) => positions(&capture.sub),
        HirKind::Concat(parts) | HirKind::Alternation(parts) => {
            parts.iter().map(positions).fold(0, usize::saturating_add)
        }
    }
}
