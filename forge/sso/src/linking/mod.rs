//! The rule by which single sign-on and provisioning give a person an existing account.
//!
//! Only an id or a verified address links. Any weaker match waits for a site administrator, whose
//! decision applies to the person's next attempt.

pub(crate) mod api;
pub(crate) mod requests;
pub(crate) mod sign_in;

use domain::AccountId;
use platform_db::{Db, DbError, text_enum};

use self::requests::LinkState;

text_enum! {
    /// The way in which a provider presents a person.
    pub enum LinkSource {
        /// A first sign-in.
        SignIn = "sign_in",
        /// A request that creates or reactivates a user.
        Scim = "scim",
    }
}

/// A person who needs an account. Text that the provider left out is empty.
#[derive(Clone, Copy, Debug)]
pub struct Claimant<'a> {
    /// The provider's name.
    pub provider: &'a str,
    /// The provider's `link_by_email`.
    pub links_by_email: bool,
    /// How the provider presents them.
    pub source: LinkSource,
    /// The server within which `id` is unique.
    pub issuer: &'a str,
    /// The subject or the `externalId`.
    pub id: &'a str,
    /// The login or the `userName`.
    pub login: &'a str,
    /// The address, whether or not it is verified.
    pub email: &'a str,
}

/// The attributes that an external identity shares with an account.
#[derive(Clone, Copy, Debug, Default)]
pub struct Evidence {
    /// The provider's id is the same.
    pub has_id: bool,
    /// The login is the same.
    pub has_login: bool,
    /// The address is the same, and verified on both sides.
    pub has_address: bool,
    /// The account's past at the provider.
    pub history: History,
}

/// An account's past at a provider.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum History {
    /// Nothing speaks against a link.
    #[default]
    Clear,
    /// The provider removed its user, and may have given the id to somebody else.
    Removed,
    /// It has or had another id there. Logins and addresses pass on to new people.
    OtherId,
    /// The claimant was unlinked from it.
    Unlinked,
}

/// Whether a claimant gets an account.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LinkVerdict {
    /// It is theirs.
    Link,
    /// An administrator decided that it is somebody else's.
    Separate,
    /// An administrator must decide, for this reason.
    Undecided(&'static str),
}

impl Evidence {
    /// Returns why the evidence is not enough for a link.
    fn doubt(self, links_by_email: bool) -> Option<&'static str> {
        match self.history {
            History::OtherId => Some("the account is linked to another identity of this provider"),
            History::Unlinked => Some("this identity was unlinked from the account"),
            History::Removed if !self.has_login && !self.has_address => {
                Some("the account's former user had another login or address")
            }
            _ if self.has_id => None,
            _ if !self.has_address => Some("neither an id nor a verified address is the same"),
            _ if !links_by_email => Some("link_by_email is off for this provider"),
            _ => None,
        }
    }
}

impl Claimant<'_> {
    /// Applies an administrator's decision, or else the rule. It changes nothing.
    #[boxed::future]
    pub async fn judge(
        &self,
        db: &Db,
        account: AccountId,
        evidence: Evidence,
    ) -> Result<LinkVerdict, DbError> {
        Ok(match self.state(db, account).await? {
            Some(LinkState::Approved) => LinkVerdict::Link,
            Some(LinkState::Rejected) => LinkVerdict::Separate,
            Some(LinkState::Pending) | None => evidence
                .doubt(self.links_by_email)
                .map_or(LinkVerdict::Link, LinkVerdict::Undecided),
        })
    }
}
