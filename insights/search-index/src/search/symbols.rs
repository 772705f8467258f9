//! Collects a page of definitions.
//!
//! They are read in the order of their names, and ranked in groups that end between two names. So
//! a short prefix is quick, and pages agree with each other.

use super::matcher::Matcher;
use super::text::read_symbol;
use super::{FILE_COLUMNS, File, Hits, Request, Scope, SymbolHit, was_stopped};
use crate::error::Result;
use crate::limits::RANKED_SYMBOLS;
use crate::query::{Condition, Field, Term};
use crate::store::SYMBOL_BITS;
use crate::{Index, Mode, Symbol};

/// The most repositories, and the longest prefix, for which the repositories' own definitions are
/// likely fewer than all with the prefix.
const FEW_SOURCES: usize = 3;
const SHORT_PREFIX: usize = 2;

/// The kinds that rank below the others.
const MINOR_KINDS: [&str; 4] = ["field", "property", "variable", "variant"];

#[derive(Default)]
struct Found {
    all: Vec<(File, Symbol)>,
    /// The number of those that are in their final order.
    ranked: usize,
    has_ended: bool,
}

impl Index {
    /// Finds the definitions that match a query of [`Mode::Symbol`] or [`Mode::SymbolPrefix`].
    pub fn search_symbols(&self, request: Request<'_>) -> Result<Hits<SymbolHit>> {
        let term = request.query.required().find_map(|it| match it {
            Condition::Text(term) if term.field == Field::Symbol => {
                Some((term, term.literal.as_deref()?))
            }
            _ => None,
        });
        self.read(|db| {
            let (scope, mut found) = (Scope::new(db, request), Found::default());
            let mut timed_out = false;
            if let Some((term, name)) = term {
                timed_out = was_stopped(found.collect(&scope, term, name))?;
                found.rank(name);
            }
            let size = |count: u64| usize::try_from(count).unwrap_or(usize::MAX);
            let (mut items, total) = (Vec::new(), found.all.len() as u64);
            let page = found.all.into_iter().skip(size(request.offset));
            for (file, symbol) in page.take(size(request.limit)) {
                let file = scope.hit(&file)?;
                items.push(SymbolHit { file, symbol });
            }
            Ok(Hits {
                items,
                total,
                is_total_exact: found.has_ended,
                next_cursor: None,
                timed_out,
            })
        })
    }
}

fn select(request: &Request<'_>, name: &str) -> String {
    let from = match request.sources.len() <= FEW_SOURCES && name.len() <= SHORT_PREFIX {
        true => {
            let ids = Vec::from_iter(request.sources.iter().map(|it| it.id.to_string()));
            format!(
                "files f CROSS JOIN symbols s NOT INDEXED ON s.id >= f.content << ?3 \
                 AND s.id < (f.content + 1) << ?3 AND f.repository IN ({})",
                ids.join(", ")
            )
        }
        false => "symbols s CROSS JOIN files f ON f.content = s.id >> ?3".to_owned(),
    };
    format!(
        "SELECT {FILE_COLUMNS}, s.name, s.kind, s.container, s.line FROM {from} \
         WHERE s.name BETWEEN ?1 AND ?2 ORDER BY s.name"
    )
}

impl Found {
    fn collect(&mut self, scope: &Scope<'_>, term: &Term, name: &str) -> Result<()> {
        let request = scope.request;
        let last = match request.query.mode {
            Mode::SymbolPrefix => format!("{name}{}", char::MAX),
            _ => name.to_owned(),
        };
        let mut matcher = Matcher::new(scope)?;
        let mut select = scope.db.prepare(&select(&request, name))?;
        let mut rows = select.query((name, last, SYMBOL_BITS))?;
        while let Some(row) = rows.next()? {
            scope.check_time()?;
            let Some(file) = scope.read_file(row)? else {
                continue;
            };
            let symbol = read_symbol(row, 8)?;
            let mut decide = |index: usize| match &request.query.conditions[index] {
                Condition::Text(other) if std::ptr::eq(other, term) => {
                    Ok(Some(term.matches_symbol(&symbol)))
                }
                _ => matcher.decide(index, &file, true),
            };
            if request.query.root.evaluate(&mut decide)? != Some(true) {
                continue;
            }
            let is_same = |(_, last): &(File, Symbol)| last.name.eq_ignore_ascii_case(&symbol.name);
            if self.all.len() - self.ranked >= RANKED_SYMBOLS
                && !self.all.last().is_some_and(is_same)
            {
                self.rank(name);
                if self.ranked as u64 > request.offset.saturating_add(request.limit) {
                    return Ok(());
                }
            }
            self.all.push((file, symbol));
        }
        self.has_ended = true;
        Ok(())
    }

    fn rank(&mut self, name: &str) {
        self.all[self.ranked..].sort_by_cached_key(|(file, symbol)| {
            let is_minor = MINOR_KINDS.contains(&symbol.kind.as_str());
            let (is_longer, is_other_case) = (
                symbol.name.len() > name.len(),
                !symbol.name.starts_with(name),
            );
            let rank = (is_longer, file.tier, is_minor, is_other_case);
            let place = (file.source, file.path.clone(), symbol.line);
            (rank, symbol.name.len(), symbol.name.clone(), place)
        });
        self.ranked = self.all.len();
    }
}
