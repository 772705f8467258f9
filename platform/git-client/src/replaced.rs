//! Keeping the tips that a fetch replaces or deletes.
//!
//! Whether an update loses commits is known only once its pack is stored. So the push that applies it
//! also gives the old value a pending ref. A second push then deletes that ref, and keeps the tip under
//! its final name if it would be lost. After a crash between the two, the next fetch does that.

use domain::Repository;
use domain::audit::Event;
use git_id::{ObjectId, RefName};
use git_pack::{Kind, ReadError};
use git_serve::{RefCommand, RefSnapshot};
use git_services::{CachedServices, Services as _};
use git_store::View;

use crate::lfs::scan::known_commits;
use crate::limits::{REFS_PER_ROUND, TIPS_PER_EVENT, TRANSFER_TIMEOUT};
use crate::refspec::by_name;
use crate::{ClientError, FetchOptions, GitClient};

const KEPT: &str = "refs/replaced/";
const PENDING: &str = "refs/replacing/";

/// A former value of a branch or a tag, kept as `refs/replaced/heads/NAME/ID` or `refs/replaced/tags/NAME/ID`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplacedTip {
    /// The ref that keeps it.
    pub keeper: RefName,
    /// The commit or tag object.
    pub id: ObjectId,
}

impl ReplacedTip {
    /// Lists those of a repository by name.
    pub fn list(refs: &RefSnapshot) -> impl Iterator<Item = Self> {
        refs.beginning_with(KEPT).iter().map(|it| Self {
            keeper: it.name.clone(),
            id: it.id,
        })
    }

    /// Returns the full name of the branch or tag.
    pub fn former_name(&self) -> String {
        let rest = self.keeper.as_str().strip_prefix(KEPT).unwrap_or_default();
        format!("refs/{}", rest.rsplit_once('/').map_or(rest, |it| it.0))
    }
}

/// Returns the commands that give a pending ref to each branch and tag that `commands` move or delete.
pub(crate) fn pending_refs(refs: &RefSnapshot, commands: &[RefCommand]) -> Vec<RefCommand> {
    let keep = |RefCommand { name, old, .. }: &RefCommand| {
        let rest = name.as_str().strip_prefix("refs/")?;
        let kind = rest
            .split('/')
            .next()
            .filter(|it| ["heads", "tags"].contains(it))?;
        // A name at the limit of length has no room for more.
        let name = RefName::new(&format!("{PENDING}{rest}/{old}"))
            .or_else(|_| RefName::new(&format!("{PENDING}{kind}/long-name/{old}")))
            .ok()?;
        refs.get(&name).is_none().then(|| RefCommand {
            name,
            old: ObjectId::null(old.kind()),
            new: *old,
        })
    };
    let replacing = commands.iter().filter(|it| !it.old.is_null());
    let mut pending = Vec::from_iter(replacing.filter_map(keep));
    pending.sort_by(|one, other| one.name.cmp(&other.name));
    pending.dedup_by(|one, other| one.name == other.name);
    pending
}

/// Returns whether `tip` and `commit` are commits of this repository, and the first contains the second.
pub(crate) fn contains(
    services: &CachedServices<'_>,
    tip: ObjectId,
    commit: ObjectId,
) -> Result<bool, ReadError> {
    for id in [tip, commit] {
        let header = services.objects.header(&id)?;
        if header.is_none_or(|it| it.kind != Kind::Commit) {
            return Ok(false);
        }
    }
    Ok(services.merge_bases(&tip, &commit)?.contains(&commit))
}

/// Returns the tips to keep: those of tags, and those of branches that no branch or tag contains.
async fn find_lost(view: &View, tips: Vec<ReplacedTip>) -> Result<Vec<ReplacedTip>, ClientError> {
    let mut present = by_name(view.refs());
    present.retain(|name, _| name.as_branch().or(name.as_tag()).is_some());
    let lost = view.run_with_timeout(TRANSFER_TIMEOUT, move |services| {
        let (mut lost, mut unsure) = (Vec::new(), Vec::new());
        for tip in tips {
            let name = RefName::new(&tip.former_name()).ok();
            let branch = name.filter(|it| it.as_branch().is_some());
            match branch.map(|name| present.get(&name).copied()) {
                None => lost.push(tip),
                Some(Some(new)) if contains(services, new, tip.id)? => {}
                Some(_) => unsure.push(tip),
            }
        }
        // Only deletions and force pushes need the walk through the whole history.
        if !unsure.is_empty() {
            let tips = Vec::from_iter(present.into_values());
            let reachable = known_commits(services.objects, &tips, services.cancel)?;
            lost.extend(unsure.into_iter().filter(|it| !reachable.contains(&it.id)));
        }
        Ok(lost)
    });
    Ok(lost.await?)
}

impl GitClient {
    /// Deletes the pending refs of a fetch with [`FetchOptions::keeps_replaced`]. It keeps the tips that
    /// would be lost, records them in the audit log, and returns them.
    #[boxed::future]
    pub async fn settle_replaced(
        &self,
        repository: &Repository,
        options: &FetchOptions,
    ) -> Result<Vec<ReplacedTip>, ClientError> {
        let view = View::open(&self.store, repository).await?;
        let (mut tips, mut deletions) = (Vec::new(), Vec::new());
        let null = ObjectId::null(repository.hash);
        for entry in view.refs().beginning_with(PENDING) {
            let keeper = RefName::new(&entry.name.as_str().replacen(PENDING, KEPT, 1)).ok();
            let keeper = keeper.filter(|it| view.refs().get(it).is_none());
            let id = entry.id;
            tips.extend(keeper.map(|keeper| ReplacedTip { keeper, id }));
            deletions.push(RefCommand {
                name: entry.name.clone(),
                old: id,
                new: null,
            });
        }
        if deletions.is_empty() {
            return Ok(Vec::new());
        }
        let lost = find_lost(&view, tips).await?;
        if !lost.is_empty() {
            let named = lost.iter().take(TIPS_PER_EVENT);
            let named = Vec::from_iter(named.map(|it| it.keeper.as_str())).join(" ");
            let event = Event::for_repository("repository.keep_replaced_tips", repository)
                .detail("count", lost.len())
                .detail("wiki", repository.is_wiki())
                .detail("refs", named);
            let db = &self.forge.db;
            db.execute(event.statement(db)).await?;
        }
        // The final refs come first, so that each tip has a ref at any time.
        let mut commands = Vec::from_iter(lost.iter().map(|it| RefCommand {
            name: it.keeper.clone(),
            old: null,
            new: it.id,
        }));
        commands.extend(deletions);
        for part in commands.chunks(REFS_PER_ROUND) {
            self.update_refs(repository, part.to_vec(), options).await?;
        }
        Ok(lost)
    }

    /// Deletes the ref that keeps a tip, so that maintenance can drop its commits.
    #[boxed::future]
    pub async fn delete_replaced(
        &self,
        repository: &Repository,
        tip: &ReplacedTip,
    ) -> Result<(), ClientError> {
        let event = Event::for_repository("repository.delete_replaced_tip", repository)
            .detail("wiki", repository.is_wiki())
            .detail("ref", &tip.keeper);
        let db = &self.forge.db;
        db.execute(event.statement(db)).await?;
        let command = RefCommand {
            name: tip.keeper.clone(),
            old: tip.id,
            new: ObjectId::null(repository.hash),
        };
        let options = FetchOptions::default();
        self.update_refs(repository, vec![command], &options).await
    }
}
