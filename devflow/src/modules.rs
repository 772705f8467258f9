//! The features that a frontend mounts besides git, accounts and the REST routes of repositories.

use std::sync::{Arc, LazyLock};

use backup::Holders;
use ci_actions::ActionsModule;
use ci_artifacts::Artifacts;
use ci_checks::Checks;
use ci_deployments::Deployments;
use ci_dispatch::Dispatch;
use ci_engine::Engine;
use ci_logs::Logs;
use ci_runs::LogDownloads;
use ci_settings::Settings;
use ci_triggers::Triggers;
use ci_web::RunsModule;
use domain::automations::{Automations, Place};
use frontend::{AppState, Module};
use frontend_accounts::{AccountsModule, JobsModule};
use frontend_admin::{AdminModule, AuditStreams, RepositoryPolicies, SiteCheck};
use frontend_code::CodeModule;
use frontend_core::cluster::ClusterSource;
use frontend_documents::{ChildProcess, Documents};
use frontend_git::GitModule;
use frontend_git_data::GitData;
use frontend_home::{ActivityModule, HomeModule};
use frontend_manual::ManualModule;
use frontend_oauth::OauthModule;
use frontend_orgs::OrgsModule;
use frontend_passkeys::PasskeysModule;
use frontend_purge::PurgeModule;
use frontend_ref_history::RefHistoryModule;
use frontend_releases::ReleasesModule;
use frontend_rendered_diff::RenderedDiffModule;
use frontend_repositories::LicenseModule;
use frontend_scim::ScimModule;
use frontend_site::SiteModule;
use frontend_sso::SsoModule;
use frontend_wiki::WikiModule;
use github_core::GithubModule;
use integrations_backups::BackupsModule;
use integrations_devflow::{Platform, RolloutsModule};
use integrations_gitea::GiteaModule;
use integrations_import::ImportModule;
use integrations_mcp::McpModule;
use integrations_mirrors::MirrorsModule;
use integrations_webhooks::WebhooksModule;
use platform_outbound::HttpClient;
use registry_core::{Registry, RegistryModule};
use registry_lifecycle::{LifecycleModule, SiteData};
use registry_management::{ManagementModule, RegistriesModule};
use registry_oci::OciModule;
use registry_protocol::{Format, PackageServer, ProtocolModule};
use registry_trust::TrustModule;
use registry_upstream::{UpstreamModule, Upstreams};
use reporting_insights::InsightsModule;
use review_analysis::Analyzer;
use review_dashboard::DashboardModule;
use review_dependencies::{Advisories, Neo4jModule, Updates};
use review_findings::{Findings, ScanModule};
use review_images::{Firewall, ImageScanner, RegistryPoms};
use review_merge::Merger;
use review_model::Model;
use review_pages::PullPagesModule;
use review_protection::Protection;
use review_pulls::Pulls;
use review_reviews::Reviews;
use review_sarif::SarifModule;
use review_security::{GateModule, SecurityModule};
use review_suggestions::Suggestions;
use search_code::CodeSearch;
use search_navigation::NavigationModule;
use search_pages::SearchPagesModule;
use tracker_api::IssueApiModule;
use tracker_boards::BoardsModule;
use tracker_core::Tracker;
use tracker_live::LiveModule;
use tracker_notifications::NotificationsModule;
use tracker_pages::{IssuePagesModule, open_work};
use tracker_time::TimeModule;

use crate::config::Config;
use crate::required_checks::connect_merging;
use crate::site_settings::Site;

/// All package types but container images, ordered by name.
static PACKAGE_TYPES: LazyLock<Vec<&dyn Format>> = LazyLock::new(|| {
    let mut all = [
        registry_huggingface::ALL,
        registry_infrastructure::ALL,
        registry_languages::ALL,
        registry_models::ALL,
        registry_systems::ALL,
    ]
    .concat();
    all.sort_by_key(|format| format.name());
    all
});

type Modules = Vec<Box<dyn Module>>;

/// The state of the storage nodes, and their chunks if this process can search them.
type Nodes = (Arc<dyn ClusterSource>, Option<Arc<dyn Holders>>);

/// Returns the feature modules in the order of their navigation entries, and the one that serves runners.
pub(crate) fn features(
    state: &Arc<AppState>,
    config: &Config,
    nodes: Nodes,
    base: &[Box<dyn Module>],
) -> anyhow::Result<(Modules, Dispatch)> {
    config.registry.validate()?;
    let registry = Registry::new(state, config.registry.clone());
    let http = config.http_client()?;
    let upstreams = Upstreams::new(&registry, http.clone());
    let packages = PackageServer::new(&upstreams, &PACKAGE_TYPES);
    let tracker = Tracker::new(state);
    let protection = Protection::new(state);
    let pulls = Pulls::new(&tracker);
    let reviews = Reviews::new(&pulls);
    let findings = Findings::new(state, config.security.clone());
    let engine = Engine::new(state, config.ci.clone());
    let (merger, triggers) = connect_merging(&engine, &reviews, &protection, &findings);
    let (analyzer, images, scanning) =
        scanning(&findings, &reviews, &packages, &engine, config, &http)?;
    let (ci, dispatch, ci_modules) = ci(&engine, triggers, &reviews, &findings, &http);
    let mirrors = MirrorsModule::new(Arc::clone(state), http.clone());
    let sso = SsoModule::new(state, config.read_sso()?, &http).map_err(anyhow::Error::msg)?;
    let imports = ImportModule::new(&reviews, &mirrors, &packages, http.clone());
    let integrations = integrations(&engine, &reviews, &findings, &registry, config, &http)?;
    let webhooks = WebhooksModule::new(&reviews, http.clone()).with_engine(&engine);
    let links = review_pages::cross_links(&pulls);
    let releases = ReleasesModule::new(state).with_links(&links);
    let search = CodeSearch::new(state, config.search.clone());
    let github = github(
        state, &merger, &ci, &webhooks, &releases, &search, &registry,
    );
    let documents = documents(state);
    let mut modules: Modules = vec![
        Box::new(CodeModule.with_services(&links, documents.clone())),
        Box::new(RenderedDiffModule::new(&documents)),
        home(tracker.clone()),
        Box::new(sso.clone()),
        Box::new(ScimModule::new(state, &sso)),
        Box::new(ActivityModule::new(state)),
        Box::new(RefHistoryModule::new(state)),
        Box::new(OrgsModule::new(state)),
        Box::new(OauthModule::new(state)),
        Box::new(PasskeysModule::new(state, config.passkeys)),
        Box::new(LicenseModule::new(state)),
        Box::new(releases),
        Box::new(WikiModule::new(state).with_links(&links)),
        Box::new(RegistryModule::new(&registry)),
        Box::new(UpstreamModule::new(&upstreams)),
        Box::new(ProtocolModule::new(&packages)),
        Box::new(ManagementModule::new(&packages).with_cluster(nodes.0.clone())),
        Box::new(RegistriesModule::new(&packages)),
        Box::new(TrustModule::new(&packages, http.clone())),
    ];
    modules.extend(admin(&findings, (config, &http), &nodes, sso, &analyzer)?);
    modules.extend(guarded_pulls(state, &packages, images));
    modules.extend(issue_tracking(&tracker, &engine));
    let logs = Logs::new(&engine, http.clone());
    modules.extend(pull_requests(&merger, &analyzer, &engine, &logs));
    modules.extend::<Modules>(vec![
        Box::new(webhooks),
        Box::new(imports.with_applications(config.read_import()?)),
        Box::new(mirrors),
        Box::new(github),
        Box::new(github_settings::GithubSettingsModule),
        Box::new(NavigationModule::new(&search)),
        Box::new(SearchPagesModule::new(&tracker, &search)),
        Box::new(search),
        Box::new(ManualModule),
    ]);
    modules.extend([ci_modules, integrations, scanning].into_iter().flatten());
    modules.push(purges(&findings, [base, &modules], nodes.0));
    Ok((modules, dispatch))
}

/// Returns the module of purges, with the steps of all others.
fn purges(
    findings: &Findings,
    modules: [&[Box<dyn Module>]; 2],
    cluster: Arc<dyn ClusterSource>,
) -> Box<dyn Module> {
    let modules = modules.into_iter().flatten();
    let steps = modules.flat_map(|it| it.content_purge_steps()).collect();
    let source = Arc::new(SecurityModule::new(findings));
    let module = PurgeModule::new(&findings.state, steps, Some(cluster), Some(source));
    Box::new(module)
}

/// The warning of the administration's overview about the advisory database.
#[derive(Debug)]
struct AdvisoryCheck(Advisories);

#[async_trait::async_trait]
impl SiteCheck for AdvisoryCheck {
    fn link(&self) -> (&'static str, &'static str) {
        ("Set up advisories", review_dependencies::ADMIN_PATH)
    }

    async fn warning(&self) -> Result<Option<String>, domain::DbError> {
        self.0.warning().await
    }
}

/// The warning of the administration's overview about lost content and scheduled backups.
#[derive(Debug)]
struct BackupCheck(BackupsModule);

#[async_trait::async_trait]
impl SiteCheck for BackupCheck {
    fn link(&self) -> (&'static str, &'static str) {
        ("Show backups", "/-/admin/backups")
    }

    async fn warning(&self) -> Result<Option<String>, domain::DbError> {
        self.0.warning().await
    }
}

/// The warning of the administration's overview about what a restore has paused.
#[derive(Debug)]
struct RestoreCheck(Automations);

#[async_trait::async_trait]
impl SiteCheck for RestoreCheck {
    fn link(&self) -> (&'static str, &'static str) {
        ("Show automations", "/-/admin/automations?paused=true")
    }

    async fn warning(&self) -> Result<Option<String>, domain::DbError> {
        let first = domain::Slice {
            limit: 1,
            offset: 0,
        };
        let paused = self.0.list_restored(Place::Site, first).await?.total;
        Ok((paused > 0).then(|| format!("Automations that a restore has paused: {paused}.")))
    }
}

/// Returns the service that runs `devflow render-document` for diagrams, AsciiDoc and PDF.
fn documents(state: &AppState) -> Documents {
    Documents::new(state, ChildProcess::own("render-document"))
}

/// Returns the module of the dashboard and profiles.
fn home(tracker: Tracker) -> Box<dyn Module> {
    HomeModule::with_open_work(move |visitor| open_work(visitor, tracker.clone()))
}

/// Returns the modules of issues, boards, live pages, tracked time and notifications.
fn issue_tracking(tracker: &Tracker, engine: &Engine) -> Modules {
    vec![
        Box::new(tracker.clone()),
        Box::new(IssueApiModule::new(tracker)),
        Box::new(IssuePagesModule::new(tracker)),
        Box::new(BoardsModule::new(tracker)),
        Box::new(LiveModule::new(tracker)),
        Box::new(TimeModule::new(tracker)),
        Box::new(NotificationsModule::new(tracker).with_runs(engine)),
    ]
}

/// Returns the modules of branch protection, pull requests, reviews and merging.
fn pull_requests(merger: &Merger, analyzer: &Analyzer, engine: &Engine, logs: &Logs) -> Modules {
    let (pulls, protection) = (&merger.reviews.pulls, &merger.protection);
    let pages = PullPagesModule::new(merger).with_analysis(analyzer);
    vec![
        Box::new(protection.clone()),
        Box::new(pulls.clone()),
        Box::new(GiteaModule::new(pulls, protection)),
        Box::new(merger.reviews.clone()),
        Box::new(merger.clone()),
        Box::new(pages.with_checks(logs, engine)),
    ]
}

/// Returns the modules of CI, and those of them that others call.
fn ci(
    engine: &Engine,
    triggers: Triggers,
    reviews: &Reviews,
    findings: &Findings,
    http: &HttpClient,
) -> (github_actions::Services, Dispatch, Modules) {
    let (logs, artifacts) = (Logs::new(engine, http.clone()), Artifacts::new(engine));
    let dispatch = Dispatch::new(engine, &logs);
    let proposals = ci_proposals::Proposals::new(engine, reviews, findings);
    let sources = (triggers.clone(), proposals.clone());
    let runs =
        RunsModule::new(engine, &logs, &artifacts).with_workflow_refresh(move |repository| {
            let (triggers, proposals) = sources.clone();
            async move {
                [
                    proposals.warnings(&repository).await,
                    triggers.refresh_workflows(repository).await,
                ]
                .concat()
            }
        });
    let sarif = SarifModule::new(findings, &reviews.pulls)
        .with_engine(engine, SecurityModule::new(findings).scanners());
    let modules: Modules = vec![
        Box::new(runs),
        Box::new(triggers.clone()),
        Box::new(Settings::new(engine)),
        Box::new(engine.clone()),
        Box::new(logs.clone()),
        Box::new(Checks::new(engine)),
        Box::new(artifacts.clone()),
        Box::new(dispatch.clone()),
        Box::new(LogDownloads::new(engine, &logs)),
        Box::new(Deployments::new(engine)),
        Box::new(sarif.clone()),
        Box::new(proposals),
    ];
    let services = github_actions::Services {
        engine: engine.clone(),
        logs,
        artifacts,
        triggers,
        sarif,
    };
    (services, dispatch, modules)
}

/// Returns the module of GitHub's REST and GraphQL APIs.
fn github(
    state: &Arc<AppState>,
    merger: &Merger,
    ci: &github_actions::Services,
    webhooks: &WebhooksModule,
    releases: &ReleasesModule,
    search: &CodeSearch,
    registry: &Arc<Registry>,
) -> GithubModule {
    let routes = github_accounts::routes()
        .merge(github_accounts::hook_routes(webhooks))
        .merge(github_repositories::routes(
            &merger.reviews.pulls,
            &merger.protection,
        ))
        .merge(github_repositories::code_search_routes(search))
        .merge(github_bridge::routes(&merger.protection, registry))
        .merge(github_issues::routes(merger))
        .merge(github_graphql::routes(merger, &Checks::new(&ci.engine)))
        .merge(github_actions::routes(ci))
        .merge(github_actions::check_routes(&ci.engine))
        .merge(github_repositories::release_routes(releases.store()));
    GithubModule::new(state, routes)
}

/// Returns the modules that report on the other features, or connect them to outside services.
fn integrations(
    engine: &Engine,
    reviews: &Reviews,
    findings: &Findings,
    registry: &Arc<Registry>,
    config: &Config,
    http: &HttpClient,
) -> anyhow::Result<Modules> {
    let insights = InsightsModule::new(&engine.state).with_deployments_table();
    let (settings, http) = (config.read_platform()?, http.clone());
    let platform = Platform::new(&settings, http, engine, reviews, findings, &insights);
    Ok(vec![
        Box::new(insights),
        Box::new(GitData::new(&engine.state)),
        Box::new(McpModule::new(&engine.state)),
        Box::new(platform.map_err(anyhow::Error::msg)?),
        Box::new(RolloutsModule::new(registry)),
        Box::new(RepositoryPolicies::new(&engine.state)),
    ])
}

/// Returns the container registry, and the firewall that it shares with the other package types.
fn guarded_pulls(state: &Arc<AppState>, packages: &PackageServer, images: ImageScanner) -> Modules {
    let firewall = Firewall::new(&images, packages);
    let containers = OciModule::new(state, &packages.upstreams).with_security(images);
    vec![
        Box::new(containers.with_firewall(firewall.clone())),
        Box::new(firewall),
    ]
}

/// Returns the modules of the automated review, of security scanning and of bundles, which carry the advisories, and
/// the two that others call.
fn scanning(
    findings: &Findings,
    reviews: &Reviews,
    packages: &Arc<PackageServer>,
    engine: &Engine,
    config: &Config,
    http: &HttpClient,
) -> anyhow::Result<(Analyzer, ImageScanner, Modules)> {
    let (pulls, runtime) = (&reviews.pulls, findings.state.runtime.clone());
    let model =
        Model::new(&config.read_review()?, http.clone(), runtime).map_err(anyhow::Error::msg)?;
    let (suggestions, security) = (Suggestions::new(pulls), SecurityModule::new(findings));
    let mut analyzer = Analyzer::new(findings, reviews, &suggestions, model);
    let logs = Logs::new(engine, http.clone());
    analyzer.ci = Some((engine.clone(), logs.clone()));
    analyzer.model_concurrency = config.read_review()?.concurrency.max(1);
    let advisories = Advisories::new(findings, config.advisories.clone(), http.clone())
        .with_poms(RegistryPoms::new(packages));
    let updates = Updates::new(&advisories, pulls);
    let images = ImageScanner::new(&packages.registry, findings, &advisories);
    let scanners = [
        security.scanners(),
        vec![advisories.scanner()],
        review_sarif::scanners(&config.scanners, &config.private_paths()),
    ];
    let site_data = SiteData {
        advisories: Some(Arc::new(advisories.clone())),
        actions: Some(ci_actions::portable_actions(engine, http.clone())),
    };
    let lifecycle = LifecycleModule::with_site_data(packages, http.clone(), site_data);
    let mut modules: Modules = vec![
        Box::new(lifecycle),
        Box::new(ScanModule::new(findings, pulls, scanners.concat())),
        Box::new(security),
        Box::new(review_security::PublishedModule::new(
            &findings.state,
            logs,
            Artifacts::new(engine),
        )),
        Box::new(GateModule::new(engine, findings, scanners[1..].concat())),
        Box::new(ActionsModule::new(engine, http.clone()).with_scanner(
            security_actions::Scanner::new(&engine.state.runtime, &advisories),
        )),
        Box::new(advisories),
        Box::new(images.clone()),
        Box::new(DashboardModule::new(findings, pulls).with_updates(&updates)),
        Box::new(updates),
        Box::new(suggestions),
        Box::new(analyzer.clone()),
    ];
    let neo4j = Neo4jModule::new(&findings.state, &config.read_neo4j()?, http.clone());
    if let Some(neo4j) = neo4j.map_err(anyhow::Error::msg)? {
        modules.push(Box::new(neo4j));
    }
    Ok((analyzer, images, modules))
}

/// Returns the administration, the stored settings and the backups.
fn admin(
    findings: &Findings,
    (config, http): (&Config, &HttpClient),
    (cluster, holders): &Nodes,
    sso: SsoModule,
    analyzer: &Analyzer,
) -> anyhow::Result<Modules> {
    let state = &findings.state;
    let advisories = Advisories::new(findings, config.advisories.clone(), http.clone());
    let backups = BackupsModule::new(
        state,
        config.read_backup()?,
        objects::options_from_environment(crate::config::environment()),
        holders.clone(),
    )
    .map_err(anyhow::Error::msg)?;
    let site = Site {
        given: config.given.clone(),
        state: Arc::clone(state),
        http: http.clone(),
        sso,
        model: analyzer.model.clone(),
        backups: backups.clone(),
    };
    let streams = AuditStreams::new(state, http.clone());
    let admin = AdminModule::new(state)
        .with_warnings(&config.warnings)
        .with_check(Arc::new(RestoreCheck(state.forge.automations.clone())))
        .with_check(Arc::new(BackupCheck(backups.clone())))
        .with_check(Arc::new(streams.clone()))
        .with_check(Arc::new(AdvisoryCheck(advisories)))
        .with_checklist(Arc::new(site.clone()))
        .with_cluster(Arc::clone(cluster));
    Ok(vec![
        Box::new(admin),
        Box::new(streams),
        Box::new(SiteModule::new(state, Box::new(site))),
        Box::new(backups),
    ])
}

/// Returns the modules that are mounted before the features: git, the REST routes of repositories, and accounts.
pub(crate) fn base(state: &Arc<AppState>, git: &GitModule) -> Vec<Box<dyn Module>> {
    vec![
        Box::new(git.clone()),
        Box::new(frontend_repositories::RepositoriesModule),
        Box::new(AccountsModule::new(state)),
        Box::new(frontend_accounts::SecurityModule::new(state)),
        Box::new(JobsModule),
    ]
}
