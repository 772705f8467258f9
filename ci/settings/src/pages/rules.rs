//! The page of the rules for actions, labels and ID tokens.

use frontend_core::routing::{get, post};
use frontend_ui::components::{Alert, Heading};
use frontend_ui::form::{CsrfForm, Errors, Field};
use maud::{Markup, html};
use serde::Deserialize;

use super::{LongForm, PageContext, PageResult, Routes, lines};
use crate::rules::{AllowedActions, CiRules, MissingRunnerLabels};

pub(super) fn routes() -> Routes {
    Routes::new()
        .route("/rules", get(show))
        .route("/rules/actions", post(save_actions))
        .route("/rules/labels", post(save_labels))
        .route("/rules/id-token", post(save_subject))
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct ActionsForm {
    allowed: String,
    blocked: String,
    only_listed: Option<String>,
    require_pinning: Option<String>,
    allow_unchecked_runners: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct LabelsForm {
    wait: String,
    skip: String,
    fail: String,
}

#[derive(Deserialize)]
struct SubjectForm {
    use_immutable_subject: Option<bool>,
}

/// Splits a text area at line breaks, and at the commas that GitHub's lists have.
fn split(text: &str) -> Vec<String> {
    text.split(',').flat_map(lines).map(str::to_owned).collect()
}

async fn show(page: PageContext) -> PageResult {
    render(&page, &page.rules().await?, &Errors::new(), &Errors::new()).await
}

async fn save_actions(page: PageContext, CsrfForm(form): LongForm<ActionsForm>) -> PageResult {
    let input = AllowedActions {
        allowed: Some(split(&form.allowed))
            .filter(|it| form.only_listed.is_some() || !it.is_empty()),
        blocked: split(&form.blocked),
        require_pinning: form.require_pinning.is_some(),
        allow_unchecked_runners: form.allow_unchecked_runners.is_some(),
    };
    let errors = match page.set_allowed_actions(&input).await {
        Ok(()) => return page.done("/rules", "The rules for actions were saved."),
        Err(error) => Errors::from_failure("", &error),
    };
    let mut rules = page.rules().await?;
    rules.own.actions = input;
    render(&page, &rules, &errors, &Errors::new()).await
}

async fn save_labels(page: PageContext, CsrfForm(form): LongForm<LabelsForm>) -> PageResult {
    let [wait, skip, fail] = [form.wait, form.skip, form.fail].map(|it| split(&it));
    let input = MissingRunnerLabels { wait, skip, fail };
    let errors = match page.set_label_rules(&input).await {
        Ok(()) => return page.done("/rules", "The rules for labels were saved."),
        Err(error) => Errors::from_failure("", &error),
    };
    let mut rules = page.rules().await?;
    rules.own.labels = input;
    render(&page, &rules, &Errors::new(), &errors).await
}

async fn save_subject(page: PageContext, CsrfForm(form): CsrfForm<SubjectForm>) -> PageResult {
    page.set_subject_ids(form.use_immutable_subject).await?;
    page.done("/rules", "The subject of ID tokens was saved.")
}

fn list_field(name: &str, label: &str, patterns: &[String], hint: &str) -> Field {
    let field = Field::textarea(name, label).rows(3).monospace();
    field.value(patterns.join("\n")).hint(hint)
}

/// Renders an inherited list as a sentence, unless it is empty.
fn sentence(start: &str, patterns: &[String]) -> Markup {
    html! { @if !patterns.is_empty() { " " (start) " " span.mono.wrap { (patterns.join(", ")) } "." } }
}

fn inherited(level: &str, sentences: &Markup) -> Markup {
    html! { @if !sentences.0.is_empty() { (Alert::info(html! { strong { "From the " (level) ":" } (sentences) })) } }
}

fn actions(page: &PageContext, rules: &CiRules, errors: &Errors) -> Markup {
    let own = &rules.own.actions;
    let allowed = own.allowed.as_deref();
    let examples = "One pattern per line, such as actions/*, acme/deploy@v2 or docker://alpine. \
                    An empty list allows all.";
    let unchecked = "Gitea's runner cannot check the actions inside other actions. \
                     Otherwise its jobs with actions fail while these rules restrict anything.";
    let is_closed = allowed.is_some_and(<[String]>::is_empty);
    let form = page
        .form("/rules/actions", errors)
        .edit_on(page.path("/rules"))
        .field(list_field(
            "allowed",
            "Allowed",
            allowed.unwrap_or_default(),
            examples,
        ))
        .field(Field::checkbox(
            "only_listed",
            "Allow none if the list is empty",
            is_closed,
        ))
        .field(list_field(
            "blocked",
            "Blocked",
            &own.blocked,
            "These are refused even if they are allowed.",
        ))
        .field(Field::checkbox(
            "require_pinning",
            "Require full commit ids and image digests",
            own.require_pinning,
        ))
        .field(
            Field::checkbox(
                "allow_unchecked_runners",
                "Allow unchecked runners",
                own.allow_unchecked_runners,
            )
            .hint(unchecked),
        );
    let description = "For actions, reusable workflows and docker:// steps. The rules of the site, the \
                       owner and the repository all apply, and the repository's administrators see them.";
    html! {
        (Heading::section("Allowed actions").description(description))
        @for outer in &rules.inherited {
            (inherited(outer.level, &html! {
                @if let Some(allowed) = &outer.actions.allowed {
                    @if allowed.is_empty() { " Only paths in the same repository are allowed." }
                    (sentence("Allow only", allowed))
                }
                (sentence("Block", &outer.actions.blocked))
                @if outer.actions.require_pinning { " Require full commit ids and image digests." }
            }))
        }
        (form.submit("Save actions"))
    }
}

fn labels(page: &PageContext, rules: &CiRules, errors: &Errors) -> Markup {
    let own = &rules.own.labels;
    let skip =
        "One pattern per line, such as windows-* or macos-*. A required check fails instead.";
    let fail = "* fails all that are not skipped.";
    let wait = "Exceptions to these lists and to inherited ones.";
    let form = page
        .form("/rules/labels", errors)
        .edit_on(page.path("/rules"))
        .field(list_field("skip", "Labels to skip", &own.skip, skip))
        .field(list_field("fail", "Labels to fail", &own.fail, fail))
        .field(list_field("wait", "Labels to wait for", &own.wait, wait));
    let description = "Without a rule they wait for 24 hours. Jobs always wait for autoscaled runners, \
                       and for those that have been offline for less than a day.";
    html! {
        (Heading::section("Jobs without a runner").description(description))
        @for outer in &rules.inherited {
            (inherited(outer.level, &html! {
                (sentence("Skip", &outer.labels.skip)) (sentence("Fail", &outer.labels.fail)) (sentence("Wait for", &outer.labels.wait))
            }))
        }
        (form.id("labels").submit("Save labels"))
    }
}

fn subject(page: &PageContext, rules: &CiRules) -> Markup {
    let mut outer = rules.inherited.iter().rev();
    let default = match outer.find_map(|it| it.id_token.use_immutable_subject) {
        Some(true) => "Default: Names and ids",
        _ => "Default: Names",
    };
    let choices = [("", default), ("false", "Names"), ("true", "Names and ids")];
    let own = rules.own.id_token.use_immutable_subject;
    let field = Field::select("use_immutable_subject", "Subject", choices)
        .value(own.map(|it| it.to_string()).unwrap_or_default())
        .hint(html! {
            "Update your trust policies when you change it."
            @if let Some(prefix) = &rules.sub_claim_prefix { " It now starts with " code.wrap { (prefix) } "." }
        });
    let description = "A cloud provider trusts the subject. A repository whose name, or whose owner’s name, had \
                       another holder always has ids in it, until a site administrator frees the name.";
    html! {
        (Heading::section("ID tokens").description(description))
        (page.form("/rules/id-token", &Errors::new()).edit_on(page.path("/rules")).field(field).submit("Save subject"))
    }
}

async fn render(
    page: &PageContext,
    rules: &CiRules,
    of_actions: &Errors,
    of_labels: &Errors,
) -> PageResult {
    let content = html! { (actions(page, rules, of_actions)) (labels(page, rules, of_labels)) (subject(page, rules)) };
    let errors = if of_actions.is_empty() {
        of_labels
    } else {
        of_actions
    };
    page.render("Rules", content, errors).await
}
