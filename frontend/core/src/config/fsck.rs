use git_pack::{FsckPolicy, UnknownCheck};
use serde::Deserialize;

/// The `[frontend.fsck]` settings: faults of pushed objects that are accepted in addition to the
/// harmless ones.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct FsckConfig {
    /// Message ids of git-fsck(1), in any letter case, such as `duplicateEntries`.
    pub allow: Vec<String>,
    /// Full ids of objects whose faults are all accepted.
    pub allow_objects: Vec<String>,
}

/// An invalid entry of [`FsckConfig`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FsckConfigError {
    /// Not a message id.
    #[error("fsck.allow: {0}")]
    Check(UnknownCheck),
    /// Not an object id.
    #[error("fsck.allow_objects: {0:?} is not a full object id of 40 or 64 hexadecimal digits")]
    Object(String),
}

impl FsckConfig {
    pub(super) fn policy(&self) -> Result<FsckPolicy, FsckConfigError> {
        let mut policy = FsckPolicy::default();
        for id in &self.allow {
            policy
                .allow_check(id.trim())
                .map_err(FsckConfigError::Check)?;
        }
        for text in &self.allow_objects {
            let id = text.trim().to_ascii_lowercase().parse();
            policy.allow_object(id.map_err(|_| FsckConfigError::Object(text.clone()))?);
        }
        Ok(policy)
    }
}

#[cfg(test)]
mod tests {
    use super::FsckConfig;

    #[test]
    fn unknown_checks_and_partial_ids_are_errors_that_name_the_entry() {
        let check = |allow: &str, object: &str| {
            let config = FsckConfig {
                allow: vec![allow.to_owned()],
                allow_objects: vec![object.to_owned()],
            };
            config.policy().map(drop).map_err(|error| error.to_string())
        };
        let id = "Ab".repeat(20);
        assert_eq!(check("DUPLICATEentries", &id), Ok(()));
        assert_eq!(check("missingTaggerEntry", &id), Ok(()));
        let error = check("duplicateEntry", &id).unwrap_err();
        assert!(
            error.starts_with("fsck.allow: \"duplicateEntry\""),
            "{error}"
        );
        let error = check("hasDot", "abcdef1").unwrap_err();
        assert!(
            error.starts_with("fsck.allow_objects: \"abcdef1\""),
            "{error}"
        );
    }
}
