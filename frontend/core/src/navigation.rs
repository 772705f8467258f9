//! The links that modules add to menus and tabs.

use domain::permissions::Audience;
use domain::{Action, Namespace, Repository, Unit, Viewer};
use icondata_core::Icon;

/// A menu to which modules add links.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NavigationArea {
    /// The links in the top bar.
    Site,
    /// The target of the top bar's search box, which sends `q` and, on the pages of an owner or a
    /// repository, its name as `scope`. The entry with the lowest order is used.
    Search,
    /// The "+" menu of signed-in users.
    Create,
    /// The avatar menu. It always links to the profile, the settings and the administration.
    Account,
    /// The buttons beside "Sign in".
    SignedOut,
    /// The other ways to sign in, on the sign-in page. Links get its `redirect_to` parameter.
    SignIn,
    /// The footer.
    Footer,
    /// The tabs of a user or an organisation. Paths are appended to `/{owner}`. The frame adds an
    /// organisation's "Settings".
    Owner,
    /// The tabs of a repository. Paths are appended to `/{owner}/{repo}`. The frame adds "Settings".
    Repository,
    /// The side menu of the signed-in user's settings.
    UserSettings,
    /// The side menu of a repository's settings. Paths are appended to `/{owner}/{repo}`.
    RepositorySettings,
    /// The side menu of an organisation's settings. Paths are appended to `/org/{owner}`.
    OrganizationSettings,
    /// The side menu of the site administration.
    Administration,
}

/// The inputs that decide whether a link is shown.
#[derive(Clone, Copy, Debug)]
pub struct NavigationContext<'a> {
    /// The person looking at the page.
    pub viewer: &'a Viewer,
    /// The user or organisation that the page is about. It is `None` on a repository's pages.
    pub namespace: Option<&'a Namespace>,
    /// The repository that the page is about.
    pub repository: Option<&'a Repository>,
}

impl<'a> NavigationContext<'a> {
    /// Creates the context of a page that is about no account or repository.
    pub fn new(viewer: &'a Viewer) -> Self {
        Self {
            viewer,
            namespace: None,
            repository: None,
        }
    }

    /// Returns whether the page is about an organisation.
    pub fn is_organization(&self) -> bool {
        self.namespace
            .is_some_and(|namespace| namespace.owner.is_organization)
    }
}

/// A link that a module adds to the pages of other modules.
///
/// The link with the longest address that is a prefix of the request's is marked as current.
#[derive(Clone, Copy, Debug)]
pub struct NavigationEntry {
    /// The menu that shows the link.
    pub area: NavigationArea,
    /// The link's text.
    pub label: &'static str,
    /// The link's path, relative to the area's base if it has one. A path that contains `{owner}`
    /// is absolute, as in `/org/{owner}/teams`. It may end in one query parameter.
    pub path: &'static str,
    /// The icon before the text.
    pub icon: Option<Icon>,
    /// The position in the menu, lowest first.
    pub order: u16,
    /// Returns the number shown after the text.
    pub count: fn(&NavigationContext<'_>) -> Option<u64>,
    unit: Option<Unit>,
    audience: Option<Audience>,
    condition: fn(&NavigationContext<'_>) -> bool,
    /// Whether the site's current settings offer it.
    pub is_offered: fn(&crate::AppState) -> bool,
}

impl NavigationEntry {
    /// Creates a link with order 50 and no icon.
    pub fn new(area: NavigationArea, label: &'static str, path: &'static str) -> Self {
        Self {
            area,
            label,
            path,
            icon: None,
            order: 50,
            count: |_| None,
            is_offered: |_| true,
            unit: None,
            audience: (area == NavigationArea::OrganizationSettings).then_some(Audience::Owners),
            condition: |_| true,
        }
    }

    /// Sets the icon.
    #[must_use]
    pub fn icon(mut self, icon: Icon) -> Self {
        self.icon = Some(icon);
        self
    }

    /// Sets the position.
    #[must_use]
    pub fn order(mut self, order: u16) -> Self {
        self.order = order;
        self
    }

    /// Shows a repository's link only to viewers who may read this unit.
    #[must_use]
    pub fn unit(mut self, unit: Unit) -> Self {
        self.unit = Some(unit);
        self
    }

    /// Shows an owner's link only to this audience. An organisation's settings default to its owners.
    #[must_use]
    pub fn audience(mut self, audience: Audience) -> Self {
        self.audience = Some(audience);
        self
    }

    /// Shows the link only if the condition holds.
    #[must_use]
    pub fn visible_if(mut self, condition: fn(&NavigationContext<'_>) -> bool) -> Self {
        self.condition = condition;
        self
    }

    /// Shows the entry only while the site's settings offer its feature.
    pub fn offered_if(mut self, condition: fn(&crate::AppState) -> bool) -> Self {
        self.is_offered = condition;
        self
    }

    /// Shows a number after the text, unless it is zero.
    #[must_use]
    pub fn count(mut self, count: fn(&NavigationContext<'_>) -> Option<u64>) -> Self {
        self.count = count;
        self
    }

    /// Returns whether a page shows the link.
    pub fn is_visible(&self, context: &NavigationContext<'_>) -> bool {
        let viewer = context.viewer;
        let unit = self.unit.zip(context.repository);
        let audience = self.audience.zip(context.namespace);
        unit.is_none_or(|(unit, repository)| repository.allows(viewer, Action::Read, unit))
            && audience.is_none_or(|(audience, namespace)| namespace.includes(viewer, audience))
            && (self.condition)(context)
    }
}
