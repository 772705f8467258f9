//! Removes the queued and rejected messages to other DevFlow services that name purged content.
//!
//! A request for a deployment stays: it has only the id of its commit, and its result must be recorded.

use frontend_core::purge_steps::Copies;
use platform_db::RowScan;

pub(crate) const COPIES: &[Copies] = &[Copies::new(
    "service_delivery",
    "Messages to DevFlow services",
    RowScan {
        candidates: "SELECT id FROM devflow_deliveries WHERE repository_id = $1 AND deployment_id IS NULL",
        texts: "SELECT id, body FROM devflow_deliveries WHERE id IN ({ids})",
        removal: &["DELETE FROM devflow_deliveries WHERE id IN ({ids})"],
        rows_per_query: RowScan::LONG_TEXTS,
    },
)];
