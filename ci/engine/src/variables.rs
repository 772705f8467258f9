//! Secrets and variables.

use std::collections::BTreeMap;

use domain::{AccountId, Repository, RepositoryKey};
use futures_util::future::try_join_all;
use platform_db::{Batch, DbError, Guard, sql, text_enum};
use serde::{Deserialize, Serialize};

use crate::limits::{NAME_CHARS, VALUE_BYTES, VALUES_PER_SCOPE};
use crate::run::derive_id;
use crate::{Engine, EnvironmentId, Error, Json, Result};

/// The `kind` in `module_secrets` of a secret's value. The holder is the id of its row in `ci_variables`.
pub const SECRET_KIND: &str = "ci.secret";

/// The holder of secrets, variables or a policy. A later one overrides an earlier one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// A user or an organisation.
    Owner(AccountId),
    /// A repository.
    Repository(RepositoryKey),
    /// An environment of a repository.
    Environment(EnvironmentId),
}

impl Scope {
    /// Returns the value of `holder_id` columns. Ids are random, so one column serves all kinds.
    pub fn holder(self) -> i64 {
        match self {
            Self::Owner(id) => id.0,
            Self::Repository(key) => key.0,
            Self::Environment(id) => id.0,
        }
    }
}

text_enum! {
    /// The two kinds of row in `ci_variables`.
    pub enum VariableKind {
        /// Its value is encrypted, and is shown to no one.
        Secret = "secret",
        /// Its value is the column `content`.
        Variable = "variable",
    }
}

/// The repositories whose jobs get a secret or a variable of their owner.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Visibility {
    /// All.
    All,
    /// Those that are not public.
    Private,
    /// These.
    Selected(Vec<RepositoryKey>),
}

impl Visibility {
    /// Returns whether a repository of the owner gets the value.
    pub fn includes(&self, repository: &Repository) -> bool {
        match self {
            Self::All => true,
            Self::Private => !repository.is_public(),
            Self::Selected(keys) => keys.contains(&repository.key),
        }
    }
}

fn check(kind: &str, name: &str, value: &str, description: &str) -> Result<()> {
    let is_valid = name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
        && name.starts_with(|c: char| !c.is_ascii_digit())
        && name.len() <= NAME_CHARS;
    let problem = if !is_valid {
        format!(
            "name has up to {NAME_CHARS} letters, digits and underscores, and starts with no digit"
        )
    } else if name.starts_with("GITHUB_") || name.starts_with("GITEA_") {
        "name must not start with GITHUB_ or GITEA_".to_owned()
    } else if value.len() > VALUE_BYTES || value.contains('\0') {
        format!("value has at most {} KiB and no NUL", VALUE_BYTES >> 10)
    } else if description.chars().count() > NAME_CHARS || description.contains(char::is_control) {
        format!("description is one line of at most {NAME_CHARS} characters")
    } else {
        return Ok(());
    };
    Err(Error::Invalid(format!("a {kind}'s {problem}")))
}

impl Engine {
    /// Creates or replaces a secret or a variable, whose name is stored in upper case, together with
    /// the caller's statements.
    #[boxed::future]
    pub async fn set_variable(
        &self,
        target: (Scope, VariableKind),
        name: &str,
        value: &str,
        description: &str,
        batch: Batch,
    ) -> Result<()> {
        self.set_variable_with_visibility(target, name, value, description, None, batch)
            .await
    }

    /// Like [`set_variable`](Self::set_variable). `None` keeps the visibility, which at first is `All`.
    #[boxed::future]
    pub async fn set_variable_with_visibility(
        &self,
        (scope, kind): (Scope, VariableKind),
        name: &str,
        value: &str,
        description: &str,
        visibility: Option<&Visibility>,
        mut batch: Batch,
    ) -> Result<()> {
        let (name, holder, noun) = (
            name.trim().to_ascii_uppercase(),
            scope.holder(),
            kind.as_str(),
        );
        check(noun, &name, value, description)?;
        let id = derive_id(&format!("{noun} {holder} {name}"));
        let mut content = value;
        if kind == VariableKind::Secret {
            batch.push(
                self.state
                    .forge
                    .secrets
                    .store(SECRET_KIND, id, value)
                    .await?,
            );
            content = "";
        }
        batch.push(sql!(
            "INSERT INTO ci_variables (id, holder_id, kind, name, content, description, created, updated) \
             VALUES ($1, $2, $3, $4, $5, $6, $7, $7) \
             ON CONFLICT (id) DO UPDATE SET content = $5, description = $6, updated = $7",
            id, holder, kind, name, content, description, self.db.now()
        ));
        let update = "UPDATE ci_variables SET visibility = $2 WHERE id = $1";
        batch.extend(visibility.map(|it| sql!(update, id, Json(it))));
        let within_limit = "SELECT id FROM ci_variables WHERE id = $1 \
            AND (SELECT count(*) FROM ci_variables WHERE holder_id = $2 AND kind = $3) <= $4";
        let within_limit = sql!(within_limit, id, holder, kind, VALUES_PER_SCOPE);
        let within_limit = batch.push(within_limit.guarded(Guard::Rows(1)));
        match self.db.execute(batch).await {
            Err(error) if error.failed_guard() == Some(within_limit) => Err(Error::Invalid(
                format!("there are already {VALUES_PER_SCOPE} {noun}s here; delete one first"),
            )),
            result => Ok(result.map(drop)?),
        }
    }

    /// Returns the id and the content of each name that the scopes define for their repository.
    async fn rows(
        &self,
        scopes: &[Scope],
        kind: VariableKind,
    ) -> Result<BTreeMap<String, (i64, String)>, DbError> {
        type Row = (String, i64, String, Json<Visibility>);
        let query = "SELECT name, id, content, visibility FROM ci_variables WHERE holder_id = $1 AND kind = $2";
        let read = |scope: &Scope| self.db.fetch_all::<Row>(sql!(query, scope.holder(), kind));
        let mut rows = try_join_all(Vec::from_iter(scopes.iter().map(read)))
            .await?
            .concat();
        for scope in scopes {
            if let Scope::Repository(key) = scope
                && rows.iter().any(|row| *row.3 != Visibility::All)
            {
                let repository = self.state.forge.repositories.by_key(*key).await?;
                rows.retain(|row| repository.as_ref().is_some_and(|it| row.3.includes(it)));
            }
        }
        Ok(rows
            .into_iter()
            .map(|(name, id, content, _)| (name, (id, content)))
            .collect())
    }

    pub(crate) async fn variables(
        &self,
        scopes: &[Scope],
    ) -> Result<BTreeMap<String, String>, DbError> {
        let rows = self.rows(scopes, VariableKind::Variable).await?;
        Ok(rows
            .into_iter()
            .map(|(name, (_, value))| (name, value))
            .collect())
    }

    pub(crate) async fn secrets(&self, scopes: &[Scope]) -> Result<BTreeMap<String, String>> {
        let rows = self.rows(scopes, VariableKind::Secret).await?;
        let loads = rows
            .values()
            .map(|(id, _)| self.state.forge.secrets.load(SECRET_KIND, *id));
        let values = try_join_all(Vec::from_iter(loads)).await?;
        Ok(rows
            .into_keys()
            .zip(values)
            .filter_map(|(name, value)| Some((name, value?)))
            .collect())
    }
}
