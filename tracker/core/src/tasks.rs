//! Counting and ticking the tasks of a body or a comment.

use domain::{Repository, Viewer};
use frontend_markup::markdown::task_marks;
use platform_db::sql;
use runtime::run_blocking;
use serde::Deserialize;

use crate::error::Result;
use crate::limits::ATTEMPTS;
use crate::{Issue, IssueEdit, Post, Tracker, TrackerError};

/// The new state of one task.
#[derive(Clone, Copy, Debug, Deserialize)]
pub struct TaskEdit {
    /// The `content_version` that the user saw.
    pub version: u64,
    /// The task's position from 0.
    pub index: usize,
    /// The number of tasks that the user saw. Raw HTML can add and hide boxes.
    pub count: usize,
    /// Whether it is done.
    pub checked: bool,
}

impl TaskEdit {
    fn apply(self, mut text: String) -> Result<String> {
        let marks = task_marks(&text);
        let Some(&mark) = marks.get(self.index).filter(|_| marks.len() == self.count) else {
            return Err(TrackerError::invalid(
                "index",
                "this task can be changed only by editing the text",
            ));
        };
        text.replace_range(mark..=mark, if self.checked { "x" } else { " " });
        Ok(text)
    }
}

fn without_ticks(text: &str) -> String {
    text.replace("[x]", "[ ]").replace("[X]", "[ ]")
}

impl Tracker {
    /// Returns the numbers of ticked tasks and of all tasks in the body of each issue.
    #[boxed::future]
    pub async fn task_counts(&self, issues: &[&Issue]) -> Result<Vec<(usize, usize)>> {
        let has_box = |body: &str| ["[ ]", "[x]", "[X]"].iter().any(|it| body.contains(it));
        let bodies = Vec::from_iter(
            issues
                .iter()
                .map(|it| has_box(&it.body).then(|| it.body.clone())),
        );
        let count = |body: String| {
            let marks = task_marks(&body);
            let ticked = marks.iter().filter(|at| body.as_bytes()[**at] != b' ');
            (ticked.count(), marks.len())
        };
        let count_all =
            move || Vec::from_iter(bodies.into_iter().map(|it| it.map_or((0, 0), count)));
        Ok(run_blocking(&*self.state.runtime.tasks, "count tasks", count_all).await?)
    }

    /// Ticks or clears a task. Ticks since the user's version are kept; any other edit refuses it.
    #[boxed::future]
    pub async fn set_task(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        post: Post<'_>,
        edit: TaskEdit,
    ) -> Result<()> {
        const SELECT: &str = "SELECT p.body, p.content_version, v.body AS seen FROM issue_posts p \
             LEFT JOIN issue_post_versions v ON v.issue_id = p.issue_id AND v.post_id = p.id \
             AND v.version = $2 WHERE p.id = $1";
        post.authorize_edit(viewer, repository)?;
        for _ in 0..ATTEMPTS {
            let row = self
                .db
                .fetch_optional(sql!(SELECT, post.id(), edit.version))
                .await?;
            let (text, version, seen): (String, u64, Option<String>) =
                row.ok_or(TrackerError::NotFound)?;
            if version != edit.version
                && seen.as_deref().map(without_ticks) != Some(without_ticks(&text))
            {
                break;
            }
            let text = run_blocking(&*self.state.runtime.tasks, "tick a task", move || {
                edit.apply(text)
            })
            .await??;
            let saved = match post.comment {
                Some(comment) => self
                    .edit_comment(
                        viewer,
                        repository,
                        post.issue,
                        comment,
                        &text,
                        Some(version),
                    )
                    .await
                    .map(drop),
                None => {
                    let edit = IssueEdit {
                        body: Some(text),
                        content_version: Some(version),
                        ..IssueEdit::default()
                    };
                    self.edit_issue(viewer, repository, post.issue, edit)
                        .await
                        .map(drop)
                }
            };
            if !matches!(saved, Err(TrackerError::Changed)) {
                return saved;
            }
        }
        Err(TrackerError::Changed)
    }
}
