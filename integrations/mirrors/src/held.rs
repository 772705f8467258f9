//! The updates that stop a push mirror because they would destroy the remote's own work, and confirming them.

use domain::Repository;
use platform_db::{Batch, Guard, sql};
use platform_jobs::Job;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use utoipa::ToSchema;

use crate::change::event;
use crate::limits::{HELD_UPDATES, NAMED_REFS};
use crate::mirror::Mirror;
use crate::pushed_refs::{PushedRefs, fingerprint};
use crate::run::Dispatch;
use crate::{MirrorError, MirrorsModule};

/// An update that would overwrite or delete something that the mirror did not push.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
pub(crate) struct HeldUpdate {
    /// The full name of the branch or tag.
    #[serde(rename = "ref")]
    pub(crate) name: String,
    /// Its value on the remote.
    pub(crate) remote: String,
    /// Its value here; null if it would be deleted.
    pub(crate) local: Option<String>,
}

impl HeldUpdate {
    pub(crate) fn fingerprint(&self) -> String {
        fingerprint(&self.name, &self.remote)
    }
}

/// The updates that stopped the last sync.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = HeldUpdates)]
pub(crate) struct Held {
    /// Whether they are those of the wiki.
    pub(crate) wiki: bool,
    /// Their number.
    pub(crate) total: usize,
    /// The first 500. A confirmation covers only these.
    pub(crate) updates: Vec<HeldUpdate>,
}

/// Names the first of some refs, and counts the others.
pub(crate) fn name_some<'a>(names: impl Iterator<Item = &'a str>, total: usize) -> String {
    let named = Vec::from_iter(names.take(NAMED_REFS)).join(", ");
    match total.saturating_sub(NAMED_REFS) {
        0 => named,
        more => format!("{named} and {more} more"),
    }
}

impl Held {
    pub(crate) fn new(wiki: bool, mut updates: Vec<HeldUpdate>) -> Option<Self> {
        let total = updates.len();
        updates.truncate(HELD_UPDATES);
        (total > 0).then_some(Self {
            wiki,
            total,
            updates,
        })
    }

    pub(crate) fn message(&self) -> String {
        let names = name_some(self.updates.iter().map(|it| it.name.as_str()), self.total);
        format!(
            "nothing was pushed, because that would overwrite or delete the remote's {names}, which \
             this mirror did not push; fetch that work into this repository, or confirm its loss in \
             the mirror's settings"
        )
    }

    /// Returns the text that names these losses at a mirror's address.
    pub(crate) fn confirmation(&self, mirror: &Mirror) -> String {
        let mut hash = Sha256::new_with_prefix(format!("{} {} ", self.wiki, mirror.address));
        for update in &self.updates {
            hash.update(update.fingerprint());
        }
        hex::encode(&hash.finalize()[..16])
    }
}

impl Mirror {
    /// Returns the updates that wait for a confirmation.
    pub(crate) fn held(&self) -> Option<Held> {
        let json = self.held_updates.as_deref().filter(|_| self.failures > 0)?;
        serde_json::from_str(json).ok()
    }
}

impl MirrorsModule {
    /// Lets a push mirror overwrite or delete the values that `confirmation` names, and queues a sync.
    pub(crate) async fn confirm(
        &self,
        repository: &Repository,
        mirror: &Mirror,
        confirmation: &str,
    ) -> Result<(), MirrorError> {
        mirror.require_unpaused()?;
        let held = mirror.held();
        let held = held.filter(|it| it.confirmation(mirror) == confirmation);
        let held = held.ok_or(MirrorError::OtherUpdates)?;
        let update = sql!(
            "UPDATE mirrors SET held_updates = NULL, requests = requests + 1, due = $3 \
             WHERE id = $1 AND revision = $2",
            mirror.id,
            mirror.revision,
            self.db.now()
        );
        let refs = PushedRefs {
            mirror: mirror.id,
            is_wiki: held.wiki,
        };
        let fingerprints = Vec::from_iter(held.updates.iter().map(HeldUpdate::fingerprint));
        let values = held.updates.iter();
        let values = Vec::from_iter(values.map(|it| format!("{} ({})", it.name, it.remote)));
        let event = event(
            "mirror.confirm",
            repository,
            mirror.direction,
            &mirror.address,
        )
        .detail("wiki", held.wiki)
        .detail(
            "refs",
            name_some(values.iter().map(String::as_str), values.len()),
        );
        let mut batch = Batch::from(vec![
            update.guarded(Guard::Rows(1)),
            refs.insert(&Vec::from_iter(&fingerprints)),
            event.statement(&self.db),
        ]);
        Dispatch.enqueue(&self.db, &mut batch)?;
        match self.db.execute(batch).await {
            Err(error) if error.failed_guard().is_some() => Err(MirrorError::Changed),
            result => Ok(result.map(drop)?),
        }
    }
}
