//! The breaks of backups, keys and metrics.

use super::Break;

pub(super) const BREAKS: &[Break] = &[Break {
    effect: "the first frontend that starts with a key encrypts these host keys, and all others then need that key",
    step: "run `devflow admin secrets new-key`, and copy the key file to every frontend before the upgrade",
    query: "SELECT kind AS name FROM host_keys WHERE NOT EXISTS (SELECT 1 FROM current_encryption_key)",
}];
