//! Repositories. An exact name comes first, then parts of names, then descriptions and topics.

use domain::Repository;
use domain::repositories::{Criterion, Filter, Sort};
use frontend_ui::components::{repository_icon, repository_row};
use frontend_ui::error::PageError;

use super::list;
use crate::query::Term;
use crate::search::{Found, Purpose, Search, Suggestion, Tiers};

/// Returns whether the search leaves its scope: nobody looks for a repository inside itself.
pub(crate) fn is_site_wide(search: &Search<'_>) -> bool {
    !search.scope.is_typed && search.scope.repository().is_some()
}

/// Finds repositories. Among equal matches, the last pushed comes first.
pub(crate) async fn find(search: &Search<'_>, purpose: Purpose) -> Result<Found, PageError> {
    let (forge, viewer) = (&search.visitor.state().forge, search.viewer());
    let mut common = match is_site_wide(search) {
        true => search.scope.exclusions(),
        false => search.scope.criteria(),
    };
    common.extend(search.query.unscoped().map(criterion));
    let mut tiers = Tiers::new(search.slice(purpose));
    for rank in ranks(search, purpose) {
        let criteria = [common.clone(), rank].concat();
        let filter = Filter {
            criteria: &criteria,
            sort: Sort::Pushed,
            descending: true,
            ..Filter::default()
        };
        let page = forge.repositories.list(viewer, &filter, tiers.slice());
        tiers.add(page.await?);
    }
    let suggest = |repository: &Repository| Suggestion {
        href: format!("/{}", repository.full_name()),
        icon: repository_icon(repository),
        label: repository.full_name(),
        detail: repository.description.clone(),
    };
    let page = tiers.page;
    let mut found = Found {
        suggestions: page.items.iter().map(suggest).collect(),
        total: page.total,
        ..Found::default()
    };
    if matches!(purpose, Purpose::Page | Purpose::Preview) && !page.items.is_empty() {
        let keys = Vec::from_iter(page.items.iter().map(|repository| repository.key));
        let classes = forge.repositories.classify(&keys).await?;
        let social = forge.social();
        let items = social.with_visible_counts(viewer, &page.items).await?;
        found.html = list(items.iter().map(|repository| {
            let topics = classes.get(&repository.key).map(|it| it.topics.as_slice());
            repository_row(search.visitor, repository, topics.unwrap_or_default(), "")
        }));
    }
    Ok(found)
}

/// Returns the conditions that split the matches into lists, best first.
fn ranks(search: &Search<'_>, purpose: Purpose) -> Vec<Vec<Criterion>> {
    let words = Vec::from_iter(search.query.words().map(|word| word.value.as_str()));
    if words.is_empty() || purpose == Purpose::Count {
        return vec![Vec::new()];
    }
    let name = words.join("-");
    let exact = Criterion::Name(name.rsplit('/').next().unwrap_or_default().to_owned());
    let partial = Criterion::All(words.into_iter().map(in_name).collect());
    vec![
        vec![exact.clone()],
        vec![exact.clone().negate(), partial.clone()],
        vec![exact.negate(), partial.negate()],
    ]
}

/// Returns the condition for a part of a name, or for `owner/part`.
fn in_name(word: &str) -> Criterion {
    match word.split_once('/') {
        Some((owner, part)) => Criterion::All(vec![
            Criterion::Owner(owner.to_owned()),
            Criterion::InName(part.to_owned()),
        ]),
        None => Criterion::InName(word.to_owned()),
    }
}

fn criterion(term: &Term) -> Criterion {
    let value = term.value.clone();
    let criterion = match (term.name.as_str(), value.to_ascii_lowercase().as_str()) {
        ("topic", _) => Criterion::Topic(value),
        ("license", _) => Criterion::License(value),
        ("is", "public") => Criterion::Public,
        ("is", "internal") => Criterion::Internal,
        ("is", "private") => Criterion::Any(vec![Criterion::Public, Criterion::Internal]).negate(),
        ("is", "fork") => Criterion::Fork,
        ("is", "archived") => Criterion::Archived,
        ("is", "template") => Criterion::Template,
        ("is", "mirror") => Criterion::Mirror,
        _ => Criterion::Any(vec![
            in_name(&value),
            Criterion::InDescription(value.clone()),
            Criterion::Topic(value),
        ]),
    };
    match term.is_negated {
        true => criterion.negate(),
        false => criterion,
    }
}
