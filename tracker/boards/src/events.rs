//! The events of an organisation's boards, which webhooks follow. As on GitHub, a repository has none.

use domain::{AccountId, ObjectChanged, RepositoryKey};
use platform_db::{Batch, Db, DbError};
use serde_json::{Value, json};

use crate::board::Board;
use crate::cards::{Card, CardId};

/// A card's id, and its issue's repository, number and whether that is a pull request.
pub(crate) type Item = (CardId, RepositoryKey, u64, bool);

impl Card {
    pub(crate) fn item(&self, id: CardId) -> Item {
        (id, self.repository.key, self.number, self.state.is_pull)
    }
}

impl Board {
    fn publish(&self, db: &Db, batch: &mut Batch, event: ObjectChanged) -> Result<(), DbError> {
        match self.is_organization {
            true => event.of_owner(AccountId(self.owner_id)).add_to(db, batch),
            false => Ok(()),
        }
    }

    pub(crate) fn announce(
        &self,
        db: &Db,
        batch: &mut Batch,
        action: &str,
        old: &Self,
    ) -> Result<(), DbError> {
        let details = json!({
            "id": self.id, "number": self.number, "title": self.name, "short_description": self.description,
            "public": self.is_public, "state": if self.is_closed { "closed" } else { "open" }, "created_at": self.created,
        });
        let event = ObjectChanged::new("projects_v2", action, details);
        self.publish(
            db,
            batch,
            event.changed("title", &old.name, &self.name).changed(
                "short_description",
                &old.description,
                &self.description,
            ),
        )
    }

    /// Announces a change of a card. `field` is the key and the name of a changed field.
    pub(crate) fn announce_card(
        &self,
        db: &Db,
        batch: &mut Batch,
        action: &str,
        item: Item,
        field: Value,
    ) -> Result<(), DbError> {
        self.publish(
            db,
            batch,
            ObjectChanged::new(
                "projects_v2_item",
                action,
                json!({ "number": self.number, "item": item, "field": field }),
            ),
        )
    }
}

/// Describes the columns as a changed field.
pub(crate) fn status() -> Value {
    json!(["status", "Status"])
}
