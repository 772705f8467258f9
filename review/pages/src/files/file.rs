//! The section of one file, and its lines when they are loaded later.

use axum::response::Response;
use frontend_markup::diff::{self, Annotations, Layout};
use frontend_ui::components::{Button, icon};
use frontend_ui::error::PageError;
use frontend_ui::form::Form;
use frontend_ui::{fragment, icons};
use maud::{Markup, html};
use review_reviews::{Side, Thread};

use super::diff::{File, PRUNED};
use super::limits::{FILES_PER_PAGE, INITIAL_ROWS};
use super::query::{address, append, parse_request, url_with};
use super::tab::FilesTab;
use crate::frame::PullPage;

/// `GET /{owner}/{repo}/pulls/{index}/files/lines`: the lines of the file at `index` and `path`.
pub(super) async fn lines(page: PullPage) -> Result<Response, PageError> {
    let query = |name| page.visitor().query(name).unwrap_or_default();
    let (request, _) = parse_request(&page, None).await?;
    if query("base") != request.span.base.to_string() {
        return Err(PageError::not_found());
    }
    let diff = request.load(&page).await?;
    let (index, path) = (query("index").parse().ok(), query("path"));
    let file = diff
        .files
        .iter()
        .find(|it| Some(it.index) == index && it.header.path() == path);
    let file = file.ok_or_else(PageError::not_found)?;
    let lines =
        html! { div id={ (file.header.links.anchor) "-lines" } { (file.rendered.lines()) } };
    Ok(fragment(page.visitor(), lines))
}

pub(super) fn viewed_button(index: usize, is_viewed: bool) -> Markup {
    html! {
        button.review-viewed id={ "diff-" (index) "-viewed" } role="checkbox" aria-checked=(is_viewed) name="viewed" value=(!is_viewed) {
            span { (icon(icons::LuCheck)) } "Viewed"
        }
    }
}

impl FilesTab<'_> {
    /// Returns the address of this diff's lines, which no later push or preference changes.
    pub(super) fn lines_url(&self) -> String {
        let request = &self.request;
        let since = request.since.filter(|_| self.diff.warning != Some(PRUNED));
        let from = since.map(|it| it.head.to_string()).unwrap_or_default();
        let style = if request.layout == Layout::Split {
            "split"
        } else {
            "unified"
        };
        let whitespace = if request.ignores_whitespace {
            "ignore-all"
        } else {
            "show-all"
        };
        let (base, to) = (request.span.base, request.span.head);
        let page = request.offset / FILES_PER_PAGE as usize + 1;
        self.page.url(&format!("/files/lines?base={base}&from={from}&to={to}&style={style}&whitespace={whitespace}&page={page}"))
    }

    /// Renders all files, with the lines of the first ones, or of those from the parameter `path` on.
    pub(super) fn files(&self) -> Markup {
        let (files, path) = (&self.diff.files, self.page.visitor().query("path"));
        let chosen = files.iter().position(|it| {
            self.request.file.is_some() || Some(it.header.path()) == path.as_deref()
        });
        let (mut rows, mut sections) = (0, html! {});
        for (at, (file, threads)) in files.iter().zip(&self.threads).enumerate() {
            let is_chosen = chosen == Some(at);
            let is_collapsed =
                !is_chosen && (self.is_viewed(file) || (file.is_generated && threads.is_empty()));
            let is_skipped = is_collapsed || at < chosen.unwrap_or(0);
            if !is_skipped {
                rows += file.row_count;
            }
            let is_deferred =
                !is_chosen && file.row_count > 0 && (is_skipped || rows > INITIAL_ROWS);
            sections.0 += &self.file(file, threads, is_collapsed, is_deferred).0;
        }
        sections
    }

    fn file(
        &self,
        file: &File,
        threads: &[&Thread],
        is_collapsed: bool,
        is_deferred: bool,
    ) -> Markup {
        let (path, anchor) = (file.header.path(), &file.header.links.anchor);
        let on_lines = threads.iter().filter(|it| !it.is_on_file).map(|thread| {
            let side = match thread.side {
                Side::Old => diff::Side::Old,
                Side::New => diff::Side::New,
            };
            (
                side,
                thread
                    .replacement
                    .as_ref()
                    .map_or(thread.lines().1, |it| it.end_line) as usize,
                self.view.thread(thread),
            )
        });
        let annotations = self.annotations.iter().filter(|(it, _)| it.path == path);
        let annotations = annotations.map(|(it, markup)| {
            let shows_end = file.rendered.shows(diff::Side::New, it.end_line as usize);
            let line = if shows_end {
                it.end_line
            } else {
                it.start_line
            };
            (
                diff::Side::New,
                line as usize,
                html! { div data-line={ "R" (line) } { (markup) } },
            )
        });
        let pieces = self
            .page
            .visitor()
            .query_with("file", &file.index.to_string());
        let placeholder = is_deferred.then(|| {
            let url = format!("{}#{anchor}", url_with(self.page, "path", path));
            html! {
                div.review-deferred id={ (anchor) "-lines" } data-rows=(file.row_count) { (Button::link("Show the changes", url).small()) }
            }
        });
        file.rendered.render(&Annotations {
            controls: html! { (file.switch) @if self.request.has_comment_buttons { (self.controls(file)) } },
            is_collapsed,
            preface: html! {
                div.review-file-notes data-path=(path) {
                    @for thread in threads.iter().filter(|it| it.is_on_file) { (self.view.thread(thread)) }
                }
            },
            placeholder,
            below_lines: annotations.chain(on_lines).collect(),
            footer: html! { @if file.is_long { p.review-pieces { (Button::link("Show them in pieces", pieces).small()) } } },
        })
    }

    /// Renders the mark for a viewed file, and the form that the comment buttons submit.
    fn controls(&self, file: &File) -> Markup {
        let (span, path) = (self.request.span, file.header.path());
        let back = address(self.page, &["path"]);
        let viewed = Form::post(self.page.visitor(), self.page.url("/files/viewed"))
            .fragment()
            .hidden("file", file.index)
            .hidden("path", path)
            .hidden("commit", span.head)
            .hidden("back", &back);
        html! {
            (viewed.inline(viewed_button(file.index, self.is_viewed(file))))
            form.review-start id={ (file.header.links.anchor) "-comment" } action=(self.page.url("/files/comment")) {
                input type="hidden" name="path" value=(path);
                input type="hidden" name="commit" value=(span.head.to_string());
                input type="hidden" name="base" value=(span.base.to_string());
                input type="hidden" name="back" value=(append(&back, "path", path));
                button title="Comment on this file" aria-label="Comment on this file" { (icon(icons::LuMessageSquare)) }
            }
        }
    }
}
