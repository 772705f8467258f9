//! Writing reviews: adding comments, and submitting a verdict.

use domain::{AccountId, Repository, Slice, Viewer};
use git_id::ObjectId;
use git_services::Services as _;
use platform_db::{Batch, Guard, SqlBuilder, Statement, sql};
use review_pulls::Pull;
use tracker_core::limits::BODY_CHARS;
use tracker_core::{Change, Verdict, validate_text};

use crate::anchor::start_thread;
use crate::error::{Result, ReviewError};
use crate::limits::{COMMENT_BYTES_PER_REQUEST, COMMENTS_PER_REQUEST, REVISIONS};
use crate::span::changed_files;
use crate::{
    CommentId, NewComment, Permissions, Position, Review, ReviewId, ReviewInput, Reviews, Side,
    Span, Target, Thread,
};

/// A checked comment that is not stored yet.
struct Prepared {
    id: CommentId,
    thread_id: CommentId,
    /// The thread that it starts.
    thread: Option<Thread>,
    body: String,
}

impl Prepared {
    fn quoted_size(&self) -> usize {
        let size =
            |it: &Thread| it.hunk.len() + it.quoted.len() + it.path.len() + it.anchor_path.len();
        self.thread.as_ref().map_or(0, size)
    }
}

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

    async fn write(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
        pending: Option<Review>,
        input: ReviewInput,
    ) -> Result<(Review, Vec<CommentId>)> {
        let (author, tracker) = (
            self.participant(viewer, repository, pull).await?,
            &self.pulls.tracker,
        );
        let permissions = Permissions::of(viewer, repository, pull);
        let kept = pending.as_ref().map(|pending| pending.body.as_str());
        let body = check_body(input.body.as_deref().or(kept).unwrap_or_default())?;
        if let Some(verdict) = input.verdict {
            let has_comments =
                !input.comments.is_empty() || pending.iter().any(|it| it.comment_count > 0);
            check_verdict(
                verdict,
                permissions,
                pull,
                !has_comments && body.trim().is_empty(),
            )?;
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
            .map_or_else(|| ReviewId(self.db().new_id()), |pending| pending.id);
        let mut batch = Batch::new();
        if pending.is_none() {
            // The sequence -1 keeps the row apart from a pending review until the update below.
            batch.push(sql!(
                "INSERT INTO reviews (id, repository_id, issue_id, author_id, sequence, is_latest, is_official, \
                 is_dismissed, commit_id, carried_head, carried_base, submitted, updated, body) \
                 VALUES ($1, $2, $3, $4, -1, 0, 0, 0, '', '', '', 0, 0, '')",
                id, repository.key, pull.issue.id, author
            ));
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
            if verdict != Verdict::Commented {
                batch.push(sql!(
                    "UPDATE reviews SET is_latest = CASE WHEN id = $1 THEN 1 ELSE 0 END \
                     WHERE issue_id = $2 AND author_id = $3 AND (id = $1 OR is_latest = 1)",
                    id,
                    pull.issue.id,
                    author
                ));
            }
            let earlier = sql!(
                "SELECT body FROM review_comments WHERE review_id = $1 ORDER BY ordinal",
                id
            );
            let earlier: Vec<String> = self.db().fetch_all(earlier).await?;
            let texts = [&body]
                .into_iter()
                .chain(&earlier)
                .chain(comments.iter().map(|it| &it.body));
            let texts: Vec<&str> = texts.map(String::as_str).collect();
            let mentioned = tracker
                .link_text(&mut batch, viewer, repository, &pull.issue, &texts)
                .await?;
            batch.push(crate::threads::recount(pull));
            let change = Change::ReviewSubmitted {
                review: id.0,
                verdict,
            };
            tracker.record_with_mentions(&mut batch, &pull.issue, author, change, mentioned)?;
        }
        self.commit_within_limits(batch, pull, author).await?;
        let review = self.get(viewer, repository, pull, id).await?;
        Ok((review, comments.iter().map(|comment| comment.id).collect()))
    }

    /// Returns the span that ends at a commit or an earlier head of a pull request; by default its head.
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
        let (mut prepared, mut places) = (Vec::new(), Vec::new());
        for NewComment { target, body } in comments {
            let (id, body) = (CommentId(self.db().new_id()), check_comment(&body)?);
            let thread_id = match target {
                Target::Reply(parent) => {
                    let thread = self.load_threads(pull, own, Some(&[parent])).await?.pop();
                    let thread = thread.filter(|it| it.comments.iter().any(|it| it.id == parent));
                    thread.ok_or(ReviewError::NOT_FOUND)?.id
                }
                Target::Lines(side, position) => {
                    places.push((prepared.len(), side, position));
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
        if !places.is_empty() {
            let anchored = self.read_git(repository, move |services| {
                let files = changed_files(services, span)?;
                for (index, side, position) in places {
                    match start_thread(
                        services,
                        (span, &files),
                        prepared[index].id,
                        side,
                        position,
                    )? {
                        Ok(thread) => prepared[index].thread = Some(thread),
                        Err(refusal) => return Ok(Err(refusal)),
                    }
                }
                Ok(Ok(prepared))
            });
            prepared = anchored.await??;
        }
        let size: usize = prepared
            .iter()
            .map(|it| it.quoted_size() + it.body.len())
            .sum();
        (size <= COMMENT_BYTES_PER_REQUEST)
            .then_some(prepared)
            .ok_or_else(too_many)
    }

    async fn insert_comments(
        &self,
        batch: &mut Batch,
        pull: &Pull,
        review: ReviewId,
        comments: &[Prepared],
    ) -> Result<()> {
        if comments.is_empty() {
            return Ok(());
        }
        let (repository, now) = (pull.issue.repository_id, self.db().now());
        let last = sql!(
            "SELECT coalesce(max(ordinal), 0) FROM review_comments WHERE review_id = $1",
            review
        );
        let last: u64 = self.db().fetch_one(last).await?;
        let insert = |table: &str, rows: Vec<Statement>| {
            let values = rows.into_iter().map(|row| row.params);
            SqlBuilder::new(sql!(format!("INSERT INTO {table}")))
                .push_values(values)
                .build()
        };
        let threads = comments
            .iter()
            .filter_map(|comment| comment.thread.as_ref())
            .map(|it| {
                sql!(
                    "",
                    it.id,
                    repository,
                    pull.issue.id,
                    it.side,
                    it.path,
                    it.start_line,
                    it.end_line,
                    it.commit.to_string(),
                    it.anchor_commit.to_string(),
                    it.anchor_path,
                    it.anchor_line,
                    it.hunk,
                    it.quoted
                )
            });
        let threads: Vec<_> = threads.collect();
        if !threads.is_empty() {
            batch.push(insert(
                "review_threads (id, repository_id, issue_id, side, path, start_line, end_line, commit_id, \
                 anchor_commit, anchor_path, anchor_line, hunk, quoted)",
                threads,
            ));
        }
        for reply in comments.iter().filter(|comment| comment.thread.is_none()) {
            batch.push(
                sql!(
                    "SELECT id FROM review_threads WHERE id = $1",
                    reply.thread_id
                )
                .guarded(Guard::Rows(1)),
            );
        }
        let rows = comments.iter().zip(last + 1..).map(|(it, ordinal)| {
            sql!(
                "",
                it.id,
                repository,
                review,
                it.thread_id,
                ordinal,
                it.quoted_size(),
                it.body.len(),
                now,
                it.body
            )
        });
        batch.push(insert(
            "review_comments (id, repository_id, review_id, thread_id, ordinal, quoted_size, body_size, created, body)",
            rows.collect(),
        ));
        Ok(())
    }
}
