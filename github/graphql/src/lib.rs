//! GitHub's GraphQL API.
