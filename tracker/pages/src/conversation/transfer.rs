//! The form that moves an issue to another repository.

use axum::response::IntoResponse;
use domain::Action;
use domain::repositories::Filter;
use frontend_ui::form::{CsrfForm, Errors, Field};
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::CurrentUser;
use maud::html;
use serde::Deserialize;
use tracker_core::{Kind, TrackerError, authorize};
use tracker_ui::{Conversation, Result};

use crate::limits::SUGGESTED_REPOSITORIES;

#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct Input {
    repository: String,
    create_labels: bool,
}

/// `GET /{owner}/{repo}/issues/{index}/transfer`
pub(crate) async fn show(_: CurrentUser, page: Conversation) -> Result {
    render(&page, &Input::default(), &Errors::new()).await
}

/// `POST /{owner}/{repo}/issues/{index}/transfer`
pub(crate) async fn submit(
    _: CurrentUser,
    page: Conversation,
    CsrfForm(input): CsrfForm<Input>,
) -> Result {
    let (tracker, viewer, repo, issue) = page.parts();
    let name = input.repository.trim();
    let (owner, name) = name.split_once('/').unwrap_or((&repo.owner.name, name));
    let mut errors = Errors::of(
        "repository",
        "There is no repository of that name that has issues.",
    );
    if let Some(target) = tracker
        .state
        .forge
        .repositories
        .find_as(viewer, owner, name)
        .await?
    {
        match tracker
            .transfer_issue(viewer, repo, issue, &target, input.create_labels)
            .await
        {
            Ok(moved) => {
                return Ok(redirect(moved.path(&target))
                    .success("The issue was transferred.")
                    .into_response());
            }
            Err(TrackerError::NotFound) => {}
            Err(error) => errors = Errors::from_failure("repository", &error),
        }
    }
    render(&page, &input, &errors).await
}

async fn render(page: &Conversation, input: &Input, errors: &Errors) -> Result {
    let (tracker, viewer, repo, issue) = page.parts();
    issue.authorize(viewer, repo, Action::Write)?;
    let filter = Filter {
        owner: Some(repo.owner.id),
        ..Filter::default()
    };
    let mut targets = tracker
        .state
        .forge
        .repositories
        .list_uncounted(viewer, &filter, SUGGESTED_REPOSITORIES)
        .await?;
    targets.retain(|it| {
        it.key != repo.key && authorize(viewer, it, Kind::Issue, Action::Write).is_ok()
    });
    let field = Field::text("repository", "Repository")
        .value(&input.repository)
        .suggestions(targets.into_iter().map(|it| it.name))
        .hint(format!(
            "A repository of {} that is not more visible than this one.",
            repo.owner.name
        ));
    let notes = html! {
        p {
            "Everybody who can read the issues there will see this one, with its comments, history and attachments. "
            "Labels and the milestone are matched by name. The present address will lead to the new one."
        }
    };
    let form = page
        .form("transfer")
        .errors(errors)
        .markup(notes)
        .field(field.autocomplete("off").required().autofocus())
        .field(Field::checkbox(
            "create_labels",
            "Create the labels that are missing there",
            input.create_labels,
        ))
        .submit("Transfer issue")
        .cancel(page.path());
    page.sub_page("Transfer the issue", form, errors).await
}
