//! Remote and virtual registries.

mod pages;
mod rest;
mod versions;

use std::sync::{Arc, OnceLock};

use platform_outbound::{HttpClient, OutboundConfig};
use platform_testkit::TestForge;
use platform_testkit::script::Script;
use registry_core::{Config, Registry, RegistryModule};
use registry_management::RegistriesModule;
use registry_protocol::PackageServer;
use registry_upstream::{UpstreamModule, Upstreams};

/// Starts a forge with alice, bob and the site administrator carol. No test calls an upstream.
async fn start() -> (Script, Arc<Upstreams>) {
    let first = Arc::new(OnceLock::new());
    let slot = Arc::clone(&first);
    let builder = TestForge::builder().modules(move |state| {
        let registry = Registry::new(state, Config::default());
        let http = HttpClient::new(&OutboundConfig::default()).unwrap();
        let upstreams = Upstreams::new(&registry, http);
        let server = PackageServer::new(&upstreams, &crate::registry_management::harness::ALL);
        slot.get_or_init(|| Arc::clone(&upstreams));
        vec![
            Box::new(frontend_orgs::OrgsModule::new(state)),
            Box::new(RegistryModule::new(&registry)),
            Box::new(UpstreamModule::new(&upstreams)),
            Box::new(RegistriesModule::new(&server)),
        ]
    });
    let forge = Box::pin(builder.start()).await;
    let alice = forge.user("alice").await;
    forge.user("bob").await;
    forge.account("carol", true).await;
    let publishing = forge.token(&alice, &["write:package"]).await;
    let mut script = Script::new(forge);
    script.set("publishing", publishing);
    script.set("all", "/registry/registries");
    script.set("url", r#""url":"https://upstream.example.org""#);
    (script, Arc::clone(first.get().unwrap()))
}

/// Puts five bytes into the cache of alice's remote.
async fn fill_cache(upstreams: &Upstreams, name: &str) {
    let named = upstreams.find("alice", name).await.unwrap().unwrap();
    let scope = upstreams.remotes(&named).await.unwrap().remove(0).scope;
    let stored = upstreams.cache_bytes(&scope, "key", "", "12345".into());
    stored.await.unwrap();
}
