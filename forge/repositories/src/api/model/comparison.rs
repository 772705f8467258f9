//! The comparison of two revisions.

use frontend_content::Commit;
use serde::Serialize;
use utoipa::ToSchema;

/// The commits that one side of a comparison has and the other lacks.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct Comparison {
    pub(crate) total_commits: usize,
    pub(crate) commits: Vec<Commit>,
}
