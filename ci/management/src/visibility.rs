//! The repositories that get a secret or a variable of their owner.

use ci_engine::{Error, Result, VariableKind, Visibility, settings};
use domain::RepositoryKey;

use crate::limits::SELECTED_REPOSITORIES;
use crate::{Scope, ScopeSettings, Variable, on_guard};

/// A change to the selected repositories.
#[derive(Clone, Debug)]
pub enum Selection {
    /// Adds one.
    Add(RepositoryKey),
    /// Removes one.
    Remove(RepositoryKey),
    /// Replaces all.
    Replace(Vec<RepositoryKey>),
}

/// Returns a visibility as the audit log shows it.
pub(crate) fn describe(visibility: &Visibility) -> String {
    match visibility {
        Visibility::All => "all".to_owned(),
        Visibility::Private => "private".to_owned(),
        Visibility::Selected(keys) => serde_json::json!(keys).to_string(),
    }
}

impl ScopeSettings {
    pub(crate) async fn check_visibility(&self, visibility: &Visibility) -> Result<()> {
        let problem = match visibility {
            _ if !matches!(self.scope, Scope::Owner(_)) => {
                "only the secrets and variables of an owner have a visibility".to_owned()
            }
            Visibility::All | Visibility::Private => return Ok(()),
            Visibility::Selected(keys) if keys.len() > SELECTED_REPOSITORIES => {
                format!("at most {SELECTED_REPOSITORIES} repositories can be selected")
            }
            Visibility::Selected(keys) => {
                let owned = self.owned(keys).await?;
                match keys.iter().find(|key| !owned.contains(key)) {
                    Some(key) => format!("the owner has no repository with the id {key}"),
                    None => return Ok(()),
                }
            }
        };
        Err(Error::Invalid(problem))
    }

    async fn owned(&self, keys: &[RepositoryKey]) -> Result<Vec<RepositoryKey>> {
        let found = self.repository_names(keys).await?;
        Ok(found.into_iter().map(|(key, _)| key).collect())
    }

    /// Returns the selected repositories that the owner still has, by name.
    #[boxed::future]
    pub async fn selected_repositories(&self, variable: &Variable) -> Result<Vec<RepositoryKey>> {
        match &*variable.visibility {
            Visibility::Selected(keys) => self.owned(keys).await,
            _ => Err(Error::Conflict(format!(
                "the visibility of {} is not `selected`",
                variable.name
            ))),
        }
    }

    /// Changes the selected repositories of the secret or variable that the path names.
    #[boxed::future]
    pub async fn change_selection(&self, kind: VariableKind, change: Selection) -> Result<()> {
        let variable = self.variable(kind).await?;
        let mut keys = self.selected_repositories(&variable).await?;
        match change {
            Selection::Add(key) if keys.contains(&key) => {}
            Selection::Add(key) => keys.push(key),
            Selection::Remove(key) => keys.retain(|it| *it != key),
            Selection::Replace(all) => keys = all,
        }
        self.set_visibility(kind, &variable, Visibility::Selected(keys))
            .await
    }

    /// Changes the visibility of a secret or a variable, and keeps its value.
    #[boxed::future]
    pub async fn set_visibility(
        &self,
        kind: VariableKind,
        variable: &Variable,
        visibility: Visibility,
    ) -> Result<()> {
        self.check_visibility(&visibility).await?;
        let action = match kind {
            VariableKind::Secret => "ci.secret.edit",
            VariableKind::Variable => "ci.variable.edit",
        };
        let (name, summary) = (&variable.name, describe(&visibility));
        let mut batch = self.audit(action, &[("name", name), ("visibility", &summary)]);
        batch.push(settings::replace_visibility(
            variable.id,
            &variable.visibility,
            &visibility,
        ));
        let conflict = |_| Error::Conflict(format!("{name} was changed meanwhile; try again"));
        on_guard(self.engine.db.execute(batch).await, conflict).map(drop)
    }
}
