//! The form and the preview of a retention rule.

use frontend_ui::components::{Alert, Button, EmptyState, Heading, Pager, date, relative_time};
use frontend_ui::form::{Field, Form};
use frontend_ui::format::{byte_size, plural};
use frontend_ui::icons;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};

use super::describe_selection;
use super::rule::{Context, Results, RulePage, Values};
use crate::error::Result;
use crate::limits::{IN_USE_DAYS, MAX_PREVIEW_PACKAGES};
use crate::retention::Retention;
use crate::rules::{Access, Rule, RuleId};

/// Counts what a rule removes.
fn count_removed(rule: &Retention, count: u64, tags: u64) -> String {
    let versions = match rule.keep_builds {
        Some(_) => plural(count, "build", "builds"),
        None => plural(count, "version", "versions"),
    };
    match tags {
        0 => versions,
        tags => format!("{versions} and {}", plural(tags, "tag", "tags")),
    }
}

fn is_site_administrator(visitor: &Visitor) -> bool {
    visitor.user().is_some_and(|user| user.is_admin)
}

/// Returns the page on which a site administrator purges what a rule's last run has deleted.
fn purge_path(access: &Access, rule: &Rule<Retention>) -> Option<String> {
    let (owner, status, run) = (&access.owner().name, &rule.status, rule.status.run?);
    (status.cursor.is_none() && status.removed_bytes > 0)
        .then(|| format!("/{owner}/-/package-storage/purge?retention_run={run}"))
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
            .map(|it| format!("not used for {}", days(it))),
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

    fn subject(&self) -> String {
        describe_selection(&self.package_type, &self.name)
    }

    fn summary(visitor: &Visitor, access: &Access, rule: &Rule<Self>) -> Markup {
        let status = &rule.status;
        html! {
            div.wrap { (describe(&rule.settings)) }
            div.meta {
                span { @match status.last_success {
                    Some(time) => { "Last run " (relative_time(visitor, time)) }
                    None => "Not run yet",
                } }
                @if status.removed + status.removed_tags > 0 {
                    span { "Removed " (count_removed(&rule.settings, status.removed, status.removed_tags)) ", " (byte_size(status.removed_bytes)) }
                }
                @if let Some(path) = purge_path(access, rule).filter(|_| is_site_administrator(visitor)) {
                    a href=(path) { "Free this space now" }
                }
                @if !rule.settings.paused { span { "Next run " (relative_time(visitor, rule.due)) } }
            }
        }
    }

    fn fields(form: Form, values: &Values, _: bool) -> Form {
        let number =
            |name: &str, label: &str| Field::input("number", name, label).value(values.get(name));
        let note = "A version is removed if it meets every condition that is filled in. Versions in use, immutable ones, \
             those with a dist-tag, and those that clients get by default, such as latest, always stay.";
        form.markup(html! { p { (note) } })
            .field(
                number("keep_last", "Keep the last")
                    .hint("The number of recently published versions to keep in each package. The tags of one image count once."),
            )
            .field(number("keep_builds", "Keep the last snapshot builds").hint(
                "For Maven. The rule then removes the older builds of each snapshot, for good, and no version.",
            ))
            .field(number("older_than_days", "Older than (days)"))
            .field(number("not_downloaded_days", "Not used for (days)").hint(format!(
                "A download is a use, and so is a check by a client that already has the version. \
                 If this is empty, a version stays for {IN_USE_DAYS} days after its last use."
            )))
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

    async fn results(&self, page: &Context<'_>) -> Result<Results> {
        let pager = Pager::new(page.visitor);
        let preview = page
            .service
            .preview(&page.access, self, pager.slice())
            .await?;
        let total = format!(
            "A run now would remove {}, and free {}.",
            count_removed(self, preview.total_versions, preview.total_tags),
            byte_size(preview.total_size),
        );
        let note = match self.keep_builds {
            Some(_) => "Builds cannot be restored.",
            None => "Versions can be restored, and keep their space, until they are purged.",
        };
        let warning = format!("{total} {note}");
        let list = html! {
            (Heading::section("Preview").description(warning.clone()))
            @if !preview.complete {
                (Alert::warning(format!("Only {MAX_PREVIEW_PACKAGES} of the packages were examined. Running the rule from here covers these, and the daily run covers all.")))
            }
            @if preview.kept_in_use > 0 {
                (Alert::info(format!("Kept only because of recent use: {}.", plural(preview.kept_in_use, "version", "versions"))))
            }
            @if preview.held_elsewhere > 0 && is_site_administrator(page.visitor) {
                p.small { "Of that space, " (byte_size(preview.held_elsewhere)) " stay on disk, because others store the same files." }
            }
            div.card.scroll {
                @if preview.versions.is_empty() {
                    (EmptyState::new(icons::LuPackage, "Nothing to remove", "Change the conditions and preview again."))
                } @else {
                    table.data {
                        thead { tr { th { "Package" } th.optional { "Type" } th { "Version" } th.optional { "Published" } th.optional { "Last used" } th.number { "Size" } } }
                        tbody { @for item in &preview.versions { tr {
                            td.wrap { (item.name) }
                            td.optional { (item.package_type) }
                            td.wrap.mono { (item.build.as_ref().unwrap_or(&item.version)) }
                            td.optional.nowrap { (date(item.published_at)) }
                            td.optional.nowrap { @if let Some(time) = item.last_used_at { (date(time)) } }
                            td.number { (byte_size(item.size)) }
                        } } }
                    }
                }
            }
            (pager.links(preview.total))
        };
        let plan = preview.plan;
        Ok(Results {
            list,
            warning,
            plan,
        })
    }

    async fn run(page: &Context<'_>, id: RuleId, plan: &str) -> Result<()> {
        page.service.run_plan(&page.access, id, plan).await
    }
}
