//! The page of a check run, and annotations as diffs show them too.

use axum::Extension;
use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use frontend_code_ui::status_icon;
use frontend_core::permission::{Read, Repo};
use frontend_core::request::encode_path;
use frontend_markup::markdown::{self, Options, RepositoryLinks};
use frontend_ui::components::{Alert, Heading, Pager, Tone, icon, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::format::plural;
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};

use crate::limits::ANNOTATIONS_PER_PAGE;
use crate::{Annotation, AnnotationLevel, CheckRun, Checks, Output, Scope};

/// `GET /{owner}/{repo}/runs/{id}`
pub(crate) async fn show(
    visitor: Visitor,
    repo: Repo<Read>,
    Extension(checks): Extension<Checks>,
    Path((_, _, id)): Path<(String, String, String)>,
) -> Result<Response, PageError> {
    let scope = Scope::of(&visitor.viewer, &repo).ok_or_else(PageError::not_found)?;
    let id = id.parse().map_err(|_| PageError::not_found())?;
    let run = checks
        .run(scope, id)
        .await?
        .ok_or_else(PageError::not_found)?;
    let url = format!("/{}", repo.full_name());
    let Some(output) = checks.outputs(scope, &[id]).await?.remove(&id) else {
        return Ok(redirect(format!("{url}/{}", run.page_path())).into_response());
    };
    let pager = Pager::new(&visitor).rows(ANNOTATIONS_PER_PAGE);
    let annotations = checks.annotations(&run, pager.slice()).await?;
    let texts = render_output(&visitor, &url, &run, output).await;
    let content = html! {
        div.check-page {
            (Heading::page(&run.name))
            (overview(&visitor, &url, &run))
            section.card {
                header { h2.wrap { @if run.title.is_empty() { "Summary" } @else { (run.title) } } }
                @for text in &texts { div.inside { (text) } }
                @if texts.is_empty() { div.inside.faint { "The check has reported no summary." } }
            }
            @if annotations.total > 0 {
                section.card {
                    header { h2 { (plural(annotations.total, "annotation", "annotations")) } }
                    @for it in &annotations.items { (annotation_box(it, &file_link(&url, &run, it))) }
                }
                (pager.links(annotations.total))
            }
        }
    };
    let title = &format!("{} · {}", run.name, repo.full_name());
    Page { title, content }.in_repository(&visitor, &repo).await
}

fn overview(visitor: &Visitor, url: &str, run: &CheckRun) -> Markup {
    let (state, label) = run.outcome();
    let time = run.completed.or(run.started).unwrap_or(run.created);
    html! {
        div.row {
            (status_icon(state)) strong { (label) }
            span.faint { (relative_time(visitor, time)) }
            a.mono href={ (url) "/commit/" (run.head_sha) "#checks" } { (run.head_sha.get(..7).unwrap_or_default()) }
            @if !run.is_latest { span.faint { "A later run has replaced this one." } }
            @if run.is_job() { a.end href={ (url) "/" (run.page_path()) } { "View the log" } }
            @if !run.details_url.is_empty() { a.end href=(run.details_url) rel="nofollow noopener noreferrer" { "More details" } }
        }
    }
}

/// Renders the texts that are not empty, on a blocking thread.
async fn render_output(
    visitor: &Visitor,
    url: &str,
    run: &CheckRun,
    output: Output,
) -> Vec<Markup> {
    let links = RepositoryLinks {
        repository: url.to_owned(),
        revision: format!("commit/{}", run.head_sha),
    };
    let warning = |message: String| html! { (Alert::warning(message)) };
    let render = move || {
        let texts = [output.summary, output.text, output.images];
        let texts = texts.iter().filter(|text| !text.trim().is_empty());
        Vec::from_iter(texts.map(|text| markdown::render_or_source(text, &Options::new(&links))))
    };
    let rendered = runtime::run_blocking(&*visitor.state().runtime.tasks, "render check", render);
    rendered
        .await
        .unwrap_or_else(|error| vec![warning(error.to_string())])
}

fn file_link(url: &str, run: &CheckRun, annotation: &Annotation) -> Markup {
    let Annotation {
        path, start_line, ..
    } = annotation;
    html! {
        @if annotation.is_in_repository() {
            a.mono href={ (url) "/src/commit/" (run.head_sha) "/" (encode_path(path)) "#L" (start_line) } { (path) }
        } @else { span.mono { (path) } }
    }
}

/// Renders an annotation. `source` is a link to its file or its check run.
pub fn annotation_box(annotation: &Annotation, source: &Markup) -> Markup {
    let (label, symbol, tone) = match annotation.level {
        AnnotationLevel::Failure => ("Error", icons::LuCircleX, Tone::Danger),
        AnnotationLevel::Warning => ("Warning", icons::LuTriangleAlert, Tone::Warning),
        AnnotationLevel::Notice => ("Notice", icons::LuInfo, Tone::Info),
    };
    let (first, last) = (annotation.start_line, annotation.end_line);
    html! {
        div class={ "check-annotation " (tone.class()) } {
            span role="img" aria-label=(label) { (icon(symbol)) }
            div {
                @if !annotation.title.is_empty() { strong { (annotation.title) } " " }
                span.faint.small {
                    (source)
                    @if first < last { " · lines " (first) "–" (last) } @else if first > 0 { " · line " (first) }
                }
                pre { (annotation.message) }
                @if !annotation.raw_details.is_empty() {
                    details { summary.small { "Details" } pre { (annotation.raw_details) } }
                }
            }
        }
    }
}
