//! The budget that all texts of one request share.
//!
//! The cost is counted in the request's [`Work`], which follows it into its tasks and blocking calls, so
//! a page passes nothing. A job has no budget. A text gets its [`Allowance`] when it starts and is charged
//! when it ends, so the first text of a page always renders as it would alone.
//!
//! A cache of rendered texts stores only what it rendered while [`is_ample`] held, and serves an entry
//! to a page of many texts only if [`admit`] agrees.

use std::sync::atomic::Ordering;

use platform_resources::Work;

use crate::limits::{PAGE_BUDGET, PAGE_RESERVE, SHORT_TEXT_BYTES, TAG_BYTES, max_html_bytes};
use crate::markdown::MarkdownError;

fn spent() -> usize {
    let read = |work: Work| Some(work.rendering_cost()?.load(Ordering::Relaxed));
    Work::current().and_then(read).unwrap_or(0)
}

pub(crate) fn charge(cost: usize) {
    if let Some(spent) = Work::current().as_ref().and_then(Work::rendering_cost) {
        spent.fetch_add(cost, Ordering::Relaxed);
    }
}

/// Returns whether the next text renders as it would on a page of its own.
pub fn is_ample() -> bool {
    spent() < PAGE_BUDGET / 2
}

/// Starts a new budget. It is for a repeated handler, and for versions of a document that are compared.
pub fn renew() {
    if let Some(spent) = Work::current().as_ref().and_then(Work::rendering_cost) {
        spent.store(0, Ordering::Relaxed);
    }
}

/// Charges the page for HTML from a cache. Returns `false` if the page has no room for it.
pub fn admit(source_bytes: usize, html: &str) -> bool {
    let fits = html.len() <= page_room(source_bytes);
    if fits {
        charge(cost(source_bytes, html.len(), count_tags(html)));
    }
    fits
}

/// Returns the most HTML that the page still takes from a text, in bytes. The reserve is for texts
/// that hardly expand.
fn page_room(source_bytes: usize) -> usize {
    match spent().checked_sub(PAGE_BUDGET) {
        None => usize::MAX,
        Some(..PAGE_RESERVE) => SHORT_TEXT_BYTES.min(4 * source_bytes + (2 << 10)),
        Some(_) => 0,
    }
}

/// Prose is cheap, since the page would otherwise show as much source. Tags and expansion are not.
pub(crate) fn cost(source_bytes: usize, html_bytes: usize, tags: usize) -> usize {
    source_bytes / 8 + html_bytes.saturating_sub(2 * source_bytes) + tags * TAG_BYTES
}

pub(crate) fn count_tags(html: &str) -> usize {
    html.matches('<').count()
}

/// The most that one text may expand to.
#[derive(Clone, Copy)]
pub(crate) struct Allowance {
    pub(crate) source_bytes: usize,
    pub(crate) html_bytes: usize,
    /// The reason to give if the text exceeds it.
    pub(crate) refusal: MarkdownError,
}

impl Allowance {
    /// Returns the allowance of a text, whatever its page has spent.
    pub(crate) fn alone(source_bytes: usize) -> Self {
        Self {
            source_bytes,
            html_bytes: max_html_bytes(source_bytes),
            refusal: MarkdownError::TooComplex,
        }
    }

    /// Returns the allowance of the page's next text.
    pub(crate) fn next(source_bytes: usize) -> Self {
        let (alone, room) = (Self::alone(source_bytes), page_room(source_bytes));
        match room < alone.html_bytes {
            true => Self {
                html_bytes: room,
                refusal: MarkdownError::OverBudget,
                ..alone
            },
            false => alone,
        }
    }

    /// Returns the most tags before sanitising, which is also the most nodes of a syntax tree.
    pub(crate) fn tags(self) -> usize {
        self.html_bytes / TAG_BYTES
    }

    /// Takes HTML from the allowance, before it is sanitised.
    pub(crate) fn take(&mut self, html: &str) -> Result<(), MarkdownError> {
        let size = html.len().max(count_tags(html) * TAG_BYTES);
        self.html_bytes = self.html_bytes.checked_sub(size).ok_or(self.refusal)?;
        Ok(())
    }

    /// Charges the page for an attempt that stopped before the sanitiser, and returns its error.
    pub(crate) fn charge_refusal(self, error: MarkdownError) -> MarkdownError {
        charge(self.html_bytes / 8);
        error
    }
}
