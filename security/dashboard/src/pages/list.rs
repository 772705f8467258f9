//! The list of findings, and the dismissal of several.

use axum::response::{IntoResponse, Response};
use domain::Action;
use frontend_core::api::ApiError;
use frontend_ui::components::{Alert, EmptyState, Link, Menu, Pager, relative_time};
use frontend_ui::form::{CsrfForm, Errors, Form};
use frontend_ui::format::plural;
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::limits::PAGE_ROWS;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};
use platform_db::sql;
use review_findings::{Scope, State};
use review_findings_ui::rating_badge;
use scan_core::{Category, Severity};

use super::finding::{Dismissal, LongForm};
use crate::context::{Result, Selection};
use crate::entry::Entry;

/// The most sources that the filter offers.
const LISTED_SOURCES: u32 = 50;

pub(super) async fn show(_: CurrentUser, visitor: Visitor, it: Selection) -> Result<Response> {
    Box::pin(page(&visitor, it, &Dismissal::default(), &Errors::new())).await
}

pub(super) async fn dismiss(
    _: CurrentUser,
    visitor: Visitor,
    selection: Selection,
    CsrfForm(form): LongForm,
) -> Result<Response> {
    let (context, count) = (&selection.context, form.id.len() as u64);
    let result = if (1..=u64::from(PAGE_ROWS)).contains(&count) {
        Box::pin(form.apply(context, &form.id)).await
    } else {
        Err(ApiError::invalid(format!(
            "select 1 to {PAGE_ROWS} findings"
        )))
    };
    if let Err(error) = result {
        let errors = Errors::of("", error.message()).with_status(error.status());
        return Box::pin(page(&visitor, selection, &form, &errors)).await;
    }
    let next = redirect(context.path("/findings") + &visitor.query_with("page", "1"));
    let message = format!("Dismissed {}.", plural(count, "finding", "findings"));
    Ok(next.success(message).into_response())
}

async fn page(
    visitor: &Visitor,
    mut selection: Selection,
    input: &Dismissal,
    errors: &Errors,
) -> Result<Response> {
    let state = *selection.filter.state.get_or_insert(State::Open);
    let (context, pager) = (&selection.context, Pager::new(visitor));
    let found = selection.list(pager.slice()).await?;
    let mut sources = selection.restrict(sql!("SELECT DISTINCT f.scan_type FROM security_scans f"));
    sources.push(sql!("ORDER BY f.scan_type LIMIT $1", LISTED_SOURCES));
    let sources: Vec<String> = context.findings.db.fetch_all(sources.build()).await?;
    let is_editable = state == State::Open && context.allows(Action::Write);
    let list = html! { div.card { ul.list { @for entry in &found.items { li.entry.security-entry {
        @if is_editable {
            @let id = entry.finding.id.to_string();
            input type="checkbox" name="id" value=(id) checked[input.id.contains(&id)]
                aria-label={ "Select " (entry.finding.title) };
        }
        (row(visitor, entry, context.repository.is_none()))
    } } } } };
    let action =
        context.path("/findings") + &visitor.query_with("page", &pager.number().to_string());
    let title = &match selection.scope {
        Scope::DefaultBranch => "Findings".to_owned(),
        Scope::Pull(number) => format!("Findings of pull request #{number}"),
    };
    let content = html! {
        (context.heading(title).description(format!("{} {}", found.total, state.as_str())))
        @if let Some(error) = errors.get("") { (Alert::error(error)) }
        div.tools {
            div.button-group.grow { @for it in [State::Open, State::Dismissed, State::Fixed] {
                a.button href=(visitor.query_with("state", it.as_str()))
                    aria-current=[(it == state).then_some("true")] { (it.as_str()) }
            } }
            (menu(visitor, "Severity", Severity::ALL.iter().rev().map(|it| it.as_str())))
            (menu(visitor, "Category", Category::ALL.iter().filter(|it| it.is_security()).map(|it| it.as_str())))
            (menu(visitor, "Source", sources.iter().map(String::as_str)))
        }
        @if found.items.is_empty() {
            (EmptyState::new(icons::LuShieldCheck, format!("No {} findings here", state.as_str()),
                "Choose other filters, or check the latest scans in the overview."))
        } @else if is_editable {
            (input.fields(Form::post(visitor, action).markup(&list)).submit("Dismiss selected"))
        } @else { (list) }
        (pager.links(found.total))
    };
    Ok(context
        .render(visitor, Page { title, content }, errors)
        .await)
}

fn menu<'a>(visitor: &Visitor, label: &str, values: impl Iterator<Item = &'a str>) -> Menu {
    let name = label.to_lowercase();
    let current = visitor.query(&name).unwrap_or_default();
    let link =
        |text, it: &str| Link::new(text, visitor.query_with(&name, it)).current(it == current);
    let menu = Menu::new(html! { (label) @if !current.is_empty() { ": " (current) } }).right();
    menu.links([link("any", "")])
        .links(values.map(|it| link(it, it)))
}

fn row(visitor: &Visitor, entry: &Entry, shows_repository: bool) -> Markup {
    let it = &entry.finding;
    html! {
        div.grow {
            a.name href=(entry.path()) { (it.title) } " " (rating_badge(it.severity, it.is_unrated))
            div.meta {
                @if shows_repository { span { (entry.repository) } }
                @if !it.path.is_empty() { span.mono { (it.path) @if it.line > 0 { ":" (it.line) } } }
                span { (it.category) ", by " (it.sources.join(", ")) }
                span { "found " (relative_time(visitor, it.created_at)) }
                @if let Some(reason) = it.dismissed_reason { span { (reason.as_str()) } }
            }
        }
    }
}
