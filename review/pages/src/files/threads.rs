//! Threads with their comments and suggestions, in the diff and apart from it.

use std::collections::HashMap;

use frontend_markup::diff::changed_words;
use frontend_markup::highlight::Line;
use frontend_ui::components::{Button, Link, Menu, Tone, badge};
use frontend_ui::error::PageError;
use frontend_ui::form::Form;
use frontend_ui::format::plural;
use frontend_ui::icons;
use maud::{Markup, html};
use review_reviews::{CommentId, Permissions, ReviewComment, Side, Suggestion, Thread};
use tracker_core::{Accounts, EntryId, ReactionCount};
use tracker_ui::{CommentCard, reaction_bar};

use super::pending::finish_link;
use super::query::append;
use super::updates::Origin;
use crate::frame::PullPage;

/// The data needed to show the threads of one page.
pub(super) struct ThreadView<'a> {
    page: &'a PullPage,
    pub(super) origin: Origin,
    pub(super) permissions: Permissions,
    /// Whether suggestions can be added to the page's form `review-batch`.
    pub(super) has_batch: bool,
    may_commit: bool,
    accounts: Accounts,
    reactions: Vec<ReactionCount>,
    /// The rendered text of each comment above its suggestion, and below it.
    texts: HashMap<CommentId, [Markup; 2]>,
}

fn suggestion<'a>(thread: &Thread, comment: &'a ReviewComment) -> Option<Suggestion<'a>> {
    Suggestion::parse(&comment.body).filter(|_| thread.side == Side::New && !thread.is_on_file)
}

fn is_applicable(thread: &Thread, comment: &ReviewComment) -> bool {
    let is_open =
        thread.position.is_some() && !comment.is_pending && comment.applied_commit.is_none();
    is_open && suggestion(thread, comment).is_some()
}

async fn reaction_counts(
    page: &PullPage,
    comments: &[CommentId],
) -> Result<Vec<ReactionCount>, PageError> {
    if comments.is_empty() {
        return Ok(Vec::new());
    }
    let ids = Vec::from_iter(comments.iter().map(|id| EntryId(id.0)));
    Ok(page
        .context
        .tracker
        .reaction_counts(page.viewer(), &page.pull.issue, &ids)
        .await?)
}

/// Describes the lines of a thread, such as "old lines 3–5".
pub(super) fn line_label(thread: &Thread) -> String {
    let side = if thread.side == Side::Old { "old " } else { "" };
    match thread.lines() {
        _ if thread.is_on_file => "the whole file".to_owned(),
        (first, last) if first == last => format!("{side}line {last}"),
        (first, last) => format!("{side}lines {first}–{last}"),
    }
}

/// Renders the part of the diff that a thread quotes.
pub(super) fn hunk(thread: &Thread) -> Markup {
    let Some((header, rows)) = thread.hunk.split_once('\n') else {
        return html! {};
    };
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
    /// Loads the authors and renders the texts.
    pub(super) async fn load(
        page: &'a PullPage,
        threads: &[&Thread],
        origin: Origin,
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
            && origin.follows_head(page)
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
        let reactions = reaction_counts(page, &ids).await?;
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
        let has_batch = may_commit && origin.is_diff();
        Ok(Self {
            page,
            origin,
            permissions,
            has_batch,
            may_commit,
            accounts,
            reactions,
            texts,
        })
    }

    /// Returns the address of a thread in the diff; for an outdated one, in the diff where it began.
    fn diff_url(&self, thread: &Thread) -> String {
        let mut url = append(&self.page.url("/files"), "path", thread.current_path());
        if thread.position.is_none() {
            url = append(&url, "to", &thread.commit.to_string());
        }
        format!("{url}#thread-{}", thread.id)
    }

    /// Renders a thread. Below its line, the styles hide its path and its hunk.
    pub(super) fn thread(&self, thread: &Thread) -> Markup {
        let resolver = thread.resolver_id.map(|id| self.accounts.get(id));
        let has_pending = thread.comments.iter().any(|comment| comment.is_pending);
        let first = thread.comments.first().map_or(thread.id, |first| first.id);
        let side = if thread.side == Side::Old { 'L' } else { 'R' };
        let line = thread
            .position
            .as_ref()
            .filter(|_| !thread.is_on_file)
            .map(|it| format!("{side}{}", it.end_line));
        let (change, label) = match resolver {
            Some(_) => ("unresolve", "Unresolve conversation"),
            None => ("resolve", "Resolve conversation"),
        };
        html! {
            details.review-thread id={ "thread-" (thread.id) } open[resolver.is_none() || has_pending]
                data-path=(thread.current_path()) data-line=[line] data-append="review-arrivals" data-quote-scope {
                summary {
                    span.mono.review-folded-path { (thread.current_path()) " " }
                    span.faint { "on " (line_label(thread)) " · " (plural(thread.comments.len() as u64, "comment", "comments")) }
                    @if thread.position.is_none() { " " (badge(Tone::Warning, "Outdated")) }
                    @if let Some(resolver) = &resolver { " " (badge(Tone::Success, format!("Resolved by {}", resolver.name))) }
                }
                // A summary is a button, which must not contain a link.
                a.mono.review-path href=(self.diff_url(thread)) { (thread.current_path()) }
                (hunk(thread))
                @for comment in &thread.comments { (self.comment(thread, comment)) }
                @if self.permissions.participant.is_some() {
                    div.row.review-thread-actions {
                        (Button::link("Reply", self.form_url("reply", first)).small().icon(icons::LuReply).class("review-open review-reply-link"))
                        @if self.permissions.may_resolve(thread) {
                            (self.form("/files/change").hidden("id", first).inline(Button::submit(label).small().value("change", change)))
                        }
                        @if has_pending { (finish_link(self.page)) }
                    }
                }
            }
        }
    }

    fn form(&self, path: &str) -> Form {
        self.origin.form(self.page, path)
    }

    fn form_url(&self, parameter: &str, id: CommentId) -> String {
        self.origin
            .url(self.page, &format!("/files/comment?{parameter}={id}"))
    }

    fn comment(&self, thread: &Thread, comment: &ReviewComment) -> Markup {
        let visitor = self.page.visitor();
        let menu = self.permissions.may_edit(comment).then(|| {
            let delete = self.origin.confirm(
                self.page,
                ("delete_comment", comment.id),
                "Delete comment",
                "This cannot be undone.",
            );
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
        let may_react = self.permissions.participant.is_some() && !comment.is_pending;
        let react = || {
            self.form("/files/change")
                .hidden("change", "react")
                .hidden("id", comment.id)
        };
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
            footer: reaction_bar(
                Some(EntryId(comment.id.0)),
                &self.reactions,
                may_react,
                &react,
            ),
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
