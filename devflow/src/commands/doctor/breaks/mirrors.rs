//! The breaks of mirrors, automations and webhooks.

use super::Break;

pub(super) const BREAKS: &[Break] = &[];
