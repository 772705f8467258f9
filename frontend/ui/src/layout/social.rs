//! The frames' buttons for watching, starring, forking and following. `frontend-home` has their routes.

use domain::accounts::Owner;
use domain::social::Mark;
use domain::{Action, Repository, Unit};
use maud::{Markup, Render, html};

use crate::components::{Button, icon};
use crate::error::PageError;
use crate::form::Form;
use crate::format::{number, plural, short_number};
use crate::icons;
use crate::visitor::Visitor;

pub(super) async fn repository_actions(
    visitor: &Visitor,
    repository: &Repository,
) -> Result<Markup, PageError> {
    let (state, key) = (visitor.state(), repository.key);
    let marks = match visitor.user() {
        Some(user) => state.forge.social().marks(user.id, key).await?,
        None => Vec::new(),
    };
    let forks = state
        .forge
        .repositories
        .count_forks(&visitor.viewer, &[key])
        .await?;
    let forks = forks.get(&key).copied().unwrap_or(0);
    let social = state.forge.social();
    let (stars, watchers) = social.count_marks(&visitor.viewer, repository).await?;
    let path = format!("/{}", repository.full_name());
    let toggle = |mark: Mark, symbol, labels: [&str; 2]| {
        let is_set = marks.iter().any(|(found, _)| *found == mark);
        let label = labels[usize::from(is_set)];
        if visitor.user().is_none() {
            return Button::link(label, visitor.sign_in_path())
                .icon(symbol)
                .small()
                .render();
        }
        let button = Button::submit(label).icon(symbol).small();
        let action = format!("{path}/action/{}", label.to_ascii_lowercase());
        Form::post(visitor, action).inline(if is_set {
            button.class("marked")
        } else {
            button
        })
    };
    let count = |count: u64, one: &str, page: &str| {
        let link = Button::link(short_number(count), format!("{path}/{page}"));
        link.small().aria_label(plural(count, one, page))
    };
    let may_fork = repository.allows(&visitor.viewer, Action::Read, Unit::Code);
    Ok(html! {
        div.row {
            div.button-group {
                (toggle(Mark::Watch, icons::LuEye, ["Watch", "Unwatch"]))
                (count(watchers, "watcher", "watchers"))
            }
            div.button-group {
                (toggle(Mark::Star, icons::LuStar, ["Star", "Unstar"]))
                (count(stars, "star", "stars"))
            }
            // The module that creates repositories has the pages for forks.
            @if may_fork && visitor.has_link("/repo/create") {
                div.button-group {
                    (Button::link("Fork", format!("{path}/fork")).icon(icons::LuGitFork).small())
                    (count(forks, "fork", "forks"))
                }
            }
        }
    })
}

pub(super) async fn profile_actions(visitor: &Visitor, owner: &Owner) -> Result<Markup, PageError> {
    let path = format!("/{}", owner.name);
    let button = match visitor.user() {
        None => Button::link("Follow", visitor.sign_in_path()).render(),
        Some(user) if user.id == owner.id => html! {
            @if visitor.has_link("/user/settings") { (Button::link("Edit profile", "/user/settings")) }
        },
        Some(user) => {
            let social = visitor.state().forge.social();
            let follows = social.is_following(user.id, owner.id).await?;
            let button = Button::submit(if follows { "Unfollow" } else { "Follow" });
            Form::post(visitor, &path)
                .hidden("follow", !follows)
                .inline(button)
        }
    };
    let (social, mut counts) = (visitor.state().forge.social(), owner.social);
    social
        .restrict_counts(&visitor.viewer, vec![(owner.id, &mut counts)])
        .await?;
    Ok(html! {
        (button)
        div.follow-counts {
            (icon(icons::LuUsers))
            a href={ (path) "?tab=followers" } {
                strong { (number(counts.followers)) } @if counts.followers == 1 { " follower" } @else { " followers" }
            }
            @if !owner.is_organization {
                "·" a href={ (path) "?tab=following" } { strong { (number(counts.following)) } " following" }
            }
        }
    })
}
