//! Decisions about repositories and about the viewer's own account.

use std::net::IpAddr;

use crate::accounts::{Owner, Visibility};
use crate::keys::DeployKey;
use crate::permissions::{AccessLevel, Grant, JobPermission, Rights, SignedIn, Unit, Viewer};
use crate::repositories::RepositoryVisibility;
use crate::tokens::{Category, Level, TokenPermission};
use crate::{Repository, User};

/// An action on a repository.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// View or clone it.
    Read,
    /// Label, assign, close and reopen its issues or pull requests.
    Triage,
    /// Push to it, or change a unit's content.
    Write,
    /// Change the settings that affect neither access nor security.
    Maintain,
    /// Change its settings and collaborators.
    Administer,
    /// Delete or transfer it.
    Own,
}

impl Action {
    fn is_allowed_by(self, level: AccessLevel, rights: Rights) -> bool {
        match self {
            Self::Read => level >= AccessLevel::Read,
            Self::Triage => level >= AccessLevel::Write || rights.contains(Rights::TRIAGE),
            Self::Write => level >= AccessLevel::Write,
            Self::Maintain => level >= AccessLevel::Admin || rights.contains(Rights::MAINTAIN),
            Self::Administer => level >= AccessLevel::Admin,
            Self::Own => level >= AccessLevel::Owner,
        }
    }

    /// Returns the level of the token scope that the action needs.
    pub fn scope_level(self) -> Level {
        match self {
            Self::Read => Level::Read,
            _ => Level::Write,
        }
    }
}

/// An access decision.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub enum Access {
    /// The action is allowed.
    Granted,
    /// The resource does not exist as far as the viewer may know.
    Hidden,
    /// The action needs an account.
    SignIn,
    /// The viewer may see the resource but not perform the action.
    Forbidden(Reason),
}

impl Access {
    /// Turns a refusal into [`Reason::TwoFactor`] if the withheld rights of `grant` would change it.
    /// `decide` repeats the decision with another grant.
    pub fn explain_withheld(self, grant: Grant, decide: impl FnOnce(Grant) -> Self) -> Self {
        match self != Self::Granted && grant.is_withheld() && decide(grant.with_withheld()) != self
        {
            true => Self::Forbidden(Reason::TwoFactor),
            false => self,
        }
    }

    /// Turns a refusal into [`Reason::Address`] if the owner's allow list changes the decision, or into
    /// [`Reason::TokenAge`] if a new token would pass. `decide` repeats the decision without that limit.
    pub fn explain_owner_limits(
        self,
        viewer: &Viewer,
        owner: crate::AccountId,
        decide: impl FnOnce(&Viewer) -> Self,
    ) -> Self {
        if self != Self::Granted
            && let Some(address) = viewer.refused_address(owner)
        {
            return match decide(&viewer.without_allow_lists()) == self {
                true => self,
                false => Self::Forbidden(Reason::Address(address)),
            };
        }
        let Some(someone) = viewer
            .signed_in()
            .filter(|it| self != Self::Granted && it.user.is_token_too_old_for(owner))
        else {
            return self;
        };
        let mut renewed = Box::new(someone.clone());
        renewed.user.aged_token = None;
        match decide(&Viewer::SignedIn(renewed)) {
            Self::Granted => Self::Forbidden(Reason::TokenAge),
            _ => self,
        }
    }
}

/// The reason for [`Access::Forbidden`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Reason {
    /// The account lacks the permission.
    #[error("you have no right to do this")]
    NotPermitted,
    /// The repository is read-only.
    #[error("this repository is archived and read-only; unarchive it to change it")]
    Archived,
    /// The key may only fetch.
    #[error("this deploy key may only fetch")]
    ReadOnlyKey,
    /// The token is limited to public resources.
    #[error("the access token is public-only, and this is not public")]
    PublicOnly,
    /// The owner or the site requires two-factor authentication, and the account has none. The
    /// viewer may know that the resource exists, but nothing about it.
    #[error(
        "two-factor authentication is required here: set it up at /user/settings/security, and your access returns"
    )]
    TwoFactor,
    /// The account has the permission, but its token lacks the scope.
    #[error("the access token lacks the scope {level}:{category}", category = category.name())]
    Scope {
        /// The required level.
        level: Level,
        /// The required category.
        category: Category,
    },
    /// The account has the permission, but its token does not.
    #[error("the access token lacks the permission {name}:{level}", name = permission.name())]
    Permission {
        /// The required permission.
        permission: TokenPermission,
        /// The required level.
        level: Level,
    },
    /// The token is limited to some repositories.
    #[error("the access token is limited to chosen repositories, and this goes beyond them")]
    ChosenRepositories,
    /// The token is older than an organisation allows. The viewer may know that the resource exists.
    #[error("the access token is older than the organisation's policy allows: create a new one")]
    TokenAge,
    /// The organisation's allow list lacks the client's address. The viewer may know that the resource exists.
    #[error(
        "the organisation's IP allow list does not include your address {0}: connect from a listed network, or ask an owner to add it"
    )]
    Address(IpAddr),
    /// The repository is a private fork whose owner cannot read its origin. The viewer may know that it exists.
    #[error(
        "this fork is locked, because its owner has no access to the repository that it was forked from; it opens again when that access returns"
    )]
    ForkLocked,
    /// A CI job lacks a permission in its own repository. It may not see the resource.
    #[error("{advice}", advice = permission.advice(*level))]
    JobPermission {
        /// The required permission.
        permission: JobPermission,
        /// The required level.
        level: Level,
    },
}

/// Decides whether a viewer may perform an action on a repository's code, or on a
/// [wiki](Repository::wiki). `None` stands for a repository that does not exist, and gets
/// the same decision as a hidden one.
pub fn authorize(viewer: &Viewer, action: Action, repository: Option<&Repository>) -> Access {
    let unit = repository.map(Repository::git_unit);
    authorize_unit(viewer, action, unit, repository)
}

/// Decides whether a viewer may perform an action on a unit of a repository, or with `None` on any
/// unit. A unit that is disabled, or that the viewer may not read, is hidden.
///
/// Teams and collaborators count only if the repository was loaded for this viewer.
pub fn authorize_unit(
    viewer: &Viewer,
    action: Action,
    unit: Option<Unit>,
    repository: Option<&Repository>,
) -> Access {
    let Some(repository) = repository else {
        return Access::Hidden;
    };
    let check = |permission| {
        authorize_as(
            viewer,
            action,
            unit,
            (action.scope_level(), permission),
            repository,
        )
    };
    match (action, unit) {
        (Action::Read, None) => check(TokenPermission::Metadata),
        (Action::Read | Action::Triage | Action::Write, _) => {
            check(TokenPermission::of_unit(unit.unwrap_or(Unit::Code)))
        }
        // Moderating needs the unit's permission, and either its whole category or administration.
        (_, Some(unit @ (Unit::Issues | Unit::Pulls | Unit::Packages))) => {
            let is_whole = |it: &SignedIn| it.scopes.include(Level::Write, unit.category());
            match check(TokenPermission::of_unit(unit)) {
                Access::Granted if !viewer.signed_in().is_some_and(is_whole) => {
                    check(TokenPermission::Administration)
                }
                access => access,
            }
        }
        _ => check(TokenPermission::Administration),
    }
}

/// Like [`authorize_unit`], where a token needs the permission `needed` in place of the unit's.
pub fn authorize_as(
    viewer: &Viewer,
    action: Action,
    unit: Option<Unit>,
    needed: (Level, TokenPermission),
    repository: &Repository,
) -> Access {
    if repository.is_locked && viewer.user().is_none_or(|user| repository.locks_out(user)) {
        let unlocked = Repository {
            is_locked: false,
            ..repository.clone()
        };
        return match authorize_as(viewer, action, unit, needed, &unlocked) {
            access if needed.1 == TokenPermission::Deletion => access,
            Access::Hidden => Access::Hidden,
            _ => Access::Forbidden(Reason::ForkLocked),
        };
    }
    let grant = repository.grant;
    let access = decide(viewer, action, unit, needed, repository, grant);
    // The tracker accepts other scopes than those that are checked here.
    let lacks_scope = matches!(
        access,
        Access::Forbidden(Reason::Scope { .. } | Reason::Permission { .. })
    );
    if needed.0 == Level::Write && (access == Access::Granted || lacks_scope) {
        crate::read_only::note_owner(repository.owner.id.0);
    }
    let access = access.explain_owner_limits(viewer, repository.owner.id, |viewer| {
        decide(viewer, action, unit, needed, repository, grant)
    });
    let access = unit.map_or(access, |unit| {
        super::job::explain(access, viewer, action, unit, repository)
    });
    access.explain_withheld(grant, |grant| {
        decide(viewer, action, unit, needed, repository, grant)
    })
}

fn decide(
    viewer: &Viewer,
    action: Action,
    unit: Option<Unit>,
    (token_level, permission): (Level, TokenPermission),
    repository: &Repository,
    grant: Grant,
) -> Access {
    let rights = match viewer {
        Viewer::Anonymous => Rights::READ.only_if(repository.is_public()),
        Viewer::DeployKey(key) => deploy_key_rights(key, repository),
        Viewer::SignedIn(someone) => (repository.rights_with(&someone.user, grant))
            .only_if(repository.is_public() || !someone.scopes.public_only()),
    };
    // A disabled user's repositories are left to site administrators and the server itself.
    let may_own = rights.contains(Rights::OWN) && privileged_user(viewer).is_some();
    if repository.owner.is_disabled() && !may_own {
        return Access::Hidden;
    }
    let level = match unit {
        Some(unit) if !repository.has_unit(unit) => AccessLevel::None,
        Some(unit) => rights.level_on(unit),
        None => rights.level(),
    };
    let access = match viewer {
        _ if level == AccessLevel::None => Access::Hidden,
        Viewer::SignedIn(someone)
            if token_level == Level::Write && !repository.is_chosen_by(&someone.user) =>
        {
            Access::Forbidden(Reason::ChosenRepositories)
        }
        Viewer::SignedIn(someone) if action.is_allowed_by(level, rights) => {
            require_permission(someone, token_level, permission)
        }
        _ if action.is_allowed_by(level, rights) => Access::Granted,
        Viewer::Anonymous => Access::SignIn,
        Viewer::DeployKey(_) if action == Action::Write => Access::Forbidden(Reason::ReadOnlyKey),
        _ => Access::Forbidden(Reason::NotPermitted),
    };
    if access == Access::Granted
        && matches!(action, Action::Triage | Action::Write)
        && repository.archived.is_some()
    {
        return Access::Forbidden(Reason::Archived);
    }
    access
}

impl Repository {
    /// Returns whether [`authorize_unit`] grants the action, for example to show or hide a button.
    pub fn allows(&self, viewer: &Viewer, action: Action, unit: Unit) -> bool {
        authorize_unit(viewer, action, Some(unit), Some(self)) == Access::Granted
    }

    /// Returns whether the viewer may know of the repository.
    pub fn is_visible_to(&self, viewer: &Viewer) -> bool {
        let needed = (Level::Read, TokenPermission::Metadata);
        decide(viewer, Action::Read, None, needed, self, self.grant) != Access::Hidden
    }

    /// Returns false if the user acts with a token for other repositories, or if the owner refuses the address or the token's age.
    pub fn is_chosen_by(&self, user: &User) -> bool {
        !user.is_refused_by(self.owner.id)
            && user
                .chosen_repositories
                .as_ref()
                .is_none_or(|keys| keys.contains(&self.key))
    }

    /// Returns a user's rights. A token's choice of repositories counts, but its permissions do not.
    pub fn rights_of(&self, user: &User) -> Rights {
        self.rights_with(user, self.grant)
    }

    fn rights_with(&self, user: &User, grant: Grant) -> Rights {
        let rights = self.account_rights(user, grant);
        match self.is_chosen_by(user) {
            true => rights,
            false => Rights(rights.0 & Rights::READ.0).only_if(self.is_public()),
        }
    }

    fn locks_out(&self, user: &User) -> bool {
        self.is_locked && (!user.is_admin || user.job.is_some())
    }

    fn account_rights(&self, user: &User, grant: Grant) -> Rights {
        if self.locks_out(user) {
            return Rights::NONE;
        }
        if let Some(job) = &user.job {
            return job.rights.only_if(job.repository == self.key)
                | Rights::READ.only_if(self.is_public());
        }
        if user.is_admin || user.id == self.owner.id {
            return Rights::ALL;
        }
        let granted = grant.rights_of(user.id);
        let is_open = self.visibility != RepositoryVisibility::Private
            && !user.is_restricted
            && (self.owner.visibility != Visibility::Private || granted.contains(Rights::MEMBER));
        granted | Rights::READ.only_if(is_open)
    }
}

/// A deploy key reaches the code and the wiki of its own repository, and nothing else.
fn deploy_key_rights(key: &DeployKey, repository: &Repository) -> Rights {
    let is_refused = key.origin.refused_address(repository.owner.id).is_some();
    if is_refused && !repository.is_public() {
        return Rights::NONE;
    }
    let level = match key.read_only || is_refused {
        true => AccessLevel::Read,
        false => AccessLevel::Write,
    };
    (Rights::of_unit(Unit::Code, level) | Rights::of_unit(Unit::Wiki, level))
        .only_if(repository.key == key.repository && !repository.is_locked)
}

/// Decides whether a viewer may use its own account for something that is not about one repository.
pub fn authorize_account(viewer: &Viewer, level: Level, category: Category) -> Access {
    match viewer.signed_in() {
        None => Access::SignIn,
        Some(someone) => require(someone, level, category),
    }
}

/// Like [`authorize_account`], for one permission.
pub fn authorize_account_permission(
    viewer: &Viewer,
    level: Level,
    permission: TokenPermission,
) -> Access {
    viewer.signed_in().map_or(Access::SignIn, |it| {
        require_permission(it, level, permission)
    })
}

/// Refuses a token for chosen repositories, for what concerns all repositories of an owner.
pub fn authorize_unlimited(viewer: &Viewer) -> Access {
    match viewer.signed_in().and_then(|it| it.scopes.repositories()) {
        Some(_) => Access::Forbidden(Reason::ChosenRepositories),
        None => Access::Granted,
    }
}

/// Decides whether a viewer may read a category of what anonymous clients may read too: a token
/// still needs the scope, or a permission that [opens its listings](crate::Scopes::browse).
pub fn authorize_browsing(viewer: &Viewer, category: Category) -> Access {
    let someone = viewer
        .signed_in()
        .filter(|it| it.must_enroll_two_factor() || !it.scopes.browse(category));
    someone.map_or(Access::Granted, |it| require(it, Level::Read, category))
}

/// Decides whether a viewer may read or change what only site administrators may.
pub fn authorize_administration(viewer: &Viewer, level: Level) -> Access {
    match viewer.signed_in() {
        None => Access::SignIn,
        Some(someone) if !someone.user.is_admin => Access::Forbidden(Reason::NotPermitted),
        Some(someone) if someone.scopes.public_only() => Access::Forbidden(Reason::PublicOnly),
        Some(someone) => require(someone, level, Category::Admin),
    }
}

pub(super) fn require(someone: &SignedIn, level: Level, category: Category) -> Access {
    if someone.must_enroll_two_factor() {
        Access::Forbidden(Reason::TwoFactor)
    } else if someone.scopes.allow(level, category) {
        Access::Granted
    } else if someone.scopes.include(level, category) {
        Access::Forbidden(Reason::ChosenRepositories)
    } else {
        Access::Forbidden(Reason::Scope { level, category })
    }
}

pub(super) fn require_permission(
    someone: &SignedIn,
    level: Level,
    permission: TokenPermission,
) -> Access {
    match someone.must_enroll_two_factor() {
        true => Access::Forbidden(Reason::TwoFactor),
        false => someone
            .scopes
            .lack(level, permission)
            .map_or(Access::Granted, Access::Forbidden),
    }
}

/// Returns whether an account's visibility lets the viewer see it. The members of a private
/// organisation see it too: use [`Namespace::is_visible_to`](crate::Namespace::is_visible_to).
pub fn may_see_account(viewer: &Viewer, account: &Owner) -> bool {
    let Some(user) = privileged_user(viewer) else {
        return account.visibility == Visibility::Public;
    };
    match account.visibility {
        _ if user.is_admin || user.id == account.id => true,
        Visibility::Public => true,
        Visibility::Limited => !user.is_restricted,
        Visibility::Private => false,
    }
}

/// Returns the viewer's account, unless its token is limited to public resources.
pub fn privileged_user(viewer: &Viewer) -> Option<&User> {
    let someone = viewer.signed_in()?;
    (!someone.scopes.public_only()).then_some(&someone.user)
}
