//! Pushing a repository's branches and tags to a remote.

use std::io::{self, BufWriter, Write};

use bytes::{Bytes, BytesMut};
use domain::{Failure, Repository};
use git_pack::{NoProgress, PackOptions, Selection, WriteError, plan};
use git_serve::RefCommand;
use git_store::View;
use git_wire::{Service, pkt};
use tokio::sync::mpsc;

use crate::advertisement::Advertisement;
use crate::limits::{PIECE_BYTES, PUSH_BYTES, QUEUED_PIECES, TRANSFER_TIMEOUT};
use crate::push_parts::is_temporary;
use crate::refspec::{by_name, commands};
use crate::replaced::contains;
use crate::report::read_report;
use crate::transport::{Activity, Body, Connection};
use crate::{ClientError, GitClient, LfsReport, Refspec, Remote, RemoteRefs};

/// The result of a push.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Pushed {
    /// The number of refs that were created or moved.
    pub updated: usize,
    /// The number of refs that were deleted.
    pub deleted: usize,
    /// The LFS objects of the pushed commits.
    pub lfs: LfsReport,
}

/// The updates that would make a remote's branches and tags equal to a repository's.
#[derive(Debug)]
pub struct PushPlan {
    view: View,
    advertised: Advertisement,
    commands: Vec<RefCommand>,
    forced: Vec<RefCommand>,
}

impl PushPlan {
    /// Returns the repository at the refs that would be pushed.
    pub fn view(&self) -> &View {
        &self.view
    }

    /// Returns the remote's refs before the push.
    pub fn remote(&self) -> &RemoteRefs {
        &self.advertised.refs
    }

    /// Returns the updates that take something from the remote: deletions, moved tags, and branches
    /// whose new commit does not contain the old one.
    pub fn forced(&self) -> &[RefCommand] {
        &self.forced
    }
}

impl GitClient {
    /// Compares a remote with a repository, and changes nothing. An empty repository needs no updates.
    #[boxed::future]
    pub async fn plan_push(
        &self,
        remote: &Remote,
        repository: &Repository,
    ) -> Result<PushPlan, ClientError> {
        let view = View::open(&self.store, repository).await?;
        let (connection, advertised) =
            Connection::open(&self.http, remote, Service::ReceivePack).await?;
        // What follows may take longer than the remote waits for a request.
        connection.close().await;
        advertised.require_hash(repository.hash)?;
        let (ours, theirs) = (by_name(view.refs()), &advertised.refs.refs);
        let (refspecs, prune) = (Refspec::branches_and_tags(), !ours.is_empty());
        let commands = commands(&refspecs, &ours, theirs, prune, repository.hash);
        let mut forced = commands.clone();
        forced.retain(|it| !it.old.is_null() && !is_temporary(&it.name, it.old));
        Ok(PushPlan {
            forced: without_fast_forwards(&view, forced).await?,
            view,
            advertised,
            commands,
        })
    }

    /// Carries out a plan, including its [forced](PushPlan::forced) updates. It never touches a ref
    /// that the remote has changed since. With `lfs`, the LFS objects of new commits are uploaded
    /// first. More than 1 GiB is sent in several pushes.
    #[boxed::future]
    pub async fn push(
        &self,
        remote: &Remote,
        repository: &Repository,
        plan: PushPlan,
        lfs: bool,
    ) -> Result<Pushed, ClientError> {
        self.push_with_limit(remote, repository, plan, lfs, PUSH_BYTES)
            .await
    }

    /// Like [`Self::push`], with packs of at most `pack_bytes`. A larger commit is sent alone.
    #[boxed::future]
    pub async fn push_with_limit(
        &self,
        remote: &Remote,
        repository: &Repository,
        plan: PushPlan,
        lfs: bool,
        pack_bytes: u64,
    ) -> Result<Pushed, ClientError> {
        let (view, advertised, commands) = (plan.view, plan.advertised, plan.commands);
        let mut pushed = Pushed::default();
        if commands.is_empty() {
            return Ok(pushed);
        }
        if lfs {
            let Selection { wants, haves, .. } = selection(&advertised, &commands);
            pushed.lfs = Box::pin(self.push_lfs(remote, repository, &view, wants, haves)).await?;
        }
        pushed.deleted = commands.iter().filter(|it| it.new.is_null()).count();
        pushed.updated = commands.len() - pushed.deleted;
        // A pack can be larger than what is stored, where the remote cannot use a stored delta.
        if view.objects().await?.stored_bytes() <= pack_bytes / 2 {
            let mut refs = advertised.refs.refs;
            Box::pin(self.push_part(remote, &view, commands, &mut refs)).await?;
        } else {
            Box::pin(self.push_parts(remote, &view, &advertised, commands, pack_bytes)).await?;
        }
        Ok(pushed)
    }
}

/// Removes the updates that only add commits to a branch.
async fn without_fast_forwards(
    view: &View,
    commands: Vec<RefCommand>,
) -> Result<Vec<RefCommand>, ClientError> {
    if commands.is_empty() {
        return Ok(commands);
    }
    let forced = view.run_with_timeout(TRANSFER_TIMEOUT, move |services| {
        let mut forced = Vec::new();
        for it in commands {
            if it.name.as_branch().is_none() || !contains(services, it.new, it.old)? {
                forced.push(it);
            }
        }
        Ok(forced)
    });
    Ok(forced.await?)
}

fn selection(advertised: &Advertisement, commands: &[RefCommand]) -> Selection {
    let new = commands.iter().map(|command| command.new);
    Selection {
        wants: new.filter(|id| !id.is_null()).collect(),
        haves: advertised.refs.refs.values().copied().collect(),
        ..Selection::default()
    }
}

/// Returns the kind of pack that a remote understands.
pub(crate) fn pack_options(advertised: &Advertisement) -> PackOptions {
    PackOptions {
        thin: !advertised.capabilities.has("no-thin"),
        ofs_delta: advertised.capabilities.has("ofs-delta"),
        threads: 1,
    }
}

/// Sends the commands and their pack, and reads the report.
pub(crate) async fn send(
    connection: &mut Connection,
    view: &View,
    advertised: &Advertisement,
    commands: &[RefCommand],
) -> Result<(), ClientError> {
    let offered = &advertised.capabilities;
    if !offered.has("report-status") {
        return Err(ClientError::protocol("it does not report on pushes"));
    }
    let chosen = advertised.choose(&["report-status", "side-band-64k", "quiet"]);
    let mut capabilities = format!("\0{chosen}");
    let mut head = BytesMut::new();
    for RefCommand { name, old, new } in commands {
        pkt::put_line(&mut head, format_args!("{old} {new} {name}{capabilities}"));
        capabilities.clear();
    }
    pkt::put_flush(&mut head);
    let options = pack_options(advertised);
    let (sender, pieces) = mpsc::channel(QUEUED_PIECES);
    let activity = connection.activity.clone();
    let out = PieceWriter { sender, activity };
    let selection = selection(advertised, commands);
    let writing = write_request(view, head.freeze(), selection, options, out);
    let exchange = async {
        connection.send(Body::Streamed(pieces)).await?;
        read_report(connection, commands, offered.has("side-band-64k")).await
    };
    tokio::select! {
        biased;
        Err(error) = writing => Err(error),
        result = exchange => result,
    }
}

/// Writes the commands and the pack on a blocking thread. A remote that stops reading is no error
/// here: its response says why. A pack that is cut short fails the remote's checksum test.
async fn write_request(
    view: &View,
    head: Bytes,
    selection: Selection,
    options: PackOptions,
    out: PieceWriter,
) -> Result<(), ClientError> {
    let writing = view.run_with_timeout(TRANSFER_TIMEOUT, move |services| {
        let (objects, cancel) = (services.objects, services.cancel);
        // A push that only deletes has no pack.
        let has_pack = !selection.wants.is_empty();
        let planned = has_pack.then(|| plan(objects, &selection, &options, &NoProgress, cancel));
        let planned = match planned.transpose() {
            Ok(planned) => planned,
            Err(error) => return Ok(Err(ClientError::local(&error, Failure::Internal))),
        };
        let mut out = BufWriter::with_capacity(PIECE_BYTES, out);
        let write = || {
            out.write_all(&head).map_err(WriteError::Output)?;
            if let Some(planned) = planned {
                planned.write(&mut out, &NoProgress, cancel)?;
            }
            out.flush().map_err(WriteError::Output)
        };
        Ok(match write() {
            Ok(()) | Err(WriteError::Output(_)) => Ok(()),
            Err(error) => Err(ClientError::local(&error, Failure::Internal)),
        })
    });
    writing.await?
}

/// Passes bytes from a blocking thread to a connection.
struct PieceWriter {
    sender: mpsc::Sender<io::Result<Bytes>>,
    activity: Activity,
}

impl Write for PieceWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let length = bytes.len().min(PIECE_BYTES);
        let piece = Bytes::copy_from_slice(&bytes[..length]);
        let sent = self.sender.blocking_send(Ok(piece));
        sent.map_err(|_| io::ErrorKind::BrokenPipe)?;
        self.activity.note();
        Ok(length)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
