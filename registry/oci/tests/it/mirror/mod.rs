//! Pulls through remote and virtual registries.

mod hub;
mod names;
mod outage;
mod remote;
mod versions;

use domain::Viewer;
use registry_core::Visibility;
use registry_upstream::{Definition, NamedRegistry, RemoteSettings, Settings, VirtualSettings};

use crate::registry_oci::harness::Harness;

impl Harness {
    /// Creates or replaces a public registry of alice. A password makes it private.
    async fn create_registry(
        &self,
        name: &str,
        settings: Settings,
        password: Option<&str>,
    ) -> NamedRegistry {
        let viewer = Viewer::with_password(self.alice_account.clone());
        let access = self.upstreams.registry.open_owner(&viewer, "alice").await;
        let definition = Definition {
            name: name.to_owned(),
            package_type: "container".to_owned(),
            visibility: password.map_or(Visibility::Public, |_| Visibility::Private),
            settings,
            password: password.map(str::to_owned),
        };
        let access = access.unwrap();
        let existing = self.upstreams.find("alice", name).await.unwrap();
        self.upstreams
            .save(&access, existing.as_ref(), definition)
            .await
            .unwrap()
    }

    /// Creates a remote that revalidates on every request, and signs in as alice if it has a password.
    pub(crate) async fn create_remote(
        &self,
        name: &str,
        url: &str,
        password: Option<&str>,
    ) -> NamedRegistry {
        let settings = RemoteSettings {
            url: url.to_owned(),
            username: password.map_or("", |_| "alice").to_owned(),
            max_age_seconds: 0,
            ..RemoteSettings::default()
        };
        self.create_registry(name, Settings::Remote(settings), password)
            .await
    }

    /// Creates `alice/all`, which has alice's images and a remote for each URL.
    pub(crate) async fn create_virtual(
        &self,
        urls: &[&str],
        mut settings: VirtualSettings,
    ) -> NamedRegistry {
        settings.owners = vec![self.alice_account.id];
        for (index, url) in urls.iter().enumerate() {
            let remote = self.create_remote(&format!("r{index}"), url, None).await;
            settings.remotes.push(remote.id);
        }
        self.create_registry("all", Settings::Virtual(settings), None)
            .await
    }
}
