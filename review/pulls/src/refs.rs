//! The refs `refs/pull/N/head` and `refs/pull/N/merge`: computing, writing and protecting them.

use std::collections::HashSet;

use async_trait::async_trait;
use domain::{DbError, Forge, Repository, RepositoryKey, Unit, Viewer};
use git_id::{ObjectId, RefName};
use git_pack::{DraftPack, Objects};
use git_serve::{RefRejection, RefSnapshot};
use git_services::CachedServices;
use git_store::{
    Borrowed, CheckError, CommitWriteError, EditContext, IncomingPush, PushCheck, PushOrigin,
    RefUpdate, Verdict, View,
};
use platform_db::{Db, SqlBuilder, sql};

use crate::error::Result;
use crate::limits::CHUNK;
use crate::{Analysis, Pull, Pulls};

pub(crate) const PREFIX: &str = "refs/pull/";

/// Returns the `N` of `refs/pull/N/…`.
pub(crate) fn number_of(name: &RefName) -> Option<u64> {
    name.as_str()
        .strip_prefix(PREFIX)?
        .split('/')
        .next()?
        .parse()
        .ok()
}

/// Returns the commit of a branch.
pub(crate) fn tip(refs: &RefSnapshot, branch: &str) -> Option<ObjectId> {
    Some(refs.get(&RefName::branch(branch).ok()?)?.id)
}

/// Returns the update that gives one of a pull request's refs a value, unless it has it.
fn update(refs: &RefSnapshot, pull: &Pull, kind: &str, new: Option<ObjectId>) -> Option<RefUpdate> {
    let name = RefName::new(&format!("{PREFIX}{}/{kind}", pull.number())).ok()?;
    let old = refs.get(&name).map(|entry| entry.id);
    (old != new).then_some(RefUpdate { name, old, new })
}

pub(crate) fn head_update(refs: &RefSnapshot, pull: &Pull) -> Option<RefUpdate> {
    update(
        refs,
        pull,
        "head",
        (!pull.is_purged()).then_some(pull.head()),
    )
}

pub(crate) fn merge_update(refs: &RefSnapshot, pull: &Pull) -> Option<RefUpdate> {
    let is_wanted = pull.is_open() && pull.has_base_branch;
    update(
        refs,
        pull,
        "merge",
        pull.analysis.test_merge().filter(|_| is_wanted),
    )
}

/// The most replaced heads that are kept for one pull request.
const KEPT_VERSIONS: usize = 500;

fn versions_prefix(pull: &Pull) -> String {
    format!("{PREFIX}{}/replaced/", pull.number())
}

/// Returns the update that keeps a replaced head reachable, so that it can still be compared and fetched.
pub(crate) fn keep_version(refs: &RefSnapshot, pull: &Pull, old: ObjectId) -> Option<RefUpdate> {
    let has_room = refs.beginning_with(&versions_prefix(pull)).len() < KEPT_VERSIONS;
    update(refs, pull, &format!("replaced/{old}"), Some(old)).filter(|_| has_room && pull.is_open())
}

/// Returns the updates that let the replaced heads of a closed pull request go.
pub(crate) fn released_versions(refs: &RefSnapshot, pull: &Pull) -> Vec<RefUpdate> {
    let kept = refs
        .beginning_with(&versions_prefix(pull))
        .iter()
        .filter(|_| !pull.is_open());
    kept.map(|it| RefUpdate {
        name: it.name.clone(),
        old: Some(it.id),
        new: None,
    })
    .collect()
}

/// The input of an analysis.
#[derive(Debug)]
pub(crate) enum Input {
    /// The base and the head of a new pull request.
    New([ObjectId; 2]),
    /// The current base and head, and the analysis before them.
    Moved([ObjectId; 2], Analysis),
    /// The analysis of a closed pull request, which needs only its head.
    Closed(Analysis),
}

/// Analyses, and the objects that the base repository lacks for their refs.
#[derive(Debug)]
pub(crate) struct Analyzed {
    pub(crate) analyses: Vec<Analysis>,
    pub(crate) pack: DraftPack,
    /// Whether a head does not contain the one before it.
    pub(crate) is_rewritten: bool,
}

/// Analyzes pull requests into the repository of `view`. With `fork` there must be only one, whose
/// head is copied from these objects.
pub(crate) async fn analyze(
    view: &View,
    fork: Option<Objects>,
    inputs: Vec<Input>,
) -> Result<Analyzed> {
    analyze_for(Purpose::Write, view, fork, inputs).await
}

/// The purpose of an analysis.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// It is only shown, so its pack stays empty.
    Show,
    /// Its refs are written.
    Write,
}

/// Like [`analyze`], which is for [`Purpose::Write`].
pub(crate) async fn analyze_for(
    purpose: Purpose,
    view: &View,
    fork: Option<Objects>,
    inputs: Vec<Input>,
) -> Result<Analyzed> {
    let refs = view.snapshot();
    let work = move |own: &CachedServices<'_>| -> Result<Analyzed, CommitWriteError> {
        let both = Borrowed::new(own, fork.as_ref().unwrap_or(own.objects))?;
        let (objects, draft) = (&both.objects, &both.draft);
        let services = CachedServices { objects, ..*own };
        let (mut analyses, mut is_rewritten) = (Vec::new(), false);
        for input in inputs {
            analyses.push(match input {
                Input::New(tips) => Analysis::compute(&services, draft, tips, None)?,
                Input::Moved([base, head], previous)
                    if previous.purged_head.is_some() && head == previous.head =>
                {
                    Analysis { base, ..previous }
                }
                Input::Moved(tips, previous) if objects.contains(&tips[1]) => {
                    let old = previous.head;
                    is_rewritten |= old != tips[1]
                        && previous.purged_head.is_none()
                        && objects.contains(&old)
                        && !git_services::Services::merge_bases(&services, &old, &tips[1])?
                            .contains(&old);
                    Analysis::compute(&services, draft, tips, Some(&previous))?
                }
                // The fork was deleted before an interrupted copy of the head could be repeated.
                Input::Moved([base, _], previous) => Analysis {
                    base,
                    test_merge: None,
                    ..previous
                },
                Input::Closed(analysis) => Analysis {
                    test_merge: None,
                    ..analysis
                },
            });
        }
        let merges: Vec<_> = analyses.iter().filter_map(Analysis::test_merge).collect();
        let head = analyses.first().map(|analysis| analysis.head);
        let pack = match head.filter(|head| fork.is_some() && objects.contains(head)) {
            _ if purpose == Purpose::Show => draft.pack(&[], own.cancel)?,
            Some(head) => {
                let context = EditContext {
                    services: own,
                    draft,
                    refs: &refs,
                };
                both.pack(&context, head, &merges)?
            }
            None => draft.pack(&merges, own.cancel)?,
        };
        Ok(Analyzed {
            analyses,
            pack,
            is_rewritten,
        })
    };
    Ok(view.run(move |services| Ok(work(services))).await??)
}

/// Like [`analyze`] for one pull request whose commits are in the repository.
pub(crate) async fn analyze_only(
    view: &View,
    tips: [ObjectId; 2],
    previous: Analysis,
) -> Result<Analysis> {
    let input = Input::Moved(tips, previous.clone());
    let mut analyzed = analyze_for(Purpose::Show, view, None, vec![input]).await?;
    Ok(analyzed.analyses.pop().unwrap_or(previous))
}

impl Pulls {
    /// Writes refs of pull requests. Returns false if one no longer has its old value.
    pub(crate) async fn write_refs(
        &self,
        repository: &Repository,
        updates: &[RefUpdate],
        pack: DraftPack,
    ) -> Result<bool> {
        if updates.is_empty() {
            return Ok(true);
        }
        let writer =
            self.state()
                .writer_for(Viewer::Anonymous, repository.clone(), PushOrigin::Server);
        let mut is_written = true;
        for outcome in writer.push_all(updates, pack).await? {
            let rejection = match outcome {
                Ok(()) => continue,
                Err(RefRejection::AtomicCause { reason }) => *reason,
                Err(rejection) => rejection,
            };
            match rejection {
                RefRejection::StaleOldValue
                | RefRejection::Exists
                | RefRejection::Missing
                | RefRejection::AtomicTransaction => is_written = false,
                rejection => return Err(CommitWriteError::Rejected(rejection).into()),
            }
        }
        Ok(is_written)
    }
}

/// Returns those of `numbers` that are pull requests of a repository.
pub(crate) async fn existing(
    db: &Db,
    repository: RepositoryKey,
    mut numbers: Vec<u64>,
) -> Result<HashSet<u64>, DbError> {
    numbers.dedup();
    let mut found = HashSet::new();
    for numbers in numbers.chunks(CHUNK) {
        let select = sql!(
            "SELECT number FROM pulls WHERE repository_id = $1",
            repository
        );
        let select = SqlBuilder::new(select)
            .push_in("AND number", numbers)
            .build();
        found.extend(db.fetch_all::<u64>(select).await?);
    }
    Ok(found)
}

/// Keeps clients from writing the refs of pull requests. Other `refs/pull/*`, such as those of a
/// mirror, are ordinary refs.
#[derive(Debug)]
pub(crate) struct ReadOnlyRefs {
    pub(crate) forge: Forge,
}

#[async_trait]
impl PushCheck for ReadOnlyRefs {
    async fn check(&self, push: &IncomingPush<'_>) -> Result<Vec<Verdict>, CheckError> {
        let numbers: Vec<_> = push
            .updates
            .iter()
            .map(|update| number_of(&update.name))
            .collect();
        let pushed: Vec<u64> = numbers.iter().flatten().copied().collect();
        let is_exempt = pushed.is_empty()
            || push.origin == PushOrigin::Server
            || push.repository.git_unit() != Unit::Code;
        let taken = match is_exempt {
            true => HashSet::new(),
            false => existing(&self.forge.db, push.repository.key, pushed).await?,
        };
        let verdict = |number: Option<u64>| match number.filter(|number| taken.contains(number)) {
            Some(number) => Verdict::Deny(format!(
                "the refs of pull request #{number} are read-only; push to its head branch instead"
            )),
            None => Verdict::Allow,
        };
        Ok(numbers.into_iter().map(verdict).collect())
    }
}
