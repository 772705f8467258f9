//! The features that a frontend mounts besides git, repositories and accounts.

use std::sync::Arc;

use ci_actions::ActionsModule;
use ci_artifacts::Artifacts;
use ci_dispatch::Dispatch;
use ci_engine::Engine;
use ci_logs::Logs;
use ci_settings::Settings;
use ci_triggers::Triggers;
use ci_web::RunsModule;
use frontend::{AppState, Module};
use frontend_admin::{AdminModule, ClusterSource};
use frontend_code::LicenseModule;
use frontend_home::ActivityModule;
use frontend_orgs::OrgsModule;
use frontend_releases::ReleasesModule;
use frontend_wiki::WikiModule;
use integrations_webhooks::WebhooksModule;
use registry_core::{Registry, RegistryModule};
use registry_lifecycle::LifecycleModule;
use registry_management::{ManagementModule, RegistriesModule};
use registry_oci::OciModule;
use registry_protocol::{PackageServer, ProtocolModule};
use registry_upstream::{UpstreamModule, Upstreams};
use review_merge::Merger;
use review_pages::PullPagesModule;
use review_protection::Protection;
use review_pulls::Pulls;
use review_reviews::Reviews;
use tracker_api::IssueApiModule;
use tracker_core::Tracker;
use tracker_notifications::NotificationsModule;
use tracker_pages::IssuePagesModule;

use crate::config::Config;

/// Returns the feature modules in the order of their navigation entries, and the one that serves runners.
pub(crate) fn features(
    state: &Arc<AppState>,
    config: &Config,
    cluster: Arc<dyn ClusterSource>,
) -> anyhow::Result<(Vec<Box<dyn Module>>, Dispatch)> {
    config.registry.validate()?;
    let registry = Registry::new(state, config.registry.clone());
    let http = config.http_client()?;
    let upstreams = Upstreams::new(&registry, http.clone());
    let packages = PackageServer::new(&upstreams, registry_formats::ALL);
    let tracker = Tracker::new(state);
    let protection = Protection::new(state);
    let pulls = Pulls::new(&tracker);
    let reviews = Reviews::new(&pulls);
    let merger = Merger::new(&reviews, &protection);
    let engine = Engine::new(state, config.ci.clone());
    let (logs, artifacts) = (Logs::new(&engine, http.clone()), Artifacts::new(&engine));
    let dispatch = Dispatch::new(&engine, &logs);
    let triggers = Triggers::new(&engine, &reviews);
    let refresher = triggers.clone();
    let runs = RunsModule::new(&engine, &logs, &artifacts)
        .with_workflow_refresh(move |repository| refresher.clone().refresh_workflows(repository));
    let modules: Vec<Box<dyn Module>> = vec![
        Box::new(ActivityModule::new(state)),
        Box::new(OrgsModule::new(state)),
        Box::new(LicenseModule::new(state)),
        Box::new(ReleasesModule::new(state)),
        Box::new(WikiModule::new(state)),
        Box::new(AdminModule::new(state).with_cluster(Arc::clone(&cluster))),
        Box::new(RegistryModule::new(&registry)),
        Box::new(UpstreamModule::new(&upstreams)),
        Box::new(ProtocolModule::new(&packages)),
        Box::new(ManagementModule::new(&packages).with_cluster(cluster)),
        Box::new(RegistriesModule::new(&packages)),
        Box::new(LifecycleModule::new(&packages, http.clone())),
        Box::new(OciModule::new(state, &upstreams)),
        Box::new(tracker.clone()),
        Box::new(IssueApiModule::new(&tracker)),
        Box::new(IssuePagesModule::new(&tracker)),
        Box::new(NotificationsModule::new(&tracker)),
        Box::new(protection),
        Box::new(pulls),
        Box::new(reviews.clone()),
        Box::new(merger.clone()),
        Box::new(PullPagesModule::new(&merger)),
        Box::new(WebhooksModule::new(&reviews, http.clone())),
        Box::new(runs),
        Box::new(triggers),
        Box::new(ActionsModule::new(&engine, http)),
        Box::new(Settings::new(&engine)),
        Box::new(engine),
        Box::new(logs),
        Box::new(artifacts),
        Box::new(dispatch.clone()),
    ];
    Ok((modules, dispatch))
}
