//! The pages of environments.

use axum::response::IntoResponse;
use ci_engine::{Conclusion, EnvironmentRules, Job, Result, Status, select_runs};
use ci_management::{Reviewer, severity, wait_minutes};
use frontend_core::routing::{get, post};
use frontend_ui::components::{
    Alert, DangerZone, EmptyState, Heading, Pager, Tone, badge, external_link, relative_time,
};
use frontend_ui::form::{CsrfForm, Errors, Field};
use frontend_ui::format::plural;
use frontend_ui::icons;
use frontend_ui::redirect::redirect;
use maud::{Markup, html};
use platform_db::{SqlBuilder, sql};
use serde::Deserialize;

use super::{
    LongForm, PageContext, PageResult, Routes, SETTINGS_PATH, environment_path, lines, number,
};

/// Returns the routes below a repository's settings.
pub(super) fn list_routes() -> Routes {
    Routes::new().route("/environments", get(list).merge(post(create)))
}

/// Returns the routes below an environment.
pub(super) fn routes() -> Routes {
    Routes::new()
        .route("/", get(show).merge(post(save)))
        .route("/delete", post(delete))
        .route("/deployments", get(deployments))
}

#[derive(Deserialize)]
struct NameForm {
    name: String,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct RulesForm {
    users: String,
    teams: String,
    prevent_self_review: bool,
    admins_may_review: bool,
    protected_branches: bool,
    wait_minutes: String,
    branches: String,
    tags: String,
    block_on_findings: String,
}

async fn list(page: PageContext) -> PageResult {
    render_list(&page, "", &Errors::new()).await
}

async fn create(page: PageContext, CsrfForm(form): CsrfForm<NameForm>) -> PageResult {
    match page
        .save_environment(None, form.name.trim(), EnvironmentRules::default())
        .await
    {
        Ok(it) => Ok(redirect(environment_path(page.repository()?, &it.name))
            .success("The environment was added.")
            .into_response()),
        Err(error) => render_list(&page, &form.name, &Errors::from_failure("name", &error)).await,
    }
}

async fn render_list(page: &PageContext, name: &str, errors: &Errors) -> PageResult {
    let (pager, repository) = (Pager::new(&page.visitor), page.repository()?);
    let environments = page.environments(pager.slice()).await?;
    let name = Field::text("name", "Name")
        .value(name)
        .placeholder("production")
        .required();
    let description = "A job that names an environment must pass its rules, and then gets its secrets and variables.";
    let content = html! {
        (Heading::section("Environments").description(description))
        @if environments.items.is_empty() {
            (EmptyState::new(icons::LuRocket, "No environments", "Add one below, and name it in a job."))
        } @else {
            div.card { ul.list { @for environment in &environments.items {
                @let rules = &environment.rules;
                @let reviewers = (rules.users.len() + rules.teams.len()) as u64;
                @let patterns = rules.branches.len() + rules.tags.len();
                li {
                    a.name href=(environment_path(repository, &environment.name)) { (environment.name) }
                    div.meta {
                        span { @if reviewers == 0 { "No approval" } @else { (plural(reviewers, "reviewer", "reviewers")) } }
                        @if rules.wait_minutes > 0 {
                            span { "Waits " (plural(rules.wait_minutes.into(), "minute", "minutes")) }
                        }
                        @if let Some(least) = &rules.block_on_findings { span { "Refuses findings from " (least) } }
                        span { @if patterns == 0 { "Any branch or tag" } @else { "Selected branches and tags" } }
                    }
                }
            } } }
        }
        (pager.links(environments.total))
        (Heading::section("Add environment"))
        (page.form("/environments", errors).field(name).submit("Add environment"))
    };
    page.render("Environments", content, errors).await
}

async fn show(page: PageContext) -> PageResult {
    let rules = &page.environment()?.rules;
    let names = page.reviewer_names(rules).await?;
    let is_incomplete =
        names.users.len() + names.teams.len() < rules.users.len() + rules.teams.len();
    let remaining = page.engine.reviewers(page.repository()?, rules).await?;
    let mut lapsed = names.users.clone();
    lapsed.retain(|(id, _)| remaining.users.iter().all(|user| user.0 != *id));
    let join = |names: Vec<(i64, String)>| {
        Vec::from_iter(names.into_iter().map(|(_, name)| name)).join(", ")
    };
    let input = RulesForm {
        users: join(names.users),
        teams: join(names.teams),
        prevent_self_review: rules.prevent_self_review,
        admins_may_review: rules.admins_may_review,
        protected_branches: rules.protected_branches,
        wait_minutes: rules.wait_minutes.to_string(),
        branches: Some(rules.branches.join("\n"))
            .filter(|it| !rules.protected_branches || it != EnvironmentRules::NO_BRANCH)
            .unwrap_or_default(),
        tags: rules.tags.join("\n"),
        block_on_findings: rules.block_on_findings.clone().unwrap_or_default(),
    };
    let notice = html! {
        @if let Some(reason) = rules.blocked_reason(&remaining) {
            (Alert::error(reason))
        } @else if !lapsed.is_empty() {
            (Alert::warning(format!("Only active members and collaborators can approve, so these reviewers cannot: {}.", join(lapsed))))
        }
        @if is_incomplete {
            (Alert::warning("A reviewer no longer exists. Saving removes it, and without any, jobs need no approval."))
        }
    };
    render_rules(&page, input, notice, &Errors::new()).await
}

fn names(text: &str) -> impl Iterator<Item = &str> {
    text.split([',', ' '])
        .map(|name| name.trim().trim_start_matches('@'))
        .filter(|name| !name.is_empty())
}

async fn store(page: &PageContext, form: &RulesForm) -> Result<()> {
    let mut rules = EnvironmentRules {
        prevent_self_review: form.prevent_self_review,
        admins_may_review: form.admins_may_review,
        protected_branches: form.protected_branches,
        wait_minutes: wait_minutes(number("the wait timer", &form.wait_minutes)?)?.unwrap_or(0),
        branches: lines(&form.branches).map(str::to_owned).collect(),
        tags: lines(&form.tags).map(str::to_owned).collect(),
        block_on_findings: severity(&form.block_on_findings)?,
        ..EnvironmentRules::default()
    };
    let reviewers = Vec::from_iter(
        names(&form.users)
            .map(Reviewer::UserName)
            .chain(names(&form.teams).map(Reviewer::TeamName)),
    );
    page.set_reviewers(&mut rules, &reviewers).await?;
    let old = page.environment()?;
    page.save_environment(Some(old), &old.name, rules)
        .await
        .map(drop)
}

async fn save(page: PageContext, CsrfForm(form): LongForm<RulesForm>) -> PageResult {
    match store(&page, &form).await {
        Ok(()) => page.done(
            "",
            "The rules were saved. They also apply to jobs that are waiting.",
        ),
        Err(error) => render_rules(&page, form, html! {}, &Errors::from_failure("", &error)).await,
    }
}

fn gate_field(value: String) -> Field {
    let choices = [
        ("", "No security gate"),
        ("critical", "Refuse critical findings"),
        ("high", "Refuse high findings and above"),
        ("medium", "Refuse medium findings and above"),
        ("low", "Refuse low findings and above"),
        ("info", "Refuse all findings"),
    ];
    Field::select("block_on_findings", "Security gate", choices)
        .value(value)
        .hint("The commit is scanned before it is deployed. Dismissed findings do not count.")
}

async fn render_rules(
    page: &PageContext,
    input: RulesForm,
    notice: Markup,
    errors: &Errors,
) -> PageResult {
    let name = &page.environment()?.name;
    let users = Field::text("users", "Reviewers")
        .pick_users()
        .value(input.users);
    let users =
        users.hint("User names, separated by commas. A job waits until one reviewer approves it.");
    let teams = Field::text("teams", "Reviewing teams")
        .pick_teams(&page.repository()?.owner.name)
        .value(input.teams)
        .hint("Any direct member may approve.");
    let self_review = Field::checkbox(
        "prevent_self_review",
        "Prevent self-review",
        input.prevent_self_review,
    );
    let branches = Field::textarea("branches", "Branches that may deploy")
        .value(input.branches)
        .placeholder("release/**");
    let tags = Field::textarea("tags", "Tags that may deploy")
        .value(input.tags)
        .placeholder("v*");
    let form = page
        .form("", errors)
        .edit()
        .field(users)
        .field_if(page.repository()?.owner.is_organization, teams)
        .field(self_review.hint("The person who started a run may not approve it."))
        .field(
            Field::input("number", "wait_minutes", "Wait timer")
                .value(input.wait_minutes)
                .hint("The minutes that a job waits before it starts."),
        )
        .field(Field::checkbox(
            "admins_may_review",
            "Administrators of the repository may approve too",
            input.admins_may_review,
        ))
        .field(Field::checkbox(
            "protected_branches",
            "Admit only protected branches and the patterns below",
            input.protected_branches,
        ))
        .field(
            branches
                .rows(3)
                .monospace()
                .hint("One pattern per line, as in a workflow's filters."),
        )
        .field(
            tags.rows(3)
                .monospace()
                .hint("If both lists are empty, any branch, tag or pull request may deploy."),
        )
        .field(gate_field(input.block_on_findings))
        .submit("Save rules");
    let consequence = "Its secrets and variables are deleted, and the jobs that wait for it fail.";
    let danger = DangerZone::new().row(
        "Delete this environment",
        consequence,
        page.delete_button("", name, consequence),
    );
    page.render(name, html! { (notice) (form) (danger) }, errors)
        .await
}

async fn delete(page: PageContext, _: CsrfForm) -> PageResult {
    page.delete_environment(page.environment()?).await?;
    let list = format!(
        "/{}{SETTINGS_PATH}/environments",
        page.repository()?.full_name()
    );
    Ok(redirect(list)
        .success("The environment was deleted.")
        .into_response())
}

fn state(job: &Job) -> Markup {
    match (job.status, job.conclusion) {
        (Status::Completed, Some(Conclusion::Success)) => badge(Tone::Success, "succeeded"),
        (Status::Completed, Some(Conclusion::Failure)) => badge(Tone::Danger, "failed"),
        (Status::Completed, Some(conclusion)) => badge(Tone::Neutral, conclusion.as_str()),
        (Status::InProgress, _) => badge(Tone::Info, "running"),
        (status, _) => badge(Tone::Warning, status.as_str()),
    }
}

async fn deployments(page: PageContext) -> PageResult {
    let (jobs, repository) = (page.deployments().await?, page.repository()?.full_name());
    let runs = SqlBuilder::new(sql!("WHERE"))
        .push_in("id", jobs.iter().map(|job| job.run_id))
        .build();
    let runs: Vec<ci_engine::Run> = page.engine.db.fetch_all(select_runs(runs)).await?;
    let content = html! {
        (Heading::section("Latest deployments"))
        @if jobs.is_empty() {
            (EmptyState::new(icons::LuRocket, "No recent deployments", "Name this environment in a job to deploy."))
        } @else {
            div.card { ul.list { @for job in &jobs {
                li {
                    a.name href={ "/" (repository) "/" (job.page_path()) } { (job.name) } " " (state(job))
                    div.meta {
                        @if let Some(run) = runs.iter().find(|run| run.id == job.run_id) {
                            span { (run.name) " #" (run.number) }
                            span.mono { (run.head_branch) " " (format!("{:.7}", run.head_sha)) }
                        }
                        span { (relative_time(&page.visitor, job.since)) }
                        @if !job.environment_url.is_empty() { span { (external_link(&job.environment_url)) } }
                    }
                }
            } } }
        }
    };
    page.render("Deployments", content, &Errors::new()).await
}
