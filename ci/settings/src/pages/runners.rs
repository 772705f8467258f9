//! The pages of runners and of their registration.

use std::collections::hash_map::{Entry, HashMap};

use ci_dispatch::limits::GROUPS_PER_SCOPE;
use ci_dispatch::runners::{DEFAULT_GROUP, Health, Runner, RunnerFilter, RunnerScope};
use ci_engine::{Job, Result, select_jobs};
use ci_management::group_id;
use domain::{Action, Slice, Unit};
use frontend_core::routing::{get, post};
use frontend_ui::components::{
    Button, DangerZone, EmptyState, Heading, Pager, Tone, badge, code_block, copy_field,
    relative_time,
};
use frontend_ui::form::{Confirm, CsrfForm, Errors, Field};
use frontend_ui::icons;
use maud::{Markup, html};
use platform_db::{SqlBuilder, sql};
use serde::Deserialize;

use super::{PageContext, PageResult, Routes, number};
use crate::context::Scope;
use crate::limits::SHOWN_JOBS;

pub(super) fn routes() -> Routes {
    Routes::new()
        .route("/runners", get(list))
        .route("/runners/new", get(show_command).merge(post(reset_token)))
        .route("/runners/{runner_id}", get(show).merge(post(save)))
        .route("/runners/{runner_id}/delete", post(delete))
}

#[derive(Deserialize)]
struct RunnerForm {
    #[serde(default)]
    disabled: bool,
    group: Option<i64>,
}

/// Renders runners. A runner of an outer scope has no link, and its jobs are not named.
async fn rows(page: &PageContext, runners: &[Runner]) -> Result<Markup> {
    let busy = runners
        .iter()
        .filter(|runner| runner.is_busy && page.manages(runner))
        .map(|runner| runner.id);
    let rest = SqlBuilder::new(sql!("WHERE status = 'in_progress'"))
        .push_in("AND runner_id", busy)
        .push(sql!("ORDER BY since LIMIT $1", SHOWN_JOBS))
        .build();
    let jobs: Vec<Job> = page.engine.db.fetch_all(select_jobs(rest)).await?;
    let mut names = HashMap::new();
    for job in &jobs {
        if let Entry::Vacant(entry) = names.entry(job.repository_id) {
            let repository = page
                .forge()
                .repositories
                .by_key_as(&page.viewer, job.repository_id)
                .await?;
            entry.insert(
                repository
                    .filter(|it| it.allows(&page.viewer, Action::Read, Unit::Actions))
                    .map(|it| it.full_name()),
            );
        }
    }
    Ok(html! {
        div.card { ul.list { @for runner in runners {
            li {
                (summary(page, runner))
                @for job in jobs.iter().filter(|job| job.runner_id == Some(runner.id.0)) {
                    @if let Some(Some(repository)) = names.get(&job.repository_id) {
                        @let href = format!("/{repository}/{}", job.page_path());
                        p { "Runs " a href=(href) { (job.name) } " of " (repository) }
                    }
                }
            }
        } } }
    })
}

fn summary(page: &PageContext, runner: &Runner) -> Markup {
    let (tone, status) = match runner.health(page.visitor.now()) {
        Health::Online => (Tone::Success, "online"),
        Health::Busy => (Tone::Info, "busy"),
        Health::Offline => (Tone::Neutral, "offline"),
    };
    let scope = match runner.scope() {
        RunnerScope::Instance => "Site runner",
        RunnerScope::Owner(_) => "Account runner",
        RunnerScope::Repository(_) => "Repository runner",
    };
    html! {
        div.row {
            @if page.manages(runner) {
                a.name href=(page.path(&format!("/runners/{}", runner.id))) { (runner.name) }
            } @else {
                span.name { (runner.name) }
            }
            (badge(tone, status))
            @if runner.is_disabled { (badge(Tone::Warning, "disabled")) }
            @if runner.pause.is_some() { (badge(Tone::Warning, "paused")) }
            @if runner.is_ephemeral { (badge(Tone::Neutral, "ephemeral")) }
        }
        @if let Some(pause) = runner.pause { p.small { "It gets no jobs: " (pause.refusal("runner")) "." } }
        p.mono { (runner.labels.join(", ")) }
        div.meta {
            span { (scope) }
            @if let Some(group) = &runner.group_name { span { "Group " (group) } }
            @if !runner.version.is_empty() { span { "Version " (runner.version) } }
            span { "Last contact " (relative_time(&page.visitor, runner.last_seen)) }
        }
    }
}

async fn list(page: PageContext) -> PageResult {
    let (own, site) = (page.runner_scope(), RunnerScope::Instance);
    let (scopes, description) = match &page.scope {
        Scope::Site => (
            None,
            "The runners of the site, and those of all accounts and repositories.",
        ),
        Scope::Owner(_) => (
            Some(vec![own, site]),
            "The runners of this account and of the site.",
        ),
        Scope::Repository(it) | Scope::Environment(it, _) => (
            Some(vec![own, RunnerScope::Owner(it.owner.id), site]),
            "The runners of this repository, its owner and the site. A group may be limited to other repositories.",
        ),
    };
    let pager = Pager::new(&page.visitor);
    let runners = page
        .runners
        .list(
            &RunnerFilter {
                scopes,
                ..RunnerFilter::default()
            },
            pager.slice(),
        )
        .await?;
    let rows = rows(&page, &runners.items).await?;
    let add = Button::link("Add runner", page.path("/runners/new")).primary();
    let content = html! {
        (Heading::section("Runners").description(description).action(add))
        @if runners.items.is_empty() {
            (EmptyState::new(icons::LuServer, "No runners", "Add one. Jobs wait until a runner takes them."))
        } @else {
            (rows)
        }
        (pager.links(runners.total))
    };
    page.render("Runners", content, &Errors::new()).await
}

/// Quotes a word for a POSIX shell, if it needs that.
fn quote(word: &str) -> String {
    match word
        .chars()
        .all(|c| c.is_ascii_alphanumeric() || ":/._-".contains(c))
    {
        true => word.to_owned(),
        false => format!("'{}'", word.replace('\'', r"'\''")),
    }
}

async fn show_command(page: PageContext) -> PageResult {
    let number = number(
        "the group",
        &page.visitor.query("group").unwrap_or_default(),
    )?
    .unwrap_or(0);
    let title = match group_id(number) {
        Some(id) => format!(
            "Add runner to “{}”",
            page.runners.group(page.runner_scope(), id).await?.name
        ),
        None => "Add runner".to_owned(),
    };
    let token = page
        .runners
        .registration_token(page.runner_scope(), group_id(number))
        .await?;
    let url = quote(page.base.as_str());
    let command = format!(
        "devflow runner --url {url} --token-file - \\\n  --data runner-data --labels ubuntu-latest:sandbox"
    );
    let consequence =
        "The tokens of all administrators stop working. Registered runners keep working.";
    let reset = Confirm::new(&page.visitor, page.path("/runners/new"), "Reset token")
        .hidden("group", number)
        .message(consequence);
    let content = html! {
        (Heading::section(&title).description("Run this on the machine that will execute the jobs, and paste the token when it asks."))
        (code_block(&command))
        p {
            "The sandbox needs bubblewrap, and hides the runner's files and other jobs. For containers, write "
            code { "ubuntu-latest:docker://IMAGE" } " and add " code { "--docker-host" } "."
        }
        (Heading::section("Registration token")
            .description("It registers any number of runners, also Gitea's. They get their jobs' code and secrets."))
        (copy_field("Registration token", &token))
        (DangerZone::new().row("Reset the token", consequence, reset))
    };
    page.render(&title, content, &Errors::new()).await
}

async fn reset_token(page: PageContext, CsrfForm(form): CsrfForm<RunnerForm>) -> PageResult {
    let group = form.group.unwrap_or(0);
    page.reset_token(group).await?;
    page.done(
        &format!("/runners/new?group={group}"),
        "The token was reset.",
    )
}

/// Returns the name of the account or repository to which a runner belongs.
async fn holder_name(page: &PageContext, runner: &Runner) -> Result<Option<String>> {
    Ok(match runner.scope() {
        RunnerScope::Instance => None,
        RunnerScope::Owner(id) => page
            .forge()
            .organizations
            .namespace_by_id(&page.viewer, id)
            .await?
            .map(|it| it.owner.name),
        RunnerScope::Repository(key) => page
            .forge()
            .repositories
            .by_key(key)
            .await?
            .map(|it| it.full_name()),
    })
}

async fn show(page: PageContext) -> PageResult {
    let (runner, errors) = (page.runner().await?, Errors::new());
    let groups = page
        .runners
        .groups(
            runner.scope(),
            Slice {
                limit: GROUPS_PER_SCOPE,
                offset: 0,
            },
        )
        .await?
        .items;
    let choices = groups
        .iter()
        .map(|group| (group.id.to_string(), group.name.as_str()));
    let group = Field::select(
        "group",
        "Group",
        [("0".to_owned(), DEFAULT_GROUP)].into_iter().chain(choices),
    );
    let (rest, consequence) = (
        format!("/runners/{}", runner.id),
        "It must register again to get jobs. A job that it runs fails.",
    );
    let form = page
        .form(&rest, &errors)
        .edit()
        .field_if(
            !groups.is_empty(),
            group.value(runner.group_id.map_or(0, |id| id.0).to_string()),
        )
        .field(
            Field::checkbox("disabled", "Disabled", runner.is_disabled)
                .hint("It finishes its jobs and gets no new ones."),
        )
        .submit("Save runner");
    let holder = holder_name(&page, &runner).await?;
    let rows = rows(&page, std::slice::from_ref(&runner)).await?;
    let description = html! {
        "Registered " (relative_time(&page.visitor, runner.created)) " for "
        @match holder { Some(name) => a href={ "/" (name) } { (name) }, None => "the site", } "."
    };
    let content = html! {
        (Heading::section("Runner").description(description))
        (rows)
        (form)
        (DangerZone::new().row("Delete this runner", consequence, page.delete_button(&rest, &runner.name, consequence)))
    };
    page.render(&runner.name, content, &errors).await
}

async fn save(page: PageContext, CsrfForm(form): CsrfForm<RunnerForm>) -> PageResult {
    page.change_runner(Some(form.disabled), form.group).await?;
    page.done("/runners", "The runner was saved.")
}

async fn delete(page: PageContext, _: CsrfForm) -> PageResult {
    page.delete_runner().await?;
    page.done("/runners", "The runner was deleted.")
}
