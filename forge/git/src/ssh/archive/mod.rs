//! `git archive --remote`: git-upload-archive(1).
//!
//! As in git without `uploadarchive.allowUnreachable`, only the current target of a ref, or a
//! directory in it, can be archived.

mod arguments;

use bytes::BytesMut;
use domain::audit::{Actor, Event};
use frontend_core::admission::Cost;
use frontend_core::error::{error_chain, public_message};
use frontend_core::limits::ARCHIVE_PIECES;
use frontend_core::request::{NEVER, Pipe};
use git_id::{ObjectId, RefName};
use git_pack::{Objects, ReadError};
use git_serve::{Packets, RefSnapshot, ServeError};
use git_services::{ArchiveError, Format};
use git_store::{View, ViewError};
use git_wire::pkt::{Packet, put_data, put_flush};
use git_wire::sideband::{Band, Sideband};
use tokio::io::{AsyncWrite, AsyncWriteExt};
use tokio::sync::{mpsc, oneshot};

use crate::limits::{ARCHIVE_ARGUMENT_BYTES, ARCHIVE_ARGUMENTS};
use crate::smart_http::{GitError, Target, note};
use crate::ssh::call::Invocation;
use arguments::{ArchiveRequest, Arguments};

/// The sideband that git-upload-archive uses.
const SIDEBAND: Sideband = Sideband::Large;

/// The reason why no complete archive was sent.
#[derive(Debug)]
enum ArchiveFailure {
    /// An error message to send to the client.
    Message(String),
    /// The session cannot continue.
    Aborted(ServeError),
}

impl From<ServeError> for ArchiveFailure {
    fn from(error: ServeError) -> Self {
        Self::Aborted(error)
    }
}

/// Serves one archive.
pub(super) async fn archive(
    invocation: Invocation<'_>,
) -> Result<Result<(), ServeError>, GitError> {
    let Target::Existing(repository) = &invocation.target else {
        return Err(GitError::not_found());
    };
    let cost = Cost::of_fetch(invocation.state.git.cache.stored_bytes(repository.storage));
    let view = View::open(&invocation.state.git, repository).await?;
    let (viewer, address) = (&invocation.context.viewer, Actor::current().address);
    let event = Event::for_git("git.archive", repository, viewer, address);
    let Invocation {
        state,
        tenant,
        input,
        mut output,
        ..
    } = invocation;
    let mut packets = Packets::new(input);
    let words = read_arguments(&mut packets).await;
    // Take the permit only after reading the arguments, so that a silent client holds none.
    let _permit = state.fetches.enter(tenant, cost).await?;
    let sending = async {
        let words = words?;
        let mut out = BytesMut::new();
        put_data(&mut out, b"ACK\n");
        put_flush(&mut out);
        write(&mut output, &mut out).await?;
        let request = arguments::parse(&words).map_err(ArchiveFailure::Message)?;
        match request {
            ArchiveRequest::ListFormats => {
                SIDEBAND.put(&mut out, Band::Data, b"tar\ntgz\ntar.gz\nzip\n");
                Ok(write(&mut output, &mut out).await?)
            }
            ArchiveRequest::Archive(arguments) => {
                send(state, &view, arguments, event, &mut output).await
            }
        }
    };
    let sent: Result<(), ArchiveFailure> = sending.await;
    let mut out = BytesMut::new();
    let result = match sent {
        Ok(()) => {
            put_flush(&mut out);
            write(&mut output, &mut out).await
        }
        Err(ArchiveFailure::Message(message)) => {
            let text = format!("git upload-archive: {message}\n");
            SIDEBAND.put(&mut out, Band::Error, text.as_bytes());
            put_flush(&mut out);
            write(&mut output, &mut out).await
        }
        Err(ArchiveFailure::Aborted(error)) => Err(error),
    };
    note(&state.metrics, "upload-archive", &result);
    Ok(result)
}

/// Reads the client's arguments, one per packet.
async fn read_arguments<R: tokio::io::AsyncRead + Unpin>(
    packets: &mut Packets<R>,
) -> Result<Vec<String>, ArchiveFailure> {
    let (mut words, mut bytes) = (Vec::new(), 0);
    loop {
        let packet = packets.next().await?;
        let Some(packet @ Packet::Data(_)) = packet else {
            return match packet {
                Some(_) => Ok(words),
                None => Err(ServeError::ClientGone.into()),
            };
        };
        let line = packet.line().and_then(|line| str::from_utf8(line).ok());
        let word = line.and_then(|line| line.strip_prefix("argument "));
        let word =
            word.ok_or_else(|| ArchiveFailure::Message("send 'argument' packets in UTF-8".into()))?;
        bytes += word.len();
        if words.len() == ARCHIVE_ARGUMENTS || bytes > ARCHIVE_ARGUMENT_BYTES {
            let message = format!(
                "at most {ARCHIVE_ARGUMENTS} arguments of {ARCHIVE_ARGUMENT_BYTES} bytes in all"
            );
            return Err(ArchiveFailure::Message(message));
        }
        words.push(word.to_owned());
    }
}

async fn write<W: AsyncWrite + Unpin>(
    output: &mut W,
    out: &mut BytesMut,
) -> Result<(), ServeError> {
    let written = async {
        output.write_all(&out.split()).await?;
        output.flush().await
    };
    written.await.map_err(|_| ServeError::ClientGone)
}

/// Streams the archive while it is generated.
async fn send<W: AsyncWrite + Unpin>(
    state: &crate::GitState,
    view: &View,
    arguments: Arguments,
    event: Event,
    output: &mut W,
) -> Result<(), ArchiveFailure> {
    let tip = resolve_ref(view.refs(), &arguments.revision);
    let tip =
        tip.ok_or_else(|| ArchiveFailure::Message(format!("no such ref: {}", arguments.revision)))?;
    let objects = view.objects().await;
    let objects = objects.map_err(|error| ArchiveFailure::Message(public_message(&error)))?;
    let event = event.detail("ref", &arguments.revision);
    state.forge.audit.record(event.detail("object", tip));
    let (sender, mut pieces) = mpsc::channel(ARCHIVE_PIECES);
    let (done, end) = oneshot::channel();
    let Arguments {
        directory,
        mut options,
        ..
    } = arguments;
    options.context = view.format_context();
    let generate = move || {
        let result = (|| {
            let root = archive_root(&objects, tip, directory.as_deref())?;
            git_services::archive(&objects, &root, &options, &mut Pipe(sender), &NEVER)
        })();
        // The receiver is gone if the client disconnected.
        let _ = done.send(result);
    };
    state.runtime.tasks.blocking("archive", Box::new(generate));
    let mut out = BytesMut::new();
    while let Some(piece) = pieces.recv().await {
        SIDEBAND.put(&mut out, Band::Data, &piece);
        write(output, &mut out).await?;
    }
    match end.await {
        Ok(Ok(())) => Ok(()),
        Ok(Err(error)) => {
            tracing::info!(error = %error_chain(&error), "cannot generate an archive");
            Err(ArchiveFailure::Message(public_message(
                &ViewError::Archive(error),
            )))
        }
        Err(_) => Err(ArchiveFailure::Message(
            "the server is shutting down".to_owned(),
        )),
    }
}

/// Resolves a short ref name in git's order of precedence (gitrevisions(7)).
fn resolve_ref(refs: &RefSnapshot, name: &str) -> Option<ObjectId> {
    if name == "HEAD" {
        return refs.head_id();
    }
    let prefixes = ["", "refs/", "refs/tags/", "refs/heads/"];
    prefixes.iter().find_map(|prefix| {
        let name = RefName::new(&format!("{prefix}{name}")).ok()?;
        Some(refs.get(&name)?.id)
    })
}

/// Returns the object to archive: `tip` itself, or the given directory in it.
fn archive_root(
    objects: &Objects,
    tip: ObjectId,
    directory: Option<&str>,
) -> Result<ObjectId, ArchiveError> {
    let Some(path) = directory else {
        return Ok(tip);
    };
    let missing = |id| ReadError::Missing { id, referrer: None };
    let commit = objects.peel(&tip)?.unwrap_or(tip);
    let root = match objects.commit(&commit)? {
        Some(commit) => commit.tree,
        None => return Err(missing(commit).into()),
    };
    if path.is_empty() {
        return Ok(root);
    }
    let entry = objects.entry_at_path(&root, path.as_bytes())?;
    let path = path.to_owned();
    Ok(entry.ok_or(ArchiveError::NoSuchPath { path })?.id)
}

/// Parses git's name of an archive format.
fn parse_format(name: &str) -> Option<Format> {
    match name {
        "tar" => Some(Format::Tar),
        "tgz" | "tar.gz" => Some(Format::TarGz),
        "zip" => Some(Format::Zip),
        _ => None,
    }
}
