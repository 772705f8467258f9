//! The common kinds of [`ContentPurgeStep`]: rows that name a purged object, the server's own refs, and caches.

use std::collections::HashSet;
use std::sync::Arc;

use async_trait::async_trait;
use domain::{Forge, Repository, Viewer};
use git_id::{ObjectId, RefName};
use git_store::{Changes, PushOrigin, RefUpdate, View};
use platform_db::{Batch, Db, DbError, RowScan, ScanCursor};
use platform_jobs::{JobError, Progress};

use crate::AppState;
use crate::content_purge::{ContentPurgeStep, Holder, PurgedContent};

/// The text that takes the place of purged content.
pub const REMOVED: &str = "[removed]";

/// The rows of one kind that one call removes, about.
const REMOVALS_PER_CALL: usize = 10_000;

/// The queries that a preview makes for one kind of row.
const PREVIEW_QUERIES: usize = 100;

/// The refs that one push deletes.
const REFS_PER_PUSH: usize = 500;

/// Decides by a row's text whether it is removed.
pub type Matcher<'a> = &'a (dyn Fn(&str) -> bool + Sync);

/// Returns statements for the rows with some ids.
pub type Statements = fn(&Db, &[i64]) -> Result<Batch, DbError>;

impl PurgedContent {
    /// Returns whether an object is purged.
    pub fn includes(&self, id: &ObjectId) -> bool {
        self.commits.contains(id) || self.blobs.contains(id)
    }

    /// Returns whether a text has the full id of a purged object, in hexadecimal or as the array of bytes that an
    /// [`ObjectId`] is in JSON. The old end of a push or a comparison does not count: the push that replaces a leak
    /// names it, but has none of its content.
    pub fn is_mentioned_in(&self, text: &str) -> bool {
        mentioned_ids(text).any(|id| self.includes(&id))
    }
}

fn mentioned_ids(text: &str) -> impl Iterator<Item = ObjectId> {
    let is_separator = |c: char| !c.is_ascii_hexdigit();
    let fields = text.split("\"before\":").skip(1);
    let fields = fields.filter_map(|rest| rest.trim_start().strip_prefix('"')?.split('"').next());
    let ranges = text.rsplit("...").skip(1);
    let ranges = ranges.filter_map(|start| start.rsplit(is_separator).next());
    let replaced: HashSet<&str> = fields.chain(ranges).collect();
    text.split(is_separator)
        .filter(move |word| matches!(word.len(), 40 | 64) && !replaced.contains(word))
        .filter_map(|word| word.parse().ok())
        .chain(
            text.match_indices('[')
                .filter_map(|(at, _)| id_in_array(&text[at..])),
        )
}

/// Parses the JSON array at the start of a text as the bytes of an id.
fn id_in_array(text: &str) -> Option<ObjectId> {
    let is_inside = |c: char| c.is_ascii_digit() || matches!(c, ',' | ' ');
    let array = text.get(..text[1..].find(|c| !is_inside(c))? + 2)?;
    let has_id_length = matches!(array.split(',').count(), 20 | 32);
    has_id_length.then(|| serde_json::from_str(array).ok())?
}

/// One kind of row that is derived from git content.
#[derive(Clone, Copy, Debug)]
pub struct Copies {
    kind: &'static str,
    label: &'static str,
    rows: RowScan,
    name: Option<&'static str>,
    filter: Option<fn(&str) -> bool>,
    blob_kind: Option<&'static str>,
    statements: Option<Statements>,
}

impl Copies {
    /// Describes rows whose scan takes the repository as its parameter. `kind` is that of a [`Holder`], and `label`
    /// a plural such as "Webhook deliveries".
    pub const fn new(kind: &'static str, label: &'static str, rows: RowScan) -> Self {
        Self {
            kind,
            label,
            rows,
            name: None,
            filter: None,
            blob_kind: None,
            statements: None,
        }
    }

    /// Gives the scan a name as its parameter, instead of the repository. Only rows whose text has the repository's key
    /// or storage id can match.
    #[must_use]
    pub const fn named(mut self, name: &'static str) -> Self {
        self.name = Some(name);
        self
    }

    /// Spares the rows whose text fails a test.
    #[must_use]
    pub const fn only_if(mut self, filter: fn(&str) -> bool) -> Self {
        self.filter = Some(filter);
        self
    }

    /// Also erases the blobs that a row's id holds under a kind of reference.
    #[must_use]
    pub const fn with_blobs(mut self, kind: &'static str) -> Self {
        self.blob_kind = Some(kind);
        self
    }

    /// Runs further statements before those of the scan, in the same batch.
    #[must_use]
    pub const fn with_statements(mut self, statements: Statements) -> Self {
        self.statements = Some(statements);
        self
    }

    fn start(&self, repository: &Repository) -> ScanCursor {
        match self.name {
            Some(name) => self.rows.start(&name),
            None => self.rows.start(&repository.key),
        }
    }

    fn matching(
        &self,
        repository: &Repository,
        rows: Vec<(i64, String)>,
        is_purged: Matcher<'_>,
    ) -> Vec<i64> {
        let storage = serde_json::json!(repository.storage).to_string();
        let key = repository.key.to_string();
        let is_own = |text: &str| {
            self.name.is_none()
                || text.contains(&storage)
                || text
                    .split(|c: char| !c.is_ascii_alphanumeric())
                    .any(|it| it == key)
        };
        let is_match =
            |text: &str| is_own(text) && self.filter.is_none_or(|it| it(text)) && is_purged(text);
        let found = rows.into_iter().filter(|(_, text)| is_match(text));
        found.map(|(id, _)| id).collect()
    }

    /// Counts the matching rows for a preview, with a bounded number of queries.
    #[boxed::future]
    pub async fn holder(
        &self,
        db: &Db,
        repository: &Repository,
        is_purged: Matcher<'_>,
    ) -> Result<Option<Holder>, JobError> {
        let (mut cursor, mut count) = (self.start(repository), 0);
        for _ in 0..PREVIEW_QUERIES {
            let Some(rows) = cursor.next(db).await? else {
                return Ok((count > 0).then(|| holder(self.kind, self.label, &count.to_string())));
            };
            count += self.matching(repository, rows, is_purged).len();
        }
        let amount = format!("{count} or more");
        Ok(Some(holder(self.kind, self.label, &amount)))
    }

    /// Removes a bounded number of the matching rows.
    #[boxed::future]
    pub async fn remove(
        &self,
        forge: &Forge,
        repository: &Repository,
        is_purged: Matcher<'_>,
    ) -> Result<Progress, JobError> {
        let (db, mut cursor, mut count) = (&forge.db, self.start(repository), 0);
        while let Some(rows) = cursor.next(db).await? {
            let ids = self.matching(repository, rows, is_purged);
            if ids.is_empty() {
                continue;
            }
            // The rows go last, so that a repeated call finds their blobs again.
            if let Some(kind) = self.blob_kind {
                let holders = Vec::from_iter(ids.iter().map(i64::to_string));
                forge.blobs.discard(kind, &holders).await?;
            }
            let mut batch = match self.statements {
                Some(statements) => statements(db, &ids)?,
                None => Batch::new(),
            };
            batch.append(self.rows.remove(&ids));
            db.execute(batch).await?;
            count += ids.len();
            if count >= REMOVALS_PER_CALL {
                return Ok(Progress::More);
            }
        }
        Ok(Progress::Done)
    }
}

fn holder(kind: &'static str, label: &str, amount: &str) -> Holder {
    Holder {
        kind,
        description: format!("{label}: {amount}"),
        path: None,
    }
}

/// Returns the step that removes the rows whose text mentions a purged object, one kind after the other.
pub fn rows_step(forge: &Forge, copies: &'static [Copies]) -> Arc<dyn ContentPurgeStep> {
    let forge = forge.clone();
    Arc::new(RowsStep { forge, copies })
}

#[derive(Debug)]
struct RowsStep {
    forge: Forge,
    copies: &'static [Copies],
}

#[async_trait]
impl ContentPurgeStep for RowsStep {
    async fn holders(&self, content: &PurgedContent) -> Result<Vec<Holder>, JobError> {
        let is_purged = |text: &str| content.is_mentioned_in(text);
        let mut holders = Vec::new();
        for copies in self.copies {
            let found = copies.holder(&self.forge.db, &content.repository, &is_purged);
            holders.extend(found.await?);
        }
        Ok(holders)
    }

    async fn remove(&self, content: &PurgedContent) -> Result<Progress, JobError> {
        let is_purged = |text: &str| content.is_mentioned_in(text);
        for copies in self.copies {
            let removal = copies.remove(&self.forge, &content.repository, &is_purged);
            if removal.await? == Progress::More {
                return Ok(Progress::More);
            }
        }
        Ok(Progress::Done)
    }
}

/// Returns those of `refs` that start with one of some prefixes.
pub fn refs_below(refs: &[RefName], prefixes: &[&str]) -> Vec<RefName> {
    let is_below = |name: &&RefName| prefixes.iter().any(|it| name.as_str().starts_with(it));
    refs.iter().filter(is_below).cloned().collect()
}

/// Lists the refs below some prefixes that point to a purged object.
#[boxed::future]
pub async fn purged_refs(
    state: &AppState,
    content: &PurgedContent,
    prefixes: &[&str],
) -> Result<Vec<(RefName, ObjectId)>, JobError> {
    let view = View::open(&state.git, &content.repository).await?;
    let mut found = Vec::new();
    for prefix in prefixes {
        let entries = view.refs().beginning_with(prefix).iter();
        let purged = entries.filter(|it| content.includes(&it.id));
        found.extend(purged.map(|it| (it.name.clone(), it.id)));
    }
    Ok(found)
}

/// Deletes refs on the server's authority. One that has another value by now stays.
#[boxed::future]
pub async fn delete_refs(
    state: &AppState,
    repository: &Repository,
    refs: &[(RefName, ObjectId)],
) -> Result<(), JobError> {
    let writer = state.writer_for(Viewer::Anonymous, repository.clone(), PushOrigin::Server);
    for refs in refs.chunks(REFS_PER_PUSH) {
        let refs = refs.to_vec();
        let write = writer.write_all(move |context| {
            let present = refs
                .iter()
                .filter(|(name, id)| context.refs.get(name).is_some_and(|it| it.id == *id));
            let updates = present.map(|(name, id)| RefUpdate {
                name: name.clone(),
                old: Some(*id),
                new: None,
            });
            Ok(Changes {
                updates: updates.collect(),
                pack: None,
            })
        });
        write.await?;
    }
    Ok(())
}

/// The step that deletes a module's own refs if they reach the content.
#[derive(Debug)]
pub struct RefsStep {
    /// The frontend's services.
    pub state: Arc<AppState>,
    /// The kind of its [`Holder`].
    pub kind: &'static str,
    /// A plural that describes the refs.
    pub label: &'static str,
    /// The starts of their names.
    pub prefixes: &'static [&'static str],
}

#[async_trait]
impl ContentPurgeStep for RefsStep {
    fn applies_to(&self, _: &Repository) -> bool {
        true
    }

    async fn holders(&self, content: &PurgedContent) -> Result<Vec<Holder>, JobError> {
        let refs = purged_refs(&self.state, content, self.prefixes).await?;
        let found = holder(self.kind, self.label, &refs.len().to_string());
        Ok(Vec::from_iter((!refs.is_empty()).then_some(found)))
    }

    async fn own_refs(&self, _: &Repository, refs: &[RefName]) -> Result<Vec<RefName>, JobError> {
        Ok(refs_below(refs, self.prefixes))
    }

    async fn release(&self, content: &PurgedContent) -> Result<Progress, JobError> {
        let refs = purged_refs(&self.state, content, self.prefixes).await?;
        delete_refs(&self.state, &content.repository, &refs).await?;
        Ok(Progress::Done)
    }

    async fn remove(&self, _: &PurgedContent) -> Result<Progress, JobError> {
        Ok(Progress::Done)
    }
}

/// The step that only empties caches in memory.
pub struct CacheStep<F>(pub F);

impl<F> std::fmt::Debug for CacheStep<F> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("CacheStep")
    }
}

#[async_trait]
impl<F: Fn() + Send + Sync> ContentPurgeStep for CacheStep<F> {
    fn applies_to(&self, _: &Repository) -> bool {
        true
    }

    async fn holders(&self, _: &PurgedContent) -> Result<Vec<Holder>, JobError> {
        Ok(Vec::new())
    }

    async fn remove(&self, _: &PurgedContent) -> Result<Progress, JobError> {
        Ok(Progress::Done)
    }

    async fn evict(&self, _: &Repository) -> Result<(), JobError> {
        (self.0)();
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_mentions_full_ids_except_the_old_end_of_a_push() {
        let (old, new, long) = ("a".repeat(40), "b".repeat(40), "c".repeat(64));
        let found = |text: &str| Vec::from_iter(mentioned_ids(text).map(|id| id.to_string()));
        for (text, expected) in [
            (format!("{old} {long}"), vec![&old, &long]),
            (format!("{old}0 {}", &new[1..]), vec![]),
            (format!(r#"{{"url":"/commit/{old}"}}"#), vec![&old]),
            (format!("/compare/{old}...{new}"), vec![&new]),
            (
                format!(r#"{{"before": "{old}","after":"{new}","url":"/{old}"}}"#),
                vec![&new],
            ),
            (format!(r#"{{"before":null,"{old}":1}}"#), vec![&old]),
            (format!("{:?}", [[0xaa; 20], [0xbb; 20]]), vec![&old, &new]),
            (
                serde_json::json!({"id": vec![0xcc; 32]}).to_string(),
                vec![&long],
            ),
            (format!("{:?} {:?} [é [1", [0xaa; 21], [256; 20]), vec![]),
        ] {
            assert_eq!(Vec::from_iter(&found(&text)), expected, "{text}");
        }
    }
}
