use storage_node_api::Timestamp;

use crate::keys::DeployKey;
use crate::tokens::{Authenticated, Scopes};
use crate::{AccountId, KeyId, TokenId, User};

/// Who asks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Viewer {
    /// Nobody in particular.
    Anonymous,
    /// Someone with an account.
    SignedIn(Box<SignedIn>),
    /// Whoever holds a key that stands for one repository.
    DeployKey(DeployKey),
}

/// Someone with an account, and how far their proof of it goes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SignedIn {
    /// The account.
    pub user: User,
    /// What the proof may be used for.
    pub scopes: Scopes,
    /// What the proof was.
    pub means: Means,
    /// The administrator who acts as `user`, and to whom `scopes` and `means` belong.
    pub sudo_by: Option<Box<User>>,
}

impl SignedIn {
    /// Returns whether the site refuses the holder of the credentials for lack of a second factor.
    pub fn must_enroll_two_factor(&self) -> bool {
        let holder = self.sudo_by.as_deref().unwrap_or(&self.user);
        holder.must_enroll_two_factor
    }
}

/// How someone proved to have an account.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Means {
    /// By the password.
    Password,
    /// By an access token.
    Token(TokenId),
    /// By a session of the web pages.
    Session(TokenId),
    /// By a key of the account.
    Key(KeyId),
    /// By a certificate of an authority of this forge.
    Certificate {
        /// When it ends, if ever.
        until: Option<Timestamp>,
    },
}

impl Viewer {
    /// Someone who gave the password.
    pub fn with_password(user: User) -> Self {
        let signed_in = SignedIn {
            user,
            scopes: Scopes::all(),
            means: Means::Password,
            sudo_by: None,
        };
        Self::SignedIn(Box::new(signed_in))
    }

    /// Someone who gave an access token.
    pub fn with_token(found: Authenticated) -> Self {
        Self::SignedIn(Box::new(SignedIn {
            user: found.user,
            scopes: found.token.scopes,
            means: Means::Token(found.token.id),
            sudo_by: None,
        }))
    }

    /// Someone who has a session.
    pub fn with_session(found: Authenticated) -> Self {
        Self::SignedIn(Box::new(SignedIn {
            user: found.user,
            scopes: found.token.scopes,
            means: Means::Session(found.token.id),
            sudo_by: None,
        }))
    }

    /// Someone who holds a key of the account.
    pub fn with_key(user: User, key: KeyId) -> Self {
        let signed_in = SignedIn {
            user,
            scopes: Scopes::all(),
            means: Means::Key(key),
            sudo_by: None,
        };
        Self::SignedIn(Box::new(signed_in))
    }

    /// Someone who holds a certificate for the account.
    pub fn with_certificate(user: User, until: Option<Timestamp>) -> Self {
        let signed_in = SignedIn {
            user,
            scopes: Scopes::all(),
            means: Means::Certificate { until },
            sudo_by: None,
        };
        Self::SignedIn(Box::new(signed_in))
    }

    /// Returns this viewer acting as another account, or `None` unless it is an administrator.
    /// A token's scopes still apply, and as a bot it can only read.
    pub fn acting_as(&self, user: User) -> Option<Self> {
        let admin = self.signed_in().filter(|someone| someone.user.is_admin)?;
        let scopes = match user.is_bot() {
            true => admin.scopes.clone().read_only(),
            false => admin.scopes.clone(),
        };
        Some(Self::SignedIn(Box::new(SignedIn {
            user: User {
                aged_token: admin.user.aged_token.clone(),
                origin: admin.user.origin.clone(),
                ..user
            },
            scopes,
            means: admin.means,
            sudo_by: Some(Box::new(admin.user.clone())),
        })))
    }

    /// Who it is, unless nobody in particular.
    pub fn signed_in(&self) -> Option<&SignedIn> {
        match self {
            Self::Anonymous | Self::DeployKey(_) => None,
            Self::SignedIn(signed_in) => Some(signed_in),
        }
    }

    /// Returns whether this is an app that may not read teams, although it counts as a member of the organisation.
    pub fn is_app_without_teams(&self) -> bool {
        self.signed_in().is_some_and(|it| {
            it.user.is_bot()
                && it.user.service_of.is_some()
                && !it.scopes.browse(crate::tokens::Category::Organization)
        })
    }

    /// The account that stands for what is done: one's own, or that which added
    /// the deploy key.
    pub fn account(&self) -> Option<AccountId> {
        match self {
            Self::Anonymous => None,
            Self::SignedIn(signed_in) => Some(signed_in.user.id),
            Self::DeployKey(key) => Some(key.by),
        }
    }

    /// By what they proved who they are, for logs.
    pub fn means(&self) -> Option<Means> {
        match self {
            Self::Anonymous => None,
            Self::SignedIn(signed_in) => Some(signed_in.means),
            Self::DeployKey(key) => Some(Means::Key(key.id)),
        }
    }

    /// The account, unless nobody in particular.
    pub fn user(&self) -> Option<&User> {
        self.signed_in().map(|signed_in| &signed_in.user)
    }
}
