//! The files pasted into release notes. Readers can download one only while a published release links to it.

use std::collections::BTreeSet;

use domain::{AccountId, DbError, RepositoryKey, Unit};
use frontend_core::SavedText;
use platform_db::{Guard, Statement, sql};

use crate::limits::NOTES_PER_QUERY;
use crate::release::{Release, ReleaseId};
use crate::store::ReleaseStore;

const LINK_PREFIX: &str = "attachments/";
const UUID_BYTES: usize = 36;

fn links(notes: &str) -> impl Iterator<Item = &str> {
    let starts = notes.match_indices(LINK_PREFIX);
    starts.filter_map(|(start, _)| notes.get(start..start + LINK_PREFIX.len() + UUID_BYTES))
}

impl ReleaseStore {
    /// Returns the statements for the batch in which `old` becomes `new`. Their guards fail if another release
    /// that shares a file changes meanwhile.
    #[boxed::future]
    pub(crate) async fn share_pasted_files(
        &self,
        repository: RepositoryKey,
        author: Option<AccountId>,
        old: Option<&Release>,
        new: Option<&Release>,
    ) -> Result<Vec<Statement>, DbError> {
        let published = new.iter().filter(|it| !it.is_draft);
        let mut shared = BTreeSet::from_iter(published.flat_map(|it| links(&it.notes)));
        let mut hidden =
            BTreeSet::from_iter(old.iter().chain(&new).flat_map(|it| links(&it.notes)));
        hidden.retain(|link| !shared.contains(link));
        let (own, mut after, mut statements) =
            (old.or(new).map(|it| it.id), ReleaseId(0), Vec::new());
        while !hidden.is_empty() {
            let select = sql!(
                "SELECT id, revision, notes FROM releases WHERE repository_id = $1 AND id + 0 > $2 AND is_draft = 0 \
                 AND notes LIKE '%attachments/%' ORDER BY id + 0 LIMIT $3",
                repository,
                after,
                NOTES_PER_QUERY
            );
            let page: Vec<(ReleaseId, u64, String)> = self.db.fetch_all(select).await?;
            for (id, revision, notes) in page.iter().filter(|it| Some(it.0) != own) {
                let before = hidden.len();
                shared.extend(links(notes).filter_map(|link| hidden.take(link)));
                if hidden.len() < before {
                    let unchanged = sql!(
                        "SELECT id FROM releases WHERE id = $1 AND revision = $2",
                        *id,
                        *revision
                    );
                    statements.push(unchanged.guarded(Guard::Rows(1)));
                }
            }
            match page.get(NOTES_PER_QUERY - 1) {
                Some(last) => after = last.0,
                None => break,
            }
        }
        for (links, is_draft) in [(shared, false), (hidden, true)] {
            let source = &Vec::from_iter(links).join(" ");
            let text = SavedText {
                author,
                repository,
                unit: Unit::Releases,
                is_draft,
                source,
            };
            statements.extend(self.links.source().keep_uploads(text).await?);
        }
        Ok(statements)
    }
}
