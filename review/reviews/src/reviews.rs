//! Reading, dismissing and deleting reviews, and who may do what.

use domain::audit;
use domain::{AccountId, Action, DbError, Page, Repository, Slice, Viewer};
use platform_db::{Batch, Guard, SqlBuilder, sql};
use platform_jobs::Event as _;
use review_pulls::Pull;
use tracker_core::Reactable;
use tracker_core::{Change, Kind, Topic, Verdict, authorize, authorize_participant};

use crate::error::{Result, ReviewError};
use crate::limits::{MESSAGE_CHARS, REVIEWS_PER_QUERY};
use crate::{Review, ReviewComment, ReviewId, Reviews, ReviewsChanged, Thread};

/// A viewer's permissions on the reviews of a pull request.
#[derive(Clone, Copy, Debug)]
pub struct Permissions {
    /// The viewer's account, unless the viewer may not comment.
    pub participant: Option<AccountId>,
    /// Whether the viewer opened the pull request.
    pub is_author: bool,
    pub(crate) is_writer: bool,
    is_admin: bool,
}

impl Permissions {
    /// Returns a viewer's permissions.
    pub fn of(viewer: &Viewer, repository: &Repository, pull: &Pull) -> Self {
        let may_comment = pull.issue.permissions(viewer, repository).comment;
        let allows =
            |action| may_comment && authorize(viewer, repository, Kind::Pull, action).is_ok();
        Self {
            participant: viewer.account().filter(|_| may_comment),
            is_author: viewer.account() == Some(pull.issue.author_id),
            is_writer: allows(Action::Write),
            is_admin: allows(Action::Administer),
        }
    }

    /// Returns whether the viewer may edit and delete a comment.
    pub fn may_edit(self, comment: &ReviewComment) -> bool {
        self.is_writer || self.participant == Some(comment.author_id)
    }

    /// Returns whether the viewer may resolve a thread, and undo that.
    pub fn may_resolve(self, thread: &Thread) -> bool {
        let first = thread.comments.first().filter(|first| !first.is_pending);
        first.is_some_and(|first| {
            self.may_edit(first) || (self.is_author && self.participant.is_some())
        })
    }

    /// Returns whether the viewer may delete a submitted review.
    pub fn may_delete(self, review: &Review) -> bool {
        self.is_admin || self.participant == Some(review.author_id)
    }

    /// Returns whether the viewer may dismiss reviews, or undo that. Writers cannot remove the
    /// objections to their own pull request, or bring back an approval.
    pub fn may_set_dismissed(self, is_dismissed: bool) -> bool {
        self.is_admin || (is_dismissed && self.is_writer && !self.is_author)
    }
}

/// Starts a query for reviews, which are aliased `r`.
pub(crate) fn select(condition: platform_db::Statement) -> SqlBuilder {
    let mut query = SqlBuilder::new(sql!(
        "SELECT id, issue_id, author_id, verdict, body, commit_id, is_latest, is_official, is_dismissed, \
         submitted, updated, carried_head, carried_base, \
         (SELECT count(*) FROM review_comments c WHERE c.review_id = r.id) AS comment_count \
         FROM reviews r WHERE"
    ));
    query.push(condition);
    query
}

/// Starts a query for the reviews that a viewer may see.
fn visible(viewer: &Viewer, repository: &Repository, pull: &Pull) -> Result<SqlBuilder> {
    authorize(viewer, repository, Kind::Pull, Action::Read)?;
    let mut query = select(sql!("issue_id = $1 AND", pull.issue.id));
    query.push(Reviews::visible_condition(viewer));
    Ok(query)
}

/// Checks the message of a dismissal or of a commit.
pub(crate) fn check_message(message: &str) -> Result<String> {
    let message = message.trim().replace("\r\n", "\n");
    if message.chars().count() > MESSAGE_CHARS || message.contains('\0') {
        let rule = format!("`message` has at most {MESSAGE_CHARS} characters, and no NUL");
        return Err(ReviewError::invalid("message", rule));
    }
    Ok(message)
}

impl Reviews {
    /// Returns the SQL condition that the review `r` is submitted or the viewer's own.
    pub fn visible_condition(viewer: &Viewer) -> platform_db::Statement {
        sql!("(r.sequence > 0 OR r.author_id = $1)", viewer.account())
    }

    /// Loads reviews that are submitted or the viewer's own. The caller checks access to their pull requests.
    #[boxed::future]
    pub async fn by_ids(&self, viewer: &Viewer, ids: &[ReviewId]) -> Result<Vec<Review>, DbError> {
        let mut reviews: Vec<Review> = Vec::new();
        for ids in ids.chunks(REVIEWS_PER_QUERY) {
            let query = select(Self::visible_condition(viewer))
                .push_in("AND id", ids)
                .build();
            reviews.append(&mut self.db().fetch_all(query).await?);
        }
        Ok(reviews)
    }

    /// Lists the submitted reviews, oldest first, and then the viewer's pending one.
    #[boxed::future]
    pub async fn list(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
        slice: Slice,
    ) -> Result<Page<Review>> {
        let order = sql!("ORDER BY CASE WHEN sequence = 0 THEN 1 ELSE 0 END, sequence, id");
        let query = visible(viewer, repository, pull)?.push(order).build();
        Ok(self.db().fetch_page(query, slice).await?)
    }

    /// Returns those of the reviews that exist for the viewer.
    #[boxed::future]
    pub async fn find(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
        ids: &[ReviewId],
    ) -> Result<Vec<Review>> {
        let mut reviews: Vec<Review> = Vec::new();
        for ids in ids.chunks(REVIEWS_PER_QUERY) {
            let query = visible(viewer, repository, pull)?
                .push_in("AND id", ids)
                .build();
            reviews.append(&mut self.db().fetch_all(query).await?);
        }
        Ok(reviews)
    }

    /// Returns a review.
    #[boxed::future]
    pub async fn get(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
        id: ReviewId,
    ) -> Result<Review> {
        let found = self.find(viewer, repository, pull, &[id]).await?.pop();
        found.ok_or(ReviewError::NOT_FOUND)
    }

    /// Finds a review without checking permission.
    #[boxed::future]
    pub async fn by_id(&self, id: ReviewId) -> Result<Option<Review>, DbError> {
        self.db()
            .fetch_optional(select(sql!("id = $1", id)).build())
            .await
    }

    /// Returns the viewer's pending review and last submitted one. A review of nothing but replies
    /// is the last one only if there is no other.
    #[boxed::future]
    pub async fn own(&self, viewer: &Viewer, pull: &Pull) -> Result<[Option<Review>; 2]> {
        let Some(account) = viewer.account() else {
            return Ok([None, None]);
        };
        let query = select(sql!(
            "issue_id = $1 AND author_id = $2 ORDER BY CASE WHEN sequence = 0 THEN 0 \
             WHEN verdict = 'commented' AND body = '' AND 2 > (SELECT count(*) FROM review_comments c \
             WHERE c.review_id = r.id AND c.id = c.thread_id) THEN 2 ELSE 1 END, sequence DESC LIMIT 2",
            pull.issue.id,
            account
        ));
        let reviews: Vec<Review> = self.db().fetch_all(query.build()).await?;
        let first = |is_pending| {
            reviews
                .iter()
                .find(|it| it.verdict.is_none() == is_pending)
                .cloned()
        };
        Ok([first(true), first(false)])
    }

    /// Dismisses an approval or a request for changes, or undoes that. With `priors`, it also covers
    /// its author's earlier ones.
    #[boxed::future]
    pub async fn set_dismissed(
        &self,
        (viewer, repository, pull): (&Viewer, &Repository, &Pull),
        id: ReviewId,
        is_dismissed: bool,
        message: &str,
        priors: bool,
    ) -> Result<Review> {
        let actor = authorize_participant(viewer, repository, Kind::Pull)?;
        if !Permissions::of(viewer, repository, pull).may_set_dismissed(is_dismissed) {
            return Err(ReviewError::FORBIDDEN);
        }
        let review = self.get(viewer, repository, pull, id).await?;
        if !pull.is_open() || matches!(review.verdict, None | Some(Verdict::Commented)) {
            let rule =
                "only approvals and requests for changes of open pull requests can be dismissed";
            return Err(ReviewError::invalid("id", rule));
        }
        let mut batch =
            self.dismissal(pull, &review, actor, is_dismissed, check_message(message)?)?;
        if review.is_dismissed != is_dismissed {
            let action = if is_dismissed {
                "review.dismiss"
            } else {
                "review.restore"
            };
            let event = audit::Event::for_repository(action, repository)
                .detail("number", pull.number())
                .detail("review", id)
                .detail("verdict", review.verdict.map_or("", Verdict::as_str));
            batch.push(event.statement(self.db()));
        }
        if priors {
            batch.push(sql!(
                "UPDATE reviews SET is_dismissed = $4, updated = $5 WHERE issue_id = $1 AND author_id = $2 \
                 AND verdict <> 'commented' AND sequence < (SELECT sequence FROM reviews WHERE id = $3)",
                review.issue_id, review.author_id, id, is_dismissed, self.db().now()
            ));
        }
        self.commit_change(batch, pull).await?;
        self.get(viewer, repository, pull, id).await
    }

    /// Dismisses a review for a job, without checking permission. Does nothing if it is gone or dismissed.
    #[boxed::future]
    pub async fn dismiss_as(
        &self,
        pull: &Pull,
        id: ReviewId,
        actor: AccountId,
        message: &str,
    ) -> Result<()> {
        match self.by_id(id).await?.filter(|review| !review.is_dismissed) {
            Some(review) => {
                self.commit_change(
                    self.dismissal(pull, &review, actor, true, message.to_owned())?,
                    pull,
                )
                .await
            }
            None => Ok(()),
        }
    }

    /// Returns the batch that dismisses or restores a review; it is empty if that changes nothing.
    fn dismissal(
        &self,
        pull: &Pull,
        review: &Review,
        actor: AccountId,
        is_dismissed: bool,
        message: String,
    ) -> Result<Batch> {
        let mut batch = Batch::new();
        if let Some(verdict) = review
            .verdict
            .filter(|_| review.is_dismissed != is_dismissed)
        {
            let update = "UPDATE reviews SET is_dismissed = $2, updated = $3 WHERE id = $1 AND is_dismissed <> $2";
            batch.push(
                sql!(update, review.id, is_dismissed, self.db().now()).guarded(Guard::Rows(1)),
            );
            let (review, reviewer) = (review.id.0, review.author_id);
            let change = match is_dismissed {
                true => Change::ReviewDismissed {
                    review,
                    verdict,
                    reviewer,
                    message,
                },
                false => Change::ReviewRestored {
                    review,
                    verdict,
                    reviewer,
                    message,
                },
            };
            self.pulls
                .tracker
                .record(&mut batch, &pull.issue, actor, change)?;
        }
        Ok(batch)
    }

    /// Deletes a review with its comments, as its author or an administrator of the repository. Replies
    /// of others stay, and an earlier verdict does not come back.
    #[boxed::future]
    pub async fn delete(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
        id: ReviewId,
    ) -> Result<()> {
        authorize_participant(viewer, repository, Kind::Pull)?;
        let review = self.get(viewer, repository, pull, id).await?;
        if review.verdict.is_some()
            && !Permissions::of(viewer, repository, pull).may_delete(&review)
        {
            return Err(ReviewError::FORBIDDEN);
        }
        let mut batch = Batch::from(vec![
            Reactable::delete_reactions(
                pull.issue.id,
                sql!("SELECT id FROM review_comments WHERE review_id = $1", id),
            ),
            sql!("DELETE FROM review_comments WHERE review_id = $1", id),
            sql!("DELETE FROM reviews WHERE id = $1", id),
            crate::threads::delete_empty(pull),
        ]);
        if review.verdict.is_some() {
            tracker_core::reindex(self.db(), &mut batch, pull.issue.id);
            let event = audit::Event::for_repository("review.delete", repository);
            let event = event.detail("pull", pull.number());
            batch.push(
                event
                    .detail("reviewer", review.author_id.0)
                    .statement(self.db()),
            );
        }
        self.commit_change(batch, pull).await
    }

    /// Commits a batch together with the number of comments and [`ReviewsChanged`].
    pub(crate) async fn commit_change(&self, mut batch: Batch, pull: &Pull) -> Result<()> {
        let (repository, issue) = (pull.issue.repository_id, pull.issue.id);
        batch.push(crate::threads::recount(pull));
        Topic::Issue(issue).touch(self.db(), &mut batch);
        ReviewsChanged { repository, issue }.publish(self.db(), &mut batch)?;
        self.db().execute(batch).await?;
        Ok(())
    }
}
