//! The page of one finding, its dismissal and its reopening.

use axum::response::{IntoResponse, Response};
use domain::{Action, Repository};
use frontend_core::api::ApiError;
use frontend_core::request::encode_path;
use frontend_markup::highlight::{Highlighter, Language, line_number};
use frontend_ui::components::{Alert, Button, Heading, Tone, badge, external_link, relative_time};
use frontend_ui::form::{CsrfForm, Errors, Field, Form};
use frontend_ui::format::encode_query;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{local_path, redirect};
use frontend_ui::visitor::{CurrentUser, Visitor};
use git_id::ObjectId;
use git_services::Services;
use git_store::View;
use maud::{Markup, html};
use platform_db::sql;
use review_findings::DismissReason::{self, FalsePositive, Revoked, UsedInTests, WontFix};
use review_findings::limits::TEXT_CHARS;
use review_findings::{Scope, State, StoredFinding, read_file};
use review_findings_ui::rating_badge;
use scan_core::{Category, MAX_SOURCE_BYTES, TextFile, excerpt};
use serde::Deserialize;

use super::commit_link;
use crate::context::{Context, Result};
use crate::entry::Entry;

const REASONS: [DismissReason; 4] = [FalsePositive, WontFix, UsedInTests, Revoked];
/// The lines that are shown before and after a finding's.
const CONTEXT_LINES: u32 = 4;
/// The most lines that are shown, and the most characters of each.
const SHOWN_LINES: usize = 30;
const LINE_CHARS: usize = 400;

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Dismissal {
    /// The findings that are selected in a list.
    pub(super) id: Vec<String>,
    reason: String,
    comment: String,
    redirect_to: String,
}

/// A form with room for a comment of characters that take 12 bytes when encoded.
pub(super) type LongForm = CsrfForm<Dismissal, { 16 * TEXT_CHARS }>;

impl Dismissal {
    pub(super) fn fields(&self, form: Form) -> Form {
        let reasons = REASONS.map(|it| (it.as_str(), it.as_str()));
        let comment = Field::text("comment", "Comment").max_length(TEXT_CHARS);
        let hint = "Readers of any pull request with the same finding can see it.";
        form.field(Field::select("reason", "Reason", reasons).value(&self.reason))
            .field(comment.value(&self.comment).hint(hint))
    }

    pub(super) async fn apply(&self, context: &Context, ids: &[String]) -> Result<()> {
        let reason = REASONS.into_iter().find(|it| it.as_str() == self.reason);
        let reason = reason.ok_or_else(|| ApiError::invalid("choose one of the reasons"))?;
        let (mut entries, dismissal) = (Vec::new(), Some((reason, self.comment.trim())));
        for id in ids {
            entries.push(context.entry(id).await?);
        }
        context.set_dismissal(&entries, dismissal).await
    }

    fn done(&self, context: &Context, message: &str) -> Response {
        let own = context.path(&format!("/findings/{}", context.id));
        let next = redirect(local_path(&self.redirect_to).unwrap_or(&own));
        next.success(message).into_response()
    }
}

pub(super) async fn show(visitor: Visitor, context: Context) -> Result<Response> {
    Box::pin(page(
        &visitor,
        &context,
        &Dismissal::default(),
        &Errors::new(),
    ))
    .await
}

pub(super) async fn dismiss(
    _: CurrentUser,
    visitor: Visitor,
    context: Context,
    CsrfForm(form): LongForm,
) -> Result<Response> {
    let Err(error) = Box::pin(form.apply(&context, std::slice::from_ref(&context.id))).await else {
        return Ok(form.done(&context, "The finding was dismissed."));
    };
    let errors = Errors::of("", error.message()).with_status(error.status());
    Box::pin(page(&visitor, &context, &form, &errors)).await
}

pub(super) async fn reopen(_: CurrentUser, it: Context, form: LongForm) -> Result<Response> {
    it.set_dismissal(&[it.entry(&it.id).await?], None).await?;
    Ok(form.0.done(&it, "The dismissal was withdrawn."))
}

async fn page(
    visitor: &Visitor,
    context: &Context,
    input: &Dismissal,
    errors: &Errors,
) -> Result<Response> {
    let (entry, repository) = (context.entry(&context.id).await?, context.repository()?);
    let (it, name) = (&entry.finding, &entry.repository);
    let code = Box::pin(code(context, repository, it)).await;
    let update = Box::pin(crate::update::section(visitor, context, &entry)).await?;
    let tone = match it.state {
        State::Open => Tone::Warning,
        State::Dismissed => Tone::Neutral,
        State::Fixed => Tone::Success,
    };
    let form = |action| Form::post(visitor, entry.path() + action);
    let file = format!(
        "/{name}/src/commit/{}/{}",
        it.commit_sha,
        encode_path(&it.path)
    );
    let content = html! {
        (Heading::page(html! { span.wrap { (it.title) } })
            .description(html! { (badge(tone, it.state.as_str())) " " (rating_badge(it.severity, it.is_unrated)) }))
        @if let Some(error) = errors.get("") { (Alert::error(error)) }
        div.columns {
            div {
                @if !it.path.is_empty() { div.card {
                    header {
                        // An uploaded SBOM is no file of the repository.
                        a.mono.wrap href=[(!it.path.starts_with("sbom:")).then(|| format!("{file}#L{}", it.line))] { (it.path) @if it.line > 0 { ":" (it.line) } }
                    }
                    @if let Some(code) = code { (code) }
                } }
                @for (title, text) in [("Description", &it.description), ("Remediation", &it.remediation)] {
                    @if !text.is_empty() { (Heading::section(title)) p.wrap { (text) } }
                }
                @if let Some(fix) = &it.fix {
                    (Heading::section("Suggested replacement")) pre.box tabindex="0" { (fix) }
                }
                (update)
                @if it.category == Category::Secret && context.allows(Action::Administer) {
                    (Heading::section("Purge").description("After revoking the secret, remove it from the history for good."))
                    p { (Button::link("Purge the files", format!("/{name}/settings/purges?finding={}", it.id))) }
                }
                @if context.allows(Action::Write) && it.state == State::Open {
                    (Heading::section("Dismiss").description("It stays dismissed in the whole repository."))
                    (input.fields(form("/dismiss").hidden("redirect_to", &input.redirect_to)).submit("Dismiss"))
                } @else if context.allows(Action::Write) && it.state == State::Dismissed {
                    (form("/reopen").inline(Button::submit("Reopen")))
                }
            }
            aside { (properties(visitor, &entry)) }
        }
    };
    let visitor = match it.scope {
        Scope::DefaultBranch => visitor,
        Scope::Pull(_) => &visitor.under_tab(format!("/{name}/pulls")),
    };
    let title = &it.title;
    Ok(context
        .render(visitor, Page { title, content }, errors)
        .await)
}

fn properties(visitor: &Visitor, entry: &Entry) -> Markup {
    let (it, name) = (&entry.finding, &entry.repository);
    html! {
        dl.properties {
            @if let Scope::Pull(number) = it.scope {
                dt { "Pull request" } dd { a href={ "/" (name) "/pulls/" (number) } { "#" (number) } }
            }
            dt { "Category" } dd { (it.category) }
            dt { "Rule" } dd.mono { (it.rule) }
            dt { "Sources" } dd { (it.sources.join(", ")) }
            @if let Some(id) = it.cwe { dt { "Weakness" } dd {
                a href={ "https://cwe.mitre.org/data/definitions/" (id) ".html" } rel="noreferrer" { "CWE-" (id) }
            } }
            @if let Some(id) = &it.advisory { dt { "Advisory" } dd {
                a href={ "https://osv.dev/vulnerability/" (encode_query(id)) } rel="noreferrer" { (id) }
            } }
            @if let Some(url) = &it.url { dt { "More" } dd { (external_link(url)) } }
            dt { "Found" } dd { (relative_time(visitor, it.created_at)) " in " (commit_link(name, &it.first_sha)) }
            @if let (Some(time), Some(commit)) = (it.resolved_at, &it.fixed_sha) {
                dt { "Fixed" } dd { (relative_time(visitor, time)) " in " (commit_link(name, commit)) }
            }
            @if let (Some(time), Some(reason)) = (it.dismissed_at, it.dismissed_reason) {
                dt { "Dismissed" } dd {
                    (relative_time(visitor, time))
                    @if it.dismissed_by.is_some() { " by " (entry.dismissed_by.as_deref().unwrap_or("a deleted account")) }
                }
                dt { "Reason" } dd { (reason.as_str()) }
            }
            @if let Some(text) = it.dismissed_comment.as_ref().filter(|text| !text.is_empty()) {
                dt { "Comment" } dd.wrap { (text) }
            }
        }
    }
}

/// Renders the lines around a finding, unless a secret was found in its file or the file cannot be read.
async fn code(context: &Context, repository: &Repository, it: &StoredFinding) -> Option<Markup> {
    let (findings, path, lines) = (&context.findings, it.path.clone(), (it.line, it.end_line));
    let secrets = "SELECT count(*) FROM security_findings \
                   WHERE repository_id = $1 AND pull_number = $2 AND file_path = $3 AND category = $4";
    let secrets = sql!(
        secrets,
        repository.key,
        it.scope,
        path,
        Category::Secret.as_str()
    );
    if it.line == 0 || !context.allows(Action::Read) {
        return None;
    } else if findings.db.fetch_one::<u64>(secrets).await.ok()? > 0 {
        return Some(
            html! { p.inside.faint { "The code is not shown, because a secret was found in this file." } },
        );
    }
    let commit: ObjectId = it.commit_sha.parse().ok()?;
    let view = View::open(&findings.state.git, repository).await.ok()?;
    let rendered = view.run(move |services| {
        let file = read_file(services.objects(), &commit, &path, MAX_SOURCE_BYTES)?;
        Ok(file.and_then(Result::ok).map(|file| snippet(&file, lines)))
    });
    rendered.await.ok()?
}

fn snippet(file: &TextFile, (line, end_line): (u32, u32)) -> Markup {
    let (first, end_line) = (
        line.saturating_sub(CONTEXT_LINES).max(1),
        end_line.max(line),
    );
    let last = end_line
        .saturating_add(CONTEXT_LINES)
        .min(file.line_count());
    let numbers = (first..=last).take(SHOWN_LINES);
    let texts = Vec::from_iter(numbers.clone().map(|it| excerpt(file.line(it), LINE_CHARS)));
    let language = Language::detect(&file.path, file.text());
    let lines = Highlighter::new().highlight(language, texts.iter().map(String::as_str));
    html! {
        div.code-view tabindex="0" role="group" aria-label="Source" { table.code-lines {
            @for (number, text) in numbers.zip(&lines) {
                tr.selected[(line..=end_line).contains(&number)] id={ "L" (number) } {
                    (line_number(number as usize)) td { (text) }
                }
            }
        } }
    }
}
