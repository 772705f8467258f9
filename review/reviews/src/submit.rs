//! Writing reviews: adding comments, and submitting a verdict.

use domain::{AccountId, Repository, Slice, Viewer};
use git_id::ObjectId;
use git_services::Services as _;
use platform_db::{Batch, Guard, sql};
use review_pulls::Pull;
use tracker_core::limits::BODY_CHARS;
use tracker_core::{Change, Verdict, validate_text};

use crate::anchor::{start_file_thread, start_thread};
use crate::error::{Result, ReviewError};
use crate::limits::{COMMENT_BYTES_PER_REQUEST, COMMENTS_PER_REQUEST, REVISIONS};
use crate::span::changed_files;
use crate::store::{Prepared, insert_review};
use crate::{
    CommentId, NewComment, Permissions, Position, Review, ReviewId, ReviewInput, Reviews, Side,
    Span, Target, Thread,
};

pub(crate) fn check_comment(body: &str) -> Result<String> {
    if body.trim().is_empty() {
        return Err(ReviewError::invalid(
            "body",
            "`body`: a comment needs a text",
        ));
    }
    check_body(body)
}

fn check_body(body: &str) -> Result<String> {
    validate_text("body", body, BODY_CHARS)?;
    Ok(body.replace("\r\n", "\n"))
}

fn check_verdict(
    verdict: Verdict,
    permissions: Permissions,
    pull: &Pull,
    is_empty: bool,
) -> Result<()> {
    let (field, rule) = match verdict {
        Verdict::Approved | Verdict::ChangesRequested if permissions.is_author => (
            "event",
            "you cannot approve or request changes on your own pull request",
        ),
        Verdict::Approved | Verdict::ChangesRequested if !pull.is_open() => {
            ("event", "a closed pull request can only be commented on")
        }
        Verdict::Commented | Verdict::ChangesRequested if is_empty => (
            "body",
            "`body`: this review needs a text or an inline comment",
        ),
        _ => return Ok(()),
    };
    Err(ReviewError::invalid(field, rule))
}

impl Reviews {
    /// Returns the viewer's account if the viewer may comment on a pull request.
    #[boxed::future]
    pub async fn participant(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
    ) -> Result<AccountId> {
        Ok(self
            .pulls
            .tracker
            .authorize_comment(viewer, repository, &pull.issue)
            .await?)
    }

    /// Adds to the viewer's pending review, and submits it if the input has a verdict. Returns the
    /// review and the ids of the new comments.
    #[boxed::future]
    pub async fn save(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
        input: ReviewInput,
    ) -> Result<(Review, Vec<CommentId>)> {
        let [pending, _] = self.own(viewer, pull).await?;
        Box::pin(self.write(viewer, repository, pull, pending, input)).await
    }

    /// Like [`Self::save`], but publishes the comments at once and leaves a pending review as it is.
    #[boxed::future]
    pub async fn publish(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
        mut input: ReviewInput,
    ) -> Result<(Review, Vec<CommentId>)> {
        input.verdict = Some(Verdict::Commented);
        Box::pin(self.write(viewer, repository, pull, None, input)).await
    }

    /// Submits the viewer's pending review, by default for the changes on which it was started.
    #[boxed::future]
    pub async fn submit(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
        id: ReviewId,
        mut input: ReviewInput,
    ) -> Result<Review> {
        let review = self.get(viewer, repository, pull, id).await?;
        if viewer.account() != Some(review.author_id) {
            return Err(ReviewError::FORBIDDEN);
        }
        if review.verdict.is_some() {
            return Err(ReviewError::invalid(
                "id",
                "this review is already submitted",
            ));
        }
        if input.verdict.is_none() {
            let rule = "`event` must be APPROVED, REQUEST_CHANGES or COMMENT";
            return Err(ReviewError::invalid("event", rule));
        }
        if input.commit.is_none() {
            (input.commit, input.base) = (Some(review.commit), Some(review.span().base));
        }
        Ok(
            Box::pin(self.write(viewer, repository, pull, Some(review), input))
                .await?
                .0,
        )
    }

    /// Replaces the text of the viewer's own review.
    #[boxed::future]
    pub async fn edit_body(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
        id: ReviewId,
        body: &str,
    ) -> Result<Review> {
        let actor = self.participant(viewer, repository, pull).await?;
        let review = self.get(viewer, repository, pull, id).await?;
        if actor != review.author_id {
            return Err(ReviewError::FORBIDDEN);
        }
        let body = check_comment(body)?;
        let update = "UPDATE reviews SET body = $2, updated = $3 WHERE id = $1";
        let mut batch = Batch::from(sql!(update, id, body, self.db().now()));
        if review.verdict.is_some() && review.body != body {
            let change = Change::ReviewEdited {
                review: id.0,
                old: review.body,
            };
            self.publish_edit(&mut batch, viewer, pull, change)?;
            let tracker = &self.pulls.tracker;
            tracker
                .link_text(&mut batch, viewer, repository, &pull.issue, &[&body])
                .await?;
        }
        self.db().execute(batch).await?;
        self.get(viewer, repository, pull, id).await
    }

    async fn write(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
        pending: Option<Review>,
        input: ReviewInput,
    ) -> Result<(Review, Vec<CommentId>)> {
        let author = self.participant(viewer, repository, pull).await?;
        let permissions = Permissions::of(viewer, repository, pull);
        let kept = pending.as_ref().map(|pending| pending.body.as_str());
        let body = check_body(input.body.as_deref().or(kept).unwrap_or_default())?;
        if let Some(verdict) = input.verdict {
            let stored = pending.as_ref().map_or(0, |it| it.comment_count);
            let is_empty = stored == 0 && input.comments.is_empty() && body.trim().is_empty();
            check_verdict(verdict, permissions, pull, is_empty)?;
        }
        let span = self.span_at(repository, pull, input.commit).await?;
        if input.base.is_some_and(|base| base != span.base) {
            return Err(ReviewError::Conflict(
                "the base of the pull request changed; look at its changes again",
            ));
        }
        let own = pending.as_ref().map(|_| author);
        let comments = self
            .prepare(repository, pull, span, own, input.comments)
            .await?;
        let id = pending
            .as_ref()
            .map_or_else(|| ReviewId(self.db().new_rising_id()), |pending| pending.id);
        let mut batch = Batch::new();
        if pending.is_none() {
            batch.push(insert_review(pull, id, author));
        }
        let update = sql!(
            "UPDATE reviews SET verdict = $2, body = $3, is_official = $4, commit_id = $5, carried_head = $5, \
             carried_base = $6, submitted = $7, updated = $7, sequence = CASE WHEN $9 = 0 THEN 0 ELSE \
             (SELECT coalesce(max(sequence), 0) + 1 FROM reviews WHERE issue_id = $8 AND sequence > 0) END \
             WHERE id = $1 AND sequence <= 0",
            id,
            input.verdict,
            body,
            permissions.is_writer,
            span.head.to_string(),
            span.base.to_string(),
            self.db().now(),
            pull.issue.id,
            input.verdict.is_some()
        );
        batch.push(update.guarded(Guard::Rows(1)));
        self.insert_comments(&mut batch, pull, id, &comments)
            .await?;
        if let Some(verdict) = input.verdict {
            let mut texts = self.comment_texts(id).await?;
            texts.extend(comments.iter().map(|comment| comment.body.clone()));
            let texts: Vec<&str> = [&body]
                .into_iter()
                .chain(&texts)
                .map(String::as_str)
                .collect();
            let linked =
                self.pulls
                    .tracker
                    .link_text(&mut batch, viewer, repository, &pull.issue, &texts);
            let mentioned = linked.await?;
            self.record_submission(&mut batch, pull, (id, author, verdict), mentioned)?;
        }
        self.commit_within_limits(batch, pull, author).await?;
        let review = self.get(viewer, repository, pull, id).await?;
        Ok((review, comments.iter().map(|comment| comment.id).collect()))
    }

    /// Returns the span that ends at a commit or an earlier head of a pull request; by default its head.
    #[boxed::future]
    pub async fn span_at(
        &self,
        repository: &Repository,
        pull: &Pull,
        head: Option<ObjectId>,
    ) -> Result<Span> {
        let Some(head) = head.filter(|head| *head != pull.head()) else {
            return Ok(Span::of(pull));
        };
        let slice = Slice {
            limit: REVISIONS,
            offset: 0,
        };
        let revisions = self.pulls.revisions(pull, slice).await?.items;
        let recorded = revisions
            .iter()
            .find(|revision| revision.head == head)
            .map(|it| it.merge_base);
        let analysis = pull.analysis.clone();
        let base = self.read_git(repository, move |services| {
            if recorded.is_some() || !analysis.commit_ids(services)?.contains(&head) {
                return Ok(recorded.filter(|base| {
                    services.objects.contains(base) && services.objects.contains(&head)
                }));
            }
            Ok(services
                .merge_bases(&analysis.merge_base, &head)?
                .first()
                .copied())
        });
        let unknown = || {
            ReviewError::invalid(
                "commit_id",
                format!("`commit_id`: {head} is not a commit of this pull request"),
            )
        };
        Ok(Span {
            base: base.await?.ok_or_else(unknown)?,
            head,
        })
    }

    /// Returns the thread that a comment on these lines would start, without storing it.
    #[boxed::future]
    pub async fn preview(
        &self,
        repository: &Repository,
        span: Span,
        side: Side,
        position: Position,
    ) -> Result<Thread> {
        let thread = self.read_git(repository, move |services| {
            start_thread(
                services,
                (span, &changed_files(services, span)?),
                CommentId(0),
                side,
                position,
            )
        });
        thread.await?
    }

    /// Checks new comments. They may reply to the pending comments of `own`.
    async fn prepare(
        &self,
        repository: &Repository,
        pull: &Pull,
        span: Span,
        own: Option<AccountId>,
        comments: Vec<NewComment>,
    ) -> Result<Vec<Prepared>> {
        let too_many = || {
            let size = COMMENT_BYTES_PER_REQUEST >> 10;
            let rule = format!(
                "`comments`: one request adds at most {COMMENTS_PER_REQUEST} comments, with {size} KiB of text and \
                 quoted code; add them to a pending review in several requests"
            );
            ReviewError::invalid("comments", rule)
        };
        if comments.len() > COMMENTS_PER_REQUEST {
            return Err(too_many());
        }
        let (mut prepared, mut places, mut paths) = (Vec::new(), Vec::new(), Vec::new());
        for NewComment { target, body } in comments {
            let (id, body) = (CommentId(self.db().new_rising_id()), check_comment(&body)?);
            let thread_id = match target {
                Target::Reply(parent) => {
                    let thread = self.load_threads(pull, own, Some(&[parent])).await?.pop();
                    let thread = thread.filter(|it| it.comments.iter().any(|it| it.id == parent));
                    thread.ok_or(ReviewError::NOT_FOUND)?.id
                }
                Target::File(path) => {
                    paths.push((prepared.len(), id, path));
                    id
                }
                Target::Lines(side, position) => {
                    places.push((prepared.len(), id, side, position));
                    id
                }
            };
            prepared.push(Prepared {
                id,
                thread_id,
                thread: None,
                body,
            });
        }
        if !places.is_empty() || !paths.is_empty() {
            let started = self.read_git(repository, move |services| {
                let (files, mut threads) = (changed_files(services, span)?, Vec::new());
                for (index, id, side, position) in places {
                    let thread = start_thread(services, (span, &files), id, side, position)?;
                    threads.push((index, thread));
                }
                for (index, id, path) in paths {
                    threads.push((index, start_file_thread((span, &files), id, path)));
                }
                Ok(threads)
            });
            for (index, thread) in started.await? {
                prepared[index].thread = Some(thread?);
            }
        }
        let size: usize = prepared
            .iter()
            .map(|it| it.quoted_size() + it.body.len())
            .sum();
        (size <= COMMENT_BYTES_PER_REQUEST)
            .then_some(prepared)
            .ok_or_else(too_many)
    }
}
