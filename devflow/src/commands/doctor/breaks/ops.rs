//! The breaks of backups, keys and metrics.

use super::Break;

pub(super) const BREAKS: &[Break] = &[];
