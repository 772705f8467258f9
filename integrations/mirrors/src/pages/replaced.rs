//! The list of the tips that a remote has replaced, and the button that deletes one.

use axum::Extension;
use axum::response::{IntoResponse, Response};
use domain::Repository;
use frontend_core::permission::{Administer, Repo};
use frontend_ui::components::{Button, Heading, Pager, Tone, badge};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm};
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};
use serde::Deserialize;

use super::root;
use crate::replaced::Replaced;
use crate::{MirrorError, MirrorsModule};

pub(super) async fn section(
    module: &MirrorsModule,
    visitor: &Visitor,
    repository: &Repository,
) -> Result<Markup, MirrorError> {
    let pager = Pager::new(visitor);
    let page = module.list_replaced(repository, pager.slice()).await?;
    let heading = Heading::section("Replaced history").description(
        "The remote has replaced or deleted these tips. Fetch the ref to get one back.",
    );
    Ok(html! {
        @if page.total > 0 {
            (heading)
            div.card { ul.list { @for replaced in &page.items { (row(visitor, repository, replaced)) } } }
            (pager.links(page.total))
        }
    })
}

fn row(visitor: &Visitor, repository: &Repository, replaced: &Replaced) -> Markup {
    let (keeper, name) = (replaced.tip.keeper.as_str(), replaced.tip.former_name());
    let action = format!("{}/delete-replaced", root(repository));
    let button = Button::plain("Delete").danger().small();
    let delete = Confirm::new(visitor, action, "Delete replaced tip")
        .message("Maintenance then drops the commits that no other ref has.")
        .hidden("keeper", keeper)
        .hidden("part", if replaced.is_wiki { "wiki" } else { "code" })
        .trigger(button.aria_label(format!("Delete {keeper}")));
    html! {
        li {
            div.row.mirror-row {
                div.grow.mirror-text {
                    @if replaced.is_wiki {
                        span.name { (name) } " " (badge(Tone::Neutral, "wiki"))
                    } @else {
                        a.name href=(format!("/{}/commit/{}", repository.full_name(), replaced.tip.id)) { (name) }
                    }
                    div.meta { code { (keeper) } }
                }
                (delete)
            }
        }
    }
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct DeleteForm {
    keeper: String,
    /// `wiki` or `code`.
    part: String,
}

pub(super) async fn delete(
    _: CurrentUser,
    Extension(module): Extension<MirrorsModule>,
    repo: Repo<Administer>,
    CsrfForm(form): CsrfForm<DeleteForm>,
) -> Result<Response, PageError> {
    let is_wiki = form.part == "wiki";
    module.delete_replaced(&repo, is_wiki, &form.keeper).await?;
    let next = redirect(root(&repo));
    Ok(next
        .success("The replaced tip was deleted.")
        .into_response())
}
