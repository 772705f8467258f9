//! The large libraries that only some crates may use, in their tests too.

/// The start of each library's name, and its users.
pub(super) const CONFINED: &[(&str, &[&str])] = &[
    ("gix", &["git-pack"]),
    ("object_store", &["backup", "objects"]),
    ("openraft", &["raft"]),
    ("rocksdb", &["kv"]),
    // review-images reads the package databases of rpm.
    (
        "rusqlite",
        &[
            // A test reads the plans of queries.
            "devflow",
            "integrations-backups",
            "platform-search",
            "review-images",
            "search-index",
            "storage-node-metadata",
        ],
    ),
    (
        "tonic",
        &[
            // As a client of etcd, to measure beside it.
            "benches",
            "raft",
            "rpc",
            "storage-node-client",
            "storage-node-server",
        ],
    ),
    ("asciidoc", &["frontend-renderers"]),
    ("hayro", &["frontend-renderers"]),
    ("mermaid", &["frontend-renderers"]),
    ("math-core", &["frontend-markup"]),
    ("bollard", &["ci-executors"]),
    ("fastcdc", &["chunking"]),
    ("imara-diff", &["git-services"]),
    ("russh", &["frontend-ssh", "git-client"]),
    ("sqlx", &["platform-postgres"]),
    ("lettre", &["platform-outbound"]),
    ("tree-sitter", &["scan-syntax"]),
    ("pgp", &["platform-openpgp"]),
];
