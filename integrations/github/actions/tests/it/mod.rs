//! Tests of GitHub's routes for Actions, checks, deployments and code scanning.

mod artifacts;
mod checks;
mod code_scanning;
mod deployments;
mod runs;
mod settings;
mod site;
mod workflows;
