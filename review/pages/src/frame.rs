//! The frame around the tabs of one pull request.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::response::{IntoResponse, Response};
use domain::statuses::Status;
use domain::{Failure, Repository, Viewer};
use frontend_code_ui::CodePage;
use frontend_core::AppState;
use frontend_core::permission::path_parameters;
use frontend_core::request::encode_path;
use frontend_ui::components::{Alert, Link, copy_button, relative_time, tabs};
use frontend_ui::error::PageError;
use frontend_ui::form::{Errors, Form};
use frontend_ui::format::plural;
use frontend_ui::icons;
use frontend_ui::visitor::Visitor;
use http::request::Parts;
use maud::{Markup, html};
use review_analysis::Analyzer;
use review_merge::Merger;
use review_merge::{NextStep, Overview, Stack};
use review_pulls::{HeadBranch, Pull, Pulls};
use review_reviews::Reviews;
use serde::Deserialize;
use tracker_core::Topic;
use tracker_ui::{Context, Conversation, follow, follow_manually, user_link};

/// A tab of a pull request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Tab {
    Conversation,
    Commits,
    Checks,
    Files,
    Review,
}

/// The pull request that the path parameter `index` names. As an extractor it requires read access.
pub(crate) struct PullPage {
    pub(crate) context: Context,
    pub(crate) merger: Merger,
    pub(crate) analyzer: Option<Analyzer>,
    pub(crate) checks: Option<crate::check_runs::Ci>,
    pub(crate) pull: Pull,
}

#[derive(Deserialize)]
struct PullPath {
    index: String,
}

impl FromRequestParts<Arc<AppState>> for PullPage {
    type Rejection = Response;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, Response> {
        let context = Context::from_request_parts(parts, state).await;
        let context = context.map_err(IntoResponse::into_response)?;
        let path = path_parameters::<PullPath>(parts).await;
        let index = path.map_err(IntoResponse::into_response)?.index;
        let merger = parts.extensions.get::<Merger>().cloned();
        let analyzer = parts.extensions.get().cloned().flatten();
        let checks = parts.extensions.get().cloned().flatten();
        let page = match merger {
            Some(merger) => Self::load(context, merger, analyzer, checks, &index).await,
            None => Err(PageError::not_found()),
        };
        page.map_err(IntoResponse::into_response)
    }
}

impl PullPage {
    async fn load(
        context: Context,
        merger: Merger,
        analyzer: Option<Analyzer>,
        checks: Option<crate::check_runs::Ci>,
        index: &str,
    ) -> Result<Self, PageError> {
        let number = index.parse().map_err(|_| PageError::not_found())?;
        let pulls = &merger.reviews.pulls;
        let pull = pulls.get(&context.visitor.viewer, &context.repo, number);
        let pull = Box::pin(pull)
            .await
            .map_err(|error| match error.failure() {
                Failure::NotFound => PageError::not_found(),
                _ => error.into(),
            })?;
        Ok(Self {
            context,
            merger,
            analyzer,
            checks,
            pull,
        })
    }

    pub(crate) fn visitor(&self) -> &Visitor {
        &self.context.visitor
    }

    pub(crate) fn viewer(&self) -> &Viewer {
        &self.context.visitor.viewer
    }

    pub(crate) fn repo(&self) -> &Repository {
        &self.context.repo
    }

    pub(crate) fn reviews(&self) -> &Reviews {
        &self.merger.reviews
    }

    pub(crate) fn pulls(&self) -> &Pulls {
        &self.merger.reviews.pulls
    }

    /// Returns the pull request's path with a suffix such as `/files`.
    pub(crate) fn url(&self, suffix: &str) -> String {
        self.pull.path(self.repo()) + suffix
    }

    /// Starts a form for one of the actions of `actions.rs`.
    pub(crate) fn form(&self, action: &str) -> Form {
        Form::post(self.visitor(), self.url("/actions")).hidden("action", action)
    }

    /// Opens the base repository, which has all objects of the pull request.
    pub(crate) async fn code(&self) -> Result<CodePage, PageError> {
        CodePage::open(self.visitor().clone(), self.repo().clone()).await
    }

    /// Makes a tab live. The diff is too heavy to load again, so its script updates the threads.
    fn follow(&self, tab: Tab) -> Markup {
        let issue = Topic::issue(&self.pull.issue);
        let statuses = Topic::Statuses(self.repo().key, self.pull.head().to_string());
        match tab {
            Tab::Files => follow_manually(self.visitor(), &[issue]),
            _ => follow(self.visitor(), &[issue, statuses], &[]),
        }
    }

    /// Loads what the header and the tabs show.
    pub(crate) async fn frame(&self) -> Result<Frame, PageError> {
        let (head, statuses) = (self.pull.head(), &self.visitor().state().forge.statuses);
        let (conversation, branch, statuses) = tokio::join!(
            Box::pin(Conversation::load(
                self.context.clone(),
                self.pull.issue.clone()
            )),
            Box::pin(
                self.pulls()
                    .head_branch(self.viewer(), self.repo(), &self.pull)
            ),
            statuses.latest(self.repo().key, &head)
        );
        let overview =
            Overview::load(&self.merger, self.viewer(), self.repo(), &[&self.pull]).await?;
        Ok(Frame {
            step: overview.next_step(&self.pull).await?,
            stack: self.merger.stack(self.repo(), &self.pull).await?,
            conversation: conversation?,
            branch: branch?,
            statuses: statuses?,
        })
    }

    /// Renders a tab's content below the title, the state, the branches and the tabs.
    pub(crate) async fn render(
        &self,
        tab: Tab,
        content: Markup,
        errors: &Errors,
    ) -> Result<Response, PageError> {
        self.frame().await?.render(self, tab, content, errors).await
    }
}

/// The parts that all tabs of a pull request share.
pub(crate) struct Frame {
    pub(crate) conversation: Conversation,
    pub(crate) branch: HeadBranch,
    /// The latest statuses of the head.
    pub(crate) statuses: Vec<Status>,
    pub(crate) step: NextStep,
    pub(crate) stack: Stack,
}

impl Frame {
    pub(crate) async fn render(
        &self,
        page: &PullPage,
        tab: Tab,
        content: Markup,
        errors: &Errors,
    ) -> Result<Response, PageError> {
        let (issue, analysis) = (&page.pull.issue, &page.pull.analysis);
        let [_, last] = page.reviews().own(page.viewer(), &page.pull).await?;
        let is_returning = page.pull.is_open()
            && last.is_some_and(|it| {
                it.author_id != issue.author_id && it.span().head != page.pull.head()
            });
        let comments = issue.comment_count + page.pull.review_comments;
        let links = [
            (
                Tab::Conversation,
                "Conversation",
                "",
                icons::LuMessageSquare,
                comments,
            ),
            (
                Tab::Commits,
                "Commits",
                "/commits",
                icons::LuGitCommitHorizontal,
                analysis.commits as u64,
            ),
            (
                Tab::Checks,
                "Checks",
                "/checks",
                icons::LuListChecks,
                crate::tabs::distinct_checks(&self.statuses).count() as u64,
            ),
            (
                Tab::Files,
                "Files changed",
                if is_returning {
                    "/files?since=review"
                } else {
                    "/files"
                },
                icons::LuFileDiff,
                analysis.changed_files as u64,
            ),
        ];
        let links = links.map(|(own, label, suffix, symbol, count)| {
            Link::new(label, page.url(suffix))
                .icon(symbol)
                .count(count)
                .current(own == tab || (own, tab) == (Tab::Checks, Tab::Review))
        });
        let pending = crate::files::pending_notice(page).await?;
        let header = self.conversation.header(self.summary(page).await?);
        let purged =
            html! { @if page.pull.is_purged() { (Alert::info(review_pulls::PURGED_NOTICE)) } };
        let content = html! { (header) (self.progress(page)) (purged) (tabs("Pull request", links)) (pending) (content) (page.follow(tab)) };
        self.conversation
            .context
            .page(&self.conversation.title(), content, errors)
            .await
    }

    fn progress(&self, page: &PullPage) -> Markup {
        html! { div #pull-progress.row { @if page.pull.is_open() {
            a href=(page.url("#merge")) { (crate::state::badge(&self.step)) }
            strong { (crate::state::turn(&self.step, page.viewer(), &page.pull)) }
            span.faint.grow { (self.step.message) }
            (crate::stack::links(page, &self.stack))
        } } }
    }

    async fn summary(&self, page: &PullPage) -> Result<Markup, PageError> {
        let (pull, analysis) = (&page.pull, &page.pull.analysis);
        let (actor, verb) = match pull.merge {
            Some(merge) => (
                page.context
                    .tracker
                    .accounts([merge.by])
                    .await?
                    .get(merge.by),
                " merged ",
            ),
            None if pull.is_open() => {
                (self.conversation.details.author.clone(), " wants to merge ")
            }
            None => (
                self.conversation.details.author.clone(),
                " proposed to merge ",
            ),
        };
        let base = pull.has_base_branch.then_some(page.repo());
        let head = self
            .branch
            .repository
            .as_ref()
            .filter(|_| self.branch.tip.is_some());
        Ok(html! {
            (user_link(&actor)) (verb) (plural(analysis.commits as u64, "commit", "commits"))
            " into " (branch_link(base, &pull.base_branch, &pull.base_branch))
            " from " (branch_link(head, &pull.head_branch, &self.branch.label))
            " " (copy_button("Copy the branch name", &pull.head_branch))
            @if self.branch.repository.is_none() { " of a deleted or private repository" }
            @if let Some(merge) = pull.merge { " " (relative_time(page.visitor(), merge.time)) }
            span.pull-lines { span.diff-plus { "+" (analysis.additions) } " " span.diff-minus { "−" (analysis.deletions) } }
        })
    }
}

/// Renders a branch, as a link if its repository is given.
pub(crate) fn branch_link(repository: Option<&Repository>, branch: &str, label: &str) -> Markup {
    html! {
        @match repository {
            Some(repository) => a.pull-branch href={ "/" (repository.full_name()) "/src/branch/" (encode_path(branch)) } { (label) },
            None => span.pull-branch { (label) },
        }
    }
}
