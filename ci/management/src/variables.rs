//! Reads, changes and deletes secrets and variables. Nothing here decrypts a secret.

use ci_engine::{Error, Json, Result, VariableKind, Visibility, settings};
use platform_db::{Guard, Page, Slice, SqlBuilder, Statement, sql};
use runtime::Timestamp;
use serde::Deserialize;

use crate::scope::{Scope, ScopeSettings, on_guard};
use crate::visibility::describe;

/// A secret or a variable.
#[derive(Deserialize)]
pub struct Variable {
    pub(crate) id: i64,
    /// Its name, in upper case.
    pub name: String,
    /// The value of a variable; empty for a secret.
    pub content: String,
    /// Its description; may be empty.
    pub description: String,
    /// The repositories that get it, if it belongs to an owner.
    pub visibility: Json<Visibility>,
    /// When it was created.
    pub created: Timestamp,
    /// When it was last changed.
    pub updated: Timestamp,
}

/// The new state of a secret or a variable.
pub struct Input<'a> {
    /// The name.
    pub name: &'a str,
    /// The value.
    pub value: &'a str,
    /// `None` keeps the description.
    pub description: Option<&'a str>,
    /// `None` keeps the visibility.
    pub visibility: Option<Visibility>,
}

/// Returns a name as it is stored. One with NUL, which the databases refuse, matches nothing.
fn stored_name(name: &str) -> String {
    name.trim().to_ascii_uppercase().replace('\0', " ")
}

const SELECT: &str = "SELECT id, name, content, description, visibility, created, updated FROM ci_variables \
     WHERE holder_id = $1 AND kind = $2";

impl ScopeSettings {
    fn select_variables(&self, kind: VariableKind, rest: Statement) -> Result<Statement> {
        Ok(SqlBuilder::new(sql!(SELECT, self.holder()?.holder(), kind))
            .push(rest)
            .build())
    }

    /// Lists the secrets or the variables by name.
    #[boxed::future]
    pub async fn variables(&self, kind: VariableKind, slice: Slice) -> Result<Page<Variable>> {
        let query = self.select_variables(kind, sql!("ORDER BY name"))?;
        Ok(self.engine.db.fetch_page(query, slice).await?)
    }

    /// Lists the organisation's secrets or variables that the repository's jobs get.
    #[boxed::future]
    pub async fn inherited_variables(&self, kind: VariableKind) -> Result<Vec<Variable>> {
        let repository = self.repository()?;
        let query = sql!(
            format!("{SELECT} ORDER BY name"),
            ci_engine::Scope::Owner(repository.owner.id).holder(),
            kind
        );
        let mut all: Vec<Variable> = self.engine.db.fetch_all(query).await?;
        all.retain(|it| repository.owner.is_organization && it.visibility.includes(repository));
        Ok(all)
    }

    /// Finds the secret or variable that the path names.
    #[boxed::future]
    pub async fn find_variable(&self, kind: VariableKind) -> Result<Option<Variable>> {
        let name = stored_name(&self.parameters.variablename);
        let query = self.select_variables(kind, sql!("AND name = $1", name))?;
        Ok(self.engine.db.fetch_optional(query).await?)
    }

    /// Returns the secret or variable that the path names.
    #[boxed::future]
    pub async fn variable(&self, kind: VariableKind) -> Result<Variable> {
        self.find_variable(kind)
            .await?
            .ok_or(Error::NotFound(kind.as_str()))
    }

    /// Creates a secret or a variable, or replaces `old`. Only a variable may change its name.
    #[boxed::future]
    pub async fn save_variable(
        &self,
        kind: VariableKind,
        old: Option<&Variable>,
        input: Input<'_>,
    ) -> Result<()> {
        let (name, noun) = (stored_name(input.name), kind.as_str());
        if input.value.is_empty() {
            return Err(Error::Invalid(format!(
                "a {noun}'s value must not be empty"
            )));
        }
        let action = match (kind, old) {
            (VariableKind::Secret, None) => "ci.secret.create",
            (VariableKind::Secret, Some(_)) => "ci.secret.edit",
            (VariableKind::Variable, None) => "ci.variable.create",
            (VariableKind::Variable, Some(_)) => "ci.variable.edit",
        };
        let renamed = old.filter(|old| old.name != name);
        let mut details = vec![("name", name.as_str())];
        details.extend(renamed.map(|old| ("previous_name", old.name.as_str())));
        if let Some(visibility) = &input.visibility {
            self.check_visibility(visibility).await?;
        }
        let summary = input.visibility.as_ref().map(describe);
        details.extend(summary.as_deref().map(|text| ("visibility", text)));
        let mut batch = self.audit(action, &details);
        if let Scope::Environment(_, environment) = &self.scope {
            batch.push(
                sql!(
                    "SELECT id FROM ci_environments WHERE id = $1",
                    environment.id
                )
                .guarded(Guard::Rows(1)),
            );
        }
        if let Some(old) = renamed {
            batch.extend(settings::delete_variable(old.id));
        }
        let is_free = (old.is_none() || renamed.is_some()).then_some(batch.len());
        if is_free.is_some() {
            batch.push(
                self.select_variables(kind, sql!("AND name = $1", name))?
                    .guarded(Guard::Rows(0)),
            );
        }
        let description = input
            .description
            .or(old.map(|old| &*old.description))
            .unwrap_or_default();
        let result = self.engine.set_variable_with_visibility(
            (self.holder()?, kind),
            input.name,
            input.value,
            description.trim(),
            input
                .visibility
                .as_ref()
                .or(renamed.map(|old| &*old.visibility)),
            batch,
        );
        on_guard(result.await, |index| match Some(index) == is_free {
            true => Error::Conflict(format!("there is already a {noun} named {name}")),
            false => Error::NotFound(noun),
        })
    }

    /// Deletes the secret or variable that the path names.
    #[boxed::future]
    pub async fn delete_variable(&self, kind: VariableKind) -> Result<()> {
        let variable = self.variable(kind).await?;
        let action = match kind {
            VariableKind::Secret => "ci.secret.delete",
            VariableKind::Variable => "ci.variable.delete",
        };
        let mut batch = self.audit(action, &[("name", &variable.name)]);
        batch.extend(settings::delete_variable(variable.id));
        on_guard(self.engine.db.execute(batch).await, |_| {
            Error::NotFound(kind.as_str())
        })
        .map(drop)
    }
}
