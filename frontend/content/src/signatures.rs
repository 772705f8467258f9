//! Checks whether commits are signed by their committers or by the site.

use domain::{AccountId, DbError, Viewer};
use frontend_core::AppState;
use git_id::ObjectId;
use git_pack::{Objects, ReadError};

use crate::attribution::Accounts;
use crate::model::verification::Verification;
use crate::text::read_decoded_commit;

/// The signatures of some commits, read but not yet traced to accounts.
#[derive(Debug)]
pub struct CommitSignatures(Vec<Entry>);

/// A commit, the addresses that it names, and its signature.
#[derive(Debug)]
struct Entry {
    id: ObjectId,
    author: String,
    committer: String,
    verification: Verification,
}

impl CommitSignatures {
    /// Reads and checks the signatures. This blocks.
    pub fn read(objects: &Objects, commits: &[ObjectId]) -> Result<Self, ReadError> {
        let read = |id: &ObjectId| {
            let emails =
                read_decoded_commit(objects, id)?.map(|it| [it.author.email, it.committer.email]);
            let [author, committer] = emails
                .unwrap_or_default()
                .map(|it| String::from_utf8_lossy(&it).into_owned());
            Ok(Entry {
                id: *id,
                author,
                committer,
                verification: Verification::read(objects, id)?,
            })
        };
        commits.iter().map(read).collect::<Result<_, _>>().map(Self)
    }

    /// Returns the first commit that pages would not show to the viewer as verified.
    #[boxed::future]
    pub async fn first_unverified(
        self,
        state: &AppState,
        viewer: &Viewer,
    ) -> Result<Option<ObjectId>, DbError> {
        let emails = self.0.iter().map(|it| it.committer.as_str()).collect();
        let mut accounts = Accounts::load(state, viewer, emails).await?;
        for mut entry in self.0 {
            accounts
                .verify(&mut entry.verification, &entry.committer)
                .await?;
            if entry.verification.verified_by().is_none() {
                return Ok(Some(entry.id));
            }
        }
        Ok(None)
    }

    /// Returns whether an unverified commit names an account as its author that is not among `known`.
    #[boxed::future]
    pub async fn claims_other_author(
        mut self,
        state: &AppState,
        viewer: &Viewer,
        known: &[AccountId],
    ) -> Result<bool, DbError> {
        let emails = self.0.iter().map(|it| it.author.as_str()).collect();
        let accounts = Accounts::load(state, viewer, emails).await?;
        self.0.retain(|it| {
            accounts
                .get(&it.author)
                .is_some_and(|user| !known.contains(&user.id))
        });
        Ok(self.first_unverified(state, viewer).await?.is_some())
    }
}
