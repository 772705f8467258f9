//! The controls above the changed files.

use frontend_content::short_id;
use frontend_markup::diff::Layout;
use frontend_ui::components::{Button, Link, Menu, counter};
use frontend_ui::form::{Confirm, Errors, Field};
use frontend_ui::format::plural;
use frontend_ui::icons;
use git_id::ObjectId;
use maud::{Markup, html};

use super::review::ReviewForm;
use super::tab::{FilesTab, address};

impl FilesTab<'_> {
    pub(super) fn toolbar(&self) -> Markup {
        let (visitor, request, files) = (self.page.visitor(), &self.request, &self.diff.files);
        let option = |label: &str, name: &str, value: &str| {
            let others = address(self.page, &[name]);
            let separator = if others.contains('?') { '&' } else { '?' };
            Button::link(
                label,
                self.page.url(&format!("{others}{separator}{name}={value}")),
            )
            .small()
        };
        let is_split = request.layout == Layout::Split;
        let viewed = files.iter().filter(|file| self.is_viewed(file)).count();
        html! {
            div.row.review-toolbar {
                (self.range_menu())
                @if request.file.is_some() {
                    (Button::link("All files", self.page.url(&address(self.page, &["file", "page"]))).small().icon(icons::LuArrowLeft))
                }
                span.grow.small {
                    strong { (plural(self.diff.total as u64, "changed file", "changed files")) }
                    @if request.has_comment_buttons && !files.is_empty() {
                        span.faint { " · " span.review-viewed-count { (viewed) } " of " (files.len()) " viewed" @if files.len() < self.diff.total { " on this page" } }
                    }
                }
                @match request.ignores_whitespace {
                    true => { (option("Show whitespace", "whitespace", "show-all")) }
                    false => { (option("Hide whitespace", "whitespace", "ignore-all")) }
                }
                div.button-group {
                    (option("Unified", "style", "unified").pressed(!is_split))
                    (option("Split", "style", "split").pressed(is_split))
                }
                @if self.view.has_batch { (self.batch_dialog()) }
                @if request.has_comment_buttons {
                    (self.review_dialog())
                } @else if visitor.user().is_none() {
                    (Button::link("Sign in to review", visitor.sign_in_path()).small())
                }
            }
        }
    }

    fn range_menu(&self) -> Menu {
        let (visitor, request) = (self.page.visitor(), &self.request);
        let all = self.page.url(&address(
            self.page,
            &["since", "from", "to", "file", "page"],
        ));
        let is_all = request.since.is_none() && request.span == request.whole;
        let is_since_review = request.since.is_some() && visitor.query("from").is_none();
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
        let since = format!(
            "{all}{}since=review",
            if all.contains('?') { '&' } else { '?' }
        );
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
                (select("to", "Up to and including", "The last commit", Some(request.span.head).filter(|_| request.span != request.whole)))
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
            .item(form)
    }

    fn batch_dialog(&self) -> Markup {
        let message = Field::text("message", "Commit message")
            .placeholder("Apply suggestions from code review");
        html! {
            button.button.small.review-batch type="button" popovertarget="review-batch-dialog" { "Commit suggestions" }
            dialog #review-batch-dialog popover aria-label="Commit suggestions" {
                h2 { "Commit the suggestions in the batch" }
                // The checkboxes of the suggestions name this form by its id.
                form.fields #review-batch method="post" action=(self.page.url("/files/suggestions")) {
                    input type="hidden" name="token" value=(self.page.visitor().csrf_token());
                    input type="hidden" name="back" value=(self.view.back);
                    (message)
                    div.row.actions { (Button::submit("Commit suggestions").primary()) }
                }
            }
        }
    }

    fn review_dialog(&self) -> Markup {
        let (page, pending) = (self.page, self.pending.as_ref());
        let count = pending.map_or(0, |pending| pending.comment_count);
        let form = ReviewForm {
            body: pending
                .map(|pending| pending.body.clone())
                .unwrap_or_default(),
            verdict: String::new(),
            commit: self.request.span.head.to_string(),
            base: self.request.span.base.to_string(),
            back: self.view.back.clone(),
        };
        let discard = pending.map(|pending| {
            Confirm::new(page.visitor(), page.url("/files/change"), "Discard review")
                .trigger(Button::plain("Discard review").danger().small())
                .message("Your pending comments are deleted.")
                .hidden("change", "delete_review")
                .hidden("id", pending.id)
                .hidden("back", &self.view.back)
        });
        html! {
            button.button.small.primary type="button" popovertarget="review-dialog" {
                @if pending.is_some() { "Finish your review " (counter(count)) } @else { "Review changes" }
            }
            dialog.review-dialog #review-dialog popover aria-labelledby="review-dialog-title" {
                h2 #review-dialog-title { "Submit your review" }
                @if let Some(discard) = discard {
                    div.row.tools { span.grow.faint { (plural(count, "pending comment", "pending comments")) } (discard) }
                }
                (form.render(page, &Errors::new()).button(html! { button.button type="button" popovertarget="review-dialog" { "Close" } }))
            }
        }
    }
}
