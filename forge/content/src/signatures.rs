//! Checks whether commits are signed by their committers or by the site.

use domain::{DbError, Viewer};
use frontend_core::AppState;
use git_id::ObjectId;
use git_pack::{Objects, ReadError};

use crate::attribution::Accounts;
use crate::model::verification::Verification;
use crate::text::read_decoded_commit;

/// The signatures of some commits, read but not yet traced to accounts.
#[derive(Debug)]
pub struct CommitSignatures(Vec<Entry>);

/// A commit, its committer's address, and its signature.
#[derive(Debug)]
struct Entry {
    id: ObjectId,
    committer: String,
    verification: Verification,
}

impl CommitSignatures {
    /// Reads and checks the signatures. This blocks.
    pub fn read(objects: &Objects, commits: &[ObjectId]) -> Result<Self, ReadError> {
        let read = |id: &ObjectId| {
            let email = read_decoded_commit(objects, id)?.map(|it| it.committer.email);
            Ok(Entry {
                id: *id,
                committer: String::from_utf8_lossy(&email.unwrap_or_default()).into_owned(),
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
        let mut found = Self::first_unverified_of_each(vec![self], state, viewer).await?;
        Ok(found.pop().flatten())
    }

    /// Like [`Self::first_unverified`], for several sets of commits. It loads each account and key once.
    #[boxed::future]
    pub async fn first_unverified_of_each(
        sets: Vec<CommitSignatures>,
        state: &AppState,
        viewer: &Viewer,
    ) -> Result<Vec<Option<ObjectId>>, DbError> {
        let mut emails = Vec::new();
        for set in &sets {
            emails.extend(set.0.iter().map(|it| it.committer.as_str()));
        }
        let mut accounts = Accounts::load(state, viewer, emails).await?;
        let mut found = Vec::new();
        for set in sets {
            let mut first = None;
            for mut entry in set.0 {
                accounts
                    .verify(&mut entry.verification, &entry.committer)
                    .await?;
                if entry.verification.verified_by().is_none() {
                    first = Some(entry.id);
                    break;
                }
            }
            found.push(first);
        }
        Ok(found)
    }
}
