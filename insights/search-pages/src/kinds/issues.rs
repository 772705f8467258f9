//! Issues and pull requests. Those with the words in their titles come first.

use domain::Action;
use frontend_ui::components::relative_time;
use frontend_ui::error::PageError;
use frontend_ui::format::plural;
use maud::{Markup, html};
use platform_db::sql;
use tracker_core::{Condition, IssueDetails, IssueFilter, Kind, Sort, TextField, authorize};
use tracker_ui::{label_chip, search_filter, state_icon};

use super::list;
use crate::query::join;
use crate::scope::Place;
use crate::search::{Found, Purpose, Search, Suggestion, Tiers};

/// Finds issues, or else pull requests.
pub(crate) async fn find(
    search: &Search<'_>,
    purpose: Purpose,
    is_pull: bool,
) -> Result<Found, PageError> {
    let (tracker, viewer, kind) = (&search.module.tracker, search.viewer(), Kind::of(is_pull));
    let repository = search.scope.repository();
    if repository.is_some_and(|it| authorize(viewer, it, kind, Action::Read).is_err()) {
        return Ok(Found::default());
    }
    let text = join(search.query.unscoped());
    let mut filter = search_filter(search.visitor, tracker, repository, kind, &text).await?;
    restrict(search, &mut filter);
    let slice = search.slice(purpose);
    let mut tiers = Tiers::new(slice);
    for tier in rank(search, purpose, &filter) {
        let page = tracker.list(viewer, repository, &tier, tiers.slice());
        tiers.add(page.await?);
    }
    let page = tiers.page;
    let may_be_cut = purpose != Purpose::Suggestions
        && !filter.text.is_empty()
        && page.total > slice.offset + u64::from(slice.limit);
    let suggest = |item: &IssueDetails| Suggestion {
        href: item.issue.path(&item.repository),
        icon: state_icon(&item.issue),
        label: item.issue.title.clone(),
        detail: reference(search, item),
    };
    let is_lower_bound =
        may_be_cut && (tracker.counts(viewer, repository, &filter).await?).is_lower_bound;
    Ok(Found {
        html: list(page.items.iter().map(|item| row(search, item))),
        suggestions: page.items.iter().map(suggest).collect(),
        total: page.total,
        is_lower_bound,
        ..Found::default()
    })
}

/// Adds the scope to a filter, and turns a query such as `#12` into a number.
fn restrict(search: &Search<'_>, filter: &mut IssueFilter) {
    let within = |place: &Place| match place {
        Place::Repository(repository) => Condition::repository(repository.key),
        Place::Owner(namespace) => Condition::owner(namespace.owner.id),
    };
    match search.scope.included.as_slice() {
        [] | [Place::Repository(_)] => {}
        [Place::Owner(namespace)] => filter.owner = Some(namespace.owner.id),
        places => (filter.conditions).push(Condition::any(places.iter().map(within).collect())),
    }
    let excluded = search.scope.excluded.iter();
    (filter.conditions).extend(excluded.map(|place| within(place).negate()));
    let number = filter.text.strip_prefix('#');
    if let Some(number) = number.and_then(|digits| digits.parse::<u32>().ok()) {
        (filter.conditions).push(Condition::new(sql!("i.number = $1", number)));
        filter.text.clear();
    }
}

/// Splits a filter into those of the better and the worse matches, unless the query has an order.
fn rank(search: &Search<'_>, purpose: Purpose, filter: &IssueFilter) -> Vec<IssueFilter> {
    let mut filter = filter.clone();
    if search.query.0.iter().any(|term| term.name == "sort") {
        return vec![filter];
    }
    filter.sort = Sort::RecentlyUpdated;
    let words = search.query.words().filter(|_| !filter.text.is_empty());
    let in_title = words.map(|word| {
        let part = Condition::contains(TextField::Title, word.value.trim_end_matches('*'));
        match word.value.parse::<u32>() {
            Ok(number) => Condition::any(vec![part, Condition::new(sql!("i.number = $1", number))]),
            Err(_) => part,
        }
    });
    let Some(in_title) = in_title.reduce(Condition::and) else {
        return vec![filter];
    };
    let mut best = filter.clone();
    best.conditions.push(in_title.clone());
    match purpose {
        Purpose::Count => vec![filter],
        Purpose::Suggestions => {
            // The last word is still being typed.
            best.text.push('*');
            vec![best]
        }
        Purpose::Page | Purpose::Preview => {
            filter.conditions.push(in_title.negate());
            vec![best, filter]
        }
    }
}

/// Returns `#12`, after the repository's name if several are searched.
fn reference(search: &Search<'_>, item: &IssueDetails) -> String {
    match search.scope.repository() {
        Some(_) => format!("#{}", item.issue.number),
        None => format!("{}#{}", item.repository.full_name(), item.issue.number),
    }
}

fn row(search: &Search<'_>, item: &IssueDetails) -> Markup {
    let issue = &item.issue;
    html! {
        li.entry {
            span.entry-icon { (state_icon(issue)) }
            div.grow {
                a.name href=(issue.path(&item.repository)) { (issue.title) }
                @for label in &item.labels { " " (label_chip(label)) }
                div.meta {
                    span { (reference(search, item)) " opened " (relative_time(search.visitor, issue.created)) " by " (item.author.name) }
                    @if issue.comment_count > 0 { span { (plural(issue.comment_count, "comment", "comments")) } }
                }
            }
        }
    }
}
