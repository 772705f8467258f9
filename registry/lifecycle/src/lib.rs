//! Retention, replication, export and import.
