//! `devflow cluster init --from-serve`: makes a single server the first node of a cluster, without copying its data.

use anyhow::{Context, ensure};
use platform_secrets::{append_keys, read_keys};
use runtime::{RealFiles, Runtime};
use storage_node_client::identity::{Authority, Role};
use storage_node_server::directory::NodeRecord;

use super::alone::open_existing;
use super::cluster::party_name;
use super::identity::{self, Place};
use super::location::node_regions;
use crate::config::{Config, default_key_file};

/// The file that makes the directory a member is written last, so an interrupted run can be repeated.
pub(super) fn from_serve(config: &Config, place: &Place) -> anyhow::Result<()> {
    let (data, path, runtime) = (&config.data, config.data.display(), Runtime::real());
    ensure!(
        identity::load_place(data)?.is_none(),
        "{path} already belongs to a cluster"
    );
    let _lock = open_existing(data)?;
    let record = NodeRecord::load(&RealFiles::open(data)?)?
        .with_context(|| format!("{path} holds no forge"))?;
    ensure!(
        record.node == Some(storage_node_api::NodeId(1)),
        "{path} is not from `devflow serve`"
    );
    let (authority, directory) = (
        Authority::create(record.cluster, runtime.clock.now())?,
        identity::directory(data),
    );
    authority.save(&directory.join("authority"))?;
    authority
        .issue_in(
            Role::Node,
            &party_name(&runtime),
            &node_regions(config),
            runtime.clock.now(),
        )?
        .save(&directory)?;
    append_keys(
        &default_key_file(data),
        &read_keys(&data.join("secrets.key"))?,
    )?;
    identity::save_place(data, place)?;
    println!("{path} is the first node of cluster {}", record.cluster);
    println!("start it:           devflow storage-node --data {path}");
    println!("invite a frontend:  devflow cluster invite frontend --data {path}");
    println!(
        "keep {} safe: it has the authority and the encryption key",
        directory.display()
    );
    Ok(())
}
