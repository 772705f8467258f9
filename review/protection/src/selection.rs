//! The repositories to which a rule of an organisation applies.

use serde::{Deserialize, Serialize};

use crate::ProtectionError;
use crate::limits::LIST_ITEMS;
use crate::pattern::Pattern;

/// Patterns for the names of repositories. They match in any letter case.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Selection {
    pub(crate) included: Vec<String>,
    pub(crate) excluded: Vec<String>,
}

impl Selection {
    pub(crate) fn all() -> Self {
        Self {
            included: vec!["*".to_owned()],
            excluded: Vec::new(),
        }
    }

    /// Returns whether a repository is selected. A pattern that no longer compiles frees none.
    pub(crate) fn contains(&self, name: &str) -> bool {
        let name = name.to_lowercase();
        let matches = |text: &str| match text {
            "*" => Ok(true),
            _ => Pattern::branch(&text.to_lowercase()).map(|it| it.matches(&name)),
        };
        self.included
            .iter()
            .any(|text| matches(text).unwrap_or(true))
            && !self
                .excluded
                .iter()
                .any(|text| matches(text).unwrap_or(false))
    }

    /// Replaces the lists that are given.
    pub(crate) fn change(
        &mut self,
        included: Option<Vec<String>>,
        excluded: Option<Vec<String>>,
    ) -> Result<(), ProtectionError> {
        for (field, list, new) in [
            ("repositories", &mut self.included, included),
            ("excluded_repositories", &mut self.excluded, excluded),
        ] {
            if let Some(new) = new {
                *list =
                    validate(&new).map_err(|message| ProtectionError::invalid(field, message))?;
            }
        }
        if self.included.is_empty() {
            return Err(ProtectionError::invalid(
                "repositories",
                "name at least one repository, or * for all",
            ));
        }
        Ok(())
    }

    /// Describes the selection for a list of rules.
    pub(crate) fn summary(&self) -> String {
        let included = match self.included == ["*"] {
            true => "All repositories".to_owned(),
            false => format!("Repositories {}", self.included.join(", ")),
        };
        match self.excluded.is_empty() {
            true => included,
            false => format!("{included} except {}", self.excluded.join(", ")),
        }
    }
}

/// Drops blank patterns, and refuses those that no repository's name can match.
fn validate(patterns: &[String]) -> Result<Vec<String>, String> {
    let patterns = Vec::from_iter(
        patterns
            .iter()
            .map(|it| it.trim().to_owned())
            .filter(|it| !it.is_empty()),
    );
    if patterns.len() > LIST_ITEMS {
        return Err(format!("at most {LIST_ITEMS} patterns are allowed"));
    }
    for text in &patterns {
        Pattern::branch(&text.to_lowercase())?;
        if text.contains(['/', ' ', '~', ';']) || (text.contains(',') && !text.contains('{')) {
            return Err(format!(
                "{text:?} must be one repository's name without its owner, or a pattern such as app-*"
            ));
        }
    }
    Ok(patterns)
}
