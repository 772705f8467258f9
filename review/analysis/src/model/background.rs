//! The request for a pull request, with what the forge knows about it: issues, comments and dismissals.

use std::sync::Arc;

use domain::tokens::ACTIONS_ACCOUNT;
use domain::{AccountId, DbError, Failure, Repository, RepositoryKey, Unit, Viewer};
use platform_db::{ReadPoint, SqlBuilder, sql};
use platform_jobs::JobError;
use review_findings::{Report, StoredFinding, Target};
use review_model::{Comment, Request};
use review_pulls::Pull;
use scan_core::ChangedFile;
use scan_secrets::CustomRules;

use super::input;
use super::tools::{Lookup, ViewTools};
use crate::analyze::{base_tip, failure};
use crate::limits::{
    DISMISSALS, EARLIER_COMMENTS, ISSUE_REFERENCES, LINKED_ISSUES, READ_TIMEOUT, TEXT_CHARS,
};
use crate::settings::Settings;
use crate::{Analyzer, BOT_ACCOUNT, files};

/// The model's view of a pull request.
pub(super) struct Input {
    pub(super) request: Request,
    /// The files that were left out, or the failure to read any.
    pub(super) report: Report,
    /// Sentences about what the model does not get.
    pub(super) notes: Vec<String>,
}

impl Analyzer {
    /// Returns an account with its present rights. A bot or a disabled account is anonymous.
    pub(super) async fn act_as(
        &self,
        account: AccountId,
        key: RepositoryKey,
    ) -> Result<Option<(Viewer, Repository)>, DbError> {
        let forge = &self.state().forge;
        let user = forge
            .accounts
            .by_id(account, ReadPoint::Linearizable)
            .await?;
        let viewer = user.map_or(Viewer::Anonymous, Viewer::with_password);
        let repository = forge.repositories.by_key_as(&viewer, key).await?;
        Ok(repository.map(|it| (viewer, it)))
    }

    /// Reads a pull request for the model. `is_valid` is false if the settings stand in for a bad file.
    #[boxed::future]
    pub(super) async fn read_input(
        &self,
        target: &Target,
        pull: &Pull,
        settings: &Settings,
        is_valid: bool,
    ) -> Result<Input, JobError> {
        let (repository, tip) = (&target.repository, base_tip(&target.view, pull));
        let obstacle = match self.is_shared(repository, Unit::Code, repository).await? {
            false => Some("some readers of pull requests may not read the code"),
            true => (!is_valid).then_some("code-review.yml, which may exclude some, has an error"),
        };
        let (subject, choices) = (target.clone(), settings.clone());
        let read = target.view.run_with_timeout(READ_TIMEOUT, move |services| {
            let mut report = Report::default();
            let (files, _) = files::changes(services, &subject, &choices, &mut report)?;
            let files = files::without_generated(services, &tip, files, &mut report)?;
            let mut request = input::request(files, &choices);
            if obstacle.is_none() {
                input::add_documents(services, &tip, &choices, &mut request)?;
            }
            Ok((request, report))
        });
        let (mut request, report) = read
            .await
            .unwrap_or_else(|error| (Request::default(), failure(&error)));
        (request.repository, request.repository_id) = (repository.full_name(), repository.key.0);
        request.is_private = !repository.is_public();
        (request.title, request.description) = (pull.issue.title.clone(), pull.issue.body.clone());
        request.secrets = CustomRules::new(
            &self.findings.policy(repository).await?.secret_patterns,
            &[],
        )?;
        if obstacle.is_none() && settings.lookups {
            let lookup = Lookup {
                commit: target.commit,
                ignore: settings.ignore.clone(),
                secrets: request.secrets.clone(),
            };
            request.tools = Some(Arc::new(ViewTools(Arc::clone(&target.view), lookup)));
        }
        request.issues = Box::pin(self.linked_issues(pull)).await?;
        request.dismissals = self.dismissals(pull, settings, &request).await?;
        request.comments = self.earlier_comments(pull, &request.files).await?;
        let notes = Vec::from_iter(
            obstacle.map(|it| format!("The model read only the changed files, because {it}.")),
        );
        Ok(Input {
            request,
            report,
            notes,
        })
    }

    /// Returns the issues that a pull request names and that all of its readers may read, those it closes first.
    async fn linked_issues(&self, pull: &Pull) -> Result<Vec<String>, JobError> {
        let (tracker, own) = (&self.reviews.pulls.tracker, &pull.issue);
        let Some((author, repository)) = self.act_as(own.author_id, own.repository_id).await?
        else {
            return Ok(Vec::new());
        };
        let closed = tracker.closing_numbers(&repository, own).await?;
        let mut references = Vec::from_iter(closed.iter().map(u64::to_string));
        for word in own
            .title
            .split_whitespace()
            .chain(own.body.split_whitespace())
        {
            let number = word.split_once("/issues/").or(word.split_once('#'));
            if number.is_some_and(|it| it.1.starts_with(|it: char| it.is_ascii_digit())) {
                references.push(word.to_owned());
            }
        }
        let mut issues = Vec::new();
        for reference in references.iter().take(ISSUE_REFERENCES) {
            let (source, issue) = match tracker
                .find_reference(&author, &repository, reference)
                .await
            {
                Err(error) if matches!(error.failure(), Failure::Invalid | Failure::NotFound) => {
                    continue;
                }
                found => found?,
            };
            let text = format!(
                "{}#{}: {}\n{}",
                source.full_name(),
                issue.number,
                issue.title,
                issue.body
            );
            let is_wanted =
                !issue.is_pull && issues.len() < LINKED_ISSUES && !issues.contains(&text);
            if is_wanted && self.is_shared(&source, Unit::Issues, &repository).await? {
                issues.push(text);
            }
        }
        Ok(issues)
    }

    /// Returns the latest dismissals of the model's findings in pull requests, those in the changed files first.
    async fn dismissals(
        &self,
        pull: &Pull,
        settings: &Settings,
        request: &Request,
    ) -> Result<Vec<String>, DbError> {
        let rest = "WHERE f.repository_id = $1 AND f.pull_number > 0 AND f.rule LIKE 'model/%' \
                    AND d.repository_id = $1 ORDER BY d.created_at DESC, d.id LIMIT $2";
        let query = StoredFinding::select()
            .push(sql!(rest, pull.issue.repository_id, DISMISSALS))
            .build();
        let mut found: Vec<StoredFinding> = self.db.fetch_all(query).await?;
        found.dedup_by(|one, other| one.fingerprint == other.fingerprint);
        found.retain(|it| !settings.ignore.1.is_match(&it.path));
        found.sort_by_key(|it| !request.outline.contains_key(&it.path));
        let describe = |it: StoredFinding| {
            let (reason, comment) = (
                it.dismissed_reason?.as_str(),
                it.dismissed_comment.unwrap_or_default(),
            );
            Some(format!("{}: {} ({reason}) {comment}", it.path, it.title))
        };
        Ok(found.into_iter().filter_map(describe).collect())
    }

    /// Returns people's published comments on the first files, newest first, but none from talks with the bot.
    async fn earlier_comments(
        &self,
        pull: &Pull,
        files: &[ChangedFile],
    ) -> Result<Vec<Comment>, DbError> {
        if files.is_empty() {
            return Ok(Vec::new());
        }
        let select = sql!(
            format!(
                "SELECT t.path, substr(c.body, 1, {TEXT_CHARS}) AS body FROM review_threads t \
                 JOIN review_comments c ON c.thread_id = t.id JOIN reviews r ON r.id = c.review_id \
                 WHERE t.repository_id = $1 AND r.sequence > 0 AND r.author_id NOT IN ($2, $3) \
                 AND c.body NOT LIKE '/%' AND NOT EXISTS (SELECT 1 FROM review_comments o JOIN reviews b \
                 ON b.id = o.review_id WHERE o.thread_id = t.id AND b.author_id = $2)"
            ),
            pull.issue.repository_id,
            BOT_ACCOUNT,
            ACTIONS_ACCOUNT
        );
        let query = SqlBuilder::new(select)
            .push_in("AND t.path", files.iter().take(100).map(ChangedFile::path))
            .push(sql!("ORDER BY c.created DESC LIMIT $1", EARLIER_COMMENTS))
            .build();
        let rows: Vec<(String, String)> = self.db.fetch_all(query).await?;
        Ok(Vec::from_iter(
            rows.into_iter().map(|(path, body)| Comment { path, body }),
        ))
    }
}
