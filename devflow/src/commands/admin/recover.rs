use std::time::Duration;

use anyhow::ensure;
use futures_util::future::{Either, join_all, select};
use prometheus_client::registry::Registry;
use runtime::{RealFiles, Runtime};
use serde_json::json;
use storage_node_api::map::{CLUSTER_GROUP, METADATA_GROUP};
use storage_node_server::directory::{DataDirectory, SetAside};
use storage_node_server::member;
use storage_node_server::recover::{accept_loss, others, preview};
use storage_node_server::start::Stores;

use super::lost::{print, report};
use super::recovery::Recovery;
use crate::cli::RecoverArguments;
use crate::commands::cluster::links;
use crate::commands::identity;
use crate::config::Config;

/// How long another node may take to answer.
const ANSWER: Duration = Duration::from_secs(3);
/// How long the survivor may take to lead all of its groups.
const READY: Duration = Duration::from_secs(60);
/// The pause between two looks whether it does.
const LOOK: Duration = Duration::from_millis(50);

/// Makes the survivor in a data directory that is not in use a cluster again, and says what is
/// missing.
pub(super) async fn recover(arguments: &RecoverArguments) -> anyhow::Result<()> {
    let config = Config::load_forge(&arguments.common, None)?;
    // Nobody else is on it while this runs.
    let directory = DataDirectory::open(&config.data)?;
    SetAside::keep_all(&RealFiles::open(directory.path())?)?;
    let stores = Stores::on_disk(&directory)?;
    if arguments.dry_run {
        return print_positions(&stores, arguments.json);
    }
    check_alone(&config, &stores).await?;
    let recovered = accept_loss(&stores, &Runtime::real())?;
    let recovery = Recovery::of(&recovered);
    recovery.save(&config.data)?;
    let looked = match arguments.skip_content {
        true => None,
        false => Some(look(&config, stores, arguments.json).await),
    };
    let found = looked.as_ref().and_then(|looked| looked.as_deref().ok());
    print(Some(&recovery), found, arguments.json)?;
    if let Some(Err(error)) = &looked {
        eprintln!("cannot check for missing content: {error:#}");
    }
    let data = config.data.display();
    eprintln!("start it:  devflow storage-node --data {data}");
    eprintln!(
        "then restart all frontends: they may have cached lost data, and exit when they learn of the recovery"
    );
    eprintln!("list the missing content again:  devflow admin lost --data {data}");
    eprintln!(
        "add new nodes as usual; until there are enough, acknowledged writes do not survive the loss of a node"
    );
    Ok(())
}

/// Prints the term and index of the last entry that a recovery would keep of each group.
fn print_positions(stores: &Stores, as_json: bool) -> anyhow::Result<()> {
    let groups = preview(stores)?;
    if as_json {
        let groups = groups.iter().map(|it| json!({ "group": it.group.0, "term": it.term, "last": it.last, "committed": it.committed }));
        println!("{:#}", json!({ "groups": Vec::from_iter(groups) }));
        return Ok(());
    }
    for found in groups {
        let content = match found.group.0 {
            id if id == CLUSTER_GROUP.0 => "cluster map",
            id if id == METADATA_GROUP.0 => "metadata",
            _ => "refs and files",
        };
        let position = found
            .term
            .zip(found.last)
            .map(|(term, last)| format!("term {term}, entry {last}"));
        println!(
            "group {} ({content}): {}",
            found.group.0,
            position.as_deref().unwrap_or("NO DATA")
        );
    }
    eprintln!(
        "nothing was recovered; the newest survivor has the highest terms, and within a term the highest entries"
    );
    Ok(())
}

/// Fails while another node answers: it would end for good, with all that it alone has.
async fn check_alone(config: &Config, stores: &Stores) -> anyhow::Result<()> {
    let runtime = Runtime::real();
    let links = links(&config.data, &runtime)?;
    let others = others(stores)?;
    let asked = others.iter().map(async |node| {
        let (link, patience) = (links.node(node), runtime.clock.sleep(ANSWER));
        let answers = matches!(select(link.map(), patience).await, Either::Left((Ok(_), _)));
        answers.then(|| node.id.to_string())
    });
    let answering: Vec<String> = join_all(asked).await.into_iter().flatten().collect();
    ensure!(
        answering.is_empty(),
        "other nodes are still running (node {}), and could never start again after a recovery: if the cluster has a quorum (see `devflow cluster status`), start this node instead; otherwise stop the remaining nodes, and recover from the one with the newest data, which --dry-run shows",
        answering.join(", ")
    );
    Ok(())
}

/// Runs the survivor for as long as it takes to ask it what content it has.
async fn look(config: &Config, stores: Stores, as_json: bool) -> anyhow::Result<String> {
    let runtime = Runtime::real();
    let part = identity::node_part(&config.data)?;
    let node_config = config.node.clone().validate()?;
    let mut registry = Registry::default();
    let running = member::run(&part, stores, &node_config, runtime.clone(), &mut registry).await?;
    let looked = async {
        let began = runtime.clock.monotonic();
        while !running.node.is_ready() {
            let waited = runtime.clock.monotonic() - began;
            ensure!(
                waited < READY,
                "the surviving node did not become the leader of its groups in time"
            );
            runtime.clock.sleep(LOOK).await;
        }
        report(config, as_json).await
    }
    .await;
    running.service.stop(&runtime).await;
    running.node.shutdown().await;
    looked
}
