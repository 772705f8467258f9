//! Users and organisations. They belong to no repository, so only `org:` limits them, to its members.

use domain::accounts::{Owner, UserFilter};
use domain::organizations::OrganizationFilter;
use domain::{Namespace, Page, Slice};
use frontend_ui::components::{Avatar, Tone, account_row, badge};
use frontend_ui::error::PageError;
use frontend_ui::format::number;
use maud::{Render, html};

use super::list;
use crate::limits::SEARCHED_MEMBERS;
use crate::scope::Place;
use crate::search::{Found, Purpose, Search, Suggestion, Tiers};

/// Returns whether the search leaves the scope of the page that it came from.
pub(crate) fn is_site_wide(search: &Search<'_>) -> bool {
    !search.scope.is_typed && !search.scope.included.is_empty()
}

fn named_owner<'a>(search: &'a Search<'_>) -> Option<&'a Namespace> {
    match search.scope.included.as_slice() {
        [Place::Owner(namespace)] if search.scope.is_typed => Some(namespace),
        _ => None,
    }
}

pub(crate) fn reason_to_skip(search: &Search<'_>) -> Option<&'static str> {
    let is_unsupported = !search.scope.excluded.is_empty()
        || (search.scope.is_typed && named_owner(search).is_none());
    is_unsupported.then_some("People are searched on the whole site, or within one “org:”.")
}

/// Finds accounts by their names and full names. The one with exactly that name comes first.
pub(crate) async fn find(search: &Search<'_>, purpose: Purpose) -> Result<Found, PageError> {
    let words = Vec::from_iter(search.query.words().map(|word| word.value.as_str())).join(" ");
    let (text, slice) = (words.trim_start_matches('@'), search.slice(purpose));
    let mut found = Found::default();
    let page = match named_owner(search) {
        Some(namespace) => members(search, namespace, text, slice, &mut found).await?,
        None => accounts(search, text, slice).await?,
    };
    let suggest = |account: &Owner| Suggestion {
        href: format!("/{}", account.name),
        icon: Avatar::from(account).render(),
        label: account.name.clone(),
        detail: account.full_name.clone(),
    };
    found.html = list(page.items.iter().map(|account| {
        let kind = html! { @if account.is_organization { (badge(Tone::Neutral, "organisation")) } };
        account_row(account, kind)
    }));
    found.suggestions = page.items.iter().map(suggest).collect();
    found.total = page.total;
    Ok(found)
}

/// Lists the matching users, and then organisations.
async fn accounts(search: &Search<'_>, text: &str, slice: Slice) -> Result<Page<Owner>, PageError> {
    let (forge, viewer) = (&search.visitor.state().forge, search.viewer());
    let mut tiers = Tiers::new(slice);
    let filter = UserFilter {
        text,
        ..UserFilter::default()
    };
    let Page { items, total } = forge.accounts.list(viewer, filter, tiers.slice()).await?;
    let items = items.iter().map(Owner::from).collect();
    tiers.add(Page { items, total });
    let filter = OrganizationFilter { text, member: None };
    let organizations = forge.organizations.list(viewer, &filter, tiers.slice());
    let Page { items, total } = organizations.await?;
    let items = items.into_iter().map(|it| it.owner).collect();
    tiers.add(Page { items, total });
    let mut page = tiers.page;
    let exact = forge.organizations.namespace(viewer, text).await?;
    let exact = exact.map(|namespace| namespace.owner);
    if let Some(exact) = exact.filter(|it| page.total > 0 && (it.is_active || it.is_organization)) {
        page.items.retain(|account| account.id != exact.id);
        if slice.offset == 0 {
            page.items.insert(0, exact);
        }
    }
    Ok(page)
}

/// Lists the matches among an owner and those of its members that the visitor may know of.
async fn members(
    search: &Search<'_>,
    namespace: &Namespace,
    text: &str,
    slice: Slice,
    found: &mut Found,
) -> Result<Page<Owner>, PageError> {
    let organizations = &search.visitor.state().forge.organizations;
    let all = Slice {
        limit: SEARCHED_MEMBERS,
        offset: 0,
    };
    let members = organizations.members(search.viewer(), namespace, all);
    let members = members.await?;
    if members.total > all.limit.into() {
        let limit = number(all.limit.into());
        let sentence = format!("Only the first {limit} members were searched. Remove “org:”.");
        found.warnings.push(sentence);
        found.is_lower_bound = true;
    }
    let mut items = vec![namespace.owner.clone()];
    items.extend(members.items.iter().map(|it| Owner::from(&it.user)));
    let text = text.to_lowercase();
    let has_text = |name: &str| name.to_lowercase().contains(&text);
    items.retain(|account| has_text(&account.name) || has_text(&account.full_name));
    items.sort_by_key(|account| !account.name.eq_ignore_ascii_case(&text));
    let total = items.len() as u64;
    let start = usize::try_from(slice.offset).unwrap_or(usize::MAX);
    let items = items.into_iter().skip(start).take(slice.limit as usize);
    let items = items.collect();
    Ok(Page { items, total })
}
