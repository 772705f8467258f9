//! The page with the changed files.

use axum::response::{IntoResponse, Response};
use ci_checks::Annotation;
use frontend_ui::components::{Alert, Button, EmptyState, Heading, Pager};
use frontend_ui::error::PageError;
use frontend_ui::form::Errors;
use frontend_ui::format::plural;
use frontend_ui::icons;
use frontend_ui::redirect::redirect;
use maud::{Markup, html};
use review_reviews::{Review, Side, Thread, ViewedFiles};

use super::diff::{Diff, File, Request};
use super::limits::FILES_PER_PAGE;
use super::query::{address, parse_request, url_with};
use super::threads::ThreadView;
use super::updates::Origin;
use crate::frame::{PullPage, Tab};

const VERSIONS: domain::Slice = domain::Slice {
    offset: 0,
    limit: 500,
};

/// The page's content for one viewer.
pub(super) struct FilesTab<'a> {
    pub(super) page: &'a PullPage,
    pub(super) request: Request,
    pub(super) diff: &'a Diff,
    pub(super) pending: Option<Review>,
    pub(super) has_reviewed: bool,
    /// The latest versions, newest first.
    pub(super) versions: Vec<review_pulls::Revision>,
    pub(super) view: ThreadView<'a>,
    pub(super) viewed: ViewedFiles,
    /// The threads of each file in `diff`.
    pub(super) threads: Vec<Vec<&'a Thread>>,
    /// The annotations of checks on these files, with their HTML.
    pub(super) annotations: Vec<(Annotation, Markup)>,
}

/// `GET /{owner}/{repo}/pulls/{index}/files`
pub(super) async fn show(page: PullPage) -> Result<Response, PageError> {
    let own = page.reviews().own(page.viewer(), &page.pull).await?;
    let (request, pager) = parse_request(&page, own[1].as_ref()).await?;
    let diff = request.load(&page).await?;
    if let (Some(path), None, None) = (
        page.visitor().query("path"),
        page.visitor().query("page"),
        request.file,
    ) && let Some(index) = diff.paths.iter().position(|it| *it == path)
        && index >= FILES_PER_PAGE as usize
    {
        let number = index / FILES_PER_PAGE as usize + 1;
        return Ok(redirect(url_with(&page, "page", &number.to_string())).into_response());
    }
    let content = Box::pin(content(&page, own, request, &diff, &pager)).await?;
    Box::pin(page.render(Tab::Files, content, &Errors::new())).await
}

/// Returns the threads of each file, and the others that are pending or that a returning reviewer left open.
fn distribute<'a>(
    all: &'a [Thread],
    diff: &Diff,
    request: &Request,
    returning: Option<domain::AccountId>,
) -> (Vec<Vec<&'a Thread>>, Vec<&'a Thread>) {
    let (mut threads, mut other_pending) = (vec![Vec::new(); diff.files.len()], Vec::new());
    for thread in all {
        let has_thread = |file: &File| {
            let path = match thread.side {
                Side::Old => file
                    .header
                    .old_path
                    .as_ref()
                    .filter(|_| request.since.is_none() || thread.is_on_file),
                Side::New => file.header.new_path.as_ref(),
            };
            thread
                .position
                .as_ref()
                .or(thread
                    .replacement
                    .as_ref()
                    .filter(|_| thread.resolver_id.is_none() || request.since.is_some()))
                .is_some_and(|position| Some(&position.path) == path)
        };
        match diff.files.iter().position(has_thread) {
            Some(index) => threads[index].push(thread),
            None if thread.comments.iter().any(|it| {
                it.is_pending || Some(it.author_id) == returning && thread.resolver_id.is_none()
            }) =>
            {
                other_pending.push(thread)
            }
            None => {}
        }
    }
    (threads, other_pending)
}

async fn content(
    page: &PullPage,
    [pending, last]: [Option<Review>; 2],
    request: Request,
    diff: &Diff,
    pager: &Pager<'_>,
) -> Result<Markup, PageError> {
    let (reviews, viewer, pull) = (page.reviews(), page.viewer(), &page.pull);
    let (all, viewed) = futures_util::try_join!(
        reviews.threads(viewer, page.repo(), pull, request.span),
        reviews.viewed_files(viewer, pull)
    )?;
    let (threads, other_pending) = distribute(
        &all,
        diff,
        &request,
        viewer
            .account()
            .filter(|_| page.visitor().query("since").is_some()),
    );
    let shown: Vec<&Thread> = threads
        .iter()
        .flatten()
        .chain(&other_pending)
        .copied()
        .collect();
    let origin = Origin::new(&address(page, &[]), &request.span.head.to_string());
    let view = ThreadView::load(page, &shown, origin).await?;
    let outdated = all
        .iter()
        .filter(|thread| {
            thread.position.is_none()
                && thread.resolver_id.is_none()
                && shown.iter().all(|it| it.id != thread.id)
        })
        .count();
    let total = request.file.map_or(diff.paths.len(), |_| diff.rows);
    let paths = Vec::from_iter(diff.files.iter().map(|file| file.header.path()));
    let tab = FilesTab {
        annotations: page.check_annotations(request.span.head, &paths).await?,
        page,
        request,
        diff,
        pending,
        has_reviewed: last.is_some(),
        versions: page.pulls().revisions(pull, VERSIONS).await?.items,
        view,
        viewed,
        threads,
    };
    Ok(html! {
        div.review-files.wide.review-range[tab.request.since.is_some()] #review-files data-keep data-head=(tab.view.origin.view) {
            // The addresses for scripts are in `action`, to which a sub-path is added.
            form #review-updates hidden action=(tab.view.origin.url(page, "/files/threads")) {}
            form #review-lines hidden action=(tab.lines_url()) {}
            div #review-arrivals hidden {}
            (tab.toolbar())
            (tab.commit_steps())
            @if let Some(warning) = diff.warning { (Alert::warning(warning)) }
            @if diff.is_cut { (Alert::warning(frontend_code_ui::CUT_DIFF)) }
            @if outdated > 0 {
                p.faint.small { a href=(page.url("")) { (plural(outdated as u64, "unresolved conversation", "unresolved conversations")) } " about code that is no longer here" }
            }
            @if diff.files.is_empty() { (tab.empty_state()) } @else {
                div.review-layout {
                    (tab.tree())
                    div { (tab.files()) }
                }
            }
            (pager.links(total as u64))
            @if !other_pending.is_empty() {
                (Heading::section(if tab.request.since.is_some() { "Your other open comments" } else { "Your other pending comments" }))
                @for thread in other_pending { (tab.view.thread(thread)) }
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
            @if !self.diff.paths.is_empty() || self.request.span != self.request.whole {
                (state("No changes here", "This part of the pull request changes no files.").action(all))
            } @else if self.request.since.is_some() {
                (state("No new changes", "The pull request’s own changes are as they were.").action(all))
            } @else {
                (state("No changed files", "Push commits to the head branch to propose changes."))
            }
        }
    }
}
