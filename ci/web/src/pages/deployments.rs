//! The deployments of a repository.

use ci_deployments::{Deployment, DeploymentStatus, Deployments, Filter, State};
use domain::Repository;
use frontend_core::permission::{Read, Repo};
use frontend_ui::components::{Button, EmptyState, Heading, Pager, Tone, badge, relative_time};
use frontend_ui::format::encode_query;
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};

use super::Reply;
use crate::context::Caller;

/// `GET /{owner}/{repo}/deployments?environment=`
pub(super) async fn show(visitor: Visitor, caller: Caller, repo: Repo<Read>) -> Reply {
    let (deployments, pager) = (
        Deployments::new(&caller.engine),
        Pager::new(&visitor).rows(20),
    );
    let environment = visitor.query("environment");
    let title = &environment
        .as_ref()
        .map_or("Deployments".to_owned(), |name| {
            format!("Deployments to {name}")
        });
    let mut heading = Heading::page(title);
    if environment.is_some() {
        heading = heading.action(Button::link("All environments", visitor.path()));
    }
    let page = deployments
        .list(
            &visitor.viewer,
            &repo,
            Filter {
                environment,
                ..Filter::default()
            },
            pager.slice(),
        )
        .await?;
    let statuses = deployments.latest_statuses(&page.items).await?;
    let latest = |of: &Deployment| statuses.iter().find(|it| it.deployment_id == of.id);
    let content = html! {
        (heading)
        @if page.items.is_empty() {
            (EmptyState::new(icons::LuRocket, "No deployments", "A job with an environment records one, and so can other tools."))
        } @else {
            div.card { ul.list { @for deployment in &page.items { (row(&visitor, &repo, deployment, latest(deployment))) } } }
        }
        (pager.links(page.total))
    };
    let visitor = visitor.under_tab(format!("/{}/actions", repo.full_name()));
    Page { title, content }.in_repository(&visitor, &repo).await
}

fn row(
    visitor: &Visitor,
    repository: &Repository,
    deployment: &Deployment,
    status: Option<&DeploymentStatus>,
) -> Markup {
    let (tone, label) = match deployment.state {
        None | Some(State::Pending | State::Queued) => (Tone::Warning, "Waiting"),
        Some(State::InProgress) => (Tone::Info, "In progress"),
        Some(State::Success) => (Tone::Success, "Active"),
        Some(State::Failure | State::Error) => (Tone::Danger, "Failed"),
        Some(State::Inactive) => (Tone::Neutral, "Inactive"),
    };
    let links = status
        .into_iter()
        .flat_map(|it| [("Log", &it.log_url), ("Open", &it.environment_url)]);
    let links = links.filter(|(_, url)| url.starts_with("https://") || url.starts_with("http://"));
    let name = repository.full_name();
    html! {
        li.row {
            div.grow {
                a href={ "/" (name) "/deployments?environment=" (encode_query(&deployment.environment)) } { strong { (deployment.environment) } }
                " " (badge(tone, label))
                div.meta {
                    a.mono href={ "/" (name) "/commit/" (deployment.sha) } { (format!("{:.7}", deployment.sha)) }
                    span { (deployment.ref_name) }
                    span { (relative_time(visitor, deployment.created)) }
                    span { (status.map(|it| &it.description).filter(|it| !it.is_empty()).unwrap_or(&deployment.description)) }
                }
            }
            @for (label, url) in links { a.button.small href=(url) rel="nofollow noreferrer" { (label) } }
        }
    }
}
