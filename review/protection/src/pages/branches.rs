//! The pages of branch rules.

use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use frontend_ui::components::{Button, EmptyState, Heading};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Form};
use frontend_ui::format::plural;
use frontend_ui::icons;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::html;

use super::form::Item::{self, Lines, Number, People, Select, Switch, Text};
use super::form::{Filled, Input, errors_of, input_of, items_for, parse};
use super::{RulePath, inherited_list, render, row, url};
use crate::edit::Editor;
use crate::limits::SUGGESTED_CONTEXTS;
use crate::scope::Scope;
use crate::settings::BranchProtectionOption;
use crate::{BranchSettings, RuleId};

#[rustfmt::skip]
const FORM: &[Item] = &[
    Text("rule_name", "Branch name pattern", "A name such as main, or a pattern such as release/*. Only ** matches across slashes."),
    Item::Heading("Pushing"),
    Switch("enable_push", "Allow pushes", "Otherwise the branch changes only through pull requests.", &[
        Switch("enable_push_whitelist", "Restrict who may push", "", &[
            People("push_whitelist_usernames", "push_whitelist_teams"),
            Switch("push_whitelist_deploy_keys", "Deploy keys may push", "", &[]),
        ]),
        Switch("enable_force_push", "Allow force-pushes", "", &[
            Switch("enable_force_push_allowlist", "Restrict who may force-push", "", &[
                People("force_push_allowlist_usernames", "force_push_allowlist_teams"),
                Switch("force_push_allowlist_deploy_keys", "Deploy keys may force-push", "", &[]),
            ]),
        ]),
        Switch("enable_deletion", "Allow deletion", "Those who may push may also delete the branch.", &[]),
    ]),
    Item::Heading("Reviews"),
    Number("required_approvals", "Required approvals", "Approvals count if the reviewer may write to the repository."),
    Switch("enable_approvals_whitelist", "Restrict whose reviews count", "", &[
        People("approvals_whitelist_username", "approvals_whitelist_teams"),
    ]),
    Switch("require_code_owner_approval", "Require approval by code owners", "As the file CODEOWNERS of the base branch names them.", &[]),
    Switch("require_last_push_approval", "The last pusher cannot approve", "Someone else must approve the latest changes. A job's push counts for the people behind its run.", &[]),
    Switch("dismiss_stale_approvals", "Dismiss approvals when a push alters the diff", "", &[]),
    Switch("ignore_stale_approvals", "Do not count approvals of earlier changes", "They stay visible and are not dismissed.", &[]),
    Switch("block_on_rejected_reviews", "Block merging while changes are requested", "", &[]),
    Switch("block_on_official_review_requests", "Block merging while requested reviews are pending", "", &[]),
    Switch("require_resolved_threads", "Require all review threads to be resolved", "", &[]),
    Item::Heading("Merging"),
    Switch("block_on_critical_findings", "Block merging on critical security findings", "The scans must finish, and each critical finding must be fixed or dismissed.", &[]),
    Switch("enable_status_check", "Require status checks to pass", "", &[
        Lines("status_check_contexts", "Required checks", "One name or pattern per line, such as ci/*. Without any, all reported checks must pass."),
        Switch("enable_checked_push", "Allow pushing a commit that has passed them", "This applies only while the rule requires no review, scan or queue.", &[]),
        Switch("status_check_job_names", "Match CI jobs by their name alone", "Then test also stands for CI / test (push). Switch it off if only an outside service may report these checks.", &[]),
    ]),
    Switch("block_on_outdated_branch", "Require the branch to be up to date", "", &[]),
    Switch("enable_merge_whitelist", "Restrict who may merge", "", &[
        People("merge_whitelist_usernames", "merge_whitelist_teams"),
    ]),
    Switch("enable_merge_queue", "Require the merge queue", "Each pull request is tested on top of those before it.", &[
        Select("merge_queue_method", "Merge method", &[
            ("", "Chosen for each pull request"), ("merge", "Create a merge commit"), ("squash", "Squash and merge"),
            ("rebase", "Rebase and merge"), ("rebase-merge", "Rebase, then create a merge commit"),
        ]),
        Number("merge_queue_builds", "Entries tested at once", ""),
        Number("merge_queue_timeout_minutes", "Minutes to wait for checks", "After this time an entry leaves the queue."),
    ]),
    Switch("block_admin_merge_override", "Hold administrators to these requirements", "Otherwise they may merge despite unmet requirements, which the timeline and the audit log record.", &[]),
    Switch("enable_admin_push", "Those who are not held may also push directly", "", &[]),
    Switch("enable_bypass_allowlist", "Let chosen people merge despite unmet requirements", "", &[
        People("bypass_allowlist_usernames", "bypass_allowlist_teams"),
        Switch("bypass_allowlist_pushes", "They may also push directly", "", &[]),
        Switch("bypass_allowlist_needs_checks", "Required checks still apply to them", "", &[]),
    ]),
    Item::Heading("Commits and files"),
    Switch("require_signed_commits", "Require signed commits", "The server signs the commits that it makes for merges and web edits.", &[]),
    Switch("require_linear_history", "Require a linear history", "Merge commits are refused.", &[]),
    Text("protected_file_patterns", "Protected files", "Pushes and merges may not change them. Separate patterns with semicolons, as in LICENSE;ci/**."),
    Text("unprotected_file_patterns", "Unprotected files", "Everyone with write access may push changes that touch only these."),
];

/// Returns the form, with the texts that differ for an organisation.
#[rustfmt::skip]
fn items(scope: &Scope) -> Vec<Item> {
    let adapt = |item| match item {
        _ if !scope.is_organization() => item,
        Text(name @ "rule_name", label, _) => Text(name, label, "~DEFAULT_BRANCH for each repository's default branch, a name such as main, or a pattern such as release/*."),
        Switch(name @ "block_admin_merge_override", ..) => Switch(name, "Hold owners to these requirements", "Administrators of repositories are always held to them.", &[]),
        _ => item,
    };
    items_for(scope, FORM).into_iter().map(adapt).collect()
}

fn summary(rule: &BranchSettings) -> String {
    let approvals = plural(rule.required_approvals.into(), "approval", "approvals");
    let is_restricted = rule.enable_push && rule.enable_push_whitelist;
    let parts = [
        (!rule.enable_push, "Pull requests only"),
        (is_restricted, "Restricted pushes"),
        (rule.enable_push && !is_restricted, "Pushes allowed"),
        (rule.required_approvals > 0, approvals.as_str()),
        (rule.require_code_owner_approval, "code owners"),
        (
            rule.require_last_push_approval,
            "last pusher cannot approve",
        ),
        (rule.enable_status_check, "status checks"),
        (rule.require_signed_commits, "signed commits"),
        (rule.require_linear_history, "linear history"),
        (rule.enable_merge_queue, "merge queue"),
    ];
    let parts = parts.iter().filter(|(applies, _)| *applies);
    parts.map(|(_, text)| *text).collect::<Vec<_>>().join(" · ")
}

/// `GET /{owner}/{repo}/settings/branches`
pub(super) async fn list(
    visitor: Visitor,
    _: CurrentUser,
    editor: Editor,
) -> Result<Response, PageError> {
    let (list, rules) = (url(&editor.scope, "branches"), &editor.rules.branches);
    let add = Button::link("Add rule", format!("{list}/new")).primary();
    let inherited = editor.inherited().await?.branches;
    let description = match editor.scope.is_organization() {
        true => "Every rule that matches applies, in addition to a repository's own.",
        false => "Every rule that matches a branch applies to it.",
    };
    let sets = super::rulesets::overview(&editor, crate::Target::Branch).await?;
    let content = html! {
        (Heading::page("Branch protection").description(description).action(add))
        @if rules.is_empty() && inherited.is_empty() && sets.0.is_empty() {
            (EmptyState::new(icons::LuShield, "No protected branches", "Add a rule to require reviews and checks, and to prevent force-pushes and deletion."))
        } @else if !rules.is_empty() {
            div.card { ul.list {
                @for rule in rules { (row(&visitor, &list, rule, &summary(rule))) }
            } }
        }
        (inherited_list(&editor.scope, &inherited, summary))
        (sets)
    };
    let page = ("Branch protection", content);
    render(&visitor, &editor.scope, page, &Errors::new()).await
}

/// `GET /{owner}/{repo}/settings/branches/{id}` and `…/new`
pub(super) async fn show(
    visitor: Visitor,
    _: CurrentUser,
    editor: Editor,
    Path(path): Path<RulePath>,
) -> Result<Response, PageError> {
    let mut blank = editor.blank::<BranchSettings>();
    blank.settings.status_check_job_names = true;
    let rule = path.find(&editor.rules.branches)?.unwrap_or(&blank);
    let names = editor.store.names(&editor.scope, rule.lists()).await?;
    let mut input = input_of(&BranchProtectionOption::of(rule, &names));
    if path.id.is_none() {
        super::presets::apply(&visitor, &mut input);
    }
    form_page(&visitor, &editor, &path, &input, &Errors::new()).await
}

/// `POST /{owner}/{repo}/settings/branches/{id}` and `…/new`
pub(super) async fn save(
    visitor: Visitor,
    _: CurrentUser,
    editor: Editor,
    Path(path): Path<RulePath>,
    CsrfForm(input): CsrfForm<Input>,
) -> Result<Response, PageError> {
    let old = path.find(&editor.rules.branches)?;
    let errors = match parse(&items(&editor.scope), &input) {
        Err(errors) => errors,
        Ok(options) => match editor.save_branch_rule(old, options).await {
            Ok(_) => return Ok(back(&editor, "The rule was saved.").into_response()),
            Err(error) => errors_of(error, "rule_name"),
        },
    };
    form_page(&visitor, &editor, &path, &input, &errors).await
}

/// `POST /{owner}/{repo}/settings/branches/{id}/delete`
pub(super) async fn delete(
    _: CurrentUser,
    editor: Editor,
    Path(path): Path<RulePath>,
    _: CsrfForm,
) -> Result<Redirect, PageError> {
    let found = path.id.and_then(|id| editor.rules.find(RuleId(id)));
    editor
        .remove(found.ok_or_else(PageError::not_found)?)
        .await?;
    Ok(back(&editor, "The rule was deleted."))
}

fn back(editor: &Editor, message: &str) -> Redirect {
    redirect(url(&editor.scope, "branches")).success(message)
}

async fn form_page(
    visitor: &Visitor,
    editor: &Editor,
    path: &RulePath,
    input: &Input,
    errors: &Errors,
) -> Result<Response, PageError> {
    let scope = &editor.scope;
    let mut recent: Vec<String> = Vec::new();
    if let Some(repo) = scope.repository() {
        let reported = visitor.state().forge.statuses.recent_contexts(repo.key);
        recent.extend(reported.await?.into_iter().take(SUGGESTED_CONTEXTS));
    }
    let filled = Filled {
        input,
        errors,
        owner: scope.owner(),
        checks: &recent,
    };
    let form = filled.add_to(Form::post(visitor, visitor.path()), &items(scope));
    let form = form
        .edit_if(path.id.is_some())
        .submit("Save rule")
        .cancel(url(scope, "branches"));
    let title = path.id.map_or("New branch rule", |_| "Edit branch rule");
    let content = html! { (Heading::page(title)) @if path.id.is_none() { (super::presets::links(visitor)) } (form) };
    render(visitor, scope, (title, content), errors).await
}
