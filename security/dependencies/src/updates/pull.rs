//! The bot's branches and pull requests.
//!
//! The readers of a pull request may not read the findings of the default branch, so no text names an advisory.

use std::collections::HashSet;

use domain::permissions::{AccessLevel, Rights};
use domain::tokens::JobGrant;
use domain::{AccountId, Accounts, DbError, Repository, RepositoryKey, Unit, User, Viewer, audit};
use frontend_content::delete_branch;
use frontend_core::api::ApiError;
use frontend_core::new_commit::{NewCommit, now, signature};
use git_id::ObjectId;
use git_pack::{Objects, ReadError};
use git_services::{FileEdit, Services, edit_files};
use git_store::{Change, CommitWriteError, CommitWriter, EditContext, PushOrigin, SiteSigner};
use platform_db::sql;
use platform_jobs::JobError;
use review_pulls::{Mergeability, NewPull, Pull, PullEdit, PullError, UPDATE_BRANCH_PREFIX};
use scan_core::excerpt;
use tracker_core::{NewIssue, State};

use super::Updates;
use super::candidates::Candidate;
use super::job::{OPEN_REQUESTED, Run};

/// The account that opens updates. It is inactive, so nobody can sign in with it.
const BOT_ACCOUNT: AccountId = AccountId(1_000_003);
const BOT_NAME: &str = "updates[bot]";
const TITLE_CHARS: usize = 200;

const DESCRIPTION: &str = "No package manager or project code was run to make this change, so let your tests judge \
    it. Its workflows get no secrets and a read-only token.\n\n\
    If you close it, this update is not proposed again. It is rebuilt after a conflict and closed when it is no \
    longer needed, unless you add commits of your own.";

fn title(candidate: &Candidate, to: &str) -> String {
    let package = &candidate.package;
    excerpt(
        &format!("Update {} from {} to {to}", package.name, package.version),
        TITLE_CHARS,
    )
}

/// Returns whether a commit is the bot's. Amending or rebasing it changes the committer.
fn is_own(objects: &Objects, commit: &ObjectId) -> Result<bool, ReadError> {
    Ok(objects
        .commit(commit)?
        .is_some_and(|it| it.committer.name == BOT_NAME.as_bytes()))
}

impl Updates {
    fn user(&self) -> User {
        User::new(BOT_ACCOUNT, BOT_NAME.to_owned(), self.db.now())
    }

    /// Returns the bot, with the rights to read one repository's code and to write its pull requests.
    fn bot(&self, repository: &Repository) -> Viewer {
        let job = JobGrant {
            repository: repository.key,
            owner: repository.owner.id,
            rights: Rights::of_unit(Unit::Code, AccessLevel::Read)
                | Rights::of_unit(Unit::Pulls, AccessLevel::Write),
            may_set_statuses: false,
            may_upload_findings: false,
        };
        let mut user = self.user();
        (user.job, user.is_restricted) = (Some(job), true);
        Viewer::with_password(user)
    }

    /// Returns a writer, unless a rule protects the branch: the server's own pushes would bypass it.
    async fn writer(
        &self,
        repository: &Repository,
        branch: &str,
    ) -> Result<Option<CommitWriter>, DbError> {
        let state = &self.findings.state;
        let rules = state
            .forge
            .protected_branches
            .describe(&Viewer::Anonymous, repository, &[branch])
            .await?;
        let is_free = branch.starts_with(UPDATE_BRANCH_PREFIX) && rules.iter().all(Option::is_none);
        Ok(is_free.then(|| {
            state.writer_for(self.bot(repository), repository.clone(), PushOrigin::Server)
        }))
    }

    pub(super) async fn open_numbers(&self, key: RepositoryKey) -> Result<Vec<u64>, DbError> {
        let query = "SELECT number FROM issues WHERE author_id = $1 AND is_pull = 1 AND is_closed = 0 \
                     AND repository_id = $2 ORDER BY number LIMIT $3";
        // Each may have a successor that is about to replace it.
        self.db
            .fetch_all(sql!(query, BOT_ACCOUNT, key, 2 * OPEN_REQUESTED as u64))
            .await
    }

    pub(super) async fn latest_pull(
        &self,
        repository: &Repository,
        branch: &str,
    ) -> Result<Option<Pull>, DbError> {
        let query = "SELECT p.number FROM pulls p CROSS JOIN issues i WHERE p.head_repository_id = $1 \
                     AND p.head_branch = $2 AND i.id = p.issue_id AND i.author_id = $3 \
                     ORDER BY i.is_closed, p.number DESC LIMIT 1";
        match self
            .db
            .fetch_optional(sql!(query, repository.key, branch, BOT_ACCOUNT))
            .await?
        {
            Some(number) => self.pulls.find(repository, number).await,
            None => Ok(None),
        }
    }

    /// Compares the branches again, because a pull request follows its base with a delay.
    async fn mergeability(&self, repository: &Repository, pull: &Pull) -> Option<Mergeability> {
        let bot = self.bot(repository);
        let proposal = self
            .pulls
            .propose(&bot, repository, &pull.base_branch, &pull.head_branch)
            .await;
        proposal.ok().map(|it| it.analysis.mergeability)
    }

    pub(super) async fn conflicting(
        &self,
        repository: &Repository,
    ) -> Result<HashSet<u64>, DbError> {
        let mut numbers = HashSet::new();
        for number in self.open_numbers(repository.key).await? {
            if let Some(pull) = self.pulls.find(repository, number).await?
                && self.mergeability(repository, &pull).await == Some(Mergeability::Conflicts)
            {
                numbers.insert(number);
            }
        }
        Ok(numbers)
    }

    /// Sets an update's branch to one commit on top of the default branch.
    pub(super) async fn push(
        &self,
        run: &Run,
        candidate: &Candidate,
        to: &str,
        files: Vec<FileEdit>,
    ) -> Result<(), ApiError> {
        let (state, branch) = (&self.findings.state, candidate.branch(to));
        let writer = self
            .writer(&run.repository, &branch)
            .await?
            .filter(|_| branch != run.branch);
        let writer = writer
            .ok_or_else(|| ApiError::invalid(format!("a rule protects the branch {branch}")))?;
        self.db
            .execute(Accounts::create_bot(
                BOT_ACCOUNT,
                BOT_NAME,
                "Dependency updates",
                self.db.now(),
            ))
            .await?;
        let author = signature(&self.user(), now(state));
        let signer = SiteSigner::for_committer(&state.forge, &author, false).await?;
        let commit = NewCommit {
            branch: Some(run.branch.clone()),
            new_branch: Some(branch.clone()),
            force: true,
            ..NewCommit::on_default_branch(author, &title(candidate, to))
        };
        let write = writer.write(move |context| {
            let (services, refs) = (context.services, context.refs);
            let draft = &services.draft().with_signer(signer.clone());
            let update = commit.create(
                &EditContext {
                    services,
                    draft,
                    refs,
                },
                |tree| Ok(edit_files(draft, tree, files.clone())?),
            )?;
            if let Some(old) = &update.old
                && !is_own(services.objects, old)?
            {
                return Err(CommitWriteError::BranchExists {
                    name: branch.clone(),
                });
            }
            let pack = Some(draft.pack(update.new.as_slice(), services.cancel)?);
            Ok(Change { update, pack })
        });
        match write.await {
            Err(CommitWriteError::BranchExists { name }) => Err(ApiError::invalid(format!(
                "the branch {name} has commits of others"
            ))),
            Err(CommitWriteError::Rejected(cause)) => Err(ApiError::invalid(format!(
                "its branch was refused: {cause}"
            ))),
            result => Ok(result.map(drop)?),
        }
    }

    pub(super) async fn open(
        &self,
        run: &Run,
        candidate: &Candidate,
        to: &str,
    ) -> Result<u64, ApiError> {
        let (repository, title) = (&run.repository, title(candidate, to));
        let findings = format!(
            "{}/{}/security/findings",
            self.findings.state.base_url().as_str(),
            repository.full_name()
        );
        let body = format!(
            "This is the lowest version that resolves the package's [findings](<{findings}?category=dependency>).\n\n{DESCRIPTION}"
        );
        let new = NewPull {
            issue: NewIssue {
                title,
                body,
                ..NewIssue::default()
            },
            base: run.branch.clone(),
            head: candidate.branch(to),
            ..NewPull::default()
        };
        let number = match self
            .pulls
            .create(&self.bot(repository), repository, new)
            .await
        {
            // Somebody else proposed the branch.
            Err(PullError::Exists(number)) => return Ok(number),
            pull => pull?.number(),
        };
        let event = audit::Event::for_repository("dependency_update.open", repository);
        self.db
            .execute(event.detail("pull", number).statement(&self.db))
            .await?;
        Ok(number)
    }

    /// Closes the untouched updates whose findings are fixed or have a newer update, and deletes their branches.
    pub(super) async fn close_obsolete(&self, run: &Run) -> Result<(), JobError> {
        let (repository, bot) = (&run.repository, self.bot(&run.repository));
        for number in self.open_numbers(repository.key).await? {
            let is_needed = self.is_needed(repository.key, number).await?;
            let Some(pull) = self
                .pulls
                .find(repository, number)
                .await?
                .filter(|_| !is_needed)
            else {
                continue;
            };
            let Ok(deletion) = delete_branch(run.view.refs(), &pull.head_branch) else {
                continue;
            };
            let (head, writer) = (
                pull.head(),
                self.writer(repository, &pull.head_branch).await?,
            );
            let is_merged =
                self.mergeability(repository, &pull).await == Some(Mergeability::UpToDate);
            if is_merged
                || deletion.old != Some(head)
                || !run.view.read(move |objects| is_own(objects, &head)).await?
            {
                continue;
            }
            let mut edit = PullEdit::default();
            edit.issue.state = Some(State::Closed);
            let pull = self.pulls.edit(&bot, repository, pull, edit).await?;
            let note = "This update is no longer needed, or a newer one replaces it.";
            self.pulls
                .tracker
                .add_comment(&bot, repository, &pull.issue, note, &[])
                .await?;
            if let Some(writer) = writer {
                writer.write(move |_| Ok(deletion.clone())).await?;
            }
        }
        Ok(())
    }
}
