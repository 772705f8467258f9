//! Packages. Those of a repository are the ones linked to it.

use frontend_ui::components::icon;
use frontend_ui::error::PageError;
use platform_db::{Page, Statement, sql};
use registry_core::Package;
use registry_core::pages::package_list;
use registry_core::query::{best_match_first, select_matching};

use crate::kind::Kind;
use crate::scope::Place;
use crate::search::{Found, Purpose, Search, Suggestion};

fn within(place: &Place) -> Statement {
    match place {
        Place::Repository(repository) => sql!("coalesce(r.id, 0) = $1", repository.key),
        Place::Owner(namespace) => sql!("p.owner_id = $1", namespace.owner.id),
    }
}

/// Finds packages by their names and descriptions.
pub(crate) async fn find(search: &Search<'_>, purpose: Purpose) -> Result<Found, PageError> {
    let words = Vec::from_iter(search.query.words().map(|word| word.value.as_str())).join(" ");
    let mut query = select_matching(search.viewer(), &words)?;
    if !search.scope.included.is_empty() {
        query.push(sql!("AND (1 = 0"));
        for place in &search.scope.included {
            query.push(sql!("OR")).push(within(place));
        }
        query.push(sql!(")"));
    }
    for place in &search.scope.excluded {
        query.push(sql!("AND NOT")).push_subquery(within(place));
    }
    let query = query.push(best_match_first(&words)).build();
    let db = &search.visitor.state().forge.db;
    let page: Page<Package> = db.fetch_page(query, search.slice(purpose)).await?;
    let suggest = |package: &Package| Suggestion {
        href: package.path(),
        icon: icon(Kind::Packages.icon()),
        label: package.name.clone(),
        detail: format!("{} · {}", package.owner, package.package_type),
    };
    Ok(Found {
        html: package_list(search.visitor, &page.items, true),
        suggestions: page.items.iter().map(suggest).collect(),
        total: page.total,
        ..Found::default()
    })
}
