//! The breaks of organisations and access to repositories.

use super::Break;

pub(super) const BREAKS: &[Break] = &[];
