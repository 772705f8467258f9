//! Decides whether a file matches a query.

use std::rc::Rc;

use super::candidates::Candidates;
use super::text::{Block, TextReader};
use super::{File, Scope};
use crate::Symbol;
use crate::error::Result;
use crate::limits::MAX_BLOCK_STEPS;
use crate::query::{Condition, Field, Term};

pub(super) struct Matcher<'a> {
    pub(super) scope: &'a Scope<'a>,
    /// The candidates of each of the query's conditions.
    pub(super) candidates: Vec<Candidates<'a>>,
    pub(super) reader: TextReader<'a>,
    /// Whether a line was too long for a regular expression.
    pub(super) has_skipped: bool,
}

impl<'a> Matcher<'a> {
    pub(super) fn new(scope: &'a Scope<'a>) -> Result<Self> {
        let mut candidates = Vec::new();
        for condition in &scope.request.query.conditions {
            scope.check_time()?;
            candidates.push(match condition {
                Condition::Text(term) => Candidates::load(scope.db, term)?,
                _ => Candidates::none(),
            });
        }
        Ok(Self {
            scope,
            candidates,
            reader: TextReader::new(scope.db)?,
            has_skipped: false,
        })
    }

    /// Decides from the index alone. Returns `None` if the content must be read.
    pub(super) fn screen(&mut self, file: &File) -> Result<Option<bool>> {
        let root = &self.scope.request.query.root;
        root.evaluate(&mut |index| self.decide(index, file, false))
    }

    /// Decides, and reads as much content as that takes.
    pub(super) fn verify(&mut self, file: &File) -> Result<bool> {
        let root = &self.scope.request.query.root;
        Ok(root.evaluate(&mut |index| self.decide(index, file, true))? == Some(true))
    }

    /// Decides one condition.
    pub(super) fn decide(
        &mut self,
        index: usize,
        file: &File,
        may_read: bool,
    ) -> Result<Option<bool>> {
        let Scope { db, request, .. } = self.scope;
        let term = match &request.query.conditions[index] {
            Condition::Text(term) => term,
            Condition::Language(name) => return Ok(Some(file.language.as_ref() == Some(name))),
            Condition::Flag(flag) => return Ok(Some(file.flags & flag != 0)),
            other => return Ok(other.of_source(&request.sources[file.source])),
        };
        let candidates = &mut self.candidates[index];
        if candidates.has_path(db, file.id)? && term.pattern.is_match(&file.path) {
            return Ok(Some(true));
        }
        if !candidates.has_content(db, file.content)? {
            return Ok(Some(false));
        }
        if !may_read {
            return Ok(None);
        }
        if term.field == Field::Symbol {
            return Ok(Some(!self.definitions(term, file)?.is_empty()));
        }
        for id in candidates.blocks_of(db, file.content, file.block_count)? {
            let block = self.block_for(term, id)?;
            if block.is_some_and(|block| term.pattern.find_line(&block.text, 0).is_some()) {
                return Ok(Some(true));
            }
        }
        Ok(Some(false))
    }

    /// Reads a block, unless matching a term in it could take too long.
    pub(super) fn block_for(&mut self, term: &Term, id: i64) -> Result<Option<Rc<Block>>> {
        self.scope.check_time()?;
        let block = self.reader.block(id)?;
        let is_too_long = term.pattern.positions.saturating_mul(block.text.len()) > MAX_BLOCK_STEPS;
        self.has_skipped |= is_too_long;
        Ok((!is_too_long).then_some(block))
    }

    /// Returns the definitions that a `symbol:` term matches, or that a plain term names.
    pub(super) fn definitions(&self, term: &Term, file: &File) -> Result<Vec<Symbol>> {
        let mut symbols = self.reader.symbols(file.content, term.literal.as_deref())?;
        symbols.retain(|symbol| term.matches_symbol(symbol));
        Ok(symbols)
    }
}
