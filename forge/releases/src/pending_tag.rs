//! Drafts without a tag of their own.
//!
//! A tag belongs to one release. Tools written for GitHub also make drafts without a tag, and several
//! for one tag. Such a draft is stored under a placeholder until it is published.

use domain::RepositoryKey;
use platform_db::{Guard, Statement, sql};

use crate::error::ReleaseError;
use crate::release::{Release, ReleaseId, Scope, Selector};
use crate::store::ReleaseStore;
use crate::tag::tag_ref;

/// The greatest id that JavaScript represents exactly.
const MAX_ID: i64 = (1 << 53) - 1;

impl ReleaseStore {
    /// Checks that a release can have the tag that it names, or else gives a draft its placeholder.
    /// Returns the statement that takes the tag from another draft, if a publication needs that.
    pub(crate) async fn claim_tag(
        &self,
        repository: RepositoryKey,
        release: &mut Release,
        allows_pending: bool,
    ) -> Result<Option<Statement>, ReleaseError> {
        let allows_pending = release.pending_tag.take().is_some() || allows_pending;
        let may_wait = allows_pending && release.is_draft;
        if !(may_wait && release.tag.is_empty()) {
            tag_ref(&release.tag)?;
            let scope = Scope {
                repository,
                with_drafts: true,
            };
            let other = self.find(scope, Selector::Tag(&release.tag)).await?;
            match other.filter(|other| other.id != release.id) {
                None => return Ok(None),
                // Concurrent jobs agree on the draft with the lowest id, and delete the others.
                Some(other) if may_wait && release.revision == 0 => {
                    release.id = ReleaseId(MAX_ID - release.id.0 % (MAX_ID - other.id.0).max(1));
                }
                Some(_) if may_wait => {}
                Some(other) if allows_pending && other.is_draft => {
                    return Ok(Some(displace(&other)));
                }
                Some(_) => return Err(ReleaseError::TagTaken(release.tag.clone())),
            }
        }
        let placeholder = release.placeholder();
        release.pending_tag = Some(std::mem::replace(&mut release.tag, placeholder));
        Ok(None)
    }
}

fn displace(draft: &Release) -> Statement {
    let update = "UPDATE releases SET pending_tag = tag, tag = $2, revision = revision + 1 \
                  WHERE id = $1 AND revision = $3";
    sql!(update, draft.id, draft.placeholder(), draft.revision).guarded(Guard::Rows(1))
}
