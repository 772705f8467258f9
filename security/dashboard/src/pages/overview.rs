//! The overview of a repository or an owner.

use axum::response::{IntoResponse, Response};
use domain::{Action, Repository};
use frontend_core::api::ApiError;
use frontend_ui::components::{
    Alert, Button, Chart, EmptyState, Heading, Pager, Stat, Tone, badge, counter, relative_time,
};
use frontend_ui::form::{CsrfForm, Errors, Form};
use frontend_ui::format::{number, plural};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{redirect, redirect_back};
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};
use platform_db::{SqlBuilder, sql};
use review_findings::{Scan, ScanStatus, Scope};
use review_findings_ui::severity_tone;
use runtime::Timestamp;
use scan_core::Severity;
use serde::Deserialize;

use super::{SETTINGS_PATH, commit_link};
use crate::context::{Context, Result, Selection};
use crate::summary::{SecurityTrendDay, TREND_DAYS};
use crate::unchecked::{AcceptUncheckedOption, IS_INCOMPLETE};

pub(super) async fn show(_: CurrentUser, visitor: Visitor, it: Selection) -> Result<Response> {
    let (context, title) = (&it.context, "Security overview");
    let content = match &context.repository {
        _ if it.scope != Scope::DefaultBranch => return Err(ApiError::not_found()),
        Some(repository) => Box::pin(of_repository(&visitor, &it, repository)).await?,
        None => Box::pin(of_owner(&visitor, &it)).await?,
    };
    let page = Page { title, content };
    Ok(context.render(&visitor, page, &Errors::new()).await)
}

fn report(context: &Context, label: &str, path: &str) -> Button {
    Button::link(label, context.path(path)).icon(icons::LuDownload)
}

async fn of_repository(visitor: &Visitor, it: &Selection, repo: &Repository) -> Result<Markup> {
    let (context, name) = (&it.context, repo.full_name());
    let policy = context.findings.policy(repo).await?;
    let scans = context.findings.scans(repo.key, it.scope).await?;
    let state = html! {
        "Findings on the default branch. Push protection: " strong { (policy.push_protection.as_str()) } ". "
        @if context.allows(Action::Administer) { a href={ "/" (name) (SETTINGS_PATH) } { "Change settings" } }
    };
    let mut heading = context.heading("Security overview").description(state);
    if !scans.is_empty() {
        heading = heading.action(report(context, "CSV report", "/report.csv"));
        heading = heading.action(report(context, "SARIF report", "/report.sarif"));
    }
    if policy.scanning && context.allows(Action::Write) {
        let button = Button::submit("Scan now").primary();
        heading = heading.action(Form::post(visitor, context.path("/scan")).inline(button));
    }
    Ok(html! {
        (heading)
        @if !policy.scanning { (Alert::warning("Scanning is off. An administrator can turn it on in the settings.")) }
        @if scans.is_empty() {
            (EmptyState::new(icons::LuShieldCheck, "No scans yet",
                "Push to the default branch to have it scanned for secrets, weak code and vulnerable dependencies."))
        } @else {
            (figures(it).await?)
            (Heading::section("Latest scans"))
            div.card { ul.list { @for scan in &scans { (scan_row(visitor, &name, scan)) } } }
        }
    })
}

fn scan_row(visitor: &Visitor, repository: &str, scan: &Scan) -> Markup {
    let (tone, status) = match scan.status {
        ScanStatus::Completed if scan.is_partial => (Tone::Warning, "ended early"),
        ScanStatus::Completed if scan.unchecked_count > 0 => (Tone::Warning, "not fully checked"),
        ScanStatus::Completed => (Tone::Success, "completed"),
        ScanStatus::Failed => (Tone::Danger, "failed"),
        status => (Tone::Info, status.as_str()),
    };
    let unlisted = scan.skipped_count.saturating_sub(scan.skipped.len() as u64);
    html! {
        li {
            div.row {
                span.name { (scan.source) } (badge(tone, status))
                span.end.faint.small {
                    (commit_link(repository, &scan.commit_sha)) " · "
                    (relative_time(visitor, scan.completed_at.unwrap_or(scan.started_at)))
                }
            }
            @for warning in &scan.warnings { p { (warning) } }
            @if scan.skipped_count > 0 {
                details {
                    summary { (plural(scan.skipped_count, "file", "files")) " skipped" @if scan.unchecked_count > 0 { ", of which " (number(scan.unchecked_count)) " needed a check" } }
                    ul { @for file in &scan.skipped { li { (file) } } @if unlisted > 0 { li { (unlisted) " more" } } }
                }
            }
        }
    }
}

/// A repository's name, its open findings from critical to low, the end of its latest scan, its unchecked files
/// and its incomplete scans.
type Risk = (String, u64, u64, u64, u64, Option<Timestamp>, u64, u64);

async fn of_owner(visitor: &Visitor, it: &Selection) -> Result<Markup> {
    let (context, pager) = (&it.context, Pager::new(visitor));
    let count = |name| format!("count(CASE WHEN f.severity = '{name}' THEN 1 END) AS {name}");
    let counts = ["critical", "high", "medium", "low"].map(count).join(", ");
    let scans = "FROM security_scans s WHERE s.repository_id = r.id AND s.pull_number = 0";
    let select = format!(
        "SELECT r.name, {counts}, (SELECT max(s.completed_at) {scans} AND s.status = 'completed') AS scanned, \
         (SELECT CAST(coalesce(sum(s.unchecked_count), 0) AS BIGINT) {scans}) AS unchecked, \
         (SELECT count(*) {scans} AND {IS_INCOMPLETE}) AS incomplete FROM repositories r \
         JOIN users u ON u.id = r.owner_id LEFT JOIN security_findings f ON f.repository_id = r.id \
         AND f.pull_number = 0 AND f.resolved_at IS NULL AND NOT EXISTS (SELECT 1 FROM security_dismissals d \
         WHERE d.repository_id = f.repository_id AND d.fingerprint = f.fingerprint)"
    );
    let order =
        "GROUP BY r.id, r.name ORDER BY critical DESC, high DESC, medium DESC, low DESC, r.name";
    let mut query = SqlBuilder::new(sql!(select));
    let query = query.push(context.writable()).push(sql!(order)).build();
    let page = context.findings.db.fetch_page::<Risk>(query, pager.slice());
    let page = page.await?;
    let text = "Findings on the default branches of the repositories that you can push to.";
    let heading = context.heading("Security overview").description(text);
    Ok(html! {
        @if page.total == 0 {
            (EmptyState::new(icons::LuShieldCheck, "No repositories to show",
                "This page covers the repositories that you can push to. Create one, or ask for write access."))
        } @else {
            (heading.action(report(context, "CSV report", "/report.csv")))
            (figures(it).await?)
            (Heading::section("Repositories by risk"))
            div.card.scroll { table.data {
                thead { tr {
                    th { "Repository" } th.number { "Critical" } th.number { "High" }
                    th.number.optional { "Medium" } th.number.optional { "Low" } th { "Not checked" } th.optional { "Scanned" }
                } }
                tbody { @for (name, critical, high, medium, low, scanned, unchecked, incomplete) in &page.items { tr {
                    td { a.name href={ "/" (context.namespace.owner.name) "/" (name) "/security" } { (name) } }
                    td.number { (critical) } td.number { (high) }
                    td.number.optional { (medium) } td.number.optional { (low) }
                    td {
                        @if scanned.is_none() { (badge(Tone::Warning, "everything")) }
                        @else if *incomplete > 0 { (badge(Tone::Warning, "incomplete scan")) }
                        @else if *unchecked > 0 { (badge(Tone::Warning, plural(*unchecked, "file", "files"))) }
                        @else { "–" }
                    }
                    td.optional { @if let Some(time) = scanned { (relative_time(visitor, *time)) } @else { "never" } }
                } } }
            } }
            (pager.links(page.total))
        }
    })
}

/// Renders the counts and the trend.
async fn figures(selection: &Selection) -> Result<Markup> {
    let (summary, list) = (
        selection.summary().await?,
        selection.context.path("/findings"),
    );
    let (days, new, fixed): (_, Count, Count) = (&summary.trend, |it| it.new, |it| it.fixed);
    let sum = |days: &[SecurityTrendDay], count: Count| days.iter().map(count).sum::<u64>();
    let weeks = Vec::from_iter(days.rchunks(7).rev());
    let open = Chart::line("Open findings", days.iter().map(|it| &it.date[5..]));
    let changes = Chart::bars("Changes by week", weeks.iter().map(|it| &it[0].date[5..]))
        .series("fixed", weeks.iter().map(|week| sum(week, fixed)))
        .series("new", weeks.iter().map(|week| sum(week, new)));
    let median = match summary.median_seconds_to_fix {
        None => "–".to_owned(),
        Some(seconds @ 172_800..) => plural(seconds / 86_400, "day", "days"),
        Some(seconds @ 7200..) => plural(seconds / 3600, "hour", "hours"),
        Some(seconds) => plural(seconds.div_ceil(60), "minute", "minutes"),
    };
    let period = format!("in the last {TREND_DAYS} days");
    Ok(html! {
        @if let Some(counts) = summary.not_checked.describe() {
            (Alert::warning(format!("Not checked: {counts}. There may be more problems than these counts show; the list below has the details.")))
        }
        div.grid.security-figures { @for severity in Severity::ALL.iter().rev() {
            @let count = summary.open_by_severity.get(severity.as_str()).copied().unwrap_or(0);
            (Stat::new(severity.as_str(), number(count)).href(format!("{list}?severity={severity}"))
                .tone(if count > 0 { severity_tone(*severity) } else { Tone::Neutral }))
        } }
        div.tools {
            a href=(list) { (plural(summary.open, "open finding", "open findings")) }
            @for (category, count) in &summary.open_by_category {
                a.button.small href={ (list) "?category=" (category) } { (category) (counter(*count)) }
            }
        }
        div.grid { (open.series("open", days.iter().map(|it| it.open))) (changes) }
        div.grid.security-figures {
            (Stat::new("New", number(sum(days, new))).note(&period))
            (Stat::new("Fixed", number(sum(days, fixed))).note(&period))
            (Stat::new("Dismissed", number(sum(days, |it| it.dismissed))).note(&period))
            (Stat::new("Median time to fix", median).note(&period))
        }
    })
}

type Count = fn(&SecurityTrendDay) -> u64;

#[derive(Deserialize)]
pub(super) struct ScanForm {
    pull: Option<u64>,
    redirect_to: Option<String>,
}

pub(super) async fn scan(
    _: CurrentUser,
    visitor: Visitor,
    context: Context,
    CsrfForm(form): CsrfForm<ScanForm>,
) -> Result<Response> {
    context.rescan(form.pull.unwrap_or(0).into()).await?;
    let back = || redirect_back(&visitor, context.path(""));
    let next = form.redirect_to.map_or_else(back, redirect);
    Ok(next.success("The scan was queued.").into_response())
}

pub(super) async fn accept_unchecked(
    _: CurrentUser,
    context: Context,
    CsrfForm(form): CsrfForm<AcceptUncheckedOption>,
) -> Result<Response> {
    context.accept_unchecked(&form).await?;
    let tab = format!(
        "/{}/pulls/{}/review",
        context.repository()?.full_name(),
        form.pull
    );
    Ok(redirect(tab)
        .success("The files were accepted.")
        .into_response())
}
