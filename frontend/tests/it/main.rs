//! A real frontend over the in-memory storage, driven by real git and by plain
//! HTTP.

#![expect(clippy::unwrap_used, reason = "a test ends at the first surprise")]

mod accounts;
mod archived;
mod at_hand;
mod audit;
mod backpressure;
mod bad_input;
mod browsing;
mod cache;
mod changes;
mod clone_and_push;
mod commit_details;
mod connections;
mod content;
mod downloads;
mod faults;
mod fetch_by_id;
mod first_push;
mod forks;
mod jobs;
mod lfs;
mod lfs_blobs;
mod links;
mod maintenance;
mod manage;
mod merging;
mod metrics;
mod modules;
mod old_history;
mod openapi;
mod pages;
mod partial;
mod parts;
mod push_checks;
mod rate_limits;
mod read_only;
mod renames;
mod repository_search;
mod rest;
mod rest_input;
mod resumable;
mod revisions;
mod rounds;
mod security;
mod signed;
mod site;
mod ssh;
mod sub_path;
mod undelete;
mod user_settings;

use platform_testkit::{api as api_client, forge, git, http};
