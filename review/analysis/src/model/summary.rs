//! The one comment in which the model describes a pull request, and the Markdown of its answers.

use domain::{DbError, Repository};
use platform_db::sql;
use review_model::{Answer, Usage};
use review_pulls::Pull;
use tracker_core::{EntryId, TrackerError};

use crate::limits::{TEXT_CHARS, WALKTHROUGH_FILES};
use crate::markdown::escape;
use crate::review::Overview;
use crate::{Analyzer, BOT_ACCOUNT};

const MARKER: &str = "<!-- review summary -->";

/// The most characters of a path or a note in the walkthrough.
const ITEM_CHARS: usize = 200;

fn code(text: &str) -> String {
    escape(&format!("`{}`", text.replace('`', "'")), ITEM_CHARS)
}

fn credit(model: &str, usage: Usage) -> String {
    format!(
        "Written by the model {} with {usage}. It may be wrong.",
        code(model)
    )
}

/// Returns an answer as inert Markdown.
pub(super) fn answer_text(answer: &Answer) -> String {
    format!(
        "{}\n\n<sub>{}</sub>",
        crate::inert::inert(&answer.text),
        credit(&answer.model, answer.usage)
    )
}

fn summary_text(pull: &Pull, overview: &Overview, tab: &str) -> String {
    let (row, state) = (&overview.row, &overview.row.model_state);
    let mut parts = vec![
        format!("{MARKER}\n**Summary** as of {}", pull.head()),
        escape(&row.ai_summary, 2 * TEXT_CHARS),
    ];
    if !state.walkthrough.is_empty() {
        let notes = state.walkthrough.iter().take(WALKTHROUGH_FILES);
        let mut list = String::from_iter(
            notes.map(|(path, note)| format!("* {}: {}\n", code(path), escape(note, ITEM_CHARS))),
        );
        list.extend((state.walkthrough.len() > WALKTHROUGH_FILES).then_some("* and more\n"));
        parts.push(format!(
            "<details><summary>Walkthrough</summary>\n\n{list}\n</details>"
        ));
    }
    let own = overview.parts.iter().filter(|it| it.name == super::SOURCE);
    parts.extend(
        own.flat_map(|it| &it.messages)
            .map(|it| format!("> {}", escape(it, TEXT_CHARS))),
    );
    parts.push(format!(
        "<sub>{} [Findings](<{tab}>) · Comment `/review` for another review, or `/ask` and a question.</sub>",
        credit(&state.name, state.total_usage)
    ));
    parts.join("\n\n")
}

impl Analyzer {
    /// Finds the bot's comment in the conversation that starts with a marker.
    pub(super) async fn marked_comment(
        &self,
        pull: &Pull,
        marker: &str,
    ) -> Result<Option<EntryId>, DbError> {
        let query = "SELECT id FROM issue_posts WHERE issue_id = $1 AND is_comment = 1 AND author_id = $2 \
                     AND body LIKE $3 ORDER BY sequence LIMIT 1";
        self.db
            .fetch_optional(sql!(
                query,
                pull.issue.id,
                BOT_ACCOUNT,
                format!("{marker}%")
            ))
            .await
    }

    /// Posts or updates the summary, once the model has finished with the current changes.
    pub(crate) async fn post_summary(
        &self,
        repository: &Repository,
        pull: &Pull,
        overview: &Overview,
    ) -> Result<(), TrackerError> {
        let (row, tracker, bot) = (
            &overview.row,
            &self.reviews.pulls.tracker,
            self.bot(repository),
        );
        if !row.model_state.posts_summary
            || !row.settings.auto_comment
            || row.model_reviewed != row.revision(pull)
        {
            return Ok(());
        }
        let body = summary_text(pull, overview, &self.tab_url(repository, pull));
        if let Some(id) = self.marked_comment(pull, MARKER).await? {
            let (issue, comment) = tracker.comment(&bot, repository, id).await?;
            tracker
                .edit_comment(&bot, repository, &issue, &comment, &body, None)
                .await?;
        } else if !row.ai_summary.is_empty() || row.is_requested(pull) {
            self.create_bot().await?;
            tracker
                .add_comment(&bot, repository, &pull.issue, &body, &[])
                .await?;
        }
        Ok(())
    }
}
