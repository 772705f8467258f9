//! The rows of reviews, threads and inline comments.

use std::collections::HashMap;

use domain::Failure;
use git_id::ObjectId;
use git_services::Services as _;
use integrations_sources::model::{self, Place, Pull, Review};
use platform_db::{Statement, sql};
use review_pulls::Analysis;
use review_reviews::limits::{COMMENT_BYTES, COMMENTS};
use review_reviews::{Position, Side, Span};
use tracker_core::{Change, IssueId, Verdict};

use super::compare::find_commit;
use super::hunk;
use super::tables::Table;
use super::text::cut_chars;
use super::{Result, Run};
use crate::checkpoint::Kind;
use crate::limits::PATH_CHARS;

/// The reviews of one pull request that are being added.
struct Conversation {
    number: u64,
    /// The diffs that end at the commits which reviews and comments name, if those are here.
    spans: HashMap<String, Span>,
    /// The ids of the threads, by the source's keys.
    threads: HashMap<String, i64>,
    comments: u64,
    bytes: u64,
}

fn verdict(review: &Review) -> Verdict {
    match review.verdict {
        model::Verdict::Commented => Verdict::Commented,
        model::Verdict::Approved => Verdict::Approved,
        model::Verdict::ChangesRequested => Verdict::ChangesRequested,
    }
}

/// Returns the commits that a pull request's reviews and inline comments were written on.
pub(super) fn reviewed_commits(pull: &Pull) -> Vec<String> {
    let inline = pull.reviews.iter().flat_map(|review| &review.comments);
    let commits = pull.reviews.iter().map(|review| review.commit.clone());
    let mut commits = Vec::from_iter(commits.chain(inline.map(|it| it.place.commit.clone())));
    commits.sort_unstable();
    commits.dedup();
    commits
}

/// Returns the statements that mark each author's last verdict and count the inline comments, among the
/// reviews of both sides.
fn recount(issue: i64) -> [Statement; 2] {
    let latest = "UPDATE reviews SET is_latest = CASE WHEN verdict <> 'commented' AND NOT EXISTS (\
         SELECT 1 FROM reviews o WHERE o.issue_id = $1 AND o.author_id = reviews.author_id \
         AND o.sequence > 0 AND o.verdict <> 'commented' AND (o.submitted > reviews.submitted \
         OR (o.submitted = reviews.submitted AND o.sequence > reviews.sequence))) THEN 1 ELSE 0 END \
         WHERE issue_id = $1 AND sequence > 0";
    let comments = "SELECT count(*) FROM reviews r JOIN review_comments c ON c.review_id = r.id \
                    WHERE r.issue_id = $1 AND r.sequence > 0";
    [
        sql!(latest, issue),
        review_pulls::Pull::count_review_comments(IssueId(issue), sql!(comments, issue)),
    ]
}

/// Returns the first and the last line of a thread.
fn lines(place: &Place) -> (u32, u32) {
    let end = place.end_line.clamp(1, u64::from(u32::MAX / 2));
    match (1..end).contains(&place.start_line) {
        true => (place.start_line as u32, end as u32),
        false => (end as u32, end as u32),
    }
}

impl Run<'_> {
    pub(super) async fn add_reviews(
        &mut self,
        number: u64,
        pull: &Pull,
        analysis: &Analysis,
    ) -> Result {
        self.progress.tally(Kind::Reviews).listed += pull.reviews.len() as u64;
        self.progress.tally(Kind::ReviewComments);
        if pull.reviews.is_empty() {
            return Ok(());
        }
        let mut conversation = Conversation {
            number,
            spans: self.spans(pull, analysis).await?,
            threads: HashMap::new(),
            comments: 0,
            bytes: 0,
        };
        let (issue, repository) = (self.issue_id(number), self.repository.key);
        let mut sequence = 0;
        if self.is_update() {
            let last = sql!(
                "SELECT coalesce(max(sequence), 0) FROM reviews WHERE issue_id = $1",
                issue
            );
            sequence = self.module.db.fetch_one::<usize>(last).await?;
            self.rows.statements.extend(recount(issue));
        }
        for (index, review) in pull.reviews.iter().enumerate() {
            let id = self.id(format_args!("review {} {}", self.key(number), review.id));
            let (author, verdict) = (self.authors.get(review.author.as_ref()), verdict(review));
            let is_verdict = |it: &Review| {
                it.verdict != model::Verdict::Commented
                    && self.authors.get(it.author.as_ref()) == author
            };
            let is_latest = is_verdict(review) && !pull.reviews[index + 1..].iter().any(is_verdict);
            let span = self.span(&conversation, &review.commit);
            let (head, base, time) = (
                span.head.to_string(),
                span.base.to_string(),
                review.submitted,
            );
            let body = self.body(&review.body, number);
            let subject = self.subject(number);
            self.rows.add(
                Table::Reviews,
                id,
                subject.part(&format!("review {}", review.id), &[]),
                &[
                    &repository,
                    &issue,
                    &author,
                    &(sequence + index + 1),
                    &verdict,
                    &is_latest,
                    &false,
                    &review.is_dismissed,
                    &head,
                    &head,
                    &base,
                    &time,
                    &time,
                    &body,
                ],
            );
            let entry = self.id(format_args!("review entry {id}"));
            let change = Change::ReviewSubmitted {
                review: id,
                verdict,
            };
            self.add_entry(entry, subject.part("review", &[id]), author, time, &change)?;
            Box::pin(self.add_inline_comments(&mut conversation, id, review)).await?;
        }
        Ok(())
    }

    /// Finds the diffs that a pull request's reviews were written on.
    async fn spans(&self, pull: &Pull, analysis: &Analysis) -> Result<HashMap<String, Span>> {
        let commits = reviewed_commits(pull);
        let (base, head) = (analysis.merge_base, analysis.head);
        let view = self.view().await?;
        let spans = view.run(move |services| {
            let mut spans = HashMap::from([(String::new(), Span { base, head })]);
            for commit in commits {
                if let Some(head) = find_commit(services.objects, &commit) {
                    let base = services
                        .merge_bases(&base, &head)?
                        .first()
                        .copied()
                        .unwrap_or(base);
                    spans.insert(commit, Span { base, head });
                }
            }
            Ok(spans)
        });
        Ok(Box::pin(spans).await?)
    }

    /// Returns the diff that ends at a commit. For one that is gone, it names no commit that is here, so
    /// a review counts as stale and a thread as outdated.
    fn span(&self, conversation: &Conversation, commit: &str) -> Span {
        let base = ObjectId::null(self.repository.hash);
        let head = commit
            .parse()
            .ok()
            .filter(|id: &ObjectId| id.kind() == base.kind());
        let head = head.unwrap_or(base);
        conversation
            .spans
            .get(commit)
            .copied()
            .unwrap_or(Span { base, head })
    }

    async fn add_inline_comments(
        &mut self,
        conversation: &mut Conversation,
        review_id: i64,
        review: &Review,
    ) -> Result {
        let number = conversation.number;
        for (inline, ordinal) in review.comments.iter().zip(1_u64..) {
            self.progress.tally(Kind::ReviewComments).listed += 1;
            if conversation.comments >= COMMENTS || conversation.bytes >= COMMENT_BYTES {
                let reason = "Inline comments beyond the limit of a pull request were left out.";
                self.omit_counted(number, reason);
                continue;
            }
            let comment = &inline.comment;
            let id = self.id(format_args!(
                "inline comment {} {}",
                self.key(number),
                comment.id
            ));
            let thread = *conversation
                .threads
                .entry(inline.thread.clone())
                .or_insert(id);
            let quoted_size = match thread == id {
                true => {
                    self.add_thread(conversation, [id, review_id], &inline.place)
                        .await?
                }
                false => 0,
            };
            let reason = "Reactions to inline comments were left out, because this forge has none.";
            self.omit_in(number, reason, comment.reactions.count.unwrap_or(0));
            let body = self.body(&comment.body, number).replace("\r\n", "\n");
            conversation.comments += 1;
            conversation.bytes += (quoted_size + body.len()) as u64;
            let noun = format!("inline comment {}", comment.id);
            self.rows.add(
                Table::InlineComments,
                id,
                self.subject(number).part(&noun, &[review_id, thread]),
                &[
                    &self.repository.key,
                    &review_id,
                    &thread,
                    &ordinal,
                    &quoted_size,
                    &body.len(),
                    &comment.created,
                    &body,
                ],
            );
        }
        Ok(())
    }

    /// Adds a thread, and returns the bytes that it quotes.
    async fn add_thread(
        &mut self,
        conversation: &Conversation,
        [id, review]: [i64; 2],
        place: &Place,
    ) -> Result<usize> {
        let number = conversation.number;
        let is_here = !place.is_outdated && conversation.spans.contains_key(&place.commit);
        let commit = (!place.is_outdated).then_some(place.commit.as_str());
        let span = self.span(conversation, commit.unwrap_or("unknown"));
        let (start_line, end_line) = lines(place);
        let reason = "Comments on a whole file were put on its first line.";
        self.omit_in(number, reason, (place.end_line == 0).into());
        let path = cut_chars(&place.path, PATH_CHARS).to_owned();
        let side = if place.is_old { Side::Old } else { Side::New };
        let mut anchor = ObjectId::null(self.repository.hash);
        let mut hunk = hunk::shorten(&place.hunk);
        let mut quoted = String::new();
        if is_here {
            let position = Position {
                path: path.clone(),
                start_line,
                end_line,
            };
            match self
                .module
                .reviews
                .preview(&self.repository, span, side, position)
                .await
            {
                Ok(thread) => {
                    (hunk, quoted) = (thread.hunk, thread.quoted);
                    anchor = if place.is_old { span.base } else { span.head };
                }
                // The diff has no such lines, so the thread is outdated.
                Err(error) if error.failure() == Failure::Invalid => {}
                Err(error) => return Err(error.into()),
            }
        }
        let reason = "Inline comments have no code excerpt, because the source has neither that nor their lines.";
        self.omit_in(
            number,
            reason,
            (hunk.is_empty() && place.end_line > 0).into(),
        );
        let resolver = place
            .is_resolved
            .then(|| self.authors.get(place.resolver.as_ref()));
        let (issue, head) = (self.issue_id(number), span.head.to_string());
        self.rows.add(
            Table::Threads,
            id,
            self.subject(number)
                .part(&format!("thread on {path}"), &[review]),
            &[
                &self.repository.key,
                &issue,
                &resolver,
                &side,
                &path,
                &start_line,
                &end_line,
                &head,
                &anchor.to_string(),
                &path,
                &start_line,
                &hunk,
                &quoted,
            ],
        );
        Ok(hunk.len() + quoted.len() + 2 * path.len())
    }
}
