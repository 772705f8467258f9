//! The stored rules.

use domain::audit::Event;
use domain::{AccountId, Tokens, User, Viewer};
use frontend_core::permission::Administer;
use platform_db::{DbError, Page, Schema, Slice, SqlBuilder, Statement, sql};
use registry_core::{OwnerAccess, RegistryError};
use runtime::Timestamp;
use serde::{Deserialize, Deserializer};
use storage_node_api::ReadPoint;

use crate::TrustModule;
use crate::error::{Result, TrustError, invalid};
use crate::rule::Rule;

/// The most rules of one owner.
const MAX_RULES: u64 = 1000;

/// `rule` is JSON. An exchange keeps an ID token from being used twice, and has the id of the token that it created.
pub(crate) const SCHEMA: Schema = Schema {
    module: "registry_trust",
    migrations: &[
        (
            "trusted publishers",
            "
CREATE TABLE trusted_publishers (
    id BIGINT NOT NULL PRIMARY KEY,
    owner_id BIGINT NOT NULL,
    creator_id BIGINT NOT NULL,
    issuer TEXT NOT NULL,
    rule TEXT NOT NULL,
    created BIGINT NOT NULL,
    last_used BIGINT
);
CREATE INDEX trusted_publishers_owner ON trusted_publishers (owner_id, created);
CREATE INDEX trusted_publishers_issuer ON trusted_publishers (issuer, created, id);
CREATE INDEX trusted_publishers_creator ON trusted_publishers (creator_id);
CREATE TABLE trusted_exchanges (
    id BIGINT NOT NULL,
    rule_id BIGINT NOT NULL,
    hash TEXT NOT NULL,
    expires BIGINT NOT NULL,
    PRIMARY KEY (rule_id, hash)
);
CREATE INDEX trusted_exchanges_expires ON trusted_exchanges (expires)
",
        ),
        (
            "exchanges by token",
            "CREATE INDEX trusted_exchanges_token ON trusted_exchanges (id)",
        ),
    ],
};

pub(crate) type Access = OwnerAccess<Administer>;

#[derive(Debug, Deserialize)]
pub(crate) struct Publisher {
    pub(crate) id: i64,
    pub(crate) owner_id: AccountId,
    pub(crate) owner: String,
    pub(crate) creator_id: AccountId,
    #[serde(deserialize_with = "parse_rule")]
    pub(crate) rule: Rule,
    pub(crate) created: Timestamp,
    pub(crate) last_used: Option<Timestamp>,
}

fn parse_rule<'de, D: Deserializer<'de>>(column: D) -> Result<Rule, D::Error> {
    serde_json::from_str(&String::deserialize(column)?).map_err(serde::de::Error::custom)
}

/// Returns the query for the rules `p` that meet a condition, the oldest first.
pub(crate) fn select(condition: Statement) -> Statement {
    let select = "SELECT p.id, p.owner_id, u.name AS owner, p.creator_id, p.rule, p.created, p.last_used \
                  FROM trusted_publishers p JOIN users u ON u.id = p.owner_id WHERE";
    SqlBuilder::new(sql!(select))
        .push(condition)
        .push(sql!("ORDER BY p.created, p.id"))
        .build()
}

impl Publisher {
    pub(crate) fn event(&self, action: &'static str) -> Event {
        Event::new(action, &self.owner)
            .owner(self.owner_id)
            .detail("id", self.id)
            .detail("rule", serde_json::json!(self.rule))
    }
}

impl TrustModule {
    /// Returns a page of rules, each with its creator if that user can still be acted for.
    pub(crate) async fn list(
        &self,
        access: &Access,
        slice: Slice,
    ) -> Result<(Vec<(Publisher, Option<User>)>, u64)> {
        let page: Page<Publisher> = self
            .registry
            .db
            .fetch_page(select(sql!("p.owner_id = $1", access.owner().id)), slice)
            .await?;
        let mut listed = Vec::<(Publisher, Option<User>)>::new();
        for publisher in page.items {
            let creator = match listed
                .iter()
                .find(|it| it.0.creator_id == publisher.creator_id)
            {
                Some((_, creator)) => creator.clone(),
                None => self.creator(&publisher).await?,
            };
            listed.push((publisher, creator));
        }
        Ok((listed, page.total))
    }

    /// Returns a rule's creator, if they still administer the owner's packages.
    pub(crate) async fn creator(&self, publisher: &Publisher) -> Result<Option<User>, DbError> {
        let Some(user) = self
            .registry
            .state
            .forge
            .accounts
            .by_id(publisher.creator_id, ReadPoint::Linearizable)
            .await?
        else {
            return Ok(None);
        };
        match self
            .registry
            .open_owner::<Administer>(&Viewer::with_password(user.clone()), &publisher.owner)
            .await
        {
            Err(RegistryError::Db(error)) => Err(error),
            access => Ok(access.is_ok().then_some(user)),
        }
    }

    pub(crate) async fn create(&self, access: &Access, mut rule: Rule) -> Result<Publisher> {
        let (db, owner) = (&self.registry.db, access.owner());
        rule.issuer = rule.issuer.trim().trim_end_matches('/').to_owned();
        rule.check(&owner.name, &self.types)?;
        if db
            .fetch_one::<u64>(sql!(
                "SELECT count(*) FROM trusted_publishers WHERE owner_id = $1",
                owner.id
            ))
            .await?
            >= MAX_RULES
        {
            return Err(invalid(
                "packages",
                format!("an owner has at most {MAX_RULES} trusted publishers"),
            ));
        }
        let new = Publisher {
            id: db.new_id(),
            owner_id: owner.id,
            owner: owner.name.clone(),
            creator_id: access.viewer().account().ok_or(TrustError::NotFound)?,
            rule,
            created: db.now(),
            last_used: None,
        };
        let insert = "INSERT INTO trusted_publishers (id, owner_id, creator_id, issuer, rule, created) VALUES ($1, $2, $3, $4, $5, $6)";
        let insert = sql!(
            insert,
            new.id,
            new.owner_id,
            new.creator_id,
            new.rule.issuer,
            serde_json::json!(new.rule).to_string(),
            new.created
        );
        db.execute(vec![
            insert,
            new.event("package.add_trusted_publisher").statement(db),
        ])
        .await?;
        Ok(new)
    }

    /// Deletes a rule, and revokes the tokens that it has issued.
    pub(crate) async fn delete(&self, access: &Access, id: i64) -> Result<()> {
        let db = &self.registry.db;
        let found: Option<Publisher> = db
            .fetch_optional(select(sql!(
                "p.id = $1 AND p.owner_id = $2",
                id,
                access.owner().id
            )))
            .await?;
        db.execute(vec![
            sql!("DELETE FROM trusted_publishers WHERE id = $1", id),
            Tokens::revoke_delegated(sql!(
                "SELECT id FROM trusted_exchanges WHERE rule_id = $1",
                id
            )),
            found
                .ok_or(TrustError::NotFound)?
                .event("package.delete_trusted_publisher")
                .statement(db),
        ])
        .await?;
        Ok(())
    }
}
