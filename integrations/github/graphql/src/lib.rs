//! GitHub's GraphQL API at `/api/graphql`: the part of its schema that `gh` and common bots use.
//!
//! `schema/*.graphql` declares the types, and each has a resolver that implements `engine::Object`. To add a
//! field, declare it as GitHub does and add an arm to its resolver. The tests find it by introspection.
//!
//! A resolver refers to an account, a repository, an issue, a comment or a review by a `Link`. The loader of
//! each kind of link checks permission, so no path through the graph can skip the check.

mod calls;
mod context;
mod endpoint;
mod engine;
mod git;
mod limits;
mod links;
mod listing;
mod mutations;
mod nodes;
mod objects;
mod projects;

pub use endpoint::routes;

const SCHEMA_FILES: &[&str] = &[
    include_str!("../schema/accounts.graphql"),
    include_str!("../schema/derived.graphql"),
    include_str!("../schema/protection.graphql"),
    include_str!("../schema/projects.graphql"),
    include_str!("../schema/rulesets.graphql"),
    include_str!("../schema/computed.graphql"),
    include_str!("../schema/contributions.graphql"),
    include_str!("../schema/rest.graphql"),
    include_str!("../schema/checks.graphql"),
    include_str!("../schema/empty.graphql"),
    include_str!("../schema/git.graphql"),
    include_str!("../schema/introspection.graphql"),
    include_str!("../schema/issues.graphql"),
    include_str!("../schema/mutations_issue.graphql"),
    include_str!("../schema/mutations_pull.graphql"),
    include_str!("../schema/mutations_repository.graphql"),
    include_str!("../schema/pulls.graphql"),
    include_str!("../schema/query.graphql"),
    include_str!("../schema/releases.graphql"),
    include_str!("../schema/repositories.graphql"),
    include_str!("../schema/timeline.graphql"),
];
