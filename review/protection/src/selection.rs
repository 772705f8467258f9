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

    /// Returns whether a name is selected. A pattern that no longer compiles frees none.
    pub(crate) fn contains(&self, name: &str) -> bool {
        self.includes(name) && !self.excludes(name)
    }

    pub(crate) fn includes(&self, name: &str) -> bool {
        self.included
            .iter()
            .any(|it| matches(it, name).unwrap_or(true))
    }

    pub(crate) fn excludes(&self, name: &str) -> bool {
        self.excluded
            .iter()
            .any(|it| matches(it, name).unwrap_or(false))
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
                *list = validate_names(&new, "repository")
                    .map_err(|message| ProtectionError::invalid(field, message))?;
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

fn matches(pattern: &str, name: &str) -> Result<bool, String> {
    match pattern {
        "*" => Ok(true),
        _ => Ok(Pattern::branch(&pattern.to_lowercase())?.matches(&name.to_lowercase())),
    }
}

/// Drops blank patterns, and refuses those that no name of a repository, topic or organisation can match.
pub(crate) fn validate_names(patterns: &[String], noun: &str) -> Result<Vec<String>, String> {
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
                "{text:?} must be the name of one {noun}, without a slash, or a pattern such as app-*"
            ));
        }
    }
    Ok(patterns)
}
