//! Removes the messages of purged commits from timelines, titles and descriptions.

use std::collections::HashSet;

use async_trait::async_trait;
use domain::social::Social;
use domain::{DbError, Repository};
use frontend_core::content_purge::{ContentPurgeStep, Holder, PurgedContent};
use frontend_core::purge_steps::{Copies, REMOVED};
use platform_db::{Batch, Db, RowScan, SqlBuilder, Statement, sql};
use platform_jobs::payloads::{WAITING_EVENTS, WAITING_JOBS};
use platform_jobs::{Event, JobError, Progress};

use crate::query::is_in;
use crate::search::{reindex, reindex_selected};
use crate::{Change, EntryId, Issue, IssueChanged, Source, Tracker};

/// Finds the entries that a commit caused, in the issues of any repository.
pub(crate) const MIGRATION: &str = "CREATE INDEX issue_timeline_source ON issue_timeline (reference_key) WHERE reference_key IS NOT NULL";

/// The commits whose entries one query finds.
const COMMITS_PER_QUERY: usize = 100;

/// The entries that one query reads, and one batch updates.
const ENTRIES_PER_QUERY: usize = 100;

/// The shortest line of a message that is also recognised after a prefix, such as that of a template.
const DISTINCTIVE_BYTES: usize = 16;

/// The most words of such a prefix.
const PREFIX_WORDS: usize = 8;

/// The changes that wait for subscribers, if they have a commit's subject or the excerpt of a deleted comment.
pub(crate) const WAITING_CHANGES: &[Copies] = &[
    Copies::new("event", "Waiting events of issues", WAITING_EVENTS)
        .named(IssueChanged::NAME)
        .only_if(quotes_content),
    Copies::new("job", "Waiting jobs of issues", WAITING_JOBS)
        .named("issue.changed/%")
        .only_if(quotes_content),
];

fn quotes_content(payload: &str) -> bool {
    payload.contains("\"subject\":") || payload.contains("\"snapshot\":")
}

/// Returns the statements that replace some comments by a placeholder, and delete their earlier versions.
pub fn redact_comments(db: &Db, ids: &[i64]) -> Result<Batch, DbError> {
    let statements = [
        "UPDATE issue_posts SET body = '[removed]' WHERE id IN ({ids})",
        "DELETE FROM issue_post_versions WHERE post_id IN ({ids}) \
         AND issue_id IN (SELECT issue_id FROM issue_posts WHERE id IN ({ids}))",
    ];
    let mut batch = Batch::from(Vec::from(statements.map(|it| RowScan::with_ids(it, ids))));
    let issues = is_in(
        sql!("SELECT DISTINCT issue_id AS id FROM issue_posts WHERE id"),
        ids,
    );
    reindex_selected(db, &mut batch, issues);
    Ok(batch)
}

/// The lines of commit messages, without their list markers.
#[derive(Debug, Default)]
pub struct MessageLines(HashSet<String>);

impl MessageLines {
    /// Adds the lines of a message.
    pub fn add(&mut self, message: &str) {
        let lines = message.lines().map(bare).filter(|it| !it.is_empty());
        self.0.extend(lines.map(str::to_owned));
    }

    /// Removes the lines of a message.
    pub fn subtract(&mut self, message: &str) {
        for line in message.lines() {
            self.0.remove(bare(line));
        }
    }

    /// Returns whether there are no lines.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns a text with a placeholder for each of the lines, unless it has none of them.
    fn redact(&self, text: &str) -> Option<String> {
        let redact_line = |line: &str| {
            let own = bare(line);
            let starts = own.match_indices(' ').take(PREFIX_WORDS);
            let suffixes = starts.map(|(at, _)| &own[at + 1..]);
            let mut candidates =
                std::iter::once(own).chain(suffixes.filter(|it| it.len() >= DISTINCTIVE_BYTES));
            match candidates.find(|it| self.0.contains(*it)) {
                Some(copied) => line.replace(copied, REMOVED),
                None => line.to_owned(),
            }
        };
        let redacted: String = text.split_inclusive('\n').map(redact_line).collect();
        (redacted != text).then_some(redacted)
    }
}

fn bare(line: &str) -> &str {
    line.trim_matches(|c: char| c.is_whitespace() || matches!(c, '-' | '*'))
}

fn decode(json: &str) -> Result<Change, DbError> {
    serde_json::from_str(json).map_err(|error| DbError::Decode(error.to_string()))
}

fn update_entry(id: EntryId, change: &Change) -> Result<Statement, DbError> {
    let json = serde_json::to_string(change).map_err(|error| DbError::Encode(error.to_string()))?;
    Ok(sql!(
        "UPDATE issue_timeline SET change = $1 WHERE id = $2",
        json,
        id
    ))
}

impl Tracker {
    /// Replaces the lines that an issue's title and description have taken from commit messages, also in their
    /// earlier versions and in feeds.
    #[boxed::future]
    pub async fn redact(&self, issue: &Issue, lines: &MessageLines) -> Result<(), DbError> {
        self.redact_history(issue, lines).await?;
        let mut batch = Batch::new();
        if let Some(title) = lines.redact(&issue.title) {
            let update =
                "UPDATE issues SET title = $1, version = version + 1 WHERE id = $2 AND title = $3";
            batch.push(sql!(update, title, issue.id, issue.title));
            let number = issue.number.to_string();
            batch.push(Social::retitle_issue(
                issue.repository_id,
                &number,
                Some(title),
            ));
        }
        if let Some(body) = lines.redact(&issue.body) {
            let update = "UPDATE issue_posts SET body = $1 WHERE id = $2 AND content_version = $3";
            batch.push(sql!(update, body, issue.id, issue.content_version));
        }
        if !batch.is_empty() {
            reindex(&self.db, &mut batch, issue.id);
            self.db.execute(batch).await?;
        }
        Ok(())
    }

    async fn redact_history(&self, issue: &Issue, lines: &MessageLines) -> Result<(), DbError> {
        const OF_BODY: &str = "WHERE issue_id = $1 AND post_id = $1";
        let db = &self.db;
        let select = format!("SELECT version FROM issue_post_versions {OF_BODY}");
        for version in db.fetch_all::<i64>(sql!(select, issue.id)).await? {
            let select = format!("SELECT body FROM issue_post_versions {OF_BODY} AND version = $2");
            let body: Option<String> = db.fetch_optional(sql!(select, issue.id, version)).await?;
            if let Some(body) = body.and_then(|it| lines.redact(&it)) {
                let update =
                    format!("UPDATE issue_post_versions SET body = $3 {OF_BODY} AND version = $2");
                db.execute(sql!(update, issue.id, version, body)).await?;
            }
        }
        let select = "SELECT id, change FROM issue_timeline WHERE issue_id = $1 AND change LIKE '%title_changed%'";
        for (id, json) in db
            .fetch_all::<(EntryId, String)>(sql!(select, issue.id))
            .await?
        {
            if let Change::TitleChanged { old, new } = decode(&json)?
                && lines.redact(&old).or(lines.redact(&new)).is_some()
            {
                let [old, new] = [old, new].map(|it| lines.redact(&it).unwrap_or(it));
                db.execute(update_entry(id, &Change::TitleChanged { old, new })?)
                    .await?;
            }
        }
        Ok(())
    }

    /// Returns some of the timeline entries that quote purged commits, each without the subject.
    async fn quoting_entries(
        &self,
        content: &PurgedContent,
    ) -> Result<Vec<(EntryId, Change)>, DbError> {
        let (key, mut found) = (content.repository.key, Vec::new());
        let commits = Vec::from_iter(&content.commits);
        for commits in commits.chunks(COMMITS_PER_QUERY) {
            let keys = commits.iter().flat_map(|id| {
                [
                    format!("commit {key} {id}"),
                    format!("closed by commit {id}"),
                ]
            });
            let select = sql!(
                "SELECT id, change FROM issue_timeline WHERE change LIKE $1 AND change NOT LIKE $2 \
                 AND reference_key IS NOT NULL AND",
                format!("%\"repository\":{key},%"),
                "%\"subject\":\"\"}%"
            );
            let select = SqlBuilder::new(select)
                .push_in("reference_key", keys)
                .push(sql!("LIMIT $1", ENTRIES_PER_QUERY))
                .build();
            for (id, json) in self.db.fetch_all::<(EntryId, String)>(select).await? {
                let mut change = decode(&json)?;
                if let Change::Referenced { source, .. }
                | Change::Closed {
                    source: Some(source),
                    ..
                } = &mut change
                    && let Source::Commit { subject, .. } = source
                {
                    subject.clear();
                    found.push((id, change));
                }
            }
            if found.len() >= ENTRIES_PER_QUERY {
                break;
            }
        }
        Ok(found)
    }
}

#[async_trait]
impl ContentPurgeStep for Tracker {
    async fn holders(&self, content: &PurgedContent) -> Result<Vec<Holder>, JobError> {
        let holder = Holder {
            kind: "timeline_entry",
            description: "References from commit messages in issues and pull requests".to_owned(),
            path: None,
        };
        let is_quoted = !self.quoting_entries(content).await?.is_empty();
        Ok(Vec::from_iter(is_quoted.then_some(holder)))
    }

    async fn remove(&self, content: &PurgedContent) -> Result<Progress, JobError> {
        let entries = self.quoting_entries(content).await?;
        for entries in entries.chunks(ENTRIES_PER_QUERY) {
            let updates = entries.iter().map(|(id, change)| update_entry(*id, change));
            let updates = updates.collect::<Result<Vec<_>, _>>()?;
            self.db.execute(updates).await?;
        }
        Ok(Progress::more_if(entries.len() >= ENTRIES_PER_QUERY))
    }

    async fn evict(&self, _: &Repository) -> Result<(), JobError> {
        Ok(Box::pin(self.erase_from_index()).await?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_lines_of_messages_are_replaced() {
        let mut lines = MessageLines::default();
        lines.add("fix\n\nthe door code is 1234\nSigned-off-by: a\n");
        lines.subtract("other\n\nSigned-off-by: a");
        for (text, expected) in [
            ("fix", Some("[removed]")),
            ("a quick fix", None),
            ("WIP: the door code is 1234", Some("WIP: [removed]")),
            (
                "Mine.\r\n- **fix**\r\nMore.",
                Some("Mine.\r\n- **[removed]**\r\nMore."),
            ),
            ("Signed-off-by: a\n\n---\n", None),
        ] {
            assert_eq!(lines.redact(text).as_deref(), expected, "{text}");
        }
    }
}
