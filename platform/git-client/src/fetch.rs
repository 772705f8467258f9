//! Fetching refs and their objects into a repository of this forge.

use std::collections::{BTreeSet, HashSet};
use std::error::Error as _;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use domain::{Action, Failure, Repository, Viewer};
use git_id::ObjectId;
use git_pack::{Draft, Objects, ReadError, ReceiveError};
use git_serve::{PushPackError, RefCommand, RefRejection, ServeError, push_stream};
use git_store::{Authorization, PushOrigin, View, ViewError};
use git_wire::{Service, pkt};
use tokio::io::{AsyncRead, AsyncWriteExt, DuplexStream};

use crate::advertisement::Advertisement;
use crate::limits::{
    HAVES, PIECE_BYTES, QUEUED_PIECES, REFS_PER_ROUND, ROUNDS, WALKED_COMMITS, WALKED_REFS,
};
use crate::refspec::{by_name, commands};
use crate::replaced::pending_refs;
use crate::transport::{Body, Connection};
use crate::{ClientError, GitClient, Refspec, Remote, RemoteRefs};

/// The options of a fetch.
#[derive(Clone, Debug)]
pub struct FetchOptions {
    /// The refs to copy; by default all branches and tags.
    pub refspecs: Vec<Refspec>,
    /// Whether to delete the refs that a refspec covers and the remote does not have. A remote without
    /// any ref deletes nothing, because it has more likely lost its data.
    pub prune: bool,
    /// Whether to adopt the remote's default branch. That also happens if the own one is pruned.
    pub follow_head: bool,
    /// Whether the former tips of branches and tags keep a ref. The caller then calls
    /// [`GitClient::settle_replaced`].
    pub keeps_replaced: bool,
    /// The pusher that events name. It needs no permission.
    pub actor: Viewer,
    /// The push options that events carry.
    pub push_options: Vec<String>,
    /// Counts the bytes of packs as they arrive.
    pub received_bytes: Arc<AtomicU64>,
}

impl Default for FetchOptions {
    fn default() -> Self {
        Self {
            refspecs: Refspec::branches_and_tags(),
            prune: false,
            follow_head: true,
            keeps_replaced: false,
            actor: Viewer::Anonymous,
            push_options: Vec::new(),
            received_bytes: Arc::default(),
        }
    }
}

/// The result of a fetch.
#[derive(Clone, Debug, Default)]
pub struct Fetched {
    /// All refs of the remote.
    pub remote: RemoteRefs,
    /// The number of refs that were created or moved.
    pub updated: usize,
    /// The number of refs that were pruned.
    pub deleted: usize,
    /// Refs that were left out because this forge cannot store their names.
    pub skipped: Vec<String>,
}

/// The destination of a fetch and its options.
struct Fetch<'a> {
    client: &'a GitClient,
    repository: &'a Repository,
    options: &'a FetchOptions,
}

impl GitClient {
    /// Makes refs of a repository equal to those of a remote, by force. Up to
    /// 25,000 updates take effect together or not at all. It fetches no LFS objects.
    #[boxed::future]
    pub async fn fetch(
        &self,
        remote: &Remote,
        repository: &Repository,
        options: &FetchOptions,
    ) -> Result<Fetched, ClientError> {
        let fetch = Fetch {
            client: self,
            repository,
            options,
        };
        let mut fetched = Fetched::default();
        for _ in 0..ROUNDS {
            if Box::pin(fetch.round(remote, &mut fetched)).await? {
                return Ok(fetched);
            }
        }
        Err(ClientError::protocol("its refs keep changing"))
    }

    /// Applies ref updates together or not at all, and fetches their new values by id. The remote
    /// need not have a ref for them, if it allows that. The refspecs of `options` are not used.
    #[boxed::future]
    pub async fn fetch_by_id(
        &self,
        remote: &Remote,
        repository: &Repository,
        commands: Vec<RefCommand>,
        options: &FetchOptions,
    ) -> Result<(), ClientError> {
        let fetch = Fetch {
            client: self,
            repository,
            options,
        };
        let view = View::open(&self.store, repository).await?;
        let (connection, advertised) =
            Connection::open(&self.http, remote, Service::UploadPack).await?;
        advertised.require_complete(repository.hash)?;
        Box::pin(fetch.apply(connection, &view, &advertised, commands)).await
    }

    /// Applies ref updates whose objects the repository has, together or not at all.
    pub(crate) async fn update_refs(
        &self,
        repository: &Repository,
        commands: Vec<RefCommand>,
        options: &FetchOptions,
    ) -> Result<(), ClientError> {
        let fetch = Fetch {
            client: self,
            repository,
            options,
        };
        Box::pin(fetch.store_without_objects(commands)).await
    }
}

impl Fetch<'_> {
    /// Fetches one pack. Returns whether no updates remain.
    async fn round(&self, remote: &Remote, fetched: &mut Fetched) -> Result<bool, ClientError> {
        let (client, options, hash) = (self.client, self.options, self.repository.hash);
        let view = View::open(&client.store, self.repository).await?;
        let (connection, advertised) =
            Connection::open(&client.http, remote, Service::UploadPack).await?;
        advertised.require_complete(hash)?;
        let (theirs, ours) = (&advertised.refs.refs, by_name(view.refs()));
        let prunes = options.prune && !theirs.is_empty();
        let mut commands = commands(&options.refspecs, theirs, &ours, prunes, hash);
        let is_last = commands.len() <= REFS_PER_ROUND;
        commands.truncate(REFS_PER_ROUND);
        let deleted = commands.iter().filter(|it| it.new.is_null()).count();
        fetched.updated += commands.len() - deleted;
        fetched.deleted += deleted;
        let head = view.refs().head_target();
        let loses_head = commands[..deleted].iter().any(|it| Some(&it.name) == head);

        Box::pin(self.apply(connection, &view, &advertised, commands)).await?;
        if is_last && (options.follow_head || loses_head) {
            self.follow_head(&advertised.refs).await?;
        }
        let is_wanted = |name: &String| options.refspecs.iter().any(|it| it.map(name).is_some());
        fetched.skipped = Vec::from_iter(advertised.invalid_names.into_iter().filter(is_wanted));
        fetched.remote = advertised.refs;
        Ok(is_last)
    }

    /// Requests the objects that some updates need, and stores them with the updates.
    async fn apply(
        &self,
        mut connection: Connection,
        view: &View,
        advertised: &Advertisement,
        mut commands: Vec<RefCommand>,
    ) -> Result<(), ClientError> {
        let request = request(view, advertised, &commands).await?;
        if self.options.keeps_replaced {
            commands.extend(pending_refs(view.refs(), &commands));
        }
        match request {
            Some(request) => {
                connection.send(Body::Whole(request)).await?;
                self.receive(connection, commands).await
            }
            None => {
                connection.close().await;
                self.store_without_objects(commands).await
            }
        }
    }

    /// Stores the pack of a response while it arrives.
    async fn receive(
        &self,
        connection: Connection,
        commands: Vec<RefCommand>,
    ) -> Result<(), ClientError> {
        let (writer, reader) = tokio::io::duplex(PIECE_BYTES * QUEUED_PIECES);
        let copying = copy_pack(connection, writer, &self.options.received_bytes);
        match tokio::join!(copying, Box::pin(self.store(reader, commands))) {
            // The connection's error says why the pack ended early.
            (Err(error), Err(_)) => Err(error),
            (_, stored) => stored,
        }
    }

    async fn store_without_objects(&self, commands: Vec<RefCommand>) -> Result<(), ClientError> {
        if commands.is_empty() {
            return Ok(());
        }
        let empty = Draft::new(&Objects::empty(self.repository.hash), 0);
        let pack = empty.pack(&[], &AtomicBool::new(false));
        let pack = pack.map_err(ViewError::from)?.bytes;
        Box::pin(self.store(&pack[..], commands)).await
    }

    /// Pushes a pack and ref updates to the repository.
    async fn store(
        &self,
        pack: impl AsyncRead + Unpin + Send,
        commands: Vec<RefCommand>,
    ) -> Result<(), ClientError> {
        let (store, options) = (&self.client.store, self.options);
        let authorization = Authorization {
            forge: self.client.forge.clone(),
            viewer: options.actor.clone(),
            repository: self.repository.key,
            unit: self.repository.git_unit(),
            action: Action::Write,
            read_at: Duration::ZERO,
            confirmation: None,
        };
        let target = store.open_for_push(self.repository, authorization);
        let target = target.with_origin(PushOrigin::Server);
        let mut policy = store.config.policy("fetch".to_owned());
        policy.receive.deny_delete_current = false;
        let names = Vec::from_iter(commands.iter().map(|command| command.name.clone()));
        let push_options = options.push_options.clone();
        let outcomes = push_stream(&target, &policy, pack, commands, push_options).await;
        let outcomes = names.into_iter().zip(outcomes.map_err(store_error)?);
        let rejections = outcomes.filter_map(|(name, outcome)| Some((name, outcome.err()?)));
        // In an atomic push, the other updates fail only because of this one.
        let cause = rejections.min_by_key(|(_, it)| {
            matches!(
                it,
                RefRejection::AtomicPush | RefRejection::AtomicTransaction
            )
        });
        match cause {
            Some((name, rejection)) => Err(ClientError::Refused(format!("{name}: {rejection}"))),
            None => Ok(()),
        }
    }

    async fn follow_head(&self, remote: &RemoteRefs) -> Result<(), ClientError> {
        let refspecs = self.options.refspecs.iter();
        let mut mapped = refspecs.filter_map(|it| it.map(remote.head.as_ref()?.as_str()));
        let Some(head) = mapped.find_map(|name| Some(name.strip_prefix("refs/heads/")?.to_owned()))
        else {
            return Ok(());
        };
        let repositories = &self.client.forge.repositories;
        Ok(repositories.set_head(self.repository, &head).await?)
    }
}

fn store_error(error: PushPackError) -> ClientError {
    let error = match error {
        PushPackError::Refused { message } => return ClientError::Refused(message),
        PushPackError::Failed(error) => error,
    };
    let cause = error.source().and_then(|cause| cause.source());
    let damage = cause.and_then(|it| it.downcast_ref::<ReceiveError>());
    // Those with a cause are failures of this server's disk.
    let damage = damage.filter(|it| it.source().is_none() && !matches!(it, ReceiveError::NoBases));
    match (&error, damage) {
        (_, Some(damage)) => ClientError::Protocol(damage.to_string()),
        (ServeError::Commit(_) | ServeError::Repository(_), _) => {
            ClientError::local(&error, Failure::Unavailable)
        }
        _ => ClientError::local(&error, Failure::Internal),
    }
}

/// Copies the pack out of the side band, until it ends or the receiver stops.
async fn copy_pack(
    mut connection: Connection,
    mut writer: DuplexStream,
    received_bytes: &AtomicU64,
) -> Result<(), ClientError> {
    while let Some(data) = connection.band_data().await? {
        received_bytes.fetch_add(data.len() as u64, Ordering::Relaxed);
        if writer.write_all(&data).await.is_err() {
            return Ok(());
        }
    }
    drop(writer);
    connection.close().await;
    Ok(())
}

/// Builds the request for the objects that the commands need, or `None` if they need none. The
/// negotiation has a single round: everything that is likely to be common is named at once.
async fn request(
    view: &View,
    advertised: &Advertisement,
    commands: &[RefCommand],
) -> Result<Option<Bytes>, ClientError> {
    let tips: HashSet<ObjectId> = view.refs().tips().collect();
    let new = commands.iter().map(|command| command.new);
    let wants: BTreeSet<_> = new
        .filter(|id| !id.is_null() && !tips.contains(id))
        .collect();
    if wants.is_empty() {
        return Ok(None);
    }
    let mut bands = ["side-band-64k", "side-band"].into_iter();
    let band = bands.find(|band| advertised.capabilities.has(band));
    let band = band.ok_or_else(|| ClientError::protocol("it offers no side band"))?;
    let wanted = [
        band,
        "multi_ack_detailed",
        "thin-pack",
        "ofs-delta",
        "no-progress",
    ];
    let mut capabilities = format!(" {}", advertised.choose(&wanted));
    let mut out = BytesMut::new();
    for id in wants {
        pkt::put_line(&mut out, format_args!("want {id}{capabilities}\n"));
        capabilities.clear();
    }
    pkt::put_flush(&mut out);

    let old = commands.iter().map(|command| command.old);
    let moved = Vec::from_iter(old.filter(|id| !id.is_null()));
    let mut haves = match moved.is_empty() {
        true => moved,
        false => view.read(move |it| with_ancestors(it, moved)).await?,
    };
    // Branches come first in both lists, before the many refs of pull requests.
    haves.extend(advertised.refs.refs.values().filter(|id| tips.contains(id)));
    haves.extend(view.refs().tips());
    let mut seen = HashSet::new();
    for id in haves.into_iter().filter(|id| seen.insert(*id)).take(HAVES) {
        pkt::put_line(&mut out, format_args!("have {id}\n"));
    }
    pkt::put_data(&mut out, b"done\n");
    Ok(Some(out.freeze()))
}

/// Adds first parents at doubling distances to some tips, which a force push may have dropped.
fn with_ancestors(objects: &Objects, mut tips: Vec<ObjectId>) -> Result<Vec<ObjectId>, ReadError> {
    let mut ancestors = Vec::new();
    for tip in tips.iter().take(WALKED_REFS) {
        let mut id = objects.peel(tip)?.unwrap_or(*tip);
        for distance in 1..=WALKED_COMMITS {
            // A tag may name a tree or a blob.
            let commit = objects.commit(&id).ok().flatten();
            let Some(parent) = commit.and_then(|it| it.parents.first().copied()) else {
                break;
            };
            id = parent;
            if distance.is_power_of_two() {
                ancestors.push(id);
            }
        }
    }
    tips.append(&mut ancestors);
    Ok(tips)
}
