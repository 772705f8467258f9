//! Keeps confined content out of processes in other regions.
//!
//! Code calls [`Residency::require`] before it reads, receives or caches a domain's content. Inside [`divertible`], a
//! refusal cancels the whole request or job, so that the caller can pass it to a region that may run it.

use std::future::{pending, poll_fn};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::task::Poll;

use futures_util::future::BoxFuture;
use serde::{Deserialize, Serialize};

use crate::DedupDomain;
use crate::map::ClusterMap;

/// The residency rules as they apply to one process. The default confines nothing.
#[derive(Clone, Debug, Default)]
pub struct Residency {
    /// The newest map that the process knows.
    pub map: Option<Arc<ClusterMap>>,
    /// The regions of its certificate, or else of its settings.
    pub regions: Arc<[String]>,
}

/// The refusal of content that must stay in other regions.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[error("this content is confined to the region {}: use a server there", .regions.join(" or "))]
pub struct Confined {
    /// The content's domain.
    pub domain: DedupDomain,
    /// The regions that may hold it.
    pub regions: Vec<String>,
}

impl Residency {
    /// Returns the domain that the cluster assigns to an owner.
    pub fn domain_of(&self, owner: &str) -> Option<DedupDomain> {
        let owners = &self.map.as_ref()?.members.residency.owners;
        owners.get(&owner.to_ascii_lowercase()).copied()
    }

    /// Returns whether the cluster assigns a domain to any owner.
    pub fn has_owners(&self) -> bool {
        self.map
            .as_ref()
            .is_some_and(|it| !it.members.residency.owners.is_empty())
    }

    /// Returns the regions to which a domain is confined, if any.
    pub fn confinement(&self, domain: DedupDomain) -> Option<Vec<&str>> {
        self.map.as_ref()?.policies.confinement(domain)
    }

    /// Returns all confined domains.
    pub fn confined_domains(&self) -> Vec<DedupDomain> {
        self.map
            .iter()
            .flat_map(|it| it.policies.confined_domains())
            .collect()
    }

    /// Returns the confined domains that this process must not touch.
    pub fn refused_domains(&self) -> Vec<DedupDomain> {
        let mut domains = self.confined_domains();
        domains.retain(|it| self.check(*it).is_err());
        domains
    }

    /// Returns whether a domain belongs in other regions, even if that is not enforced. Optional work skips it.
    pub fn is_foreign(&self, domain: DedupDomain) -> bool {
        let is_outside =
            |allowed: Vec<&str>| !self.regions.iter().any(|it| allowed.contains(&it.as_str()));
        self.check(domain).is_err()
            || (!self.regions.is_empty() && self.confinement(domain).is_some_and(is_outside))
    }

    /// Returns the URL of frontends that may serve a confined domain.
    pub fn route(&self, domain: DedupDomain) -> Option<&str> {
        let routes = &self.map.as_ref()?.members.residency.routes;
        self.confinement(domain)?
            .iter()
            .find_map(|it| routes.get(*it))
            .map(String::as_str)
    }

    /// Checks that this process may hold a domain's content.
    pub fn check(&self, domain: DedupDomain) -> Result<(), Confined> {
        if self
            .map
            .as_ref()
            .is_none_or(|it| it.permits(domain, &self.regions))
        {
            return Ok(());
        }
        let regions = self
            .confinement(domain)
            .into_iter()
            .flatten()
            .map(str::to_owned)
            .collect();
        Err(Confined { domain, regions })
    }

    /// Like [`check`](Self::check), but a refusal cancels the enclosing [`divertible`] work.
    pub async fn require(&self, domain: DedupDomain) -> Result<(), Confined> {
        let Err(confined) = self.check(domain) else {
            return Ok(());
        };
        let diversion = DIVERSION.try_with(Arc::clone).ok();
        if let Some(diversion) =
            diversion.filter(|it| it.is_idempotent || !it.has_written.load(Ordering::Relaxed))
        {
            diversion.refusal.get_or_init(|| confined.clone());
            pending::<()>().await;
        }
        Err(confined)
    }
}

#[derive(Default)]
struct Diversion {
    is_idempotent: bool,
    has_written: AtomicBool,
    refusal: OnceLock<Confined>,
}

tokio::task_local! {
    static DIVERSION: Arc<Diversion>;
}

/// Runs work until it ends or needs content of another region. Work that is not idempotent is cancelled only before
/// its first write; afterwards it gets the refusal as an error.
pub fn divertible<'a, T: 'a>(
    is_idempotent: bool,
    mut work: BoxFuture<'a, T>,
) -> BoxFuture<'a, Result<T, Confined>> {
    let diversion = Arc::new(Diversion {
        is_idempotent,
        ..Diversion::default()
    });
    Box::pin(DIVERSION.scope(
        Arc::clone(&diversion),
        poll_fn(
            move |context| match (work.as_mut().poll(context), diversion.refusal.get()) {
                (Poll::Pending, Some(refusal)) => Poll::Ready(Err(refusal.clone())),
                (polled, _) => polled.map(Ok),
            },
        ),
    ))
}

/// Records that the enclosing [`divertible`] work changes something.
pub fn note_write() {
    let _outside = DIVERSION.try_with(|it| it.has_written.store(true, Ordering::Relaxed));
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::map::tests::{map, regions};
    use crate::map::{Assigned, Enforcement, MembersChange, NamedPolicy, Policy};

    const CONFINED: DedupDomain = DedupDomain(7);

    fn residency(enforcement: Enforcement, own: &str) -> Residency {
        let mut map = map("a1 b1");
        let policy = Policy {
            copies: regions("a1"),
            ..Policy::default()
        };
        map.policies.default = policy.clone();
        map.policies.named.push(NamedPolicy {
            name: "home".into(),
            policy,
        });
        map.policies.domains.push(Assigned {
            domain: CONFINED,
            policy: "home".into(),
        });
        map.members.residency.set_enforcement(enforcement);
        Residency {
            map: Some(Arc::new(map)),
            regions: own.split_whitespace().map(String::from).collect(),
        }
    }

    #[test]
    fn each_level_of_enforcement_refuses_more() {
        for (enforcement, expected) in [
            (Enforcement::Off, [true, true, true, true]),
            (Enforcement::NamedRegions, [true, true, true, false]),
            (Enforcement::Strict, [true, true, false, false]),
        ] {
            let all = ["a", "b a", "", "b"].map(|own| residency(enforcement, own));
            assert_eq!(
                all.each_ref().map(|it| it.check(CONFINED).is_ok()),
                expected
            );
            assert!(all[3].is_foreign(CONFINED) && !all[0].is_foreign(CONFINED));
            assert!(
                all.iter()
                    .all(|it| !it.is_foreign(DedupDomain(0)) && !it.is_foreign(DedupDomain(8)))
            );
        }
    }

    #[test]
    fn rules_and_revocations_survive_encoding_and_a_recovery() {
        let mut map = (*residency(Enforcement::Strict, "").map.unwrap()).clone();
        map.members.trust.revoked.insert("lost".into());
        let recovered = map
            .changed(&MembersChange::Recovered(crate::NodeId(1)))
            .unwrap();
        let decoded: ClusterMap =
            postcard::from_bytes(&postcard::to_vec(&recovered).unwrap()).unwrap();
        assert_eq!(decoded.members.trust, map.members.trust);
        assert_eq!(decoded.members.residency, map.members.residency);
    }

    #[tokio::test]
    async fn work_that_has_written_is_diverted_only_if_it_is_idempotent() {
        let remote = &residency(Enforcement::Strict, "b");
        let refusal = remote.require(CONFINED).await.unwrap_err();
        for (is_idempotent, writes, is_diverted) in [
            (false, false, true),
            (false, true, false),
            (true, true, true),
        ] {
            let work = async move {
                if writes {
                    note_write();
                }
                remote.require(CONFINED).await
            };
            let expected = if is_diverted {
                Err(refusal.clone())
            } else {
                Ok(Err(refusal.clone()))
            };
            assert_eq!(divertible(is_idempotent, Box::pin(work)).await, expected);
        }
    }
}
