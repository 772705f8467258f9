//! Removes the deliveries, sent or not, whose payload quotes purged content.

use frontend_core::purge_steps::Copies;
use platform_db::RowScan;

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
