//! The parts of a repository's Access page that show who really has access, and why.

use domain::accounts::Visibility;
use domain::organizations::Team;
use domain::permissions::AccessLevel;
use domain::repositories::{AccessSource, PersonAccess, RepositoryVisibility};
use domain::{Repository, User};
use frontend_ui::components::{Heading, Pager, Tone, account_row, badge};
use frontend_ui::error::PageError;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};

use super::components::{actions, describe_rights};

/// Renders the access that needs no grant on the repository: its visibility and the base permission.
pub(super) async fn general(visitor: &Visitor, repo: &Repository) -> Result<Markup, PageError> {
    let organization = match repo.owner.is_organization {
        true => {
            visitor
                .state()
                .forge
                .organizations
                .get(repo.owner.id)
                .await?
        }
        false => None,
    };
    let readers = match (repo.visibility, repo.owner.visibility) {
        (RepositoryVisibility::Private, _) => "Only the people below can read it.",
        (_, Visibility::Private) if repo.owner.is_organization => {
            "The organisation is private, so besides the people below only its members can read it."
        }
        (_, Visibility::Private) => "Its owner is private, so only the people below can read it.",
        _ if repo.is_public() => "Everyone can read it, also without an account.",
        _ => "Everyone who is signed in can read it, except restricted users.",
    };
    Ok(html! {
        div.card {
            ul.list {
                li { strong { "Visibility: " (repo.visibility.as_str()) "." } " " (readers) }
                @if let Some(organization) = &organization {
                    @let level = organization.base_level.as_str();
                    li {
                        strong { "Base permission: " (level) "." } " "
                        @if organization.base_level == AccessLevel::None {
                            "Being a member of " (repo.owner.name) " gives no role here."
                        } @else {
                            "Every member of " (repo.owner.name) " has at least " (level) " access, whatever their role as a collaborator or in a team."
                        }
                    }
                }
                li { strong { "Site administrators" } " have full access to every repository." }
            }
        }
    })
}

/// Renders a page of the users with a grant. `teams` are those whose names the visitor may know.
pub(super) async fn list(
    visitor: &Visitor,
    repo: &Repository,
    teams: &[Team],
) -> Result<Markup, PageError> {
    let pager = Pager::new(visitor).parameter("people");
    let repositories = &visitor.state().forge.repositories;
    let page = repositories.people(repo, pager.slice()).await?;
    Ok(html! {
        (Heading::section("People with access").description("Each person has the highest role from all sources."))
        div.card {
            ul.list {
                @for person in &page.items {
                    (account_row(&(&person.user).into(), actions(html! {
                        span.faint { (describe_sources(person, teams)) }
                        @if !person.user.is_active { (badge(Tone::Warning, "disabled")) }
                        @if person.is_withheld { (badge(Tone::Warning, "needs two-factor authentication")) }
                        (badge(Tone::Info, describe_rights(person.rights)))
                    })))
                }
            }
        }
        (pager.links(page.total))
    })
}

fn describe_sources(person: &PersonAccess, teams: &[Team]) -> String {
    let sources = person.sources.iter().map(|&(source, rights)| {
        let name = match source {
            AccessSource::Ownership => return "as an owner".to_owned(),
            AccessSource::SiteAdministration => return "as a site administrator".to_owned(),
            AccessSource::BasePermission => "from the base permission".to_owned(),
            AccessSource::Collaboration => "as a collaborator".to_owned(),
            AccessSource::Installation => "as an installed app".to_owned(),
            AccessSource::Visibility => "from the visibility".to_owned(),
            AccessSource::Team(id) => match teams.iter().find(|team| team.id == id) {
                Some(team) => format!("from the team {}", team.settings.name),
                None => "from a team".to_owned(),
            },
        };
        format!("{} {name}", describe_rights(rights))
    });
    Vec::from_iter(sources).join(" · ")
}

/// Returns a sentence with a user's effective role and its sources, for the message after a change.
pub(super) async fn outcome(
    visitor: &Visitor,
    repo: &Repository,
    user: &User,
    teams: &[Team],
) -> Result<String, PageError> {
    let repositories = &visitor.state().forge.repositories;
    let found = repositories.access_of(repo, vec![user.clone()]).await?;
    Ok(match found.first() {
        Some(person) if person.rights.level() > AccessLevel::None => format!(
            "The effective role of {} is {} ({}).",
            user.name,
            describe_rights(person.rights),
            describe_sources(person, teams)
        ),
        Some(person) if person.is_withheld => format!(
            "{} has no access before setting up two-factor authentication.",
            user.name
        ),
        _ => format!("{} has no access.", user.name),
    })
}
