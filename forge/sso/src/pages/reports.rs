//! The administrators' pages that show what a provider sent, and a sign-in that only tests.

use std::collections::BTreeSet;

use axum::response::{IntoResponse, Response};
use frontend_ui::components::{Alert, Button, EmptyState, Heading, Tone, badge, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::form::{self, CsrfForm, Form};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{AdminUser, Visitor};
use maud::{Markup, html};
use serde::Deserialize;

use crate::attempt::Intent;
use crate::error::SsoError;
use crate::grants;
use crate::identity::Identity;
use crate::pages::{ADMINISTRATION_PATH, NamedProvider, sign_in};
use crate::provider::Provider;
use crate::reports::{self, ACCEPTED, Effect, REFUSED, Report, Summary, TEST};
use crate::trace::{Field, Trace};

#[derive(Deserialize)]
pub(super) struct TestForm {
    /// The user to look up in a directory.
    #[serde(default)]
    login: String,
}

fn list_path(provider: &Provider) -> String {
    format!("{ADMINISTRATION_PATH}/{}", provider.name)
}

/// `GET /-/admin/sso/{provider}`: lists the recent sign-ins, or shows the one that `report` names.
pub(super) async fn show(
    visitor: Visitor,
    _: AdminUser,
    NamedProvider(provider): NamedProvider,
) -> Result<Response, PageError> {
    let summaries = reports::list(&visitor.state().forge.db, &provider).await?;
    let title = &format!("Sign-ins with {}", provider.label);
    let content = match visitor.query("report") {
        Some(wanted) => {
            let summary = summaries.iter().find(|it| it.fingerprint == wanted);
            let summary = summary.ok_or_else(PageError::not_found)?;
            Box::pin(details(&visitor, &provider, summary)).await?
        }
        None => html! {
            (Heading::page(title).description("The latest sign-in of each user in the past week, and recent errors."))
            div.stack {
                (test_form(&visitor, &provider))
                (list(&visitor, &provider, &summaries))
            }
        },
    };
    Ok(Page { title, content }.in_administration(&visitor))
}

/// `POST /-/admin/sso/{provider}/test`: looks a user up in a directory, or leaves for the provider.
pub(super) async fn test(
    visitor: Visitor,
    _: AdminUser,
    NamedProvider(provider): NamedProvider,
    CsrfForm(form): CsrfForm<TestForm>,
) -> Result<Response, PageError> {
    let identity = match provider.directory() {
        Some(ldap) => Box::pin(ldap.look_up(&visitor.state().runtime, form.login.trim())).await,
        None => match sign_in::begin(&visitor, &provider, "/", Intent::Test).await {
            Ok((url, cookie)) => return Ok(sign_in::leave(&visitor, &provider, &url, cookie)),
            Err(error) => Err(error),
        },
    };
    finish_test(&visitor, &provider, identity).await
}

/// Stores the report of a test and leads to it. No account changes.
pub(super) async fn finish_test(
    visitor: &Visitor,
    provider: &Provider,
    identity: Result<Identity, SsoError>,
) -> Result<Response, PageError> {
    let path = list_path(provider);
    let next = match identity {
        Ok(identity) => {
            let report = reports::record_test(visitor.state(), provider, &identity).await?;
            redirect(format!("{path}?report={report}"))
        }
        Err(SsoError::Db(error)) => return Err(error.into()),
        Err(error) => redirect(path).error(format!("The test failed: {error}.")),
    };
    Ok(next.into_response())
}

fn test_form(visitor: &Visitor, provider: &Provider) -> Markup {
    let form = Form::post(visitor, format!("{}/test", list_path(provider)));
    let login = form::Field::text("login", "Directory login").required();
    html! {
        div.card { div.inside {
            p { "A test shows what the provider sends and how it is mapped. It signs nobody in and changes no account." }
            @if provider.directory().is_some() {
                (form.field(login).submit("Look up"))
            } @else {
                (form.full_load().inline(Button::submit("Test a sign-in")))
            }
        } }
    }
}

fn outcome(summary: &Summary) -> Markup {
    html! {
        @match summary.outcome.as_str() {
            ACCEPTED => (badge(Tone::Success, "Accepted")),
            REFUSED => (badge(Tone::Warning, "Refused")),
            _ => (badge(Tone::Danger, "Failed")),
        }
        @if summary.kind == TEST { (badge(Tone::Info, "Test")) }
    }
}

fn list(visitor: &Visitor, provider: &Provider, summaries: &[Summary]) -> Markup {
    let path = list_path(provider);
    html! {
        @if summaries.is_empty() {
            (EmptyState::new(icons::LuLogIn, "No recent sign-ins", "Sign-ins and their errors appear here."))
        } @else {
            div.card { ul.list {
                @for summary in summaries {
                    li {
                        div.row {
                            a.name.wrap href={ (path) "?report=" (summary.fingerprint) } { (user_name(summary)) }
                            (outcome(summary))
                        }
                        p.wrap { (summary.message) }
                        div.meta { (relative_time(visitor, summary.created)) }
                    }
                }
            } }
        }
    }
}

fn user_name(summary: &Summary) -> &str {
    match summary.login.as_str() {
        "" => "Unknown user",
        login => login,
    }
}

async fn details(
    visitor: &Visitor,
    provider: &Provider,
    summary: &Summary,
) -> Result<Markup, PageError> {
    let state = visitor.state();
    let report = reports::load(&state.forge.db, provider, summary).await?;
    let report = report.ok_or_else(PageError::not_found)?;
    let mut missing_teams = BTreeSet::new();
    for rule in &report.rules {
        if let Effect::Team(team) = &rule.effect
            && !grants::team_exists(state, team).await?
        {
            missing_teams.insert(team.as_str());
        }
    }
    let back = Button::link("All sign-ins", list_path(provider));
    Ok(html! {
        (Heading::page(format!("{} at {}", user_name(summary), provider.label)).action(back))
        div.stack {
            div.row { (outcome(summary)) span.faint { (relative_time(visitor, summary.created)) } }
            p.wrap { (summary.message) }
            @for note in &report.trace.notes { (Alert::warning(note)) }
            @if !report.fields.is_empty() { (fields(&report)) }
            @if !report.rules.is_empty() { (rules(&report, &missing_teams)) }
            @if !report.trace.claims.is_empty() { (claims(&report.trace)) }
        }
    })
}

fn table(title: &str, columns: [&str; 3], rows: Markup, omitted: usize) -> Markup {
    html! {
        section {
            (Heading::section(title))
            div.card.scroll tabindex="0" role="group" aria-label=(title) { table.data {
                thead { tr { @for column in columns { th scope="col" { (column) } } } }
                tbody { (rows) }
            } }
            @if omitted > 0 { p.faint { (omitted) " more are not shown." } }
        }
    }
}

fn fields(report: &Report) -> Markup {
    let label = |field: Field| match field {
        Field::Subject => "Identifier",
        Field::Login => "Login",
        Field::FullName => "Full name",
        Field::Email => "Email address",
        Field::PrincipalName => "Principal name",
        Field::Groups => "Number of groups",
    };
    let rows = html! {
        @for (field, value) in &report.fields {
            tr {
                td { (label(*field)) }
                td.wrap { @if value.is_empty() { span.faint { "none" } } @else { (value) } }
                td.mono.wrap { @if let Some(source) = report.trace.sources.get(field) { (source) } }
            }
        }
    };
    table("Mapping", ["Field", "Value", "Read from"], rows, 0)
}

fn rules(report: &Report, missing_teams: &BTreeSet<&str>) -> Markup {
    let rows = html! {
        @for rule in &report.rules {
            tr {
                td.mono.wrap { (rule.group) }
                td {
                    @match &rule.effect {
                        Effect::SignIn => "May sign in",
                        Effect::Administration => "Site administration",
                        Effect::Team(team) => {
                            (team)
                            @if missing_teams.contains(team.as_str()) { " " (badge(Tone::Danger, "No such team")) }
                        }
                    }
                }
                td {
                    @match rule.is_member {
                        Some(true) => (badge(Tone::Success, "Member")),
                        Some(false) => (badge(Tone::Neutral, "Not a member")),
                        None => (badge(Tone::Warning, "Unknown")),
                    }
                }
            }
        }
    };
    let columns = ["Group", "Gives", "User"];
    table(
        "Groups in the settings",
        columns,
        rows,
        report.omitted_rules,
    )
}

fn claims(trace: &Trace) -> Markup {
    let rows = html! {
        @for claim in &trace.claims {
            tr {
                td.mono.wrap { (claim.name) }
                td.mono.wrap {
                    @for value in &claim.values { div { (value) } }
                    @if claim.omitted > 0 { div.faint { "and " (claim.omitted) " more" } }
                }
                td { (claim.document) }
            }
        }
    };
    let columns = ["Name", "Values", "Found in"];
    table("What the provider sent", columns, rows, trace.omitted)
}
