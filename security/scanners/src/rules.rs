//! The secret rules of a repository. They come from its settings, so no commit can change them.

use review_findings::Policy;
use scan_secrets::{CustomRules, InvalidRule};
use sha2::{Digest, Sha256};

/// Compiles the custom patterns and the allowed paths.
pub(crate) fn compile(policy: &Policy) -> Result<CustomRules, InvalidRule> {
    CustomRules::new(&policy.secret_patterns, &policy.secret_allowed_paths)
}

/// Returns the version of the rules. It changes with the settings, so that the history is searched again.
pub(crate) fn version(policy: &Policy) -> String {
    if policy.secret_patterns.is_empty() && policy.secret_allowed_paths.is_empty() {
        return scan_secrets::VERSION.to_owned();
    }
    let settings = serde_json::json!([policy.secret_patterns, policy.secret_allowed_paths]);
    format!(
        "{} {}",
        scan_secrets::VERSION,
        hex::encode(Sha256::digest(settings.to_string()))
    )
}
