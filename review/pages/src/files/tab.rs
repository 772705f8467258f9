//! The page with the changed files.

use axum::response::Response;
use ci_checks::Annotation;
use frontend_markup::diff::{self, Annotations, Layout};
use frontend_ui::components::{Alert, Button, EmptyState, Heading, Pager, icon};
use frontend_ui::error::PageError;
use frontend_ui::form::{Errors, Form};
use frontend_ui::format::{encode_query, plural};
use frontend_ui::icons;
use maud::{Markup, html};
use review_reviews::{Permissions, Review, Side, Span, Thread, ViewedFiles};

use super::diff::{Diff, File, Request};
use super::limits::{FILES_PER_PAGE, ROWS_PER_PIECE};
use super::parse_commit;
use super::threads::{Place, ThreadView};
use crate::frame::{PullPage, Tab};

/// The query parameters of the page.
const PARAMETERS: [&str; 7] = ["style", "whitespace", "since", "from", "to", "file", "page"];

/// The page's content for one viewer.
pub(super) struct FilesTab<'a> {
    pub(super) page: &'a PullPage,
    pub(super) request: Request,
    pub(super) diff: &'a Diff,
    pub(super) pending: Option<Review>,
    pub(super) has_reviewed: bool,
    pub(super) view: ThreadView<'a>,
    pub(super) viewed: ViewedFiles,
    /// The threads of each file in `diff`.
    threads: Vec<Vec<&'a Thread>>,
    /// The annotations of checks on these files, with their HTML.
    annotations: Vec<(Annotation, Markup)>,
}

/// Returns the page's address after the pull request's path, without some parameters.
pub(super) fn address(page: &PullPage, without: &[&str]) -> String {
    let kept = PARAMETERS.iter().filter(|name| !without.contains(name));
    let pairs = kept.filter_map(|name| {
        Some(format!(
            "{name}={}",
            encode_query(&page.visitor().query(name)?)
        ))
    });
    format!("/files?{}", pairs.collect::<Vec<_>>().join("&"))
        .trim_end_matches('?')
        .to_owned()
}

async fn parse_request<'a>(
    page: &'a PullPage,
    last: Option<&Review>,
) -> Result<(Request, Pager<'a>), PageError> {
    let (reviews, repo, pull) = (page.reviews(), page.repo(), &page.pull);
    let query = |name| page.visitor().query(name).unwrap_or_default();
    let since = match parse_commit(&query("from"))? {
        Some(from) => Some(reviews.span_at(repo, pull, Some(from)).await?),
        None => last
            .filter(|_| query("since") == "review")
            .map(Review::span),
    };
    let file = query("file").parse().ok();
    let pager = Pager::new(page.visitor()).rows(if file.is_some() {
        ROWS_PER_PIECE
    } else {
        FILES_PER_PAGE
    });
    let request = Request {
        url: format!("/{}", repo.full_name()),
        whole: Span::of(pull),
        span: reviews
            .span_at(repo, pull, parse_commit(&query("to"))?)
            .await?,
        since,
        layout: if query("style") == "split" {
            Layout::Split
        } else {
            Layout::Unified
        },
        ignores_whitespace: query("whitespace") == "ignore-all",
        has_comment_buttons: Permissions::of(page.viewer(), repo, pull)
            .participant
            .is_some(),
        file,
        offset: usize::try_from(pager.slice().offset).unwrap_or(usize::MAX),
    };
    Ok((request, pager))
}

/// `GET /{owner}/{repo}/pulls/{index}/files`
pub(super) async fn show(page: PullPage) -> Result<Response, PageError> {
    let content = Box::pin(content(&page)).await?;
    page.render(Tab::Files, content, &Errors::new()).await
}

/// Returns the threads of each file, and the other threads that have pending comments.
fn distribute<'a>(
    all: &'a [Thread],
    diff: &Diff,
    request: &Request,
) -> (Vec<Vec<&'a Thread>>, Vec<&'a Thread>) {
    let (mut threads, mut other_pending) = (vec![Vec::new(); diff.files.len()], Vec::new());
    for thread in all {
        let has_thread = |file: &File| {
            let path = match thread.side {
                Side::Old => file
                    .header
                    .old_path
                    .as_ref()
                    .filter(|_| request.since.is_none()),
                Side::New => file.header.new_path.as_ref(),
            };
            thread
                .position
                .as_ref()
                .is_some_and(|position| Some(&position.path) == path)
        };
        match diff.files.iter().position(has_thread) {
            Some(index) => threads[index].push(thread),
            None if thread.comments.iter().any(|comment| comment.is_pending) => {
                other_pending.push(thread)
            }
            None => {}
        }
    }
    (threads, other_pending)
}

async fn content(page: &PullPage) -> Result<Markup, PageError> {
    let (reviews, viewer, pull) = (page.reviews(), page.viewer(), &page.pull);
    let ([pending, last], viewed) = futures_util::try_join!(
        reviews.own(viewer, pull),
        reviews.viewed_files(viewer, pull)
    )?;
    let (request, pager) = parse_request(page, last.as_ref()).await?;
    let (diff, all) = futures_util::join!(
        request.load(page),
        reviews.threads(viewer, page.repo(), pull, request.span)
    );
    let (diff, all) = (diff?, all?);
    let (threads, other_pending) = distribute(&all, &diff, &request);
    let shown: Vec<&Thread> = threads
        .iter()
        .flatten()
        .chain(&other_pending)
        .copied()
        .collect();
    let view = ThreadView::load(
        page,
        &shown,
        address(page, &[]),
        request.span == request.whole,
    )
    .await?;
    let outdated = all
        .iter()
        .filter(|thread| thread.position.is_none() && thread.resolver_id.is_none())
        .count();
    let total = if request.file.is_some() {
        diff.rows
    } else {
        diff.total
    };
    let paths = Vec::from_iter(diff.files.iter().map(|file| file.header.path()));
    let tab = FilesTab {
        annotations: page.check_annotations(request.span.head, &paths).await?,
        page,
        request,
        diff: &diff,
        pending,
        has_reviewed: last.is_some(),
        view,
        viewed,
        threads,
    };
    Ok(html! {
        div.review-files.wide.review-range[tab.request.since.is_some()] {
            (tab.toolbar())
            @if let Some(warning) = diff.warning { (Alert::warning(warning)) }
            @if outdated > 0 {
                p.faint.small { a href=(page.url("")) { (plural(outdated as u64, "unresolved conversation", "unresolved conversations")) } " on other versions of the lines" }
            }
            @if diff.files.is_empty() { (tab.empty_state()) } @else {
                div.review-layout {
                    (tab.file_list())
                    div { @for (file, threads) in diff.files.iter().zip(&tab.threads) { (tab.file(file, threads)) } }
                }
            }
            (pager.links(total as u64))
            @if !other_pending.is_empty() {
                (Heading::section("Your other pending comments"))
                @for thread in other_pending { (tab.view.thread(thread, Place::Apart)) }
            }
        }
    })
}

impl FilesTab<'_> {
    pub(super) fn is_viewed(&self, file: &File) -> bool {
        self.viewed.contains(file.header.path(), &file.version)
    }

    fn empty_state(&self) -> Markup {
        let all = Button::link("Show all changes", self.page.url("/files"));
        let state = |title, text| EmptyState::new(icons::LuFileDiff, title, text);
        html! {
            @if self.diff.total > 0 || self.request.span != self.request.whole {
                (state("No changes here", "This part of the pull request changes no files.").action(all))
            } @else if self.request.since.is_some() {
                (state("No new changes", "The pull request’s own changes are as they were.").action(all))
            } @else {
                (state("No changed files", "Push commits to the head branch to propose changes."))
            }
        }
    }

    fn file_list(&self) -> Markup {
        html! {
            nav.review-file-list aria-label="Changed files" {
                @for (file, threads) in self.diff.files.iter().zip(&self.threads) {
                    @let (path, header) = (file.header.path(), &file.header);
                    @let (directory, name) = path.rsplit_once('/').unwrap_or(("", path));
                    a.review-is-viewed[self.is_viewed(file)] href={ "#" (header.links.anchor) } title=(path) {
                        span.truncate { (name) " " span.faint { (directory) } }
                        @if !threads.is_empty() { span.counter title="Conversations" { (threads.len()) } }
                        @if header.added > 0 { span.diff-plus { "+" (header.added) } }
                        @if header.removed > 0 { span.diff-minus { "−" (header.removed) } }
                    }
                }
            }
        }
    }

    fn file(&self, file: &File, threads: &[&Thread]) -> Markup {
        let below_lines = threads.iter().map(|thread| {
            let side = if thread.side == Side::Old {
                diff::Side::Old
            } else {
                diff::Side::New
            };
            let line = thread.lines().1 as usize;
            let place = if file.rendered.shows(side, line) {
                Place::Inline
            } else {
                Place::Apart
            };
            (side, line, self.view.thread(thread, place))
        });
        let annotations = self
            .annotations
            .iter()
            .filter(|(it, _)| it.path == file.header.path());
        let annotations = annotations.map(|(it, markup)| {
            let shows_end = file.rendered.shows(diff::Side::New, it.end_line as usize);
            let line = if shows_end {
                it.end_line
            } else {
                it.start_line
            };
            (diff::Side::New, line as usize, markup.clone())
        });
        let pieces = self
            .page
            .visitor()
            .query_with("file", &file.index.to_string());
        file.rendered.render(&Annotations {
            controls: html! { @if self.request.has_comment_buttons { (self.controls(file)) } },
            is_collapsed: self.is_viewed(file) && self.request.file.is_none(),
            below_lines: annotations.chain(below_lines).collect(),
            footer: html! { @if file.is_long { p.review-pieces { (Button::link("Show them in pieces", pieces).small()) } } },
        })
    }

    /// Renders the form that the comment buttons submit, and the mark for a viewed file.
    fn controls(&self, file: &File) -> Markup {
        let (span, anchor, is_viewed) = (
            self.request.span,
            &file.header.links.anchor,
            self.is_viewed(file),
        );
        let fields = html! {
            input type="hidden" name="path" value=(file.header.path());
            input type="hidden" name="commit" value=(span.head.to_string());
            input type="hidden" name="back" value=(self.view.back);
        };
        html! {
            form id={ (anchor) "-comment" } action=(self.page.url("/files/comment")) hidden {
                (fields) input type="hidden" name="base" value=(span.base.to_string());
            }
            (Form::post(self.page.visitor(), self.page.url("/files/viewed")).hidden("file", file.index).inline(html! {
                (fields)
                button.review-viewed role="checkbox" aria-checked=(is_viewed) name="viewed" value=(!is_viewed) {
                    span { (icon(icons::LuCheck)) } "Viewed"
                }
            }))
        }
    }
}
