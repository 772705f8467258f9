use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use frontend::{AppState, Config, Frontend, Listeners, Module, ServerCertificate};
use frontend_accounts::{AccountsModule, JobsModule, SecurityModule};
use frontend_git::GitModule;
use git_store::CacheError;
use prometheus_client::registry::Registry;
use runtime::Runtime;
use storage_node_api::Storage;
use tokio::net::TcpListener;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;

use crate::database::NewDatabase;

type ModuleFactory = dyn Fn(&Arc<AppState>) -> Vec<Box<dyn Module>> + Send + Sync;

/// The parts that all frontends of a test share.
pub(crate) struct Setup {
    pub(crate) storage: Arc<dyn Storage>,
    /// The database of `storage`, while it is new and can be replaced by a migrated copy.
    pub(crate) new_database: Option<NewDatabase>,
    pub(crate) runtime: Runtime,
    pub(crate) region: Option<crate::region::Region>,
    pub(crate) modules: Arc<ModuleFactory>,
}

/// A running frontend. It shuts down when dropped.
pub struct Server {
    /// Its HTTP address.
    pub http: SocketAddr,
    /// The frontend itself.
    pub frontend: Frontend,
    pub(crate) git: GitModule,
    pub(crate) ssh: SocketAddr,
    pub(crate) host_keys: Vec<String>,
    stop: oneshot::Sender<()>,
    task: JoinHandle<()>,
}

impl Server {
    #[boxed::future]
    pub(crate) async fn start(
        setup: &Setup,
        config: Config,
        certificate: Option<ServerCertificate>,
    ) -> Self {
        let (frontend, git) = open(setup, config).await;
        if let Some(database) = &setup.new_database {
            database.fill(frontend.schemas()).await;
        }
        frontend.migrate().await.unwrap();
        // Cron jobs must exist before a test advances the clock.
        frontend.worker().install().await.unwrap();
        let http = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let ssh = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let [http_address, ssh_address] = [&http, &ssh].map(|socket| socket.local_addr().unwrap());
        let ssh = git.open_ssh(ssh).await.unwrap();
        let host_keys = ssh.fingerprints().to_vec();
        let listeners = Listeners {
            http,
            certificate,
            ssh: Some(ssh),
        };
        let (stop, stopped) = oneshot::channel::<()>();
        let served = frontend.clone();
        let task = tokio::spawn(async move {
            let stopped = async {
                let _stop = stopped.await;
            };
            served.serve(listeners, stopped).await;
        });
        Self {
            http: http_address,
            frontend,
            git,
            ssh: ssh_address,
            host_keys,
            stop,
            task,
        }
    }

    /// Shuts the frontend down and waits for that.
    #[boxed::future]
    pub async fn stop(self) {
        self.stop.send(()).unwrap();
        self.task.await.unwrap();
    }
}

/// Retries while the last tasks of a stopped frontend still hold the cache's lock.
async fn open(setup: &Setup, config: Config) -> (Frontend, GitModule) {
    for _ in 0..500 {
        let mut metrics = Registry::default();
        let config = config.clone().validate().unwrap();
        let (storage, runtime) = (Arc::clone(&setup.storage), setup.runtime.clone());
        match AppState::new(config, storage, runtime, &mut metrics) {
            Ok(state) => {
                if let Some(region) = setup.region.clone() {
                    state.reads.enable(Arc::new(region));
                }
                let (features, git) = ((setup.modules)(&state), GitModule::new(&state));
                // Nearly every test needs these.
                let mut modules: Vec<Box<dyn Module>> = vec![
                    Box::new(git.clone()),
                    Box::new(frontend_repositories::RepositoriesModule),
                    Box::new(AccountsModule::new(&state)),
                    Box::new(SecurityModule::new(&state)),
                    Box::new(JobsModule),
                ];
                modules.extend(features);
                let access = Some(crate::metrics::TOKEN).into();
                return (Frontend::new(state, modules, metrics, access), git);
            }
            Err(CacheError::InUse(_)) => tokio::time::sleep(Duration::from_millis(10)).await,
            Err(error) => panic!("{error}"),
        }
    }
    panic!("the cache is still in use after five seconds");
}
