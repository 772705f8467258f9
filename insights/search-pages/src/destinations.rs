//! Suggests the pages of the visitor's menus.

use domain::{Action, Unit};
use frontend_core::NavigationContext;
use frontend_ui::components::{Link, icon};
use frontend_ui::icons;

use crate::scope::Place;
use crate::search::{Search, Suggestion};

const SHORTEST_TEXT: usize = 3;
const MOST_PAGES: usize = 5;

/// Finds the pages for which each typed word begins a word of their label or their menu's name.
pub(crate) fn find(search: &Search<'_>, text: &str) -> Vec<Suggestion> {
    if text.trim().len() < SHORTEST_TEXT {
        return Vec::new();
    }
    let (mut context, mut forms) = (NavigationContext::new(search.viewer()), Vec::new());
    match search.scope.included.first() {
        Some(Place::Repository(repository)) => {
            context.repository = Some(repository);
            for (label, path, action, unit) in [
                ("New issue", "issues/new", Action::Read, Unit::Issues),
                ("New pull request", "pulls/new", Action::Read, Unit::Pulls),
                ("New release", "releases/new", Action::Write, Unit::Releases),
            ] {
                if search.visitor.user().is_some()
                    && repository.allows(search.viewer(), action, unit)
                {
                    forms.push(
                        Link::new(label, format!("/{}/{path}", repository.full_name()))
                            .icon(icons::LuPlus),
                    );
                }
            }
        }
        Some(Place::Owner(namespace)) => context.namespace = Some(namespace),
        None => {}
    }
    let (text, mut found) = (text.to_lowercase(), Vec::new());
    for (menu, links) in [("Create", forms)]
        .into_iter()
        .chain(search.visitor.menus(&context))
    {
        for link in links {
            let name = format!("{} {menu}", link.label).to_lowercase();
            if text
                .split_whitespace()
                .all(|typed| name.split(' ').any(|word| word.starts_with(typed)))
            {
                let icon = icon(link.icon.unwrap_or(icons::LuArrowRight));
                found.push(Suggestion {
                    href: link.href,
                    icon,
                    label: link.label,
                    detail: menu.to_owned(),
                });
            }
        }
    }
    found.truncate(MOST_PAGES);
    found
}
