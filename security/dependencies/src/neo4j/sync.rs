//! The job that makes one repository's copy match its default branch.
//!
//! A large graph takes several transactions. The repository's node has no `revision` from the first to the last, so
//! an interrupted sync is repeated. New nodes are written before old ones are removed.

use domain::automations::SiteTask;
use domain::{Repository, RepositoryKey};
use git_store::View;
use platform_db::sql;
use platform_jobs::{Job, JobError, Progress};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::Neo4jModule;
use super::graph::{Node, hash, nodes};
use super::reconcile::Original;
use crate::inventory::Inventory;

/// The most dependencies that one transaction writes or removes.
const NODES_PER_STATEMENT: usize = 1000;
/// The most skipped lockfiles that a repository's node names.
const LISTED_SKIPS: usize = 20;

const CONSTRAINTS: [&str; 3] = [
    "CREATE CONSTRAINT devflow_repository IF NOT EXISTS FOR (r:DevFlowRepository) REQUIRE r.id IS UNIQUE",
    "CREATE CONSTRAINT devflow_dependency IF NOT EXISTS FOR (d:DevFlowDependency) REQUIRE d.key IS UNIQUE",
    "CREATE CONSTRAINT devflow_package IF NOT EXISTS FOR (p:DevFlowPackage) REQUIRE p.purl IS UNIQUE",
];

const READ: &str = "MATCH (r:DevFlowRepository {id: $id}) RETURN r.commit, r.digest";

const SET: &str = "MERGE (r:DevFlowRepository {id: $id}) SET r += $properties";

const WRITE_NODES: &str = "MATCH (r:DevFlowRepository {id: $id})
UNWIND $nodes AS node
MERGE (p:DevFlowPackage {purl: node.purl})
ON CREATE SET p.ecosystem = node.ecosystem, p.name = node.name, p.version = node.version
MERGE (d:DevFlowDependency {key: node.key})
SET d.manifest = node.manifest, d.direct = node.direct, d.development = node.development, d.digest = $digest
MERGE (r)-[:HAS_DEPENDENCY]->(d)
MERGE (d)-[:RESOLVES_TO]->(p)";

const WRITE_EDGES: &str = "UNWIND $nodes AS node
MATCH (d:DevFlowDependency {key: node.key})
FOREACH (edge IN [(d)-[e:REQUIRES]->(other) WHERE NOT other.key IN node.requires | e] | DELETE edge)
WITH d, node UNWIND node.requires AS key
MATCH (required:DevFlowDependency {key: key})
MERGE (d)-[:REQUIRES]->(required)";

/// Removes some dependencies of another digest, and the packages that nothing refers to any more.
const REMOVE_NODES: &str =
    "MATCH (:DevFlowRepository {id: $id})-[:HAS_DEPENDENCY]->(d) WHERE d.digest <> $digest
WITH d LIMIT $limit
OPTIONAL MATCH (d)-[:RESOLVES_TO]->(p)
DETACH DELETE d
WITH count(*) AS removed, collect(DISTINCT p) AS packages
FOREACH (unused IN [p IN packages WHERE NOT EXISTS { (p)--() }] | DELETE unused)
RETURN removed";

const REMOVE: &str = "MATCH (r:DevFlowRepository {id: $id}) DETACH DELETE r";

#[derive(Serialize, Deserialize)]
pub(super) struct SyncRepository {
    pub(super) repository: RepositoryKey,
}

impl Job for SyncRepository {
    const NAME: &'static str = "neo4j.sync";

    fn dedup_key(&self) -> Option<String> {
        Some(self.repository.to_string())
    }
}

impl Neo4jModule {
    pub(super) async fn sync(self, job: SyncRepository) -> Result<Progress, JobError> {
        let (forge, id) = (&self.state.forge, job.repository);
        if forge
            .automations
            .is_task_paused(SiteTask::GraphExport)
            .await?
        {
            return Ok(Progress::Done);
        }
        // The revision is read before the content, so a change in between causes another sync.
        let query = Original::select().push(sql!("AND r.id = $1", id)).build();
        let original: Option<Original> = forge.db.fetch_optional(query).await?;
        match original.zip(forge.repositories.by_key(id).await?) {
            Some((original, repository)) => Box::pin(self.copy(&original, &repository)).await?,
            None => {
                let incomplete = json!({ "revision": null, "commit": null, "digest": null });
                self.client
                    .run(SET, json!({ "id": id, "properties": incomplete }))
                    .await?;
                self.remove_other_nodes(id, "").await?;
                self.client.run(REMOVE, json!({ "id": id })).await?;
            }
        }
        Ok(Progress::Done)
    }

    async fn copy(&self, original: &Original, repository: &Repository) -> Result<(), JobError> {
        let (id, view) = (
            repository.key,
            View::open(&self.state.git, repository).await?,
        );
        let tip = view.refs().head_id();
        let commit = tip.map(|it| it.to_string()).unwrap_or_default();
        let copies = self
            .client
            .query::<(Option<String>, Option<String>)>(READ, json!({ "id": id }));
        let copy = copies.await?.pop();
        if copy.is_none() {
            for constraint in CONSTRAINTS {
                self.client.run(constraint, json!({})).await?;
            }
        }
        let (copied_commit, copied_digest) = copy.unwrap_or_default();
        let mut properties = json!({ "name": original.full_name, "private": original.is_private });
        if copied_commit.as_ref() != Some(&commit) {
            let inventory = match tip {
                Some(tip) => Box::pin(Inventory::read(&view, (None, tip))).await?,
                None => Inventory::default(),
            };
            let nodes = nodes(id, &inventory.new);
            let digest = hash(serde_json::to_vec(&nodes)?);
            if copied_digest.as_ref() != Some(&digest) {
                for name in ["revision", "commit", "digest"] {
                    properties[name] = json!(null);
                }
                self.client
                    .run(SET, json!({ "id": id, "properties": properties }))
                    .await?;
                self.replace_nodes(id, &nodes, &digest).await?;
            }
            let skipped = inventory.walk.skipped.iter().take(LISTED_SKIPS);
            properties["skipped"] = skipped.map(ToString::to_string).collect();
            (properties["commit"], properties["digest"]) = (commit.into(), digest.into());
        }
        properties["revision"] = original.revision().into();
        Ok(self
            .client
            .run(SET, json!({ "id": id, "properties": properties }))
            .await?)
    }

    async fn replace_nodes(
        &self,
        id: RepositoryKey,
        nodes: &[Node],
        digest: &str,
    ) -> Result<(), JobError> {
        for statement in [WRITE_NODES, WRITE_EDGES] {
            for nodes in nodes.chunks(NODES_PER_STATEMENT) {
                self.client
                    .run(
                        statement,
                        json!({ "id": id, "digest": digest, "nodes": nodes }),
                    )
                    .await?;
            }
        }
        self.remove_other_nodes(id, digest).await
    }

    async fn remove_other_nodes(&self, id: RepositoryKey, digest: &str) -> Result<(), JobError> {
        loop {
            let parameters = json!({ "id": id, "digest": digest, "limit": NODES_PER_STATEMENT });
            let rows: Vec<(usize,)> = self.client.query(REMOVE_NODES, parameters).await?;
            if rows
                .first()
                .is_none_or(|(removed,)| *removed < NODES_PER_STATEMENT)
            {
                return Ok(());
            }
        }
    }
}
