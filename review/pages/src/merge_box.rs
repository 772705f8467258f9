//! The box below the timeline: what a merge needs, and what can be done next.

use domain::repositories::MergeOption;
use domain::statuses::StatusState;
use domain::{Action, Unit};
use frontend_content::short_id;
use frontend_ui::components::{Alert, Button, Menu, Tone, code_block, icon};
use frontend_ui::error::PageError;
use frontend_ui::form::{Errors, Field};
use frontend_ui::format::plural;
use frontend_ui::{Icon, icons};
use maud::{Markup, Render, html};
use review_merge::{PendingMerge, Requirement, RequirementKind, Requirements};
use review_reviews::ReviewSummary;
use tracker_core::Verdict;
use tracker_ui::user_link;

use crate::frame::{Frame, PullPage, branch_link};
use crate::merge_form::{self, MergeForm};
use crate::queue;
use crate::tabs::Checks;

/// Renders one part of the box.
fn row(
    tone: Tone,
    symbol: Icon,
    title: impl Render,
    text: impl Render,
    action: impl Render,
) -> Markup {
    html! {
        div.inside.merge-row {
            span class={ "merge-symbol " (tone.class()) } { (icon(symbol)) }
            div.grow { h2 { (title) } div.faint { (text) } }
            (action)
        }
    }
}

/// The merge box of one pull request.
pub(crate) struct MergeBox<'a> {
    page: &'a PullPage,
    frame: &'a Frame,
    reviews: &'a ReviewSummary,
}

impl<'a> MergeBox<'a> {
    pub(crate) async fn render(
        page: &'a PullPage,
        frame: &'a Frame,
        reviews: &'a ReviewSummary,
        refused: Option<&MergeForm>,
        errors: &Errors,
    ) -> Result<Markup, PageError> {
        let merge_box = Self {
            page,
            frame,
            reviews,
        };
        let (is_ready, content) = match page.pull.is_open() {
            true => merge_box.open(refused, errors).await?,
            false => (false, merge_box.closed()),
        };
        Ok(html! {
            div #merge {
                @if let Some(message) = errors.get("") { (Alert::error(html! { span.sentence { (message) } })) }
                section.card.merge-box.ready[is_ready] aria-label="Merging" { (content) }
            }
        })
    }

    fn button(&self, action: &str, label: &str) -> Markup {
        self.page.form(action).inline(Button::submit(label))
    }

    fn closed(&self) -> Markup {
        let (page, branch) = (self.page, &self.frame.branch);
        let (repo, pull) = (page.repo(), &page.pull);
        let may_revert = pull.merge.is_some()
            && !pull.is_purged()
            && repo.allows(page.viewer(), Action::Write, Unit::Code);
        let head = branch_link(None, "", &branch.label);
        let text = html! {
            @if let Some(merge) = pull.merge {
                "The commit " a.commit-id href={ "/" (repo.full_name()) "/commit/" (merge.commit) } { (short_id(&merge.commit)) }
                " brought it into " (branch_link(None, "", &pull.base_branch)) ". "
                @if branch.may_delete { "The branch " (head) " can be deleted." }
            } @else { "Its commits were not merged. " }
            @if branch.may_restore { "The branch " (head) " was deleted." }
        };
        let actions = html! {
            @if may_revert { (self.button("revert", "Revert")) }
            @if branch.may_delete { (self.button("delete_branch", "Delete branch")) }
            @if branch.may_restore { (self.button("restore_branch", "Restore branch")) }
        };
        match pull.merge {
            Some(_) => row(
                Tone::Info,
                icons::LuGitMerge,
                "This pull request was merged",
                text,
                actions,
            ),
            None => row(
                Tone::Neutral,
                icons::LuGitPullRequestClosed,
                "This pull request is closed",
                text,
                actions,
            ),
        }
    }

    async fn open(
        &self,
        refused: Option<&MergeForm>,
        errors: &Errors,
    ) -> Result<(bool, Markup), PageError> {
        let page = self.page;
        let (merger, repo, pull) = (&page.merger, page.repo(), &page.pull);
        let (requirements, pending, checks, objections) = tokio::join!(
            Box::pin(merger.requirements(page.viewer(), repo, pull)),
            Box::pin(merger.pending(repo, pull)),
            Checks::load(page, &self.frame.statuses),
            Box::pin(self.requested_changes())
        );
        let (requirements, checks, objections) = (requirements?, checks?, objections?);
        let may_merge = requirements.may_merge();
        let action = match pending? {
            Some(pending) => self.pending(&pending, may_merge).await?,
            None if may_merge => {
                let own = Box::pin(merge_form::render(
                    page,
                    self.frame,
                    &requirements,
                    refused,
                    errors,
                ))
                .await?;
                html! { (Box::pin(crate::stack::merge_form(page, &self.frame.stack)).await?) (own) }
            }
            None => html! {},
        };
        let may_resume = page.pulls().may_resume(page.viewer(), repo, pull).await;
        let content = html! {
            (self.stopped(may_resume))
            (self.requirements(&requirements))
            (objections)
            (crate::stack::remedy(page, may_merge))
            @if let Some(state) = checks.state() {
                details.merge-checks open[state != StatusState::Success] {
                    summary { (checks.title()) }
                    div tabindex="0" role="group" aria-label="Checks" { (checks.list()) }
                }
            }
            (self.conflicts())
            @if offers_update(self.page.repo(), &requirements) { (self.behind()) }
            (Box::pin(crate::stack::rows(page, &self.frame.stack)).await?)
            (action)
            (self.footer(may_merge))
        };
        Ok((self.frame.step.state == review_merge::Stage::Ready, content))
    }

    /// Names the reviewers who request changes, whether or not a rule enforces that.
    async fn requested_changes(&self) -> Result<Markup, PageError> {
        let verdicts = self.reviews.verdicts.iter();
        let objections = verdicts.filter(|it| it.verdict == Verdict::ChangesRequested);
        let reviewers = Vec::from_iter(objections.map(|it| it.reviewer));
        if reviewers.is_empty() {
            return Ok(html! {});
        }
        let tracker = &self.frame.conversation.context.tracker;
        let accounts = tracker.accounts(reviewers.clone()).await?;
        let text = html! {
            @for (index, id) in reviewers.iter().enumerate() { @if index > 0 { ", " } (user_link(&accounts.get(*id))) }
            " asked for changes before this is merged."
        };
        Ok(row(
            Tone::Warning,
            icons::LuFileDiff,
            "Changes were requested",
            text,
            "",
        ))
    }

    fn stopped(&self, may_resume: bool) -> Markup {
        let Some(reason) = &self.page.pull.stop_reason else {
            return html! {};
        };
        let text = html! {
            (reason) " A merge takes only the commits shown."
            @if may_resume { " If you resume, everyone who can read this repository can read the branch and all later pushes to it." }
        };
        let action = html! { @if may_resume { (self.button("resume", "Share and resume")) } };
        row(
            Tone::Warning,
            icons::LuLock,
            "This pull request no longer follows its branch",
            text,
            action,
        )
    }

    fn requirements(&self, requirements: &Requirements) -> Markup {
        let is_about_viewer = |item: &&Requirement| item.kind == RequirementKind::Permission;
        let step = &self.frame.step;
        let ((tone, symbol), title) = (crate::state::look(step), step.state.label());
        let mut items: Vec<_> = requirements.items.iter().collect();
        items.retain(|item| {
            !item.is_met
                || !matches!(
                    item.kind,
                    RequirementKind::Open
                        | RequirementKind::Draft
                        | RequirementKind::Dependencies
                        | RequirementKind::Permission
                )
        });
        items.sort_by_key(|item| (is_about_viewer(item), item.is_met));
        let list = html! {
            @if items.iter().all(|it| it.message != step.message) { (step.message) }
            ul.merge-requirements {
                @for item in items {
                    @let (tone, symbol, label) = match item.kind {
                        RequirementKind::Queue | RequirementKind::Permission => (Tone::Neutral, icons::LuInfo, "Note"),
                        _ if item.is_met => (Tone::Success, icons::LuCheck, "Met"),
                        _ => (Tone::Danger, icons::LuX, "Not met"),
                    };
                    li {
                        span class={ "status-mark " (tone.class()) } role="img" aria-label=(label) { (icon(symbol)) }
                        span {
                            (item.message)
                            @if item.kind == RequirementKind::Queue { " " a href=(queue::path(self.page.repo(), &self.page.pull.base_branch)) { "View the queue" } }
                        }
                    }
                }
            }
        };
        let may_publish = self.page.pull.issue.is_draft && self.frame.conversation.permissions.edit;
        row(
            tone,
            symbol,
            title,
            list,
            html! { @if may_publish { (self.button("ready", "Ready for review")) } },
        )
    }

    fn conflicts(&self) -> Markup {
        let analysis = &self.page.pull.analysis;
        let may_resolve = self.page.pull.restack.is_none()
            && analysis.has_text_conflicts_only()
            && self.frame.branch.writer.is_some()
            && self.frame.branch.tip.is_some();
        let action = html! { @if may_resolve { (Button::link("Resolve conflicts", self.page.url("/conflicts"))) } };
        let hidden = analysis
            .conflict_count
            .saturating_sub(analysis.conflicts.len());
        let text = html! {
            ul.merge-requirements {
                @for conflict in &analysis.conflicts { li { span { code { (conflict.path) } " " (conflict.reason) } } }
                @if hidden > 0 { li { "and " (hidden) " more" } }
            }
            @if !may_resolve { "Resolve them on the command line, as shown below." }
        };
        let title = plural(
            analysis.conflict_count as u64,
            "file has conflicts",
            "files have conflicts",
        );
        html! { @if analysis.conflict_count > 0 { (row(Tone::Warning, icons::LuTriangleAlert, title, text, action)) } }
    }

    fn behind(&self) -> Markup {
        let (page, pull) = (self.page, &self.page.pull);
        let may_update = self.frame.branch.writer.is_some() && self.frame.branch.tip.is_some();
        if pull.analysis.behind == 0 || !pull.is_mergeable() || !may_update {
            return html! {};
        }
        let rebase = Button::submit("Update with a rebase").value("style", "rebase");
        let others = Menu::icon_only(icons::LuChevronDown, "Other ways to update")
            .right()
            .item(rebase);
        let buttons = page.form("update").inline(html! {
            div.button-group {
                (Button::submit("Update branch"))
                @if page.repo().merge_settings.has(MergeOption::RebaseUpdate) { (others) }
            }
        });
        let text = html! { (branch_link(None, "", &pull.base_branch)) " has " (plural(pull.analysis.behind as u64, "commit", "commits")) " that this branch does not." };
        row(
            Tone::Neutral,
            icons::LuRefreshCw,
            "This branch is behind its base",
            text,
            buttons,
        )
    }

    async fn pending(&self, pending: &PendingMerge, may_merge: bool) -> Result<Markup, PageError> {
        let page = self.page;
        let may_cancel = may_merge || self.frame.conversation.permissions.edit;
        let cancel = |label| html! { @if may_cancel { (self.button("cancel", label)) } };
        Ok(match pending {
            PendingMerge::Auto { actor, method } => {
                let actor = page.context.tracker.accounts([*actor]).await?.get(*actor);
                let text = html! { (user_link(&actor)) " chose “" (method.label()) "” for when all requirements are met." };
                row(
                    Tone::Info,
                    icons::LuClock,
                    "Auto-merge is enabled",
                    text,
                    cancel("Disable auto-merge"),
                )
            }
            PendingMerge::Queued(entry) => {
                let queue = queue::path(page.repo(), &page.pull.base_branch);
                let text = html! { "It is number " (entry.position) " in " a href=(queue) { "the merge queue" } "." };
                row(
                    Tone::Info,
                    icons::LuListOrdered,
                    "Queued to merge",
                    text,
                    cancel("Remove from the queue"),
                )
            }
        })
    }

    /// Renders the instructions for the command line, and the rarer actions.
    fn footer(&self, may_merge: bool) -> Markup {
        let (page, pull) = (self.page, &self.page.pull);
        let (base, number) = (quote(&pull.base_branch), pull.number());
        let url = format!(
            "{}/{}.git",
            page.visitor().base().as_str(),
            page.repo().full_name()
        );
        let fetch =
            format!("git fetch {url} pull/{number}/head\ngit switch -C pull-{number} FETCH_HEAD");
        let source = self
            .frame
            .branch
            .repository
            .as_ref()
            .filter(|_| self.frame.branch.writer.is_some());
        let resolve = source.map(|source| {
            let target = quote(&format!("HEAD:refs/heads/{}", pull.head_branch));
            let source = format!(
                "{}/{}.git",
                page.visitor().base().as_str(),
                source.full_name()
            );
            format!("git pull --no-rebase {url} {base}\ngit push {source} {target}")
        });
        let merge =
            format!("git switch {base}\ngit merge --no-ff pull-{number}\ngit push {url} {base}");
        let commit = Field::text("name", "Id of the pushed commit")
            .monospace()
            .required();
        let may_mark = may_merge && page.repo().merge_settings.has(MergeOption::ManualMerge);
        let may_draft = !pull.issue.is_draft && self.frame.conversation.permissions.edit;
        html! {
            footer {
                details.grow {
                    summary { "Command-line instructions" }
                    p { "Check out the pull request:" } (code_block(&fetch))
                    @if let Some(resolve) = resolve { p { "Bring in the base branch, commit the resolution of any conflicts, and push:" } (code_block(&resolve)) }
                    @if may_merge { p { "Or merge it by hand, if you may push to the base branch:" } (code_block(&merge)) }
                    @if may_mark { (page.form("mark_merged").field(commit).button(Button::submit("Mark as merged"))) }
                    p { "Download it as a " a href=(page.url(".diff")) { "diff" } " or as " a href=(page.url(".patch")) { "patches" } "." }
                }
                @if may_draft { (page.form("draft").inline(Button::submit("Convert to draft").quiet().small())) }
            }
        }
    }
}

/// Quotes a word for a POSIX shell. Branch names may contain `$`, `;` and quotes.
pub(crate) fn quote(word: &str) -> String {
    match word
        .chars()
        .all(|it| it.is_ascii_alphanumeric() || "/-_.:".contains(it))
    {
        true => word.to_owned(),
        false => format!("'{}'", word.replace('\'', r"'\''")),
    }
}

fn offers_update(repository: &domain::Repository, requirements: &Requirements) -> bool {
    repository.merge_settings.has(MergeOption::SuggestUpdate)
        || requirements
            .items
            .iter()
            .any(|it| it.kind == RequirementKind::UpToDate)
}
