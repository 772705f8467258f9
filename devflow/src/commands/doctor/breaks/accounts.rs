//! The breaks of accounts, tokens and CI.

use super::Break;

pub(super) const BREAKS: &[Break] = &[];
