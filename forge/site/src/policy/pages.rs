use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Router;
use axum::response::Response;
use frontend_core::AppState;
use frontend_core::permission::{Administer, Org, Owners, Repo};
use frontend_core::routing::{get, post};
use frontend_ui::components::Heading;
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Field, Form};
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::html;

use super::{Level, Restrictions};

type Submission = CsrfForm<BTreeMap<String, String>>;

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route(
            "/org/{org}/settings/policy",
            get(show_organization).merge(post(save_organization)),
        )
        .route(
            "/{owner}/{repo}/settings/policy",
            get(show_repository).merge(post(save_repository)),
        )
}

async fn show_organization(
    _: CurrentUser,
    visitor: Visitor,
    org: Org<Owners>,
) -> Result<Response, PageError> {
    Ok(page(&visitor, Level::Organization(&org.owner))
        .await?
        .in_organization_settings(&visitor, &org))
}

async fn show_repository(
    _: CurrentUser,
    visitor: Visitor,
    repo: Repo<Administer>,
) -> Result<Response, PageError> {
    page(&visitor, Level::Repository(&repo))
        .await?
        .in_repository_settings(&visitor, &repo)
        .await
}

async fn save_organization(
    _: CurrentUser,
    visitor: Visitor,
    org: Org<Owners>,
    form: Submission,
) -> Result<Redirect, PageError> {
    save(&visitor, Level::Organization(&org.owner), form).await
}

async fn save_repository(
    _: CurrentUser,
    visitor: Visitor,
    repo: Repo<Administer>,
    form: Submission,
) -> Result<Redirect, PageError> {
    save(&visitor, Level::Repository(&repo), form).await
}

async fn page(visitor: &Visitor, level: Level<'_>) -> Result<Page<'static>, PageError> {
    let (own, locked) = level.load(&visitor.state().forge).await?;
    let is_organization = matches!(level, Level::Organization(_));
    let flag = |name, label, hint, is_set: bool, is_locked: bool| {
        Field::checkbox(name, label, is_set || is_locked)
            .disabled(is_locked)
            .hint(if is_locked {
                "A policy above locks this."
            } else {
                hint
            })
    };
    let days = Field::input(
        "number",
        "max_token_days",
        "Longest life of an access token, in days",
    )
    .value(own.max_token_days.to_string());
    let hint = match locked.max_token_days {
        0 => "0 adds no limit. Older tokens stop working here at once.".to_owned(),
        days => format!(
            "0 keeps the site's limit of {days} days. Older tokens stop working here at once."
        ),
    };
    let form = Form::post(visitor, visitor.path())
        .edit()
        .field(flag(
            "forbid_private_forks",
            "Forbid forks of private and internal code",
            "Existing forks stay, but cannot be forked again.",
            own.forbid_private_forks,
            locked.forbid_private_forks,
        ))
        .field_if(
            is_organization || locked.forbid_public_repositories,
            flag(
                "forbid_public_repositories",
                "Forbid public repositories",
                "Those that are public stay so.",
                own.forbid_public_repositories,
                locked.forbid_public_repositories,
            ),
        )
        .field_if(
            is_organization || locked.lock_security_settings,
            flag(
                "lock_security_settings",
                "Lock the security settings",
                "Repositories can only tighten them.",
                own.lock_security_settings,
                locked.lock_security_settings,
            ),
        )
        .field_if(is_organization, days.hint(hint))
        .submit("Save");
    let title = "Policy";
    let description = "Restrictions pass from the site to organisations and repositories. Each level can only add more.";
    Ok(Page {
        title,
        content: html! { (Heading::page(title).description(description)) (form) },
    })
}

async fn save(
    visitor: &Visitor,
    level: Level<'_>,
    CsrfForm(form): Submission,
) -> Result<Redirect, PageError> {
    let (forge, back) = (&visitor.state().forge, redirect(visitor.path()));
    let (_, locked) = level.load(forge).await?;
    let flag = |name: &str, is_locked: bool| (!is_locked).then(|| form.contains_key(name));
    let Ok(max_token_days) = form
        .get("max_token_days")
        .map(|it| if it.is_empty() { Ok(0) } else { it.parse() })
        .transpose()
    else {
        return Ok(back.error("The life of a token must be a number of days from 0 to 65535."));
    };
    let changes = Restrictions {
        forbid_public_repositories: flag(
            "forbid_public_repositories",
            locked.forbid_public_repositories,
        ),
        forbid_private_forks: flag("forbid_private_forks", locked.forbid_private_forks),
        lock_security_settings: flag("lock_security_settings", locked.lock_security_settings),
        max_token_days,
    };
    Ok(match level.update(forge, &changes).await {
        Ok(_) => back.success("The policy is saved."),
        Err(error) => back.error(error.message()),
    })
}
