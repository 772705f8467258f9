//! Removes the notifications about runs of purged commits, which have the runs' titles.
//!
//! The others, and all queued mail, hold only ids and read their texts when they are shown or sent.

use frontend_core::purge_steps::Copies;
use platform_db::RowScan;

pub(crate) const COPIES: &[Copies] = &[
    Copies::new(
        "notification",
        "Notifications",
        RowScan {
            candidates: "SELECT id FROM notifications WHERE repository_id = $1 AND run_id IS NOT NULL",
            texts: "SELECT n.id, r.sha || ' ' || r.head_sha AS content FROM notifications n \
            JOIN ci_runs r ON r.id = n.run_id WHERE n.id IN ({ids})",
            removal: &["DELETE FROM notifications WHERE id IN ({ids})"],
            rows_per_query: RowScan::SHORT_TEXTS,
        },
    ),
    // A failed run of a pull request is in that one's notification, whose `entry_id` then has the run's id.
    Copies::new(
        "notification",
        "Notifications of pull requests",
        RowScan {
            candidates: "SELECT id FROM notifications WHERE repository_id = $1 AND issue_id > 0 AND entry_id < 0 \
            AND title <> '[removed]'",
            texts: "SELECT n.id, r.sha || ' ' || r.head_sha AS content FROM notifications n \
            JOIN ci_runs r ON r.id = -n.entry_id / 100 WHERE n.id IN ({ids})",
            removal: &[
                "UPDATE notifications SET title = '[removed]', subject = NULL WHERE id IN ({ids})",
            ],
            rows_per_query: RowScan::SHORT_TEXTS,
        },
    ),
];
