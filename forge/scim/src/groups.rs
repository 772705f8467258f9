//! Creating, changing and deleting groups.

use std::collections::BTreeSet;

use platform_db::{Batch, SqlBuilder, Statement, sql};
use serde_json::{Value, json};

use crate::error::{Result, ScimError};
use crate::limits::{CHANGED_MEMBERS, LOADED_MEMBERS, STATEMENT_IDS};
use crate::protocol::attributes::Kind;
use crate::protocol::items;
use crate::protocol::patch::Patch;
use crate::resource::{Directory, Resource};
use crate::rights;

/// The start of the statement that marks members whose rights may change.
const MARK: &str =
    "UPDATE scim_accounts SET has_groups = 1, revision = revision + 1, is_pending = 1";

impl Directory<'_> {
    pub(crate) async fn create_group(&self, document: Value) -> Result<Resource> {
        self.save_group(None, &[], document).await
    }

    pub(crate) async fn replace_group(
        &self,
        group: &Resource,
        document: Value,
    ) -> Result<Resource> {
        let members = self.memberships(group, LOADED_MEMBERS).await?;
        self.save_group(Some(group), &members, document).await
    }

    /// Adding or removing a member reads only that member, however large the group is.
    pub(crate) async fn patch_group(&self, group: &Resource, patch: &Patch) -> Result<Resource> {
        let members = match patch
            .named_members()
            .filter(|ids| ids.len() <= STATEMENT_IDS)
        {
            Some(ids) => {
                let select = sql!(
                    "SELECT resource_id FROM scim_members WHERE group_id = $1",
                    group.id
                );
                let present: Vec<i64> = self
                    .db
                    .fetch_all(among(select, "AND resource_id", &ids))
                    .await?;
                present
                    .iter()
                    .map(|id| json!({ "value": id.to_string() }))
                    .collect()
            }
            None => self.memberships(group, LOADED_MEMBERS).await?,
        };
        let mut document = group.document.clone();
        document["members"] = Value::Array(members.clone());
        self.save_group(Some(group), &members, patch.apply(document)?)
            .await
    }

    pub(crate) async fn delete_group(&self, group: &Resource) -> Result<()> {
        let mut batch = Batch::from(vec![
            group.delete(),
            mark_members(group),
            sql!("DELETE FROM scim_members WHERE group_id = $1", group.id),
            self.event("scim_group.delete", group).statement(self.db),
        ]);
        rights::enqueue(self.db, &mut batch)?;
        self.db.execute(batch).await?;
        Ok(())
    }

    /// Stores a group, and the difference between `members` and those in `document`.
    async fn save_group(
        &self,
        previous: Option<&Resource>,
        members: &[Value],
        mut document: Value,
    ) -> Result<Resource> {
        let wanted = document.as_object_mut().and_then(|it| it.remove("members"));
        let (before, after) = (
            member_ids(members)?,
            member_ids(items(&wanted.unwrap_or_default()))?,
        );
        let (added, removed) = (
            Vec::from_iter(&after - &before),
            Vec::from_iter(&before - &after),
        );
        if added.len() + removed.len() > CHANGED_MEMBERS {
            return Err(ScimError::invalid(format!(
                "one request adds or removes at most {CHANGED_MEMBERS} members"
            )));
        }
        let is_renamed = previous.is_some_and(|group| group.document != document);
        let (action, group) = match previous {
            None => (
                "scim_group.create",
                Resource::new(self.db, Kind::Group, document),
            ),
            Some(group) if !is_renamed && before == after => return Ok(group.clone()),
            Some(group) => ("scim_group.update", group.revise(self.db, document)),
        };
        let mut batch = Batch::from(self.store(previous, &group).await?);
        batch.extend(is_renamed.then(|| mark_members(&group)));
        for ids in removed.chunks(STATEMENT_IDS) {
            let delete = sql!("DELETE FROM scim_members WHERE group_id = $1", group.id);
            batch.push(among(delete, "AND resource_id", ids));
            batch.push(among(sql!(MARK), "WHERE resource_id", ids));
        }
        let added = self.known_users(&added).await?;
        for ids in added.chunks(STATEMENT_IDS) {
            let mut insert =
                SqlBuilder::new(sql!("INSERT INTO scim_members (group_id, resource_id)"));
            batch.push(
                insert
                    .push_values(ids.iter().map(|id| [group.id, *id]))
                    .build(),
            );
            batch.push(among(sql!(MARK), "WHERE resource_id", ids));
        }
        let event = self.event(action, &group).detail("added", added.len());
        batch.push(event.detail("removed", removed.len()).statement(self.db));
        rights::enqueue(self.db, &mut batch)?;
        self.db.execute(batch).await?;
        Ok(group)
    }

    /// Returns the ids that are users of this provider. Refusing the others would let one deleted user
    /// in a provider's list block every removal.
    async fn known_users(&self, ids: &[i64]) -> Result<Vec<i64>> {
        let mut known = Vec::new();
        for ids in ids.chunks(STATEMENT_IDS) {
            let select = among(
                sql!("SELECT resource_id, provider FROM scim_accounts"),
                "WHERE resource_id",
                ids,
            );
            let rows: Vec<(i64, String)> = self.db.fetch_all(select).await?;
            known.extend(
                rows.into_iter()
                    .filter_map(|(id, provider)| (provider == self.provider).then_some(id)),
            );
        }
        Ok(known)
    }
}

fn among(statement: Statement, column: &str, ids: &[i64]) -> Statement {
    SqlBuilder::new(statement).push_in(column, ids).build()
}

fn mark_members(group: &Resource) -> Statement {
    let members = "SELECT resource_id FROM scim_members WHERE group_id = $1";
    sql!(format!("{MARK} WHERE resource_id IN ({members})"), group.id)
}

fn member_ids(members: &[Value]) -> Result<BTreeSet<i64>> {
    let parse = |member: &Value| {
        let value = &member["value"];
        let id = value.as_str().and_then(|id| id.parse::<i64>().ok());
        id.ok_or_else(|| ScimError::invalid(format!("members: {value} is not the id of a user")))
    };
    members.iter().map(parse).collect()
}
