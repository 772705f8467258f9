//! The parts of a page that tell of the viewer's pending review.

use frontend_ui::components::{Alert, Button, counter};
use frontend_ui::error::PageError;
use frontend_ui::format::plural;
use maud::{Markup, html};
use review_reviews::Review;

use super::updates::Origin;
use crate::frame::PullPage;

/// Renders the notice that every tab has.
pub(crate) async fn pending_notice(page: &PullPage) -> Result<Markup, PageError> {
    let [pending, _] = page.reviews().own(page.viewer(), &page.pull).await?;
    let is_finishing = page.visitor().path().ends_with("/files/review");
    Ok(notice(page, pending.as_ref().filter(|_| !is_finishing)))
}

fn count(review: &Review) -> String {
    plural(review.comment_count, "pending comment", "pending comments")
}

pub(super) fn finish_link(page: &PullPage) -> Button {
    Button::link("Finish your review", page.url("/files/review"))
        .small()
        .class("review-finish-link")
}

pub(super) fn notice(page: &PullPage, pending: Option<&Review>) -> Markup {
    html! {
        div #review-pending {
            @if let Some(review) = pending {
                (Alert::warning(html! { "Your review has " (count(review)) " that only you can see. " (finish_link(page)) }))
            }
        }
    }
}

pub(super) fn finish_button(pending: Option<&Review>) -> Markup {
    html! {
        button.button.small.primary #review-finish type="button" popovertarget="review-dialog" {
            @if let Some(review) = pending { "Finish your review " (counter(review.comment_count)) } @else { "Review changes" }
        }
    }
}

pub(super) fn tools(page: &PullPage, origin: &Origin, pending: Option<&Review>) -> Markup {
    html! {
        div #review-pending-tools {
            @if let Some(review) = pending {
                div.row.tools {
                    span.grow.faint { (count(review)) }
                    (origin.confirm(page, ("delete_review", review.id), "Discard review", "Your pending comments are deleted."))
                }
            }
        }
    }
}
