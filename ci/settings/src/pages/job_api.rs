//! The choice of the API that jobs get, on a repository's policy page.

use ci_engine::Result;
use frontend_core::routing::post;
use frontend_ui::components::Heading;
use frontend_ui::form::{CsrfForm, Errors, Field};
use maud::{Markup, html};

use super::{PageContext, PageResult, Routes};
use crate::context::ScopeKind;
use crate::job_api::ActionJobApi;

pub(super) fn routes() -> Routes {
    Routes::new().route("/job-api", post(save))
}

async fn save(page: PageContext, CsrfForm(form): CsrfForm<ActionJobApi>) -> PageResult {
    page.set_job_api(form.api).await?;
    page.done("", "The API for jobs was saved.")
}

/// Renders the section, which only a repository has.
pub(super) async fn section(page: &PageContext) -> Result<Markup> {
    if page.kind != ScopeKind::Repository {
        return Ok(html! {});
    }
    let current = page.job_api().await?.api;
    let choices = [
        ("github", "GitHub's: /api/v3 and GraphQL"),
        ("gitea", "Gitea's: /api/v1"),
    ];
    let field = Field::select("api", "API and event payloads", choices)
        .value(current.as_str())
        .hint("gh and most bots need GitHub's. DEVFLOW_API_URL always names /api/v1.");
    let description = "It decides GITHUB_API_URL and the shape of github.event in new runs.";
    Ok(html! {
        (Heading::section("API for jobs").description(description))
        (page.form("/job-api", &Errors::new()).edit_on(page.path("")).field(field).submit("Save API"))
    })
}
