//! The form and the preview of a retention rule.

use frontend_ui::components::{Alert, Button, EmptyState, Heading, Pager, date, relative_time};
use frontend_ui::form::{Field, Form};
use frontend_ui::format::{byte_size, plural};
use frontend_ui::icons;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};

use super::describe_selection;
use super::rule::{Context, RulePage, Values};
use crate::error::Result;
use crate::limits::MAX_PREVIEW_PACKAGES;
use crate::retention::Retention;
use crate::rules::Rule;

/// Counts what a rule removes.
fn count_removed(rule: &Retention, count: u64) -> String {
    match rule.keep_builds {
        Some(_) => plural(count, "build", "builds"),
        None => plural(count, "version", "versions"),
    }
}

/// Describes a rule's conditions in one or two sentences.
fn describe(rule: &Retention) -> String {
    let days = |days: u32| plural(days.into(), "day", "days");
    let pattern = |text: &String| (!text.is_empty()).then(|| format!("matching {text}"));
    let join =
        |parts: &[Option<String>]| Vec::from_iter(parts.iter().flatten().cloned()).join(" and ");
    let removes = join(&[
        pattern(&rule.remove_pattern),
        rule.older_than_days
            .map(|it| format!("older than {}", days(it))),
        rule.not_downloaded_days
            .map(|it| format!("not downloaded for {}", days(it))),
    ]);
    let keeps = join(&[
        rule.keep_last
            .or(rule.keep_builds)
            .map(|count| format!("the last {count}")),
        pattern(&rule.keep_pattern).map(|it| format!("those {it}")),
    ]);
    let noun = if rule.keep_builds.is_some() {
        "snapshot builds"
    } else if rule.prereleases_only {
        "pre-releases"
    } else {
        "versions"
    };
    let removes = format!("Removes {noun} {removes}");
    match keeps.as_str() {
        "" => format!("{}.", removes.trim_end()),
        keeps => format!("{}, but keeps {keeps}.", removes.trim_end()),
    }
}

impl RulePage for Retention {
    const TITLE: &'static str = "Retention";
    const PURPOSE: &'static str =
        "Removes old versions once a day. A version can be restored; a snapshot build cannot.";
    const FIRST_STEP: &'static str =
        "Add a rule and preview what it would remove before you save it.";
    const RUN_WARNING: &'static str =
        "The versions or builds that the saved rule selects are deleted now.";

    fn subject(&self) -> String {
        describe_selection(&self.package_type, &self.name)
    }

    fn summary(visitor: &Visitor, rule: &Rule<Self>) -> Markup {
        let status = &rule.status;
        html! {
            div.wrap { (describe(&rule.settings)) }
            div.meta {
                span { @match status.last_success {
                    Some(time) => { "Last run " (relative_time(visitor, time)) }
                    None => "Not run yet",
                } }
                @if status.removed > 0 {
                    span { "Removed " (count_removed(&rule.settings, status.removed)) ", " (byte_size(status.removed_bytes)) }
                }
                @if !rule.settings.paused { span { "Next run " (relative_time(visitor, rule.due)) } }
            }
        }
    }

    fn fields(form: Form, values: &Values, _: bool) -> Form {
        let number =
            |name: &str, label: &str| Field::input("number", name, label).value(values.get(name));
        let note = "A version is removed if it meets every condition that is filled in. Immutable versions, \
             versions with a dist-tag and the image tag latest always stay.";
        form.markup(html! { p { (note) } })
            .field(
                number("keep_last", "Keep the last")
                    .hint("The number of recently published versions to keep in each package."),
            )
            .field(number("keep_builds", "Keep the last snapshot builds").hint(
                "For Maven. The rule then removes the older builds of each snapshot, for good, and no version.",
            ))
            .field(number("older_than_days", "Older than (days)"))
            .field(number("not_downloaded_days", "Not downloaded for (days)"))
            .field(
                values
                    .text("remove_pattern", "Remove only versions matching")
                    .hint("For example *-SNAPSHOT, or sha256:* for untagged images."),
            )
            .field(
                values
                    .text("keep_pattern", "Keep versions matching")
                    .hint("For example v* stable."),
            )
            .field(values.checkbox("prereleases_only", "Remove only pre-releases"))
            .button(Button::submit("Preview").value("action", "preview"))
    }

    async fn results(&self, page: &Context<'_>) -> Result<Markup> {
        let pager = Pager::new(page.visitor);
        let preview = page
            .service
            .preview(&page.access, self, pager.slice())
            .await?;
        let size = byte_size(preview.total_size);
        let total = format!(
            "A run now would remove {}, {size}.",
            count_removed(self, preview.total)
        );
        Ok(html! {
            (Heading::section("Preview").description(total))
            @if !preview.complete {
                (Alert::warning(format!("Only {MAX_PREVIEW_PACKAGES} of the packages were examined. A run covers all.")))
            }
            div.card.scroll {
                @if preview.versions.is_empty() {
                    (EmptyState::new(icons::LuPackage, "Nothing to remove", "Change the conditions and preview again."))
                } @else {
                    table.data {
                        thead { tr { th { "Package" } th.optional { "Type" } th { "Version" } th.optional { "Published" } th.number { "Size" } } }
                        tbody { @for item in &preview.versions { tr {
                            td.wrap { (item.name) }
                            td.optional { (item.package_type) }
                            td.wrap.mono { (item.build.as_ref().unwrap_or(&item.version)) }
                            td.optional.nowrap { (date(item.published_at)) }
                            td.number { (byte_size(item.size)) }
                        } } }
                    }
                }
            }
            (pager.links(preview.total))
        })
    }
}
