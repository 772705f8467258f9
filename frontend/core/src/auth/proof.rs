use domain::permissions::{Means, Subject};
use domain::{AccountId, DbError, KeyId, TokenId, Viewer};
use serde::{Deserialize, Serialize};
use storage_node_api::{ReadPoint, Timestamp};

use crate::AppState;
use crate::request::Peer;

/// A serializable record of how a viewer authenticated. Permissions are read again at each use.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the variants mirror `Means`")]
pub enum Proof {
    /// Anonymous.
    None,
    Password {
        account: i64,
        /// The account's last change, in milliseconds since the Unix epoch.
        updated: u64,
    },
    Token {
        account: i64,
        id: i64,
    },
    Session {
        account: i64,
        id: i64,
    },
    /// An account's SSH key or a deploy key.
    Key(i64),
    Certificate {
        account: i64,
        /// Milliseconds since the Unix epoch.
        until: Option<u64>,
    },
}

impl Proof {
    /// Returns the record for a viewer.
    pub fn of(viewer: &Viewer) -> Self {
        let (Some(means), Some(account)) = (viewer.means(), viewer.account()) else {
            return Self::None;
        };
        // A record names one account, so it would turn back into the administrator.
        if viewer
            .signed_in()
            .is_some_and(|someone| someone.sudo_by.is_some())
        {
            return Self::None;
        }
        let account = account.0;
        match means {
            Means::Password => Self::Password {
                account,
                updated: viewer.user().map_or(0, |user| user.updated.millis()),
            },
            Means::Token(id) => Self::Token { account, id: id.0 },
            Means::Session(id) => Self::Session { account, id: id.0 },
            Means::Key(id) => Self::Key(id.0),
            Means::Certificate { until } => Self::Certificate {
                account,
                until: until.map(Timestamp::millis),
            },
        }
    }

    /// Returns the account that the record names, so that its grant can be loaded while the record
    /// is checked.
    pub fn subject(self) -> Subject<'static> {
        match self {
            Self::None | Self::Key(_) => Subject::Nobody,
            Self::Password { account, .. }
            | Self::Token { account, .. }
            | Self::Session { account, .. }
            | Self::Certificate { account, .. } => Subject::Account(AccountId(account)),
        }
    }

    /// Returns the viewer with current permissions at the address that presents the record, or an
    /// anonymous one if the credential is no longer valid.
    #[boxed::future]
    pub async fn viewer(self, state: &AppState, peer: Peer) -> Result<Viewer, DbError> {
        let viewer = self.holder(state).await?;
        state.forge.allow_lists.locate(viewer, peer.0).await
    }

    /// Like [`viewer`](Self::viewer), for finding the account. It must not authorise anything.
    pub(super) async fn holder(self, state: &AppState) -> Result<Viewer, DbError> {
        let point = ReadPoint::Linearizable;
        let mut known = Timestamp(u64::MAX);
        let (account, means) = match self {
            Self::None => return Ok(Viewer::Anonymous),
            Self::Key(id) => return state.forge.viewer_of_key(KeyId(id), point).await,
            Self::Password { account, updated } => {
                known = Timestamp(updated);
                (account, Means::Password)
            }
            Self::Token { account, id } => (account, Means::Token(TokenId(id))),
            Self::Session { account, id } => (account, Means::Session(TokenId(id))),
            Self::Certificate { account, until } => {
                let until = until.map(Timestamp);
                (account, Means::Certificate { until })
            }
        };
        let account = AccountId(account);
        let viewer = state.forge.viewer_of(account, means, known, point).await?;
        let is_refused = viewer.user().is_some_and(|it| it.must_enroll_two_factor);
        Ok(if is_refused {
            Viewer::Anonymous
        } else {
            viewer
        })
    }
}
