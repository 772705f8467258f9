//! Small pieces of markup that several pages show.

use domain::accounts::Owner;
use frontend_core::time::{day, parse_rfc3339};
use frontend_ui::components::{Avatar, Menu, icon};
use frontend_ui::format::encode_query;
use frontend_ui::visitor::Visitor;
use frontend_ui::{Icon, icons};
use maud::{Markup, Render, html};
use runtime::Timestamp;
use tracker_core::{CloseReason, Issue, Label, Milestone, TrackerError};

use crate::list::query::Query;

/// The number of options above which a picker has a filter.
const UNFILTERED_OPTIONS: usize = 8;

/// The state of an issue or a pull request. It renders as a coloured icon.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct IssueState {
    /// Whether it is a pull request.
    pub is_pull: bool,
    /// Whether it is closed or merged.
    pub is_closed: bool,
    /// Whether it is a draft.
    pub is_draft: bool,
    /// Whether it is merged.
    pub is_merged: bool,
    /// Why it is closed.
    pub close_reason: Option<CloseReason>,
}

impl From<&Issue> for IssueState {
    fn from(issue: &Issue) -> Self {
        Self {
            is_pull: issue.is_pull,
            is_closed: issue.is_closed,
            is_draft: issue.is_draft,
            is_merged: issue.merged.is_some(),
            close_reason: issue.close_reason,
        }
    }
}

impl IssueState {
    /// Returns the class that sets the state's colours, its icon and its name.
    pub fn look(self) -> (&'static str, Icon, &'static str) {
        match (self.is_pull, self.is_closed) {
            (true, _) if self.is_merged => ("issue-state-done", icons::LuGitMerge, "Merged"),
            (true, true) => (
                "issue-state-closed",
                icons::LuGitPullRequestClosed,
                "Closed",
            ),
            (true, false) if self.is_draft => {
                ("issue-state-draft", icons::LuGitPullRequestDraft, "Draft")
            }
            (true, false) => ("issue-state-open", icons::LuGitPullRequest, "Open"),
            (false, false) => ("issue-state-open", icons::LuCircleDot, "Open"),
            (false, true) => match self.close_reason.unwrap_or_default() {
                CloseReason::Completed => ("issue-state-done", icons::LuCircleCheck, "Closed"),
                CloseReason::NotPlanned => (
                    "issue-state-draft",
                    icons::LuCircleSlash,
                    "Closed as not planned",
                ),
                CloseReason::Duplicate => (
                    "issue-state-draft",
                    icons::LuCircleSlash,
                    "Closed as duplicate",
                ),
            },
        }
    }
}

impl Render for IssueState {
    fn render(&self) -> Markup {
        let (class, symbol, name) = self.look();
        html! { span class={ "issue-icon " (class) } role="img" aria-label=(name) title=(name) { (icon(symbol)) } }
    }
}

/// Renders the coloured icon of an issue's or a pull request's state.
pub fn state_icon(issue: &Issue) -> Markup {
    IssueState::from(issue).render()
}

/// Returns the path of an account's page. Deleted and disabled users, such as bots, have none.
fn profile(account: &Owner) -> Option<String> {
    let has_page = account.id.0 > 0 && (account.is_active || account.is_organization);
    has_page.then(|| format!("/{}", account.name))
}

/// Renders an account's name, as a link if it has a page.
pub fn user_link(account: &Owner) -> Markup {
    html! {
        @if let Some(path) = profile(account) { a.issue-user href=(path) { (account.name) } }
        @else { span.issue-user { (account.name) } }
        @if account.is_service_account { " " span.badge { "service account" } }
    }
}

pub(crate) fn avatars(accounts: &[Owner]) -> Markup {
    html! {
        span.issue-avatars {
            @for account in accounts {
                @if let Some(path) = profile(account) {
                    a href=(path) title=(account.name) aria-label=(account.name) {
                        (Avatar::from(account))
                    }
                } @else {
                    span role="img" title=(account.name) aria-label=(account.name) { (Avatar::from(account)) }
                }
            }
        }
    }
}

/// Renders a label in its colour. Inline styles are forbidden, so the background is an SVG shape.
pub fn label_chip(label: &Label) -> Markup {
    let title = (!label.description.is_empty()).then_some(&label.description);
    html! {
        span.issue-label.on-light[is_light(&label.color)] title=[title] {
            svg aria-hidden="true" { rect width="100%" height="100%" fill={ "#" (label.color) } {} }
            (label.name)
        }
    }
}

/// Returns whether white text has a contrast below 4.5:1 on a colour. Black text then has more.
fn is_light(color: &str) -> bool {
    let [_, red, green, blue] = u32::from_str_radix(color, 16).unwrap_or(0).to_be_bytes();
    let linear = |channel: u8| match f64::from(channel) / 255.0 {
        value if value <= 0.04045 => value / 12.92,
        value => ((value + 0.055) / 1.055).powf(2.4),
    };
    0.2126 * linear(red) + 0.7152 * linear(green) + 0.0722 * linear(blue) > 1.05 / 4.5 - 0.05
}

/// Returns the address of the list at `path` with a search.
pub(crate) fn search_path(path: &str, query: &Query) -> String {
    format!("{path}?q={}", encode_query(&query.to_string()))
}

/// Returns the address of the open items of the list at `path` that match one qualifier.
pub fn open_with(path: &str, name: &str, value: &str) -> String {
    search_path(path, &Query::parse("is:open").with(name, value))
}

/// Renders a section of the side bar. `editor` is a form, which its menu shows.
pub fn side_section(title: &str, editor: Option<Markup>, content: impl Render) -> Markup {
    let menu = editor.map(|form| {
        let menu = Menu::icon_only(icons::LuSettings, format!("Edit {}", title.to_lowercase()));
        menu.class("quiet small")
            .right()
            .item(html! { div.inside { (form) } })
    });
    let id = format!("side-{}", title.to_lowercase().replace(' ', "-"));
    html! { section id=(id) { header { h2 { (title) } @if let Some(menu) = menu { (menu) } } (content) } }
}

/// Renders a scrolling list of checkboxes or radio buttons. An option is its value, whether it is
/// selected, and its label.
pub fn picker(
    legend: &str,
    input_type: &str,
    name: &str,
    options: impl IntoIterator<Item = (String, bool, Markup)>,
) -> Markup {
    let options: Vec<_> = options.into_iter().collect();
    html! {
        div {
            @if options.len() > UNFILTERED_OPTIONS {
                input.issue-picker-filter.needs-script type="search" placeholder="Filter" aria-label={ "Filter: " (legend) };
            }
            fieldset.issue-picker aria-label=(legend) {
                @for (value, is_selected, label) in &options {
                    label id={ "pick-" (name) "-" (encode_query(value)) } { input type=(input_type) name=(name) value=(value) checked[*is_selected]; (label) }
                }
                @if options.is_empty() { span.faint { "No " (legend.to_lowercase()) " to choose from." } }
            }
        }
    }
}

/// Renders a due date, which is marked if it has passed for something that is still open.
pub fn due_date(visitor: &Visitor, due: Timestamp, is_open: bool) -> Markup {
    let is_overdue = is_open && due < visitor.now();
    html! {
        span.issue-overdue[is_overdue] {
            (icon(icons::LuCalendar)) @if is_overdue { " Overdue since " } @else { " Due " } (format_day(Some(due)))
        }
    }
}

/// Formats the value of a date field.
pub fn format_day(time: Option<Timestamp>) -> String {
    time.map(|time| day(time.seconds().cast_signed()))
        .unwrap_or_default()
}

/// Parses the value of a date field as the end of that day in UTC.
pub fn parse_day(text: &str) -> Result<Option<Timestamp>, TrackerError> {
    if text.trim().is_empty() {
        return Ok(None);
    }
    let parsed = parse_rfc3339(&format!("{}T23:59:59Z", text.trim()));
    match parsed.and_then(|(seconds, _)| u64::try_from(seconds).ok()) {
        Some(seconds) => Ok(Some(Timestamp(seconds * 1000))),
        None => Err(TrackerError::invalid(
            "due",
            "the due date must be a day after 1969, written like 2030-12-31",
        )),
    }
}

/// Returns the percentage of a milestone's issues that are closed.
pub fn percent_done(milestone: &Milestone) -> u64 {
    100 * milestone.closed_count / (milestone.open_count + milestone.closed_count).max(1)
}

/// Renders the share of a milestone that is closed as a bar.
pub fn progress(milestone: &Milestone) -> Markup {
    let percent = percent_done(milestone);
    html! {
        svg.meter.success role="img" aria-label={ (percent) "% complete" } { rect width={ (percent) "%" } height="100%" {} }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn text_is_white_where_that_is_readable() {
        for (color, is_light) in [
            ("ffffff", true),
            ("fbca04", true),
            ("ff0000", true),
            ("777777", true),
            ("767676", false),
            ("0000ff", false),
        ] {
            assert_eq!(super::is_light(color), is_light, "{color}");
        }
    }
}
