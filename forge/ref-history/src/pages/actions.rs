//! The forms that restore a ref and undo a push.

use axum::response::{IntoResponse, Response};
use frontend_code_ui::WritePage;
use frontend_core::api::Query;
use frontend_core::error::public_message;
use frontend_ui::components::{Alert, Button, Heading};
use frontend_ui::error::PageError;
use frontend_ui::form::CsrfForm;
use frontend_ui::format::{encode_query, plural};
use frontend_ui::redirect::{Redirect, redirect};
use maud::html;
use serde::Deserialize;

use crate::limits::NAMED_SKIPS;
use crate::pages::context::ActivityPage;
use crate::pages::short_name;
use crate::store::RefHistory;
use crate::subject::SubjectQuery;

#[derive(Debug, Deserialize)]
pub(super) struct RestoreForm {
    entry: i64,
    /// The ref's value as the page showed it.
    #[serde(default)]
    current: String,
}

#[derive(Debug, Deserialize)]
pub(super) struct UndoForm {
    push: i64,
}

/// `POST /{owner}/{repo}/activity/restore`: sets a ref to the old value of an entry.
pub(super) async fn restore(
    page: WritePage,
    Query(subject): Query<SubjectQuery>,
    CsrfForm(form): CsrfForm<RestoreForm>,
) -> Result<Redirect, PageError> {
    let (page, writer) = ActivityPage::open_writable(page, &subject).await?;
    let history = RefHistory::new(page.visitor.state());
    let back = redirect(page.address(""));
    let restored = history.restore(writer, form.entry, Some(&form.current));
    Ok(match restored.await {
        Ok(entry) => back.success(format!("Restored {}.", short_name(&entry.ref_name))),
        Err(error) => back.error(public_message(&error)),
    })
}

/// `POST /{owner}/{repo}/activity/undo`: undoes a push, and lists the refs that were skipped.
pub(super) async fn undo(
    page: WritePage,
    Query(subject): Query<SubjectQuery>,
    CsrfForm(form): CsrfForm<UndoForm>,
) -> Result<Response, PageError> {
    let (page, writer) = ActivityPage::open_writable(page, &subject).await?;
    let history = RefHistory::new(page.visitor.state());
    let list = page.address("");
    let reversal = match history.undo(writer, form.push).await {
        Ok(reversal) => reversal,
        Err(error) => {
            let back = redirect(page.filtered("push", form.push));
            return Ok(back.error(public_message(&error)).into_response());
        }
    };
    let refs = |count: usize| plural(count as u64, "ref", "refs");
    let mut summary = format!("Restored {}.", refs(reversal.restored));
    if reversal.unchanged > 0 {
        summary += &format!(" {} needed no change.", refs(reversal.unchanged));
    }
    if reversal.skipped.is_empty() {
        return Ok(redirect(list).success(summary).into_response());
    }
    let content = html! {
        (Heading::page("Some refs were not restored").action(Button::link("Back to the activity", &list)))
        (Alert::warning(html! { (summary) " Skipped " (refs(reversal.skipped.len())) "." }))
        div.card { ul.list {
            @for (name, obstacle) in reversal.skipped.iter().take(NAMED_SKIPS) {
                li.ref-history-entry {
                    a.name.mono href=(page.filtered("ref", encode_query(name))) { (short_name(name)) }
                    p.sentence { (obstacle.to_string()) }
                }
            }
        } }
        @if reversal.skipped.len() > NAMED_SKIPS { p.faint { "Only the first " (refs(NAMED_SKIPS)) " are listed." } }
    };
    page.render("Activity", content).await
}
