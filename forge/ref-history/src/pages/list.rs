//! The list of a repository's ref changes, with its filters.

use axum::response::Response;
use domain::{Action, Unit};
use frontend_code_ui::CodePage;
use frontend_core::api::Query;
use frontend_ui::components::{Button, EmptyState, Heading, icon};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, Field};
use frontend_ui::format::{encode_query, plural};
use frontend_ui::icons;
use frontend_ui::limits::PAGE_ROWS;
use maud::{Markup, html};

use crate::entry::{Kind, Via};
use crate::list::EntryPage;
use crate::pages::context::ActivityPage;
use crate::pages::row::Rows;
use crate::query::ListQuery;
use crate::store::RefHistory;
use crate::subject::{SubjectQuery, history_key};

const KINDS: [Kind; 5] = [
    Kind::Push,
    Kind::ForcePush,
    Kind::Creation,
    Kind::Deletion,
    Kind::Merge,
];

/// The parameters that the links to other pages keep.
const FILTERS: [&str; 8] = [
    "wiki", "ref", "actor", "kind", "via", "since", "until", "push",
];

/// `GET /{owner}/{repo}/activity`: lists the changes, newest first.
pub(super) async fn show(
    page: CodePage,
    Query(subject): Query<SubjectQuery>,
    Query(query): Query<ListQuery>,
) -> Result<Response, PageError> {
    let page = ActivityPage::open(page, &subject, Action::Read).await?;
    let key = history_key(&page.subject);
    let parsed = query.parse(PAGE_ROWS);
    let (filter, window) = parsed.map_err(|it| PageError::new(it.status(), it.message()))?;
    let history = RefHistory::new(page.visitor.state());
    let found = history.list(key, &filter, window).await?;
    let push = match filter.push.filter(|_| !found.entries.is_empty()) {
        Some(id) => Some((id, history.count_refs(key, id).await?)),
        None => None,
    };
    let rows = Rows::load(&page, &found.entries, push.is_none()).await?;
    let description = match history.retention.map(|it| it.as_secs() / 3600) {
        None => "Every change of a branch or tag.".to_owned(),
        Some(hours) => {
            let time = match hours % 24 {
                0 => plural(hours / 24, "day", "days"),
                _ => plural(hours, "hour", "hours"),
            };
            format!("Every change of a branch or tag in the last {time}.")
        }
    };
    let content = html! {
        (heading(&page).description(description))
        (filter_form(&page))
        @if let Some((id, refs)) = push { (push_heading(&page, id, refs)) }
        @if found.entries.is_empty() {
            (EmptyState::new(icons::LuActivity, "No changes found", "Try fewer filters. A push appears here within seconds."))
        } @else {
            div.card { ul.list { @for entry in &found.entries { (rows.render(entry)) } } }
        }
        (pager(&page, &found))
    };
    page.render("Activity", content).await
}

/// Returns the heading, which links the histories of the code and the wiki to each other.
fn heading(page: &ActivityPage) -> Heading {
    let (list, viewer) = (format!("{}/activity", page.url), &page.visitor.viewer);
    if page.subject.is_wiki() {
        Heading::page("Activity of the wiki").action(Button::link("Activity of the code", list))
    } else if page.repo.allows(viewer, Action::Read, Unit::Wiki) {
        let wiki = Button::link("Activity of the wiki", format!("{list}?wiki=true"));
        Heading::page("Activity").action(wiki)
    } else {
        Heading::page("Activity")
    }
}

fn filter_form(page: &ActivityPage) -> Markup {
    let fill = |field: Field, name: &str| field.value(page.query(name));
    let kinds = KINDS.map(|it| (it.as_str(), it.label()));
    let kinds = [("", "Any")].into_iter().chain(kinds);
    let features = [Via::Edit, Via::Mirror, Via::Restore].map(|it| (it.as_str(), it.label()));
    let features = [("", "Any")].into_iter().chain(features);
    let push = page.query("push");
    html! {
        div.card {
            form.inside.ref-history-filters method="get" aria-label="Filters" {
                @if page.subject.is_wiki() { input type="hidden" name="wiki" value="true"; }
                @if !push.is_empty() { input type="hidden" name="push" value=(push); }
                (fill(Field::text("ref", "Branch or ref").placeholder("main, refs/tags/v1"), "ref"))
                (fill(Field::text("actor", "Person"), "actor"))
                (fill(Field::select("kind", "Kind", kinds), "kind"))
                (fill(Field::select("via", "Source", features), "via"))
                (fill(Field::input("date", "since", "From (UTC)"), "since"))
                (fill(Field::input("date", "until", "To (UTC)"), "until"))
                div.row { (Button::submit("Apply").primary()) (Button::link("Clear", page.address(""))) }
            }
        }
    }
}

fn push_heading(page: &ActivityPage, id: i64, refs: u64) -> Heading {
    let refs = plural(refs, "ref", "refs");
    let heading = Heading::section(format!("This push changed {refs}"));
    if !page.can_restore() {
        return heading;
    }
    let action = page.address("/undo");
    let message = format!(
        "This reverses the changes of {refs}, whatever the filters show, and deletes the refs that the push created. \
         Refs that have moved since, or that a rule protects, are skipped and listed."
    );
    let undo = Confirm::new(&page.visitor, action, "Undo this push");
    heading.action(undo.message(message).hidden("push", id))
}

fn pager(page: &CodePage, found: &EntryPage) -> Markup {
    let filters = FILTERS.iter().map(|name| (name, page.query(name)));
    let filters: String = filters
        .filter(|(_, value)| !value.is_empty())
        .map(|(name, value)| format!("{name}={}&", encode_query(&value)))
        .collect();
    html! {
        @if found.previous.is_some() || found.next.is_some() {
            nav.pager aria-label="Pages" {
                @if let Some(id) = found.previous {
                    a rel="prev" href={ "?" (filters) "before=" (id) } { (icon(icons::LuChevronLeft)) "Newer" }
                }
                @if let Some(id) = found.next {
                    a rel="next" href={ "?" (filters) "after=" (id) } { "Older" (icon(icons::LuChevronRight)) }
                }
            }
        }
    }
}
