//! Archives in which a release used every module. `generator/main.sh` makes them and describes their layout.

mod ci;
mod client;
mod collaboration;
mod forge;
mod integrations;
mod one_repository;
mod packages;
mod probes;
mod proxy;
mod recorded;
mod safe_defaults;
mod sign_in;

use std::fs;
use std::path::Path;

use jepsen::harness::run;

use self::forge::Forge;
use super::unpack;

#[test]
fn every_module_reads_and_writes_the_data_directory_of_62e4a923() {
    check_data_directory("62e4a923.tar.xz");
}

#[test]
fn every_module_reads_and_writes_the_restored_backup_of_62e4a923() {
    check_backup("62e4a923.tar.xz");
}

#[test]
fn the_data_directory_of_19b227c2_keeps_its_content_and_meaning() {
    let directory = unpack("19b227c2.tar.xz");
    let forge = Forge::start(directory.path(), "data");
    recorded::check(&forge);
    probes::check(&forge);
    sign_in::check(&forge);
}

#[test]
fn the_restored_backup_of_19b227c2_keeps_its_content() {
    let directory = unpack("19b227c2.tar.xz");
    let forge = restore(directory.path());
    recorded::check(&forge);
    one_repository::check(&forge);
}

#[test]
fn the_data_directory_of_73f38917_keeps_its_content_and_gets_the_safe_defaults() {
    let directory = unpack("73f38917.tar.xz");
    safe_defaults::check_doctor(directory.path());
    let forge = Forge::start(directory.path(), "data");
    recorded::check(&forge);
    probes::check(&forge);
    sign_in::check(&forge);
    safe_defaults::check(&forge);
}

#[test]
fn the_restored_backup_of_73f38917_keeps_its_content_and_gets_the_safe_defaults() {
    let directory = unpack("73f38917.tar.xz");
    let forge = restore(directory.path());
    recorded::check(&forge);
    safe_defaults::check(&forge);
    one_repository::check(&forge);
}

fn check_data_directory(archive: &str) {
    let directory = unpack(archive);
    recorded::check_cached(&Forge::start(directory.path(), "data"));

    // The released caches must not hide content that is no longer readable from storage.
    let directory = unpack(archive);
    fs::remove_dir_all(directory.path().join("data/cache")).unwrap();
    check_modules(&Forge::start(directory.path(), "data"));
}

fn check_backup(archive: &str) {
    let directory = unpack(archive);
    check_modules(&restore(directory.path()));
    let directory = unpack(archive);
    one_repository::check(&restore(directory.path()));
}

/// Verifies, restores and serves the backup of an unpacked archive.
fn restore(directory: &Path) -> Forge {
    let paths = ["backup", "restored", "client/passphrase"].map(|name| directory.join(name));
    let [backup, data, passphrase] = paths.each_ref().map(|path| path.to_str().unwrap());
    let key = &format!("--passphrase-file={passphrase}");
    run(None, &["admin", "verify", backup, key]).unwrap();
    run(None, &["admin", "restore", backup, key, "--data", data]).unwrap();
    let forge = Forge::start(directory, "restored");
    let admin = forge.user("admin");
    let resumed = admin.write("POST /admin/automations/resume", serde_json::json!({}));
    assert_ne!(resumed["resumed"], 0, "the restore has paused nothing");
    forge
}

/// Follows the upgrade step for automations whose user the release did not record.
fn take_over_unattributed(forge: &Forge) {
    let admin = forge.user("admin");
    let paused = admin.read("/admin/automations?paused=true&limit=50");
    let paused = paused.as_array().unwrap().iter();
    for automation in paused.filter(|it| it["paused_reason"] == "user_unknown") {
        let line = format!("POST /admin/automations/{}/takeover", automation["id"]);
        admin.write(&line, serde_json::json!({}));
    }
}

fn check_modules(forge: &Forge) {
    take_over_unattributed(forge);
    recorded::check(forge);
    sign_in::check(forge);
    ci::check(forge);
    packages::check(forge);
    collaboration::check(forge);
    integrations::check(forge);
}
