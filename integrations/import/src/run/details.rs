//! Reading what a list lacks of an issue or a comment, unless an update finds it unchanged.

use std::collections::HashMap;

use domain::RepositoryKey;
use futures_util::{StreamExt, stream};
use integrations_sources::model::{Comment, Issue, Item, Reactions};
use integrations_sources::{Post, Source, SourceError};
use platform_db::{SqlBuilder, sql};
use tracker_core::REACTIONS;
use tracker_core::limits::MIRRORED_NUMBER;

use super::merge::DELETED;
use super::records::{Record, Stamp, digest};
use super::{Result, Run};
use crate::checkpoint::Kind;
use crate::limits::{IDS_PER_STATEMENT, PARALLEL_DETAILS, REACTIONS_PER_POST};

/// The stored state of some items.
pub(super) struct Known {
    /// The repository and the number of their issues, by id.
    issues: HashMap<i64, (RepositoryKey, u64)>,
    records: HashMap<i64, Record>,
    /// Issues by their numbers at the source, with the details that were read ahead.
    completed: HashMap<u64, (Issue, Option<SourceError>)>,
}

/// An item that is to be stored. Its issue has the number that it has here.
pub(super) struct Ready {
    pub(super) item: Item,
    pub(super) stamp: Stamp,
}

/// The parts of a post that the source did not serve.
#[derive(Default)]
struct Gaps {
    details: Option<String>,
    reactions: Option<String>,
}

impl Run<'_> {
    /// Returns a hash of an item as its list shows it, and of the options that affect its rows.
    fn listed_digest(&self, item: &Item) -> String {
        let options = &self.import.plan.options;
        let parts = (options.labels, options.milestones, options.skips_reactions);
        digest(&format!("{item:?} {parts:?}"))
    }

    /// Reads the details of the new and changed pull requests, several at a time.
    pub(super) async fn read_ahead(&self, source: &Source, items: &[Item], known: &mut Known) {
        let mut reads = Vec::new();
        for item in items {
            if let Item::Issue(issue) = item
                && issue.pull.is_some()
            {
                let record = known
                    .records
                    .get(&self.post_id(self.key_at_source(issue.number, true), None));
                if record
                    .and_then(|it| it.stamp.as_ref())
                    .is_none_or(|it| it.listed != self.listed_digest(item))
                {
                    let mut issue = Issue::clone(issue);
                    reads.push(async move {
                        let error = source.complete(&mut issue).await.err();
                        (issue.number, (issue, error))
                    });
                }
            }
        }
        known.completed = stream::iter(reads)
            .buffer_unordered(PARALLEL_DETAILS)
            .collect()
            .await;
    }

    pub(super) async fn load_known(&self, items: &[Item]) -> Result<Known> {
        let (mut issues, mut posts) = (Vec::new(), Vec::new());
        for item in items {
            match item {
                Item::Issue(issue) if self.is_update() => {
                    let id =
                        self.post_id(self.key_at_source(issue.number, issue.pull.is_some()), None);
                    issues.push(id);
                    posts.push(id);
                }
                Item::Comment {
                    number,
                    is_pull,
                    comment,
                } => {
                    let key = self.key_at_source(*number, *is_pull);
                    issues.push(self.post_id(key, None));
                    posts.push(self.post_id(key, Some(comment.id)));
                }
                _ => {}
            }
        }
        let mut known = Known {
            issues: HashMap::new(),
            completed: HashMap::new(),
            records: self.records(posts).await?,
        };
        for ids in issues.chunks(IDS_PER_STATEMENT) {
            let select = sql!("SELECT id, repository_id, number FROM issues");
            let select = SqlBuilder::new(select).push_in("WHERE id", ids).build();
            let rows: Vec<(i64, RepositoryKey, u64)> = self.module.db.fetch_all(select).await?;
            known.issues.extend(
                rows.into_iter()
                    .map(|(id, repository, number)| (id, (repository, number))),
            );
        }
        Ok(known)
    }

    /// Completes an item. Returns it unless it is unchanged or left out. After an error, nothing is noted
    /// of it, so that the items before it can be stored.
    pub(super) async fn prepare(
        &mut self,
        source: &Source,
        mut item: Item,
        known: &Known,
    ) -> Result<Option<Ready>> {
        // If another release formats this differently, that only makes an update read more.
        let mut stamp = Stamp {
            listed: self.listed_digest(&item),
            ..Stamp::default()
        };
        let is_wanted = match &mut item {
            Item::Issue(issue) => {
                Box::pin(self.prepare_issue(source, issue, &mut stamp, known)).await?
            }
            Item::Comment {
                number,
                is_pull,
                comment,
            } => {
                let post = Post {
                    number: *number,
                    is_pull: *is_pull,
                    comment: Some(comment.id),
                };
                let here = Box::pin(self.prepare_comment(source, post, comment, &mut stamp, known))
                    .await?;
                *number = here.unwrap_or_default();
                here.is_some()
            }
            _ => true,
        };
        Ok(is_wanted.then_some(Ready { item, stamp }))
    }

    async fn prepare_issue(
        &mut self,
        source: &Source,
        issue: &mut Issue,
        stamp: &mut Stamp,
        known: &Known,
    ) -> Result<bool> {
        let (original, is_pull) = (issue.number, issue.pull.is_some());
        let (preferred, key) = (
            self.preferred_number(original, is_pull),
            self.key_at_source(original, is_pull),
        );
        let id = self.post_id(key, None);
        let (record, stored) = (known.records.get(&id), known.issues.get(&id));
        let here = stored
            .filter(|it| it.0 == self.repository.key)
            .map(|it| it.1);
        let old = record.and_then(|it| it.stamp.as_ref());
        if original > MIRRORED_NUMBER {
            self.omit_counted(original, "These have a number above this forge's limit.");
            return Ok(false);
        }
        self.progress.highest_number = self.progress.highest_number.max(preferred);
        if issue.is_confidential {
            let reason =
                "Confidential issues were left out, because every reader would see them here.";
            match here {
                Some(number) => {
                    let reason = "These have become confidential at the source, but every reader sees them here.";
                    self.progress.omit_gap(reason, format_args!("#{number}"));
                }
                None => self.omit_counted(preferred, reason),
            }
            return Ok(false);
        } else if here.is_none() && (record.is_some() || stored.is_some()) {
            self.progress.omit(DELETED, format_args!("#{preferred}"));
            self.count_unread(old);
            return Ok(false);
        } else if let Some(number) =
            here.filter(|_| old.is_some_and(|it| it.listed == stamp.listed))
        {
            self.note_number(original, preferred, number, is_pull);
            self.count_unread(old);
            return Ok(false);
        }
        let gaps = self.read_issue(source, issue, known).await?;
        issue.number = match here {
            Some(number) => number,
            None if self.is_update() => self.reserve_number(source, preferred).await?,
            None => preferred,
        };
        self.numbers.keys.insert(issue.number, key);
        self.note_number(original, preferred, issue.number, is_pull);
        self.note_gaps(issue.number, gaps);
        self.filter_reactions(issue.number, &mut issue.reactions, stamp);
        for comment in &mut issue.comments {
            self.filter_reactions(issue.number, &mut comment.reactions, stamp);
        }
        Ok(true)
    }

    async fn read_issue(&self, source: &Source, issue: &mut Issue, known: &Known) -> Result<Gaps> {
        let mut gaps = Gaps::default();
        let error = match known.completed.get(&issue.number) {
            Some((completed, error)) => {
                issue.clone_from(completed);
                error.clone()
            }
            None => source.complete(issue).await.err(),
        };
        if let Some(error) = error {
            gaps.details = Some(self.tolerate(source, error).await?);
        }
        let mut post = Post {
            number: issue.number,
            is_pull: issue.pull.is_some(),
            comment: None,
        };
        self.read_reactions(source, post, &mut issue.reactions, &mut gaps)
            .await?;
        for comment in &mut issue.comments {
            post.comment = Some(comment.id);
            if !comment.is_confidential {
                self.read_reactions(source, post, &mut comment.reactions, &mut gaps)
                    .await?;
            }
        }
        Ok(gaps)
    }

    /// Returns the number here of a comment's issue, if the comment is to be stored.
    async fn prepare_comment(
        &mut self,
        source: &Source,
        post: Post,
        comment: &mut Comment,
        stamp: &mut Stamp,
        known: &Known,
    ) -> Result<Option<u64>> {
        let key = self.key_at_source(post.number, post.is_pull);
        let record = known.records.get(&self.post_id(key, post.comment));
        let old = record.and_then(|it| it.stamp.as_ref());
        let stored = known.issues.get(&self.post_id(key, None));
        let here = stored
            .filter(|it| it.0 == self.repository.key)
            .map(|it| it.1);
        let options = &self.import.plan.options;
        let is_selected = if post.is_pull {
            options.pulls
        } else {
            options.issues
        };
        match here {
            Some(number) if old.is_none_or(|it| it.listed != stamp.listed) => {
                let mut gaps = Gaps::default();
                self.read_reactions(source, post, &mut comment.reactions, &mut gaps)
                    .await?;
                self.numbers.keys.insert(number, key);
                self.note_gaps(number, gaps);
                self.filter_reactions(number, &mut comment.reactions, stamp);
                return Ok(Some(number));
            }
            _ if record.is_some() => self.count_unread(old),
            _ if is_selected => {
                let reason = "Comments were left out because their issue is not here.";
                self.omit_counted(post.number, reason);
            }
            _ => self.progress.tally(Kind::Comments).unselected += 1,
        }
        Ok(None)
    }

    async fn read_reactions(
        &self,
        source: &Source,
        post: Post,
        reactions: &mut Reactions,
        gaps: &mut Gaps,
    ) -> Result {
        if self.import.plan.options.skips_reactions {
            return Ok(());
        } else if reactions.count == Some(0) {
            reactions.list = Some(Vec::new());
            return Ok(());
        }
        match source.reactions(post).await {
            Ok(list) => reactions.list = Some(list),
            Err(error) => gaps.reactions = Some(self.tolerate(source, error).await?),
        }
        Ok(())
    }

    /// Drops the reactions that this forge cannot store, and counts the others.
    fn filter_reactions(&mut self, number: u64, reactions: &mut Reactions, stamp: &mut Stamp) {
        let Some(list) = &mut reactions.list else {
            if !self.import.plan.options.skips_reactions {
                self.progress.reactions.listed += reactions.count.unwrap_or(0);
            }
            return;
        };
        let all = list.len();
        list.retain(|it| REACTIONS.iter().any(|(name, _)| *name == it.content));
        list.truncate(REACTIONS_PER_POST);
        let reason =
            "Reactions with an emoji that this forge lacks, or beyond its limit, were left out.";
        self.omit_in(number, reason, (all - list.len()) as u64);
        stamp.reactions += list.len() as u64;
        self.progress.reactions.listed += list.len() as u64;
        self.progress.reactions.imported += list.len() as u64;
    }

    fn note_gaps(&mut self, number: u64, gaps: Gaps) {
        if let Some(cause) = gaps.details {
            let reason =
                "The source lists these, but did not serve all their comments and reviews.";
            self.omit_gap_in(number, reason, &cause);
        }
        if let Some(cause) = gaps.reactions {
            self.omit_gap_in(
                number,
                "The source did not serve the reactions of these.",
                &cause,
            );
        }
    }

    fn note_number(&mut self, original: u64, preferred: u64, number: u64, is_pull: bool) {
        if number != preferred {
            let reason = "These have another number here, because theirs was taken.";
            let noun = if is_pull { "pull request" } else { "issue" };
            self.progress
                .omit(reason, format_args!("{noun} {original} is #{number}"));
        }
    }

    /// Counts the parts of a post that is not read again.
    fn count_unread(&mut self, stamp: Option<&Stamp>) {
        let Some(stamp) = stamp else {
            return;
        };
        for (kind, count) in &stamp.counts {
            self.progress.tally(*kind).listed += count;
        }
        self.progress.reactions.listed += stamp.reactions;
        self.progress.reactions.imported += stamp.reactions;
    }
}
