//! Requests to send mail about accounts.

use platform_db::{Batch, DbError};
use platform_jobs::Job;
use serde::{Deserialize, Serialize};

use crate::AccountId;
use crate::accounts::{Accounts, InvitationId};

/// A job that sends one mail. It holds no secret: its handler creates the link.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum AccountMail {
    /// A link that resets the password, if the address is a verified one of an account.
    PasswordReset {
        /// The address that was entered.
        email: String,
    },
    /// A link that verifies an address.
    Verification {
        /// The account that added the address.
        account: AccountId,
        /// The address.
        email: String,
    },
    /// The link of an invitation or of a sign-up.
    Invitation {
        /// The invitation.
        id: InvitationId,
    },
    /// The news that an administrator has created an account.
    Welcome {
        /// The new account.
        account: AccountId,
    },
}

impl Job for AccountMail {
    const NAME: &'static str = "account.mail";
    const IS_OUTBOUND: bool = true;
}

impl Accounts {
    /// Enqueues a mail that belongs to no other change.
    #[boxed::future]
    pub async fn enqueue_mail(&self, mail: &AccountMail) -> Result<(), DbError> {
        let mut batch = Batch::new();
        mail.enqueue(&self.db, &mut batch)?;
        self.db.execute(batch).await.map(drop)
    }
}
