//! Visits the files that may match a query, best first.
//!
//! Few candidates are fetched and sorted. With many, the files of the searched repositories are
//! read in order instead. Both ways give the same order, so the choice does not show.

use std::collections::HashSet;
use std::ops::ControlFlow;

use super::candidates::IdSet;
use super::matcher::Matcher;
use super::{FILE_COLUMNS, File, Scope};
use crate::Mode;
use crate::error::Result;
use crate::limits::SORTED_CANDIDATES;
use crate::query::{Condition, Expression, Field, Term};
use crate::store::{BLOCK_BITS, SYMBOL_BITS, TIERS};

/// The shortest start of a file's name that raises its rank.
const MIN_NAME_PREFIX: usize = 3;

/// How a file relates to a term of the query, best first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Relevance {
    Defines,
    DefinesInOtherCase,
    IsNamed,
    NameStarts,
    Other,
}

pub(super) type Visit<'v, 'a> =
    &'v mut dyn FnMut(&mut Matcher<'a>, &File, Relevance) -> Result<ControlFlow<()>>;

/// The low bits of a position, which count the files of one group.
const ORDINAL_BITS: u32 = 24;

/// The bits of a position that name a group within its tier.
const GROUP_BITS: u32 = 26;

/// Returns the first position of a group: a tier's relevant files, or its other files in one source.
/// Positions rise in the order of results, so a search skips the groups before its cursor.
pub(super) fn group(tier: i64, source: Option<usize>) -> u64 {
    let within_tier = source.map_or(0, |source| source as u64 + 1);
    ((tier.cast_unsigned() << GROUP_BITS) | within_tier) << ORDINAL_BITS
}

/// Returns whether a whole group is before a cursor.
pub(super) fn is_before(group: u64, cursor: u64) -> bool {
    group >> ORDINAL_BITS < cursor >> ORDINAL_BITS
}

/// Files with their relevance. The first entry for a file counts.
#[derive(Default)]
struct Ranked {
    files: Vec<(Relevance, File)>,
    ids: HashSet<i64>,
}

impl Ranked {
    /// Adds the searched files that a query finds. It must name the table `files f`.
    fn add(
        &mut self,
        scope: &Scope<'_>,
        relevance: Relevance,
        from: &str,
        parameters: impl rusqlite::Params,
    ) -> Result<()> {
        scope.check_time()?;
        let select = format!("SELECT {FILE_COLUMNS} FROM {from}");
        let mut select = scope.db.prepare_cached(&select)?;
        let mut rows = select.query(parameters)?;
        while let Some(row) = rows.next()? {
            if let Some(file) = scope.read_file(row)?
                && self.ids.insert(file.id)
            {
                self.files.push((relevance, file));
            }
        }
        Ok(())
    }

    fn sort(&mut self) {
        self.files.sort_unstable_by(|(left, one), (right, other)| {
            (one.tier.cmp(&other.tier))
                .then(left.cmp(right))
                .then(one.source.cmp(&other.source))
                .then_with(|| one.path.cmp(&other.path))
        });
    }
}

/// Finds the files that define a term, or are named like one.
fn relevant_files(scope: &Scope<'_>) -> Result<Ranked> {
    let (query, mut ranked) = (scope.request.query, Ranked::default());
    let literals = |wanted: fn(&Term) -> bool| {
        let terms = query.shown_terms().filter(move |(_, term)| wanted(term));
        terms.filter_map(|(_, term)| term.literal.as_deref())
    };
    let defining = "symbols s CROSS JOIN files f ON f.content = s.id >> ?2 \
                    WHERE s.name = ?1 AND (s.name = ?1 COLLATE BINARY) = ?3";
    for relevance in [Relevance::Defines, Relevance::DefinesInOtherCase] {
        for name in literals(|term| term.field != Field::Path) {
            let parameters = (name, SYMBOL_BITS, relevance == Relevance::Defines);
            ranked.add(scope, relevance, defining, parameters)?;
        }
    }
    let names = match query.mode {
        Mode::Paths => literals(|term| term.field == Field::Path),
        _ => literals(|term| term.field == Field::ContentOrPath),
    };
    let names = Vec::from_iter(names.filter_map(|text| text.rsplit('/').next()));
    for name in names.iter().filter(|name| !name.is_empty()) {
        let named = "files f WHERE f.name = ?1 OR (f.name >= ?1 || '.' AND f.name < ?1 || '/')";
        ranked.add(scope, Relevance::IsNamed, named, [name])?;
    }
    for name in names {
        if query.mode == Mode::Paths && name.len() >= MIN_NAME_PREFIX {
            let starting = "files f WHERE f.name >= ?1 AND f.name < ?1 || char(1114111)";
            ranked.add(scope, Relevance::NameStarts, starting, [name])?;
        }
    }
    Ok(ranked)
}

impl<'a> Matcher<'a> {
    /// Calls `visit` for a superset of the matching files, until it breaks.
    pub(super) fn visit_in_order(&mut self, visit: Visit<'_, 'a>) -> Result<ControlFlow<()>> {
        let scope = self.scope;
        let mut ranked = relevant_files(scope)?;
        let leads = self.leading_terms(&scope.request.query.root);
        let few = leads.as_deref();
        let few = few.filter(|leads| self.weight(leads) <= SORTED_CANDIDATES);
        if let Some(leads) = few {
            self.add_candidates(leads, &mut ranked)?;
        }
        ranked.sort();
        let mut sorted = ranked.files.iter().peekable();
        for tier in 0..TIERS {
            while let Some((relevance, file)) = sorted.next_if(|(_, file)| file.tier == tier) {
                if visit(self, file, *relevance)?.is_break() {
                    return Ok(ControlFlow::Break(()));
                }
            }
            if few.is_none()
                && self
                    .scan(tier, leads.as_deref(), &ranked, visit)?
                    .is_break()
            {
                return Ok(ControlFlow::Break(()));
            }
        }
        Ok(ControlFlow::Continue(()))
    }

    /// Returns terms among whose candidates every match is, with as few candidates as possible.
    fn leading_terms(&self, expression: &Expression) -> Option<Vec<usize>> {
        match expression {
            Expression::Condition(index) => {
                let condition = &self.scope.request.query.conditions[*index];
                matches!(condition, Condition::Text(_)).then(|| vec![*index])
            }
            Expression::Not(_) => None,
            Expression::And(parts) => {
                let options = parts.iter().filter_map(|part| self.leading_terms(part));
                options.min_by_key(|leads| self.weight(leads))
            }
            Expression::Or(parts) => {
                let all = parts.iter().map(|part| self.leading_terms(part));
                Some(all.collect::<Option<Vec<_>>>()?.concat())
            }
        }
    }

    fn weight(&self, terms: &[usize]) -> usize {
        let weights = terms.iter().map(|index| self.candidates[*index].weight());
        weights.sum()
    }

    fn add_candidates(&self, terms: &[usize], ranked: &mut Ranked) -> Result<()> {
        let by_content = "files f WHERE f.content IN (SELECT value >> ?2 FROM json_each(?1))";
        let by_id = "files f WHERE f.id IN (SELECT value >> ?2 FROM json_each(?1))";
        for index in terms {
            let candidates = &self.candidates[*index];
            for (set, from, bits) in [
                (&candidates.blocks, by_content, BLOCK_BITS),
                (&candidates.paths, by_id, 0),
            ] {
                if let IdSet::Listed(ids) = set {
                    let json = format!("{ids:?}");
                    ranked.add(self.scope, Relevance::Other, from, (json, bits))?;
                }
            }
        }
        Ok(())
    }

    /// Visits the files of a tier that are not in `ranked`.
    fn scan(
        &mut self,
        tier: i64,
        leads: Option<&[usize]>,
        ranked: &Ranked,
        visit: Visit<'_, 'a>,
    ) -> Result<ControlFlow<()>> {
        let scope = self.scope;
        let language = scope.request.query.required().find_map(|it| match it {
            Condition::Language(name) => Some(name),
            _ => None,
        });
        // The index has all of `FILE_COLUMNS` except the count of blocks, which only a file that passes the screening needs.
        let mut list = scope.db.prepare_cached(
            "SELECT repository, id, tier, path, language, flags, content, 0 FROM files WHERE repository = ?1 AND tier = ?2 \
             AND (?3 IS NULL OR language = ?3) ORDER BY path",
        )?;
        let mut select = scope
            .db
            .prepare_cached("SELECT block_count FROM files WHERE id = ?1")?;
        for (at, source) in scope.request.sources.iter().enumerate() {
            if is_before(group(tier, Some(at)), scope.request.cursor) {
                continue;
            }
            scope.check_time()?;
            let mut rows = list.query((source.id, tier, language))?;
            while let Some(row) = rows.next()? {
                let id = row.get(1)?;
                if !self.is_candidate(leads, id, row.get(6)?)? || ranked.ids.contains(&id) {
                    continue;
                }
                let Some(mut file) = scope.read_file(row)? else {
                    continue;
                };
                if self.screen(&file)? == Some(false) {
                    scope.check_time()?;
                    continue;
                }
                file.block_count = select.query_row([id], |row| row.get(0))?;
                if visit(self, &file, Relevance::Other)?.is_break() {
                    return Ok(ControlFlow::Break(()));
                }
            }
        }
        Ok(ControlFlow::Continue(()))
    }

    fn is_candidate(&mut self, leads: Option<&[usize]>, id: i64, content: i64) -> Result<bool> {
        let db = self.scope.db;
        for index in leads.unwrap_or_default() {
            let candidates = &mut self.candidates[*index];
            if candidates.has_content(db, content)? || candidates.has_path(db, id)? {
                return Ok(true);
            }
        }
        Ok(leads.is_none())
    }
}
