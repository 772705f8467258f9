//! `GET /`: the dashboard, or a welcome for visitors who are signed out.

use axum::Extension;
use axum::response::Response;
use domain::organizations::{InvitationFilter, OrganizationFilter};
use domain::repositories::{Filter, Sort};
use domain::social::Feed;
use domain::{Repository, Slice, User};
use frontend_ui::components::{
    Alert, Avatar, Button, EmptyState, Heading, code_block, icon, repository_icon,
    two_factor_notice,
};
use frontend_ui::error::PageError;
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};

use crate::limits::SIDEBAR_ROWS;
use crate::pages::{explore, feed, lists};
use crate::work::OpenWork;

const NEW_REPOSITORY: &str = "/repo/create";
const NEW_ORGANIZATION: &str = "/org/create";

pub(super) async fn show(
    visitor: Visitor,
    work: Option<Extension<OpenWork>>,
) -> Result<Response, PageError> {
    let (title, content) = match visitor.user() {
        Some(user) => {
            let notice = withheld_access(&visitor, user).await?;
            let invitation = invitation_notice(&visitor, user).await?;
            let work = match work {
                Some(Extension(render)) => render(visitor.clone()).await,
                None => Ok(html! {}),
            };
            // The rest must work even if this list fails.
            let failure = "Your pull requests and issues cannot be listed right now.";
            let work = work.unwrap_or_else(|_| html! { (Alert::warning(failure)) });
            let dashboard = Box::pin(dashboard(&visitor, user, work)).await?;
            ("Dashboard", html! { (notice) (invitation) (dashboard) })
        }
        None => ("Welcome", welcome(&visitor).await?),
    };
    Ok(Page { title, content }.render(&visitor))
}

/// Renders a link to the form for a new repository, if the visitor is offered that.
pub(super) fn new_repository_button(visitor: &Visitor) -> Markup {
    html! {
        @if visitor.user().is_some() && visitor.has_link(NEW_REPOSITORY) {
            (Button::link("New repository", NEW_REPOSITORY).icon(icons::LuPlus).primary())
        }
    }
}

/// Explains why the repositories of some organisations are missing.
async fn withheld_access(visitor: &Visitor, user: &User) -> Result<Markup, PageError> {
    let two_factor = &visitor.state().forge.two_factor;
    let names = two_factor.required_by(user).await?;
    let is_withheld = !names.is_empty() && !two_factor.is_enabled(user.id).await?;
    Ok(html! { @if is_withheld { (two_factor_notice(&names.join(", "))) } })
}

/// Renders a notice of the user's newest pending invitation to an organisation.
async fn invitation_notice(visitor: &Visitor, user: &User) -> Result<Markup, PageError> {
    let organizations = &visitor.state().forge.organizations;
    let newest = organizations
        .invitation(InvitationFilter::of_invitee(user.id))
        .await?;
    Ok(html! {
        @if let Some(it) = newest {
            (Alert::info(html! {
                (it.inviter) " invited you to join " (it.organization) ". "
                a href="/user/settings/organization" { "View your invitations" }
            }))
        }
    })
}

fn recently_updated<'a>() -> Filter<'a> {
    Filter {
        sort: Sort::Pushed,
        descending: true,
        ..Filter::default()
    }
}

async fn welcome(visitor: &Visitor) -> Result<Markup, PageError> {
    let empty = EmptyState::new(
        icons::LuLock,
        "No public repositories",
        "Sign in to see those of your team.",
    );
    Ok(html! {
        div.home-hero {
            h1 { "Your team’s code, " span { "on your own servers" } }
            p.lead { "Git repositories, pull requests, issues, CI and packages in one place." }
            div.row {
                (Button::link("Sign in", "/login").primary())
                (Button::link("Explore repositories", explore::REPOSITORIES).icon(icons::LuCompass))
            }
        }
        div.home-explore {
            (Heading::section("Recently updated"))
            (lists::all_repositories(visitor, &recently_updated(), empty).await?)
        }
    })
}

async fn dashboard(visitor: &Visitor, user: &User, work: Markup) -> Result<Markup, PageError> {
    let (forge, viewer) = (&visitor.state().forge, &visitor.viewer);
    let slice = Slice {
        limit: SIDEBAR_ROWS,
        offset: 0,
    };
    let granted = Filter {
        granted_to: Some(user.id),
        ..recently_updated()
    };
    let memberships = OrganizationFilter {
        member: Some(user.id),
        ..OrganizationFilter::default()
    };
    let repositories = forge.repositories.list(viewer, &granted, slice).await?;
    let organizations = forge
        .organizations
        .list(viewer, &memberships, slice)
        .await?;
    let advice = "Pushes, tags and releases appear here for your repositories, \
                  those that you watch and the people that you follow.";
    let empty = EmptyState::new(icons::LuActivity, "No activity yet", advice)
        .action(Button::link("Explore repositories", explore::REPOSITORIES));
    let activity = feed::render(visitor, Feed::Dashboard(user.id), empty).await?;
    let create = |label: &str, path: &str| {
        html! {
            @if visitor.has_link(path) { (Button::link("New", path).icon(icons::LuPlus).small().aria_label(label).class("end")) }
        }
    };
    Ok(html! {
        div.columns.home-dashboard {
            div {
                (Heading::page("Dashboard"))
                @if repositories.total == 0 { (first_steps(visitor, user)) }
                @if !work.0.is_empty() { div.home-work { (work) } (Heading::section("Activity")) }
                (activity)
            }
            aside aria-label="Yours" {
                section.card {
                    header { h2 { "Repositories" } (create("New repository", NEW_REPOSITORY)) }
                    (repository_links(&repositories.items))
                    @if repositories.total > SIDEBAR_ROWS.into() {
                        footer { a href={ (explore::REPOSITORIES) "?mine=1" } { "Show all " (repositories.total) } }
                    }
                }
                section.card {
                    header { h2 { "Organisations" } (create("New organisation", NEW_ORGANIZATION)) }
                    div.home-links {
                        @for owner in organizations.items.iter().map(|organization| &organization.owner) {
                            a href={ "/" (owner.name) } { (Avatar::from(owner)) span.truncate { (owner.name) } }
                        }
                        @if organizations.total == 0 { p.faint { "You belong to no organisation yet." } }
                    }
                    @if organizations.total > SIDEBAR_ROWS.into() {
                        footer { a href="/user/settings/organization" { "Show all " (organizations.total) } }
                    }
                }
            }
        }
    })
}

fn repository_links(repositories: &[Repository]) -> Markup {
    html! {
        div.home-links {
            @for repository in repositories {
                @let name = repository.full_name();
                a href={ "/" (name) } { (repository_icon(repository)) span.truncate { (name) } }
            }
            @if repositories.is_empty() { p.faint { "You have no repository yet." } }
        }
    }
}

fn first_steps(visitor: &Visitor, user: &User) -> Markup {
    let steps = [
        (
            NEW_REPOSITORY,
            icons::LuBookMarked,
            "Create a repository",
            "Start empty, or with a README and a licence.",
        ),
        (
            NEW_ORGANIZATION,
            icons::LuBuilding2,
            "Create an organisation",
            "Share repositories with your team.",
        ),
        (
            "/user/settings/keys",
            icons::LuKeyRound,
            "Add an SSH key",
            "Clone and push without a password.",
        ),
        (
            "/-/admin/users",
            icons::LuUserPlus,
            "Add your teammates",
            "Create accounts for the people you work with.",
        ),
    ];
    let url = format!("{}/{}/my-project.git", visitor.base().as_str(), user.name);
    html! {
        section.card {
            header { h2 { "First steps" } }
            div.home-steps {
                @for (path, symbol, title, text) in steps {
                    @if visitor.has_link(path) {
                        a href=(path) { span.symbol { (icon(symbol)) } span { strong { (title) } span.faint { (text) } } }
                    }
                }
            }
            div.inside {
                p { "Or push a project that you have. The first push creates the repository." }
                (code_block(&format!("git remote add origin {url}\ngit push -u origin HEAD")))
            }
        }
    }
}
