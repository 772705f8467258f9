//! The fragments that bring an open page up to date after its threads have changed.

use std::fmt::Display;

use axum::response::Response;
use frontend_ui::components::Button;
use frontend_ui::error::PageError;
use frontend_ui::form::Form;
use frontend_ui::{fragment, icons};
use maud::{Markup, html};
use review_reviews::{CommentId, Span, Thread};

use super::query::append;
use super::threads::ThreadView;
use super::toolbar::batch_tools;
use super::{back_url, parse_commit, pending};
use crate::frame::PullPage;

/// The page that a form is on. Both fields are empty for the conversation.
#[derive(Clone, Debug, Default)]
pub(super) struct Origin {
    /// Its address after the pull request's path.
    pub(super) back: String,
    /// The head of the diff that it shows.
    pub(super) view: String,
}

/// `GET /{owner}/{repo}/pulls/{index}/files/threads`
pub(super) async fn show(page: PullPage) -> Result<Response, PageError> {
    let query = |name| page.visitor().query(name).unwrap_or_default();
    let origin = Origin::new(&query("back"), &query("view"));
    Box::pin(origin.update_all(&page)).await
}

impl Origin {
    pub(super) fn new(back: &str, view: &str) -> Self {
        let (back, view) = (back.to_owned(), view.to_owned());
        Self { back, view }
    }

    pub(super) fn is_diff(&self) -> bool {
        !self.view.is_empty()
    }

    /// Returns whether the page would show the current head if it were loaded again.
    pub(super) fn follows_head(&self, page: &PullPage) -> bool {
        let is_limit = |pair: &str| pair.starts_with("to=") || pair.starts_with("commit=");
        self.view == page.pull.head().to_string() || !self.back.split(['?', '&']).any(is_limit)
    }

    pub(super) fn url(&self, page: &PullPage, path: &str) -> String {
        page.url(&append(
            &append(path, "back", &self.back),
            "view",
            &self.view,
        ))
    }

    pub(super) fn form(&self, page: &PullPage, path: &str) -> Form {
        Form::post(page.visitor(), page.url(path))
            .fragment()
            .hidden("back", &self.back)
            .hidden("view", &self.view)
    }

    /// Renders a button that asks before a change. Unlike those of `Confirm`, its ids are unique
    /// across responses.
    pub(super) fn confirm(
        &self,
        page: &PullPage,
        (change, id): (&str, impl Display),
        label: &str,
        message: &str,
    ) -> Markup {
        let dialog = format!("{change}-{id}");
        let form = self
            .form(page, "/files/change")
            .hidden("change", change)
            .hidden("id", id)
            .button(html! { button.button type="button" popovertarget=(dialog) { "Cancel" } })
            .button(Button::submit(label).danger().primary());
        html! {
            button.button.danger type="button" popovertarget=(dialog) { (label) }
            dialog id=(dialog) popover aria-label=(label) { h2 { (label) } div.message { (message) } (form) }
        }
    }

    async fn span(&self, page: &PullPage) -> Result<Span, PageError> {
        let head = parse_commit(&self.view)?;
        Ok(page
            .reviews()
            .span_at(page.repo(), &page.pull, head)
            .await?)
    }

    /// Responds with the thread that has a comment.
    pub(super) async fn update_thread(
        &self,
        page: &PullPage,
        id: CommentId,
    ) -> Result<Response, PageError> {
        let (reviews, repo) = (page.reviews(), page.repo());
        let (thread, _) = reviews.comment(page.viewer(), repo, &page.pull, id).await?;
        // The change is stored, so a head that was pruned meanwhile must not make it look refused.
        let span = self
            .span(page)
            .await
            .unwrap_or_else(|_| Span::of(&page.pull));
        let threads = reviews.locate(repo, vec![thread], span).await?;
        Ok(fragment(page.visitor(), self.render(page, &threads).await?))
    }

    /// Responds with the threads of a diff, and the ids of all that still exist.
    pub(super) async fn update_all(&self, page: &PullPage) -> Result<Response, PageError> {
        let span = self.span(page).await?;
        let mut threads = page
            .reviews()
            .threads(page.viewer(), page.repo(), &page.pull, span)
            .await?;
        let ids = Vec::from_iter(threads.iter().map(|it| format!("thread-{}", it.id))).join(" ");
        threads.retain(|it| it.position.is_some());
        let threads = self.render(page, &threads).await?;
        let is_behind = span.head != page.pull.head() && self.follows_head(page);
        let markup = html! {
            (threads)
            div data-append="review-arrivals" data-threads=(ids) {}
            span #review-behind role="status" {
                @if is_behind { (Button::link("Show new commits", back_url(page, &self.back)).small().icon(icons::LuRefreshCw)) }
            }
        };
        Ok(fragment(page.visitor(), markup))
    }

    async fn render(&self, page: &PullPage, threads: &[Thread]) -> Result<Markup, PageError> {
        let [review, _] = page.reviews().own(page.viewer(), &page.pull).await?;
        let shown = Vec::from_iter(threads);
        let view = Box::pin(ThreadView::load(page, &shown, self.clone())).await?;
        Ok(html! {
            @for thread in threads { (view.thread(thread)) }
            (pending::notice(page, review.as_ref()))
            @if self.is_diff() { (pending::finish_button(review.as_ref())) (pending::tools(page, self, review.as_ref())) }
            @if view.has_batch { (batch_tools(page, &view)) }
        })
    }
}
