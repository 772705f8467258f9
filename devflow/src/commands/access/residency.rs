//! `devflow cluster residency`.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use platform_db::{Db, sql};
use runtime::Runtime;
use storage_node_api::map::{Enforcement, MembersChange, ResidencyRules};
use storage_node_api::order::{Answer, Query};
use storage_node_api::{DedupDomain, ReadPoint, RepositoryId, Storage};
use storage_node_client::tier::{Client, Links};

use super::{Cluster, change_members};
use crate::cli::{Common, ResidencyCommand};
use crate::commands::database;

const MAX_OWNER_BYTES: usize = 64;

/// How often a frontend compares `frontend.domains` with the cluster's rules.
const RECORD_INTERVAL: Duration = Duration::from_secs(10);

pub(in crate::commands) async fn run(
    common: &Common,
    command: &ResidencyCommand,
) -> anyhow::Result<()> {
    let cluster = Cluster::connect(common).await?;
    match command {
        ResidencyCommand::Show => {}
        ResidencyCommand::Assign {
            owner,
            domain,
            new_content_only,
        } => {
            assign(
                &cluster,
                &owner.to_lowercase(),
                DedupDomain(*domain),
                *new_content_only,
            )
            .await?
        }
        ResidencyCommand::Route { region, url } => route(&cluster, region, url.as_deref()).await?,
        ResidencyCommand::Enforce { off: true, .. } => enforce(&cluster, Enforcement::Off).await?,
        ResidencyCommand::Enforce {
            allow_unnamed: true,
            ..
        } => enforce(&cluster, Enforcement::NamedRegions).await?,
        ResidencyCommand::Enforce { .. } => enforce(&cluster, Enforcement::Strict).await?,
    }
    show(&Cluster::connect(common).await?);
    Ok(())
}

async fn change(
    cluster: &Cluster,
    edit: &(dyn Fn(&mut ResidencyRules) + Sync),
) -> anyhow::Result<()> {
    cluster
        .change(&|mut members| {
            edit(&mut members.residency);
            MembersChange::Residency(members.residency)
        })
        .await
}

fn show(cluster: &Cluster) {
    let (rules, policies) = (&cluster.map.members.residency, &cluster.map.policies);
    let refused = match rules.enforcement() {
        Enforcement::Off => "nobody: run `devflow cluster residency enforce`",
        Enforcement::NamedRegions => {
            "certificates of other regions, but not to those without a region"
        }
        Enforcement::Strict => "every certificate that does not name its region",
    };
    println!("the nodes refuse confined content to {refused}");
    for domain in policies.confined_domains() {
        let regions = policies.confinement(domain).unwrap_or_default();
        let route = regions.iter().find_map(|it| rules.routes.get(*it));
        let route = route.map_or(
            "without a route, other regions refuse its requests".to_owned(),
            |url| format!("other regions relay to {url}"),
        );
        println!(
            "domain {domain}: confined to {}; {route}",
            regions.join(", ")
        );
    }
    let home = cluster
        .map
        .members
        .order
        .as_ref()
        .and_then(|it| it.home.as_deref());
    let holds_all = |region: &str| {
        policies.confined_domains().all(|it| {
            policies
                .confinement(it)
                .unwrap_or_default()
                .contains(&region)
        })
    };
    if !home.map_or_else(
        || cluster.map.nodes.iter().all(|it| holds_all(&it.region)),
        holds_all,
    ) {
        println!(
            "backups read every domain: schedule them only on frontends of the home region whose certificates name a region of each"
        );
    }
    for (owner, domain) in &rules.owners {
        let note = policies.confinement(*domain).map_or(
            ", which is NOT CONFINED: it has no policy that names regions",
            |_| "",
        );
        println!("owner {owner}: domain {domain}{note}");
    }
}

async fn assign(
    cluster: &Cluster,
    owner: &str,
    domain: DedupDomain,
    new_content_only: bool,
) -> anyhow::Result<()> {
    let is_plain = |it: char| it.is_ascii_alphanumeric() || "-_.".contains(it);
    ensure!(
        (1..=MAX_OWNER_BYTES).contains(&owner.len()) && owner.chars().all(is_plain),
        "{owner:?} is not the name of a user or organisation"
    );
    if !new_content_only
        && domain.0 != 0
        && let Some(content) = content_elsewhere(cluster, owner, domain)
            .await
            .context("look for the owner's content; --new-content-only skips this")?
    {
        bail!(
            "{content} is in another domain, and would stay there; --new-content-only accepts that"
        );
    }
    change(cluster, &|rules| {
        rules.owners.remove(owner);
        rules
            .owners
            .extend((domain.0 != 0).then(|| (owner.to_owned(), domain)));
    })
    .await
}

/// Keeps copying a frontend's own assignments to confined domains into the cluster's rules, so that they also hold on
/// frontends without the setting, and after it is removed.
pub(in crate::commands) async fn record_assignments(
    configured: Vec<(String, DedupDomain)>,
    storage: &dyn Storage,
    links: &dyn Links,
    runtime: &Runtime,
) -> Infallible {
    loop {
        let residency = storage.residency();
        let mut missing = configured.clone();
        missing.retain(|(owner, domain)| {
            residency.confinement(*domain).is_some() && residency.domain_of(owner).is_none()
        });
        if !missing.is_empty() {
            let recorded = change_members(links, runtime, &|mut members| {
                for (owner, domain) in &missing {
                    let owners = &mut members.residency.owners;
                    owners.entry(owner.to_ascii_lowercase()).or_insert(*domain);
                }
                MembersChange::Residency(members.residency)
            })
            .await;
            if let Err(error) = recorded {
                tracing::warn!(
                    "cannot record frontend.domains in the cluster's residency rules: {error:#}"
                );
            }
        }
        runtime.clock.sleep(RECORD_INTERVAL).await;
    }
}

/// Names something of the owner that is stored outside the domain.
async fn content_elsewhere(
    cluster: &Cluster,
    owner: &str,
    domain: DedupDomain,
) -> anyhow::Result<Option<String>> {
    let (config, runtime) = (&cluster.config, &cluster.runtime);
    let tier = Arc::new(Client::new(
        cluster.links.clone(),
        runtime.clone(),
        config.storage.clone().validate()?,
    ));
    let db = Db::new(
        database::open(config, tier, runtime).await?,
        runtime.clone(),
    );
    let select = "SELECT r.name_key, r.storage FROM repositories r JOIN users u ON u.id = r.owner_id \
         WHERE u.name_key = $1 AND r.name_key > $2 ORDER BY r.name_key LIMIT 1";
    let mut after = String::new();
    while let Some((name, storage)) = db
        .fetch_optional::<(String, String)>(sql!(select, owner, after))
        .await?
    {
        let id: RepositoryId = storage.parse()?;
        let record = db
            .storage()
            .read(id.slot(), ReadPoint::Linearizable, Query::Repository(id))
            .await?;
        if matches!(record, Answer::Repository(Some(it)) if it.domain != domain) {
            return Ok(Some(format!("the repository {owner}/{name}")));
        }
        after = name;
    }
    let select = "SELECT b.type FROM registry_blobs b JOIN users u ON u.id = b.owner_id WHERE u.name_key = $1 AND b.domain <> $2 LIMIT 1";
    let found: Option<String> = db
        .fetch_optional(sql!(select, owner, domain.0.cast_signed()))
        .await?;
    Ok(found.map(|kind| format!("a package of the type {kind}")))
}

async fn route(cluster: &Cluster, region: &str, url: Option<&str>) -> anyhow::Result<()> {
    let origin = |text: &str| {
        let url = url::Url::parse(text).ok().filter(|it| {
            matches!(it.scheme(), "http" | "https")
                && it.username().is_empty()
                && it.query().is_none()
        });
        url.map(|it| it.as_str().trim_end_matches('/').to_owned())
            .with_context(|| format!("{text:?}: use the form https://eu.git.example.org"))
    };
    let url = url.map(origin).transpose()?;
    ensure!(!region.is_empty(), "name a region");
    ensure!(
        url.is_none() || cluster.map.nodes.iter().any(|it| it.region == region),
        "no node is in the region {region:?}"
    );
    change(cluster, &|rules| {
        rules.routes.remove(region);
        rules
            .routes
            .extend(url.clone().map(|it| (region.to_owned(), it)));
    })
    .await
}

/// Refuses a level at which a running process would lose content that it needs.
async fn enforce(cluster: &Cluster, level: Enforcement) -> anyhow::Result<()> {
    const REMEDY: &str = "renew with `devflow cluster invite --region`, or with a join secret set node.region or storage.region, and restart";
    let survey = cluster.survey().await;
    for node in cluster
        .map
        .nodes
        .iter()
        .filter(|_| level != Enforcement::Off)
    {
        let regions = &survey
            .nodes
            .get(&node.id)
            .with_context(|| {
                format!(
                    "node {} did not respond, so its certificate cannot be checked",
                    node.id
                )
            })?
            .regions;
        ensure!(
            regions.is_empty() || regions.contains(&node.region),
            "the certificate of node {} does not name its region {}: {REMEDY}",
            node.id,
            node.region
        );
    }
    let unnamed = survey.connected(&|it| it.regions.is_empty());
    ensure!(
        level != Enforcement::Strict || unnamed.is_empty(),
        "these certificates name no region: {unnamed}; {REMEDY}, or use --allow-unnamed"
    );
    change(cluster, &|rules| rules.set_enforcement(level)).await
}
