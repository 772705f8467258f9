//! The dependency graph of the default branch: its page, its REST form and its bill of materials.

use std::cmp::Reverse;
use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::FromRequestParts;
use axum::response::{IntoResponse, Response};
use domain::{DbError, Repository, Viewer};
use frontend_core::AppState;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Query};
use frontend_core::permission::{Read, Repo, SecurityEvents};
use frontend_core::request::encode_path;
use frontend_core::time::rfc3339;
use frontend_ui::components::{
    Alert, Button, EmptyState, Heading, Pager, Tone, badge, search_form,
};
use frontend_ui::error::PageError;
use frontend_ui::format::plural;
use frontend_ui::icons;
use frontend_ui::visitor::Visitor;
use git_services::Services as _;
use git_store::View;
use http::request::Parts;
use http::{StatusCode, header};
use maud::{Markup, html};
use review_findings::limits::LISTED_SKIPS;
use review_findings::may_read;
use review_findings_ui::{frame, rating_badge};
use scan_core::Skipped;
use scan_dependencies::{Vulnerability, cyclonedx};
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;

use crate::Advisories;
use crate::inventory::{Inventory, InventoryError, PomLimits};
use crate::registries::Item;
use crate::sboms::PATH_PREFIX;
use crate::scanner::packages;

/// The most vulnerabilities that a row of the page lists.
const SHOWN_VULNERABILITIES: usize = 3;
/// The graph reuses the POMs of the last daily scan.
const POM_LIMITS: PomLimits = PomLimits {
    time: Duration::from_secs(20),
    max_age: Duration::from_secs(24 * 3600),
    is_anonymous: false,
};

/// The dependencies of a repository whose security data the viewer may read.
pub(crate) struct Graph {
    advisories: Advisories,
    repository: Repository,
    commit: String,
    items: Vec<Item>,
    skipped: Vec<Skipped>,
    /// The files whose packages are known, but lack up-to-date advisories.
    unchecked: Vec<Skipped>,
}

/// A repository whose security data the viewer may read.
pub(crate) struct Reader(Advisories, Repository);

impl FromRequestParts<Arc<AppState>> for Reader {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        let repository = Repo::<Read, SecurityEvents>::from_request_parts(parts, state)
            .await?
            .into_inner();
        if !may_read(
            parts.extensions.get().unwrap_or(&Viewer::Anonymous),
            &repository,
        ) {
            return Err(ApiError::new(
                StatusCode::FORBIDDEN,
                "security data needs write access to the code",
            ));
        }
        let advisories: Advisories = parts
            .extensions
            .get()
            .cloned()
            .ok_or_else(ApiError::not_found)?;
        Ok(Self(advisories, repository))
    }
}

impl FromRequestParts<Arc<AppState>> for Graph {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        let Reader(advisories, repository) = Reader::from_request_parts(parts, state).await?;
        let view = Box::pin(View::open(&state.git, &repository)).await?;
        let (commit, mut all) = (view.refs().head_id(), Inventory::default());
        if let Some(commit) = commit {
            let read = advisories.inventory(&repository, &view, (None, commit), POM_LIMITS);
            all = Box::pin(read)
                .await
                .map_err(InventoryError::into_cause::<ApiError>)?;
        }
        Box::pin(advisories.enrich(&mut all.new, true, Duration::ZERO)).await?;
        Ok(Self {
            unchecked: Box::pin(advisories.unchecked_files(&all.new)).await?,
            advisories,
            repository,
            commit: commit.map(|it| it.to_string()).unwrap_or_default(),
            items: all.new,
            skipped: all.walk.skipped,
        })
    }
}

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct Filter {
    /// Words that must each be part of the name, ecosystem, licence, relationship or lockfile.
    q: Option<String>,
}

/// A package in a lockfile.
#[derive(Serialize, ToSchema)]
#[schema(as = RepositoryDependency)]
pub(crate) struct Row {
    name: String,
    /// Null if the file does not pin it.
    version: Option<String>,
    /// OSV's name of the ecosystem.
    ecosystem: String,
    package_url: String,
    /// The path of the manifest or lockfile, or `sbom:NAME`.
    manifest: String,
    line: u32,
    /// `direct`, `indirect` or `unknown`.
    relationship: &'static str,
    /// The direct dependency that brings it in.
    through: Option<String>,
    /// `runtime` or `development`.
    scope: &'static str,
    /// An SPDX expression, or null if it is unknown.
    license: Option<String>,
    /// The latest version of a direct dependency, if a registry has a newer one.
    newer_version: Option<String>,
    /// Each has `id`, `aliases`, `summary`, `severity` and `fixed_version`, and `unrated` if nothing rates it.
    /// The most severe is first.
    #[schema(value_type = Vec<Object>)]
    vulnerabilities: Vec<Vulnerability>,
    /// False if its version is unknown, or advisories for its file are missing or stale.
    checked: bool,
}

impl Graph {
    /// Returns the matching packages: the most vulnerable first, and then the direct ones.
    async fn rows(&self, filter: Option<String>) -> Result<Vec<Row>, DbError> {
        let matches = self.advisories.matches(&packages(&self.items)).await?;
        let unchecked: HashSet<&str> = self.unchecked.iter().map(|it| it.path.as_str()).collect();
        let rows = self
            .items
            .iter()
            .zip(matches)
            .map(|(item, mut vulnerabilities)| {
                let (it, package) = (&item.dependency, &item.dependency.package);
                vulnerabilities.sort_by_key(|it| Reverse(it.severity));
                Row {
                    name: package.name.clone(),
                    version: Some(package.version.clone()).filter(|it| !it.is_empty()),
                    ecosystem: package.ecosystem.clone(),
                    package_url: package.purl(),
                    manifest: item.path.to_string(),
                    line: package.line,
                    relationship: it
                        .is_direct
                        .map_or("unknown", |it| if it { "direct" } else { "indirect" }),
                    through: item.through.clone(),
                    scope: if it.is_dev { "development" } else { "runtime" },
                    license: it.license.clone(),
                    newer_version: item.latest.clone(),
                    vulnerabilities,
                    checked: !package.version.is_empty() && !unchecked.contains(&*item.path),
                }
            });
        let filter = filter.unwrap_or_default().to_lowercase();
        let words = std::collections::BTreeSet::from_iter(filter.split_whitespace());
        let mut rows = Vec::from_iter(rows.filter(|it| {
            let license = it.license.as_deref().unwrap_or("unknown");
            let text = [&it.name, &it.ecosystem, license, &it.manifest]
                .join(" ")
                .to_lowercase();
            words
                .iter()
                .all(|word| text.contains(word) || *word == it.relationship)
        }));
        rows.sort_by_cached_key(|it| {
            let severity = it.vulnerabilities.first().map(|it| it.severity);
            (Reverse(severity), it.relationship, it.name.to_lowercase())
        });
        Ok(rows)
    }

    fn bill_of_materials(&self) -> String {
        let lockfiles = self.items.chunk_by(|a, b| a.path == b.path).map(|all| {
            let graph = all.iter().map(|it| it.dependency.clone());
            (all[0].path.to_string(), graph.collect())
        });
        let name = self.repository.full_name();
        let mut bom = cyclonedx(&name, &self.commit, &Vec::from_iter(lockfiles));
        let property = |it: &Skipped| json!({"name": "devflow:skipped", "value": it.to_string()});
        bom["metadata"]["timestamp"] = rfc3339(self.advisories.db.now()).into();
        bom["metadata"]["properties"] = self.skipped.iter().map(property).collect();
        if !self.skipped.is_empty() {
            bom["compositions"] = json!([{"aggregate": "incomplete"}]);
        }
        bom.to_string()
    }

    fn row(&self, it: &Row) -> Markup {
        let file = format!(
            "/{}/src/commit/{}/{}",
            self.repository.full_name(),
            self.commit,
            encode_path(&it.manifest)
        );
        let more = it
            .vulnerabilities
            .len()
            .saturating_sub(SHOWN_VULNERABILITIES);
        html! { li { div.grow {
            div.row {
                strong.wrap { (it.name) }
                span.mono.wrap { (it.version.as_deref().unwrap_or("not pinned")) }
                @if !it.checked { (badge(Tone::Warning, "not checked")) }
                @if it.relationship == "direct" { (badge(Tone::Neutral, "direct")) }
                @if it.scope == "development" { (badge(Tone::Neutral, it.scope)) }
                @if let Some(newer) = &it.newer_version { (badge(Tone::Info, format!("{newer} available"))) }
            }
            div.meta {
                span { (it.ecosystem) }
                @if let Some(name) = it.manifest.strip_prefix(PATH_PREFIX) { span.wrap { "SBOM " (name) } }
                @else { a.wrap href={ (file) "#L" (it.line) } { (it.manifest) } }
                @if let Some(name) = &it.through { span.wrap { "Through " (name) } }
                span { (it.license.as_deref().unwrap_or("Unknown licence")) }
            }
            @for it in it.vulnerabilities.iter().take(SHOWN_VULNERABILITIES) {
                p.wrap {
                    (rating_badge(it.severity, it.unrated)) " " a href=(it.url()) rel="noreferrer" { (it.id) } " " (it.summary)
                    @if let Some(fixed) = &it.fixed_version { " (fixed in " (fixed) ")" }
                }
            }
            @if more > 0 { p { (plural(more as u64, "more vulnerability", "more vulnerabilities")) } }
        } } }
    }
}

pub(crate) async fn page(visitor: Visitor, graph: Graph) -> Result<Response, PageError> {
    let (rows, pager) = (graph.rows(visitor.query("q")).await?, Pager::new(&visitor));
    let (slice, gaps) = (pager.slice(), graph.advisories.gaps(&graph.items).await?);
    let export = format!("/{}/security/sbom.json", graph.repository.full_name());
    let content = html! {
        (Heading::page("Dependencies")
            .description("The packages in the manifests, lockfiles and uploaded SBOMs of the default branch.")
            .action(Button::link("Export SBOM", export).icon(icons::LuDownload)))
        @for gap in gaps { (Alert::warning(gap)) }
        @if !graph.skipped.is_empty() || !graph.unchecked.is_empty() {
            (Alert::warning(html! { "These files were not checked, or only in part." ul { @for it in graph.skipped.iter().chain(&graph.unchecked).take(LISTED_SKIPS) { li.wrap { (it) } } } }))
        }
        @if graph.items.is_empty() && !graph.skipped.is_empty() {
            (EmptyState::new(icons::LuPackage, "The dependencies are unknown", "Commit a supported lockfile, or upload an SBOM from CI."))
        } @else if graph.items.is_empty() {
            (EmptyState::new(icons::LuPackage, "No dependencies", "Commit a lockfile, such as package-lock.json or Cargo.lock, to the default branch."))
        } @else {
            div.tools { (search_form(&visitor, "Filter by name, licence or lockfile")) }
            div.card {
                header { (plural(rows.len() as u64, "package", "packages")) }
                ul.list { @for it in rows.iter().skip(slice.offset as usize).take(slice.limit as usize) { (graph.row(it)) } }
            }
            (pager.links(rows.len() as u64))
        }
    };
    frame(&visitor, &graph.repository, "Dependencies", content).await
}

/// Lists the packages in the lockfiles of the default branch.
///
/// It needs write access to the code. The most vulnerable packages come first.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/dependency-graph",
    tag = "repository",
    operation_id = "repoListDependencies",
    params(Filter, PageQuery),
    responses((status = 200, body = [Row])),
)]
pub(crate) async fn list(
    graph: Graph,
    paging: Paging,
    Query(filter): Query<Filter>,
) -> Result<Response, ApiError> {
    let (rows, total) = paging.cut(graph.rows(filter.q).await?);
    Ok(paging.respond(&rows, total))
}

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct Revisions {
    /// The revision to start from; by default the default branch. Its merge base with `head` counts.
    #[serde(default)]
    base: String,
    /// The revision with the changes.
    #[serde(default)]
    head: String,
}

/// The packages that differ between two revisions.
#[derive(Serialize, ToSchema)]
pub(crate) struct DependencyChanges {
    added: Vec<Row>,
    removed: Vec<Row>,
    /// The files that could not be read or checked, each with the reason.
    not_checked: Vec<String>,
}

/// Compares the dependencies of two revisions.
#[utoipa::path(
    get, path = "/repos/{owner}/{repo}/dependency-graph/compare", operation_id = "repoCompareDependencies",
    tag = "repository", params(Revisions), responses((status = 200, body = DependencyChanges)),
)]
pub(crate) async fn compare(
    Reader(advisories, repository): Reader,
    Query(query): Query<Revisions>,
) -> Result<axum::Json<DependencyChanges>, ApiError> {
    let view = View::open(&advisories.findings.state.git, &repository).await?;
    let (base, head) = (
        frontend_content::resolve_commit(&view, &query.base).await?,
        frontend_content::resolve_commit(&view, &query.head).await?,
    );
    let base = view
        .run(move |services| services.merge_bases(&base, &head))
        .await?
        .pop()
        .unwrap_or(base);
    let read = advisories.inventory(&repository, &view, (Some(base), head), POM_LIMITS);
    let Inventory {
        mut new,
        mut old,
        walk,
        ..
    } = Box::pin(read)
        .await
        .map_err(InventoryError::into_cause::<ApiError>)?;
    let key = |it: &Item| (it.path.to_string(), it.dependency.package.purl());
    let (before, after): (HashSet<_>, HashSet<_>) =
        (old.iter().map(key).collect(), new.iter().map(key).collect());
    new.retain(|it| !before.contains(&key(it)));
    old.retain(|it| !after.contains(&key(it)));
    Box::pin(advisories.enrich(&mut new, true, Duration::ZERO)).await?;
    let unchecked = Box::pin(advisories.unchecked_files(&new)).await?;
    let not_checked = walk
        .skipped
        .iter()
        .chain(&unchecked)
        .map(ToString::to_string)
        .collect();
    let graph = Graph {
        advisories,
        repository,
        commit: head.to_string(),
        items: new,
        skipped: walk.skipped,
        unchecked,
    };
    let added = graph.rows(None).await?;
    let removed = Graph {
        items: old,
        ..graph
    }
    .rows(None)
    .await?;
    Ok(axum::Json(DependencyChanges {
        added,
        removed,
        not_checked,
    }))
}

/// Exports the dependencies of the default branch in CycloneDX 1.6.
///
/// It needs write access to the code.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/dependency-graph/sbom",
    tag = "repository",
    operation_id = "repoExportSbom",
    responses((status = 200, body = Object, content_type = "application/vnd.cyclonedx+json")),
)]
pub(crate) async fn sbom(graph: Graph) -> Result<Response, ApiError> {
    let tasks = Arc::clone(&graph.advisories.db.runtime().tasks);
    let bom = runtime::run_blocking(&*tasks, "sbom", move || graph.bill_of_materials()).await;
    let bom = bom.map_err(|error| DbError::Encode(error.to_string()))?;
    let headers = [
        (header::CONTENT_TYPE, "application/vnd.cyclonedx+json"),
        (
            header::CONTENT_DISPOSITION,
            "attachment; filename=\"sbom.cdx.json\"",
        ),
    ];
    Ok((headers, bom).into_response())
}
