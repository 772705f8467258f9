//! Decisions about a user or an organisation as the owner of repositories and packages.

use crate::accounts::{Owner, Visibility};
use crate::permissions::authorize::{privileged_user, require, require_permission};
use crate::permissions::{Access, Grant, Reason, Rights, authorize_unlimited, may_see_account};
use crate::tokens::{Category, Level, TokenPermission};
use crate::{User, Viewer};

/// A user or an organisation, with the grant of the viewer for whom it was loaded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Namespace {
    /// The user or organisation.
    pub owner: Owner,
    /// The viewer's grant on it.
    pub grant: Grant,
}

impl From<Owner> for Namespace {
    fn from(owner: Owner) -> Self {
        Self {
            owner,
            grant: Grant::default(),
        }
    }
}

impl From<&User> for Namespace {
    fn from(user: &User) -> Self {
        Owner::from(user).into()
    }
}

/// The people who may use a part of an organisation. Site administrators count as owners.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Audience {
    /// Everyone who may see it.
    Anyone,
    /// Its owners and members.
    Members,
    /// Its owners and the billing role.
    Billing,
    /// Its owners.
    Owners,
}

impl Namespace {
    /// Returns a user's rights throughout the namespace, whatever the scopes of the credentials.
    pub fn rights_of(&self, user: &User) -> Rights {
        match user.is_admin || user.id == self.owner.id {
            _ if user.job.is_some() || user.is_refused_by(self.owner.id) => Rights::NONE,
            // A service account owns nothing.
            true if user.service_of.is_some() => Rights::NONE,
            true => Rights::ALL,
            false => self.grant.rights_of(user.id),
        }
    }

    /// Returns whether the viewer may know of the namespace. A member whose rights are withheld
    /// does, in order to learn why, or to leave.
    pub fn is_visible_to(&self, viewer: &Viewer) -> bool {
        let belongs = |user: &User| {
            let rights = self.grant.with_withheld().rights_of(user.id);
            user.job.is_none()
                && (rights.contains(Rights::MEMBER) || rights.contains(Rights::BILLING))
        };
        may_see_account(viewer, &self.owner) || privileged_user(viewer).is_some_and(belongs)
    }

    /// Makes a decision, and names two-factor authentication, the address or the token's age if that is the cause of a refusal.
    fn decide(&self, viewer: &Viewer, decide: impl Fn(&Viewer, &Self) -> Access) -> Access {
        decide(viewer, self)
            .explain_owner_limits(viewer, self.owner.id, |viewer| decide(viewer, self))
            .explain_withheld(self.grant, |grant| {
                decide(
                    viewer,
                    &Self {
                        owner: self.owner.clone(),
                        grant,
                    },
                )
            })
    }

    /// Returns whether the viewer is in an audience, for example to show or hide a link. A
    /// `public-only` token is in none but [`Audience::Anyone`].
    pub fn includes(&self, viewer: &Viewer, audience: Audience) -> bool {
        let right = match audience {
            Audience::Anyone => return self.is_visible_to(viewer),
            Audience::Members => Rights::MEMBER,
            Audience::Billing => Rights::BILLING,
            Audience::Owners => Rights::OWN,
        };
        privileged_user(viewer).is_some_and(|user| self.rights_of(user).contains(right))
    }
}

/// Decides whether a viewer may read or change a part of an organisation.
pub fn authorize_organization(
    viewer: &Viewer,
    audience: Audience,
    level: Level,
    organization: &Namespace,
) -> Access {
    authorize_organization_part(viewer, audience, level, None, organization)
}

/// Like [`authorize_organization`], where `permission` suffices for a token.
pub fn authorize_organization_part(
    viewer: &Viewer,
    audience: Audience,
    level: Level,
    permission: Option<TokenPermission>,
    organization: &Namespace,
) -> Access {
    let access = organization.decide(viewer, |viewer, it| {
        decide_audience(viewer, audience, level, permission, it)
    });
    if level == Level::Write && access == Access::Granted {
        crate::read_only::note_owner(organization.owner.id.0);
    }
    access
}

fn decide_audience(
    viewer: &Viewer,
    audience: Audience,
    level: Level,
    permission: Option<TokenPermission>,
    organization: &Namespace,
) -> Access {
    if !organization.is_visible_to(viewer) {
        return Access::Hidden;
    }
    let owner = &organization.owner;
    if owner.visibility != Visibility::Public && viewer.refused_address(owner.id).is_some() {
        return Access::Forbidden(Reason::NotPermitted);
    }
    let is_for_owners = matches!(audience, Audience::Owners | Audience::Billing);
    let is_included = organization.includes(viewer, audience);
    match viewer.signed_in() {
        None if is_included && level == Level::Read => Access::Granted,
        None => Access::SignIn,
        // Settings, logs and usage reveal the other repositories.
        Some(someone) if someone.scopes.repositories().is_some() && is_for_owners => {
            Access::Forbidden(Reason::ChosenRepositories)
        }
        Some(someone) if is_included => match permission {
            Some(permission) => require_permission(someone, level, permission),
            None if level == Level::Read && !is_for_owners => {
                require_permission(someone, level, TokenPermission::Members)
            }
            None => require(someone, level, Category::Organization),
        },
        Some(someone) if someone.scopes.public_only() => Access::Forbidden(Reason::PublicOnly),
        Some(_) => Access::Forbidden(Reason::NotPermitted),
    }
}

/// Decides whether a viewer may create repositories in a namespace.
pub fn authorize_namespace(viewer: &Viewer, namespace: &Namespace) -> Access {
    namespace.decide(viewer, decide_creation)
}

fn decide_creation(viewer: &Viewer, namespace: &Namespace) -> Access {
    let Some(someone) = viewer.signed_in() else {
        return Access::SignIn;
    };
    let rights = namespace.rights_of(&someone.user);
    if !rights.contains(Rights::CREATE_REPOSITORIES) {
        return Access::Forbidden(Reason::NotPermitted);
    }
    if !namespace.is_visible_to(viewer) {
        return Access::Forbidden(Reason::PublicOnly);
    }
    let checks = [
        authorize_unlimited(viewer),
        require_permission(someone, Level::Write, TokenPermission::Administration),
        require_permission(someone, Level::Write, TokenPermission::Contents),
    ];
    checks
        .into_iter()
        .find(|it| *it != Access::Granted)
        .unwrap_or(Access::Granted)
}
