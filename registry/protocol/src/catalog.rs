//! Indexes of a whole registry, such as apt's, for the packages that the viewer sees.

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;
use std::time::Duration;

use axum::response::Response;
use registry_core::{CatalogState, Owners, PackageHead, similar_key};
use registry_upstream::{CacheScope, NamedRegistry};
use runtime::Timestamp;

use crate::content_dates::older_than;
use crate::limits::{MAX_CATALOG_ATTEMPTS, RETAINED_FOR};
use crate::outage::InventoryRevision;
use crate::package::Origin;
use crate::server::{Fingerprint, Weighed};
use crate::upstream::{Listing, Subject};
use crate::{Context, Error, IndexFiles, Package, Result, Site};

/// How often all bindings are read while the upstreams' indexes stay the same.
const BINDINGS_PERIOD: Duration = Duration::from_secs(60);

/// The packages of a registry that a viewer sees.
#[derive(Debug)]
pub struct Catalog {
    /// All local packages, and the upstreams' packages of one section, ordered by name.
    pub packages: Vec<Package>,
    /// The time of the last change. It is the same on every frontend and never decreases.
    pub changed: Timestamp,
}

/// The inputs of a catalog, which are cheap to get on every request.
struct Inputs {
    state: CatalogState,
    listings: Vec<Arc<Listing>>,
    /// For each listing, the revision of its remote's cache if only that is offered.
    steered: Vec<Option<InventoryRevision>>,
    /// The lower-case names that are bound to another remote, each with the position of a listing that would supply it.
    withheld: BTreeSet<(usize, String)>,
    now: Timestamp,
    /// The files, if they are cached.
    rendered: Option<Arc<IndexFiles>>,
}

/// The bound names that another remote would supply, as of the last reading of all bindings.
struct Contested(Vec<String>);

impl Weighed for Contested {
    fn bytes(&self) -> usize {
        self.0.iter().map(|name| name.len() + 32).sum()
    }
}

fn contended() -> Error {
    registry_core::RegistryError::Contended.into()
}

impl Weighed for IndexFiles {
    fn bytes(&self) -> usize {
        // Several paths can share one body.
        let mut bodies = HashSet::new();
        let distinct = self
            .values()
            .filter(|file| bodies.insert(file.body.as_ptr()));
        distinct.map(Weighed::bytes).sum::<usize>() + 256 * self.len()
    }
}

type Render = dyn FnOnce(&Catalog, &Site) -> Result<IndexFiles> + Send;

impl Context {
    /// Responds with one file of an index of the whole registry, or a 404 error.
    ///
    /// `section` goes to [`Format::fetch_catalog`](crate::Format::fetch_catalog), and `render` must
    /// pick that section's local files itself. It runs on another thread, once per state of the
    /// catalog, address, `section` and `variant`, so those must cover everything else that it uses.
    pub async fn catalog_file(
        &self,
        (section, variant): (&str, &str),
        path: &str,
        render: impl FnOnce(&Catalog, &Site) -> Result<IndexFiles> + Send + 'static,
    ) -> Result<Response> {
        self.render_catalog_file((section, variant), path, Box::new(render))
            .await
    }

    #[boxed::future]
    async fn render_catalog_file(
        &self,
        (section, variant): (&str, &str),
        path: &str,
        render: Box<Render>,
    ) -> Result<Response> {
        let (inputs, key, heads) = self.catalog_inputs((section, variant)).await?;
        let is_restricted = inputs.state.restricted > 0;
        let compute = async {
            let _permit = self.admit_expensive().await?;
            self.count_render();
            let heads = heads.ok_or_else(contended)?;
            let catalog = self.build_catalog(&inputs, section, heads).await?;
            let site = self.site.clone();
            let work = move || {
                let mut files = render(&catalog, &site)?;
                files.values_mut().for_each(|file| file.prepare());
                Ok(files)
            };
            let files = self.blocking(work).await?;
            self.retain(&files, (section, is_restricted)).await?;
            Ok(files)
        };
        let files = match &inputs.rendered {
            Some(files) => Arc::clone(files),
            None => self.server.cached(key, compute).await?,
        };
        match files.get(path) {
            Some(file) => self.send(file).await,
            None => Box::pin(self.retained_file(path, (section, is_restricted))).await,
        }
    }

    /// Returns a catalog's inputs and cache key, and the local packages unless it is cached. Viewers
    /// share a key, so the packages must be exactly those that the key stands for.
    async fn catalog_inputs(
        &self,
        (section, variant): (&str, &str),
    ) -> Result<(Inputs, Fingerprint, Option<Vec<PackageHead>>)> {
        let (registry, owners, format) = (self.registry(), &self.source.owners, self.format.name());
        let mut inputs = Inputs {
            state: CatalogState::default(),
            listings: Vec::new(),
            steered: Vec::new(),
            withheld: BTreeSet::new(),
            now: self.now(),
            rendered: None,
        };
        for remote in &self.source.remotes {
            let listing = Box::pin(self.listing(remote, Subject::Catalog(section)));
            inputs.listings.push(listing.await?);
            inputs
                .steered
                .push(self.steering_revision(remote, None).await?);
        }
        inputs.withheld = Box::pin(self.withheld(section, &inputs.listings)).await?;
        for _ in 0..MAX_CATALOG_ATTEMPTS {
            inputs.state = registry.catalog_state(&self.viewer, owners, format).await?;
            let is_empty = inputs.state.packages == 0 && inputs.listings.is_empty();
            if is_empty && self.is_anonymous() && self.has_private_packages().await? {
                return Err(Error::sign_in());
            }
            let key = self.catalog_key(&inputs, (section, variant));
            inputs.rendered = self.server.peek(key);
            if inputs.rendered.is_some() {
                return Ok((inputs, key, None));
            }
            let heads = registry.catalog_heads(&self.viewer, owners, format).await?;
            if inputs.state.describes(&heads) {
                return Ok((inputs, key, Some(heads)));
            }
        }
        Err(contended())
    }

    /// Finds the packages that would take a bound name. Other bindings change nothing, so they cause no rendering.
    ///
    /// A request reads only the bindings of contested names, so that freeing one takes effect at once. A name
    /// rarely becomes contested without a change of a listing, and a download checks its binding anyway.
    async fn withheld(
        &self,
        section: &str,
        listings: &[Arc<Listing>],
    ) -> Result<BTreeSet<(usize, String)>> {
        let has_choice = listings.len() > 1 && listings.iter().any(|it| !it.packages.is_empty());
        let Some(named) = self.source.named.as_ref().filter(|_| has_choice) else {
            return Ok(BTreeSet::new());
        };
        let period = self.now().seconds() / BINDINGS_PERIOD.as_secs();
        let fingerprints = Vec::from_iter(listings.iter().map(|it| it.fingerprint));
        let key = Fingerprint::of((
            "contested",
            named.id,
            named.updated,
            section,
            fingerprints,
            period,
        ));
        let read = async {
            let all = self.read_withheld(named, section, listings, &[]).await?;
            let names = BTreeSet::from_iter(all.into_iter().map(|(_, name)| name));
            Ok(Contested(Vec::from_iter(names)))
        };
        let contested = self.server.cached(key, read).await?;
        if contested.0.is_empty() {
            return Ok(BTreeSet::new());
        }
        self.read_withheld(named, section, listings, &contested.0)
            .await
    }

    /// Reads the bindings of `only`, or all if that is empty, and compares them with the listings.
    async fn read_withheld(
        &self,
        named: &NamedRegistry,
        section: &str,
        listings: &[Arc<Listing>],
        only: &[String],
    ) -> Result<BTreeSet<(usize, String)>> {
        let (remotes, mut withheld) = (&self.source.remotes, BTreeSet::new());
        let (upstreams, described) = (&self.server.upstreams, self.section(section));
        let groups = upstreams.all_candidates(named, remotes, &described, only);
        for (candidates, names) in groups.await? {
            for name in names.iter().filter(|name| !self.merges(name)) {
                for (at, (remote, listing)) in remotes.iter().zip(listings).enumerate() {
                    if listing.find(Subject::Catalog(section), name).is_none() {
                        continue;
                    }
                    if candidates.iter().any(|it| it.id == remote.id) {
                        break;
                    }
                    withheld.insert((at, name.clone()));
                }
            }
        }
        Ok(withheld)
    }

    fn catalog_key(&self, inputs: &Inputs, (section, variant): (&str, &str)) -> Fingerprint {
        let cutoff = self.source.policy.cutoff(inputs.now);
        let listings = inputs
            .listings
            .iter()
            .map(|it| (it.fingerprint, cutoff.map(|cutoff| it.count_until(cutoff))));
        let named = self
            .source
            .named
            .as_ref()
            .map(|named| (named.id, named.updated));
        // Rendering again from time to time keeps the retained files from expiring.
        let period = inputs.now.seconds() / (RETAINED_FOR.as_secs() / 4);
        let sources = (
            self.format.name(),
            inputs.state,
            Vec::from_iter(listings),
            &inputs.steered,
            &inputs.withheld,
            named,
            period,
        );
        Fingerprint::of(("catalog", sources, &*self.site, section, variant))
    }

    async fn build_catalog(
        &self,
        inputs: &Inputs,
        section: &str,
        mut heads: Vec<PackageHead>,
    ) -> Result<Catalog> {
        let (registry, source, format) = (self.registry(), &self.source, self.format.name());
        let mut taken = HashSet::new();
        if let Owners::Ids(owners) = &source.owners {
            // A name belongs to the first owner that has it, even if the viewer does not see it there.
            for owner in owners {
                heads.retain(|head| {
                    head.owner_id != *owner
                        || self.merges(&head.name)
                        || !taken.contains(&similar_key(&head.name))
                });
                taken.extend(
                    registry
                        .taken_names(&Owners::Ids(vec![*owner]), format)
                        .await?,
                );
            }
        }
        heads.sort_by_key(|head| source.rank(head.owner_id));
        let mut packages = self.server.load(self.format, heads).await?;
        let mut changed = inputs
            .state
            .changed
            .max(source.named.as_ref().map_or(Timestamp(0), |it| it.updated));
        let mut listed = HashSet::new();
        for (at, (remote, listing)) in source.remotes.iter().zip(&inputs.listings).enumerate() {
            let matured = source
                .policy
                .cutoff(inputs.now)
                .and_then(|cutoff| listing.last_until(cutoff));
            let matured = matured.map(|time| time.plus(source.policy.minimum_age()));
            changed = changed
                .max(listing.changed)
                .max(matured.unwrap_or_default());
            let origin = Origin::Remote(Arc::new(remote.clone()));
            let steering = match inputs.steered[at] {
                Some(_) => Some(self.catalog_steering(remote, section).await?),
                None => None,
            };
            for index in &listing.packages {
                let name = index.name.as_str();
                if inputs.withheld.contains(&(at, name.to_lowercase())) {
                    continue;
                }
                let is_held = taken.contains(&similar_key(name)) || !listed.insert(name);
                if !source.policy.allows(name) || is_held && !self.merges(name) {
                    continue;
                }
                let cutoff = source.policy.cutoff_of(name, inputs.now);
                let mut index = cutoff.map_or_else(
                    || Arc::clone(index),
                    |cutoff| older_than(index, &listing.cached, cutoff),
                );
                if let Some(steering) = &steering {
                    index = steering.apply(&index);
                }
                packages.push(Package {
                    index,
                    fingerprint: Fingerprint::default(),
                    origin: origin.clone(),
                });
            }
        }
        let is_taken = |name: &str| taken.contains(&similar_key(name));
        let mut packages = self.merge_catalog(packages, is_taken).await?;
        packages.retain(|package| !package.releases.is_empty());
        packages.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(Catalog { packages, changed })
    }

    /// Returns the cache scope and the start of the keys of this registry's retained files.
    fn retained_scope(&self, section: &str) -> (CacheScope, String) {
        let scope = CacheScope {
            id: self.source.named.as_ref().map_or(0, |named| named.id.0),
            charged_to: None,
            domain: self.registry().state.dedup_domain(&self.site.owner),
            keep: RETAINED_FOR,
            origin: None,
        };
        (
            scope,
            format!(
                "index {} {} {section:?}",
                self.site.owner,
                self.format.name()
            ),
        )
    }

    async fn retain(
        &self,
        files: &IndexFiles,
        (section, is_restricted): (&str, bool),
    ) -> Result<()> {
        let ((scope, prefix), upstreams) = (self.retained_scope(section), &self.server.upstreams);
        for (path, file) in files.iter().filter(|(_, file)| file.is_retained) {
            let key = format!("{prefix} {is_restricted} {path}");
            if upstreams.cached(&scope, &key).await?.is_none() {
                upstreams
                    .cache_bytes(&scope, &key, file.content_type, file.body.clone())
                    .await?;
            }
        }
        Ok(())
    }

    /// Serves a file of an earlier catalog. If that listed packages that are not public, the viewer
    /// must still see such a package.
    async fn retained_file(
        &self,
        path: &str,
        (section, is_restricted): (&str, bool),
    ) -> Result<Response> {
        let (scope, prefix) = self.retained_scope(section);
        for was_restricted in [false].into_iter().chain(is_restricted.then_some(true)) {
            let key = format!("{prefix} {was_restricted} {path}");
            if let Some(entry) = self.server.upstreams.cached(&scope, &key).await? {
                return self.send_blob(&entry.blob, false).await;
            }
        }
        Err(Error::not_found(format!("the index has no file {path}")))
    }
}
