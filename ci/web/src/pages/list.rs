//! The Actions tab: workflows and their runs.

use std::collections::BTreeSet;

use ci_engine::{Result, Run, WorkflowId, WorkflowRow, select_workflows};
use ci_runs::{Accounts, RunFilter, Within, actors};
use domain::{AccountId, Action, Unit};
use frontend_core::request::encode_path;
use frontend_ui::components::{
    Alert, Button, EmptyState, Heading, Link, Menu, Pager, Tone, badge, code_block, copy_field,
    icon, relative_time,
};
use frontend_ui::error::PageError;
use frontend_ui::form::Form;
use frontend_ui::format::plural;
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};
use platform_db::sql;

use super::frame::ref_link;
use super::{Elapsed, Live, Reply, account_link, fingerprint};
use crate::context::Context;
use crate::limits::{MENU_RUNS, MENU_WORKFLOWS};
use crate::query::file_name;
use crate::state::{Appearance, State};

const STATUSES: [&str; 8] = [
    "success",
    "failure",
    "cancelled",
    "skipped",
    "in_progress",
    "queued",
    "waiting",
    "pending",
];

const FIRST_WORKFLOW: &str = "name: CI
on: [push, pull_request]
jobs:
  test:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - run: echo \"Testing $GITHUB_SHA\"
";

/// `GET /{owner}/{repo}/actions`
pub(super) async fn show(visitor: Visitor, context: Context) -> Reply {
    let warnings = match &context.refresh_workflows {
        Some(refresh) if context.known.is_none() => refresh(context.repo.clone()).await,
        _ => Vec::new(),
    };
    let value = |name| visitor.query(name).filter(|value| !value.is_empty());
    let workflow = match value("workflow") {
        Some(name) => Some(context.workflow(&name).await?),
        None => None,
    };
    let filter = RunFilter {
        event: value("event"),
        branch: value("branch"),
        status: value("status").map(|status| vec![status]),
        actor: value("actor"),
        head_sha: value("head_sha"),
        ..RunFilter::default()
    };
    let (repo, pager) = (&context.repo, Pager::new(&visitor));
    let id = workflow.as_ref().map(|workflow| workflow.id);
    let runs = context
        .lists()
        .runs(Within::Repository(repo.key), id, &filter, pager.slice());
    let runs = runs.await?;
    let state = |run: &Run| (run.id, run.attempt, State::of_run(run));
    let live = Live {
        fingerprint: fingerprint((Vec::from_iter(runs.items.iter().map(state)), runs.total)),
        is_active: true,
    };
    if let Some(response) = live.unchanged(&context) {
        return Ok(response);
    }
    let query = "WHERE repository_id = $1 AND (is_on_default_branch = 1 OR EXISTS \
        (SELECT 1 FROM ci_runs r WHERE r.workflow_id = ci_workflows.id)) \
        ORDER BY is_on_default_branch DESC, lower(name), path LIMIT $2";
    let query = select_workflows(sql!(query, repo.key, MENU_WORKFLOWS));
    let workflows: Vec<WorkflowRow> = context.engine.db.fetch_all(query).await?;
    let content = html! {
        (live)
        @if context.repo.allows(&context.viewer, Action::Write, Unit::Code) {
            @for warning in &warnings { (Alert::warning(warning.as_str())) }
        }
        div #ci-list data-live {
            @if workflows.is_empty() && workflow.is_none() { (introduction(&visitor, &context).await?) } @else {
                div.with-sidebar {
                    (side_menu(&context, &workflows, workflow.as_ref()))
                    div {
                        (heading(&visitor, &context, workflow.as_ref()))
                        (table(&visitor, &context, &runs, filter != RunFilter::default(), id).await?)
                        (pager.links(runs.total))
                    }
                }
            }
        }
    };
    let title = &format!("Actions · {}", repo.full_name());
    Page { title, content }.in_repository(&visitor, repo).await
}

async fn table(
    visitor: &Visitor,
    context: &Context,
    runs: &domain::Page<Run>,
    is_filtered: bool,
    workflow: Option<WorkflowId>,
) -> Result<Markup> {
    let accounts = context.accounts(actors(&runs.items)).await?;
    let query = workflow.map(|id| format!("?workflow={id}"));
    let unfiltered = context.link("actions") + &query.unwrap_or_default();
    let hint = "A workflow runs when an event in its “on” key happens, such as a push.";
    Ok(html! {
        div.card.ci-runs {
            header {
                h2.grow { (plural(runs.total, "run", "runs")) }
                @if is_filtered { (Button::link("Clear filters", unfiltered).icon(icons::LuX).small().quiet()) }
                div.row { (filter_menus(visitor, context).await?) }
            }
            @if !runs.items.is_empty() {
                ul.list { @for run in &runs.items { (row(visitor, context, run, &accounts)) } }
            } @else if is_filtered || runs.total > 0 {
                (EmptyState::new(icons::LuSearch, "No runs match", "Try other filters, or the first page."))
            } @else { (EmptyState::new(icons::LuCirclePlay, "No runs yet", hint)) }
        }
    })
}

fn side_menu(
    context: &Context,
    workflows: &[WorkflowRow],
    current: Option<&WorkflowRow>,
) -> Markup {
    let link = |label: &str, path: &str, symbol| Link::new(label, context.link(path)).icon(symbol);
    html! {
        nav.side-menu.ci-menu aria-label="Workflows" {
            (link("All workflows", "actions", icons::LuList).current(current.is_none()))
            @for workflow in workflows {
                a href=(context.link(&format!("actions?workflow={}", workflow.id))) title=(workflow.path)
                    aria-current=[current.filter(|it| it.id == workflow.id).map(|_| "page")] {
                    (icon(icons::LuWorkflow)) span.truncate { (workflow.name) }
                    @if workflow.is_disabled { span.small.faint.end { "Disabled" } }
                }
            }
            p { "Management" }
            (link("Deployments", "deployments", icons::LuRocket))
            (link("Caches", "actions/caches", icons::LuDatabase))
            @if context.allows(Action::Administer) { (link("Runners", "settings/actions/runners", icons::LuServer)) }
        }
    }
}

fn heading(visitor: &Visitor, context: &Context, workflow: Option<&WorkflowRow>) -> Markup {
    let Some(workflow) = workflow else {
        return html! { (Heading::page("All workflows")) };
    };
    let action = |name: &str| context.link(&format!("actions/workflows/{}/{name}", workflow.id));
    let file = encode_path(file_name(&workflow.path));
    let url = format!("{}{}", visitor.base().as_str(), context.link("actions"));
    let label = workflow.name.replace(['[', ']', '\\'], "");
    let markdown = format!("[![{label}]({url}/workflows/{file}/badge.svg)]({url}?workflow={file})");
    let mut menu = Menu::icon_only(icons::LuEllipsis, "Workflow options")
        .right()
        .item(html! {
            div.inside.ci-badge {
                img src=(action("badge.svg")) alt="Status badge";
                (copy_field("Markdown of the badge", &markdown))
            }
        });
    let mut heading = Heading::page(&workflow.name).description(html! {
        code { (workflow.path) }
        @if !workflow.is_on_default_branch { " is not on the default branch" }
    });
    if context.allows(Action::Write) {
        let (name, label, symbol) = match workflow.is_disabled {
            true => ("enable", "Enable workflow", icons::LuCirclePlay),
            false => ("disable", "Disable workflow", icons::LuBan),
        };
        let switch = Form::post(visitor, action(name)).inline(Button::submit(label).icon(symbol));
        if workflow.is_disabled {
            heading = heading.action(switch);
        } else {
            menu = menu.divider().item(switch);
        }
        if workflow.can_dispatch && !workflow.is_disabled {
            heading = heading.action(
                Button::link("Run workflow", action("dispatch"))
                    .icon(icons::LuPlay)
                    .primary(),
            );
        }
    }
    html! {
        (heading.action(menu))
        @if workflow.is_disabled { (Alert::warning("This workflow is disabled, and starts no runs.")) }
    }
}

async fn filter_menus(visitor: &Visitor, context: &Context) -> Result<Markup> {
    let query = "SELECT event, head_branch, actor_id FROM ci_runs WHERE repository_id = $1 ORDER BY created DESC, id DESC LIMIT $2";
    let recent: Vec<(String, String, Option<AccountId>)> = context
        .engine
        .db
        .fetch_all(sql!(query, context.repo.key, MENU_RUNS))
        .await?;
    let actors = context
        .accounts(Vec::from_iter(recent.iter().filter_map(|row| row.2)))
        .await?;
    let menu = |label: &str, values: Vec<&str>| {
        let name = label.to_ascii_lowercase();
        let current = visitor.query(&name).unwrap_or_default();
        let link = |text: &str, value: &str| {
            Link::new(text, visitor.query_with(&name, value)).current(value == current)
        };
        let trigger =
            html! { (label) @if !current.is_empty() { ":" strong.truncate { (current) } } };
        let mut menu = Menu::new(trigger)
            .class("small quiet")
            .right()
            .item(link("Any", ""));
        if values.len() > STATUSES.len() {
            menu = menu.filter(format!("Filter by {name}"));
        }
        menu.links(
            values
                .into_iter()
                .filter(|value| !value.is_empty())
                .map(|value| link(value, value)),
        )
    };
    let sorted = |values: BTreeSet<_>| Vec::from_iter(values);
    Ok(html! {
        (menu("Event", sorted(recent.iter().map(|row| row.0.as_str()).collect())))
        (menu("Status", STATUSES.to_vec()))
        (menu("Branch", sorted(recent.iter().map(|row| row.1.as_str()).collect())))
        (menu("Actor", sorted(actors.values().map(|actor| actor.name.as_str()).collect())))
    })
}

fn row(visitor: &Visitor, context: &Context, run: &Run, accounts: &Accounts) -> Markup {
    html! {
        li {
            (State::of_run(run).icon())
            div {
                a.name href=(context.link(&run.page_path())) { (run.title) }
                @if run.needs_approval { " " (badge(Tone::Warning, "Needs approval")) }
                p.small {
                    strong { (run.name) } " #" (run.number) " · " (run.event)
                    @if let Some(number) = run.pull_number { " #" (number) }
                    @if let Some(actor) = run.actor_id.and_then(|id| accounts.get(&id)) { " by " (account_link(actor)) }
                }
            }
            div { (ref_link(context, run)) }
            div.meta {
                span { (icon(icons::LuCalendar)) (relative_time(visitor, run.created)) }
                span { (icon(icons::LuTimer)) (Elapsed::new(visitor.now(), Some(run.started), run.completed)) }
            }
        }
    }
}

/// Renders the page of a repository without workflows.
async fn introduction(visitor: &Visitor, context: &Context) -> Result<Markup, PageError> {
    let record = context
        .engine
        .state
        .forge
        .repositories
        .record(&context.repo)
        .await?;
    let branch = encode_path(record.head.as_branch().unwrap_or_default());
    let runner = format!(
        "devflow runner --url {} --token-file - \\\n  --data ./runner --labels ubuntu-latest:sandbox",
        visitor.base().as_str()
    );
    let text = "Workflows build, test and publish this repository. Those written for GitHub Actions run as they are.";
    Ok(html! {
        div.medium {
            h1.visually-hidden { "Actions" }
            (EmptyState::new(icons::LuCirclePlay, "No workflows yet", text))
            div.card {
                header {
                    h2.grow { "1. Add a workflow" }
                    @if context.repo.allows(&visitor.viewer, Action::Write, Unit::Code) {
                        (Button::link("Open the editor", context.link(&format!("edit/branch/{branch}/.github/workflows/ci.yml"))).small())
                    }
                }
                div.inside { p { "Commit this as " code { ".github/workflows/ci.yml" } "." } (code_block(FIRST_WORKFLOW)) }
            }
            div.card {
                header {
                    h2.grow { "2. Start a runner" }
                    @if context.allows(Action::Administer) {
                        (Button::link("Get a token", context.link("settings/actions/runners")).small())
                    }
                }
                div.inside {
                    p { "Unless this server has a runner with the label " code { "ubuntu-latest" } ", start one on the machine that will run the jobs. It asks for a registration token." }
                    (code_block(&runner))
                }
            }
        }
    })
}
