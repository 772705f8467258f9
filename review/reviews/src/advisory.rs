//! The threads of the automated review, which hold up no merge while that review is advisory.

use domain::{AccountId, DbError};
use platform_db::sql;
use review_pulls::Pull;
use serde_json::Value;
use tracker_core::IssueId;
use tracker_core::query::{concat, fetch_in, is_in};

use crate::Reviews;
use crate::limits::PULLS_PER_QUERY;

/// The account of the automated review. It is inactive, so nobody can sign in with it.
pub const REVIEW_BOT: AccountId = AccountId(1_000_002);

/// The authors of the submitted comments in the thread `t`.
const AUTHORS: &str = "SELECT r.author_id FROM review_comments c JOIN reviews r ON r.id = c.review_id \
                       WHERE c.thread_id = t.id AND r.sequence > 0";

impl Reviews {
    /// Counts the unresolved threads of each pull request, without those of an advisory review that no reviewer has
    /// joined. Checks no permission.
    #[boxed::future]
    pub async fn unresolved_threads(&self, pulls: &[&Pull]) -> Result<Vec<u64>, DbError> {
        let select = format!(
            "SELECT t.issue_id, count(*) AS total, count(CASE WHEN ({AUTHORS} ORDER BY r.sequence LIMIT 1) = $1 \
             AND NOT EXISTS ({AUTHORS} AND r.author_id NOT IN ($1, i.author_id)) THEN 1 END) AS automated \
             FROM review_threads t CROSS JOIN issues i WHERE i.id = t.issue_id AND t.resolver_id IS NULL \
             AND EXISTS ({AUTHORS}) AND t.issue_id"
        );
        let ids = Vec::from_iter(pulls.iter().map(|it| it.issue.id));
        let (db, mut counts) = (self.db(), Vec::<(IssueId, u64, u64)>::new());
        for ids in ids.chunks(PULLS_PER_QUERY) {
            let select = is_in(sql!(select.clone(), REVIEW_BOT), ids);
            let select = concat([select, sql!("GROUP BY t.issue_id")]);
            counts.append(&mut db.fetch_all(select).await?);
        }
        let reviewed = Vec::from_iter(counts.iter().filter(|it| it.2 > 0).map(|it| it.0));
        let select = "SELECT id, blocking, settings FROM devflow_pr_analysis WHERE id";
        let mut advisory: Vec<(IssueId, Option<bool>, String)> =
            fetch_in(db, [select, ""], &reviewed, PULLS_PER_QUERY).await?;
        advisory.retain(|(_, requested, settings)| {
            let settings: Value = serde_json::from_str(settings).unwrap_or_default();
            *requested != Some(true) && settings["blocking"] == false
        });
        let count = |id: IssueId| match counts.iter().find(|it| it.0 == id) {
            Some((_, total, automated)) if advisory.iter().any(|it| it.0 == id) => {
                total - automated
            }
            Some((_, total, _)) => *total,
            None => 0,
        };
        Ok(ids.into_iter().map(count).collect())
    }
}
