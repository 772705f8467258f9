//! The page of an issue, and the routes of its forms.

pub(crate) mod actions;
pub(crate) mod posts;
pub(crate) mod transfer;

use axum::response::IntoResponse;
use frontend_ui::components::relative_time;
use frontend_ui::form::Errors;
use frontend_ui::format::plural;
use frontend_ui::redirect::redirect;
use maud::html;
use tracker_core::Topic;
use tracker_ui::{Conversation, Result, follow, user_link};

/// `GET /{owner}/{repo}/issues/{index}`
pub(crate) async fn show(page: Conversation) -> Result {
    let (issue, visitor) = (page.issue(), &page.context.visitor);
    if issue.is_pull {
        return Ok(redirect(page.path()).into_response());
    }
    let (timeline, side_bar) =
        tokio::try_join!(Box::pin(page.timeline()), Box::pin(page.side_bar("")))?;
    let summary = html! {
        (user_link(&page.details.author)) " opened this issue " (relative_time(visitor, issue.created))
        " · " (plural(issue.comment_count, "comment", "comments"))
    };
    let content = html! {
        (page.header(summary))
        (follow(&page.context.visitor, &[Topic::issue(issue)], &[]))
        div.columns { div { (timeline.render(|_| None)) (page.reply_form()) } (side_bar) }
    };
    page.context
        .page(&page.title(), content, &Errors::new())
        .await
}
