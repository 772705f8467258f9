use std::net::IpAddr;
use std::sync::Arc;

use platform_db::{Columns, DbError};

use crate::tokens::JobGrant;
use crate::{AccountId, User, Viewer};

/// Expands to the SQL column that [`Origin::read`] reads. It is 0 until the site's first list is saved.
macro_rules! revision_column {
    () => {
        "COALESCE((SELECT alr.revision FROM allow_list_revision alr WHERE alr.id = 1), 0)"
    };
}
pub(crate) use revision_column;

/// Where the holder of an account or a key acts from. The default is the server itself, which no list restricts.
#[derive(Clone, Debug, Default)]
pub struct Origin {
    /// The revision of the site's lists when the account or the key was read; `None` if it was not read.
    pub(super) revision: Option<i64>,
    pub(super) client: Option<Arc<Client>>,
}

// The revision only validates a cache, and is no property of the account.
impl PartialEq for Origin {
    fn eq(&self, other: &Self) -> bool {
        self.client == other.client
    }
}

impl Eq for Origin {}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Client {
    pub(super) address: IpAddr,
    /// The organisations whose lists lack the address, in ascending order.
    pub(super) refused_by: Vec<AccountId>,
    /// The grant of a CI job whose organisation is among them.
    pub(super) withheld_job: Option<JobGrant>,
}

impl Origin {
    pub(crate) fn read(row: &mut Columns) -> Result<Self, DbError> {
        Ok(Self {
            revision: Some(row.integer()?),
            client: None,
        })
    }

    /// Returns the client's address if an owner's list lacks it.
    pub fn refused_address(&self, owner: AccountId) -> Option<IpAddr> {
        let client = self.client.as_deref()?;
        client.refused_by.contains(&owner).then_some(client.address)
    }
}

impl User {
    /// Returns whether an owner refuses the user's address, or the age of the user's token.
    pub fn is_refused_by(&self, owner: AccountId) -> bool {
        self.origin.refused_address(owner).is_some() || self.is_token_too_old_for(owner)
    }
}

impl Viewer {
    /// Returns the client's address if an owner's allow list lacks it. Anonymous clients are never refused.
    pub fn refused_address(&self, owner: AccountId) -> Option<IpAddr> {
        self.origin()?.refused_address(owner)
    }

    /// Returns the organisations whose allow lists lack the client's address.
    pub fn refused_by(&self) -> &[AccountId] {
        match self.client() {
            Some(client) => &client.refused_by,
            None => &[],
        }
    }

    /// Returns the viewer as if no organisation had an allow list: to explain a refusal, or to apply
    /// a rule that goes by the account.
    #[must_use]
    pub fn without_allow_lists(&self) -> Self {
        let mut viewer = self.clone();
        let client = viewer.origin_mut().and_then(|it| it.client.take());
        if let (Self::SignedIn(someone), Some(job)) =
            (&mut viewer, client.and_then(|it| it.withheld_job))
        {
            someone.user.job = Some(job);
        }
        viewer
    }

    /// Returns the address at which the viewer was located.
    pub(crate) fn address(&self) -> Option<IpAddr> {
        self.client().map(|it| it.address)
    }

    fn client(&self) -> Option<&Client> {
        self.origin()?.client.as_deref()
    }

    pub(super) fn origin(&self) -> Option<&Origin> {
        match self {
            Self::Anonymous => None,
            Self::SignedIn(someone) => Some(&someone.user.origin),
            Self::DeployKey(key) => Some(&key.origin),
        }
    }

    pub(super) fn origin_mut(&mut self) -> Option<&mut Origin> {
        match self {
            Self::Anonymous => None,
            Self::SignedIn(someone) => Some(&mut someone.user.origin),
            Self::DeployKey(key) => Some(&mut key.origin),
        }
    }
}
