//! Removes the deliveries, sent or not, whose payload quotes purged content.

use async_trait::async_trait;
use domain::{Forge, Repository};
use frontend_core::content_purge::{ContentPurgeStep, Holder, PurgedContent};
use frontend_core::purge_steps::Copies;
use platform_db::RowScan;
use platform_jobs::{JobError, Progress};

use crate::payload::EventType;

pub(crate) const COPIES: &[Copies] = &[Copies::new(
    "webhook_delivery",
    "Webhook deliveries",
    RowScan {
        candidates: "SELECT id FROM webhook_deliveries WHERE repository_id = $1",
        texts: "SELECT id, payload FROM webhook_deliveries WHERE id IN ({ids})",
        removal: &["DELETE FROM webhook_deliveries WHERE id IN ({ids})"],
        rows_per_query: RowScan::LONG_TEXTS,
    },
)];

/// The payload of a comment names no commit, but has the pull request's title, which may be a commit's subject.
pub(crate) const OF_PULLS: &[Copies] = &[Copies::new(
    "webhook_delivery",
    "Webhook deliveries about pull requests",
    RowScan {
        candidates: "SELECT id FROM webhook_deliveries WHERE repository_id = $1 AND topic IS NOT NULL",
        texts: "SELECT id, topic FROM webhook_deliveries WHERE id IN ({ids})",
        removal: &["DELETE FROM webhook_deliveries WHERE id IN ({ids})"],
        rows_per_query: RowScan::SHORT_TEXTS,
    },
)];

const OF_WIKI: Copies = Copies::new(
    "webhook_delivery",
    "Webhook deliveries about the wiki",
    RowScan {
        candidates: "SELECT id FROM webhook_deliveries WHERE repository_id = $1",
        texts: "SELECT id, event FROM webhook_deliveries WHERE id IN ({ids})",
        removal: &["DELETE FROM webhook_deliveries WHERE id IN ({ids})"],
        rows_per_query: RowScan::SHORT_TEXTS,
    },
);

fn is_about_wiki(event: &str) -> bool {
    event == EventType::Wiki.as_str() || event == EventType::Gollum.as_str()
}

/// Removes all deliveries about a purged wiki. They quote titles and commit messages, mostly without the commit's id.
#[derive(Debug)]
pub(crate) struct WikiDeliveries(pub(crate) Forge);

#[async_trait]
impl ContentPurgeStep for WikiDeliveries {
    fn applies_to(&self, repository: &Repository) -> bool {
        repository.is_wiki()
    }

    async fn holders(&self, content: &PurgedContent) -> Result<Vec<Holder>, JobError> {
        let found = OF_WIKI.holder(&self.0.db, &content.repository, &is_about_wiki);
        Ok(Vec::from_iter(found.await?))
    }

    async fn remove(&self, content: &PurgedContent) -> Result<Progress, JobError> {
        OF_WIKI
            .remove(&self.0, &content.repository, &is_about_wiki)
            .await
    }
}
