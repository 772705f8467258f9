//! Rewrites `#1` as `owner/name#1` in the texts of an issue that leaves its repository.

use std::collections::HashSet;

use domain::Repository;
use platform_db::{Batch, Statement, sql};
use platform_jobs::{Job, JobError, Progress};
use runtime::run_blocking;
use serde::{Deserialize, Serialize};

use super::parse::{Word, find_words, markdown_words};
use crate::access::is_reader;
use crate::error::Result;
use crate::limits::{BODY_CHARS, QUALIFIED_POSTS, ROWS_PER_QUERY};
use crate::query::{concat, exists};
use crate::{Issue, Tracker};

/// Stands for a repository that some readers of the target may not know. It makes no link.
const HIDDEN_SOURCE: &str = "previous-repository";

/// Rewrites comments, each given by its id and version. One that was edited since stays as it is.
#[derive(Serialize, Deserialize)]
pub(crate) struct QualifyReferences {
    repository: String,
    posts: Vec<(i64, u64)>,
}

impl Job for QualifyReferences {
    const NAME: &'static str = "issue.qualify_references";
}

pub(crate) async fn qualify_comments(
    tracker: Tracker,
    job: QualifyReferences,
) -> Result<Progress, JobError> {
    for post in job.posts {
        if let Some(update) = tracker.qualify_post(&job.repository, post).await? {
            tracker.db.execute(update).await?;
        }
    }
    Ok(Progress::Done)
}

fn insert_at(text: &str, offsets: &[usize], insertion: impl Fn(usize) -> String) -> String {
    let (mut result, mut copied) = (String::new(), 0);
    for &offset in offsets {
        result.push_str(&text[copied..offset]);
        result.push_str(&insertion(offset));
        copied = offset;
    }
    result + &text[copied..]
}

fn qualify(text: &str, repository: &str) -> String {
    const MARKER: &str = "0offset";
    let offsets = find_words(text).into_iter().map(|(range, _)| range.start);
    let mut offsets = Vec::from_iter(
        offsets.filter(|at| text[*at..].starts_with('#') && !text[..*at].ends_with('\\')),
    );
    // Each candidate is tagged with its offset, and the renderer reports those outside code and links.
    let tagged = insert_at(text, &offsets, |offset| format!("{MARKER}/{offset}"));
    let offset_of = |word| match word {
        Word::Issue { address, .. } => address
            .repository
            .filter(|it| it.0 == MARKER)?
            .1
            .parse()
            .ok(),
        _ => None,
    };
    let linked: HashSet<usize> = markdown_words(&tagged, &[])
        .into_iter()
        .filter_map(offset_of)
        .collect();
    offsets.retain(|offset| linked.contains(offset));
    insert_at(text, &offsets, |_| repository.to_owned())
}

impl Tracker {
    /// Adds to a batch the rewriting of an issue's body, and jobs for its comments.
    pub(crate) async fn qualify_references(
        &self,
        batch: &mut Batch,
        source: &Repository,
        target: &Repository,
        issue: &Issue,
    ) -> Result<()> {
        let outsiders = concat([
            sql!("SELECT u.id FROM users u WHERE"),
            is_reader(target, issue.kind()),
            sql!("AND NOT ("),
            is_reader(source, issue.kind()),
            sql!(")"),
        ]);
        let name = match exists(&self.db, outsiders).await? && !source.is_public() {
            true => HIDDEN_SOURCE.to_owned(),
            false => source.full_name(),
        };
        batch.extend(
            self.qualify_post(&name, (issue.id.0, issue.content_version))
                .await?,
        );
        let select = "SELECT id, content_version FROM issue_posts WHERE issue_id = $1 AND is_comment = 1 \
             AND body LIKE '%#%' ORDER BY sequence LIMIT $2";
        let posts: Vec<(i64, u64)> = self
            .db
            .fetch_all(sql!(select, issue.id, QUALIFIED_POSTS))
            .await?;
        for posts in posts.chunks(ROWS_PER_QUERY) {
            QualifyReferences {
                repository: name.clone(),
                posts: posts.to_vec(),
            }
            .enqueue(&self.db, batch)?;
        }
        Ok(())
    }

    async fn qualify_post(
        &self,
        repository: &str,
        (id, version): (i64, u64),
    ) -> Result<Option<Statement>> {
        const UPDATE: &str =
            "UPDATE issue_posts SET body = $3 WHERE id = $1 AND content_version = $2";
        let select = sql!("SELECT body FROM issue_posts WHERE id = $1", id);
        let text: String = self.db.fetch_optional(select).await?.unwrap_or_default();
        let (repository, length) = (repository.to_owned(), text.len());
        let text = run_blocking(
            &*self.state.runtime.tasks,
            "qualify references",
            move || qualify(&text, &repository),
        )
        .await?;
        let is_saved = text.len() > length && text.chars().count() <= BODY_CHARS;
        Ok(is_saved.then(|| sql!(UPDATE, id, version, text)))
    }
}
