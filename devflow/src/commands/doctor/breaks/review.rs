//! The breaks of branch rules and pull requests.

use super::Break;

pub(super) const BREAKS: &[Break] = &[];
