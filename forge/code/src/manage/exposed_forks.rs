//! The forks that stay visible when a repository is hidden.

use domain::repositories::Filter;
use domain::{DbError, Page, Repository, Slice};
use frontend_ui::components::Alert;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};

/// The forks that are named. The others are counted.
const NAMED: Slice = Slice {
    limit: 20,
    offset: 0,
};

/// A repository's public and internal forks, at any depth.
pub(super) struct ExposedForks(Page<Repository>);

impl ExposedForks {
    pub(super) async fn load(visitor: &Visitor, repo: &Repository) -> Result<Self, DbError> {
        let filter = Filter {
            exposed_forks_of: Some(repo.key),
            // Internal forks disclose nothing of an internal repository.
            is_private: repo.audience().is_internal().then_some(false),
            ..Filter::default()
        };
        let repositories = &visitor.state().forge.repositories;
        Ok(Self(
            repositories.list(&visitor.viewer, &filter, NAMED).await?,
        ))
    }

    /// Renders a sentence that names them, if there are any.
    pub(super) fn sentence(&self) -> Markup {
        let Page { items, total } = &self.0;
        let more = total.saturating_sub(items.len() as u64);
        html! {
            @if !items.is_empty() {
                "These forks stay visible, with the commits that they already have: "
                @for (index, fork) in items.iter().enumerate() {
                    @if index > 0 { ", " }
                    a href={ "/" (fork.full_name()) } { (fork.full_name()) } " (" (fork.audience().as_str()) ")"
                }
                @if more > 0 { " and " (more) " more" }
                "."
            }
        }
    }

    /// Renders a warning if they are more visible than the repository.
    pub(super) fn warning(&self, repo: &Repository) -> Markup {
        html! {
            @if !repo.is_public() && !self.0.items.is_empty() {
                (Alert::warning(html! { (self.sentence()) " They receive no new commits from this repository." }))
            }
        }
    }
}
