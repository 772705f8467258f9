//! Comparing two branches, and opening a pull request for them.

use domain::permissions::Consent;
use domain::repositories::MergeOption;
use domain::{Action, Repository, RepositoryKey, Unit, Viewer};
use git_pack::DraftPack;
use git_store::View;
use platform_db::{Batch, SqlBuilder, sql};
use platform_jobs::Job;
use tracker_core::{Change, Issue, Kind, NewIssue, authorize, authorize_participant};

use crate::error::{NO_COMMITS, Result};
use crate::jobs::SyncPull;
use crate::lfs::CopyLfs;
use crate::limits::{BRANCH_BYTES, FORK_DEPTH, OPEN_ATTEMPTS, REPAIR_DELAY};
use crate::pull::open_between;
use crate::refs::{Input, Purpose, analyze_for, head_update, merge_update, tip};
use crate::{Analysis, Mergeability, Pull, PullError, Pulls};

/// The input for opening a pull request.
#[derive(Clone, Debug, Default)]
pub struct NewPull {
    /// The title, the description, labels and so on.
    pub issue: NewIssue,
    /// The base branch.
    pub base: String,
    /// The head: `BRANCH`, `OWNER:BRANCH` or `OWNER/REPOSITORY:BRANCH`.
    pub head: String,
    /// Whether it is a draft. A title that starts with `WIP:` makes it one too.
    pub is_draft: bool,
    /// Whether writers of the base may commit to the head branch; by default as the repository sets.
    pub allow_maintainer_edit: Option<bool>,
    /// The names of users whose review is requested.
    pub reviewers: Vec<String>,
    /// The names of teams whose review is requested.
    pub team_reviewers: Vec<String>,
}

/// A preview of a pull request between two branches.
#[derive(Debug)]
pub struct Proposal {
    /// The base branch.
    pub base_branch: String,
    /// The repository of the head branch, which the viewer may read.
    pub head_repository: Repository,
    /// The head branch.
    pub head_branch: String,
    /// The comparison.
    pub analysis: Analysis,
    /// The number of the open pull request between these branches.
    pub existing: Option<u64>,
    /// The head's repository. It has the commits and the diff, unless the histories are unrelated.
    pub view: View,
    base_view: View,
    consent: Option<Consent>,
}

impl Proposal {
    /// Fails with the reason why no pull request can be opened.
    pub fn check(&self) -> Result<()> {
        match self.existing {
            Some(number) => Err(PullError::Exists(number)),
            None => check_comparable(&self.analysis, "head"),
        }
    }

    fn to_pull(&self, issue: Issue, allow_maintainer_edit: bool) -> Pull {
        Pull {
            issue,
            base_branch: self.base_branch.clone(),
            head_repository: self.head_repository.key,
            head_branch: self.head_branch.clone(),
            has_head_branch: true,
            has_base_branch: true,
            allow_maintainer_edit,
            analysis: self.analysis.clone(),
            refusal: None,
            stop_reason: None,
            restack: None,
            consent: self.consent,
            merge: None,
            review_comments: 0,
            owners_head: String::new(),
            requested_owners: Vec::new(),
            // As after the first `save`.
            revision: 1,
        }
    }
}

pub(crate) fn check_comparable(analysis: &Analysis, field: &'static str) -> Result<()> {
    let message = match analysis.mergeability {
        Mergeability::UpToDate => NO_COMMITS,
        Mergeability::Unrelated => "the head and the base have no history in common",
        _ => return Ok(()),
    };
    Err(PullError::invalid(field, message))
}

/// Finds a branch by its short or full name. Returns the short name and its commit.
pub(crate) fn find_branch(view: &View, name: &str) -> Option<(String, git_id::ObjectId)> {
    let find = |name: &str| Some((name.to_owned(), tip(view.refs(), name)?));
    let found = find(name).or_else(|| find(name.strip_prefix("refs/heads/")?));
    found.filter(|(name, _)| name.len() <= BRANCH_BYTES)
}

pub(crate) fn no_branch(field: &'static str, name: &str) -> PullError {
    match name {
        "" => PullError::invalid(field, format!("the {field} branch is required")),
        name => PullError::NoBranch {
            field,
            name: name.chars().take(BRANCH_BYTES).collect(),
        },
    }
}

impl Pulls {
    /// Compares a head, written as in [`NewPull::head`], with a branch of the repository.
    #[boxed::future]
    pub async fn propose(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        base: &str,
        head: &str,
    ) -> Result<Proposal> {
        let compared = self.compare(Purpose::Show, viewer, repository, base, head);
        Ok(compared.await?.0)
    }

    /// Returns a proposal and the objects that the repository lacks for its refs.
    async fn compare(
        &self,
        purpose: Purpose,
        viewer: &Viewer,
        repository: &Repository,
        base: &str,
        head: &str,
    ) -> Result<(Proposal, DraftPack)> {
        authorize(viewer, repository, Kind::Pull, Action::Read)?;
        if !repository.allows(viewer, Action::Read, Unit::Code) {
            return Err(PullError::Forbidden(
                "comparing branches needs read access to the code",
            ));
        }
        let (git, base, head) = (&self.state().git, base.trim(), head.trim());
        let base_view = View::open(git, repository).await?;
        let (base_branch, base_tip) =
            find_branch(&base_view, base).ok_or_else(|| no_branch("base", base))?;
        let source = self.find_head(viewer, repository, head).await?;
        let (head_repository, branch) = source.ok_or_else(|| no_branch("head", head))?;
        let view = View::open(git, &head_repository).await?;
        let (head_branch, head_tip) =
            find_branch(&view, branch).ok_or_else(|| no_branch("head", head))?;
        // Also within one repository, the second view may have objects that the first lacks.
        let is_own = head_repository.key == repository.key
            && tip(base_view.refs(), &head_branch) == Some(head_tip);
        let fork = if is_own {
            None
        } else {
            Some(view.objects().await?)
        };
        let existing = open_between(
            repository.key,
            &base_branch,
            (head_repository.key, &head_branch),
        );
        let (existing, analyzed) = tokio::join!(
            self.db().fetch_all::<u64>(existing),
            analyze_for(
                purpose,
                &base_view,
                fork,
                vec![Input::New([base_tip, head_tip])]
            )
        );
        let mut analyzed = analyzed?;
        let proposal = Proposal {
            base_branch,
            head_repository,
            head_branch,
            analysis: analyzed.analyses.swap_remove(0),
            existing: existing?.pop(),
            view,
            base_view,
            consent: None,
        };
        Ok((proposal, analyzed.pack))
    }

    /// Splits a head into its branch and a repository of the fork network that the viewer may read.
    pub(crate) async fn find_head<'a>(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        head: &'a str,
    ) -> Result<Option<(Repository, &'a str)>> {
        let Some((source, branch)) = head.split_once(':') else {
            return Ok(Some((repository.clone(), head)));
        };
        let (owner, name) = source.split_once('/').unwrap_or((source, ""));
        if repository.is_at(
            owner,
            if name.is_empty() {
                &repository.name
            } else {
                name
            },
        ) {
            return Ok(Some((repository.clone(), branch)));
        } else if source.contains('\0') {
            return Ok(None);
        }
        let mut select = SqlBuilder::new(sql!(
            "SELECT r.id FROM users u CROSS JOIN repositories r WHERE u.name_key = $1 AND r.owner_id = u.id",
            owner.to_ascii_lowercase()
        ));
        if !name.is_empty() {
            select.push(sql!("AND r.name_key = $1", name.to_ascii_lowercase()));
        }
        let lineage = self.lineage(repository).await?;
        select
            .push_in("AND (r.id", &lineage)
            .push_in("OR r.fork_of", &lineage)
            .push_in(
                "OR r.fork_of IN (SELECT f.id FROM repositories f WHERE f.fork_of",
                &lineage,
            )
            .push(sql!(")) ORDER BY r.created, r.id LIMIT $1", FORK_DEPTH));
        let keys: Vec<RepositoryKey> = self.db().fetch_all(select.build()).await?;
        let found = self
            .state()
            .forge
            .repositories
            .visible(viewer, &keys)
            .await?;
        let readable = found
            .into_iter()
            .filter(|fork| fork.allows(viewer, Action::Read, Unit::Code));
        let nearest =
            readable.min_by_key(|fork| (fork.fork_of != Some(repository.key), fork.created));
        Ok(nearest.map(|fork| (fork, branch)))
    }

    /// Returns a repository and those that it descends from.
    async fn lineage(&self, repository: &Repository) -> Result<Vec<RepositoryKey>> {
        let (mut keys, mut parent) = (vec![repository.key], repository.fork_of);
        while let Some(key) = parent.filter(|_| keys.len() <= FORK_DEPTH) {
            keys.push(key);
            let select = sql!(
                "SELECT fork_of FROM repositories WHERE id = $1 AND fork_of IS NOT NULL",
                key
            );
            parent = self.db().fetch_optional(select).await?;
        }
        Ok(keys)
    }

    /// Opens a pull request.
    #[boxed::future]
    pub async fn create(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        mut new: NewPull,
    ) -> Result<Pull> {
        let author = authorize_participant(viewer, repository, Kind::Pull)?;
        let compared = self.compare(Purpose::Write, viewer, repository, &new.base, &new.head);
        let (mut proposal, pack) = Box::pin(compared).await?;
        proposal.check()?;
        let source = &proposal.head_repository;
        let owns_head = source.allows(viewer, Action::Write, Unit::Code);
        if source.key != repository.key && !owns_head {
            if !source.is_public() && repository.fork_of != Some(source.key) {
                return Err(PullError::Forbidden(
                    "a pull request from a private fork needs write access to that fork",
                ));
            } else if new.allow_maintainer_edit == Some(true) {
                return Err(PullError::Forbidden(
                    "allow_maintainer_edit needs write access to the head branch",
                ));
            }
        }
        proposal.consent = self.first_consent(author, source, repository).await?;
        let is_default = owns_head && repository.merge_settings.has(MergeOption::MaintainerEdit);
        new.allow_maintainer_edit.get_or_insert(is_default);
        for _ in 0..OPEN_ATTEMPTS {
            let Some(pull) = Box::pin(self.insert(viewer, repository, &new, &proposal)).await?
            else {
                continue;
            };
            let refs = proposal.base_view.refs();
            let updates = [head_update(refs, &pull), merge_update(refs, &pull)];
            let updates = Vec::from_iter(updates.into_iter().flatten());
            // The pull request exists now. Its job or its next reader writes the refs if this fails.
            if let Err(error) = self.write_refs(repository, &updates, pack).await {
                if error.is_refusal() {
                    let refused = self.refuse(&proposal.base_view, &pull, pull.head(), &error);
                    return Ok(Box::pin(refused).await?.unwrap_or(pull));
                }
                tracing::warn!(%error, "cannot write the refs of a new pull request");
            }
            return Ok(pull);
        }
        Err(PullError::CHANGED)
    }

    /// Stores a pull request. Returns `None` if another issue took its number.
    async fn insert(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        new: &NewPull,
        proposal: &Proposal,
    ) -> Result<Option<Pull>> {
        let (db, mut batch) = (self.db(), Batch::new());
        let prepare = self.tracker.prepare_pull(
            &mut batch,
            viewer,
            repository,
            new.issue.clone(),
            new.is_draft,
            0,
        );
        let prepared = prepare.await?;
        let mut pull = proposal.to_pull(prepared.issue, new.allow_maintainer_edit == Some(true));
        let (issue, author) = (pull.issue.id, pull.issue.author_id);
        let named = self.find_reviewers(
            viewer,
            repository,
            &pull,
            &new.reviewers,
            &new.team_reviewers,
        );
        let mut reviewers = named.await?;
        if pull.needs_owners() {
            let owned = self.owners_of(
                repository,
                &proposal.base_view,
                &proposal.view,
                &pull.analysis,
            );
            let owned = owned.await?;
            reviewers.extend(pull.take_owners(&owned, &reviewers));
        }
        let unique = pull.claim_branches(&mut batch);
        batch.push(pull.insert()?);
        batch.push(pull.save()?.build());
        batch.push(self.add_revision(&pull, Some(author), false));
        batch.extend(self.record_initiators(viewer, &pull).await?);
        for reviewer in reviewers {
            self.tracker.record(
                &mut batch,
                &pull.issue,
                author,
                Change::ReviewRequested { reviewer },
            )?;
        }
        SyncPull { issue }.enqueue_after(db, &mut batch, REPAIR_DELAY)?;
        if pull.is_from_fork() {
            CopyLfs::new(issue).enqueue(db, &mut batch)?;
        }
        match db.execute(batch).await {
            Ok(_) => Ok(Some(pull)),
            Err(error) if error.failed_guard() == Some(prepared.number_guard) => Ok(None),
            Err(error) if error.failed_guard() == Some(unique) => {
                self.check_unique(&pull).await.map(|()| None)
            }
            Err(error) => Err(error.into()),
        }
    }

    /// Fails if another pull request is open between the same branches.
    pub(crate) async fn check_unique(&self, pull: &Pull) -> Result<()> {
        let head = (pull.head_repository, pull.head_branch.as_str());
        let select = open_between(pull.issue.repository_id, &pull.base_branch, head);
        let mut rivals: Vec<u64> = self.db().fetch_all(select).await?;
        rivals.retain(|number| *number != pull.number());
        rivals
            .pop()
            .map_or(Ok(()), |number| Err(PullError::Exists(number)))
    }
}
