//! The program as people start it.

#![expect(clippy::unwrap_used, reason = "a test may fail by panicking")]

mod administration;
mod archives;
mod backpressure;
mod backups;
mod ci;
mod cluster;
mod collect;
mod conformance;
mod damage;
mod database;
mod demo;
mod doctor;
mod documents;
mod erase;
mod formation;
mod github;
mod import;
mod location;
mod manuals;
mod monitoring;
mod purge;
mod purge_command;
mod revocation;
mod routes;
mod scan;
mod secrets;
mod security;
mod serve;
mod site_settings;
mod startup;
mod support;
mod templates;
mod tracing;
mod tutorial;
mod users;

use std::process::Command;

#[test]
fn a_configuration_that_is_not_there_is_named() {
    let mut devflow = Command::new(env!("CARGO_BIN_EXE_devflow"));
    let output = devflow
        .args(["serve", "--config", "/nowhere/devflow.toml"])
        .output()
        .unwrap();
    assert!(!output.status.success());
    let said = String::from_utf8(output.stderr).unwrap();
    assert!(
        said.contains("/nowhere/devflow.toml does not exist"),
        "{said}"
    );
}

/// RocksDB's destructors abort a process in which a thread still uses it.
#[cfg(all(target_os = "linux", target_env = "gnu"))]
#[test]
fn the_process_ends_without_running_the_destructors_of_libraries() {
    let mut devflow = Command::new(env!("CARGO_BIN_EXE_devflow"));
    devflow
        .args(["completions", "bash"])
        .env("LD_DEBUG", "libs");
    let output = devflow.output().unwrap();
    assert!(output.status.success() && !output.stdout.is_empty());
    let trace = String::from_utf8(output.stderr).unwrap();
    assert!(trace.contains("calling init"), "{trace}");
    assert!(!trace.contains("calling fini"), "{trace}");
}
