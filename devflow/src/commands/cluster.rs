//! `devflow cluster …`: make a cluster, invite, join, look.

use std::fs::{self, File, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, ensure};
use platform_secrets::{Key, append_keys, read_keys};
use prometheus_client::registry::Registry;
use runtime::Runtime;
use storage_node_api::ClusterId;
use storage_node_client::bulk::{self, Choice, Falling, QuicTransport, Route, TcpTransport};
use storage_node_client::identity::Trust;
use storage_node_client::identity::{Authority, Identity, Role as Party};
use storage_node_client::remote::RemoteLinks;
use storage_node_client::tier::{Links, NoPeers};

use super::access;
use super::admin::lost;
use super::admin::request::NodeRequest;
use super::admin::secrets::generate_key;
use super::identity::{
    INVITATION, Invitation, Place, check_certificate, directory, load, renew, save,
};
use super::{
    block_on, cluster_demo, collect, formation, node, policy, progress, scrub, slots, status,
};
use crate::cli::{
    ClusterCommand, InitArguments, InviteArguments, JoinArguments, NodeAddresses, Role,
};
use crate::config::{Address, Config, default_key_file, read_text_or_stdin};

/// How long an invitation waits for the map.
const MAP_PATIENCE: Duration = Duration::from_secs(3);

/// Runs one of the commands.
pub(crate) fn run(command: &ClusterCommand) -> anyhow::Result<()> {
    match command {
        ClusterCommand::Demo(arguments) => block_on(cluster_demo::run(arguments)),
        ClusterCommand::Init(arguments) => init(arguments),
        ClusterCommand::Invite(arguments) => invite(arguments),
        ClusterCommand::Join(arguments) => join(arguments),
        ClusterCommand::Status(arguments) => {
            let (config, as_json) = (Config::load(&arguments.common, None)?, arguments.json);
            match arguments.watch {
                true => block_on(progress::watch(config.data)),
                false => block_on(run_on_nodes(&config, NodeRequest::Status { as_json })),
            }
        }
        ClusterCommand::Verify(arguments) => {
            let config = Config::load(&arguments.common, None)?;
            block_on(run_on_nodes(&config, NodeRequest::Verify))
        }
        ClusterCommand::Certificate(it) => {
            block_on(access::certificate::run(&it.common, &it.command))
        }
        ClusterCommand::Authority(it) => block_on(access::authority::run(&it.common, &it.command)),
        ClusterCommand::Residency(it) => block_on(access::residency::run(&it.common, &it.command)),
        ClusterCommand::Policy(command) => policy::run(command),
        ClusterCommand::Node(command) => block_on(node::run(command)),
        ClusterCommand::Order(command) => block_on(node::order(command)),
        ClusterCommand::Slots(command) => block_on(slots::run(command)),
        ClusterCommand::Transfer(arguments) => block_on(node::transfer(arguments)),
        ClusterCommand::Scrub(arguments) => {
            let config = Config::load(&arguments.common, None)?;
            let order = scrub::Order {
                node: arguments.node,
                fast: arguments.fast,
            };
            block_on(run_on_nodes(&config, NodeRequest::Scrub(order)))
        }
        ClusterCommand::Collect(arguments) => {
            let config = Config::load(&arguments.common, None)?;
            let order = match (arguments.status, arguments.dry_run) {
                (true, _) => collect::Order::Status,
                (_, true) => collect::Order::DryRun,
                _ if arguments.erase => collect::Order::Erase {
                    fast: arguments.fast,
                },
                _ => collect::Order::Cycle {
                    fast: arguments.fast,
                },
            };
            block_on(run_on_nodes(&config, NodeRequest::Collect(order)))
        }
    }
}

/// Runs a request. If it has found damage, names what is lost and fails.
async fn run_on_nodes(config: &Config, request: NodeRequest) -> anyhow::Result<()> {
    let damage = request.run(config).await?;
    if damage.is_empty() {
        return Ok(());
    }
    match Box::pin(lost::report(config, false)).await {
        Ok(report) => println!("{report}"),
        Err(error) => eprintln!("cannot name what is lost, run `devflow admin lost`: {error:#}"),
    }
    anyhow::bail!(damage)
}

/// Checks a new node's addresses and returns its record. The advertised name need not resolve yet.
fn node_place(
    addresses: &NodeAddresses,
    founder: bool,
    seeds: Vec<String>,
) -> anyhow::Result<Place> {
    for address in [&addresses.listen, &addresses.bulk] {
        let resolved = address.resolve()?;
        let advertised = match &addresses.advertise {
            Some(host) => address.with_host(host),
            None => address.clone(),
        };
        ensure!(
            !advertised.is_unspecified(),
            "other nodes cannot reach {advertised}: give a name or address of this machine, or add --advertise HOST"
        );
        if !advertised.is_localhost() && resolved.iter().all(|at| at.ip().is_loopback()) {
            eprintln!(
                "warning: {address} is a loopback address, which other machines cannot reach; to listen on all interfaces, give :PORT and --advertise HOST"
            );
        }
    }
    if let Some(host) = &addresses.advertise
        && let Err(error) = addresses.listen.with_host(host).resolve()
    {
        eprintln!("warning: --advertise: {error:#}");
    }
    Ok(Place {
        founder,
        role: "node".to_owned(),
        seeds,
        listen: Some(addresses.listen.to_string()),
        bulk: Some(addresses.bulk.to_string()),
        advertise: addresses.advertise.clone(),
        formation: None,
    })
}

/// Logs the seeds whose names do not resolve. They may do so later, once their nodes have started.
pub(super) fn warn_if_unresolved(seeds: &[Address]) {
    for error in seeds.iter().filter_map(|seed| seed.resolve().err()) {
        tracing::warn!("--seed: {error:#}");
    }
}

fn init(arguments: &InitArguments) -> anyhow::Result<()> {
    let place = node_place(&arguments.addresses, true, Vec::new())?;
    let config = Config::load(&arguments.common, None)?;
    if arguments.from_serve {
        return super::grow::from_serve(&config, &place);
    }
    let (regions, data) = (super::location::node_regions(&config), config.data);
    let runtime = Runtime::real();
    let now = runtime.clock.now();
    let authority = Authority::create(ClusterId::random(&*runtime.random), now)?;
    let name = party_name(&runtime);
    save(
        &data,
        &authority.issue_in(Party::Node, &name, &regions, now)?,
        &place,
    )?;
    let keys = directory(&data).join("authority");
    fs::create_dir_all(&keys)?;
    authority.save(&keys)?;
    let key_file = default_key_file(&data);
    generate_key(&key_file)?;
    println!("made cluster {}", authority.cluster());
    println!(
        "start its first node:  devflow storage-node --data {}",
        data.display()
    );
    println!(
        "invite others:         devflow cluster invite node --data {}",
        data.display()
    );
    println!(
        "keep {} safe: anyone who has it can add members to the cluster",
        keys.display()
    );
    println!(
        "keep {} safe: it encrypts the site's secrets",
        key_file.display()
    );
    Ok(())
}

fn invite(arguments: &InviteArguments) -> anyhow::Result<()> {
    let config = Config::load(&arguments.common, None)?;
    let data = config.data.clone();
    let (_, place) = load(&data)?;
    for seed in &arguments.seed {
        seed.resolve().context("--seed")?;
    }
    let keys = directory(&data).join("authority");
    ensure!(
        keys.exists() || place.formation.is_some(),
        "{} does not hold the cluster's certificate authority: invite from the directory of `devflow cluster init`",
        data.display()
    );
    let runtime = Runtime::real();
    let authority = match &place.formation {
        Some(formed) => formation::authority(&config, formed, &runtime)?,
        None => Authority::load(&keys)?,
    };
    let (party, role) = match arguments.role {
        Role::Node => (Party::Node, "node"),
        Role::Frontend => (Party::Frontend, "frontend"),
    };
    let name = arguments
        .name
        .clone()
        .unwrap_or_else(|| party_name(&runtime));
    let identity = authority.issue_in(party, &name, &arguments.region, runtime.clock.now())?;
    let mut seeds: Vec<String> = arguments.seed.iter().map(ToString::to_string).collect();
    seeds.extend(block_on(running_nodes(&data, &runtime))?);
    access::certificate::record_issued(&data, &identity)?;
    seeds.extend(place.known_nodes());
    let mut known = std::collections::BTreeSet::new();
    seeds.retain(|seed| known.insert(seed.clone()));
    let encryption_keys = match arguments.role {
        Role::Node => Vec::new(),
        Role::Frontend => read_keys(&default_key_file(&data))?,
    };
    let invitation = Invitation {
        version: INVITATION,
        role: role.to_owned(),
        seeds,
        authority: identity.authority_pem().to_owned(),
        certificate: identity.certificate_pem().to_owned(),
        key: identity.key_pem().to_owned(),
        encryption_keys: encryption_keys.iter().map(Key::reveal).collect(),
        trust: Trust::stored_list(&directory(&data))?,
    };
    let text = serde_json::to_string_pretty(&invitation)?;
    match &arguments.out {
        None => println!("{text}"),
        Some(file) => {
            let written = write_secret(file, &(text + "\n"));
            written.with_context(|| format!("write the invitation to {}", file.display()))?;
        }
    }
    Ok(())
}

fn join(arguments: &JoinArguments) -> anyhow::Result<()> {
    let data = Config::load(&arguments.common, None)?.data;
    let text = read_text_or_stdin(&arguments.invitation).context("read the invitation")?;
    let invitation: Invitation = serde_json::from_str(&text)
        .context("the file is not an invitation written by `devflow cluster invite`")?;
    ensure!(
        invitation.version == INVITATION,
        "the invitation has version {}, but this release supports version {INVITATION}",
        invitation.version
    );
    let Invitation {
        role,
        seeds,
        authority,
        certificate,
        key,
        encryption_keys,
        trust,
        ..
    } = invitation;
    let encryption_keys =
        Key::parse_list(&encryption_keys.join("\n")).context("read the invitation")?;
    let identity = Identity::from_pem(certificate, key, authority)?;
    let is_node = identity.peer().role == Party::Node;
    if arguments.renew {
        renew(&data, &identity, &role)?;
        append_keys(&default_key_file(&data), &encryption_keys)?;
        load(&data)?.0.trust().adopt(&trust);
        println!(
            "{} has a new certificate: restart its process",
            data.display()
        );
        return Ok(());
    }
    let place = match is_node {
        true => node_place(&arguments.addresses, false, seeds)?,
        false => Place {
            founder: false,
            role,
            seeds,
            listen: None,
            bulk: None,
            advertise: None,
            formation: None,
        },
    };
    save(&data, &identity, &place)?;
    append_keys(&default_key_file(&data), &encryption_keys)?;
    load(&data)?.0.trust().adopt(&trust);
    let program = if is_node { "storage-node" } else { "frontend" };
    println!("start it:  devflow {program} --data {}", data.display());
    Ok(())
}

/// The nodes of the map, so that who is invited finds the cluster when the inviter is gone; nobody
/// if nobody answers: an invitation can be made before the first start.
async fn running_nodes(data: &Path, runtime: &Runtime) -> anyhow::Result<Vec<String>> {
    // Without one, such as when the certificate has expired, others can be invited all the same.
    let Ok(links) = links(data, runtime) else {
        return Ok(Vec::new());
    };
    let map = tokio::select! {
        map = status::newest_map(&*links) => map.ok(),
        () = runtime.clock.sleep(MAP_PATIENCE) => None,
    };
    let nodes = map.into_iter().flat_map(|map| map.nodes);
    let staying = nodes.filter(|node| !node.draining && !node.control.is_empty());
    Ok(staying.map(|node| node.control).collect())
}

/// Links to the cluster with the identity of a data directory.
pub(super) fn links(data: &Path, runtime: &Runtime) -> anyhow::Result<Arc<dyn Links>> {
    routed(
        data,
        runtime,
        (Choice::Tcp, None),
        &[],
        &mut Registry::default(),
    )
}

/// The same from a process of this region, for chunks by the choice's transport, with more nodes to begin
/// with.
pub(super) fn routed(
    data: &Path,
    runtime: &Runtime,
    (choice, region): (Choice, Option<String>),
    more: &[Address],
    registry: &mut Registry,
) -> anyhow::Result<Arc<dyn Links>> {
    let (identity, place) = load(data)?;
    check_certificate(&identity, runtime.clock.now())?;
    let tcp = Arc::new(TcpTransport::new(&identity, runtime.clone())?);
    let quic = Arc::new(QuicTransport::new(&identity, runtime.clone())?);
    let falling = Arc::new(Falling::new(quic, tcp.clone(), runtime.clone()));
    falling.register(registry.sub_registry_with_prefix("devflow_bulk_client"));
    let route = Route::new(tcp, falling, choice, region);
    let mut seeds: Vec<String> = more.iter().map(ToString::to_string).collect();
    seeds.extend(place.known_nodes());
    let metrics = bulk::Metrics::default();
    metrics.register(registry.sub_registry_with_prefix("devflow_bulk_client"));
    let local = Arc::new(NoPeers);
    let links = RemoteLinks::new(&identity, route, &seeds, local, runtime.clone(), metrics)?;
    Ok(Arc::new(links))
}

/// Writes a file that only its owner reads, even if there was one that others could.
fn write_secret(path: &Path, text: &str) -> io::Result<()> {
    let mut file = File::options()
        .write(true)
        .create(true)
        .truncate(true)
        .mode(0o600)
        .open(path)?;
    file.set_permissions(Permissions::from_mode(0o600))?;
    file.write_all(text.as_bytes())
}

/// A name that no other party has, of twelve random digits.
pub(super) fn party_name(runtime: &Runtime) -> String {
    format!("p{:012}", runtime.random.below(1_000_000_000_000))
}
