use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;

use axum::Router;
use domain::Forge;
use frontend_core::request::Scheme;
use frontend_core::{AppState, Endpoints, Module, SshService};
use platform_db::Schema;
use platform_jobs::Worker;
use prometheus_client::registry::Registry;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use crate::reads::ScopeLayer;
use crate::schema::{self, SchemaError};
use crate::server::ServerCertificate;
use crate::{MetricsAccess, background, router, server};

/// A frontend with its modules. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Frontend {
    state: Arc<AppState>,
    modules: Arc<[Box<dyn Module>]>,
    schemas: Arc<[Schema]>,
    worker: Arc<Worker>,
    router: Router,
    metrics: Arc<Registry>,
}

/// The sockets that a frontend serves.
#[derive(Debug)]
pub struct Listeners {
    /// HTTP/1.1 and HTTP/2.
    pub http: TcpListener,
    /// With a certificate, `http` accepts only TLS.
    pub certificate: Option<ServerCertificate>,
    /// Git over SSH, if it is enabled.
    pub ssh: Option<Box<dyn SshService>>,
}

impl Listeners {
    fn endpoints(&self) -> Option<Endpoints> {
        Some(Endpoints {
            http: self.http.local_addr().ok()?,
            scheme: match self.certificate {
                Some(_) => Scheme::Https,
                None => Scheme::Http,
            },
            ssh: self.ssh.as_ref().and_then(|ssh| ssh.address()),
        })
    }
}

impl From<TcpListener> for Listeners {
    fn from(http: TcpListener) -> Self {
        Self {
            http,
            certificate: None,
            ssh: None,
        }
    }
}

impl Frontend {
    /// Mounts the modules in their order. `/metrics` serves `metrics` to those whom `access` admits.
    pub fn new(
        state: Arc<AppState>,
        modules: Vec<Box<dyn Module>>,
        mut metrics: Registry,
        access: MetricsAccess,
    ) -> Self {
        let mut jobs = platform_jobs::Registry::new();
        state.forge.register_jobs(&mut jobs);
        frontend_core::admin_mail::register_job(&state, &mut jobs);
        for module in &modules {
            module.register_metrics(&mut metrics);
            module.register_jobs(&mut jobs);
            for data in module.owned_data() {
                state.forge.accounts.add_owned_data(data);
            }
            for source in module.automations() {
                state.forge.automations.add_source(source);
            }
            let revocations = module.credential_revocations();
            state.forge.accounts.add_credential_revocations(revocations);
            for step in module.purge_steps() {
                state.forge.repositories.add_purge_step(step);
            }
        }
        let concurrency = state.config.job_concurrency;
        let config = platform_jobs::Config { concurrency };
        let worker = Worker::new(state.forge.db.clone(), jobs, config);
        let worker = worker.with_role(state.config.job_role);
        let worker = worker.with_location(state.reads.readers().cloned());
        let worker = worker.with_backlog(state.backlog.clone());
        let worker = worker.with_scheduler(state.scheduler.clone());
        let worker = worker.with_content_readers(state.git.cache.content_readers.clone());
        worker.register_metrics(&mut metrics);
        let checks = modules.iter().flat_map(|module| module.push_checks());
        state.git.set_push_checks(checks.collect());
        if let Some(delegation) = modules.iter().find_map(|module| module.branch_delegation()) {
            state.git.set_delegation(delegation);
        }
        let schemas = schema::list(&modules);
        let reads = ScopeLayer::new(&state, &mut metrics);
        let metrics = Arc::new(metrics);
        let metrics_route = access.routes(Arc::clone(&metrics), Some(Arc::clone(&state)));
        Self {
            router: router::measured(
                &state,
                reads.wrap(router::build(&state, &modules, metrics_route)),
            ),
            metrics,
            modules: modules.into(),
            schemas,
            worker: Arc::new(worker),
            state,
        }
    }

    /// Returns the state that the modules share.
    pub fn state(&self) -> &Arc<AppState> {
        &self.state
    }

    /// Returns the use cases that this frontend serves.
    pub fn forge(&self) -> &Forge {
        &self.state.forge
    }

    /// Returns the worker that runs this frontend's jobs.
    pub fn worker(&self) -> &Worker {
        &self.worker
    }

    /// Returns the metrics of the whole process.
    pub fn metrics(&self) -> Arc<Registry> {
        Arc::clone(&self.metrics)
    }

    /// Returns the schemas of the platform and the modules, in the order in which they are migrated.
    pub fn schemas(&self) -> &[Schema] {
        &self.schemas
    }

    /// Brings the database schema up to date. Call it before serving.
    #[boxed::future]
    pub async fn migrate(&self) -> Result<(), SchemaError> {
        schema::migrate(&self.state, &self.schemas).await?;
        let windows = self.state.forge.db.load_windows();
        windows.await.map_err(SchemaError::Settings)?;
        for module in self.modules.iter() {
            module.prepare().await.map_err(SchemaError::Settings)?;
        }
        Ok(())
    }

    /// Writes what the modules have gathered in memory, such as download counts.
    #[boxed::future]
    pub async fn flush(&self) {
        self.state.forge.audit.flush().await;
        background::flush(&self.modules).await;
    }

    /// Serves requests and runs background work until `shutdown` completes, then gives open
    /// requests some time to finish.
    pub async fn serve(
        &self,
        listeners: impl Into<Listeners>,
        shutdown: impl Future<Output = ()> + Send,
    ) {
        self.serve_until(listeners.into(), Box::pin(shutdown)).await;
    }

    #[boxed::future]
    async fn serve_until(
        &self,
        listeners: Listeners,
        shutdown: Pin<Box<dyn Future<Output = ()> + Send + '_>>,
    ) {
        if let Some(endpoints) = listeners.endpoints() {
            self.state.endpoints.get_or_init(|| endpoints);
        }
        let Listeners {
            http,
            certificate,
            ssh,
        } = listeners;
        let (state, modules) = (Arc::clone(&self.state), Arc::clone(&self.modules));
        let work = Box::pin(async move { background::run(&state, &modules).await });
        let work = self.state.runtime.tasks.spawn("background work", work);
        let closing = CancellationToken::new();
        let worker = Arc::clone(&self.worker);
        let stop_jobs = closing.clone();
        let jobs = Box::pin(async move { worker.run(stop_jobs).await });
        let jobs = self.state.runtime.tasks.spawn("jobs", jobs);
        let serve_ssh = async {
            if let Some(listener) = ssh {
                listener.serve(&closing).await;
            }
        };
        let shutdown = async {
            shutdown.await;
            closing.cancel();
        };
        tokio::join!(
            server::serve(
                &self.state,
                self.router.clone(),
                (http, certificate),
                &closing
            ),
            serve_ssh,
            shutdown,
        );
        work.abort();
        // It was aborted, or it panicked and the panic hook has logged that.
        let _ended = work.join().await;
        let _ended = jobs.join().await;
        self.flush().await;
    }
}
