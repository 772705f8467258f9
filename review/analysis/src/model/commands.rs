//! Comments that are addressed to the model: `/review`, `/ask`, and replies to the bot in a thread.

use std::time::Duration;

use domain::{AccountId, DbError, Failure, Repository, RepositoryKey};
use platform_db::{Batch, sql};
use platform_jobs::{Job, JobError, Progress};
use review_findings::{Extent, Target};
use review_model::Question;
use review_pulls::Pull;
use review_reviews::{CommentId, NewComment, ReviewInput, Thread};
use serde::{Deserialize, Serialize};
use tracker_core::{Change, Comment, EntryId, IssueChanged, Post};

use super::background::Input;
use super::summary::answer_text;
use crate::analyze::{RunModel, read_settings};
use crate::limits::{
    AUTHOR_COMMANDS_PER_DAY, COMMANDS_PER_REVIEW, HISTORY_COMMENTS, TEXT_CHARS,
    WRITER_COMMANDS_PER_DAY,
};
use crate::markdown::escape;
use crate::settings::{Commands, Settings};
use crate::{Analyzer, BOT_ACCOUNT, ReviewRequest};

/// The job that responds to one comment.
#[derive(Serialize, Deserialize)]
pub(crate) struct Respond {
    repository: RepositoryKey,
    number: u64,
    comment: i64,
    is_inline: bool,
}

impl Job for Respond {
    const NAME: &'static str = "review.respond";
    const TIMEOUT: Duration = Duration::from_secs(20 * 60);

    fn dedup_key(&self) -> Option<String> {
        Some(self.comment.to_string())
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Command {
    Review,
    Ask,
}

fn command(body: &str) -> Option<Command> {
    match body
        .split_whitespace()
        .next()?
        .to_lowercase()
        .trim_end_matches([',', ':'])
    {
        "/review" => Some(Command::Review),
        "/ask" | "@review[bot]" => Some(Command::Ask),
        _ => None,
    }
}

enum Place {
    Conversation(Box<Comment>),
    Thread(Box<Thread>, CommentId),
}

/// A comment that has no response yet.
struct Message {
    place: Place,
    author: AccountId,
    body: String,
    /// The comments before it, newest first.
    history: Vec<(AccountId, String)>,
    /// The invisible start of its response.
    marker: String,
}

impl Analyzer {
    /// Starts a job for each new comment that may be for the model, and reconsiders a skipped pull request.
    pub(crate) async fn conversation_changed(&self, event: &IssueChanged) -> Result<(), JobError> {
        if self.model.get().is_none() || !event.is_pull || event.actor == BOT_ACCOUNT {
            return Ok(());
        }
        let (db, pulls, mut batch) = (&self.db, &self.reviews.pulls, Batch::new());
        let (comments, is_inline): (Vec<i64>, _) = match event.change {
            Change::Commented => match pulls.tracker.comment_by_id(event.entry).await? {
                Some(comment) if command(&comment.body).is_some() => (vec![comment.id.0], false),
                _ => return Ok(()),
            },
            Change::ReviewSubmitted { review, .. } => {
                let query = "SELECT c.id FROM review_comments c WHERE c.review_id = $1 AND (trim(c.body) LIKE '/%' \
                    OR trim(c.body) LIKE '@review%' OR EXISTS (SELECT 1 FROM review_comments o JOIN reviews r \
                    ON r.id = o.review_id WHERE o.thread_id = c.thread_id AND r.author_id = $2)) ORDER BY c.ordinal LIMIT $3";
                (
                    db.fetch_all(sql!(query, review, BOT_ACCOUNT, COMMANDS_PER_REVIEW))
                        .await?,
                    true,
                )
            }
            Change::LabelsChanged { .. } | Change::TitleChanged { .. } => (Vec::new(), false),
            _ => return Ok(()),
        };
        let Some(pull) = pulls.by_id(event.issue).await?.filter(Pull::is_open) else {
            return Ok(());
        };
        let (repository, number) = (event.repository, pull.number());
        if comments.is_empty() && !is_inline {
            RunModel(repository, number).enqueue(db, &mut batch)?;
        }
        for comment in comments {
            Respond {
                repository,
                number,
                comment,
                is_inline,
            }
            .enqueue(db, &mut batch)?;
        }
        if !batch.is_empty() {
            db.execute(batch).await?;
        }
        Ok(())
    }

    /// Loads a job's comment, unless it is gone, answered or not for the model.
    async fn message(
        &self,
        repository: &Repository,
        pull: &Pull,
        job: &Respond,
    ) -> Result<Option<Message>, JobError> {
        let marker = format!("<!-- response to {} -->", job.comment);
        if job.is_inline {
            return self
                .inline_message(repository, pull, CommentId(job.comment), marker)
                .await;
        }
        let comment = self
            .reviews
            .pulls
            .tracker
            .comment_by_id(EntryId(job.comment))
            .await?;
        let Some(comment) = comment.filter(|it| command(&it.body).is_some()) else {
            return Ok(None);
        };
        let query = "SELECT author_id, body FROM issue_posts WHERE issue_id = $1 AND is_comment = 1 \
                     AND sequence < (SELECT sequence FROM issue_posts WHERE id = $2) ORDER BY sequence DESC LIMIT $3";
        let history = self
            .db
            .fetch_all(sql!(
                query,
                pull.issue.id,
                comment.id,
                HISTORY_COMMENTS as u32
            ))
            .await?;
        let is_due = self.marked_comment(pull, &marker).await?.is_none();
        let (author, body, place) = (
            comment.author_id,
            comment.body.clone(),
            Place::Conversation(Box::new(comment)),
        );
        Ok(is_due.then_some(Message {
            place,
            author,
            body,
            history,
            marker,
        }))
    }

    async fn inline_message(
        &self,
        repository: &Repository,
        pull: &Pull,
        id: CommentId,
        marker: String,
    ) -> Result<Option<Message>, JobError> {
        let bot = self.bot(repository);
        let (thread, comment) = match self.reviews.comment(&bot, repository, pull, id).await {
            Err(error) if error.failure() == Failure::NotFound => return Ok(None),
            found => found?,
        };
        let earlier = thread
            .comments
            .iter()
            .rev()
            .skip_while(|it| it.id != id)
            .skip(1);
        let history = Vec::from_iter(
            earlier
                .take(HISTORY_COMMENTS)
                .map(|it| (it.author_id, it.body.clone())),
        );
        let previous = history.iter().find(|it| it.0 != comment.author_id);
        let is_due = (command(&comment.body).is_some()
            || previous.is_some_and(|it| it.0 == BOT_ACCOUNT))
            && !thread
                .comments
                .iter()
                .any(|it| it.author_id == BOT_ACCOUNT && it.body.starts_with(&marker));
        let (place, author, body) = (
            Place::Thread(Box::new(thread), id),
            comment.author_id,
            comment.body,
        );
        Ok(is_due.then_some(Message {
            place,
            author,
            body,
            history,
            marker,
        }))
    }

    pub(crate) async fn respond(self, job: Respond) -> Result<Progress, JobError> {
        let loaded = Box::pin(self.target(job.repository, job.number)).await?;
        if let Some((target, pull)) = loaded.filter(|it| it.0.repository.archived.is_none())
            && let Some(message) = Box::pin(self.message(&target.repository, &pull, &job)).await?
            && let Some(text) = Box::pin(self.execute(&target, &pull, &message)).await?
        {
            let (repository, body) = (&target.repository, format!("{}\n{text}", message.marker));
            let (bot, reviews) = (self.bot(repository), &self.reviews);
            self.create_bot().await?;
            let refusal = match message.place {
                Place::Conversation(_) => {
                    let posted = reviews
                        .pulls
                        .tracker
                        .add_comment(&bot, repository, &pull.issue, &body, &[])
                        .await;
                    posted.err().map(|it| (it.failure(), it.to_string()))
                }
                Place::Thread(_, id) => {
                    let comments = vec![NewComment {
                        target: review_reviews::Target::Reply(id),
                        body,
                    }];
                    let input = ReviewInput {
                        comments,
                        ..ReviewInput::default()
                    };
                    let posted = reviews.publish(&bot, repository, &pull, input).await;
                    posted.err().map(|it| (it.failure(), it.to_string()))
                }
            };
            match refusal {
                // Another attempt would only spend more tokens.
                Some((Failure::Invalid | Failure::Forbidden | Failure::NotFound, error)) => {
                    tracing::warn!(repo.key = %repository.key, %error, "an answer of the model was refused");
                }
                Some((_, error)) => return Err(error.into()),
                None if text.starts_with(super::carry::WITHDRAWN) => {
                    self.enqueue(RunModel(repository.key, job.number)).await?
                }
                None => {}
            }
        }
        Ok(Progress::Done)
    }

    /// Does what a comment asks, if its author may ask it. Returns the Markdown of the response, if it needs one.
    async fn execute(
        &self,
        target: &Target,
        pull: &Pull,
        message: &Message,
    ) -> Result<Option<String>, JobError> {
        let (settings, error) = read_settings(&target.view, pull).await?;
        let actor = self.act_as(message.author, target.repository.key).await?;
        let is_on = settings.enabled && settings.commands != Commands::Nobody;
        let Some((viewer, repository)) = actor.filter(|it| is_on && it.0.user().is_some()) else {
            return Ok(None);
        };
        let (permissions, command) = (
            pull.issue.permissions(&viewer, &repository),
            command(&message.body),
        );
        let admits_author = settings.commands == Commands::WritersAndAuthor && error.is_none();
        let is_allowed = permissions.manage || permissions.edit && admits_author;
        if !is_allowed && command.is_none() {
            return Ok(None);
        }
        let limit = if permissions.manage {
            WRITER_COMMANDS_PER_DAY
        } else {
            AUTHOR_COMMANDS_PER_DAY
        };
        let count = self.count_command(message.author).await?;
        if count > limit {
            let text = format!(
                "You have reached your limit of {limit} requests to the model for today (UTC)."
            );
            return Ok((count == limit + 1).then_some(text));
        } else if !is_allowed {
            let author = if admits_author {
                " and the author of this pull request"
            } else {
                ""
            };
            return Ok(Some(format!(
                "Only people with write access{author} can send requests to the model."
            )));
        }
        if let Place::Conversation(comment) = &message.place {
            let (bot, post) = (self.bot(&repository), Post::comment(&pull.issue, comment));
            self.create_bot().await?;
            self.reviews
                .pulls
                .tracker
                .react(&bot, &target.repository, post, "eyes", true)
                .await?;
        }
        match command {
            Some(Command::Review) => {
                self.request(&viewer, &repository, pull, ReviewRequest::default())
                    .await?;
                Ok(None)
            }
            Some(Command::Ask) if message.body.split_whitespace().count() == 1 => Ok(Some(
                "Write the question after the command, as in `/ask Who calls this?`.".to_owned(),
            )),
            _ => {
                let input = self
                    .read_input(target, pull, &settings, error.is_none())
                    .await?;
                let place = self.shared_failures(&repository, pull).await?;
                Ok(Box::pin(self.answer(input, &settings, message, place)).await?)
            }
        }
    }

    async fn answer(
        &self,
        input: Input,
        settings: &Settings,
        message: &Message,
        place: String,
    ) -> Result<Option<String>, DbError> {
        let (mut request, mut question) = (
            input.request,
            Question {
                place,
                ..Question::default()
            },
        );
        if let Place::Thread(thread, _) = &message.place {
            if settings.ignore.1.is_match(&thread.path) {
                return Ok(Some(
                    "`code-review.yml` excludes this file from the review.".to_owned(),
                ));
            }
            let (path, line, side) = (&thread.path, thread.end_line, thread.side.as_str());
            question.place = format!(
                "A thread on {path:?}, started on line {line} of the {side} version. It may have changed since."
            );
            let first = thread
                .comments
                .iter()
                .take(1)
                .filter(|it| it.author_id == BOT_ACCOUNT);
            let findings = self
                .stored(
                    first
                        .flat_map(|it| crate::markdown::marked(&it.body))
                        .collect(),
                )
                .await?;
            if findings.iter().any(|it| it.sources == [super::SOURCE]) {
                question.subject = review_model::Subject::Finding;
            }
            request.files.retain(|it| it.path() == path);
        }
        let authors = Vec::from_iter(
            message
                .history
                .iter()
                .map(|it| it.0)
                .chain([message.author]),
        );
        let accounts = self.reviews.pulls.tracker.accounts(authors).await?;
        let signed = |author, body: &str| format!("{}:\n{body}", accounts.get(author).name);
        question.history = message
            .history
            .iter()
            .rev()
            .map(|it| signed(it.0, &it.1))
            .collect();
        question.text = signed(message.author, &message.body);
        let answer = match (&*self.model.get(), input.report.extent) {
            (Some(model), Extent::All) => model.answer(request, question).await,
            _ => Err(input.report.warnings.join(" ")),
        };
        Ok(match answer {
            Ok(answer) if answer.withdraws => Some(format!(
                "{}\n{}",
                super::carry::WITHDRAWN,
                answer_text(&answer)
            )),
            Ok(answer) if !answer.text.is_empty() => Some(answer_text(&answer)),
            Ok(_) => command(&message.body).map(|_| "The model gave no answer.".to_owned()),
            Err(cause) => Some(format!(
                "The model could not answer. {}",
                escape(&cause, TEXT_CHARS)
            )),
        })
    }
}
