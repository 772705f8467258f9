//! The form that submits a review, and submitted reviews in the timeline.

use std::collections::HashMap;

use axum::response::{IntoResponse, Response};
use frontend_content::short_id;
use frontend_ui::components::{Alert, Button, Heading, Menu, Tone, badge};
use frontend_ui::error::PageError;
use frontend_ui::form::{Choice, Confirm, CsrfForm, Errors, Field, Form};
use frontend_ui::icons;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::CurrentUser;
use maud::{Markup, html};
use review_reviews::{Review, ReviewId, ReviewInput, Span, Thread};
use serde::Deserialize;
use tracker_core::{Change, EntryId, TimelineEntry, Verdict};
use tracker_ui::{CommentCard, Editor, event_row};

use super::actions::is_refusal;
use super::limits::FORM_BYTES;
use super::threads::{ThreadView, line_label};
use super::updates::Origin;
use super::{back_url, parse_commit, pending};
use crate::frame::{PullPage, Tab};

const VERDICTS: [(Verdict, &str, &str); 3] = [
    (
        Verdict::Commented,
        "Comment",
        "Give feedback without a verdict.",
    ),
    (
        Verdict::Approved,
        "Approve",
        "Agree to merging these changes.",
    ),
    (
        Verdict::ChangesRequested,
        "Request changes",
        "Ask for changes before this is merged.",
    ),
];

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct ReviewForm {
    pub(super) body: String,
    pub(super) verdict: String,
    /// The head and the merge base of the diff that the page showed.
    pub(super) commit: String,
    pub(super) base: String,
    pub(super) back: String,
}

impl ReviewForm {
    fn verdict(&self) -> Verdict {
        let found = VERDICTS
            .iter()
            .find(|(verdict, ..)| verdict.as_str() == self.verdict);
        found.map_or(Verdict::Commented, |(verdict, ..)| *verdict)
    }

    pub(super) fn render(&self, page: &PullPage, errors: &Errors) -> Form {
        let has_verdict =
            page.pull.is_open() && page.viewer().account() != Some(page.pull.issue.author_id);
        let choices = VERDICTS
            .map(|(verdict, label, text)| Choice::new(verdict.as_str(), label).description(text));
        Form::post(page.visitor(), page.url("/files/review"))
            .fragment()
            .draft(page.url("/files/review"))
            .errors(errors)
            .hidden("commit", &self.commit)
            .hidden("base", &self.base)
            .hidden("back", &self.back)
            .markup(
                Editor::new(page.repo(), "body", "Summary")
                    .value(&self.body)
                    .placeholder("Leave a summary"),
            )
            .field_if(
                has_verdict,
                Field::radios("verdict", "Verdict", choices).value(self.verdict().as_str()),
            )
            .submit("Submit review")
    }
}

/// `GET /{owner}/{repo}/pulls/{index}/files/review`: the pending review, with the form that submits it.
pub(super) async fn show(_: CurrentUser, page: PullPage) -> Result<Response, PageError> {
    let (reviews, viewer, pull) = (page.reviews(), page.viewer(), &page.pull);
    let [Some(review), _] = reviews.own(viewer, pull).await? else {
        return Ok(redirect(page.url("")).into_response());
    };
    let mut threads = reviews
        .threads(viewer, page.repo(), pull, Span::of(pull))
        .await?;
    threads.retain(|thread| thread.comments.iter().any(|it| it.is_pending));
    let (shown, origin) = (Vec::from_iter(&threads), Origin::new("/files/review", ""));
    let view = Box::pin(ThreadView::load(&page, &shown, origin)).await?;
    let form = ReviewForm {
        body: review.body.clone(),
        commit: review.commit.to_string(),
        base: review.span().base.to_string(),
        ..ReviewForm::default()
    };
    let content = html! {
        div.review-form-page.review-finishing {
            (Heading::section("Submit your review"))
            @if review.commit != pull.head() {
                (Alert::warning(html! {
                    "This review is of " (short_id(&review.commit)) ". To cover the later commits too, finish it on "
                    a href=(page.url("/files")) { "the changed files" } "."
                }))
            }
            (form.render(&page, &Errors::new()))
            (pending::tools(&page, &Origin::default(), Some(&review)))
            @for thread in &threads { (view.thread(thread)) }
        }
    };
    Box::pin(page.render(Tab::Files, content, &Errors::new())).await
}

/// `POST /{owner}/{repo}/pulls/{index}/files/review`
pub(super) async fn submit(
    _: CurrentUser,
    page: PullPage,
    CsrfForm(form): CsrfForm<ReviewForm, FORM_BYTES>,
) -> Result<Response, PageError> {
    let (repo, pull) = (page.repo(), &page.pull);
    let input = ReviewInput {
        verdict: Some(form.verdict()),
        body: Some(form.body.clone()),
        commit: parse_commit(&form.commit)?,
        base: parse_commit(&form.base)?,
        comments: Vec::new(),
    };
    match page.reviews().save(page.viewer(), repo, pull, input).await {
        Ok((review, _)) if review.commit == pull.head() => {
            Ok(redirect(review.path(repo, pull)).into_response())
        }
        Ok((review, _)) => {
            let notice = format!(
                "Your review is of {}, which is not the last commit.",
                short_id(&review.commit)
            );
            Ok(redirect(review.path(repo, pull))
                .info(notice)
                .into_response())
        }
        Err(error) if is_refusal(&error) && !page.visitor().wants_fragment() => {
            let errors = Errors::from_failure("form", &error);
            let form = form
                .render(&page, &errors)
                .cancel(back_url(&page, &form.back));
            let content =
                html! { div.review-form-page { (Heading::section("Submit your review")) (form) } };
            page.render(Tab::Files, content, &errors).await
        }
        Err(error) => Err(error.into()),
    }
}

/// Renders the reviews among timeline entries, each with the threads that it starts.
pub(crate) async fn timeline_reviews(
    page: &PullPage,
    entries: &[TimelineEntry],
) -> Result<HashMap<EntryId, Markup>, PageError> {
    let (viewer, repo, pull) = (page.viewer(), page.repo(), &page.pull);
    let submitted = entries.iter().filter_map(|entry| match entry.change {
        Change::ReviewSubmitted { review, .. } => Some((ReviewId(review), entry)),
        _ => None,
    });
    let submitted: HashMap<ReviewId, &TimelineEntry> = submitted.collect();
    if submitted.is_empty() {
        return Ok(HashMap::new());
    }
    let ids: Vec<_> = submitted.keys().copied().collect();
    let reviews = page.reviews().find(viewer, repo, pull, &ids).await?;
    let threads = page
        .reviews()
        .threads(viewer, repo, pull, Span::of(pull))
        .await?;
    let is_shown = |thread: &&Thread| {
        thread
            .comments
            .first()
            .is_some_and(|first| submitted.contains_key(&first.review_id))
    };
    let shown: Vec<&Thread> = threads.iter().filter(is_shown).collect();
    let view = Box::pin(ThreadView::load(page, &shown, Origin::default())).await?;
    let bodies: Vec<&str> = reviews.iter().map(|review| review.body.as_str()).collect();
    let bodies = page.context.tracker.render(viewer, repo, &bodies).await?;
    // A deleted review leaves nothing.
    let mut rendered: HashMap<_, _> = submitted
        .values()
        .map(|entry| (entry.id, html! {}))
        .collect();
    for (review, body) in reviews.iter().zip(bodies) {
        let entry = submitted[&review.id];
        rendered.insert(
            entry.id,
            render(page, &view, entry, (review, body), &threads),
        );
    }
    Ok(rendered)
}

fn render(
    page: &PullPage,
    view: &ThreadView<'_>,
    entry: &TimelineEntry,
    (review, body): (&Review, Markup),
    threads: &[Thread],
) -> Markup {
    let (mut started, mut replies) = (Vec::new(), Vec::new());
    for thread in threads {
        match thread
            .comments
            .iter()
            .position(|comment| comment.review_id == review.id)
        {
            Some(0) => started.push(thread),
            Some(index) => replies.push((thread, thread.comments[index].anchor())),
            None => {}
        }
    }
    let (anchor, has_body) = (
        format!("pullrequestreview-{}", review.id),
        !review.body.trim().is_empty(),
    );
    let has_verdict = review.verdict != Some(Verdict::Commented);
    if !has_verdict && !has_body && started.is_empty() {
        // Its replies are shown in their threads.
        return html! { span id=(anchor) {} };
    }
    let card = CommentCard {
        anchor: format!("{anchor}-body"),
        author: &entry.actor,
        created: review.submitted,
        notes: html! {},
        menu: None,
        body,
        footer: html! {},
    };
    html! {
        section.review-entry id=(anchor) {
            div.review-entry-header {
                (event_row(page.visitor(), entry))
                @if review.is_dismissed { (badge(Tone::Neutral, "Dismissed")) }
                (menu(page, view, review, has_verdict))
            }
            @if has_body { (card.render(page.visitor())) }
            @for thread in started { (view.thread(thread)) }
            @for (thread, anchor) in replies {
                p.review-reply.small { a href={ "#" (anchor) } { "Replied on " (thread.current_path()) ", " (line_label(thread)) } }
            }
        }
    }
}

fn menu(page: &PullPage, view: &ThreadView<'_>, review: &Review, has_verdict: bool) -> Menu {
    let confirm = |change: &str, label: &str| {
        let confirm = Confirm::new(page.visitor(), page.url("/files/change"), label);
        confirm
            .hidden("change", change)
            .hidden("id", review.id)
            .hidden("back", "")
    };
    let mut menu = Menu::icon_only(icons::LuEllipsis, "Actions for this review")
        .class("quiet small")
        .right();
    menu = menu.item(Button::link(
        "Reviewed changes",
        page.url(&format!("/files?to={}", review.commit)),
    ));
    if review.commit != page.pull.head() {
        menu = menu.item(Button::link(
            "Changes since",
            page.url(&format!("/files?from={}", review.commit)),
        ));
    }
    if has_verdict
        && review.is_latest
        && page.pull.is_open()
        && view.permissions.may_set_dismissed(!review.is_dismissed)
    {
        let (change, label) = if review.is_dismissed {
            ("undismiss", "Restore review")
        } else {
            ("dismiss", "Dismiss review")
        };
        menu = menu.item(confirm(change, label).field(Field::text("message", "Reason")));
    }
    if view.permissions.may_delete(review) {
        menu = menu.item(
            confirm("delete_review", "Delete review")
                .message("Its inline comments are deleted too."),
        );
    }
    menu
}
