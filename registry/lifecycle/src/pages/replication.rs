//! The form and the problems of a replication rule.

use frontend_ui::components::{Heading, Pager, relative_time};
use frontend_ui::form::{Field, Form};
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};

use super::describe_selection;
use super::rule::{Context, Results, RulePage, Values};
use crate::error::Result;
use crate::replication::Replication;
use crate::rules::{Access, Rule, RuleId};

const RUN_WARNING: &str =
    "Every version is compared with the target again, and what it lacks is sent.";

impl RulePage for Replication {
    const TITLE: &'static str = "Replication";
    const PURPOSE: &'static str =
        "Copies packages to another DevFlow Code instance and keeps them up to date.";
    const FIRST_STEP: &'static str =
        "Create an access token on the other instance, then add a rule here.";

    fn subject(&self) -> String {
        describe_selection(&self.package_type, &self.name)
    }

    fn summary(visitor: &Visitor, _: &Access, rule: &Rule<Self>) -> Markup {
        let settings = &rule.settings;
        html! {
            div.wrap {
                "Copied to " (settings.target_owner) " at " (settings.target_url)
                @if settings.deletions { ", with deletions" } "."
            }
            div.meta { span { @match rule.status.last_success {
                Some(time) => { "Last success " (relative_time(visitor, time)) }
                None => "No success yet",
            } } }
        }
    }

    fn fields(mut form: Form, values: &Values, is_new: bool) -> Form {
        let token = Field::password("target_token", "Access token").autocomplete("new-password");
        if is_new {
            let url = Field::input("url", "target_url", "Address of the other instance");
            let hint = "A token with the scopes write:package and write:user, of an account that administers that owner.";
            form = form
                .field(
                    url.value(values.get("target_url"))
                        .placeholder("https://code.example.org")
                        .required(),
                )
                .field(
                    values
                        .text("target_owner", "User or organisation there")
                        .required(),
                )
                .field(token.hint(hint).required());
        } else {
            form = form
                .linked(&["target_url", "target_token"])
                .stored("target_url", values.get("target_url"))
                .stored("target_owner", values.get("target_owner"))
                .field(token.hint("Leave it empty to keep the stored token."));
        }
        form.field(values.checkbox("deletions", "Delete and restore versions there too"))
            .field(values.checkbox(
                "keep_visibility",
                "Give new packages there the visibility that they have here",
            ))
    }

    async fn results(&self, page: &Context<'_>) -> Result<Results> {
        let results = |list| Results {
            list,
            warning: RUN_WARNING.to_owned(),
            plan: String::new(),
        };
        let (Some(id), pager) = (page.id, Pager::new(page.visitor)) else {
            return Ok(results(html! {}));
        };
        let rejected = page
            .service
            .rejected(&page.access, id, pager.slice())
            .await?;
        Ok(results(html! {
            @if rejected.total > 0 {
                (Heading::section("Not copied").description("Remove the cause at the target, then choose “Run now”."))
                div.card { ul.list { @for item in &rejected.items {
                    li {
                        strong.wrap { (item.name) " " (item.version) }
                        div.meta { span { (item.package_type) } span.wrap { (item.message) } }
                    }
                } } }
                (pager.links(rejected.total))
            }
        }))
    }

    async fn run(page: &Context<'_>, id: RuleId, _: &str) -> Result<()> {
        page.service.run_rule::<Self>(&page.access, id).await
    }
}
