//! Invitations: single-use, expiring links that create an account, join an organisation, or both.
//!
//! An invitation lapses when its inviter loses the right to invite. A sign-up that waits for
//! confirmation is an invitation without an inviter, so it holds no name and no address.

use platform_db::{DbError, SqlBuilder, Statement, id_type, sql};
use platform_jobs::Job;
use serde::Deserialize;
use storage_node_api::Timestamp;

use crate::accounts::create::check_email;
use crate::accounts::emails::verified_by_other;
use crate::accounts::{AccountMail, Accounts, CreateUserError, LinkSecret, NewUser, Owner, User};
use crate::audit::Event;
use crate::limits::{INVITATION_LIFE, VERIFICATION_LIFE};
use crate::organizations::Change;
use crate::organizations::{Role, add_member};
use crate::{AccountId, Page, Slice, social};

id_type! {
    /// The id of an invitation.
    pub struct InvitationId;
}

/// The invitations `i` that are valid at time `$1`.
const VALID: &str = "SELECT i.id, i.email, i.organization_id, o.name AS organization, \
     u.name AS inviter, COALESCE(u.is_admin, 0) AS is_by_administrator, i.is_mailed, i.created, \
     i.expires FROM invitations i LEFT JOIN users u ON u.id = i.inviter_id \
     LEFT JOIN users o ON o.id = i.organization_id \
     WHERE i.expires > $1 AND (i.organization_id IS NULL OR o.is_deleted = 0) \
     AND (i.inviter_id IS NULL OR (u.is_active = 1 AND (u.is_admin = 1 OR EXISTS (\
     SELECT 1 FROM organization_members m WHERE m.organization_id = i.organization_id \
     AND m.account_id = u.id AND m.role = 'owner'))))";

/// A valid invitation.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct Invitation {
    /// Its id.
    pub id: InvitationId,
    /// The invited address.
    pub email: String,
    /// The id of the organisation to join.
    pub organization_id: Option<AccountId>,
    /// That organisation's name.
    pub organization: Option<String>,
    /// The inviter's name; `None` for a sign-up.
    pub inviter: Option<String>,
    /// Whether the inviter is a site administrator, who may admit new users.
    pub is_by_administrator: bool,
    /// Whether only the invited address received the link.
    pub is_mailed: bool,
    /// When it was created.
    pub created: Timestamp,
    /// When it expires.
    pub expires: Timestamp,
}

/// The options of a new invitation.
#[derive(Clone, Copy, Debug)]
pub struct NewInvitation<'a> {
    /// The address to invite.
    pub email: &'a str,
    /// A site administrator or an owner of the organisation; `None` for a sign-up.
    pub inviter: Option<&'a User>,
    /// The organisation to join as a member.
    pub organization: Option<&'a Owner>,
    /// Whether a job mails the link.
    pub send_mail: bool,
}

impl Accounts {
    /// Creates an invitation, which replaces the inviter's earlier one for the same address and
    /// organisation. Returns its secret unless it is mailed.
    #[boxed::future]
    pub async fn invite(
        &self,
        new: NewInvitation<'_>,
    ) -> Result<Option<LinkSecret>, CreateUserError> {
        check_email(new.email)?;
        let (id, now) = (InvitationId(self.db.new_id()), self.db.now());
        let (inviter, key) = (new.inviter.map(|user| user.id), new.email.to_lowercase());
        let organization = new.organization.map(|organization| organization.id);
        let secret = (!new.send_mail).then(|| LinkSecret::random(&*self.db.runtime().random));
        let mut change = Change::new();
        if inviter.is_some() && organization.is_none() {
            let taken = CreateUserError::EmailTaken(new.email.to_owned());
            change.forbid(verified_by_other(AccountId(0), new.email), taken);
        }
        change
            .batch
            .push(sql!("DELETE FROM invitations WHERE expires <= $1", now));
        // Anyone can start a sign-up, so that must not end an earlier one.
        if let Some(inviter) = inviter {
            change.batch.push(sql!(
                "DELETE FROM invitations \
                 WHERE email_key = $1 AND inviter_id = $2 AND COALESCE(organization_id, 0) = $3",
                key,
                inviter,
                organization.unwrap_or(AccountId(0)),
            ));
            change
                .batch
                .push(event("invitation.create", new.email, organization).statement(&self.db));
        }
        change.batch.push(sql!(
            "INSERT INTO invitations (id, email, email_key, organization_id, inviter_id, \
             is_mailed, hash, created, expires) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)",
            id,
            new.email,
            key,
            organization,
            inviter,
            new.send_mail,
            secret.as_ref().map(LinkSecret::hash),
            now,
            now.plus(inviter.map_or(VERIFICATION_LIFE, |_| INVITATION_LIFE)),
        ));
        if new.send_mail {
            AccountMail::Invitation { id }.enqueue(&self.db, &mut change.batch)?;
        }
        change.execute(&self.db, None).await.map(|()| secret)
    }

    /// Gives an invitation a new secret for its mail. Returns `None` if it is no longer valid.
    #[boxed::future]
    pub async fn issue_invitation(
        &self,
        id: InvitationId,
    ) -> Result<Option<(Invitation, LinkSecret)>, DbError> {
        let query = self.valid(sql!("AND i.id = $1", id));
        let Some(invitation) = self.db.fetch_optional(query).await? else {
            return Ok(None);
        };
        let secret = LinkSecret::random(&*self.db.runtime().random);
        let update = sql!(
            "UPDATE invitations SET hash = $1 WHERE id = $2",
            secret.hash(),
            id
        );
        self.db.execute(update).await?;
        Ok(Some((invitation, secret)))
    }

    /// Finds a valid invitation by its secret.
    #[boxed::future]
    pub async fn invitation(&self, secret: &LinkSecret) -> Result<Invitation, CreateUserError> {
        let query = self.valid(sql!("AND i.hash = $1", secret.hash()));
        let found = self.db.fetch_optional(query).await?;
        found.ok_or(CreateUserError::InvalidInvitation)
    }

    /// Lists the valid invitations to an organisation, or else all, the newest first.
    #[boxed::future]
    pub async fn invitations(
        &self,
        organization: Option<AccountId>,
        slice: Slice,
    ) -> Result<Page<Invitation>, DbError> {
        let mut query = SqlBuilder::new(self.valid(scope(organization)));
        query.push(sql!("ORDER BY i.created DESC, i.id"));
        self.db.fetch_page(query.build(), slice).await
    }

    /// Revokes one of the invitations that [`invitations`](Self::invitations) lists.
    #[boxed::future]
    pub async fn revoke_invitation(
        &self,
        organization: Option<AccountId>,
        id: InvitationId,
    ) -> Result<(), CreateUserError> {
        let mut query = SqlBuilder::new(self.valid(scope(organization)));
        let query = query.push(sql!("AND i.id = $1", id)).build();
        let found: Option<Invitation> = self.db.fetch_optional(query).await?;
        let invitation = found.ok_or(CreateUserError::InvalidInvitation)?;
        let mut change = Change::new();
        self.consume_invitation(&invitation, &mut change);
        let event = event(
            "invitation.revoke",
            &invitation.email,
            invitation.organization_id,
        );
        change.batch.push(event.statement(&self.db));
        change.execute(&self.db, None).await
    }

    /// Creates an account with the invited address, and makes it a member of the invitation's
    /// organisation. The caller decides whether the invitation admits a new user.
    #[boxed::future]
    pub async fn create_invited(
        &self,
        invitation: &Invitation,
        new: NewUser<'_>,
    ) -> Result<User, CreateUserError> {
        let new = NewUser {
            email: &invitation.email,
            is_email_unverified: !invitation.is_mailed && !invitation.is_by_administrator,
            ..new
        };
        let (user, mut change) = self.plan_create(&new).await?;
        self.plan_accept(invitation, &user, &mut change).await?;
        self.commit_create(user, change).await
    }

    /// Makes an existing user a member of the invitation's organisation.
    #[boxed::future]
    pub async fn accept_invitation(
        &self,
        invitation: &Invitation,
        user: &User,
    ) -> Result<(), CreateUserError> {
        let mut change = Change::new();
        self.plan_accept(invitation, user, &mut change).await?;
        change.execute(&self.db, None).await
    }

    async fn plan_accept(
        &self,
        invitation: &Invitation,
        user: &User,
        change: &mut Change<CreateUserError>,
    ) -> Result<(), DbError> {
        self.consume_invitation(invitation, change);
        if let Some(organization) = invitation.organization_id {
            crate::organizations::events::member_added(organization, user.id, Role::Member)
                .add_to(&self.db, &mut change.batch)?;
            let is_blocked = social::is_blocked(organization, user.id);
            change.forbid(is_blocked, CreateUserError::InvalidInvitation);
            change
                .batch
                .extend(add_member(organization, user.id, Role::Member));
        }
        if let Some(inviter) = &invitation.inviter {
            let event = event(
                "invitation.accept",
                &invitation.email,
                invitation.organization_id,
            );
            change.batch.push(
                event
                    .by(user)
                    .detail("inviter", inviter)
                    .statement(&self.db),
            );
        }
        Ok(())
    }

    fn consume_invitation(&self, invitation: &Invitation, change: &mut Change<CreateUserError>) {
        let is_valid = self.valid(sql!("AND i.id = $1", invitation.id));
        change.require(is_valid, CreateUserError::InvalidInvitation);
        let delete = sql!("DELETE FROM invitations WHERE id = $1", invitation.id);
        change.require(delete, CreateUserError::InvalidInvitation);
    }

    fn valid(&self, condition: Statement) -> Statement {
        let mut query = SqlBuilder::new(sql!(VALID, self.db.now()));
        query.push(condition).build()
    }
}

fn scope(organization: Option<AccountId>) -> Statement {
    match organization {
        Some(id) => sql!("AND i.organization_id = $1", id),
        None => sql!("AND i.inviter_id IS NOT NULL"),
    }
}

fn event(action: &'static str, email: &str, organization: Option<AccountId>) -> Event {
    organization
        .into_iter()
        .fold(Event::new(action, email), Event::owner)
}
