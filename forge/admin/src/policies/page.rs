//! The settings page of a policy.

use std::sync::Arc;

use axum::Router;
use axum::response::{IntoResponse, Response};
use domain::Namespace;
use frontend_core::AppState;
use frontend_core::routing::{get, post};
use frontend_ui::components::{Alert, Heading, date};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Field, Form};
use frontend_ui::layout::Page;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::html;
use serde::Deserialize;

use super::Holder;
use super::apply::{NOTICE_DAYS, PREVIEW_DAYS, RESTORE_DAYS};
use super::policy::{Policy, StoredPolicy};

pub(super) const USER_PATH: &str = "/user/settings/archiving";

pub(super) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route(USER_PATH, get(show).merge(post(save)))
        .route("/org/{org}/settings/archiving", get(show).merge(post(save)))
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct PolicyForm {
    archive_after_days: String,
    delete_after_days: String,
    exempt: String,
    require_archived: bool,
    restore_days: String,
}

impl PolicyForm {
    fn new(policy: &Policy) -> Self {
        let text = |days: Option<u32>| days.map(|it| it.to_string()).unwrap_or_default();
        Self {
            archive_after_days: text(policy.archive_after_days),
            delete_after_days: text(policy.delete_after_days),
            exempt: policy.exempt.join(", "),
            require_archived: policy.require_archived,
            restore_days: text(policy.restore_days),
        }
    }

    /// Returns the policy. A text that is no number becomes 0, which the policy refuses.
    fn to_policy(&self) -> Policy {
        let days = |text: &str| {
            Some(text.trim())
                .filter(|it| !it.is_empty())
                .map(|it| it.parse::<u32>().unwrap_or(0))
        };
        let names = self.exempt.split([',', ' ']).filter(|it| !it.is_empty());
        Policy {
            archive_after_days: days(&self.archive_after_days),
            delete_after_days: days(&self.delete_after_days),
            exempt: names.map(str::to_owned).collect(),
            require_archived: self.require_archived,
            restore_days: days(&self.restore_days),
        }
    }
}

fn path(holder: &Namespace) -> String {
    match holder.owner.is_organization {
        true => format!("/org/{}/settings/archiving", holder.owner.name),
        false => USER_PATH.to_owned(),
    }
}

fn form(visitor: &Visitor, holder: &Namespace, input: PolicyForm, errors: &Errors) -> Form {
    let days =
        |name: &str, label: &str, value: String| Field::input("number", name, label).value(value);
    let archive = days(
        "archive_after_days",
        "Days without activity before archiving",
        input.archive_after_days,
    );
    let delete = days(
        "delete_after_days",
        "Days in the archive before deletion",
        input.delete_after_days,
    );
    let exempt = Field::text("exempt", "Exempt repositories").value(input.exempt);
    let require = Field::checkbox(
        "require_archived",
        "Only archived repositories may be deleted",
        input.require_archived,
    );
    let restore = days(
        "restore_days",
        "Days to restore a deleted repository",
        input.restore_days,
    );
    Form::post(visitor, path(holder))
        .edit()
        .errors(errors)
        .field(archive.hint("Pushes, issues, pull requests and settings count as activity."))
        .field(delete.hint(format!(
            "It can then be restored for at least {RESTORE_DAYS} days."
        )))
        .field(
            exempt
                .placeholder("handbook, legal-*")
                .hint("Templates and mirrors are always exempt."),
        )
        .field(require)
        .field(restore.hint("This can only lengthen the server's time."))
        .submit("Save policy")
}

async fn render(
    visitor: &Visitor,
    holder: &Namespace,
    input: Option<PolicyForm>,
    errors: &Errors,
) -> Result<Response, PageError> {
    let (db, owner) = (&visitor.state().forge.db, &holder.owner);
    let stored = StoredPolicy::read(db, owner.id).await?;
    let (changes, is_cut) = stored.preview(&visitor.state().forge, owner.id).await?;
    let input = input.unwrap_or_else(|| PolicyForm::new(&stored.policy));
    let description = format!(
        "An empty field turns its rule off. Nothing is archived or deleted for {NOTICE_DAYS} days after a change."
    );
    let content = html! {
        (Heading::page("Archiving and deletion").description(description))
        (form(visitor, holder, input, errors))
        (Heading::section(format!("The next {PREVIEW_DAYS} days")))
        @if is_cut { (Alert::warning("There are too many repositories to list, so others may be affected too.")) }
        @if changes.is_empty() { p.faint { "No repository is due." } } @else {
            div.card.scroll { table.data {
                thead { tr { th { "Repository" } th { "Change" } th { "From" } } }
                tbody { @for it in &changes { tr {
                    td { a href={ "/" (owner.name) "/" (it.name) } { (it.name) } }
                    td { @if it.is_deletion { "Deleted" } @else { "Archived" } }
                    td { (date(it.due)) }
                } } }
            } }
        }
    };
    let page = Page {
        title: "Archiving",
        content,
    };
    let response = match owner.is_organization {
        true => page.in_organization_settings(visitor, holder),
        false => page.in_user_settings(visitor),
    };
    Ok((errors.status(), response).into_response())
}

async fn show(
    _: CurrentUser,
    Holder(holder): Holder,
    visitor: Visitor,
) -> Result<Response, PageError> {
    render(&visitor, &holder, None, &Errors::new()).await
}

async fn save(
    _: CurrentUser,
    Holder(holder): Holder,
    visitor: Visitor,
    CsrfForm(input): CsrfForm<PolicyForm>,
) -> Result<Response, PageError> {
    let policy = input.to_policy();
    if let Some((field, problem)) = policy.fault() {
        return render(&visitor, &holder, Some(input), &Errors::of(field, problem)).await;
    }
    policy
        .save(&visitor.state().forge.db, &holder.owner)
        .await?;
    Ok(redirect(path(&holder))
        .success("The policy was saved.")
        .into_response())
}
