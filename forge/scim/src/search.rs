//! Listing and filtering resources, in the order of their creation.

use std::ops::Range;

use platform_db::{SqlBuilder, Statement, sql};
use serde_json::Value;

use crate::error::{Result, ScimError};
use crate::limits::{PAGE_RESOURCES, SCANNED_RESOURCES};
use crate::protocol::attributes::Kind;
use crate::protocol::filter::Filter;
use crate::protocol::list_response;
use crate::protocol::parser::parse_filter;
use crate::protocol::query::Query;
use crate::resource::{Directory, Resource};

impl Directory<'_> {
    pub(crate) async fn search(&self, kinds: &[Kind], query: &Query) -> Result<Value> {
        let (offset, count, text) = (query.offset()?, query.count()?, query.filter()?);
        let (mut found, mut total, mut refusals) = (Vec::new(), 0, 0);
        for &kind in kinds {
            let start = offset.saturating_sub(total);
            let range = start..start + count - found.len();
            let (resources, matches) = match text.map(|text| parse_filter(kind, text)) {
                None => self.list(kind, range).await?,
                Some(Ok(filter)) => self.scan(kind, &filter, range).await?,
                Some(Err(error)) if refusals + 1 == kinds.len() => return Err(error),
                // The filter may name attributes of another type.
                Some(Err(_)) => {
                    refusals += 1;
                    continue;
                }
            };
            let projection = query.projection(kind);
            for resource in self
                .render(&resources, projection.has_memberships())
                .await?
            {
                found.push(projection.apply(resource));
            }
            total += matches;
        }
        Ok(list_response(&found, total, offset))
    }

    async fn list(&self, kind: Kind, range: Range<usize>) -> Result<(Vec<Resource>, usize)> {
        let page = sql!(
            "ORDER BY created, id LIMIT $1 OFFSET $2",
            range.len(),
            range.start
        );
        let resources = self.db.fetch_all(self.select(kind, page)).await?;
        let count = "SELECT count(*) FROM scim_resources WHERE provider = $1 AND kind = $2";
        Ok((
            resources,
            self.db.fetch_one(sql!(count, self.provider, kind)).await?,
        ))
    }

    /// Returns a range of the matches, and their total.
    async fn scan(
        &self,
        kind: Kind,
        filter: &Filter,
        range: Range<usize>,
    ) -> Result<(Vec<Resource>, usize)> {
        let (mut found, mut total, mut after) = (Vec::new(), 0, (0_u64, 0_i64));
        let (condition, created) = match self.candidates(kind, filter) {
            // The sum keeps the planner from preferring the index that has the order.
            Some(ids) => (
                SqlBuilder::new(sql!("AND id IN"))
                    .push_subquery(ids)
                    .build(),
                "created + 0",
            ),
            None => (sql!(""), "created"),
        };
        let page =
            format!("AND ({created}, id) > ($1, $2) ORDER BY {created}, id LIMIT {PAGE_RESOURCES}");
        for _ in 0..=SCANNED_RESOURCES / PAGE_RESOURCES {
            let rest = SqlBuilder::new(condition.clone())
                .push(sql!(page.as_str(), after.0, after.1))
                .build();
            let resources: Vec<Resource> = self.db.fetch_all(self.select(kind, rest)).await?;
            let values = self
                .render(&resources, filter.reads(kind.membership_attribute()))
                .await?;
            for (resource, value) in resources.into_iter().zip(&values) {
                after = (resource.created.millis(), resource.id);
                if filter.matches(value) {
                    found.extend(range.contains(&total).then_some(resource));
                    total += 1;
                }
            }
            if values.len() < PAGE_RESOURCES {
                return Ok((found, total));
            }
        }
        let name = kind.name_attribute();
        Err(ScimError::bad(
            "tooMany",
            format!(
                "with over {SCANNED_RESOURCES} resources, filter by eq on id, externalId or {name}"
            ),
        ))
    }

    /// Returns an indexed query for ids among which all matches are.
    fn candidates(&self, kind: Kind, filter: &Filter) -> Option<Statement> {
        let text = |names: &[&str]| filter.required_value(names).and_then(Value::as_str);
        let id = |names: &[&str]| text(names).map(|id| id.parse::<i64>().unwrap_or(0));
        let by_name =
            "SELECT id FROM scim_resources WHERE provider = $1 AND kind = $2 AND name_key = $3";
        let by_email = "SELECT resource_id FROM scim_emails WHERE email_key = $1";
        let by_member = "SELECT group_id FROM scim_members WHERE resource_id = $1";
        let by_group = "SELECT resource_id FROM scim_members WHERE group_id = $1";
        let queries = [
            id(&["id"]).map(|id| sql!("SELECT id FROM scim_resources WHERE id = $1", id)),
            text(&[kind.name_attribute()])
                .map(|name| sql!(by_name, self.provider, kind, name.to_lowercase())),
            text(&["externalId"])
                .map(|id| sql!("SELECT id FROM scim_resources WHERE external_id = $1", id)),
            text(&["emails", "value"]).map(|email| sql!(by_email, email.to_lowercase())),
            id(&["members", "value"]).map(|id| sql!(by_member, id)),
            id(&["groups", "value"]).map(|id| sql!(by_group, id)),
        ];
        queries.into_iter().flatten().next()
    }
}
