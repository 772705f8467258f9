//! Checks the settings as the server does at its start.

use std::os::unix::fs::MetadataExt;
use std::sync::Arc;

use anyhow::Context;
use frontend::AppState;
use prometheus_client::registry::Registry;
use storage_node_client::tier::NoPeers;
use storage_node_memory::MemoryStorage;

use super::report::{Check, Report};
use super::{Role, Subject};
use crate::commands::admin::store::environment;
use crate::commands::cluster_source::LinkedCluster;
use crate::telemetry;

pub(super) const FIX: &str =
    "correct the setting in the configuration file or its DEVFLOW_SECTION__KEY variable";

pub(super) fn check(subject: &Subject, report: &mut Report) {
    let config = &subject.config;
    match validate(subject) {
        Ok(()) => report.pass(Check::Configuration, "all settings are valid"),
        Err(error) => report.fail(Check::Configuration, error, FIX),
    }
    for name in &config.ignored_variables {
        let fix = "correct or remove it; two underscores separate a section from its key";
        let message = format!("the variable {name} is not a setting");
        report.warn(Check::Configuration, message, fix);
    }
    if let Some(file) = &config.cluster.join_secret_file
        && file.metadata().is_ok_and(|file| file.mode() & 0o007 != 0)
    {
        let message = "every user of this machine can access the join secret";
        let fix = format!("run `chmod o= {}`", file.display());
        report.warn(Check::Configuration, message, &fix);
    }
    if subject.role != Role::Node && config.backup.lacks_key_choice() {
        let message = "scheduled backups lack the encryption key, so they cannot restore secrets";
        let fix = "set backup.passphrase_file with a new backup.destination, or set backup.encryption_key";
        report.warn(Check::Configuration, message, fix);
    }
    if config.metrics.address.is_some() && matches!(config.metrics.read_token(), Ok(None)) {
        let message = "metrics.address is set, but /metrics has no token for Prometheus";
        let fix = "set metrics.token_file, and give Prometheus that token";
        report.warn(Check::Configuration, message, fix);
    }
}

fn validate(subject: &Subject) -> anyhow::Result<()> {
    let config = &subject.config;
    telemetry::validate(config)?;
    config.metrics.read_token()?;
    config.storage.clone().validate()?;
    if let Some(address) = &config.metrics.address {
        address.resolve().context("metrics.address")?;
    }
    if config.cluster.is_set() {
        config.cluster.nodes()?;
        config.cluster.read_secret()?;
    }
    if subject.role != Role::Frontend {
        config.node.clone().validate()?;
        config.node.cold.client(environment())?;
    }
    if subject.role != Role::Node {
        config.http.address.resolve().context("http.address")?;
        if let Some(address) = config.ssh.address.as_ref().filter(|_| config.ssh.enabled) {
            address.resolve().context("ssh.address")?;
        }
        config.database.read_url()?;
        create_modules(subject)?;
    }
    Ok(())
}

/// Creates every feature on empty storage in memory, since each validates its own settings.
fn create_modules(subject: &Subject) -> anyhow::Result<()> {
    let (config, runtime) = (&subject.config, subject.runtime.clone());
    // A container's root file system may be read-only.
    let cache = tempfile::tempdir().or_else(|_| tempfile::tempdir_in(config.data.join("cache")));
    let cache = cache.context("create a temporary directory; set TMPDIR")?;
    let mut settings = config.frontend.clone();
    settings.cache_directory = cache.path().to_owned();
    settings.mail = config.read_mail()?;
    let storage = Arc::new(MemoryStorage::new(runtime.clone()));
    let mut registry = Registry::default();
    let state = AppState::new(settings.validate()?, storage, runtime, &mut registry)?;
    let cluster = Arc::new(LinkedCluster::new(&state, Arc::new(NoPeers)));
    crate::modules::features(&state, config, (cluster, None), &[]).map(drop)
}
