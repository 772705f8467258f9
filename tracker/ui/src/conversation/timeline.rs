//! The timeline. A long one shows one piece from the position `?from=`, and its last piece.

use std::collections::HashMap;

use domain::Slice;
use frontend_ui::components::Button;
use frontend_ui::format::plural;
use maud::{Markup, html};
use tracker_core::{EntryId, Period, ReactionCount, TimelineEntry};

use super::{Conversation, event_row};
use crate::context::Result;
use crate::limits::TIMELINE_PIECE;

/// The description of an issue and the entries that its page shows.
#[derive(Debug)]
pub struct Timeline<'a> {
    page: &'a Conversation,
    entries: Vec<TimelineEntry>,
    /// The position of the first entry.
    from: u64,
    /// The number of entries in the first piece.
    first_piece: usize,
    /// The number of hidden entries after it.
    hidden: u64,
    /// The rendered comments, and the description under `None`.
    texts: HashMap<Option<EntryId>, Markup>,
    reactions: Vec<ReactionCount>,
    sub_issues: Markup,
}

impl Conversation {
    /// Loads the part of the timeline that the request asks for.
    #[boxed::future]
    pub async fn timeline(&self) -> Result<Timeline<'_>> {
        let (tracker, viewer, repo, issue) = self.parts();
        let piece = |offset| {
            Box::pin(tracker.timeline(
                viewer,
                repo,
                issue,
                Period::default(),
                Slice {
                    limit: TIMELINE_PIECE,
                    offset,
                },
            ))
        };
        let from = self
            .context
            .visitor
            .query("from")
            .and_then(|text| text.parse::<u32>().ok());
        let (from, length) = (u64::from(from.unwrap_or(0)), u64::from(TIMELINE_PIECE));
        let first = piece(from).await?;
        let (mut entries, end) = (first.items, from + length);
        let (first_piece, last) = (entries.len(), first.total.saturating_sub(length).max(end));
        if last < first.total {
            entries.extend(piece(last).await?.items);
        }
        let comments = entries
            .iter()
            .filter_map(|entry| Some((entry.id, entry.comment.as_ref()?.comment.body.as_str())));
        let (ids, mut sources): (Vec<EntryId>, Vec<&str>) = comments.unzip();
        sources.push(&issue.body);
        let reactions = async {
            match self.present.has_reactions {
                true => tracker.reaction_counts(viewer, issue, &ids).await,
                false => Ok(Vec::new()),
            }
        };
        let (texts, reactions) = tokio::join!(tracker.render(viewer, repo, &sources), reactions);
        let texts = ids
            .into_iter()
            .map(Some)
            .chain([None])
            .zip(texts?)
            .collect();
        let (from, reactions) = (from.min(first.total), reactions?);
        Ok(Timeline {
            page: self,
            entries,
            from,
            first_piece,
            hidden: last - end,
            texts,
            reactions,
            sub_issues: Box::pin(self.sub_issues()).await?,
        })
    }
}

impl Timeline<'_> {
    /// Returns the entries that are shown, oldest first.
    pub fn entries(&self) -> &[TimelineEntry] {
        &self.entries
    }

    /// Renders it. Where `custom` returns markup for an entry, that replaces the standard one.
    pub fn render(&self, custom: impl Fn(&TimelineEntry) -> Option<Markup>) -> Markup {
        let (page, length) = (self.page, u64::from(TIMELINE_PIECE));
        let text = |id| self.texts.get(&id).cloned().unwrap_or_default();
        let rows = |entries: &[TimelineEntry]| {
            html! {
                @for entry in entries {
                    div.issue-entry id={ "event-" (entry.id) } {
                        (custom(entry).unwrap_or_else(|| match &entry.comment {
                            Some(comment) => page.card(Some(comment), &text(Some(entry.id)), &self.reactions),
                            None => event_row(&page.context.visitor, entry),
                        }))
                    }
                }
            }
        };
        let gap = |count: u64, from: u64, is_next: bool| {
            html! {
                @if count > 0 {
                    div.issue-gap.issue-entry[is_next] {
                        span.faint { (plural(count, "hidden item", "hidden items")) } " "
                        (Button::link(if is_next { "Load more" } else { "Show earlier" }, format!("?from={from}")).small())
                    }
                }
            }
        };
        let (first, last) = self.entries.split_at(self.first_piece);
        html! {
            div.issue-timeline id="issue-timeline" {
                (page.card(None, &text(None), &self.reactions))
                (self.sub_issues)
                (gap(self.from, self.from.saturating_sub(length), false))
                (rows(first))
                (gap(self.hidden, self.from + length, true))
                (rows(last))
            }
        }
    }
}
