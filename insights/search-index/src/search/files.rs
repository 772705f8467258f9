//! Collects a page of matching files.

use std::ops::ControlFlow;

use super::matcher::Matcher;
use super::order::{Relevance, group, is_before};
use super::{File, FileHit, Hits, Request, Scope, was_stopped};
use crate::Index;
use crate::error::Result;
use crate::limits::{COUNTED_BLOCKS, COUNTED_FILES, MAX_PAGE_LINES};

/// The state of a search. Within a [`group`], a position counts the files that the index alone
/// does not rule out.
#[derive(Default)]
struct Collector {
    items: Vec<FileHit>,
    total: u64,
    lines: usize,
    /// The position of the next file to decide.
    position: u64,
    /// The position of the first match after the page, and the blocks read until then.
    next_page: Option<(u64, u64)>,
    /// The files that were decided after that match.
    counted: u64,
    has_skipped: bool,
}

impl Index {
    /// Finds the files that match a query.
    pub fn search_files(&self, request: Request<'_>) -> Result<Hits<FileHit>> {
        self.read(|db| {
            let (scope, mut found) = (Scope::new(db, request), Collector::default());
            let flow = Matcher::new(&scope).and_then(|mut matcher| {
                matcher.visit_in_order(&mut |matcher, file, relevance| {
                    found.visit(matcher, file, relevance)
                })
            });
            let has_ended = matches!(flow, Ok(ControlFlow::Continue(())));
            let is_page_cut = was_stopped(flow)? && found.next_page.is_none();
            // A file that takes all the time by itself is skipped, so that paging ends.
            let resumed = is_page_cut.then(|| found.position.max(request.cursor.saturating_add(1)));
            Ok(Hits {
                items: found.items,
                total: found.total,
                is_total_exact: has_ended && !found.has_skipped,
                next_cursor: found.next_page.map(|(position, _)| position).or(resumed),
                timed_out: is_page_cut || found.has_skipped,
            })
        })
    }
}

impl Collector {
    fn visit(
        &mut self,
        matcher: &mut Matcher<'_>,
        file: &File,
        relevance: Relevance,
    ) -> Result<ControlFlow<()>> {
        let source = (relevance == Relevance::Other).then_some(file.source);
        let (group, cursor) = (group(file.tier, source), matcher.scope.request.cursor);
        if is_before(group, cursor) {
            return Ok(ControlFlow::Continue(()));
        }
        matcher.scope.check_time()?;
        let screened = matcher.screen(file)?;
        if screened == Some(false) {
            return Ok(ControlFlow::Continue(()));
        }
        self.position = self.position.max(group);
        if let Some((_, blocks)) = self.next_page
            && (self.counted >= COUNTED_FILES
                || matcher.reader.blocks_read - blocks >= COUNTED_BLOCKS)
        {
            return Ok(ControlFlow::Break(()));
        }
        if self.position >= cursor && (screened == Some(true) || matcher.verify(file)?) {
            self.add(matcher, file, relevance)?;
        }
        self.position += 1;
        self.counted += u64::from(self.next_page.is_some());
        self.has_skipped = matcher.has_skipped;
        Ok(ControlFlow::Continue(()))
    }

    fn add(&mut self, matcher: &mut Matcher<'_>, file: &File, relevance: Relevance) -> Result<()> {
        let request = matcher.scope.request;
        if self.total >= request.offset.saturating_add(request.limit) {
            let here = (self.position, matcher.reader.blocks_read);
            self.next_page.get_or_insert(here);
        } else if self.total >= request.offset {
            let room = MAX_PAGE_LINES.saturating_sub(self.lines).max(1);
            let (lines, matching_lines) =
                matcher.excerpt(file, relevance, request.max_lines.min(room))?;
            self.lines += lines.len();
            self.items.push(FileHit {
                file: matcher.scope.hit(file)?,
                lines,
                matching_lines,
            });
        }
        self.total += 1;
        Ok(())
    }
}
