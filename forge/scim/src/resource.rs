//! Stored users and groups, as one provider sees them.

use domain::audit::Event;
use frontend_core::time::rfc3339;
use platform_db::{Db, Guard, SqlBuilder, Statement, sql};
use runtime::Timestamp;
use serde::{Deserialize, Deserializer};
use serde_json::{Value, json};

use crate::ScimModule;
use crate::error::{Result, ScimError};
use crate::limits::{DOCUMENT_BYTES, LOADED_MEMBERS};
use crate::protocol::attributes::Kind;
use crate::protocol::document::text;

/// The memberships that one query reads.
const MEMBERSHIP_ROWS: usize = 2000;

#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Resource {
    pub(crate) id: i64,
    pub(crate) kind: Kind,
    /// The writable attributes, without members.
    #[serde(deserialize_with = "parse_document")]
    pub(crate) document: Value,
    pub(crate) created: Timestamp,
    updated: Timestamp,
}

fn parse_document<'de, D: Deserializer<'de>>(column: D) -> Result<Value, D::Error> {
    serde_json::from_str(&String::deserialize(column)?).map_err(serde::de::Error::custom)
}

impl Resource {
    pub(crate) fn new(db: &Db, kind: Kind, document: Value) -> Self {
        let now = db.now();
        Self {
            id: db.new_id(),
            kind,
            document,
            created: now,
            updated: now,
        }
    }

    /// Returns the next version.
    pub(crate) fn revise(&self, db: &Db, document: Value) -> Self {
        let updated = db.now().max(Timestamp(self.updated.millis() + 1));
        Self {
            document,
            updated,
            ..*self
        }
    }

    pub(crate) fn name(&self) -> &str {
        text(&self.document[self.kind.name_attribute()]).unwrap_or_default()
    }

    pub(crate) fn external_id(&self) -> Option<&str> {
        text(&self.document["externalId"])
    }

    /// Returns the statement that deletes this version, and fails if there is another.
    pub(crate) fn delete(&self) -> Statement {
        let delete = "DELETE FROM scim_resources WHERE id = $1 AND updated = $2";
        sql!(delete, self.id, self.updated).guarded(Guard::Rows(1))
    }
}

/// The resources of the provider that sent a request.
#[derive(Debug)]
pub(crate) struct Directory<'a> {
    pub(crate) module: &'a ScimModule,
    pub(crate) db: &'a Db,
    pub(crate) provider: &'a str,
    /// The URL of the SCIM endpoint.
    pub(crate) base: String,
}

impl Directory<'_> {
    /// Returns a query for resources. `rest` continues its condition.
    pub(crate) fn select(&self, kind: Kind, rest: Statement) -> Statement {
        let select = "SELECT id, kind, document, created, updated FROM scim_resources \
             WHERE provider = $1 AND kind = $2";
        SqlBuilder::new(sql!(select, self.provider, kind))
            .push(rest)
            .build()
    }

    pub(crate) async fn get(&self, kind: Kind, id: &str) -> Result<Resource> {
        let query = self.select(kind, sql!("AND id = $1", id.parse::<i64>().unwrap_or(0)));
        self.db
            .fetch_optional(query)
            .await?
            .ok_or_else(|| ScimError::not_found(kind.as_str()))
    }

    /// Returns statements that store a resource, unless `previous` has changed since it was read.
    pub(crate) async fn store(
        &self,
        previous: Option<&Resource>,
        resource: &Resource,
    ) -> Result<Vec<Statement>> {
        let (kind, name, document) = (
            resource.kind,
            resource.name(),
            resource.document.to_string(),
        );
        if document.len() > DOCUMENT_BYTES {
            return Err(ScimError::invalid(format!(
                "a resource has at most {DOCUMENT_BYTES} bytes, without its members"
            )));
        }
        let key = name.to_lowercase();
        let namesake = self.select(
            kind,
            sql!("AND name_key = $1 AND id <> $2", key, resource.id),
        );
        if self
            .db
            .fetch_optional::<Resource>(namesake)
            .await?
            .is_some()
        {
            return Err(ScimError::conflict(format!(
                "the {} {name:?} is already used",
                kind.name_attribute()
            )));
        }
        let mut batch = Vec::from_iter(previous.map(Resource::delete));
        batch.push(sql!(
            "INSERT INTO scim_resources (id, provider, kind, name, name_key, external_id, document, \
             created, updated) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)",
            resource.id,
            self.provider,
            kind,
            name,
            key,
            resource.external_id(),
            document,
            resource.created,
            resource.updated,
        ));
        Ok(batch)
    }

    pub(crate) fn event(&self, action: &'static str, resource: &Resource) -> Event {
        Event::new(action, resource.name()).detail("provider", self.provider)
    }

    pub(crate) fn location(&self, kind: Kind, id: i64) -> String {
        format!("{}/{}s/{id}", self.base, kind.as_str())
    }

    /// Returns resources with their ids and metadata.
    pub(crate) async fn render(
        &self,
        resources: &[Resource],
        with_memberships: bool,
    ) -> Result<Vec<Value>> {
        let (mut rendered, mut budget) = (Vec::new(), LOADED_MEMBERS);
        for resource in resources {
            let mut value = resource.document.clone();
            value["id"] = resource.id.to_string().into();
            value["meta"] = json!({
                "resourceType": resource.kind.as_str(),
                "created": rfc3339(resource.created),
                "lastModified": rfc3339(resource.updated),
                "location": self.location(resource.kind, resource.id),
            });
            if with_memberships {
                let memberships = self.memberships(resource, budget).await?;
                budget -= memberships.len();
                value[resource.kind.membership_attribute()] = memberships.into();
            }
            rendered.push(value);
        }
        Ok(rendered)
    }

    /// Returns a group's members or a user's groups. Fails if there are more than `limit`.
    pub(crate) async fn memberships(
        &self,
        resource: &Resource,
        limit: usize,
    ) -> Result<Vec<Value>> {
        let (own, other, kind) = match resource.kind {
            Kind::User => ("resource_id", "group_id", Kind::Group),
            Kind::Group => ("group_id", "resource_id", Kind::User),
        };
        let query = format!(
            "SELECT r.id, r.name FROM scim_members m JOIN scim_resources r ON r.id = m.{other} \
             WHERE m.{own} = $1 AND m.{other} > $2 ORDER BY m.{other} LIMIT {MEMBERSHIP_ROWS}"
        );
        let (mut all, mut after) = (Vec::new(), 0_i64);
        loop {
            let rows: Vec<(i64, String)> = self
                .db
                .fetch_all(sql!(query.as_str(), resource.id, after))
                .await?;
            for (id, name) in &rows {
                let location = self.location(kind, *id);
                all.push(json!({ "value": id.to_string(), "display": name, "$ref": location }));
                after = *id;
            }
            if all.len() > limit {
                let advice = "lower count, or use excludedAttributes=members";
                return Err(ScimError::bad(
                    "tooMany",
                    format!("more than {LOADED_MEMBERS} members: {advice}"),
                ));
            }
            if rows.len() < MEMBERSHIP_ROWS {
                return Ok(all);
            }
        }
    }
}
