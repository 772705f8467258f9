//! Searches the commits, tags and files of a repository or its wiki.

use std::collections::HashSet;
use std::ops::ControlFlow;
use std::sync::atomic::{AtomicBool, Ordering};

use domain::lfs::parse_pointer;
use domain::{Failure, Repository, RepositoryKey};
use git_id::ObjectId;
use git_pack::{Kind, Objects, ReadError};
use git_services::{Mode, Range, visit_changes};
use git_store::View;
use platform_db::{Batch, Statement};
use platform_jobs::{Job, JobError, Lane, Progress, RefsPushed};
use serde::{Deserialize, Serialize};

use super::PublishedModule;
use super::candidates::{Candidates, FILE_BYTES};
use crate::history::{JOB_COMMITS, SCAN_TIMEOUT, parse};

/// The commits and bytes after which a round leaves the rest to the next one. The first round of a push is short, because
/// it runs among the ordinary jobs.
const ROUND: (usize, u64) = (2000, 256 << 20);
const PUSH_ROUND: (usize, u64) = (100, 16 << 20);

/// The candidates after which a round does the same.
const ROUND_CANDIDATES: usize = 1000;

/// One round of the search of a range.
#[derive(Serialize, Deserialize)]
pub(super) struct SearchCommits {
    repository: RepositoryKey,
    is_wiki: bool,
    tips: Vec<String>,
    known: Vec<String>,
}

impl Job for SearchCommits {
    const NAME: &'static str = "credentials.search_commits";
    const IS_SCAN: bool = true;
    const LANE: Lane = Lane::Bulk;

    fn owner(&self) -> Option<Statement> {
        Some(self.repository.owner_query())
    }
}

/// A round in progress. Its functions block.
struct Round<'a> {
    objects: &'a Objects,
    cancel: &'a AtomicBool,
    seen: HashSet<ObjectId>,
    bytes: u64,
    candidates: usize,
    /// The candidates of each commit. Those of tags have none.
    found: Vec<(Option<ObjectId>, Candidates)>,
}

impl Round<'_> {
    /// Searches the newest commits of a range, and returns the tips of the others.
    fn range(
        &mut self,
        range: &Range,
        (commits, bytes): (usize, u64),
    ) -> Result<Vec<ObjectId>, ReadError> {
        let mut found = Candidates::default();
        for tip in &range.tips {
            self.tip(*tip, &mut found)?;
        }
        self.keep(None, found);
        let (commits, mut rest) = range.list(self.objects, commits, self.cancel)?;
        for (index, (id, parents)) in commits.iter().enumerate() {
            if index > 0 && (self.bytes > bytes || self.candidates > ROUND_CANDIDATES) {
                let left = &commits[index..];
                let reached: HashSet<_> = left.iter().flat_map(|link| &link.1).collect();
                rest.extend(left.iter().map(|link| link.0));
                rest.retain(|id| !reached.contains(id));
                break;
            }
            let mut found = Candidates::default();
            self.object(id, &mut found)?;
            let before = parents
                .first()
                .map(|it| self.objects.commit(it))
                .transpose()?
                .flatten();
            if let Some(commit) = self.objects.commit(id)? {
                self.files(before.map(|it| it.tree), commit.tree, &mut found)?;
            }
            self.keep(Some(*id), found);
        }
        Ok(rest)
    }

    /// Searches what a ref points to, down to its commit: tags, or a tagged file or tree.
    fn tip(&mut self, mut id: ObjectId, found: &mut Candidates) -> Result<(), ReadError> {
        loop {
            match self.objects.header(&id)?.map(|it| it.kind) {
                None | Some(Kind::Commit) => return Ok(()),
                Some(Kind::Tree) => return self.files(None, id, found),
                Some(Kind::Blob | Kind::Tag) => self.object(&id, found)?,
            }
            match self.objects.tag(&id)? {
                Some(tag) => id = tag.target,
                None => return Ok(()),
            }
        }
    }

    fn files(
        &mut self,
        before: Option<ObjectId>,
        after: ObjectId,
        found: &mut Candidates,
    ) -> Result<(), ReadError> {
        let (objects, cancel) = (self.objects, self.cancel);
        let walk = visit_changes(
            objects,
            before.as_ref(),
            Some(&after),
            cancel,
            &mut |change| {
                if let Some(side) = change.after {
                    found.search(&side.path);
                    self.object(&side.id, found)?;
                }
                Ok(ControlFlow::Continue(()))
            },
        );
        match walk {
            Err(ReadError::TooLarge(_)) => self.whole_tree(after, found),
            walk => walk,
        }
    }

    /// Searches the names and files of a tree whose paths are too many to visit. It reads each object once, however
    /// many paths lead to it.
    fn whole_tree(&mut self, root: ObjectId, found: &mut Candidates) -> Result<(), ReadError> {
        let mut open = Vec::from_iter(self.seen.insert(root).then_some(root));
        while let Some(id) = open.pop() {
            if self.cancel.load(Ordering::Relaxed) {
                return Err(ReadError::Cancelled);
            }
            let entries = self.objects.tree(&id)?;
            for entry in entries.ok_or(ReadError::Missing { id, referrer: None })? {
                found.search(&entry.name);
                if Mode::of(entry.mode) != Mode::Directory {
                    self.object(&entry.id, found)?;
                } else if self.seen.insert(entry.id) {
                    open.push(entry.id);
                }
            }
        }
        Ok(())
    }

    fn object(&mut self, id: &ObjectId, found: &mut Candidates) -> Result<(), ReadError> {
        if self.cancel.load(Ordering::Relaxed) {
            return Err(ReadError::Cancelled);
        }
        // The commit of a submodule has no header here.
        if self.seen.insert(*id)
            && self
                .objects
                .header(id)?
                .is_some_and(|it| it.size <= FILE_BYTES)
            && let Some(object) = self.objects.read(id)?
        {
            self.bytes += found.search_file(&object.data);
            let file = parse_pointer(&object.data).filter(|it| it.size <= FILE_BYTES);
            found.lfs_files.extend(file.map(|it| it.id.to_string()));
        }
        Ok(())
    }

    fn keep(&mut self, commit: Option<ObjectId>, found: Candidates) {
        if found.count() > 0 {
            self.candidates += found.count();
            self.found.push((commit, found));
        }
    }
}

impl PublishedModule {
    /// Opens a repository or wiki, unless it was never created.
    async fn open(&self, repository: &Repository) -> Result<Option<View>, JobError> {
        match View::open(&self.state.git, repository).await {
            Err(error) if error.failure() == Failure::NotFound => Ok(None),
            view => Ok(Some(view?)),
        }
    }

    /// Requests the search of all refs of a repository and its wiki. A fork leaves out what its parent shows too.
    pub(super) async fn request_history(&self, repository: &Repository) -> Result<(), JobError> {
        let mut known = Vec::new();
        if let Some(parent) = repository.fork_of
            && let Some(parent) = self.exposed(parent).await?
            && let Some(view) = self.open(&parent).await?
        {
            known.extend(view.refs().tips());
        }
        for (part, known) in [(repository.clone(), known), (repository.wiki(), Vec::new())] {
            if let Some(view) = self.open(&part).await? {
                let tips = Vec::from_iter(view.refs().refs().iter().map(|it| it.id));
                self.request_range(&part, &Range { tips, known }).await?;
            }
        }
        Ok(())
    }

    async fn request_range(&self, part: &Repository, range: &Range) -> Result<(), JobError> {
        let text = |ids: &[ObjectId]| {
            Vec::from_iter(ids.iter().take(JOB_COMMITS).map(ObjectId::to_string))
        };
        for tips in range.tips.chunks(JOB_COMMITS) {
            let job = SearchCommits {
                repository: part.key,
                is_wiki: part.is_wiki(),
                tips: text(tips),
                known: text(&range.known),
            };
            let mut batch = Batch::new();
            job.enqueue(&self.db, &mut batch)?;
            self.db.execute(batch).await?;
        }
        Ok(())
    }

    /// Runs one round, reports what it finds and requests the next one.
    async fn round(
        &self,
        repository: &Repository,
        (part, view): (&Repository, View),
        range: Range,
        limits: (usize, u64),
    ) -> Result<Progress, JobError> {
        let known = range.known.clone();
        let search = view.run_with_timeout(SCAN_TIMEOUT, move |services| {
            let mut round = Round {
                objects: services.objects,
                cancel: services.cancel,
                seen: HashSet::new(),
                bytes: 0,
                candidates: 0,
                found: Vec::new(),
            };
            let rest = round.range(&range, limits)?;
            Ok((round.found, rest))
        });
        let (found, tips) = search.await?;
        for (commit, candidates) in found {
            let page = match commit {
                _ if part.is_wiki() => "wiki".to_owned(),
                Some(commit) => format!("commit/{commit}"),
                None => "tags".to_owned(),
            };
            self.report(repository, &page, candidates).await?;
        }
        self.request_range(part, &Range { tips, known }).await?;
        Ok(Progress::Done)
    }

    pub(super) async fn search_commits(self, job: SearchCommits) -> Result<Progress, JobError> {
        let Some(repository) = self.exposed(job.repository).await? else {
            return Ok(Progress::Done);
        };
        let part = if job.is_wiki {
            repository.wiki()
        } else {
            repository.clone()
        };
        let Some(view) = self.open(&part).await? else {
            return Ok(Progress::Done);
        };
        let range = Range {
            tips: parse(&job.tips),
            known: parse(&job.known),
        };
        Box::pin(self.round(&repository, (&part, view), range, ROUND)).await
    }

    /// Searches what a push adds to any ref, even if a later push has removed it.
    pub(super) async fn after_push(self, push: RefsPushed) -> Result<Progress, JobError> {
        let tips = parse(push.updates.iter().filter_map(|it| it.new.as_ref()));
        if tips.is_empty() {
            return Ok(Progress::Done);
        }
        let repositories = &self.state.forge.repositories;
        let part = match repositories.by_storage(push.repository).await? {
            None => repositories.wiki_by_storage(push.repository).await?,
            found => found,
        };
        let Some(part) = part.filter(super::is_exposed) else {
            return Ok(Progress::Done);
        };
        let (Some(repository), Some(view)) =
            (self.exposed(part.key).await?, self.open(&part).await?)
        else {
            return Ok(Progress::Done);
        };
        let mut known = parse(push.updates.iter().filter_map(|it| it.old.as_ref()));
        let default = view.refs().head_target().map(|name| name.as_str());
        // The default branch is searched by its own pushes.
        if push
            .updates
            .iter()
            .all(|it| Some(it.name.as_str()) != default)
        {
            known.extend(view.refs().head_id());
        }
        Box::pin(self.round(
            &repository,
            (&part, view),
            Range { tips, known },
            PUSH_ROUND,
        ))
        .await
    }
}

#[cfg(test)]
mod tests {
    use git_id::HashKind;
    use git_pack::{Draft, TreeEntry};

    use super::*;

    #[test]
    fn a_tree_with_countless_paths_is_searched_completely() {
        let draft = Draft::new(&Objects::empty(HashKind::Sha1), 1 << 20);
        let token = |digit: &str| format!("dft_{}", digit.repeat(40)).into_bytes();
        let (id, name) = (draft.make(Kind::Blob, token("1")).unwrap(), token("2"));
        let mode = 0o100_644;
        let mut root = draft.make_tree(vec![TreeEntry { mode, name, id }]).unwrap();
        for _ in 0..64 {
            let directory = |name| TreeEntry {
                mode: 0o040_000,
                name: vec![name],
                id: root,
            };
            let entries = vec![directory(b'a'), directory(b'b')];
            root = draft.make_tree(entries).unwrap();
        }
        let cancel = AtomicBool::new(false);
        let mut round = Round {
            objects: draft.objects(),
            cancel: &cancel,
            seen: HashSet::new(),
            bytes: 0,
            candidates: 0,
            found: Vec::new(),
        };
        let mut found = Candidates::default();
        round.whole_tree(root, &mut found).unwrap();
        assert_eq!(found.hashes.len(), 2);
    }
}
