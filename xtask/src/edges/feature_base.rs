//! The shared dependencies of feature crates.

/// The crates that every feature may use.
pub(super) const FEATURE_BASE: &[&str] = &[
    "chunking",
    "domain",
    "frontend-content",
    "frontend-core",
    "frontend-markup",
    "frontend-ui",
    "git-id",
    "git-pack",
    "git-serve",
    "git-services",
    "git-store",
    "platform-blobs",
    "platform-db",
    "platform-jobs",
    "platform-openpgp",
    "platform-jwt",
    "platform-outbound",
    "platform-resources",
    "platform-search",
    "platform-secrets",
    "runtime",
    "storage-node-api",
];
