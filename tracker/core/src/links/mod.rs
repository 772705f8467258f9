//! Mentions, references and closing keywords.
//!
//! Saving a text records its mentions and references as far as its author may see their targets.
//! Rendering links them as far as the reader may.

mod cache;
mod closing;
mod foreign;
mod parse;
mod qualify;
mod record;
mod render;
mod resolve;
mod snippet;
mod urls;

pub(crate) use cache::TextCache;
pub(crate) use closing::read_pushed_commits;
pub(crate) use parse::linked_uploads;
pub(crate) use qualify::qualify_comments;
