use axum::response::Response;
use domain::Namespace;
use frontend_core::{NavigationArea, NavigationContext};
use maud::{Markup, Render, html};

use crate::components::{Avatar, Link, icon};
use crate::icons;
use crate::layout::{Page, document, help};
use crate::visitor::Visitor;

/// The groups of every settings menu, with the last path segment of each page. Other pages are in the first.
#[rustfmt::skip]
const GROUPS: [(&str, &[&str]); 6] = [
    ("General", &[]),
    ("Access", &["applications", "blocked_users", "collaboration", "emails", "invitations", "ip_allow_list", "keys", "passkeys", "scim", "security", "service_accounts", "sso", "two_factor", "users"]),
    ("Code", &["advisories", "archiving", "branches", "deleted", "labels", "properties", "pulls", "registry-aliases", "repos", "rule-insights", "rulesets", "security_analysis", "tags", "transfers"]),
    ("Integrations", &["action-sources", "actions", "apps", "automations", "hooks", "mirrors", "oauth", "unserved-calls"]),
    ("Operations", &["backups", "cluster", "jobs", "load", "read-only", "storage"]),
    ("Records", &["audit", "audit-stream", "usage"]),
];

fn group_of(link: &Link) -> usize {
    let page = link.href.rsplit('/').next().unwrap_or_default();
    GROUPS
        .iter()
        .position(|(_, pages)| pages.contains(&page))
        .unwrap_or(0)
}

impl Page<'_> {
    /// Renders the page beside the menu of the signed-in user's settings.
    pub fn in_user_settings(self, visitor: &Visitor) -> Response {
        let subject = html! {
            @if let Some(user) = visitor.user() { (account(Avatar::from(user), &user.name, "Your settings")) }
        };
        let menu = visitor.site_links(NavigationArea::UserSettings);
        self.in_settings(visitor, &subject, menu)
    }

    /// Renders the page beside the menu of an organisation's settings.
    pub fn in_organization_settings(self, visitor: &Visitor, organization: &Namespace) -> Response {
        let context = NavigationContext {
            namespace: Some(organization),
            ..NavigationContext::new(&visitor.viewer)
        };
        let owner = &organization.owner;
        let subject = account(Avatar::from(owner), &owner.name, "Organisation settings");
        let menu = visitor.links(NavigationArea::OrganizationSettings, &context);
        self.in_settings(visitor, &subject, menu)
    }

    /// Renders the page beside the menu of the site administration.
    pub fn in_administration(self, visitor: &Visitor) -> Response {
        let symbol = html! { span.symbol { (icon(icons::LuShield)) } };
        let subject = subject(symbol, "Administration", "The whole site");
        let menu = visitor.site_links(NavigationArea::Administration);
        self.in_settings(visitor, &subject, menu)
    }

    fn in_settings(self, visitor: &Visitor, subject: &Markup, menu: Vec<Link>) -> Response {
        let content = beside_menu(visitor, subject, menu, &self.content);
        document::render(visitor, self.title, None, &html! {}, &content)
    }
}

fn account(avatar: Avatar, name: &str, caption: &str) -> Markup {
    subject(
        avatar.medium(),
        Link::new(name, format!("/{name}")),
        caption,
    )
}

fn subject(symbol: impl Render, name: impl Render, caption: &str) -> Markup {
    html! { div.side-subject { (symbol) div { strong { (name) } div.faint.small { (caption) } } } }
}

pub(super) fn beside_menu(
    visitor: &Visitor,
    subject: &Markup,
    mut menu: Vec<Link>,
    content: &Markup,
) -> Markup {
    menu.sort_by_key(group_of);
    html! {
        div.with-sidebar {
            div {
                (subject)
                nav.side-menu aria-label="Settings" {
                    @for links in menu.chunk_by(|a, b| group_of(a) == group_of(b)) {
                        p.side-group { (GROUPS[group_of(&links[0])].0) }
                        @for link in links { (link) }
                    }
                }
            }
            div { (content) (help::links(visitor)) }
        }
    }
}
