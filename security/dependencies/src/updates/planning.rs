//! Reading the files and the registry documents of an update, and computing its edits.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::Duration;

use frontend_content::read_blob;
use frontend_core::api::ApiError;
use git_id::ObjectId;
use git_pack::ReadError;
use git_services::{FileAction, FileEdit, Services};
use http::StatusCode;
use platform_jobs::JobError;
use platform_outbound::Url;
use scan_dependencies::updates::{Edits, Inputs, MAX_DOCUMENTS, Obstacle, is_input, plan};
use scan_dependencies::{MAX_LOCKFILE_BYTES, Package};

use super::Updates;
use super::candidates::Candidate;
use super::job::Run;
use crate::registries::is_plain;
use crate::{Address, sync};

/// The most paths of a commit that are listed.
const TREE_ENTRIES: usize = 200_000;
/// The most bytes of an update's files, and of its registry documents.
const INPUT_BYTES: u64 = 64 << 20;
/// The most files that list the package of one update.
const MAX_PATHS: usize = 200;
/// The time for fetching the documents of one update.
const FETCH_TIME: Duration = Duration::from_secs(5 * 60);

/// The changes of an update.
#[derive(Default)]
pub(super) struct Plan {
    pub(super) files: Vec<FileEdit>,
    /// The reason for each file that keeps the old version.
    pub(super) refusals: BTreeMap<String, String>,
    /// The documents without which the plan is incomplete.
    missing: BTreeSet<String>,
}

struct Planner {
    package: Package,
    to: String,
    paths: BTreeSet<String>,
    inputs: Inputs,
    blobs: HashMap<String, ObjectId>,
}

impl Planner {
    /// Reads the files. Returns `None` at a limit.
    fn read(
        mut self,
        services: &dyn Services,
        commit: &ObjectId,
    ) -> Result<Option<Self>, ReadError> {
        let Some(commit) = services.objects().commit(commit)? else {
            return Ok(None);
        };
        let (listing, mut room) = (
            services.list_tree(&commit.tree, true, TREE_ENTRIES)?,
            INPUT_BYTES,
        );
        for entry in listing.entries.iter().filter(|it| it.mode.is_file()) {
            let path = str::from_utf8(&entry.path).unwrap_or_default();
            if self.paths.contains(path) || is_input(&self.package.ecosystem, path) {
                let Some(bytes) =
                    read_blob(services.objects(), &entry.id, room.min(MAX_LOCKFILE_BYTES))?
                else {
                    return Ok(None);
                };
                room -= bytes.len() as u64;
                self.inputs.add_file(path, &bytes);
                self.blobs.insert(path.to_owned(), entry.id);
            }
        }
        Ok((!listing.more && self.paths.len() <= MAX_PATHS).then_some(self))
    }

    fn plan(&self) -> Plan {
        let (mut result, mut edits) = (Plan::default(), Edits::default());
        for path in &self.paths {
            match plan(&self.inputs, path, &self.package, &self.to) {
                Ok(more) => edits.merge(more),
                Err(Obstacle::Needs(paths)) => result.missing.extend(paths),
                Err(Obstacle::Refused(reason)) => _ = result.refusals.insert(path.clone(), reason),
            }
        }
        for (path, content) in self.inputs.apply(&edits).unwrap_or_default() {
            result.refusals.remove(&path);
            result.files.push(FileEdit {
                expected: self.blobs.get(&path).copied(),
                path: path.into_bytes(),
                action: FileAction::Update {
                    content: Some(content),
                    from: None,
                },
            });
        }
        result
    }
}

impl Updates {
    pub(super) async fn plan(
        &self,
        run: &Run,
        candidate: &Candidate,
        to: &str,
    ) -> Result<Plan, ApiError> {
        let (registry, commit) = (
            self.advisories.registry_of(&candidate.package.ecosystem),
            run.commit,
        );
        let mut planner = Planner {
            package: candidate.package.clone(),
            to: to.to_owned(),
            paths: candidate.members.iter().map(|it| it.path.clone()).collect(),
            inputs: Inputs::default(),
            blobs: HashMap::new(),
        };
        planner.inputs.has_registry = registry.is_some();
        let read = run
            .view
            .run(move |services| planner.read(services, &commit))
            .await?;
        let mut planner = read.ok_or_else(|| {
            ApiError::invalid("the repository has too many or too large manifests")
        })?;
        let (start, mut room) = (self.db.now(), INPUT_BYTES);
        loop {
            let plan;
            (plan, planner) = run.view.run(move |_| Ok((planner.plan(), planner))).await?;
            let Some(registry) = registry.filter(|_| !plan.missing.is_empty()) else {
                return Ok(plan);
            };
            if planner.inputs.documents.len() + plan.missing.len() > MAX_DOCUMENTS {
                return Err(ApiError::invalid(format!(
                    "it needs more than {MAX_DOCUMENTS} requests to the registry"
                )));
            }
            for path in plan.missing {
                if self.db.now().since(start) > FETCH_TIME {
                    return Err(ApiError::invalid("the registry responds too slowly"));
                }
                let document = Box::pin(self.download(registry, &path, room)).await;
                let document = document
                    .map_err(|error| ApiError::invalid(format!("the registry failed: {error}")))?;
                room = room.saturating_sub(document.as_ref().map_or(0, Vec::len) as u64);
                planner.inputs.documents.insert(path, document);
            }
        }
    }

    async fn download(
        &self,
        registry: &Address,
        path: &str,
        limit: u64,
    ) -> Result<Option<Vec<u8>>, JobError> {
        if !is_plain(path) {
            return Ok(None);
        }
        let mut request = sync::get(Url::parse(&format!("{registry}/{path}"))?);
        request.max_response_bytes = limit;
        // crates.io allows one request per second.
        if request.url.domain() == Some("crates.io") {
            self.db.runtime().clock.sleep(Duration::from_secs(1)).await;
        }
        let response = self.advisories.http.send(request).await?;
        match response.status() {
            StatusCode::OK => Ok(Some(response.bytes().await?)),
            StatusCode::NOT_FOUND | StatusCode::GONE => Ok(None),
            status => Err(format!("it responded with {status}").into()),
        }
    }
}
