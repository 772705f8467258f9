//! The REST API below `/api/v1/registry` and the pages of packages.
