//! The controls above the changed files.

use frontend_content::short_id;
use frontend_markup::diff::Layout;
use frontend_ui::components::{Button, Link, Menu};
use frontend_ui::form::{Errors, Field};
use frontend_ui::format::plural;
use frontend_ui::icons;
use git_id::ObjectId;
use maud::{Markup, html};

use super::pending;
use super::query::{address, append, url_with};
use super::review::ReviewForm;
use super::tab::FilesTab;
use super::threads::ThreadView;
use crate::frame::PullPage;

/// Renders the button and the dialog that commit several suggestions.
pub(super) fn batch_tools(page: &PullPage, view: &ThreadView<'_>) -> Markup {
    let message =
        Field::text("message", "Commit message").placeholder("Apply suggestions from code review");
    html! {
        div #review-batch-tools {
            @if view.has_batch {
                button.button.small.review-batch type="button" popovertarget="review-batch-dialog" { "Commit suggestions" }
                dialog #review-batch-dialog popover aria-label="Commit suggestions" {
                    h2 { "Commit the suggestions in the batch" }
                    // The checkboxes of the suggestions name this form by its id.
                    (view.origin.form(page, "/files/suggestions").id("review-batch").markup(message).submit("Commit suggestions"))
                }
            }
        }
    }
}

impl FilesTab<'_> {
    pub(super) fn toolbar(&self) -> Markup {
        let (visitor, request, files) = (self.page.visitor(), &self.request, &self.diff.files);
        let option = |label: &str, name: &str, value: &str| {
            Button::link(label, url_with(self.page, name, value)).small()
        };
        let is_split = request.layout == Layout::Split;
        let viewed = files.iter().filter(|file| self.is_viewed(file)).count();
        html! {
            div.row.review-toolbar {
                (self.range_menu())
                @if self.versions.len() > 1 { (self.version_menu()) }
                @if request.file.is_some() {
                    (Button::link("All files", self.page.url(&address(self.page, &["file", "page"]))).small().icon(icons::LuArrowLeft))
                }
                span.grow.small {
                    strong { (plural(self.diff.paths.len() as u64, "changed file", "changed files")) }
                    @if request.has_comment_buttons && !files.is_empty() {
                        span.faint { " · " span.review-viewed-count { (viewed) } " of " (files.len()) " viewed" @if files.len() < self.diff.paths.len() { " on this page" } }
                    }
                }
                span #review-behind role="status" {}
                @match request.ignores_whitespace {
                    true => { (option("Show whitespace", "whitespace", "show-all")) }
                    false => { (option("Hide whitespace", "whitespace", "ignore-all")) }
                }
                div.button-group {
                    (option("Unified", "style", "unified").pressed(!is_split))
                    (option("Split", "style", "split").pressed(is_split))
                }
                (batch_tools(self.page, &self.view))
                @if request.has_comment_buttons {
                    (self.review_dialog())
                } @else if visitor.user().is_none() {
                    (Button::link("Sign in to review", visitor.sign_in_path()).small())
                }
            }
        }
    }

    fn all_commits_url(&self) -> String {
        let without = ["since", "from", "to", "commit", "file", "page", "path"];
        self.page.url(&address(self.page, &without))
    }

    fn commit_url(&self, id: &ObjectId) -> String {
        append(&self.all_commits_url(), "commit", &id.to_string())
    }

    /// Returns the position of the one commit that is shown.
    fn shown_commit(&self) -> Option<usize> {
        let shown: ObjectId = self.page.visitor().query("commit")?.parse().ok()?;
        self.diff.commits.iter().position(|(id, _)| *id == shown)
    }

    /// Names the one commit that is shown, with links to its neighbours.
    pub(super) fn commit_steps(&self) -> Markup {
        let (commits, Some(at)) = (&self.diff.commits, self.shown_commit()) else {
            return html! {};
        };
        let step = |label: &str, key, to: Option<usize>| {
            let url = to
                .and_then(|to| commits.get(to))
                .map(|(id, _)| self.commit_url(id));
            Button::link(label, url.as_deref().unwrap_or_default())
                .small()
                .hotkey(key)
                .disabled(url.is_none())
        };
        let (id, subject) = &commits[at];
        html! {
            div.row.review-commit {
                strong.grow.wrap { (subject) }
                a.commit-id href={ (self.request.url) "/commit/" (id) } { (short_id(id)) }
                div.button-group { (step("Previous commit", "p", at.checked_sub(1))) (step("Next commit", "n", Some(at + 1))) }
            }
        }
    }

    fn version_menu(&self) -> Menu {
        let (from, to) = (self.request.since.map(|it| it.head), self.request.span.head);
        let number = |head| {
            self.versions
                .iter()
                .find(|it| it.head == head)
                .map(|it| it.number)
        };
        let label = match (from.and_then(number), number(to)) {
            (Some(from), Some(to)) => format!("Version {from} → {to}"),
            (_, Some(to)) => format!("Version {to}"),
            _ => "Versions".to_owned(),
        };
        let options = |chosen: Option<ObjectId>| {
            html! { @for it in &self.versions {
                option value=(it.head.to_string()) selected[chosen.and_then(number) == Some(it.number)] { "Version " (it.number) " · " (short_id(&it.head)) }
            } }
        };
        Menu::new(label).class("small").item(html! {
            form.inside.stack.review-commits action=(self.page.url("/files")) {
                label { "From version" select name="from" { option value="" { "The base" } (options(from)) } }
                label { "To version" select name="to" { (options(Some(to))) } }
                div { (Button::submit("Compare").small()) }
            }
        })
    }

    fn range_menu(&self) -> Menu {
        let (visitor, request) = (self.page.visitor(), &self.request);
        let (all, shown, commits) = (
            self.all_commits_url(),
            self.shown_commit(),
            &self.diff.commits,
        );
        let is_all = shown.is_none() && request.since.is_none() && request.span == request.whole;
        let is_since_review = request.since.is_some() && visitor.query("since").is_some();
        let label = match request.since {
            _ if is_all => "All commits".to_owned(),
            _ if is_since_review => "Since your last review".to_owned(),
            Some(since) => format!(
                "{} … {}",
                short_id(&since.head),
                short_id(&request.span.head)
            ),
            None => format!("Up to {}", short_id(&request.span.head)),
        };
        let label = shown.map_or(label, |at| {
            format!("Commit {} of {}", at + 1, commits.len())
        });
        let since = append(&all, "since", "review");
        let each = commits.iter().enumerate().map(|(at, (id, subject))| {
            Link::new(format!("{} {subject}", short_id(id)), self.commit_url(id))
                .current(shown == Some(at))
        });
        let select = |name: &str, label: &str, default: &str, chosen: Option<ObjectId>| {
            html! {
                label { (label)
                    select name=(name) {
                        option value="" { (default) }
                        @for (id, subject) in &self.diff.commits {
                            option value=(id.to_string()) selected[chosen == Some(*id)] { (short_id(id)) " " (subject) }
                        }
                    }
                }
            }
        };
        let form = html! {
            form.inside.stack.review-commits action=(self.page.url("/files")) {
                @for name in ["style", "whitespace"] {
                    @if let Some(value) = visitor.query(name) { input type="hidden" name=(name) value=(value); }
                }
                (select("from", "Changes after", "The base", request.since.map(|since| since.head)))
                (select("to", "Up to and including", "The last commit", (request.span != request.whole).then_some(request.span.head)))
                div { (Button::submit("Show changes").small()) }
            }
        };
        Menu::new(label)
            .class("small")
            .item(Link::new("All commits", all).current(is_all))
            .links(self.has_reviewed.then(|| {
                Link::new("Changes since your last review", since).current(is_since_review)
            }))
            .divider()
            .links(each)
            .divider()
            .item(form)
    }

    fn review_dialog(&self) -> Markup {
        let (page, pending) = (self.page, self.pending.as_ref());
        let form = ReviewForm {
            body: pending
                .map(|pending| pending.body.clone())
                .unwrap_or_default(),
            verdict: String::new(),
            commit: self.request.span.head.to_string(),
            base: self.request.span.base.to_string(),
            back: self.view.origin.back.clone(),
        };
        // Outside the form, closing the dialog keeps the draft.
        html! {
            (pending::finish_button(pending))
            dialog.review-dialog #review-dialog popover aria-labelledby="review-dialog-title" {
                div.row {
                    h2.grow #review-dialog-title { "Submit your review" }
                    button.button.small type="button" popovertarget="review-dialog" { "Close" }
                }
                (pending::tools(page, &self.view.origin, pending))
                (form.render(page, &Errors::new()))
            }
        }
    }
}
