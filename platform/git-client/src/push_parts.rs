//! Splitting a push whose pack is larger than a remote accepts.
//!
//! Each part is as many whole updates as fit. A branch that does not fit alone advances along its first
//! parents. The history below a tag or a large merge goes to temporary branches, which the last part
//! deletes; after an interruption, the next push prunes them.

use std::collections::{BTreeMap, HashSet};
use std::io::{self, Write};
use std::sync::atomic::AtomicBool;

use domain::Failure;
use git_id::{ObjectId, RefName};
use git_pack::{History, Kind, NoProgress, Objects, PackOptions, Selection, WriteError, plan};
use git_serve::RefCommand;
use git_store::{View, ViewError};
use git_wire::Service;

use crate::advertisement::Advertisement;
use crate::lfs::scan::known_commits;
use crate::limits::{PUSH_PARTS, TRANSFER_TIMEOUT};
use crate::push::{pack_options, send};
use crate::transport::Connection;
use crate::{ClientError, GitClient, Remote};

/// The start of the names of temporary branches.
const TEMPORARY: &str = "devflow-partial-";

/// Returns whether a ref is a temporary branch that an interrupted push has left.
pub(crate) fn is_temporary(name: &RefName, id: ObjectId) -> bool {
    let suffix = name.as_branch().and_then(|it| it.strip_prefix(TEMPORARY));
    suffix.is_some_and(|it| it == id.to_string())
}

/// The next push.
enum Part {
    /// This many of the pending updates.
    Updates(usize),
    /// A commit below the first of them.
    Commit {
        id: ObjectId,
        /// Whether only first parents lead to it.
        is_on_branch: bool,
    },
}

impl GitClient {
    /// Sends updates in as many pushes as they need. After a rejection, the others are still sent.
    pub(crate) async fn push_parts(
        &self,
        remote: &Remote,
        view: &View,
        advertised: &Advertisement,
        mut pending: Vec<RefCommand>,
        limit: u64,
    ) -> Result<(), ClientError> {
        sort(&mut pending, view.refs().head_target());
        let (mut refs, mut rejection) = (advertised.refs.refs.clone(), None);
        let options = pack_options(advertised);
        for _ in 0..PUSH_PARTS {
            let Some(first) = pending.first().cloned() else {
                return rejection.map_or(Ok(()), Err);
            };
            let wants = Vec::from_iter(pending.iter().map(|it| it.new));
            let haves = refs.values().copied().collect();
            let part = view.run_with_timeout(TRANSFER_TIMEOUT, move |services| {
                let splitter = Splitter {
                    objects: services.objects,
                    cancel: services.cancel,
                    haves,
                    options,
                    limit,
                };
                Ok(splitter.next_part(&wants))
            });
            let part = part.await??;
            let commands = match part {
                Part::Updates(count) => pending.drain(..count).collect(),
                Part::Commit { id, is_on_branch } => {
                    let mut command = RefCommand { new: id, ..first };
                    if !is_on_branch || command.name.as_branch().is_none() {
                        let name = RefName::branch(&format!("{TEMPORARY}{id}"));
                        command.name = name.map_err(|it| ClientError::Protocol(it.to_string()))?;
                        let (name, new) = (command.name.clone(), ObjectId::null(id.kind()));
                        command.old = new;
                        pending.push(RefCommand { name, old: id, new });
                    } else {
                        pending[0].old = id;
                    }
                    vec![command]
                }
            };
            match Box::pin(self.push_part(remote, view, commands, &mut refs)).await {
                Err(error @ ClientError::Rejected(_)) => {
                    rejection.get_or_insert(error);
                    if matches!(part, Part::Commit { .. }) {
                        pending.remove(0);
                    }
                }
                result => result?,
            }
        }
        let problem = format!("the repository needs more than {PUSH_PARTS} pushes");
        Err(ClientError::Protocol(problem))
    }

    /// Connects and sends one part, and notes in `refs` what the remote has then.
    pub(crate) async fn push_part(
        &self,
        remote: &Remote,
        view: &View,
        mut commands: Vec<RefCommand>,
        refs: &mut BTreeMap<RefName, ObjectId>,
    ) -> Result<(), ClientError> {
        let (mut connection, advertised) =
            Connection::open(&self.http, remote, Service::ReceivePack).await?;
        refs.clone_from(&advertised.refs.refs);
        let null = ObjectId::null(advertised.refs.hash);
        let present = |it: &RefCommand| refs.get(&it.name).copied().unwrap_or(null);
        commands.retain(|it| present(it) != it.new);
        if let Some(changed) = commands.iter().find(|it| present(it) != it.old) {
            return Err(ClientError::RemoteChanged(changed.name.to_string()));
        }
        if !commands.is_empty() {
            Box::pin(send(&mut connection, view, &advertised, &commands)).await?;
        }
        connection.close().await;
        refs.extend(commands.into_iter().map(|it| (it.name, it.new)));
        refs.retain(|_, id| !id.is_null());
        Ok(())
    }
}

/// Puts the default branch before other updates, since hosts adopt the first branch that they get.
/// Deletions come last, so that their commits are not sent again, unless `a` must give way to `a/b`.
fn sort(commands: &mut [RefCommand], head: Option<&RefName>) {
    let parents = |name: &RefName| {
        let ends = name.as_str().match_indices('/');
        Vec::from_iter(ends.map(|(end, _)| name.as_str()[..end].to_owned()))
    };
    let created = commands.iter().filter(|it| it.old.is_null());
    let directories: HashSet<_> = created.clone().flat_map(|it| parents(&it.name)).collect();
    let names: HashSet<_> = created.map(|it| it.name.as_str().to_owned()).collect();
    commands.sort_by_cached_key(|it| {
        if !it.new.is_null() {
            return if Some(&it.name) == head { 1 } else { 2 };
        }
        let is_in_the_way = directories.contains(it.name.as_str())
            || parents(&it.name).iter().any(|it| names.contains(it));
        if is_in_the_way { 0 } else { 3 }
    });
}

/// Measures packs for a remote that has `haves`. It blocks.
struct Splitter<'a> {
    objects: &'a Objects,
    cancel: &'a AtomicBool,
    haves: Vec<ObjectId>,
    options: PackOptions,
    limit: u64,
}

impl Splitter<'_> {
    /// Chooses the next push for the new values of the pending updates.
    fn next_part(&self, wants: &[ObjectId]) -> Result<Part, ClientError> {
        match longest(wants.len(), |count| self.fits(&wants[..count]))? {
            0 => self.split_history(wants[0]),
            count => Ok(Part::Updates(count)),
        }
    }

    fn split_history(&self, tip: ObjectId) -> Result<Part, ClientError> {
        let objects = self.objects;
        let known = known_commits(objects, &self.haves, self.cancel).map_err(ViewError::from)?;
        let commit = objects.peel(&tip).map_err(ViewError::from)?.unwrap_or(tip);
        let header = objects.header(&commit).map_err(ViewError::from)?;
        if header.is_none_or(|it| it.kind != Kind::Commit) || known.contains(&commit) {
            return Ok(Part::Updates(1));
        }
        let (mut history, mut start, mut is_on_branch) = (History::new(objects), commit, true);
        let id = loop {
            let (mut chain, mut parents) = (Vec::new(), vec![start]);
            while let Some(&id) = parents.first().filter(|id| !known.contains(id)) {
                chain.push(id);
                parents = history.parents(&id).map_err(ViewError::from)?.1;
            }
            chain.reverse();
            let count = longest(chain.len(), |count| self.fits(&chain[count - 1..count]))?;
            // `parents` are now those of the oldest commit.
            match parents.into_iter().find(|id| !known.contains(id)) {
                Some(merged) if count == 0 => (start, is_on_branch) = (merged, false),
                _ => break chain[count.saturating_sub(1)],
            }
        };
        Ok(match id == commit {
            true => Part::Updates(1),
            false => Part::Commit { id, is_on_branch },
        })
    }

    /// Returns whether the pack for some objects is within the limit, by writing it to nowhere.
    fn fits(&self, wants: &[ObjectId]) -> Result<bool, ClientError> {
        let selection = Selection {
            wants: wants.iter().copied().filter(|id| !id.is_null()).collect(),
            haves: self.haves.clone(),
            ..Selection::default()
        };
        if selection.wants.is_empty() {
            return Ok(true);
        }
        let planned = plan(
            self.objects,
            &selection,
            &self.options,
            &NoProgress,
            self.cancel,
        );
        let planned = planned.map_err(|error| ClientError::local(&error, Failure::Internal))?;
        match planned.write(&mut Budget(self.limit), &NoProgress, self.cancel) {
            Ok(_) => Ok(true),
            Err(WriteError::Output(_)) => Ok(false),
            Err(error) => Err(ClientError::local(&error, Failure::Internal)),
        }
    }
}

/// Returns the highest count from 1 to `all` that fits, or 0.
fn longest(
    all: usize,
    fits: impl Fn(usize) -> Result<bool, ClientError>,
) -> Result<usize, ClientError> {
    if fits(all)? {
        return Ok(all);
    } else if all == 1 || !fits(1)? {
        return Ok(0);
    }
    let (mut good, mut bad) = (1, all);
    while bad - good > 1 {
        let middle = good.midpoint(bad);
        match fits(middle)? {
            true => good = middle,
            false => bad = middle,
        }
    }
    Ok(good)
}

/// Discards bytes, and fails after this many.
struct Budget(u64);

impl Write for Budget {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let left = self.0.checked_sub(bytes.len() as u64);
        self.0 = left.ok_or(io::ErrorKind::FileTooLarge)?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
