//! The tree of an organisation's teams.

use axum::response::Response;
use domain::accounts::Owner;
use domain::organizations::{Team, TeamFilter};
use domain::permissions::Audience;
use frontend_core::permission::{Members, Org};
use frontend_ui::components::{Button, EmptyState, Pager, search_form};
use frontend_ui::error::PageError;
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};

use crate::pages::components::team_entry;
use crate::rules::all_teams;

/// `GET /org/{org}/teams`. A page holds whole trees. In search results, a team whose parent does not
/// match is a root.
pub(super) async fn show(
    visitor: Visitor,
    _: CurrentUser,
    org: Org<Members>,
) -> Result<Response, PageError> {
    let (owner, text) = (&org.owner, visitor.query("q").unwrap_or_default());
    let filter = TeamFilter {
        viewer: Some(&visitor.viewer),
        text: text.trim(),
        in_description: true,
        ..TeamFilter::default()
    };
    let teams = all_teams(visitor.state(), owner, filter).await?;
    let is_root = |team: &&Team| {
        !teams
            .iter()
            .any(|other| Some(other.id) == team.settings.parent)
    };
    let roots: Vec<&Team> = teams.iter().filter(is_root).collect();
    let pager = Pager::new(&visitor);
    let skipped = usize::try_from(pager.slice().offset).unwrap_or(usize::MAX);
    let shown: Vec<_> = roots
        .iter()
        .skip(skipped)
        .take(pager.slice().limit as usize)
        .collect();
    let content = html! {
        div.tools {
            (search_form(&visitor, "Find a team"))
            @if org.includes(&visitor.viewer, Audience::Owners) {
                (Button::link("New team", format!("/org/{}/teams/new", owner.name)).icon(icons::LuPlus).primary())
            }
        }
        div.card {
            @if shown.is_empty() {
                (EmptyState::new(icons::LuUsers, "No team matches", "Try other words."))
            } @else {
                ul.list { @for team in shown { (tree(owner, team, &teams)) } }
            }
        }
        (pager.links(roots.len() as u64))
    };
    let title = &format!("Teams of {}", owner.name);
    Page { title, content }.in_owner(&visitor, owner).await
}

fn tree(organization: &Owner, team: &Team, all: &[Team]) -> Markup {
    let children: Vec<_> = all
        .iter()
        .filter(|child| child.settings.parent == Some(team.id))
        .collect();
    html! {
        li {
            (team_entry(organization, team, ""))
            @if !children.is_empty() {
                ul.orgs-tree aria-label={ "Child teams of " (team.settings.name) } {
                    @for child in children { (tree(organization, child, all)) }
                }
            }
        }
    }
}
