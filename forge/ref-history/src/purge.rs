//! Removing the entries of an erased repository, and the ids of purged objects.

use async_trait::async_trait;
use domain::repositories::{PurgeStep, split_wiki_name};
use domain::{DbError, Repository};
use frontend_core::content_purge::{ContentPurgeStep, Holder, PurgedContent};
use frontend_ui::format::plural;
use platform_db::{SqlBuilder, sql};
use platform_jobs::{JobError, Progress};

use crate::entry::Tip;
use crate::limits::{PURGED_PER_CALL, PURGED_PER_STATEMENT, SCANNED_ENTRIES};
use crate::store::RefHistory;
use crate::subject::history_key;

#[async_trait]
impl PurgeStep for RefHistory {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        let wiki = history_key(&repository.wiki());
        self.delete_some(sql!("repository_id IN ($1, $2)", repository.key, wiki))
            .await
    }
}

/// An entry that names purged content.
struct Mention {
    id: i64,
    /// Whether its old and its new value do.
    sides: [bool; 2],
}

impl RefHistory {
    /// Finds the entries that name purged content, until it has at least `limit`.
    async fn find_mentions(
        &self,
        content: &PurgedContent,
        limit: usize,
    ) -> Result<Vec<Mention>, DbError> {
        const QUERY: &str = "SELECT id, old_sha, new_sha FROM ref_changes \
                             WHERE repository_id = $1 AND id > $2 ORDER BY id LIMIT $3";
        let is_purged = |tip: Tip| {
            tip.id()
                .is_some_and(|id| content.commits.contains(&id) || content.blobs.contains(&id))
        };
        let (mut mentions, mut after) = (Vec::new(), -i64::MAX);
        while mentions.len() < limit {
            let query = sql!(
                QUERY,
                history_key(&content.repository),
                after,
                SCANNED_ENTRIES
            );
            let rows: Vec<(i64, Tip, Tip)> = self.db.fetch_all(query).await?;
            for &(id, old, new) in &rows {
                let sides = [old, new].map(is_purged);
                mentions.extend(sides.contains(&true).then_some(Mention { id, sides }));
                after = id;
            }
            if rows.len() < SCANNED_ENTRIES as usize {
                break;
            }
        }
        Ok(mentions)
    }
}

#[async_trait]
impl ContentPurgeStep for RefHistory {
    fn applies_to(&self, _: &Repository) -> bool {
        true
    }

    async fn holders(&self, content: &PurgedContent) -> Result<Vec<Holder>, JobError> {
        let count = self.find_mentions(content, PURGED_PER_CALL).await?.len();
        let bound = if count < PURGED_PER_CALL {
            ""
        } else {
            "at least "
        };
        let entries = plural(count as u64, "entry", "entries");
        let path = match split_wiki_name(&content.repository.full_name()) {
            (name, true) => format!("/{name}/activity?wiki=true"),
            (name, false) => format!("/{name}/activity"),
        };
        let holder = Holder {
            kind: "ref_history",
            description: format!("{bound}{entries} of the Activity page"),
            path: Some(path),
        };
        Ok(Vec::from_iter((count > 0).then_some(holder)))
    }

    /// The entries stay, so that their other value can still be restored.
    async fn remove(&self, content: &PurgedContent) -> Result<Progress, JobError> {
        const UPDATES: [&str; 2] = [
            "UPDATE ref_changes SET old_sha = '' WHERE repository_id = $1",
            "UPDATE ref_changes SET new_sha = '' WHERE repository_id = $1",
        ];
        let mentions = self.find_mentions(content, PURGED_PER_CALL).await?;
        for mentions in mentions.chunks(PURGED_PER_STATEMENT) {
            let update = |side: usize| {
                let ids = mentions.iter().filter(|it| it.sides[side]).map(|it| it.id);
                SqlBuilder::new(sql!(UPDATES[side], history_key(&content.repository)))
                    .push_in("AND id", ids)
                    .build()
            };
            self.db.execute(vec![update(0), update(1)]).await?;
        }
        Ok(Progress::more_if(mentions.len() >= PURGED_PER_CALL))
    }
}
