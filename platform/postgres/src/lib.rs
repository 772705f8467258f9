//! The metadata interface on PostgreSQL.
