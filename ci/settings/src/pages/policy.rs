//! The page of a policy.

use ci_engine::{ForkApproval, Result};
use frontend_core::api::SiteAdmin;
use frontend_core::routing::{get, post};
use frontend_ui::components::{Heading, Stat};
use frontend_ui::form::{CsrfForm, Errors, Field, Form};
use maud::{Markup, html};
use serde::de::IntoDeserializer;
use serde::{Deserialize, Deserializer};

use super::usage::quota;
use super::{PageContext, PageResult, Routes, number, storage};
use crate::context::ScopeKind;
use crate::policy::{ActionPolicy, Limits, Options};

/// The options of a select box: each one's value, the name that the browser sends, and its label.
type Choices<T> = [(T, &'static str, &'static str)];

const TOKEN: &Choices<bool> = &[
    (false, "false", "Read code and packages"),
    (true, "true", "Read and write"),
];
const SHARING: &Choices<bool> = &[
    (false, "false", "Not shared"),
    (true, "true", "Shared within the account"),
];
const RERUN: &Choices<bool> = &[
    (false, "false", "Leave them failed"),
    (true, "true", "Run them again"),
];
const MIRROR: &Choices<bool> = &[
    (false, "false", "Restricted like runs from forks"),
    (true, "true", "Trusted with secrets"),
];
const APPROVAL: &Choices<ForkApproval> = &[
    (
        ForkApproval::Outsiders,
        "outsiders",
        "For everyone without write access",
    ),
    (
        ForkApproval::FirstTime,
        "first_time",
        "For first-time contributors",
    ),
    (ForkApproval::Never, "never", "Never"),
];

pub(super) fn routes() -> Routes {
    Routes::new()
        .route("/", get(show).merge(post(save_options)))
        .route("/limits", post(save_limits))
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct OptionsForm {
    token_can_write: Option<bool>,
    #[serde(deserialize_with = "approval")]
    fork_approval: Option<ForkApproval>,
    retention_days: String,
    is_shared: Option<bool>,
    rerun_interrupted: Option<bool>,
    trust_mirror: Option<bool>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct LimitsForm {
    priority: String,
    monthly_minutes: String,
    max_running_jobs: String,
    max_storage_bytes: String,
}

/// The form whose input was refused.
enum Refused {
    Neither,
    Options(OptionsForm),
    Limits(LimitsForm),
}

/// Parses a choice of [`APPROVAL`], which is empty to inherit.
fn approval<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<ForkApproval>, D::Error> {
    let name = Some(String::deserialize(deserializer)?).filter(|name| !name.is_empty());
    name.map(|name| ForkApproval::deserialize(name.into_deserializer()))
        .transpose()
}

fn text(number: Option<i64>) -> String {
    number.map(|number| number.to_string()).unwrap_or_default()
}

async fn show(page: PageContext) -> PageResult {
    render(&page, Refused::Neither, &Errors::new()).await
}

async fn store_options(page: &PageContext, form: &OptionsForm) -> Result<()> {
    let OptionsForm {
        token_can_write,
        fork_approval,
        is_shared,
        ..
    } = *form;
    let retention_days = number("the days of retention", &form.retention_days)?;
    page.set_options(Options {
        token_can_write,
        fork_approval,
        retention_days,
        is_shared,
        rerun_interrupted: form.rerun_interrupted,
        trust_mirror: form.trust_mirror,
    })
    .await
}

async fn save_options(page: PageContext, CsrfForm(form): CsrfForm<OptionsForm>) -> PageResult {
    match store_options(&page, &form).await {
        Ok(()) => page.done("", "The policy was saved."),
        Err(error) => {
            render(
                &page,
                Refused::Options(form),
                &Errors::from_failure("", &error),
            )
            .await
        }
    }
}

async fn store_limits(page: &PageContext, admin: SiteAdmin, form: &LimitsForm) -> Result<()> {
    let priority = number("the priority", &form.priority)?;
    let monthly_minutes = number("the minutes per month", &form.monthly_minutes)?;
    page.set_limits(
        admin,
        Limits {
            priority,
            monthly_minutes,
            max_running_jobs: number("the running jobs", &form.max_running_jobs)?,
            max_storage_bytes: storage::parse(&form.max_storage_bytes)?,
        },
    )
    .await
}

async fn save_limits(
    page: PageContext,
    admin: SiteAdmin,
    CsrfForm(form): CsrfForm<LimitsForm>,
) -> PageResult {
    match store_limits(&page, admin, &form).await {
        Ok(()) => page.done("", "The limits were saved."),
        Err(error) => {
            render(
                &page,
                Refused::Limits(form),
                &Errors::from_failure("", &error),
            )
            .await
        }
    }
}

/// Returns a select box whose first option inherits.
fn select<T: Copy + PartialEq>(
    name: &str,
    label: &str,
    choices: &Choices<T>,
    own: Option<T>,
    inherited: Option<T>,
) -> Field {
    let find = |value: Option<T>| choices.iter().find(|choice| Some(choice.0) == value);
    let inherit = (
        "",
        format!("Inherit: {}", find(inherited).map_or("", |choice| choice.2)),
    );
    let options = [inherit].into_iter().chain(
        choices
            .iter()
            .map(|(_, name, label)| (*name, (*label).to_owned())),
    );
    Field::select(name, label, options).value(find(own).map_or("", |choice| choice.1))
}

fn options_form(
    page: &PageContext,
    input: OptionsForm,
    inherited: &Options,
    errors: &Errors,
) -> Form {
    let token = select(
        "token_can_write",
        "Permissions of a job's token",
        TOKEN,
        input.token_can_write,
        inherited.token_can_write,
    );
    let approval = select(
        "fork_approval",
        "Approval of runs from forks",
        APPROVAL,
        input.fork_approval,
        inherited.fork_approval,
    );
    let sharing = select(
        "is_shared",
        "Private actions and workflows",
        SHARING,
        input.is_shared,
        inherited.is_shared,
    );
    let rerun = select(
        "rerun_interrupted",
        "Interrupted jobs",
        RERUN,
        input.rerun_interrupted,
        inherited.rerun_interrupted,
    );
    let mirror = select(
        "trust_mirror",
        "Runs of pull mirrors",
        MIRROR,
        input.trust_mirror,
        inherited.trust_mirror,
    );
    let most = page.engine.config.retention_days;
    let days = Field::input(
        "number",
        "retention_days",
        "Days to keep logs and artifacts",
    )
    .value(input.retention_days);
    page.form("", errors)
        .edit()
        .field(token.hint("For jobs without a “permissions” key."))
        .field(approval.hint("Such a run executes its author's code on your runners."))
        .field(mirror.hint("Anyone who can push to a mirror's remote writes its workflows."))
        .field(days.hint(format!(
            "At most {most}. Leave it empty to inherit {}.",
            text(inherited.retention_days)
        )))
        .field(
            sharing.hint(
                "Sharing lets the account's other non-public repositories use and read them.",
            ),
        )
        .field(
            rerun.hint(
                "For jobs whose runner was lost or shut down. Deployments are never repeated.",
            ),
        )
        .submit("Save policy")
}

fn limits_form(page: &PageContext, input: LimitsForm, inherited: &Limits, errors: &Errors) -> Form {
    let priority = format!(
        "Jobs with a higher number start first. Leave it empty to inherit {}.",
        text(inherited.priority)
    );
    let minutes = format!(
        "0 means no limit. Leave it empty to inherit {}.",
        text(inherited.monthly_minutes)
    );
    let minutes = Field::input("number", "monthly_minutes", "Minutes per month")
        .value(input.monthly_minutes)
        .hint(minutes);
    let running = format!(
        "0 means no limit. Leave it empty to inherit {}.",
        text(inherited.max_running_jobs)
    );
    let running = Field::input("number", "max_running_jobs", "Jobs that run at once")
        .value(input.max_running_jobs)
        .hint(running);
    let bytes = storage::field(input.max_storage_bytes, inherited.max_storage_bytes);
    page.form("/limits", errors)
        .edit_on(page.path(""))
        .field(
            Field::input("number", "priority", "Priority")
                .value(input.priority)
                .hint(priority),
        )
        .field_if(page.kind != ScopeKind::Repository, minutes)
        .field_if(page.kind != ScopeKind::Repository, running)
        .field_if(page.kind != ScopeKind::Repository, bytes)
        .submit("Save limits")
}

fn figures(
    ActionPolicy {
        limits,
        inherited_limits,
        used_minutes,
        used_storage_bytes,
        ..
    }: &ActionPolicy,
) -> Markup {
    let most = limits
        .monthly_minutes
        .or(inherited_limits.monthly_minutes)
        .unwrap_or(0)
        .unsigned_abs();
    let priority = Stat::new(
        "Priority of jobs",
        text(limits.priority.or(inherited_limits.priority)),
    );
    html! {
        div.grid {
            @if let Some(used) = *used_minutes {
                (Stat::new("Minutes this month", frontend_ui::format::number(used)).note(quota(used, most)))
            }
            @if let Some(used) = *used_storage_bytes {
                (storage::tile(used, limits.max_storage_bytes.or(inherited_limits.max_storage_bytes)))
            }
            @if let Some(jobs @ 1..) = limits.max_running_jobs.or(inherited_limits.max_running_jobs) {
                (Stat::new("Jobs that run at once", jobs.to_string()).note("Further jobs stay queued"))
            }
            (priority.note(limits.priority.map_or("Inherited", |_| "Set here")))
        }
    }
}

async fn render(page: &PageContext, refused: Refused, errors: &Errors) -> PageResult {
    let (policy, none) = (page.policy().await?, Errors::new());
    let Options {
        token_can_write,
        fork_approval,
        retention_days,
        is_shared,
        rerun_interrupted,
        trust_mirror,
    } = policy.options;
    let mut options = (
        OptionsForm {
            token_can_write,
            fork_approval,
            retention_days: text(retention_days),
            is_shared,
            rerun_interrupted,
            trust_mirror,
        },
        &none,
    );
    let mut limits = (
        LimitsForm {
            priority: text(policy.limits.priority),
            monthly_minutes: text(policy.limits.monthly_minutes),
            max_running_jobs: text(policy.limits.max_running_jobs),
            max_storage_bytes: storage::format(policy.limits.max_storage_bytes),
        },
        &none,
    );
    match refused {
        Refused::Neither => {}
        Refused::Options(input) => options = (input, errors),
        Refused::Limits(input) => limits = (input, errors),
    }
    let description = match page.kind {
        ScopeKind::Repository => "The repository inherits from its owner what is not set here.",
        _ => {
            "The defaults of the account's repositories. What is not set here comes from the site."
        }
    };
    let job_api = super::job_api::section(page).await?;
    let content = html! {
        (Heading::section("Policy").description(description))
        (options_form(page, options.0, &policy.inherited_options, options.1))
        (job_api)
        (Heading::section("Limits").description("Only site administrators can change these."))
        (figures(&policy))
        @if page.visitor.user().is_some_and(|user| user.is_admin) {
            (limits_form(page, limits.0, &policy.inherited_limits, limits.1))
        }
    };
    page.render("Actions", content, errors).await
}
