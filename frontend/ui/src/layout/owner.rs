use axum::response::Response;
use domain::accounts::{Owner, Visibility};
use domain::permissions::Rights;
use domain::{Namespace, User};
use frontend_core::{NavigationArea, NavigationContext};
use maud::{Markup, html};

use crate::components::{
    Alert, Avatar, Tone, badge, date, external_link, icon, tabs, two_factor_notice,
};
use crate::error::PageError;
use crate::icons;
use crate::layout::{Page, document, help, social};
use crate::navigation::add_settings_tab;
use crate::visitor::Visitor;

impl Page<'_> {
    /// Renders the page below the tabs of a user or an organisation, beside its profile. The frame
    /// has the `h1`.
    #[boxed::future]
    pub async fn in_owner(self, visitor: &Visitor, owner: &Owner) -> Result<Response, PageError> {
        let (viewer, mut found) = (&visitor.viewer, None);
        if owner.is_organization && visitor.user().is_some() {
            let organizations = &visitor.state().forge.organizations;
            found = organizations.namespace(viewer, &owner.name).await?;
        }
        let namespace = found.unwrap_or_else(|| Namespace::from(owner.clone()));
        let context = NavigationContext {
            namespace: Some(&namespace),
            ..NavigationContext::new(viewer)
        };
        let mut sections = visitor.links(NavigationArea::Owner, &context);
        if owner.is_organization {
            let menu = visitor.links(NavigationArea::OrganizationSettings, &context);
            add_settings_tab(&mut sections, &menu, false);
        }
        let actions = social::profile_actions(visitor, owner).await?;
        let mut user = None;
        if !owner.is_organization && visitor.user().is_some() {
            user = visitor.state().forge.accounts.by_name(&owner.name).await?;
        }
        let email = user.as_ref().and_then(User::public_email);
        let has_grant =
            |user: &User| user.is_admin || namespace.grant.rights_of(user.id) != Rights::NONE;
        let refused = viewer
            .refused_address(owner.id)
            .filter(|_| viewer.user().is_some_and(has_grant));
        let content = html! {
            @if namespace.grant.is_withheld() { (two_factor_notice(&owner.name)) }
            @if let Some(address) = refused {
                (Alert::warning(format!("The IP allow list of {} does not include your address {address}, so you see only what is public.", owner.name)))
            }
            div.with-sidebar {
                (profile(owner, email, &actions))
                div { (tabs("Sections", sections)) (self.content) (help::links(visitor)) }
            }
        };
        let (title, scope) = (self.title, Some(owner.name.as_str()));
        Ok(document::render(visitor, title, scope, &html! {}, &content))
    }
}

fn profile(owner: &Owner, email: Option<&str>, actions: &Markup) -> Markup {
    let has_full_name = !owner.full_name.is_empty();
    html! {
        section.profile aria-label="Profile" {
            div.identity {
                (Avatar::from(owner).huge())
                div {
                    h1 { @if has_full_name { (owner.full_name) } @else { (owner.name) } }
                    div.row {
                        @if has_full_name { span.handle { (owner.name) } }
                        @if owner.is_organization { (badge(Tone::Neutral, "organisation")) }
                        @if owner.is_service_account { (badge(Tone::Neutral, "service account")) }
                        @if owner.visibility != Visibility::Public { (badge(Tone::Info, owner.visibility.as_str())) }
                    }
                }
            }
            @if !owner.description.is_empty() { p { (owner.description) } }
            (actions)
            ul.details {
                @if !owner.location.is_empty() { li { (icon(icons::LuMapPin)) (owner.location) } }
                @if let Some(email) = email { li { (icon(icons::LuMail)) (email) } }
                @if !owner.website.is_empty() { li { (icon(icons::LuLink)) (external_link(&owner.website)) } }
                li {
                    (icon(icons::LuCalendar))
                    span { @if owner.is_organization { "Created " } @else { "Joined " } (date(owner.created)) }
                }
            }
        }
    }
}
