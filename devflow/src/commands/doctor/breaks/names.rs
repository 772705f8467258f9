//! The breaks of registries and trusted names.

use super::Break;

pub(super) const BREAKS: &[Break] = &[];
