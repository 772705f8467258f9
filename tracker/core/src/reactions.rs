//! Reactions, and the vote score that they give an issue.

use domain::{AccountId, DbError, Page, Repository, Slice, Viewer};
use platform_db::{Batch, Statement, sql};
use runtime::Timestamp;
use serde::Deserialize;

use crate::error::Result;
use crate::limits::{IDS_PER_QUERY, ROWS_PER_QUERY};
use crate::posts::post_exists;
use crate::query::{concat, distinct, is_in};
use crate::{
    EntryId, Issue, IssueId, Post, REACTIONS, Reaction, ReactionCount, Topic, Tracker, TrackerError,
};

const OF_POST: &str = "FROM issue_reactions WHERE issue_id = $1 AND post_id = $2";

/// The number of equal reactions to a post of any issue.
#[derive(Clone, Debug, Deserialize)]
pub struct ReactionTotal {
    /// The issue.
    pub issue_id: IssueId,
    /// The comment, or `None` for the issue's body.
    pub comment: Option<EntryId>,
    /// A name in [`REACTIONS`].
    pub content: String,
    /// The number of accounts.
    pub total: u64,
    /// Whether the viewer is one of them.
    pub is_own: bool,
}

/// A text that takes reactions: a [`Post`], or a comment that another module stores.
#[derive(Clone, Copy, Debug)]
pub struct Reactable<'a> {
    /// The issue or pull request.
    pub issue: &'a Issue,
    /// The comment, or `None` for the issue's body.
    pub comment: Option<EntryId>,
}

impl<'a> From<Post<'a>> for Reactable<'a> {
    fn from(post: Post<'a>) -> Self {
        Self {
            issue: post.issue,
            comment: post.comment_id(),
        }
    }
}

impl Reactable<'_> {
    /// Returns the id of the comment, or else of the issue.
    pub fn id(self) -> i64 {
        self.comment.map_or(self.issue.id.0, |id| id.0)
    }

    /// Returns a statement that deletes the reactions to the comments that a query selects.
    pub fn delete_reactions(issue: IssueId, comments: Statement) -> Statement {
        concat([
            sql!(
                "DELETE FROM issue_reactions WHERE issue_id = $1 AND post_id IN (",
                issue
            ),
            comments,
            sql!(")"),
        ])
    }

    /// Returns a stable id of 53 bits for a reaction to this post. Reactions store none.
    pub fn reaction_id(self, account: AccountId, content: &str) -> i64 {
        let kind = REACTIONS.iter().position(|(name, _)| *name == content);
        (((self.id() ^ account.0) & ((1 << 50) - 1)) << 3) | kind.unwrap_or_default() as i64
    }
}

impl Tracker {
    /// Adds or removes the viewer's reaction. Returns it, and whether that changed anything.
    #[boxed::future]
    pub async fn react(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        post: Post<'_>,
        content: &str,
        is_added: bool,
    ) -> Result<(Reaction, bool)> {
        post.authorize_read(viewer, repository)?;
        self.react_to(
            viewer,
            repository,
            (post.into(), post_exists(post)),
            content,
            is_added,
        )
        .await
    }

    /// Like [`Self::react`], for any text with a guard that it exists.
    #[boxed::future]
    pub async fn react_to(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        (post, exists): (Reactable<'_>, Statement),
        content: &str,
        is_added: bool,
    ) -> Result<(Reaction, bool)> {
        let actor = self
            .authorize_comment(viewer, repository, post.issue)
            .await?;
        if REACTIONS.iter().all(|(name, _)| *name != content) {
            let names = REACTIONS.map(|(name, _)| name).join(", ");
            return Err(TrackerError::invalid(
                "content",
                format!("the content must be one of {names}"),
            ));
        }
        let (issue, id, now) = (post.issue.id, post.id(), self.db.now());
        let own = format!("{OF_POST} AND content = $3 AND account_id = $4");
        let mut batch = Batch::from(exists);
        let before = batch.push(sql!(
            format!("SELECT created {own}"),
            issue,
            id,
            content,
            actor
        ));
        let insert = "INSERT INTO issue_reactions (issue_id, post_id, content, account_id, created) \
             VALUES ($1, $2, $3, $4, $5) ON CONFLICT DO NOTHING";
        batch.push(match is_added {
            true => sql!(insert, issue, id, content, actor, now),
            false => sql!(format!("DELETE {own}"), issue, id, content, actor),
        });
        if post.comment.is_none() && matches!(content, "+1" | "-1") {
            let count = |content| format!("(SELECT count(*) {OF_POST} AND content = '{content}')");
            let update = format!(
                "UPDATE issues SET votes = {} - {} WHERE id = $1",
                count("+1"),
                count("-1")
            );
            batch.push(sql!(update, issue, id));
        }
        Topic::Issue(issue).touch(&self.db, &mut batch);
        let before: Option<Timestamp> = match self.db.execute(batch).await {
            Err(error) if error.failed_guard().is_some() => return Err(TrackerError::NotFound),
            result => result?.optional(before)?,
        };
        let user = self.accounts([actor]).await?.get(actor);
        let reaction = Reaction {
            user,
            content: content.to_owned(),
            created: before.unwrap_or(now),
        };
        Ok((reaction, before.is_some() != is_added))
    }

    /// Lists the reactions to a post, the oldest first.
    #[boxed::future]
    pub async fn reactions(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        post: Post<'_>,
        slice: Slice,
    ) -> Result<Page<Reaction>> {
        self.reactions_named(viewer, repository, post.into(), None, slice)
            .await
    }

    /// Like [`Self::reactions`], optionally only those with one name.
    #[boxed::future]
    pub async fn reactions_named(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        post: Reactable<'_>,
        content: Option<&str>,
        slice: Slice,
    ) -> Result<Page<Reaction>> {
        post.issue
            .authorize(viewer, repository, domain::Action::Read)?;
        let select = format!(
            "SELECT account_id, content, created {OF_POST} AND content = coalesce($3, content) \
             ORDER BY created, content, account_id"
        );
        let query = sql!(select, post.issue.id, post.id(), content);
        let Page { items, total } = self
            .db
            .fetch_page::<(AccountId, String, Timestamp)>(query, slice)
            .await?;
        let users: Vec<AccountId> = items.iter().map(|row| row.0).collect();
        let users = self.accounts(users).await?;
        let items = items.into_iter().map(|(user, content, created)| Reaction {
            user: users.get(user),
            content,
            created,
        });
        Ok(Page {
            items: items.collect(),
            total,
        })
    }

    /// Counts the reactions to bodies and comments of any issues.
    #[boxed::future]
    pub async fn reaction_totals(
        &self,
        viewer: &Viewer,
        posts: &[(IssueId, Option<EntryId>)],
    ) -> Result<Vec<ReactionTotal>, DbError> {
        const SELECT: &str = "SELECT issue_id, nullif(post_id, issue_id) AS comment, content, count(*) AS total, \
             count(CASE WHEN account_id = $1 THEN 1 END) AS is_own FROM issue_reactions WHERE issue_id";
        let posts = distinct(
            posts
                .iter()
                .map(|(issue, comment)| (*issue, comment.map_or(issue.0, |id| id.0))),
        );
        let mut totals = Vec::new();
        for posts in posts.chunks(ROWS_PER_QUERY) {
            let query = concat([
                is_in(sql!(SELECT, viewer.account()), posts.iter().map(|it| it.0)),
                is_in(sql!("AND post_id + 0"), posts.iter().map(|it| it.1)),
                sql!("GROUP BY issue_id, post_id, content"),
            ]);
            totals.extend(self.db.fetch_all::<ReactionTotal>(query).await?);
        }
        Ok(totals)
    }

    /// Counts the reactions to an issue's body and to some of its comments, in the order of [`REACTIONS`].
    #[boxed::future]
    pub async fn reaction_counts(
        &self,
        viewer: &Viewer,
        issue: &Issue,
        comments: &[EntryId],
    ) -> Result<Vec<ReactionCount>, DbError> {
        const SELECT: &str = "SELECT nullif(post_id, issue_id) AS comment, content, count(*) AS total, \
             count(CASE WHEN account_id = $2 THEN 1 END) AS is_own FROM issue_reactions \
             WHERE issue_id = $1 AND post_id";
        let posts: Vec<i64> = comments.iter().map(|id| id.0).chain([issue.id.0]).collect();
        let (account, mut counts) = (viewer.user().map_or(0, |user| user.id.0), Vec::new());
        for posts in posts.chunks(IDS_PER_QUERY) {
            let query = concat([
                is_in(sql!(SELECT, issue.id, account), posts),
                sql!("GROUP BY issue_id, post_id, content"),
            ]);
            counts.extend(self.db.fetch_all::<ReactionCount>(query).await?);
        }
        counts.sort_by_key(|count| {
            REACTIONS
                .iter()
                .position(|(name, _)| *name == count.content)
        });
        Ok(counts)
    }
}
