//! The rows of lists of repositories and accounts. They belong into `div.card > ul.list`.

use domain::Repository;
use domain::accounts::Owner;
use domain::repositories::RepositoryVisibility;
use maud::{Markup, Render, html};

use crate::components::{Avatar, Tone, badge, icon, relative_time};
use crate::format::{encode_query, short_number};
use crate::icons;
use crate::visitor::Visitor;

/// Renders a repository's avatar, or else an icon for its kind.
pub fn repository_icon(repository: &Repository) -> Markup {
    match repository {
        _ if repository.avatar.is_some() => Avatar::from(repository).render(),
        _ if repository.audience() == RepositoryVisibility::Private => icon(icons::LuLock),
        _ if repository.fork_of.is_some() => icon(icons::LuGitFork),
        _ => icon(icons::LuBookMarked),
    }
}

/// Renders a repository's visibility, and whether it is a template, a mirror or archived.
pub fn repository_badges(repository: &Repository) -> Markup {
    let tone = match repository.audience() {
        RepositoryVisibility::Internal => Tone::Info,
        _ => Tone::Neutral,
    };
    html! {
        (badge(tone, repository.audience().as_str()))
        @if repository.is_template { (badge(Tone::Info, "template")) }
        @if repository.mirror.is_some() { (badge(Tone::Info, "mirror")) }
        @if repository.archived.is_some() { (badge(Tone::Warning, "archived")) }
    }
}

/// Renders a repository as a list item, with `action` on the right. Pass `""` for none.
pub fn repository_row(
    visitor: &Visitor,
    repository: &Repository,
    topics: &[String],
    action: impl Render,
) -> Markup {
    let name = repository.full_name();
    html! {
        li.entry {
            span.entry-icon { (repository_icon(repository)) }
            div.grow {
                div.row {
                    a.name href={ "/" (name) } { (name) }
                    (repository_badges(repository))
                    @if repository.fork_of.is_some() { (badge(Tone::Neutral, "fork")) }
                }
                @if !repository.description.is_empty() { p { (repository.description) } }
                @if !topics.is_empty() {
                    div.topics {
                        @for topic in topics {
                            a.topic href={ "/explore/repos?q=" (encode_query(topic)) "&topic=1" } { (topic) }
                        }
                    }
                }
                div.meta {
                    @if repository.star_count > 0 {
                        span {
                            (icon(icons::LuStar)) (short_number(repository.star_count))
                            span.visually-hidden { " stars" }
                        }
                    }
                    span { "Updated " (relative_time(visitor, repository.pushed.unwrap_or(repository.updated))) }
                }
            }
            (action)
        }
    }
}

/// Renders a user or an organisation as a list item, with `action` on the right. Pass `""` for none.
pub fn account_row(account: &Owner, action: impl Render) -> Markup {
    html! {
        li.entry.account {
            (Avatar::from(account).medium())
            div.grow {
                div.row {
                    a.name href={ "/" (account.name) } { (account.name) }
                    @if !account.full_name.is_empty() { span.faint { (account.full_name) } }
                    @if account.is_service_account { (badge(Tone::Neutral, "service account")) }
                }
                @if !account.description.is_empty() { p { (account.description) } }
            }
            (action)
        }
    }
}
