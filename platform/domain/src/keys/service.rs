use std::sync::Arc;

use platform_db::{Db, DbError};

use crate::KeyId;
use crate::automations::Automations;
use crate::last_used::LastUsed;

/// The keys. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Keys {
    pub(crate) db: Db,
    pub(super) automations: Automations,
    pub(super) last_used: Arc<LastUsed<KeyId>>,
}

impl Keys {
    pub(crate) fn new(db: Db, automations: Automations) -> Self {
        Self {
            db,
            automations,
            last_used: Arc::new(LastUsed::for_keys()),
        }
    }

    /// Writes the last-used times that have gathered. Call it every minute or
    /// so and at the end; a crash in between forgets them.
    #[boxed::future]
    pub async fn flush_last_used(&self) -> Result<(), DbError> {
        self.last_used.flush(&self.db).await
    }
}
