use axum::response::Response;
use domain::permissions::authorize_unit;
use domain::{Access, Action, Repository};
use frontend_core::{NavigationArea, NavigationContext};
use maud::{Markup, html};

use crate::components::{Alert, Link, repository_badges, repository_icon, tabs};
use crate::error::PageError;
use crate::layout::{Page, document, help, settings, social};
use crate::navigation::add_settings_tab;
use crate::visitor::Visitor;

impl Page<'_> {
    /// Renders the page below a repository's name and tabs.
    #[boxed::future]
    pub async fn in_repository(
        self,
        visitor: &Visitor,
        repository: &Repository,
    ) -> Result<Response, PageError> {
        let banner = banner(visitor, repository, false).await?;
        let content = html! {
            @if repository.owner.is_disabled() {
                (Alert::warning(html! {
                    "The owner’s account is disabled, so only site administrators see this repository. "
                    a href={ "/" (repository.full_name()) "/settings/transfer" } { "Transfer it" } " to make it available again."
                }))
            }
            @if repository.archived.is_some() { (Alert::warning("This repository is archived and read-only.")) }
            (self.content)
            (help::links(visitor))
        };
        let name = repository.full_name();
        let (title, scope) = (self.title, Some(name.as_str()));
        Ok(document::render(visitor, title, scope, &banner, &content))
    }

    /// Renders the page in a repository's frame, beside the menu of its settings.
    #[boxed::future]
    pub async fn in_repository_settings(
        self,
        visitor: &Visitor,
        repository: &Repository,
    ) -> Result<Response, PageError> {
        let banner = banner(visitor, repository, true).await?;
        let menu = settings_menu(visitor, repository);
        let content = settings::beside_menu(visitor, &html! {}, menu, &self.content);
        let name = repository.full_name();
        let (title, scope) = (self.title, Some(name.as_str()));
        Ok(document::render(visitor, title, scope, &banner, &content))
    }
}

fn links(visitor: &Visitor, repository: &Repository, area: NavigationArea) -> Vec<Link> {
    let context = NavigationContext {
        repository: Some(repository),
        ..NavigationContext::new(&visitor.viewer)
    };
    visitor.links(area, &context)
}

pub(crate) fn settings_menu(visitor: &Visitor, repository: &Repository) -> Vec<Link> {
    let may =
        |action| authorize_unit(&visitor.viewer, action, None, Some(repository)) == Access::Granted;
    if !may(Action::Maintain) {
        return Vec::new();
    }
    let mut menu = links(visitor, repository, NavigationArea::RepositorySettings);
    if !may(Action::Administer) {
        menu.retain(|it| it.href.ends_with("/settings") || it.href.ends_with("/settings/pulls"));
    }
    menu
}

async fn banner(
    visitor: &Visitor,
    repository: &Repository,
    is_settings: bool,
) -> Result<Markup, PageError> {
    let repositories = &visitor.state().forge.repositories;
    let origin = repositories.visible(&visitor.viewer, repository.fork_of.as_slice());
    let origin = origin.await?.pop().map(|origin| origin.full_name());
    let mut sections = links(visitor, repository, NavigationArea::Repository);
    add_settings_tab(
        &mut sections,
        &settings_menu(visitor, repository),
        is_settings,
    );
    let actions = social::repository_actions(visitor, repository).await?;
    let owner = &repository.owner.name;
    Ok(html! {
        div.repository-banner.container {
            div.row {
                div.grow {
                    div.repository-name {
                        (repository_icon(repository))
                        a href={ "/" (owner) } { (owner) }
                        span.faint { "/" }
                        a href={ "/" (owner) "/" (repository.name) } { strong { (repository.name) } }
                        (repository_badges(repository))
                    }
                    @if let Some(origin) = origin {
                        p.faint.small { "Forked from " a href={ "/" (origin) } { (origin) } }
                    }
                    @if repository.mirror.is_some() {
                        p.faint.small { "Mirror of " (repository.original_url) }
                    }
                }
                (actions)
            }
            (tabs("Repository", sections))
        }
    })
}
