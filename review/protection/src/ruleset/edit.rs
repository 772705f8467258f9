//! Creating, changing and deleting rulesets.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use frontend_core::AppState;
use frontend_core::api::ApiError;
use http::request::Parts;
use serde_json::Value;

use super::{Ruleset, RulesetKind};
use crate::edit::{Editor, differences};
use crate::limits::DOCUMENT_BYTES;
use crate::pattern::check_text;
use crate::{ProtectionError, RuleId, RuleSummary};

/// The parts of a document.
const FIELDS: [&str; 6] = [
    "name",
    "target",
    "enforcement",
    "bypass_actors",
    "conditions",
    "rules",
];

/// The rulesets of the repository or organisation in a request's path, or else of the site. The viewer must administer it.
pub struct RulesetEditor(Editor);

impl FromRequestParts<Arc<AppState>> for RulesetEditor {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        Editor::from_request_parts(parts, state).await.map(Self)
    }
}

impl RulesetEditor {
    /// Creates a ruleset, or replaces the given parts of one.
    #[boxed::future]
    pub async fn save(
        &self,
        id: Option<RuleId>,
        input: &Value,
    ) -> Result<RuleSummary, ProtectionError> {
        let saved = self.0.save_ruleset(id, input).await?;
        Ok(RuleSummary::of(&saved))
    }

    /// Returns the ruleset that [`Self::save`] would store.
    #[boxed::future]
    pub async fn draft(
        &self,
        id: Option<RuleId>,
        input: &Value,
    ) -> Result<Ruleset, ProtectionError> {
        self.0.draft_ruleset(id, input).await
    }

    /// Deletes a ruleset. An organisation's branch and tag rules appear as rulesets, and can be deleted too.
    #[boxed::future]
    pub async fn delete(&self, id: RuleId) -> Result<(), ProtectionError> {
        let found = self.0.rules.find(id);
        let found = found.filter(|it| it.kind == RulesetKind::Ruleset || it.is_inherited());
        self.0.remove(found.ok_or(ProtectionError::NotFound)?).await
    }
}

impl Editor {
    /// Applies the given parts of a document to a ruleset, or to a new one, and checks the result.
    pub(crate) async fn draft_ruleset(
        &self,
        id: Option<RuleId>,
        input: &Value,
    ) -> Result<Ruleset, ProtectionError> {
        let present = match id.map(|id| self.rules.find(id)) {
            None => self.blank_ruleset(RulesetKind::Ruleset),
            Some(None) => return Err(ProtectionError::NotFound),
            Some(Some(it)) if it.kind == RulesetKind::Ruleset => it.clone(),
            Some(Some(_)) => {
                let message = "this is a branch or tag rule; change it in the settings";
                return Err(ProtectionError::invalid("id", message));
            }
        };
        let mut document = present.document.clone();
        for name in FIELDS {
            if !input[name].is_null() {
                document[name] = input[name].clone();
            }
        }
        if document.to_string().len() > DOCUMENT_BYTES {
            let message = format!("a ruleset has at most {DOCUMENT_BYTES} bytes");
            return Err(ProtectionError::invalid("rules", message));
        }
        check_text(document["name"].as_str().unwrap_or_default())
            .map_err(|it| ProtectionError::invalid("name", it.replace("pattern", "name")))?;
        let bypass = self
            .resolve_actors(&document["bypass_actors"], &present.bypass)
            .await?;
        let stored = present.required_workflows();
        let reviewers = present.settings.required_reviewers.clone();
        let mut draft = present.define(document, bypass)?;
        self.check_reviewers(&draft.settings.required_reviewers, &reviewers)
            .await?;
        draft.conditions.validate(draft.source)?;
        draft.settings.normalize()?;
        draft
            .check_workflows(&self.store.repositories, &stored)
            .await?;
        Ok(draft)
    }

    /// Stores the result of [`Self::draft_ruleset`].
    pub(crate) async fn save_ruleset(
        &self,
        id: Option<RuleId>,
        input: &Value,
    ) -> Result<Arc<Ruleset>, ProtectionError> {
        self.check_writable()?;
        let draft = self.draft_ruleset(id, input).await?;
        let before = self.rules.find(draft.id).map(|it| it.document.clone());
        let changes = differences(&before.unwrap_or_default(), draft.document.clone());
        self.commit(draft, changes).await
    }
}
