//! Audits: this server's advisories, and the names that an upstream may be asked about.

use std::cmp::Ordering;
use std::collections::{BTreeSet, HashSet};
use std::ops::Bound::{self, Excluded, Included, Unbounded};
use std::time::Duration;

use async_trait::async_trait;
use axum::response::Response;
use bytes::Bytes;
use domain::AccountId;
use domain::permissions::{Rights, granted_owners};
use futures_util::future::{Either, select};
use http::StatusCode;
use platform_db::{SqlBuilder, sql};
use registry_core::{Owners, similar_key, stored_keys};
use registry_upstream::Remote;
use serde_json::{Map, Value};

use crate::package::Origin;
use crate::server::Fingerprint;
use crate::{Context, Document, Error, Fetch, Package, Release, Result, Upstream};

/// The largest request of an audit, also when it is decompressed.
pub const MAX_AUDIT_BYTES: usize = 16 << 20;

/// The most packages of an audit.
const MAX_AUDIT_NAMES: usize = 20_000;

/// The names that one query looks up.
const NAMES_PER_QUERY: usize = 300;

/// How long an upstream may delay a response that can be given without it. Composer waits 10 s.
const OPTIONAL_WAIT: Duration = Duration::from_secs(5);

/// The seconds for which a list of all advisories is served without reading the upstreams' lists.
const LIST_SECONDS: u64 = 60;

/// An advisory of this server about one package.
#[derive(Clone, Debug)]
pub struct Advisory {
    /// The package's normalised name.
    pub package: String,
    /// The record's id.
    pub id: String,
    /// Its other ids.
    pub aliases: Vec<String>,
    /// One line about it.
    pub summary: String,
    /// `info`, `low`, `medium`, `high` or `critical`.
    pub severity: &'static str,
    /// The record's last change as `YYYY-MM-DDTHH:MM:SS`, or nothing.
    pub modified: String,
    /// The lower and upper bounds of the affected versions. There is at least one pair.
    pub intervals: Vec<(Bound<String>, Bound<String>)>,
}

impl Advisory {
    /// Returns the first of its ids that has a prefix.
    pub fn id_with(&self, prefix: &str) -> Option<&String> {
        (std::iter::once(&self.id).chain(&self.aliases)).find(|it| it.starts_with(prefix))
    }

    /// Returns the address of its page. Clients suppress GitHub's advisories by GitHub's address.
    pub fn url(&self) -> String {
        match self.id_with("GHSA-") {
            Some(id) => format!("https://github.com/advisories/{id}"),
            None => format!("https://osv.dev/vulnerability/{}", self.id),
        }
    }

    /// Whether it affects a version. `order` must treat the spellings of one version as equal.
    pub fn affects(&self, order: fn(&str, &str) -> Ordering, version: &str) -> bool {
        let is_inside = |bound: &Bound<String>, side: Ordering| match bound {
            Included(at) => order(version, at) != side.reverse(),
            Excluded(at) => order(version, at) == side,
            Unbounded => true,
        };
        self.intervals.iter().any(|(lower, upper)| {
            is_inside(lower, Ordering::Greater) && is_inside(upper, Ordering::Less)
        })
    }

    /// Returns the affected versions as comparisons, such as `<1.2.0 || >=2.0.0 <2.0.3`.
    pub fn constraint(&self) -> String {
        let compare = |bound: &Bound<String>, operator: char| match bound {
            Included(at) => format!("{operator}={at}"),
            Excluded(at) => format!("{operator}{at}"),
            Unbounded => String::new(),
        };
        let alternatives = self.intervals.iter().map(|interval| match interval {
            (Unbounded, Unbounded) => "*".to_owned(),
            (Included(lower), Included(upper)) if lower == upper => lower.clone(),
            (lower, upper) => {
                let both = format!("{} {}", compare(lower, '>'), compare(upper, '<'));
                both.trim().to_owned()
            }
        });
        Vec::from_iter(alternatives).join(" || ")
    }
}

/// An audit that names its packages, in the terms of one type.
#[async_trait]
pub trait AuditQuery: Send + Sync {
    /// Returns the requests for the upstream's indexes of packages, in their order.
    async fn indexes(&self, upstream: &Upstream, names: &[&str]) -> Result<Vec<Fetch>>;

    /// Returns the upstream's lists of advisories by package, or `None` if it has no audits.
    async fn ask(&self, upstream: &Upstream, names: &[&str]) -> Result<Option<Map<String, Value>>>;
}

/// The result of an audit that at least one source has answered.
#[derive(Debug, Default)]
pub struct Audit {
    /// This server's advisories.
    pub own: Vec<Advisory>,
    /// The upstreams' advisories, each an object, with their packages.
    pub relayed: Vec<(String, Value)>,
    /// The reasons why advisories may be missing.
    pub warnings: Vec<String>,
}

/// The names of an audit that are packages on this server, as [`similar_key`]s.
#[derive(Default)]
struct HostedNames {
    all: HashSet<String>,
    /// Those that are reported as not audited. That must not reveal a hidden package.
    reported: HashSet<String>,
}

impl Upstream {
    /// Posts a query, which is not cached. `None` means that the upstream has no such endpoint, or that the
    /// remote is offline.
    #[boxed::future]
    pub async fn post(
        &self,
        location: &str,
        content_type: &'static str,
        body: String,
    ) -> Result<Option<Bytes>> {
        if self.is_offline() {
            return Ok(None);
        }
        let (upstreams, body) = (&self.server.upstreams, (content_type, body.into()));
        Ok(upstreams.query(&self.remote, location, Some(body)).await?)
    }

    /// Turns a parser's error into a failure of this upstream.
    pub fn blame(&self, error: Error) -> Error {
        match error.status.as_u16() {
            400 | 413 => self.remote.failed(error).into(),
            _ => error,
        }
    }

    /// Runs work whose result is optional, and fails if the upstream keeps it waiting.
    pub async fn briefly<T>(&self, work: impl Future<Output = Result<T>>) -> Result<T> {
        let clock = &self.server.registry.state.runtime.clock;
        match select(Box::pin(work), Box::pin(clock.sleep(OPTIONAL_WAIT))).await {
            Either::Left((result, _)) => result,
            Either::Right(_) => Err(self.remote.failed("it did not respond in time").into()),
        }
    }
}

impl Context {
    pub(crate) fn is_audit(&self) -> bool {
        let inspector = self.format.inspector().filter(|_| self.method() == "POST");
        inspector.is_some_and(|it| it.is_audit(&self.path()))
    }

    pub(crate) fn upstream_of(&self, remote: &Remote) -> Upstream {
        Upstream::new(&self.server, remote, None)
    }

    /// Returns the upstream that a version came from.
    pub fn release_upstream(&self, package: &Package, release: &Release) -> Option<Upstream> {
        match package.origin_of(Some(release)) {
            Origin::Remote(remote) => Some(self.upstream_of(remote)),
            _ => None,
        }
    }

    /// Returns the upstreams of the address. No rule of a virtual registry applies to them.
    pub fn upstreams(&self) -> Vec<Upstream> {
        Vec::from_iter(self.source.remotes.iter().map(|it| self.upstream_of(it)))
    }

    /// Like [`upstreams`](Self::upstreams), also at an [open](crate::Format::is_open) path for a client that
    /// has not signed in yet. Nothing of their content may be served.
    #[boxed::future]
    pub async fn upstreams_before_sign_in(&self) -> Result<Vec<Upstream>> {
        let (upstreams, site) = (&self.server.upstreams, &self.site);
        if self.source.named.is_none()
            && matches!(self.source.owners, Owners::Ids(_))
            && let Some(named) = upstreams.find(&site.owner, &site.label).await?
        {
            let remotes = upstreams.remotes(&named).await?;
            return Ok(remotes.iter().map(|it| self.upstream_of(it)).collect());
        }
        Ok(self.upstreams())
    }

    /// Returns a text that changes with this server's advisories, unless it has none for the type.
    #[boxed::future]
    pub async fn advisory_revision(&self) -> Result<Option<String>> {
        match self.server.security.get().zip(self.format.inspector()) {
            Some((security, inspector)) => security.revision(inspector.ecosystem()).await,
            None => Ok(None),
        }
    }

    /// Returns this server's advisories of packages with these normalised names, or of all. `None`
    /// means that it has none for the type, and so cannot tell.
    #[boxed::future]
    pub async fn advisories(&self, names: Option<&[String]>) -> Result<Option<Vec<Advisory>>> {
        let is_known = self.advisory_revision().await?.is_some();
        match self.server.security.get().zip(self.format.inspector()) {
            Some((security, inspector)) if is_known => {
                (security.advisories(inspector.ecosystem(), names).await).map(Some)
            }
            _ => Ok(None),
        }
    }

    /// Returns the error for an audit that no source can answer.
    pub fn no_advisories(&self) -> Error {
        let message = format!(
            "this registry has no security advisories for these packages; a site administrator can \
             import those of {} at /-/admin/advisories",
            self.format.title()
        );
        Error::new(StatusCode::METHOD_NOT_ALLOWED, message)
    }

    /// Responds with a list of all advisories of the address, which is kept for a minute.
    pub async fn advisory_list(
        &self,
        render: impl Future<Output = Result<Document>>,
    ) -> Result<Response> {
        let period = self.now().seconds() / LIST_SECONDS;
        let key = (
            "advisories",
            &*self.site,
            period,
            self.advisory_revision().await?,
        );
        let compute = async {
            let mut document = render.await?;
            let prepare = move || {
                document.prepare();
                Ok(document)
            };
            self.blocking(prepare).await
        };
        let document = self.server.cached(Fingerprint::of(key), compute).await?;
        self.send(&document).await
    }

    /// Reads the body of an audit under a permit, and parses it on another thread.
    pub async fn audit_request<T: Send + 'static>(
        &self,
        parse: fn(&[u8]) -> Result<T>,
    ) -> Result<T> {
        let _permit = self.admit().await?;
        let body = self.body(MAX_AUDIT_BYTES).await?;
        self.blocking(move || parse(&body)).await
    }

    /// Audits packages with this server's advisories and those of the upstreams. It fails unless
    /// this server has advisories or every upstream with audits responds.
    #[boxed::future]
    pub async fn audit(&self, names: &[String], query: &dyn AuditQuery) -> Result<Audit> {
        if names.len() > MAX_AUDIT_NAMES || names.iter().any(|it| it.contains(char::is_control)) {
            return Err(Error::invalid(format!(
                "an audit takes at most {MAX_AUDIT_NAMES} names, without control characters"
            )));
        }
        let (own, hosted) = (
            self.advisories(Some(names)).await?,
            self.hosted(names).await?,
        );
        let (mut audit, mut checked) = (Audit::default(), HashSet::new());
        let mut pending = Vec::from_iter(names.iter().map(String::as_str));
        pending.retain(|name| self.source.policy.allows(name));
        for upstream in self.upstreams() {
            let relay = Box::pin(self.relay_audit(&upstream, query, &hosted, &mut pending));
            let result = match own {
                Some(_) => upstream.briefly(relay).await,
                None => relay.await,
            };
            match result.map_err(|error| upstream.blame(error)) {
                Ok(answers) => {
                    for (name, advisories) in answers {
                        checked.insert(name);
                        let named = advisories.into_iter().map(|it| (name.to_owned(), it));
                        audit.relayed.extend(named);
                    }
                }
                // Later upstreams are not asked, since `pending` may still have this one's names.
                Err(error) if own.is_some() => {
                    (audit.warnings).push(format!("Advisories may be missing: {error}."));
                    break;
                }
                Err(error) => return Err(error),
            }
        }
        match (own, names.len() - checked.len()) {
            (Some(own), _) => audit.own = own,
            (None, 0) => {}
            (None, _) if checked.is_empty() => return Err(self.no_advisories()),
            (None, count) => audit.warnings.push(format!(
                "{count} of the packages were not audited: their names are not sent to upstreams."
            )),
        }
        Ok(audit)
    }

    /// Asks one upstream about the names that it may learn, and returns those that count as checked.
    /// The packages of an upstream with credentials are private, so they are taken out of `pending`.
    async fn relay_audit<'a>(
        &self,
        upstream: &Upstream,
        query: &dyn AuditQuery,
        hosted: &HostedNames,
        pending: &mut Vec<&'a str>,
    ) -> Result<Vec<(&'a str, Vec<Value>)>> {
        let (remote, names) = (&upstream.remote, std::mem::take(pending));
        let is_last = (self.source.remotes.last()).is_some_and(|it| it.id == remote.id);
        let is_private = remote.settings.has_password && !is_last;
        let (mut sent, mut answers) = (Vec::new(), Vec::new());
        let indexes = query.indexes(upstream, &names).await?;
        for (name, index) in names.into_iter().zip(indexes) {
            let key = similar_key(name);
            let is_hosted = hosted.all.contains(&key);
            // A local copy of a package that the upstream has must not exempt it from audits.
            let is_upstreams = (is_hosted || is_private)
                && self.server.upstreams.is_cached(remote, &index).await?;
            if is_upstreams || !is_hosted {
                sent.push(name);
            } else if !hosted.reported.contains(&key) {
                // A hidden package of the registry's own owner looks like a name that nobody has.
                answers.push((name, Vec::new()));
            }
            if !(is_private && is_upstreams) {
                pending.push(name);
            }
        }
        if sent.is_empty() && answers.is_empty() {
            return Ok(answers);
        }
        let Some(mut found) = query.ask(upstream, &sent).await? else {
            return Ok(Vec::new());
        };
        let is_list =
            |it: &Value| (it.as_array()).is_some_and(|it| it.iter().all(Value::is_object));
        if !found.values().all(is_list) {
            return Err(Error::invalid("its audit is not lists of advisories"));
        }
        answers.extend(sent.into_iter().map(|name| match found.remove(name) {
            Some(Value::Array(list)) => (name, list),
            _ => (name, Vec::new()),
        }));
        Ok(answers)
    }

    /// Finds the names of the registry's owners, and scoped names that the client may get from another address here.
    ///
    /// Those are the scopes of accounts with such packages, and the packages of the viewer's own accounts. So an
    /// unrelated account cannot hide a public package's advisories by publishing its name.
    async fn hosted(&self, names: &[String]) -> Result<HostedNames> {
        let mut hosted = HostedNames::default();
        let Some(named) = self.source.named.as_ref().filter(|_| self.has_remotes()) else {
            return Ok(hosted);
        };
        let (_permit, db) = (self.admit().await?, &self.registry().db);
        for names in names.chunks(NAMES_PER_QUERY) {
            let keys =
                BTreeSet::from_iter(names.iter().flat_map(|it| stored_keys(&it.to_lowercase())));
            let viewer = self.viewer.account().unwrap_or(AccountId(0));
            let query = SqlBuilder::new(sql!("SELECT name, owner_id, CASE WHEN"))
                .push(granted_owners(viewer, "p.owner_id", Rights::READ_PACKAGES))
                .push(sql!(
                    "THEN 1 ELSE 0 END AS is_own FROM registry_packages p WHERE type = $1",
                    self.format.name()
                ))
                .push_in("AND similar_key", &keys)
                .build();
            for (name, owner, is_own) in db.fetch_all::<(String, AccountId, bool)>(query).await? {
                let key = similar_key(&name);
                if self.source.rank(owner).is_some() || is_own && key.contains('/') {
                    hosted.reported.insert(key);
                } else if owner == named.owner_id {
                    hosted.all.insert(key);
                }
            }
            let scope = |name: &String| {
                Some(
                    name.split_once('/')?
                        .0
                        .trim_start_matches('@')
                        .to_lowercase(),
                )
            };
            let select = "SELECT name_key FROM users u WHERE \
                          EXISTS (SELECT 1 FROM registry_packages p WHERE p.owner_id = u.id AND p.type = $1)";
            let query = SqlBuilder::new(sql!(select, self.format.name()))
                .push_in(
                    "AND name_key",
                    BTreeSet::from_iter(names.iter().filter_map(scope)),
                )
                .build();
            let accounts: Vec<String> = db.fetch_all(query).await?;
            let scoped = names
                .iter()
                .filter(|it| scope(it).is_some_and(|it| accounts.contains(&it)));
            hosted.reported.extend(scoped.map(|it| similar_key(it)));
        }
        hosted.all.extend(hosted.reported.iter().cloned());
        Ok(hosted)
    }
}
