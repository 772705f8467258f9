//! Threads with their comments and suggestions, in the diff and apart from it.

use std::collections::HashMap;

use frontend_markup::diff::changed_words;
use frontend_markup::highlight::Line;
use frontend_ui::components::{Button, Link, Menu, Tone, badge};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, Form};
use frontend_ui::format::{encode_query, plural};
use frontend_ui::icons;
use maud::{Markup, html};
use review_reviews::{CommentId, Permissions, ReviewComment, Side, Suggestion, Thread};
use tracker_core::Accounts;
use tracker_ui::CommentCard;

use crate::frame::PullPage;

/// Where a thread is shown.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Place {
    /// Below its lines.
    Inline,
    /// Away from them, with its path and its hunk.
    Apart,
}

/// The data needed to show the threads of one page.
pub(super) struct ThreadView<'a> {
    page: &'a PullPage,
    pub(super) back: String,
    pub(super) permissions: Permissions,
    /// Whether suggestions can be added to the page's form `review-batch`.
    pub(super) has_batch: bool,
    may_commit: bool,
    accounts: Accounts,
    /// The rendered text of each comment above its suggestion, and below it.
    texts: HashMap<CommentId, [Markup; 2]>,
}

fn suggestion<'a>(thread: &Thread, comment: &'a ReviewComment) -> Option<Suggestion<'a>> {
    Suggestion::parse(&comment.body).filter(|_| thread.side == Side::New)
}

fn is_applicable(thread: &Thread, comment: &ReviewComment) -> bool {
    let is_open =
        thread.position.is_some() && !comment.is_pending && comment.applied_commit.is_none();
    is_open && suggestion(thread, comment).is_some()
}

/// Describes the lines of a thread, such as "old lines 3–5".
pub(super) fn line_label(thread: &Thread) -> String {
    let side = if thread.side == Side::Old { "old " } else { "" };
    match thread.lines() {
        (first, last) if first == last => format!("{side}line {last}"),
        (first, last) => format!("{side}lines {first}–{last}"),
    }
}

/// Renders the part of the diff that a thread quotes.
pub(super) fn hunk(thread: &Thread) -> Markup {
    let (header, rows) = thread.hunk.split_once('\n').unwrap_or_default();
    let first = |sign: char| {
        header
            .split(sign)
            .nth(1)
            .and_then(|rest| rest.split(',').next()?.parse().ok())
    };
    let mut numbers: [u32; 2] = [first('-').unwrap_or(1), first('+').unwrap_or(1)];
    let rows = rows
        .split('\n')
        .filter_map(|row| row.split_at_checked(1))
        .map(|(sign, text)| {
            let own = [
                (sign != "+").then_some(numbers[0]),
                (sign != "-").then_some(numbers[1]),
            ];
            numbers = [0, 1].map(|side| numbers[side] + u32::from(own[side].is_some()));
            (own, Line::plain(text))
        });
    table(rows)
}

/// Renders lines with their old and new numbers.
fn table<'a>(rows: impl Iterator<Item = ([Option<u32>; 2], Line<'a>)>) -> Markup {
    html! {
        table.diff-table.review-hunk {
            colgroup { col.diff-numbers; col.diff-numbers; col; }
            @for (numbers, line) in rows {
                @let [is_added, is_removed] = numbers.map(|number| number.is_none());
                tr {
                    @for number in numbers { td.line-number.diff-added[is_added].diff-removed[is_removed] { @if let Some(number) = number { (number) } } }
                    td.diff-code.diff-added[is_added].diff-removed[is_removed] { (line) }
                }
            }
        }
    }
}

impl<'a> ThreadView<'a> {
    /// Loads the authors and renders the texts. `is_at_head` says that the threads' positions are current.
    pub(super) async fn load(
        page: &'a PullPage,
        threads: &[&Thread],
        back: String,
        is_at_head: bool,
    ) -> Result<Self, PageError> {
        let (tracker, viewer, repo, pull) = (
            &page.context.tracker,
            page.viewer(),
            page.repo(),
            &page.pull,
        );
        let permissions = Permissions::of(viewer, repo, pull);
        let (mut ids, mut sources, mut may_commit) = (Vec::new(), Vec::new(), false);
        for thread in threads {
            for comment in &thread.comments {
                ids.push(comment.id);
                sources.extend(
                    suggestion(thread, comment)
                        .map_or([comment.body.as_str(), ""], |it| [it.before, it.after]),
                );
                may_commit |= is_applicable(thread, comment);
            }
        }
        may_commit = may_commit
            && is_at_head
            && pull.is_open()
            && permissions.participant.is_some()
            && page
                .pulls()
                .head_branch(viewer, repo, pull)
                .await?
                .writer
                .is_some();
        let filled: Vec<&str> = sources
            .iter()
            .copied()
            .filter(|text| !text.trim().is_empty())
            .collect();
        let mut rendered = tracker.render(viewer, repo, &filled).await?.into_iter();
        let mut next = |source: &str| {
            if source.trim().is_empty() {
                None
            } else {
                rendered.next()
            }
            .unwrap_or_default()
        };
        let texts = ids
            .into_iter()
            .zip(sources.chunks(2))
            .map(|(id, pair)| (id, [next(pair[0]), next(pair[1])]))
            .collect();
        let authors: Vec<_> = threads
            .iter()
            .flat_map(|thread| thread.accounts())
            .collect();
        let accounts = tracker.accounts(authors).await?;
        let has_batch = may_commit && !back.is_empty();
        Ok(Self {
            page,
            back,
            permissions,
            has_batch,
            may_commit,
            accounts,
            texts,
        })
    }

    pub(super) fn thread(&self, thread: &Thread, place: Place) -> Markup {
        let resolver = thread.resolver_id.map(|id| self.accounts.get(id));
        let has_pending = thread.comments.iter().any(|comment| comment.is_pending);
        let last = thread.comments.last().map_or(thread.id, |last| last.id);
        let (change, label) = match resolver {
            Some(_) => ("unresolve", "Unresolve conversation"),
            None => ("resolve", "Resolve conversation"),
        };
        html! {
            details.review-thread id={ "thread-" (last) } open[resolver.is_none() || has_pending] {
                summary {
                    @if place == Place::Apart { span.mono { (thread.current_path()) } " " }
                    span.faint { "on " (line_label(thread)) " · " (plural(thread.comments.len() as u64, "comment", "comments")) }
                    @if thread.position.is_none() { " " (badge(Tone::Warning, "Outdated")) }
                    @if let Some(resolver) = &resolver { " " (badge(Tone::Success, format!("Resolved by {}", resolver.name))) }
                }
                @if place == Place::Apart { (hunk(thread)) }
                @for comment in &thread.comments { (self.comment(thread, comment)) }
                @if self.permissions.participant.is_some() {
                    div.row.review-thread-actions {
                        (Button::link("Reply", self.form_url("reply", last)).small().icon(icons::LuReply).class("review-open"))
                        @if self.permissions.may_resolve(thread) {
                            (self.form("/files/change").hidden("id", last).inline(Button::submit(label).small().value("change", change)))
                        }
                    }
                }
            }
        }
    }

    fn form(&self, path: &str) -> Form {
        Form::post(self.page.visitor(), self.page.url(path)).hidden("back", &self.back)
    }

    fn form_url(&self, parameter: &str, id: CommentId) -> String {
        self.page.url(&format!(
            "/files/comment?{parameter}={id}&back={}",
            encode_query(&self.back)
        ))
    }

    fn comment(&self, thread: &Thread, comment: &ReviewComment) -> Markup {
        let visitor = self.page.visitor();
        let menu = self.permissions.may_edit(comment).then(|| {
            let delete = Confirm::new(visitor, self.page.url("/files/change"), "Delete comment")
                .trigger(Button::plain("Delete").danger().icon(icons::LuTrash2))
                .hidden("change", "delete_comment")
                .hidden("id", comment.id)
                .hidden("back", &self.back);
            let edit = Button::link("Edit", self.form_url("edit", comment.id))
                .icon(icons::LuPencil)
                .class("review-open");
            Menu::icon_only(icons::LuEllipsis, "Actions")
                .class("quiet small")
                .right()
                .item(edit)
                .item(delete)
        });
        let [before, after] = self.texts.get(&comment.id).cloned().unwrap_or_default();
        let card = CommentCard {
            anchor: comment.anchor(),
            author: &self.accounts.get(comment.author_id),
            created: comment.created,
            notes: html! {
                @if comment.edited.is_some() { "· edited " }
                @if comment.is_pending { (badge(Tone::Warning, "Pending")) }
            },
            menu,
            body: html! {
                (before)
                @if let Some(suggestion) = suggestion(thread, comment) { (self.suggestion(thread, comment, &suggestion.text)) }
                (after)
            },
            footer: html! {},
        };
        card.render(visitor)
    }

    fn suggestion(&self, thread: &Thread, comment: &ReviewComment, text: &str) -> Markup {
        let first = thread.lines().0;
        let mut old: Vec<_> = thread.quoted.lines().map(Line::plain).collect();
        let mut new: Vec<_> = text.lines().map(Line::plain).collect();
        for (old, new) in old.iter_mut().zip(&mut new) {
            let (old_marks, new_marks) = changed_words(old.text(), new.text());
            old.mark(old_marks);
            new.mark(new_marks);
        }
        let removed = (first..)
            .zip(old)
            .map(|(number, line)| ([Some(number), None], line));
        let added = (first..)
            .zip(new)
            .map(|(number, line)| ([None, Some(number)], line));
        html! {
            div.review-suggestion {
                p.faint.small { "Suggested change" }
                (table(removed.chain(added)))
                @if let Some(commit) = &comment.applied_commit {
                    p.small { (Link::new("Applied", format!("/{}/commit/{commit}", self.page.repo().full_name())).icon(icons::LuCheck)) }
                } @else if self.may_commit && is_applicable(thread, comment) {
                    @let choice = format!("{}:{}", comment.id, comment.version());
                    div.row {
                        (self.form("/files/suggestions").inline(Button::submit("Apply suggestion").small().value("comment", &choice)))
                        @if self.has_batch {
                            label.row.small { input type="checkbox" form="review-batch" name="comment" value=(choice); "Add to batch" }
                        }
                    }
                }
            }
        }
    }
}
