//! Transferring a repository, and answering an offer.

use axum::response::{IntoResponse, Response};
use domain::Repository;
use frontend_core::api::ApiError;
use frontend_core::permission::{Own, Repo};
use frontend_ui::components::{Alert, Button, EmptyState, Heading, Pager, icon, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Field, Form, check_confirmation};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::html;
use serde::Deserialize;

use crate::automations::pages::transfer_preview;
use crate::pages::components::{actions, with_status};
use crate::transfer::{self, Offer, Started};

pub(super) const INCOMING: &str = "/user/settings/transfers";

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct TransferForm {
    new_owner: String,
    confirm: String,
}

#[derive(Debug, Deserialize)]
pub(super) struct AnswerForm {
    /// The repository's `owner/name`.
    repository: String,
    accept: bool,
}

fn path(repository: &Repository) -> String {
    format!("/{}/settings/transfer", repository.full_name())
}

/// `GET /{owner}/{repo}/settings/transfer`.
pub(super) async fn show(
    visitor: Visitor,
    _: CurrentUser,
    repo: Repo<Own>,
) -> Result<Response, PageError> {
    page(&visitor, &repo, &TransferForm::default(), &Errors::new()).await
}

async fn page(
    visitor: &Visitor,
    repo: &Repository,
    form: &TransferForm,
    errors: &Errors,
) -> Result<Response, PageError> {
    let forge = &visitor.state().forge;
    let pending = forge.repositories.pending_transfer(repo.key).await?;
    let namespaces = forge
        .organizations
        .creatable_namespaces(&visitor.viewer)
        .await?;
    let owners = namespaces
        .into_iter()
        .map(|it| it.owner)
        .filter(|it| it.id != repo.owner.id);
    let automations = transfer_preview(visitor, repo).await?;
    let new_owner = Field::text("new_owner", "New owner").pick_owners()
        .value(&form.new_owner)
        .suggestions(owners.map(|owner| owner.name))
        .hint("A user or an organisation. Unless you may create repositories there, it has to accept.");
    let confirm =
        Field::text("confirm", &format!("To confirm, type “{}”", repo.name)).value(&form.confirm);
    let content = html! {
        (Heading::page("Transfer").description("Give this repository to another user or organisation."))
        @if let Some(pending) = &pending {
            (Alert::info(html! {
                "It was offered to " strong { (pending.recipient) } " " (relative_time(visitor, pending.created))
                ". They accept or reject it in their settings, under Transfers."
            }))
            (Form::post(visitor, format!("{}/cancel", path(repo))).errors(errors).button(Button::submit("Withdraw the offer")))
        } @else {
            ul {
                li { "Its present address redirects to the new one." }
                li { "Collaborators keep their access. Teams lose theirs, and you may lose yours." }
                li { "Those who lose their access no longer count as approvers or reviewers." }
                @if repo.owner.is_organization {
                    li { "Issues and pull requests keep their labels." }
                }
                li { "The present owner’s secrets, variables, runners, webhooks and rules no longer apply to it, and its cards leave that owner’s boards." }
                li { "Packages stay with their owner and are no longer linked to it." }
            }
            (automations)
            (Form::post(visitor, path(repo))
                .errors(errors)
                .field(new_owner.autocomplete("off").required())
                .field(confirm.autocomplete("off").required())
                .button(Button::submit("Transfer repository").danger().primary()))
        }
    };
    let title = &format!("Transfer {}", repo.full_name());
    Ok(with_status(
        errors,
        Page { title, content }
            .in_repository_settings(visitor, repo)
            .await?,
    ))
}

/// `POST /{owner}/{repo}/settings/transfer`.
pub(super) async fn start(
    visitor: Visitor,
    _: CurrentUser,
    repo: Repo<Own>,
    CsrfForm(form): CsrfForm<TransferForm>,
) -> Result<Response, PageError> {
    if let Err(error) = check_confirmation(&repo.name, &form.confirm) {
        return page(
            &visitor,
            &repo,
            &form,
            &Errors::from_page_error("confirm", error),
        )
        .await;
    }
    let next = match transfer::start(
        visitor.state(),
        &visitor.viewer,
        &repo,
        &form.new_owner,
        &[],
    )
    .await
    {
        Ok(Started::Moved(moved)) => to_moved(&moved),
        Ok(Started::Offered(to)) => {
            redirect(path(&repo)).success(format!("The repository was offered to {to}."))
        }
        Err(error) => {
            let errors = Errors::of("new_owner", error.message());
            return page(&visitor, &repo, &form, &errors).await;
        }
    };
    Ok(next.into_response())
}

fn to_moved(repository: &Repository) -> Redirect {
    let message = format!("The repository now belongs to {}.", repository.owner.name);
    redirect(format!("/{}", repository.full_name())).success(message)
}

/// `POST /{owner}/{repo}/settings/transfer/cancel`.
pub(super) async fn cancel(
    visitor: Visitor,
    _: CurrentUser,
    repo: Repo<Own>,
    _: CsrfForm,
) -> Result<Redirect, PageError> {
    let repositories = &visitor.state().forge.repositories;
    if let Some(pending) = repositories.pending_transfer(repo.key).await? {
        repositories.cancel_transfer(&repo, &pending).await?;
    }
    Ok(redirect(path(&repo)).success("The offer was withdrawn."))
}

/// `GET /user/settings/transfers`.
pub(super) async fn incoming(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
) -> Result<Response, PageError> {
    let pager = Pager::new(&visitor);
    let page = visitor
        .state()
        .forge
        .repositories
        .incoming_transfers(&domain::Viewer::with_password(user.clone()), pager.slice())
        .await?;
    let title = "Transfers";
    let content = html! {
        (Heading::page(title).description("Repositories that were offered to you or to your organisations."))
        div.card {
            @if page.items.is_empty() {
                (EmptyState::new(icons::LuArrowRightLeft, "No offers", "An owner starts a transfer in the repository’s settings."))
            } @else {
                ul.list {
                    @for pending in &page.items {
                        @let name = &pending.full_name;
                        li.entry {
                            span.entry-icon { (icon(icons::LuArrowRightLeft)) }
                            div.grow {
                                strong.wrap { (name) }
                                p { "Offered to " (pending.recipient) " " (relative_time(&visitor, pending.created)) }
                            }
                            (actions(Form::post(&visitor, INCOMING).hidden("repository", name).inline(html! {
                                (Button::submit("Accept").value("accept", "true").primary().small().aria_label(format!("Accept {name}")))
                                (Button::submit("Reject").value("accept", "false").small().aria_label(format!("Reject {name}")))
                            })))
                        }
                    }
                }
            }
        }
        (pager.links(page.total))
    };
    Ok(Page { title, content }.in_user_settings(&visitor))
}

/// `POST /user/settings/transfers`.
pub(super) async fn answer(
    visitor: Visitor,
    _: CurrentUser,
    CsrfForm(form): CsrfForm<AnswerForm>,
) -> Redirect {
    let (state, viewer) = (visitor.state(), &visitor.viewer);
    let answered = async {
        let address = form.repository.split_once('/').unwrap_or_default();
        let offer = Offer::find(state, viewer, address).await?;
        if form.accept {
            return Ok(to_moved(&offer.accept(state, viewer).await?));
        }
        offer.cancel(state, viewer).await?;
        Ok::<_, ApiError>(redirect(INCOMING).success("The offer was rejected."))
    };
    answered
        .await
        .unwrap_or_else(|error| redirect(INCOMING).error(error.message()))
}
