//! The links to issues and pull requests on the pages of code, releases and wikis.

use std::collections::HashMap;
use std::fmt::Display;

use async_trait::async_trait;
use domain::{Action, Repository, Unit};
use frontend_ui::components::{Button, icon};
use frontend_ui::visitor::Visitor;
use frontend_ui::{CrossLinks, LinkSource, MergedPull, icons};
use git_id::ObjectId;
use maud::{Markup, html};
use review_pulls::Pulls;
use tracker_ui::state_icon;

use crate::branch_picker::own_forks;
use crate::new::new_path;

/// The most branches for which a pull request is offered at once.
const MAX_OFFERS: usize = 3;

/// The most pull requests that the page of a commit names.
const MAX_PULLS_OF_COMMIT: usize = 5;

/// Returns the links that other modules add to their pages.
pub fn cross_links(pulls: &Pulls) -> CrossLinks {
    CrossLinks::new(Source(pulls.clone()))
}

#[derive(Debug)]
struct Source(Pulls);

/// Logs a failure, because the page is useful without its links.
fn optional<T>(result: Result<T, impl Display>) -> Option<T> {
    result
        .inspect_err(|error| tracing::warn!(%error, "showing a page without its cross links"))
        .ok()
}

#[async_trait]
impl LinkSource for Source {
    async fn link_references(
        &self,
        visitor: &Visitor,
        repository: &Repository,
        texts: Vec<Markup>,
    ) -> Vec<Markup> {
        let tracker = self.0.tracker.with_base(visitor.base());
        let linked = tracker
            .link_references(&visitor.viewer, repository, texts.clone())
            .await;
        optional(linked).unwrap_or(texts)
    }

    async fn keep_uploads(
        &self,
        text: frontend_core::SavedText<'_>,
    ) -> Result<Vec<platform_db::Statement>, domain::DbError> {
        self.0.tracker.keep_uploads(text).await
    }

    async fn pulls_of_commit(
        &self,
        visitor: &Visitor,
        repository: &Repository,
        commit: ObjectId,
    ) -> Vec<Markup> {
        let viewer = &visitor.viewer;
        let mut pulls = self.0.ending_at_commit(viewer, repository, commit).await;
        // Searching histories costs too much for crawlers, which visit every commit.
        if visitor.user().is_some() && pulls.as_ref().is_ok_and(Vec::is_empty) {
            pulls = self.0.with_commit(viewer, repository, commit).await;
        }
        let pulls = optional(pulls)
            .into_iter()
            .flatten()
            .take(MAX_PULLS_OF_COMMIT);
        Vec::from_iter(pulls.map(|pull| html! {
            a.linked-pull href=(pull.path(repository)) { (state_icon(&pull.issue)) (pull.issue.title) " #" (pull.number()) }
        }))
    }

    async fn pulls_of_branches(
        &self,
        visitor: &Visitor,
        repository: &Repository,
        branches: &[(String, ObjectId)],
    ) -> HashMap<String, Markup> {
        let pulls = self
            .0
            .of_branches(&visitor.viewer, repository, branches)
            .await;
        let mut links = HashMap::new();
        for (branch, (base, pull)) in optional(pulls).unwrap_or_default() {
            let link = html! {
                a.button.small.linked-pull href=(pull.path(&base)) title=(pull.issue.title) {
                    (state_icon(&pull.issue)) @if base.key != repository.key { (base.full_name()) } "#" (pull.number())
                }
            };
            links.insert(branch, link);
        }
        links
    }

    async fn merged_pulls(
        &self,
        viewer: &domain::Viewer,
        repository: &Repository,
        commits: &[ObjectId],
    ) -> Vec<MergedPull> {
        if !repository.allows(viewer, Action::Read, Unit::Pulls) {
            return Vec::new();
        }
        let pulls = optional(self.0.ending_at(repository, commits).await).unwrap_or_default();
        let authors = Vec::from_iter(pulls.iter().map(|it| it.issue.author_id));
        let authors = optional(self.0.tracker.accounts(authors).await);
        Vec::from_iter(pulls.iter().filter_map(|pull| {
            Some(MergedPull {
                number: pull.number(),
                title: pull.issue.title.clone(),
                author: authors.as_ref()?.get(pull.issue.author_id).name,
                range: [
                    pull.analysis.base,
                    pull.merge
                        .as_ref()
                        .map(|it| it.commit)
                        .filter(|it| commits.contains(it))?,
                ],
                commits: pull.analysis.commits,
            })
        }))
    }

    async fn renamed_branch(&self, repository: &Repository, text: &str) -> Option<String> {
        optional(self.0.renamed_branch(repository, text).await)?
    }

    fn rename_link(&self, repository: &Repository, branch: &str) -> Markup {
        let path = crate::rename::path(repository, branch);
        html! { (Button::link(format!("Rename {branch}"), path).icon_only(icons::LuPencil).small()) }
    }

    async fn push_offers(&self, visitor: &Visitor, repository: &Repository) -> Markup {
        let viewer = &visitor.viewer;
        if repository.archived.is_some() || !repository.allows(viewer, Action::Read, Unit::Pulls) {
            return html! {};
        }
        let own = self.0.unproposed_branches(viewer, repository).await;
        let mut heads = optional(own).unwrap_or_default();
        for fork in own_forks(visitor, repository).await.unwrap_or_default() {
            let names =
                optional(self.0.unproposed_branches(viewer, &fork).await).unwrap_or_default();
            heads.extend(
                names
                    .iter()
                    .map(|name| format!("{}:{name}", fork.full_name())),
            );
        }
        html! {
            @for head in heads.iter().take(MAX_OFFERS) {
                div.row.branch-notice {
                    span.grow.wrap { (icon(icons::LuGitBranch)) " You recently pushed " strong { (head) } "." }
                    (Button::link("Compare & pull request", new_path(repository, "", head)).primary().small())
                }
            }
        }
    }
}
