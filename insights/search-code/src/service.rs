//! The service that searches code.

use std::sync::Arc;

use async_trait::async_trait;
use domain::{RepositoryKey, Slice, Viewer};
use frontend_core::admission::Admission;
use frontend_core::content_purge::ContentPurgeStep;
use frontend_core::routing::ApiRouter;
use frontend_core::{AppState, Module};
use git_id::ObjectId;
use platform_db::scope;
use prometheus_client::registry::Registry;
use runtime::run_blocking;
use search_index::{FileHit, Hit, Hits, Index, IndexError, Mode, Query, Request, Source};

use crate::indexer::Indexer;
use crate::limits::{
    CONCURRENT_SEARCHES, MAX_CONTEXT_LINES, MAX_LINES, MAX_PAGE_ITEMS, QUEUE_TIME, SEARCH_TIME,
};
use crate::{
    CodeMatch, CodeRequest, Config, Coverage, File, IndexingError, NameMatch, Results, Scope,
    SearchError, SymbolKind, SymbolMatch, api, languages, readable,
};

/// Searches the default branches that a viewer may read. It is cheap to clone, and is the [`Module`].
#[derive(Clone, Debug)]
pub struct CodeSearch {
    indexer: Arc<Indexer>,
    searches: Admission,
}

/// One of the index's searches.
type Search<T> = fn(&Index, Request<'_>) -> Result<Hits<T>, IndexError>;

#[async_trait]
impl Module for CodeSearch {
    fn api_routes(&self) -> ApiRouter {
        api::routes(self)
    }

    fn content_purge_steps(&self) -> Vec<Arc<dyn ContentPurgeStep>> {
        vec![self.indexer.clone()]
    }

    fn register_metrics(&self, registry: &mut Registry) {
        self.indexer.metrics.register(registry);
    }

    async fn run_background(&self) {
        self.indexer.run().await;
    }
}

impl CodeSearch {
    /// Creates the service. It opens the index on first use.
    pub fn new(state: &Arc<AppState>, config: Config) -> Self {
        let indexer = Arc::new(Indexer::new(state, config));
        state.config.disk.add(indexer.clone());
        Self {
            indexer,
            searches: state
                .workers("search", CONCURRENT_SEARCHES)
                .with_timeout(QUEUE_TIME),
        }
    }

    /// Returns whether the operator has left the index on. If not, searches fail with
    /// [`SearchError::Disabled`].
    pub fn is_enabled(&self) -> bool {
        self.indexer.config.enabled
    }

    /// Searches contents and paths. It waits briefly for pushes that are being indexed.
    #[boxed::future]
    pub async fn search_code(
        &self,
        viewer: &Viewer,
        request: &CodeRequest<'_>,
    ) -> Result<Results<CodeMatch>, SearchError> {
        let found = self.search(viewer, request, Mode::Code, Index::search_files);
        let convert = |hit: FileHit, file| {
            Some(CodeMatch {
                file,
                is_definition: hit.lines.iter().any(|line| line.is_definition),
                lines: hit.lines,
                matching_lines: hit.matching_lines,
                is_content_searched: hit.file.has_content,
            })
        };
        self.resolve(viewer, found.await?, |hit| &hit.file, convert)
            .await
    }

    /// Finds definitions. `text` is a name, `Container.name` or `Container::name`, and may have the
    /// qualifiers of a code search. It does not wait for indexing, so it suits suggestions.
    #[boxed::future]
    pub async fn search_symbols(
        &self,
        viewer: &Viewer,
        scope: Scope,
        text: &str,
        name_match: NameMatch,
        slice: Slice,
    ) -> Result<Results<SymbolMatch>, SearchError> {
        let mode = match name_match {
            NameMatch::Exact => Mode::Symbol,
            NameMatch::Prefix => Mode::SymbolPrefix,
        };
        let request = CodeRequest::new(text, scope, slice);
        let found = self.search(viewer, &request, mode, Index::search_symbols);
        let convert = |hit: search_index::SymbolHit, file| {
            Some(SymbolMatch {
                file,
                kind: SymbolKind::parse(&hit.symbol.kind)?,
                name: hit.symbol.name,
                container: hit.symbol.container,
                line: hit.symbol.line,
            })
        };
        self.resolve(viewer, found.await?, |hit| &hit.file, convert)
            .await
    }

    /// Finds files whose paths have all words of `text`, which may have the qualifiers of a code
    /// search. Matching file names come first. It does not wait for indexing.
    #[boxed::future]
    pub async fn search_files(
        &self,
        viewer: &Viewer,
        scope: Scope,
        text: &str,
        slice: Slice,
    ) -> Result<Results<File>, SearchError> {
        let request = CodeRequest::new(text, scope, slice);
        let found = self.search(viewer, &request, Mode::Paths, Index::search_files);
        self.resolve(viewer, found.await?, |hit| &hit.file, |_, file| Some(file))
            .await
    }

    /// Returns how much of a scope is indexed, after waiting briefly for recent pushes.
    #[boxed::future]
    pub async fn coverage(&self, viewer: &Viewer, scope: Scope) -> Result<Coverage, SearchError> {
        self.admit(viewer)?;
        let sources = readable::sources(&self.indexer.state.forge, viewer, scope).await?;
        Ok(self.indexer.prepare(&keys(&sources), true).await.1)
    }

    /// Indexes all changes so far, and returns when the index is current. It needs no background
    /// task and no clock, so tests call it after a push.
    #[boxed::future]
    pub async fn update(&self) -> Result<(), IndexingError> {
        self.indexer.update().await
    }

    /// Stores, replaces or removes the snapshot from which new frontends start, if that is due.
    /// Every frontend calls it regularly.
    #[boxed::future]
    pub async fn maintain_snapshot(&self) -> Result<(), IndexingError> {
        self.indexer.maintain_snapshot().await
    }

    fn admit(&self, viewer: &Viewer) -> Result<(), SearchError> {
        readable::check(viewer)?;
        self.is_enabled().then_some(()).ok_or(SearchError::Disabled)
    }

    /// Runs a blocking call once few enough others run.
    async fn run<T: Send + 'static>(
        &self,
        call: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, SearchError> {
        let runtime = &self.indexer.state.runtime;
        let permit = self
            .searches
            .enter_step()
            .await
            .map_err(|_| SearchError::Busy)?;
        let call = move || {
            let _permit = permit;
            call()
        };
        Ok(run_blocking(&*runtime.tasks, "search code", call).await?)
    }

    async fn search<T: Send + 'static>(
        &self,
        viewer: &Viewer,
        request: &CodeRequest<'_>,
        mode: Mode,
        search: Search<T>,
    ) -> Result<Results<T>, SearchError> {
        self.admit(viewer)?;
        // The index can be ahead of the permissions that a scope reads.
        scope::require_unscoped().await;
        let (indexer, text) = (&self.indexer, request.query.to_owned());
        let mut query = self.run(move || Query::parse(&text, mode)).await??;
        let mut unknown = None;
        for name in query.languages_mut() {
            if languages::usual_name(name).is_none() {
                unknown = Some(name.clone());
            }
            *name = languages::stored_name(name);
        }
        let mut sources = readable::sources(&indexer.state.forge, viewer, request.scope).await?;
        sources.retain(|source| query.allows(source));
        let (index, coverage) = indexer.prepare(&keys(&sources), mode == Mode::Code).await;
        let mut results = Results::empty(coverage);
        if let Some(index) = index {
            let hits = self.read(index, query, sources, request, search).await?;
            results.coverage.timed_out = hits.timed_out;
            (results.total, results.is_total_exact) = (hits.total, hits.is_total_exact);
            (results.items, results.next_cursor) = (hits.items, hits.next_cursor);
        }
        // An attribute may give files any language, so only an empty result shows a mistake.
        match unknown {
            Some(name) if results.total == 0 => Err(SearchError::UnknownLanguage(name)),
            _ => Ok(results),
        }
    }

    async fn read<T: Send + 'static>(
        &self,
        index: Arc<Index>,
        query: Query,
        sources: Vec<Source>,
        request: &CodeRequest<'_>,
        search: Search<T>,
    ) -> Result<Hits<T>, SearchError> {
        let indexer = Arc::clone(&self.indexer);
        let CodeRequest {
            slice,
            cursor,
            max_lines,
            context_lines,
            ..
        } = *request;
        let hits = self.run(move || {
            let clock = &indexer.state.runtime.clock;
            let start = clock.monotonic();
            let request = Request {
                query: &query,
                sources: &sources,
                cursor,
                offset: slice.offset,
                limit: slice.limit.min(MAX_PAGE_ITEMS).into(),
                max_lines: max_lines.min(MAX_LINES),
                context_lines: context_lines.min(MAX_CONTEXT_LINES),
                should_stop: &|| clock.monotonic() - start > SEARCH_TIME,
            };
            let hits = search(&index, request);
            let (metrics, time) = (&indexer.metrics, clock.monotonic() - start);
            metrics.seconds.observe(time.as_secs_f64());
            match &hits {
                Ok(hits) => _ = metrics.timeouts.inc_by(hits.timed_out.into()),
                Err(error) => indexer.discard_if_damaged(&index, error),
            }
            hits
        });
        hits.await?.map_err(|error| match error.is_damage() {
            true => SearchError::Damaged,
            false => error.into(),
        })
    }

    /// Attaches the repositories to the items of a page.
    async fn resolve<H, T>(
        &self,
        viewer: &Viewer,
        found: Results<H>,
        hit_of: fn(&H) -> &Hit,
        convert: fn(H, File) -> Option<T>,
    ) -> Result<Results<T>, SearchError> {
        let keys = found.items.iter().map(|it| hit_of(it).repository);
        let keys = keys.map(RepositoryKey).collect();
        let repositories = readable::load(&self.indexer.state.forge, viewer, keys).await?;
        let items = found.items.into_iter().filter_map(|item| {
            let hit = hit_of(&item);
            let file = File {
                repository: Arc::clone(repositories.get(&hit.repository)?),
                commit: ObjectId::from_bytes(&hit.commit)?,
                path: hit.path.clone(),
                blob: ObjectId::from_bytes(&hit.object)?,
                language: hit.language.clone(),
            };
            convert(item, file)
        });
        Ok(Results {
            items: items.collect(),
            total: found.total,
            is_total_exact: found.is_total_exact,
            next_cursor: found.next_cursor,
            coverage: found.coverage,
        })
    }
}

fn keys(sources: &[Source]) -> Vec<RepositoryKey> {
    sources.iter().map(|it| RepositoryKey(it.id)).collect()
}
