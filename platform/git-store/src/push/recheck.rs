use std::sync::atomic::AtomicBool;

use git_id::ObjectId;
use git_pack::{ConnectivityError, check_connected};
use git_serve::{CommitError, Push};

use super::commit::PeelError;
use super::session::{PushContext, not_stored};

/// The rejection for a push that depends on objects that maintenance has just pruned.
pub(super) const OBJECTS_PRUNED_MESSAGE: &str =
    "objects that it builds on were dropped meanwhile, since no reference reached them; push again";

impl PushContext {
    /// Repeats the connectivity check against the current objects. Returns their version, or `None`
    /// if objects that the push depends on are gone.
    pub(super) async fn recheck(&self, push: &Push) -> Result<Option<u64>, CommitError> {
        let refs = self.cache.refs(&self.entry).await.map_err(not_stored)?;
        let objects = self.cache.objects(&self.entry, refs.version).await;
        let objects = objects.map_err(not_stored)?;
        let pack = push.pack.as_ref().map(|pack| pack.pack.clone());
        let new_ids = push.commands.iter().map(|command| command.new);
        let tips: Vec<ObjectId> = new_ids.filter(|new| !new.is_null()).collect();
        let known: Vec<ObjectId> = refs.snapshot.tips().collect();
        let check = move || -> Result<bool, PeelError> {
            let objects = match pack {
                Some(pack) => objects.with_pack(&pack)?,
                None => objects,
            };
            match check_connected(&objects, &tips, &known, &AtomicBool::new(false)) {
                Ok(()) => Ok(true),
                Err(ConnectivityError::Read(error)) => Err(error.into()),
                Err(_) => Ok(false),
            }
        };
        let checked = self.cache.blocking("check a push again", check).await;
        let is_connected = checked.map_err(not_stored)?.map_err(not_stored)?;
        Ok(is_connected.then_some(refs.version))
    }
}
