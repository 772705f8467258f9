//! Starts the team's agent for `/fix`, and for an issue that is assigned to its account.

use domain::{AccountId, Action, Repository, RepositoryKey, Unit, Viewer};
use frontend_core::api::ApiError;
use git_store::View;
use platform_db::{ReadPoint, sql};
use platform_jobs::{JobError, Progress};
use review_pulls::{PATCH_BOT, UPDATE_BRANCH_PREFIX};
use serde::Deserialize;
use serde_json::{Value, json};
use tracker_core::{Change, Issue, IssueChanged};

use crate::order::{Order, Start, pass_secrets, step};
use crate::{Proposals, Result, config};

/// The content of `agent.yml`.
#[derive(Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub(crate) struct Agent {
    run: String,
    runs_on: Option<Value>,
    container: Option<String>,
    timeout_minutes: Option<u32>,
    #[serde(default)]
    secrets: Vec<String>,
    assignee: Option<String>,
    /// Whether it may run unreviewed versions of dependencies with its secrets.
    #[serde(default)]
    fix_updates: bool,
}

/// A change that may start the agent.
enum Request {
    Command(String),
    Assignment(String),
}

/// Returns the text after the command, if a comment begins with it.
fn command(body: &str) -> Option<&str> {
    let (word, rest) = body
        .trim()
        .split_once(char::is_whitespace)
        .unwrap_or((body.trim(), ""));
    word.eq_ignore_ascii_case("/fix").then_some(rest)
}

impl Agent {
    /// Refuses code that should not run with the agent's secrets.
    fn check_trust(&self, pull: &review_pulls::Pull) -> Result<()> {
        let is_update = pull
            .head_branch
            .strip_prefix(UPDATE_BRANCH_PREFIX)
            .is_some_and(|it| !it.starts_with("agent/"));
        if pull.is_from_fork() {
            Err(ApiError::invalid(
                "the code of a fork would get the agent's secrets",
            ))
        } else if is_update && !self.fix_updates && !self.secrets.is_empty() {
            Err(ApiError::invalid(
                "an unreviewed version would get the agent's secrets; allow that with fix-updates in agent.yml",
            ))
        } else {
            Ok(())
        }
    }

    /// Returns its job, and the secrets that the job names.
    fn job(&self) -> Result<(Value, Vec<String>)> {
        let env = json!({ "TASK_FILE": "${{ runner.temp }}/input", "DESCRIPTION_FILE": "${{ runner.temp }}/description" });
        let mut own = json!({ "name": "Run the agent", "run": self.run, "env": env });
        let secrets = pass_secrets(&mut own, "AGENT_", &self.secrets)?;
        let steps = [
            own,
            step("Propose the changes", include_str!("../scripts/propose.sh")),
        ];
        let labels = self.runs_on.clone().unwrap_or("ubuntu-latest".into());
        let mut job = json!({ "runs-on": labels, "timeout-minutes": self.timeout_minutes.unwrap_or(60), "steps": steps });
        if let Some(image) = &self.container {
            job["container"] = json!(image);
        }
        Ok((job, secrets))
    }
}

impl Proposals {
    /// Returns an account with its view of a repository, if it may push there. No job and no built-in bot may.
    pub(crate) async fn writer(
        &self,
        account: AccountId,
        key: RepositoryKey,
    ) -> Result<Option<(Viewer, Repository)>> {
        let forge = &self.engine.state.forge;
        let viewer = forge
            .accounts
            .by_id(account, ReadPoint::Linearizable)
            .await?
            .filter(|it| !it.is_bot())
            .map_or(Viewer::Anonymous, Viewer::with_password);
        let repository = forge.repositories.by_key_as(&viewer, key).await?;
        Ok(repository
            .filter(|it| it.allows(&viewer, Action::Write, Unit::Code))
            .map(|it| (viewer, it)))
    }

    async fn request(&self, event: &IssueChanged) -> Result<Option<Request>> {
        let tracker = &self.reviews.pulls.tracker;
        Ok(match event.change {
            Change::Assigned { account } if !event.is_pull => Some(Request::Assignment(
                tracker.accounts([account]).await?.get(account).name,
            )),
            Change::Commented => tracker
                .comment_by_id(event.entry)
                .await?
                .and_then(|it| Some(Request::Command(command(&it.body)?.to_owned()))),
            Change::ReviewSubmitted { review, .. } => {
                let select = "SELECT c.body, t.path, t.end_line, coalesce(f.body, '') AS subject FROM review_comments c \
                    JOIN review_threads t ON t.id = c.thread_id LEFT JOIN review_comments f ON f.id = t.id AND f.id <> c.id \
                    WHERE c.review_id = $1 AND lower(trim(c.body)) LIKE '/fix%' ORDER BY c.ordinal LIMIT 50";
                let rows: Vec<(String, String, u32, String)> =
                    self.engine.db.fetch_all(sql!(select, review)).await?;
                let texts = rows.iter().filter_map(|(body, path, line, subject)| {
                    Some(format!(
                        "{path}, line {line}:\n{subject}\n{}\n\n",
                        command(body)?
                    ))
                });
                Some(String::from_iter(texts))
                    .filter(|it| !it.is_empty())
                    .map(Request::Command)
            }
            _ => None,
        })
    }

    /// Returns whether a change may ask for the agent.
    pub(crate) async fn may_ask_agent(self, event: IssueChanged) -> Result<bool, JobError> {
        let request = self.request(&event).await;
        Ok(request
            .map_err(|error| error.message().to_owned())?
            .is_some())
    }

    pub(crate) async fn issue_changed(self, event: IssueChanged) -> Result<Progress, JobError> {
        Box::pin(self.respond(&event))
            .await
            .map_err(|error| error.message().to_owned())?;
        Ok(Progress::Done)
    }

    async fn respond(&self, event: &IssueChanged) -> Result<()> {
        let tracker = &self.reviews.pulls.tracker;
        if let Some(request) = self.request(event).await?
            && let Some((_, repository)) = self
                .writer(event.actor, event.repository)
                .await?
                .filter(|it| self.is_active(&it.1))
            && let Some(issue) = tracker
                .issue_by_id(event.issue)
                .await?
                .filter(|it| !it.is_closed && it.repository_id == repository.key)
        {
            let text = match config::refusal(
                self.start_agent(event, &repository, &issue, &request).await,
            )? {
                Ok(Some(path)) => format!(
                    "The agent [has started](<{}/{}/{path}>).",
                    self.engine.state.base_url().as_str(),
                    repository.full_name()
                ),
                Err(cause) if matches!(request, Request::Command(_)) => format!(
                    "The agent did not start: `{}`",
                    cause.replace(['`', '\n'], " ")
                ),
                _ => return Ok(()),
            };
            tracker
                .add_comment(
                    &self.bot(&repository).await?,
                    &repository,
                    &issue,
                    &text,
                    &[],
                )
                .await?;
        }
        Ok(())
    }

    /// Returns the path of the run, or `None` if the repository has no agent for the request.
    async fn start_agent(
        &self,
        event: &IssueChanged,
        repository: &Repository,
        issue: &Issue,
        request: &Request,
    ) -> Result<Option<String>> {
        let view = View::open(&self.engine.state.git, repository).await?;
        let Some(agent) = config::read::<Agent>(&view, config::AGENT).await? else {
            return Ok(None);
        };
        let wish = match request {
            Request::Command(text) => text,
            Request::Assignment(name)
                if agent
                    .assignee
                    .as_ref()
                    .is_some_and(|it| it.eq_ignore_ascii_case(name)) =>
            {
                ""
            }
            Request::Assignment(_) => return Ok(None),
        };
        let (number, pull) = (issue.number, self.reviews.pulls.by_id(issue.id).await?);
        if let Some(pull) = &pull {
            agent.check_trust(pull)?;
        }
        let base = pull.as_ref().map(|it| it.head_branch.as_str());
        let own =
            base.filter(|it| issue.author_id == PATCH_BOT && it.starts_with(UPDATE_BRANCH_PREFIX));
        let (kind, keyword) = if issue.is_pull {
            ("Pull request", "For")
        } else {
            ("Issue", "Closes")
        };
        let order = Order {
            branch: own.map_or_else(
                || format!("{UPDATE_BRANCH_PREFIX}agent/{number}-{:x}", event.entry.0),
                str::to_owned,
            ),
            limit: 1,
            labels: Vec::new(),
            reference: format!("{keyword} #{number}."),
            input: format!(
                "{wish:.20000}\n\n# {kind} #{number}: {}\n\n{:.20000}\n",
                issue.title, issue.body
            )
            .trim_start()
            .into(),
        };
        let (job, secrets) = agent.job()?;
        let start = Start {
            name: "Agent",
            title: format!("Changes for #{number}"),
            occurrence: event.entry.to_string(),
            actor: Some(event.actor),
            base,
            job,
            secrets,
            order,
        };
        Ok(Some(
            self.start(repository, &view, start).await?.page_path(),
        ))
    }
}
