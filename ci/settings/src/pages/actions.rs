//! The page of the actions that jobs use.

use ci_actions::{ActionScan, ActionUsage};
use frontend_code_ui::severity_badge;
use frontend_core::routing::get;
use frontend_ui::components::{EmptyState, Heading, Pager, Tone, badge};
use frontend_ui::form::Errors;
use frontend_ui::format::plural;
use frontend_ui::icons;
use maud::{Markup, html};

use super::{PageContext, PageResult, Routes};

pub(super) fn routes() -> Routes {
    Routes::new().route("/usage", get(show))
}

fn findings(scan: &ActionScan) -> Markup {
    html! {
        @if !scan.findings.is_empty() {
            details {
                summary { (plural(scan.total_count, "finding", "findings")) }
                @for it in &scan.findings {
                    p.wrap {
                        (severity_badge(it.severity)) " " (it.title) " "
                        span.mono.faint { (it.file_path) ":" (it.line_number) }
                    }
                }
            }
        }
        @for warning in &scan.warnings { p.faint.small { (warning) } }
    }
}

fn row(usage: &ActionUsage) -> Markup {
    let verdict = match usage
        .scan
        .as_ref()
        .map(|it| (it.findings.first(), it.warnings.is_empty()))
    {
        None => badge(Tone::Neutral, "not scanned yet"),
        Some((Some(worst), _)) => severity_badge(worst.severity),
        Some((None, true)) => badge(Tone::Success, "no findings"),
        Some((None, false)) => badge(Tone::Neutral, "partly checked"),
    };
    html! { li { div.grow {
        div.row { strong.mono.wrap { (usage.action) } (verdict) }
        div.meta {
            span.mono { (format!("{:.10}", usage.commit)) }
            span { @if usage.is_upstream { "From the upstream" } @else { "From this server" } }
            span { (plural(usage.uses, "use", "uses")) " in " (plural(usage.repositories, "repository", "repositories")) }
        }
        @if let Some(scan) = &usage.scan { (findings(scan)) }
    } } }
}

async fn show(page: PageContext) -> PageResult {
    let pager = Pager::new(&page.visitor);
    let usage = page.action_usage(pager.slice()).await?;
    let description =
        "The actions that jobs have downloaded in the last 30 days, and their security scans.";
    let content = html! {
        (Heading::section("Actions in use").description(description))
        @if usage.items.is_empty() {
            (EmptyState::new(icons::LuStore, "No actions in use", "Built-in actions are not listed. Others appear a minute after a job uses them."))
        } @else {
            div.card { ul.list { @for it in &usage.items { (row(it)) } } }
        }
        (pager.links(usage.total))
    };
    page.render("Actions in use", content, &Errors::new()).await
}
