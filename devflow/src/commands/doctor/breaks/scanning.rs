//! The breaks of scanning and its gates.

use super::Break;

pub(super) const BREAKS: &[Break] = &[];
