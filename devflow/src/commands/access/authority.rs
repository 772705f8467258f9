//! `devflow cluster authority`: replaces the join secret or the authority's key while the cluster runs.

use std::fs;
use std::path::Path;

use anyhow::{Context, bail, ensure};
use storage_node_api::map::{MembersChange, TrustedAuthority};
use storage_node_client::identity::{Authority, authority_id};

use super::Cluster;
use crate::cli::{AuthorityCommand, Common};
use crate::commands::{formation, identity};

pub(in crate::commands) async fn run(
    common: &Common,
    command: &AuthorityCommand,
) -> anyhow::Result<()> {
    let cluster = Cluster::connect(common).await?;
    match command {
        AuthorityCommand::Add { join_secret_file } => {
            add(&cluster, join_secret_file.as_deref()).await
        }
        AuthorityCommand::Retire { force } => retire(&cluster, *force).await,
    }
}

async fn add(cluster: &Cluster, secret_file: Option<&Path>) -> anyhow::Result<()> {
    let (data, runtime) = (&cluster.config.data, &cluster.runtime);
    let ((own, place), directory) = (identity::load(data)?, identity::directory(data));
    let pending = directory.join("authority.new");
    let new = match (secret_file, place.formation) {
        (Some(file), Some(_)) => formation::next_authority(file, data, own.cluster(), runtime)?,
        (None, Some(_)) => {
            bail!("this cluster has a join secret: name the new one with --join-secret-file")
        }
        (Some(_), None) => bail!(
            "{} did not join with a secret: use the directory of a process that did",
            data.display()
        ),
        (None, None) => {
            let authority = Authority::create(own.cluster(), runtime.clock.now())?;
            authority.save(&pending)?;
            TrustedAuthority {
                certificate: authority.certificate_pem().to_owned(),
                wrapped_keys: None,
            }
        }
    };
    let id = authority_id(&new.certificate)?;
    ensure!(
        id != authority_id(own.authority_pem())?,
        "this is the present join secret: generate one with `openssl rand -hex 32`"
    );
    cluster
        .change(&|mut members| {
            let authorities = &mut members.trust.authorities;
            if authorities.is_empty() {
                authorities.push(TrustedAuthority {
                    certificate: own.authority_pem().to_owned(),
                    wrapped_keys: None,
                });
            }
            authorities.retain(|it| authority_id(&it.certificate).ok().as_ref() != Some(&id));
            authorities.push(new.clone());
            MembersChange::Trust(members.trust)
        })
        .await?;
    println!("the cluster also trusts the authority {}", &id[..8]);
    if secret_file.is_some() {
        println!(
            "give each process the new secret and restart it, one at a time and the nodes first"
        );
    } else {
        Authority::load(&pending)?.save(&directory.join("authority"))?;
        fs::remove_dir_all(pending)?;
        println!(
            "invite each process again from this directory, run `devflow cluster join --renew` for it, and restart it"
        );
    }
    println!("then run `devflow cluster authority retire`");
    Ok(())
}

async fn retire(cluster: &Cluster, force: bool) -> anyhow::Result<()> {
    let trust = &cluster.map.members.trust;
    let newest = trust
        .authorities
        .iter()
        .skip(1)
        .next_back()
        .context("the cluster has one authority: run `devflow cluster authority add` first")?;
    let (id, survey) = (authority_id(&newest.certificate)?, cluster.survey().await);
    ensure!(
        authority_id(identity::load(&cluster.config.data)?.0.authority_pem())? == id,
        "this directory still has a certificate of an old authority"
    );
    if let Some((node, _)) = survey.nodes.iter().find(|it| it.1.authority != id) {
        bail!("node {node} still runs with a certificate of an old authority");
    }
    let old = survey.connected(&|it| it.authority != id && !trust.revoked.contains(&it.name));
    ensure!(
        force || old.is_empty(),
        "these still use an old authority: {old}; --force shuts them out"
    );
    ensure!(
        force || survey.silent.is_empty(),
        "node {} did not respond, and may still use an old authority; --force goes on",
        survey.silent[0]
    );
    cluster
        .change(&|mut members| {
            members.trust.authorities = vec![newest.clone()];
            MembersChange::Trust(members.trust)
        })
        .await?;
    println!("the cluster trusts only the authority {}", &id[..8]);
    if newest.wrapped_keys.is_some() {
        println!(
            "now run `devflow admin secrets rotate`, and keep the old secret for the backups that were taken before"
        );
    }
    Ok(())
}
