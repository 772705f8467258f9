//! The people behind a CI job, to whom its pushes and pull requests are attributed.

use std::collections::BTreeSet;

use platform_db::{DbError, Statement, sql};
use serde::{Deserialize, Serialize};

use crate::permissions::Means;
use crate::tokens::Tokens;
use crate::{AccountId, Viewer};

/// The origin of a job's run, and of the runs that led to it. It grants nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct JobOrigin {
    /// The accounts that started or repeated the runs.
    pub people: BTreeSet<AccountId>,
    /// The commits that ran outside protected branches. Their pushers chose what the job does.
    pub commits: BTreeSet<String>,
    /// Whether an account started the first run, rather than a deploy key or a mirror.
    pub is_known: bool,
}

impl Tokens {
    /// Returns the statement that stores the origin of a job with its token.
    pub fn set_job_origin(job: i64, origin: &JobOrigin) -> Statement {
        let update = "UPDATE tokens SET job_origin = $1 WHERE id = $2";
        sql!(update, serde_json::json!(origin).to_string(), job)
    }

    /// Returns the origin of the viewer's job; `None` if the viewer has no job's token.
    #[boxed::future]
    pub async fn job_origin(&self, viewer: &Viewer) -> Result<Option<JobOrigin>, DbError> {
        let is_job = viewer.user().is_some_and(|user| user.job.is_some());
        let Some(Means::Token(token)) = viewer.means().filter(|_| is_job) else {
            return Ok(is_job.then(JobOrigin::default));
        };
        let query = "SELECT job_origin FROM tokens WHERE id = $1 AND job_origin IS NOT NULL";
        let text: Option<String> = self.db.fetch_optional(sql!(query, token)).await?;
        let origin = text.and_then(|text| serde_json::from_str::<JobOrigin>(&text).ok());
        Ok(Some(origin.unwrap_or_default()))
    }
}
