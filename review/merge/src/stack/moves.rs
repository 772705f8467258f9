//! Moves the pull requests above a merged one onto its base.
//!
//! The merge marks its children. A job then rebases each with all that is above it, stores the plan, and moves the
//! branches in one push by compare-and-swap. After a crash or another push it simply plans again.

use domain::repositories::MergeOption;
use domain::{Action, Repository, RepositoryKey, Unit, Viewer};
use frontend_core::new_commit::{branch_name, now, signature};
use git_id::ObjectId;
use git_pack::DraftPack;
use git_serve::RefRejection;
use git_services::Services;
use git_store::{PushOrigin, RefUpdate, View};
use platform_db::{Batch, sql};
use platform_jobs::{Job, JobError, Progress};
use review_pulls::{Pull, Replacement, Restack, UpdateStyle, merged_tree};
use serde::{Deserialize, Serialize};
use tracker_core::Change;

use super::rebase::{Rebased, foreign_commit, rebase};
use crate::Merger;
use crate::commit::{tip, tree};
use crate::credentials::{changes_workflows, may_change_workflows, require_deferrable};
use crate::error::{MergeError, Result};
use crate::intent::{Intent, busy_if_guarded};
use crate::limits::{BUILD_TIMEOUT, STACK_PULLS};

/// Carries out the pending moves of a repository.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct MoveStacks {
    pub(crate) repository: RepositoryKey,
}

impl Job for MoveStacks {
    const NAME: &'static str = "merge.move_stacks";

    fn dedup_key(&self) -> Option<String> {
        Some(self.repository.to_string())
    }
}

/// One pull request of a plan.
struct Step {
    pull: Pull,
    /// The index of the step below it.
    parent: Option<usize>,
    /// Why its branch must not be rewritten.
    obstacle: Option<&'static str>,
    /// Its move; `None` if nothing below it moves.
    restack: Option<Restack>,
    has_same_changes: bool,
    /// The heads of the pull request below that a force-push replaced.
    earlier: Vec<ObjectId>,
}

impl Step {
    fn new_head(&self) -> Option<ObjectId> {
        self.restack
            .as_ref()?
            .planned
            .filter(|it| *it != self.pull.head())
    }
}

/// Returns a child's move after its parent's head was replaced.
fn following(
    child: &Pull,
    parent: &Pull,
    base: &str,
    (actor, may_change_workflows): (domain::AccountId, bool),
    replacement: Replacement,
) -> Restack {
    let mut replaced = child
        .restack
        .clone()
        .map(|it| it.replaced)
        .unwrap_or_default();
    replaced.retain(|it| it.old != replacement.old);
    replaced.push(replacement);
    Restack {
        parent: parent.number(),
        replaced,
        base: base.to_owned(),
        actor,
        may_change_workflows,
        is_requested: false,
        planned: None,
        problem: None,
    }
}

/// Returns a step's move and the commit that it goes onto, or `None` if the step below stays.
fn start_of(
    steps: &[Step],
    index: usize,
    first: &Restack,
    base: ObjectId,
) -> Option<(Restack, ObjectId)> {
    let Step { pull, parent, .. } = &steps[index];
    let Some(parent) = parent.map(|it| &steps[it]) else {
        return Some((
            Restack {
                planned: None,
                ..first.clone()
            },
            base,
        ));
    };
    let (old, new) = (parent.pull.head(), parent.new_head()?);
    Some((
        following(
            pull,
            &parent.pull,
            &pull.base_branch,
            (first.actor, first.may_change_workflows),
            Replacement { old, new },
        ),
        new,
    ))
}

pub(crate) async fn run(merger: Merger, job: MoveStacks) -> Result<Progress, JobError> {
    let Some(repository) = merger
        .repository(job.repository)
        .await?
        .filter(|it| it.archived.is_none())
    else {
        return Ok(Progress::Done);
    };
    let select = "SELECT p.number FROM issues i CROSS JOIN pulls p WHERE i.repository_id = $1 AND i.is_pull = 1 \
        AND i.is_closed = 0 AND p.issue_id = i.id AND p.restack LIKE '%\"problem\":null}' ORDER BY p.number LIMIT 1";
    let Some(number) = merger
        .db()
        .fetch_optional(sql!(select, repository.key))
        .await?
    else {
        return Ok(Progress::Done);
    };
    let find = || async {
        merger
            .pulls()
            .find(&repository, number)
            .await?
            .ok_or(MergeError::NotFound)
    };
    match merger.move_from(&repository, find().await?).await {
        Ok(()) | Err(MergeError::Busy) => {}
        Err(error) if error.is_final() => {
            let (pull, mut batch) = (find().await?, Batch::new());
            if let Some(restack) = pull.restack.clone() {
                let problem = Some(format!("The branch could not be pushed: {error}."));
                merger.store_move(
                    &mut batch,
                    &pull,
                    &Restack {
                        problem,
                        planned: None,
                        ..restack
                    },
                )?;
                merger.db().execute(batch).await?;
            }
        }
        Err(error) => return Err(error.into()),
    }
    Ok(Progress::More)
}

impl Merger {
    /// Adds to the batch of a merge the statements that make its children follow. Without the repository's option,
    /// only those follow that wait to be merged with it.
    #[boxed::future]
    pub(crate) async fn mark_children(
        &self,
        batch: &mut Batch,
        repository: &Repository,
        pull: &Pull,
        intent: &Intent,
    ) -> Result<()> {
        let (old, new, mut children) = (intent.head, intent.commit, Vec::new());
        let replacement = Replacement { old, new };
        for child in self.children(repository, pull).await? {
            let row = self.pending_row(repository.key, child.number()).await?;
            let is_asked =
                row.map_or(Ok(None), |it| it.parent())?.is_some() || child.restack.is_some();
            if is_asked || repository.merge_settings.has(MergeOption::Restack) {
                children.push(child);
            }
        }
        for child in &children {
            batch.push(child.set_restack(Some(&following(
                child,
                pull,
                &pull.base_branch,
                (intent.actor, intent.may_change_workflows),
                replacement,
            )))?);
        }
        if !children.is_empty() {
            MoveStacks {
                repository: repository.key,
            }
            .enqueue(self.db(), batch)?;
        }
        Ok(())
    }

    /// Tries a stopped move again as the viewer, even if the repository does not rewrite stacks by itself.
    #[boxed::future]
    pub async fn restack(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        number: u64,
    ) -> Result<()> {
        let actor = crate::merge::authorize(viewer, repository)?.id;
        let candidate = self.candidate(repository, number).await?;
        require_deferrable(viewer, &candidate).await?;
        for above in self.stack(repository, &candidate.pull).await?.above {
            let above = self.candidate(repository, above.number()).await?;
            require_deferrable(viewer, &above).await?;
        }
        let restack =
            candidate.pull.restack.clone().ok_or_else(|| {
                MergeError::invalid("index", "the pull request has no move pending")
            })?;
        self.retry_move(
            &candidate.pull,
            Restack {
                actor,
                may_change_workflows: may_change_workflows(viewer, None)?,
                is_requested: true,
                ..restack
            },
        )
        .await
    }

    pub(crate) async fn retry_move(&self, pull: &Pull, restack: Restack) -> Result<()> {
        let mut batch = Batch::new();
        self.store_move(
            &mut batch,
            pull,
            &Restack {
                problem: None,
                ..restack
            },
        )?;
        MoveStacks {
            repository: pull.issue.repository_id,
        }
        .enqueue(self.db(), &mut batch)?;
        self.db()
            .execute(batch)
            .await
            .map(drop)
            .map_err(busy_if_guarded)
    }

    fn store_move(&self, batch: &mut Batch, pull: &Pull, restack: &Restack) -> Result<()> {
        batch.extend([pull.is_in_place()?, pull.set_restack(Some(restack))?]);
        if let Some(reason) = restack.problem.clone() {
            self.tracker().record(
                batch,
                &pull.issue,
                restack.actor,
                Change::RestackStopped { reason },
            )?;
        }
        Ok(())
    }

    #[boxed::future]
    async fn move_from(&self, repository: &Repository, pull: Pull) -> Result<()> {
        let pull = self.pulls().refresh(repository, pull).await?;
        let Some(restack) = pull.restack.clone().filter(|_| pull.is_open()) else {
            return Ok(());
        };
        let (viewer, repository) = self.act_as(restack.actor, repository.key).await?;
        let steps = self.collect(&viewer, &repository, pull, &restack).await?;
        let (steps, pack) = self.plan(&viewer, &repository, steps, restack).await?;
        let (mut batch, mut updates) = (Batch::new(), Vec::new());
        for step in &steps {
            if let Some(restack) = &step.restack {
                self.store_move(&mut batch, &step.pull, restack)?;
            }
            let Some(new) = step.new_head() else {
                continue;
            };
            if !step.has_same_changes {
                // Otherwise the merger would count as the only last pusher.
                let mut people = self
                    .reviews
                    .last_pushers(&repository, &[&step.pull])
                    .await?;
                let people = people.pop().unwrap_or_default();
                self.pulls()
                    .attribute_head(&step.pull, new, &people)
                    .await?;
            }
            updates.push(RefUpdate {
                name: branch_name(&step.pull.head_branch)?,
                old: Some(step.pull.head()),
                new: Some(new),
            });
        }
        self.db().execute(batch).await.map_err(busy_if_guarded)?;
        if !updates.is_empty() {
            let writer = self
                .state()
                .writer_for(viewer, repository.clone(), PushOrigin::Client);
            for outcome in writer.push_all(&updates, pack).await? {
                match outcome.map_err(|it| {
                    if let RefRejection::AtomicCause { reason } = it {
                        *reason
                    } else {
                        it
                    }
                }) {
                    Ok(()) | Err(RefRejection::AtomicTransaction) => {}
                    Err(RefRejection::StaleOldValue | RefRejection::Missing) => {
                        return Err(MergeError::Busy);
                    }
                    Err(rejection) => {
                        return Err(git_store::CommitWriteError::Rejected(rejection).into());
                    }
                }
            }
        }
        let moved = steps
            .iter()
            .filter(|it| it.restack.is_some())
            .map(|it| self.pulls().catch_up(&repository, &it.pull));
        for pull in futures_util::future::try_join_all(Vec::from_iter(moved)).await? {
            if let Some(stopped) = pull.restack.clone().filter(|_| !pull.has_base_branch) {
                self.pulls()
                    .retarget(&repository, pull, &stopped.base, Some(stopped.actor))
                    .await?;
            }
        }
        Ok(())
    }

    /// Lists a pull request and those above it, each after its parent.
    async fn collect(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: Pull,
        restack: &Restack,
    ) -> Result<Vec<Step>> {
        let (mut steps, mut pending) = (Vec::<Step>::new(), vec![(pull, None)]);
        let may_rewrite =
            restack.is_requested || repository.merge_settings.has(MergeOption::Restack);
        let may_push = repository.allows(viewer, Action::Write, Unit::Code)
            && !self.is_barred_app(viewer).await?;
        while let Some((pull, parent)) = pending.pop() {
            if steps.iter().any(|it| it.pull.number() == pull.number()) {
                continue;
            }
            let pull = self.pulls().refresh(repository, pull).await?;
            let obstacle = match () {
                () if !pull.is_open() => continue,
                () if !may_push => Some("The account that merged cannot push to its branch."),
                () if !restack.may_change_workflows
                    && changes_workflows(&self.view(repository).await?, &pull).await? =>
                {
                    Some(
                        "It changes workflows, and the merge did not come with the permission to push them.",
                    )
                }
                () if steps.len() >= STACK_PULLS => Some("The stack is too high to move at once."),
                () => self.obstacle(repository, &pull).await?.or((!may_rewrite)
                    .then_some("This repository does not rewrite stacked branches by itself.")),
            };
            if obstacle.is_none() {
                pending.extend(
                    self.children(repository, &pull)
                        .await?
                        .into_iter()
                        .map(|it| (it, Some(steps.len()))),
                );
            }
            let below = parent.map_or(restack.parent, |it: usize| steps[it].pull.number());
            steps.push(Step {
                earlier: self.replaced_heads(repository, below).await?,
                pull,
                parent,
                obstacle,
                restack: None,
                has_same_changes: true,
            });
        }
        Ok(steps)
    }

    /// Gives each step its move, and returns the new objects.
    async fn plan(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        mut steps: Vec<Step>,
        first: Restack,
    ) -> Result<(Vec<Step>, DraftPack)> {
        let view: View = self.view(repository).await?;
        let base = tip(&view, &first.base)
            .ok_or_else(|| MergeError::cancelled("the new base branch was deleted"))?;
        let nobody = domain::User::new(first.actor, "ghost".to_owned(), repository.created);
        let committer = signature(viewer.user().unwrap_or(&nobody), now(self.state()));
        let mut signer = None;
        for step in &steps {
            signer = self
                .pulls()
                .update_signer(viewer, &view, &step.pull, &committer, UpdateStyle::Rebase)
                .await?;
            if signer.is_none() {
                break;
            }
        }
        let planning = view.run_with_timeout(BUILD_TIMEOUT, move |own| {
            let draft = own.draft().with_signer(signer);
            for index in 0..steps.len() {
                let (pull, head) = (&steps[index].pull, steps[index].pull.head());
                let Some((mut restack, onto)) = start_of(&steps, index, &first, base) else {
                    continue;
                };
                // The deletion of its base branch has retargeted it already. It may stay as it is if its merge is right.
                let is_retargeted = index == 0 && pull.base_branch == restack.base;
                let outcome =
                    match foreign_commit(own, base, pull, &restack, &steps[index].earlier)? {
                        Some(reason) => Rebased::Stopped(reason),
                        None => rebase(
                            own,
                            &draft,
                            [base, onto, head],
                            &restack.replaced,
                            &committer,
                        )?,
                    };
                match (outcome, steps[index].obstacle) {
                    (Rebased::Unneeded, _) => restack.planned = Some(head),
                    (Rebased::Done(new, is_same), None) => {
                        (restack.planned, steps[index].has_same_changes) = (Some(new), is_same)
                    }
                    (Rebased::Done(new, _), _)
                        if is_retargeted
                            && merged_tree(own, onto, head)?
                                == Some(tree(draft.objects(), new)?) =>
                    {
                        restack.planned = Some(head)
                    }
                    (Rebased::Done(..), Some(reason)) => restack.problem = Some(reason.to_owned()),
                    (Rebased::Stopped(reason), _) => restack.problem = Some(reason),
                }
                steps[index].restack = Some(restack);
            }
            let pack = draft.pack(
                &Vec::from_iter(steps.iter().filter_map(Step::new_head)),
                own.cancel,
            )?;
            Ok((steps, pack))
        });
        Ok(planning.await?)
    }
}
