//! Derives from a regular expression the n-grams that every match contains.
//!
//! The result is an FTS5 query. It may pass text that does not match, but never rejects a match.

use std::collections::BTreeSet;

use regex_syntax::hir::{Class, Hir, HirKind};

use crate::grams::{fold_case, required_tokens};

/// The most strings that are tracked as the possible matches of a part.
const MAX_STRINGS: usize = 16;

/// The most characters of a class that are tracked.
const MAX_CLASS_CHARACTERS: usize = 8;

/// The deepest part that is examined, which keeps the query within FTS5's parser.
const MAX_DEPTH: u32 = 10;

/// An FTS5 query, or `None` for one that all text passes.
type Filter = Option<String>;

enum Matches {
    /// Every match is one of these strings, but for case.
    Exactly(BTreeSet<String>),
    /// Every match passes this filter.
    Passing(Filter),
}

pub(super) fn filter(tree: &Hir) -> Filter {
    analyze(tree, 0).into_filter()
}

impl Matches {
    fn into_filter(self) -> Filter {
        match self {
            Self::Exactly(strings) => any_string(&strings),
            Self::Passing(filter) => filter,
        }
    }

    fn of(strings: impl Iterator<Item = String>) -> Self {
        let fold = |text: String| text.chars().map(fold_case).collect::<String>();
        let strings: BTreeSet<String> = strings.map(fold).collect();
        match strings.is_empty() {
            true => Self::Passing(None),
            false => Self::Exactly(strings),
        }
    }
}

fn analyze(tree: &Hir, depth: u32) -> Matches {
    let inner = |part: &Hir| analyze(part, depth + 1);
    match tree.kind() {
        _ if depth > MAX_DEPTH => Matches::Passing(None),
        HirKind::Empty | HirKind::Look(_) => Matches::Exactly(empty()),
        HirKind::Literal(literal) => Matches::of(String::from_utf8(literal.0.to_vec()).into_iter()),
        HirKind::Class(Class::Unicode(class)) => {
            let characters = class.iter().flat_map(|range| range.start()..=range.end());
            match characters
                .take(MAX_CLASS_CHARACTERS + 1)
                .collect::<Vec<_>>()
            {
                all if all.len() > MAX_CLASS_CHARACTERS => Matches::Passing(None),
                all => Matches::of(all.into_iter().map(String::from)),
            }
        }
        HirKind::Class(Class::Bytes(_)) => Matches::Passing(None),
        HirKind::Capture(capture) => inner(&capture.sub),
        HirKind::Repetition(repetition) => match (repetition.min, inner(&repetition.sub)) {
            (0, Matches::Exactly(mut strings)) if repetition.max == Some(1) => {
                strings.insert(String::new());
                Matches::Exactly(strings)
            }
            (0, _) => Matches::Passing(None),
            (_, once) => Matches::Passing(once.into_filter()),
        },
        HirKind::Concat(parts) => concatenate(parts.iter().map(inner)),
        HirKind::Alternation(parts) => alternate(parts.iter().map(inner).collect()),
    }
}

fn empty() -> BTreeSet<String> {
    BTreeSet::from([String::new()])
}

fn concatenate(parts: impl Iterator<Item = Matches>) -> Matches {
    let (mut filters, mut run) = (Vec::new(), empty());
    for part in parts {
        let strings = match part {
            Matches::Exactly(strings) => strings,
            Matches::Passing(filter) => {
                filters.extend([any_string(&run), filter]);
                run = empty();
                continue;
            }
        };
        if run.len() * strings.len() > MAX_STRINGS {
            filters.push(any_string(&run));
            // The last two characters still form trigrams with what follows.
            let end = |text: &String| {
                let start = text.char_indices().nth_back(1).map_or(0, |(at, _)| at);
                text[start..].to_owned()
            };
            run = run.iter().map(end).collect();
            if run.len() * strings.len() > MAX_STRINGS {
                run = empty();
            }
        }
        let mut longer = BTreeSet::new();
        for start in &run {
            longer.extend(strings.iter().map(|end| format!("{start}{end}")));
        }
        run = longer;
    }
    if filters.is_empty() {
        return Matches::Exactly(run);
    }
    filters.push(any_string(&run));
    Matches::Passing(join(filters.into_iter().flatten().collect(), " AND "))
}

fn alternate(parts: Vec<Matches>) -> Matches {
    let mut all = Some(BTreeSet::new());
    for part in &parts {
        match (part, &mut all) {
            (Matches::Exactly(strings), Some(all)) => all.extend(strings.iter().cloned()),
            _ => all = None,
        }
    }
    match all.filter(|all| all.len() <= MAX_STRINGS) {
        Some(all) => Matches::Exactly(all),
        None => Matches::Passing(any(parts.into_iter().map(Matches::into_filter))),
    }
}

fn any(filters: impl Iterator<Item = Filter>) -> Filter {
    join(filters.collect::<Option<_>>()?, " OR ")
}

fn any_string(strings: &BTreeSet<String>) -> Filter {
    any(strings
        .iter()
        .map(|text| join(required_tokens(text), " AND ")))
}

fn join(mut parts: BTreeSet<String>, operator: &str) -> Filter {
    match parts.len() {
        0 | 1 => parts.pop_first(),
        _ => Some(format!("({})", Vec::from_iter(parts).join(operator))),
    }
}
