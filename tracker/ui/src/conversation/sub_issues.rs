//! The sub-issues below an issue's description, and its parent in the side bar.

use frontend_ui::components::{Button, Menu};
use frontend_ui::form::{Field, Form};
use frontend_ui::icons;
use maud::{Markup, html};
use tracker_core::IssueDetails;

use super::Conversation;
use super::events::issue_link;
use crate::context::Result;
use crate::parts::{avatars, side_section};

impl Conversation {
    /// Creates the form that adds an existing issue as a sub-issue.
    pub fn sub_issue_form(&self, other: &str) -> Form {
        let field = Field::text("other", "Sub-issue")
            .value(other)
            .placeholder("#12 or owner/name#12");
        self.form("add-sub-issue")
            .field(field.autocomplete("off").required())
            .field(Field::checkbox(
                "replace_parent",
                "Replace its present parent",
                false,
            ))
            .submit("Add sub-issue")
    }

    fn relative_row(&self, other: &IssueDetails, removal: &str, notes: &Markup) -> Markup {
        let name = format!("{}#{}", other.repository.full_name(), other.issue.number);
        let button = Button::submit(format!("Remove {name}"))
            .icon_only(icons::LuX)
            .quiet()
            .small();
        html! {
            li {
                span.grow { (issue_link(other, other.repository.key != self.context.repo.key)) }
                (notes)
                @if self.permissions.manage { (self.form(removal).hidden("other", name).inline(button)) }
            }
        }
    }

    pub(super) async fn sub_issues(&self) -> Result<Markup> {
        let (tracker, viewer, _, issue) = self.parts();
        if issue.is_pull {
            return Ok(html! {});
        }
        let children = match self.present.has_sub_issues {
            true => tracker.sub_issues(viewer, issue).await?,
            false => Vec::new(),
        };
        let ids = Vec::from_iter(children.iter().map(|it| it.issue.id));
        let nested = tracker.sub_issue_progress(viewer, &ids).await?;
        let (done, total) = (
            children.iter().filter(|it| it.issue.is_closed).count(),
            children.len(),
        );
        let notes = |child: &IssueDetails| {
            html! {
                @if let Some(it) = nested.get(&child.issue.id) { span.badge title="Sub-issues" { (it.completed) " / " (it.total) } }
                (avatars(&child.assignees))
            }
        };
        let new = self
            .context
            .path(&format!("issues/new?parent={}", issue.number));
        Ok(html! {
            div.issue-children.card[total > 0] id="sub-issues" {
                @if total > 0 {
                    header {
                        h2 { "Sub-issues" }
                        progress value=(done) max=(total) aria-label="Closed sub-issues" {}
                        span.faint { (done) " of " (total) " closed" }
                    }
                    ul.issue-files { @for child in &children { (self.relative_row(child, "remove-sub-issue", &notes(child))) } }
                }
                @if self.permissions.manage {
                    div.row {
                        (Button::link("Create sub-issue", new).icon(icons::LuPlus).quiet().small())
                        (Menu::new("Add existing issue").class("quiet small").item(html! { div.inside { (self.sub_issue_form("")) } }))
                    }
                }
            }
        })
    }

    pub(super) async fn parent_section(&self) -> Result<Markup> {
        let (tracker, viewer, _, issue) = self.parts();
        if self.present.has_parent
            && let Some(parent) = tracker.parent_issue(viewer, issue).await?
        {
            let row = self.relative_row(&parent, "remove-parent", &html! {});
            return Ok(side_section(
                "Parent issue",
                None,
                html! { ul.issue-files { (row) } },
            ));
        }
        Ok(html! {})
    }
}
