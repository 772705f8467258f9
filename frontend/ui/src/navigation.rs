//! Turns the modules' navigation entries into the links of one page.

use frontend_core::{NavigationArea, NavigationContext};

use crate::components::Link;
use crate::icons;
use crate::visitor::Visitor;

impl Visitor {
    /// Returns the visitor for a page that belongs to the tab at `path` without being below it.
    #[must_use]
    pub fn under_tab(&self, path: String) -> Self {
        let mut visitor = self.clone();
        visitor.tab = Some(path);
        visitor
    }

    /// Returns whether a menu offers this path to the visitor. A page checks this before it links
    /// to the page of another module, which may be absent or turned off.
    pub fn has_link(&self, path: &str) -> bool {
        let context = NavigationContext::new(&self.viewer);
        let is_admin = self.user().is_some_and(|user| user.is_admin);
        self.context.site.navigation.iter().any(|entry| {
            entry.path == path
                && (is_admin || entry.area != NavigationArea::Administration)
                && entry.is_visible(&context)
        })
    }

    /// Returns the links of an area that needs no owner or repository.
    pub fn site_links(&self, area: NavigationArea) -> Vec<Link> {
        self.links(area, &NavigationContext::new(&self.viewer))
    }

    /// Returns all menus that the visitor has in a place, each with its name and the nearest first.
    pub fn menus(&self, context: &NavigationContext<'_>) -> Vec<(&'static str, Vec<Link>)> {
        let mut menus = Vec::new();
        if let Some(repository) = context.repository {
            menus.push((
                "This repository",
                self.links(NavigationArea::Repository, context),
            ));
            menus.push((
                "Repository settings",
                crate::layout::repository::settings_menu(self, repository),
            ));
        }
        if context.is_organization() {
            menus.push((
                "This organisation",
                self.links(NavigationArea::Owner, context),
            ));
            menus.push((
                "Organisation settings",
                self.links(NavigationArea::OrganizationSettings, context),
            ));
        }
        let mut areas = vec![
            ("Site", NavigationArea::Site),
            ("Site", NavigationArea::Footer),
        ];
        if let Some(user) = self.user() {
            areas.extend([
                ("Create", NavigationArea::Create),
                ("Your account", NavigationArea::Account),
                ("Your settings", NavigationArea::UserSettings),
            ]);
            areas.extend(
                user.is_admin
                    .then_some(("Administration", NavigationArea::Administration)),
            );
        }
        menus.extend(
            areas
                .into_iter()
                .map(|(name, area)| (name, self.site_links(area))),
        );
        menus
    }

    /// Returns the visible links of an area, with the current one marked.
    pub(crate) fn links(&self, area: NavigationArea, context: &NavigationContext<'_>) -> Vec<Link> {
        let owner = context.namespace.map(|namespace| &namespace.owner);
        let owner = owner.or(context.repository.map(|repository| &repository.owner));
        let owner = owner.map_or("", |owner| owner.name.as_str());
        let base = match (area, context.repository) {
            (NavigationArea::Repository | NavigationArea::RepositorySettings, Some(repository)) => {
                format!("/{owner}/{}", repository.name)
            }
            (NavigationArea::Owner, _) => format!("/{owner}"),
            (NavigationArea::OrganizationSettings, _) => format!("/org/{owner}"),
            _ => String::new(),
        };
        let entries = self.context.site.navigation.iter();
        let entries = entries.filter(|entry| {
            entry.area == area && (entry.is_offered)(self.state()) && entry.is_visible(context)
        });
        let links = entries.map(|entry| Link {
            label: entry.label.to_owned(),
            href: match entry.path.contains("{owner}") {
                true => entry.path.replace("{owner}", owner),
                false => format!("{base}{}", entry.path),
            },
            icon: entry.icon,
            count: (entry.count)(context).filter(|count| *count > 0),
            is_current: false,
        });
        let mut links: Vec<Link> = links.collect();
        let path = self.tab.as_deref().unwrap_or(self.path());
        let query = self.context.uri.query().unwrap_or_default();
        let matching = links.iter_mut();
        let matching = matching.filter(|link| leads_to(&link.href, path, query));
        if let Some(link) = matching.max_by_key(|link| link.href.len()) {
            link.is_current = true;
        }
        links
    }
}

/// Adds a "Settings" tab that leads to the first link of a settings menu.
pub(crate) fn add_settings_tab(tabs: &mut Vec<Link>, menu: &[Link], is_current: bool) {
    if is_current {
        tabs.iter_mut().for_each(|tab| tab.is_current = false);
    }
    let tab = menu.first().map(|first| Link::new("Settings", &first.href));
    tabs.extend(tab.map(|tab| tab.icon(icons::LuSettings).current(is_current)));
}

/// Returns whether a request is for a link's page or one below it.
fn leads_to(href: &str, path: &str, query: &str) -> bool {
    let (prefix, parameter) = href.split_once('?').unwrap_or((href, ""));
    let Some((start, rest)) = path.split_at_checked(prefix.len()) else {
        return false;
    };
    start.eq_ignore_ascii_case(prefix)
        && (rest.is_empty() || rest.starts_with('/'))
        && (parameter.is_empty() || query.split('&').any(|pair| pair == parameter))
}

#[cfg(test)]
mod tests {
    use super::leads_to;

    #[test]
    fn a_link_covers_the_pages_below_it() {
        assert!(leads_to("/alice/app/wiki", "/Alice/app/wiki/Home", ""));
        assert!(leads_to("/alice?tab=stars", "/alice", "page=2&tab=stars"));
        assert!(!leads_to("/alice?tab=stars", "/alice", "tab=activity"));
        assert!(!leads_to("/alice/app/wiki", "/alice/app/wikis", ""));
        assert!(!leads_to("/alice/app/wiki", "/alice/app", ""));
    }
}
