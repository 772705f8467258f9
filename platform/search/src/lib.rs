//! Full-text search on a local SQLite FTS5 index.
