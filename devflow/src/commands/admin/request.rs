//! Runs a command on the site of a data directory: a cluster, a running `devflow serve`, or a stopped one.

use std::path::PathBuf;
use std::sync::Arc;

use backup::Progress;
use domain::{Forge, PasswordCost};
use prometheus_client::registry::Registry;
use runtime::Runtime;
use serde::{Deserialize, Serialize};
use storage_node_api::Storage;
use storage_node_client::tier::{Client, Links};

use super::store::Printed;
use super::{backup as take, lost, repair, restore_repository, socket, user};
use crate::commands::alone::{Alone, open_existing};
use crate::commands::{cluster, collect, database, identity, scrub, status, verify};
use crate::config::Config;

/// The storage of a site.
pub(crate) struct Tier {
    pub(crate) storage: Arc<dyn Storage>,
    pub(crate) links: Arc<dyn Links>,
    pub(crate) runtime: Runtime,
    /// The site's `frontend` settings.
    pub(crate) frontend: frontend_core::config::Config,
    /// The data directory.
    pub(crate) data: PathBuf,
}

impl Tier {
    pub(super) fn forge(&self) -> Forge {
        let (storage, runtime) = (Arc::clone(&self.storage), self.runtime.clone());
        Forge::new(storage, runtime, PasswordCost::default())
    }
}

/// A command, in the form that the admin socket carries. Its response is the text to print. The variants differ in their fields.
#[derive(Serialize, Deserialize)]
#[serde(untagged)]
pub(super) enum Request {
    Backup(take::Request),
    User(user::Request),
    Restore(restore_repository::Request),
    Lost(lost::Request),
    Repair(repair::Request),
    Nodes(NodeRequest),
}

/// A command that needs no database.
#[derive(Serialize, Deserialize)]
pub(crate) enum NodeRequest {
    Collect(collect::Order),
    Status {
        as_json: bool,
    },
    /// Its response is empty unless it has found damage.
    Scrub(scrub::Order),
    /// Likewise.
    Verify,
}

impl Request {
    pub(super) async fn execute(self, tier: &Tier, out: &dyn Progress) -> anyhow::Result<String> {
        let (storage, runtime) = (Arc::clone(&tier.storage), tier.runtime.clone());
        match self {
            Self::Backup(request) => Box::pin(request.execute(tier, out)).await,
            Self::Restore(request) => Box::pin(request.execute(tier, out)).await,
            Self::Lost(request) => Box::pin(request.execute(tier, out)).await,
            Self::Repair(request) => Box::pin(request.execute(tier, out)).await,
            Self::User(request) => Box::pin(request.execute(storage, runtime)).await,
            Self::Nodes(request) => Box::pin(request.execute(&*tier.links, &runtime, out)).await,
        }
    }
}

impl NodeRequest {
    async fn execute(
        self,
        links: &dyn Links,
        runtime: &Runtime,
        out: &dyn Progress,
    ) -> anyhow::Result<String> {
        match self {
            Self::Collect(order) => collect::execute(links, order, runtime, out).await?,
            Self::Status { as_json } => status::show(links, runtime, as_json, out).await?,
            Self::Scrub(order) => return scrub::run(links, order, runtime, out).await,
            Self::Verify => return verify::all(links, out).await,
        }
        Ok(String::new())
    }

    /// Sends it to the nodes of a cluster, or to a running `devflow serve`.
    pub(crate) async fn run(self, config: &Config) -> anyhow::Result<String> {
        let (data, runtime) = (&config.data, Runtime::real());
        if let Some(server) = socket::connect(data).await? {
            return socket::send_request(server, &Request::Nodes(self)).await;
        }
        anyhow::ensure!(
            identity::directory(data).exists() || !data.join("node").exists(),
            "no server is running on {}: start `devflow serve` first",
            data.display()
        );
        let links = cluster::links(data, &runtime)?;
        Box::pin(self.execute(&*links, &runtime, &Printed)).await
    }
}

/// Runs a request and returns its response. The storage of a stopped `devflow serve` is started for it.
pub(super) async fn run(config: &Config, request: Request) -> anyhow::Result<String> {
    let runtime = Runtime::real();
    let tier = |storage: Arc<dyn Storage>, links| Tier {
        storage,
        links,
        runtime: runtime.clone(),
        frontend: config.frontend.clone(),
        data: config.data.clone(),
    };
    if identity::directory(&config.data).exists() {
        let (settings, links) = (
            config.storage.clone().validate()?,
            cluster::links(&config.data, &runtime)?,
        );
        let client = Client::new(Arc::clone(&links), runtime.clone(), settings);
        let storage = database::open(config, Arc::new(client), &runtime).await?;
        storage.share().await;
        return request.execute(&tier(storage, links), &Printed).await;
    }
    if let Some(server) = socket::connect(&config.data).await? {
        return socket::send_request(server, &request).await;
    }
    let (directory, mut registry) = (open_existing(&config.data)?, Registry::default());
    let alone = Alone::start(config, &directory, runtime.clone(), &mut registry).await?;
    let tier = tier(alone.storage.clone(), alone.links.clone());
    let response = request.execute(&tier, &Printed).await;
    alone.node.shutdown().await;
    response
}
