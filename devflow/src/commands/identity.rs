//! What `cluster init` and `cluster join` leave in a data directory, and what an
//! invitation holds.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use runtime::Clock;
use serde::{Deserialize, Serialize};
use storage_node_api::Timestamp;
use storage_node_api::map::ClusterMap;
use storage_node_client::bulk::Choice;
use storage_node_client::identity::Identity;
use storage_node_server::member::Part;

/// The part of a process in its cluster, beside its certificate.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Place {
    /// Whether it made the cluster.
    pub(super) founder: bool,
    /// `node` or `frontend`.
    pub(super) role: String,
    /// Control addresses of nodes.
    pub(super) seeds: Vec<String>,
    /// Where a node listens for control and Raft.
    pub(super) listen: Option<String>,
    /// Where a node listens for bulk.
    pub(super) bulk: Option<String>,
    /// The host at which others reach a node, if it differs from those it listens on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) advertise: Option<String>,
    /// Set if the process joined with a join secret, and not with an invitation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) formation: Option<Formation>,
}

/// The cluster that a process joined with a join secret.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Formation {
    /// The cluster's id, in hexadecimal.
    pub(super) cluster: String,
    /// A value that derives from the secret and the id.
    pub(super) secret_fingerprint: String,
}

impl Place {
    /// Returns a node's own control address, as others reach it.
    pub(super) fn control_address(&self) -> Option<String> {
        let (host, port) = self.listen.as_ref()?.rsplit_once(':')?;
        Some(format!(
            "{}:{port}",
            self.advertise.as_deref().unwrap_or(host)
        ))
    }

    /// Returns the control addresses of all known nodes, including this one.
    pub(super) fn known_nodes(&self) -> impl Iterator<Item = String> {
        self.seeds.iter().cloned().chain(self.control_address())
    }
}

/// A secret with which one process may join.
#[derive(Serialize, Deserialize)]
pub(super) struct Invitation {
    /// The version of this form.
    pub(super) version: u32,
    /// `node` or `frontend`.
    pub(super) role: String,
    /// Control addresses of nodes.
    pub(super) seeds: Vec<String>,
    /// The authority's certificate, in PEM.
    pub(super) authority: String,
    /// The invited party's certificate, in PEM.
    pub(super) certificate: String,
    /// Its key, in PEM.
    pub(super) key: String,
    /// For a frontend, the keys that encrypt secrets at rest.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) encryption_keys: Vec<String>,
    /// The accepted authorities, of which the nodes may still use another.
    #[serde(default)]
    pub(super) trust: storage_node_api::map::TrustList,
}

/// The version of [`Invitation`] that this program writes and reads.
pub(super) const INVITATION: u32 = 1;

/// The file with the addresses of the cluster's nodes as they were last heard of: those that the invitation
/// named may all have gone.
const NODES: &str = "nodes.json";

/// The file in which `cluster demo --regions` maps the addresses of the other region to its relays.
pub(super) const RELAYS: &str = "relays.json";

/// How often the map is looked at for them.
const FOLLOW: Duration = Duration::from_secs(30);

/// How long before a certificate ends that is told at each start.
const NOTICE: Duration = Duration::from_secs(90 * 24 * 60 * 60);

/// Where a data directory keeps all this.
pub(super) fn directory(data: &Path) -> PathBuf {
    data.join("identity")
}

/// Writes who the process is, once.
pub(super) fn save(data: &Path, identity: &Identity, place: &Place) -> anyhow::Result<()> {
    let directory = directory(data);
    ensure!(
        !directory.exists(),
        "{} already belongs to a cluster: use an empty directory",
        data.display()
    );
    ensure!(
        !data.join("node").exists(),
        "{} holds a standalone forge: use an empty directory; to keep the forge, run `devflow cluster init --from-serve`, or `devflow admin backup` it and `restore` it into the cluster",
        data.display()
    );
    fs::create_dir_all(&directory)?;
    identity.save(&directory)?;
    save_place(data, place)
}

/// Durably replaces the record of the process's part.
pub(super) fn save_place(data: &Path, place: &Place) -> anyhow::Result<()> {
    let text = serde_json::to_string_pretty(place)?;
    write_atomically(&directory(data).join("place.json"), &text)?;
    Ok(File::open(data)?.sync_all()?)
}

/// Reads that record, if there is one.
pub(super) fn load_place(data: &Path) -> anyhow::Result<Option<Place>> {
    match fs::read_to_string(directory(data).join("place.json")) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        text => text
            .and_then(|text| Ok(serde_json::from_str(&text)?))
            .context("read identity/place.json"),
    }
}

/// Replaces a file so that a crash leaves the old content or the new.
pub(super) fn write_atomically(path: &Path, text: &str) -> io::Result<()> {
    let mut aside = path.as_os_str().to_owned();
    aside.push(".new");
    let mut file = File::create(&aside)?;
    file.write_all(text.as_bytes())?;
    file.sync_all()?;
    fs::rename(&aside, path)?;
    File::open(path.parent().unwrap_or(path))?.sync_all()
}

/// Reads who the process is.
pub(super) fn load(data: &Path) -> anyhow::Result<(Identity, Place)> {
    let directory = directory(data);
    let Some(mut place) = load_place(data)? else {
        bail!(
            "{} is not part of a cluster: start its process with cluster.nodes set, or run `devflow cluster init` or `devflow cluster join` first",
            data.display()
        );
    };
    let heard_of = fs::read_to_string(directory.join(NODES)).ok();
    let heard_of = heard_of.and_then(|text| serde_json::from_str::<Vec<String>>(&text).ok());
    place.seeds.extend(heard_of.unwrap_or_default());
    let mut identity = Identity::load(&directory)?;
    if let Ok(relays) = fs::read(directory.join(RELAYS)) {
        identity = identity.with_relays(serde_json::from_slice(&relays).context(RELAYS)?);
    }
    Ok((identity, place))
}

/// Reports whether a data directory joined its cluster with a join secret.
pub(super) fn has_join_secret(data: &Path) -> anyhow::Result<bool> {
    Ok(load_place(data)?.is_some_and(|place| place.formation.is_some()))
}

/// Puts another certificate in the place of the one that a data directory has, for the same cluster and part.
pub(super) fn renew(data: &Path, identity: &Identity, role: &str) -> anyhow::Result<()> {
    let (old, place) = load(data)?;
    ensure!(
        old.cluster() == identity.cluster() && place.role == role,
        "the invitation is for a {role} of cluster {}, and {} is a {} of {}",
        identity.cluster(),
        data.display(),
        place.role,
        old.cluster()
    );
    let named = &old.peer().regions;
    ensure!(
        named.is_empty() || !identity.peer().regions.is_empty(),
        "the present certificate names the region {}, and the invitation none: create it with --region",
        named.join(", ")
    );
    Ok(identity.save(&directory(data))?)
}

/// Fails if others do not take the certificate any more, and warns if that is soon so.
pub(super) fn check_certificate(identity: &Identity, now: Timestamp) -> anyhow::Result<()> {
    let how = "create an invitation with `devflow cluster invite` and pass it to `devflow cluster join --renew`";
    ensure!(
        identity.is_good_at(now)?,
        "the certificate has expired, or this machine's clock is wrong: {how}"
    );
    let soon = Timestamp(now.millis().saturating_add(NOTICE.as_millis() as u64));
    if !identity.is_good_at(soon)? {
        tracing::warn!("the certificate expires within 90 days: {how}");
    }
    Ok(())
}

/// Returns when a certificate that is valid `now` expires, or its authority if that is earlier.
pub(super) fn expiry(identity: &Identity, now: Timestamp) -> anyhow::Result<Timestamp> {
    const CENTURY_SECONDS: u64 = 100 * 365 * 24 * 60 * 60;
    let (mut valid, mut expired) = (now.seconds(), now.seconds() + CENTURY_SECONDS);
    while expired - valid > 1 {
        let middle = valid.midpoint(expired);
        match identity.is_good_at(Timestamp(middle * 1000))? {
            true => valid = middle,
            false => expired = middle,
        }
    }
    Ok(Timestamp(valid * 1000))
}

/// Keeps the addresses of the cluster's nodes for later starts, for as long as the process runs. `newest`
/// gives the map as it is now.
pub(super) async fn follow_nodes<F>(data: PathBuf, clock: Arc<dyn Clock>, newest: impl Fn() -> F)
where
    F: Future<Output = Option<ClusterMap>>,
{
    let mut kept = Vec::new();
    loop {
        let nodes = newest().await.into_iter().flat_map(|map| map.nodes);
        let staying = nodes.filter(|node| !node.draining && !node.control.is_empty());
        let nodes: Vec<String> = staying.map(|node| node.control).collect();
        if !nodes.is_empty() && nodes != kept {
            match keep_nodes(&data, &nodes) {
                Ok(()) => kept = nodes,
                Err(error) => {
                    tracing::warn!(%error, "cannot save the addresses of the cluster's nodes")
                }
            }
        }
        clock.sleep(FOLLOW).await;
    }
}

fn keep_nodes(data: &Path, nodes: &[String]) -> anyhow::Result<()> {
    let (file, aside) = (
        directory(data).join(NODES),
        directory(data).join("nodes.new"),
    );
    fs::write(&aside, serde_json::to_string_pretty(nodes)?)?;
    Ok(fs::rename(aside, file)?)
}

/// The same, for a storage node.
pub(super) fn node_part(data: &Path) -> anyhow::Result<Part> {
    let (identity, mut place) = load(data)?;
    let own = place.control_address();
    place.seeds.retain(|seed| Some(seed) != own.as_ref());
    let (Some(listen), Some(bulk)) = (place.listen, place.bulk) else {
        bail!(
            "{} was invited as a frontend: start it with `devflow frontend`",
            data.display()
        );
    };
    Ok(Part {
        identity,
        founder: place.founder,
        seeds: place.seeds,
        listen,
        bulk,
        advertise: place.advertise,
        choice: Choice::default(),
    })
}

#[cfg(test)]
mod tests {
    use storage_node_api::{ClusterId, Timestamp};
    use storage_node_client::identity::{Authority, Role};

    use super::check_certificate;

    #[test]
    fn a_certificate_that_has_expired_is_refused_with_how_to_renew_it() {
        let issued = Timestamp(1_700_000_000_000);
        let authority = Authority::create(ClusterId([1; 16]), issued).unwrap();
        let identity = authority.issue(Role::Node, "one", issued).unwrap();
        check_certificate(&identity, issued).unwrap();
        let much_later = Timestamp(issued.millis() * 3);
        let told = check_certificate(&identity, much_later)
            .unwrap_err()
            .to_string();
        assert!(
            told.contains("has expired") && told.contains("join --renew"),
            "{told}"
        );
    }
}
