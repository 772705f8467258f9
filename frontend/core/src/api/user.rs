//! The JSON model of a user.

use domain::accounts::{NO_REPLY_SUFFIX, Owner};
use domain::permissions::{authorize_account_permission, authorize_administration};
use domain::tokens::{Level, TokenPermission};
use domain::{Access, User as Account, Viewer};
use serde::Serialize;
use utoipa::ToSchema;

use crate::request::BaseUrl;
use crate::time::rfc3339;

/// An account.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct User {
    id: i64,
    login: String,
    /// The same as `login`.
    username: String,
    /// The sign-in name that an administrator stored; empty for others than the user and administrators.
    login_name: String,
    source_id: i64,
    full_name: String,
    /// A placeholder if the caller may not see the address. An organization has none.
    email: String,
    avatar_url: String,
    html_url: String,
    language: &'static str,
    is_admin: bool,
    created: String,
    restricted: bool,
    active: bool,
    prohibit_login: bool,
    location: String,
    website: String,
    description: String,
    visibility: &'static str,
    followers_count: u64,
    following_count: u64,
    starred_repos_count: u64,
    /// Whether the account is an organization. Gitea has no such field.
    is_organization: bool,
    /// Whether it is a service account of an organization. Gitea has no such field.
    is_service_account: bool,
}

/// Returns the address of an account's avatar, which changes with the image.
pub fn avatar_url(owner: &Owner, base: &BaseUrl) -> String {
    let version = owner.avatar.as_ref().map(|hash| format!("?v={hash}"));
    format!(
        "{}/avatars/{}{}",
        base.as_str(),
        owner.name,
        version.unwrap_or_default()
    )
}

/// Returns whether the viewer may see an account's private fields. Only the account itself and
/// administrators may.
pub fn sees_all(viewer: &Viewer, account: &Account) -> bool {
    let current = viewer.user();
    let is_self_or_admin =
        current.is_some_and(|current| current.id == account.id || current.is_admin);
    (is_self_or_admin
        && authorize_account_permission(viewer, Level::Read, TokenPermission::Emails)
            == Access::Granted)
        || authorize_administration(viewer, Level::Read) == Access::Granted
}

impl User {
    /// Builds the model of an account, with its private fields if the viewer may see them.
    pub fn of(user: &Account, viewer: &Viewer, base: &BaseUrl) -> Self {
        let mut model = Self::owner(&user.into(), base);
        model.active = !model.prohibit_login;
        if sees_all(viewer, user) {
            model.email.clone_from(&user.email);
            model.login_name.clone_from(&user.login_name);
            model.is_admin = user.is_admin;
        } else if let Some(email) = viewer.user().and(user.public_email()) {
            email.clone_into(&mut model.email);
        }
        model
    }

    /// Empties an organisation's placeholder address, by which Gitea's clients tell it from a user.
    pub fn clear_organization_email(&mut self) {
        if self.is_organization {
            self.email.clear();
        }
    }

    /// Builds the public model of an owner.
    pub fn owner(owner: &Owner, base: &BaseUrl) -> Self {
        Self {
            id: owner.id.0,
            login: owner.name.clone(),
            username: owner.name.clone(),
            login_name: String::new(),
            source_id: 0,
            full_name: owner.full_name.clone(),
            email: format!("{}{NO_REPLY_SUFFIX}", owner.name.to_lowercase()),
            avatar_url: avatar_url(owner, base),
            html_url: format!("{}/{}", base.as_str(), owner.name),
            language: "",
            is_admin: false,
            created: rfc3339(owner.created),
            restricted: owner.is_restricted,
            active: true,
            prohibit_login: owner.is_disabled(),
            location: owner.location.clone(),
            website: owner.website.clone(),
            description: owner.description.clone(),
            visibility: owner.visibility.as_str(),
            followers_count: owner.social.followers,
            following_count: owner.social.following,
            starred_repos_count: owner.social.starred,
            is_organization: owner.is_organization,
            is_service_account: owner.is_service_account,
        }
    }
}
