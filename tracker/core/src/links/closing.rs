//! References from pushed commits, and closing keywords.

use domain::{AccountId, DbError, Failure, Repository, RepositoryKey, Viewer};
use git_id::ObjectId;
use git_services::{LogOptions, Services as _};
use git_store::{View, ViewError};
use platform_db::{Batch, ReadPoint, sql};
use platform_jobs::{JobError, Progress, RefUpdate, RefsPushed};

use super::foreign::may_close_from;
use super::parse::{Address, may_have_links, plain_words};
use super::resolve::addresses;
use crate::error::Result;
use crate::limits::{
    BODY_CHARS, BRANCHES_PER_PUSH, COMMITS_PER_PUSH, REFERENCES, REFERENCES_PER_PUSH, TITLE_CHARS,
};
use crate::query::exists;
use crate::{Change, CloseReason, Issue, Post, Source, Tracker};

/// The prefix of the merge queue's temporary branches.
const QUEUE_BRANCHES: &str = "refs/heads/gh-readonly-queue/";

/// A reference in a commit's message.
struct CommitReference {
    id: String,
    subject: String,
    /// The email address of its author.
    author: String,
    address: Address,
    closes: bool,
}

/// Records the references of pushed commits. Those on the default branch close issues by keyword.
pub(crate) async fn read_pushed_commits(
    tracker: Tracker,
    push: RefsPushed,
) -> Result<Progress, JobError> {
    let is_branch =
        |name: &str| name.starts_with("refs/heads/") && !name.starts_with(QUEUE_BRANCHES);
    let mut updates: Vec<&RefUpdate> = push
        .updates
        .iter()
        .filter(|it| it.new.is_some() && is_branch(&it.name))
        .collect();
    if updates.is_empty() {
        return Ok(Progress::Done);
    }
    let Some(repository) = tracker
        .state
        .forge
        .repositories
        .by_storage(push.repository)
        .await?
    else {
        return Ok(Progress::Done);
    };
    let Some((viewer, repository)) = tracker
        .act_as(AccountId(push.actor.cast_signed()), repository.key)
        .await?
    else {
        return Ok(Progress::Done);
    };
    let view = Box::pin(View::open(&tracker.state.git, &repository)).await?;
    let default = view.refs().head_target().map_or("", |name| name.as_str());
    updates.sort_by_key(|update| update.name != default);
    for update in updates.into_iter().take(BRANCHES_PER_PUSH) {
        let is_default = update.name == default;
        let references = match Box::pin(commit_references(
            &view,
            update,
            is_default,
            tracker.bases(),
        ))
        .await
        {
            Ok(references) => references,
            Err(error)
                if matches!(
                    error.failure(),
                    Failure::Overloaded | Failure::Unavailable | Failure::Uncertain
                ) =>
            {
                return Err(error.into());
            }
            // The commits are gone, or too many to walk.
            Err(_) => continue,
        };
        Box::pin(tracker.record_commits(&viewer, &repository, references, is_default, &push))
            .await?;
    }
    Ok(Progress::Done)
}

/// Finds the references in the commits that an update added, the oldest first. Those of another branch
/// are the commits that the default branch lacks.
async fn commit_references(
    view: &View,
    update: &RefUpdate,
    is_default: bool,
    bases: Vec<String>,
) -> Result<Vec<CommitReference>, ViewError> {
    let parse = |hex: &Option<String>| hex.as_ref()?.parse::<ObjectId>().ok();
    let Some(tip) = parse(&update.new) else {
        return Ok(Vec::new());
    };
    let not = parse(&update.old)
        .into_iter()
        .chain(view.refs().head_id().filter(|_| !is_default))
        .collect();
    let options = LogOptions {
        not,
        limit: COMMITS_PER_PUSH,
        ..LogOptions::default()
    };
    view.run(move |services| {
        let mut references = Vec::new();
        for id in services.log(&tip, &options)?.commits {
            let Some(commit) = services.objects.commit(&id)? else {
                continue;
            };
            let message =
                String::from_utf8_lossy(&commit.message[..commit.message.len().min(BODY_CHARS)]);
            if references.len() >= REFERENCES_PER_PUSH || !may_have_links(&message) {
                continue;
            }
            let subject = message
                .trim_start()
                .lines()
                .next()
                .unwrap_or_default()
                .chars();
            let subject: String = subject
                .filter(|c| !c.is_control())
                .take(TITLE_CHARS)
                .collect();
            for (address, closes) in addresses(&plain_words(&message, &bases), REFERENCES) {
                references.push(CommitReference {
                    id: id.to_string(),
                    subject: subject.clone(),
                    author: String::from_utf8_lossy(&commit.author.email).into_owned(),
                    address,
                    closes,
                });
            }
        }
        references.truncate(REFERENCES_PER_PUSH);
        references.reverse();
        Ok(references)
    })
    .await
}

impl Issue {
    /// Returns whether it is an issue of this repository, and not a pull request.
    pub(super) fn is_issue_of(&self, repository: &Repository) -> bool {
        !self.is_pull && self.repository_id == repository.key
    }
}

impl Tracker {
    /// Returns the numbers in its own repository that a pull request names with a closing keyword.
    #[boxed::future]
    pub async fn closing_numbers(&self, repository: &Repository, pull: &Issue) -> Result<Vec<u64>> {
        let mut found = addresses(&self.words(&pull.title, &[&pull.body]).await?, REFERENCES);
        found.retain(|(address, closes)| {
            let named = address.repository.as_ref();
            *closes && named.is_none_or(|(owner, name)| repository.is_at(owner, name))
        });
        Ok(crate::query::distinct(found.iter().map(|it| it.0.number)))
    }

    /// Returns an account as a viewer, and a repository with its grant, if both still exist.
    pub(super) async fn act_as(
        &self,
        account: AccountId,
        key: RepositoryKey,
    ) -> Result<Option<(Viewer, Repository)>, DbError> {
        let Some(user) = self
            .state
            .forge
            .accounts
            .by_id(account, ReadPoint::Linearizable)
            .await?
        else {
            return Ok(None);
        };
        let viewer = Viewer::with_password(user);
        let repository = self
            .state
            .forge
            .repositories
            .by_key_as(&viewer, key)
            .await?;
        Ok(repository.map(|repository| (viewer, repository)))
    }

    async fn record_commits(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        references: Vec<CommitReference>,
        is_default: bool,
        push: &RefsPushed,
    ) -> Result<(), DbError> {
        let is_contributed = push.options.iter().any(|it| it == RefsPushed::CONTRIBUTED);
        let addresses: Vec<_> = references
            .iter()
            .map(|it| (it.address.clone(), it.closes))
            .collect();
        let mut targets = self.targets(viewer, repository, &addresses).await?;
        // A push with a deploy key counts as one by the account that added the key. The key must not
        // reach that account's other repositories.
        let keys =
            "SELECT id FROM keys WHERE user_id = $1 AND repository_id = $2 AND read_only = 0";
        let is_own = |target: &Issue| target.repository_id == repository.key;
        // Nor must a token for chosen repositories. The later events of a large push lack its options.
        let is_confined = push.options.iter().any(|it| it == git_store::CONFINED_PUSH)
            || push.adjacent != Default::default();
        if !targets.values().all(|it| is_own(&it.1))
            && (is_confined
                || exists(&self.db, sql!(keys, viewer.account(), repository.key)).await?)
        {
            targets.retain(|_, it| is_own(&it.1));
        }
        for reference in references {
            let CommitReference { id, subject, .. } = reference;
            let Some((owner, target)) = targets.get(&reference.address) else {
                continue;
            };
            let number = target.number;
            let is_its_merge = target.is_pull
                && (subject.contains(&format!("(#{number})"))
                    || subject.starts_with("Merge pull request"));
            // An imported history names the issues of another tracker.
            if is_its_merge || target.created > push.time {
                continue;
            }
            let source = Source::Commit {
                repository: repository.key,
                id,
                subject,
            };
            let change = |closes| Change::Referenced {
                source: source.clone(),
                closes,
            };
            // In another repository the keyword counts if its author pushed it, now or to another branch.
            let closes = reference.closes
                && (target.is_issue_of(repository)
                    || (may_close_from(viewer, repository, owner, target)
                        && ((!is_contributed
                            && self.is_own_address(viewer, &reference.author).await?)
                            || self.has_closing_reference(target, &change(true)).await?)));
            let mut batch = Batch::new();
            self.add_reference(&mut batch, viewer, owner, target, change(closes))
                .await?;
            if !batch.is_empty() {
                self.db.execute(batch).await?;
            }
            if closes && is_default {
                self.close_by_keyword(viewer, owner, target, source).await?;
            }
        }
        Ok(())
    }

    /// Closes the issues that the title and body of a merged pull request name with a keyword, as far as
    /// `actor` may close them. It can be repeated.
    #[boxed::future]
    pub async fn close_referenced(&self, pull: &Issue, actor: AccountId) -> Result<()> {
        let Some((viewer, repository)) = self.act_as(actor, pull.repository_id).await? else {
            return Ok(());
        };
        self.close_referenced_as(&viewer, &repository, pull).await
    }

    /// Like [`Self::close_referenced`], with the rights of a viewer.
    #[boxed::future]
    pub async fn close_referenced_as(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Issue,
    ) -> Result<()> {
        let mut addresses = addresses(&self.words(&pull.title, &[&pull.body]).await?, REFERENCES);
        addresses.retain(|(_, closes)| *closes);
        if addresses.is_empty() {
            return Ok(());
        }
        let targets = self.targets(viewer, repository, &addresses).await?;
        let writers = match targets.values().all(|it| it.0.key == repository.key) {
            true => Vec::new(),
            false => Box::pin(self.keyword_writers(pull)).await?,
        };
        for (address, (owner, target)) in targets {
            let is_closable = target.is_issue_of(repository)
                || (may_close_from(viewer, repository, &owner, &target)
                    && self
                        .is_keyword_authorized(&writers, &address, repository, &target)
                        .await?);
            if !is_closable {
                continue;
            }
            let source = Source::Issue {
                issue: pull.id,
                comment: None,
            };
            Box::pin(self.close_by_keyword(viewer, &owner, &target, source)).await?;
        }
        Ok(())
    }

    /// Closes an issue if the viewer could do so by hand. One source closes it only once, so it stays
    /// open if it is reopened.
    async fn close_by_keyword(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        target: &Issue,
        source: Source,
    ) -> Result<(), DbError> {
        let Ok(actor) = Post::body(target).authorize_edit(viewer, repository) else {
            return Ok(());
        };
        let change = Change::Closed {
            reason: CloseReason::Completed,
            source: Some(source),
        };
        if target.is_closed
            || self.has_reference(target, &change).await?
            || self.open_blockers(viewer, target).await? > 0
        {
            return Ok(());
        }
        let mut batch = Batch::new();
        self.record(&mut batch, target, actor, change)?;
        match self.db.execute(batch).await {
            Err(error) if error.failed_guard().is_none() => Err(error),
            _ => Ok(()),
        }
    }
}
