//! Hourly limits on the page and API requests of each client, counted by each frontend.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};

use domain::Failure;
use http::{HeaderMap, header};
use platform_resources::{Scheduler, Work};
use runtime::Clock;
use serde::Deserialize;

use super::Tenant;
use super::tenant::Identity;
use crate::error::ToFailure;

/// The limit that applies if none is set. No client reaches it, and it fits the integers of GraphQL.
const NO_LIMIT: u64 = 1_000_000_000;

/// The least limit on the pages for signing in, since a whole office may have one address.
const MIN_SIGN_IN_LIMIT: u64 = 5000;

/// The most clients that are counted in an hour before further anonymous addresses share one count.
const MAX_CLIENTS: usize = 200_000;

/// The `[frontend.rate_limits]` settings, in requests per hour; 0 for no limit.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct RateLimitsConfig {
    /// For each anonymous address or IPv6 network.
    pub anonymous: u64,
    /// For each account.
    pub account: u64,
    /// For the CI jobs of each repository.
    pub jobs: u64,
}

/// A client's use of its limit in the current hour.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RateStatus {
    /// The requests that it may send.
    pub limit: u64,
    /// The requests that were accepted.
    pub used: u64,
    /// The end of the hour, in seconds since the Unix epoch.
    pub reset: u64,
}

impl RateStatus {
    /// Returns the requests that it may still send.
    pub fn remaining(self) -> u64 {
        self.limit.saturating_sub(self.used)
    }

    /// Sets the `X-RateLimit` headers.
    pub fn set_headers(self, headers: &mut HeaderMap) {
        headers.insert("x-ratelimit-limit", self.limit.into());
        headers.insert("x-ratelimit-remaining", self.remaining().into());
        headers.insert("x-ratelimit-used", self.used.into());
        headers.insert("x-ratelimit-reset", self.reset.into());
    }
}

/// A client has used up its limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("rate limit exceeded: you may send {} requests per hour; try again in {seconds} seconds", status.limit)]
pub struct RateLimited {
    status: RateStatus,
    seconds: u64,
}

impl RateLimited {
    /// Sets `Retry-After` and the `X-RateLimit` headers.
    pub fn set_headers(self, headers: &mut HeaderMap) {
        self.status.set_headers(headers);
        headers.insert(header::RETRY_AFTER, self.seconds.into());
    }
}

impl ToFailure for RateLimited {
    fn failure(&self) -> Failure {
        Failure::Throttled
    }
}

/// The request counts of the current hour.
#[derive(Debug)]
pub struct RateLimits {
    config: RateLimitsConfig,
    clock: Arc<dyn Clock>,
    scheduler: Scheduler,
    /// The end of the hour, and the counts. `None` stands for the addresses past [`MAX_CLIENTS`].
    counts: Mutex<(u64, HashMap<Option<Identity>, u64>)>,
}

impl RateLimits {
    pub(crate) fn new(
        config: RateLimitsConfig,
        clock: Arc<dyn Clock>,
        scheduler: Scheduler,
    ) -> Self {
        Self {
            config,
            clock,
            scheduler,
            counts: Mutex::default(),
        }
    }

    /// Returns a client's status without counting a request.
    pub fn status(&self, tenant: Tenant) -> RateStatus {
        self.add(tenant, 0).unwrap_or_else(|refusal| refusal.status)
    }

    /// Counts the running request, unless it has been counted already.
    pub fn count(&self, tenant: Tenant) -> Result<RateStatus, RateLimited> {
        let is_new = Work::current().is_none_or(|it| it.count_once());
        self.add(tenant, is_new.into())
            .inspect_err(|_| self.scheduler.count_refusal(tenant.id()))
    }

    fn add(&self, tenant: Tenant, requests: u64) -> Result<RateStatus, RateLimited> {
        let (limit, is_address) = match tenant.identity {
            Identity::User(_) => (self.config.account, false),
            Identity::Repository(..) => (self.config.jobs, false),
            Identity::Network(_) => (self.config.anonymous, true),
            Identity::SigningIn(_) if self.config.anonymous > 0 => {
                (self.config.anonymous.max(MIN_SIGN_IN_LIMIT), true)
            }
            Identity::SigningIn(_) | Identity::Unidentified(_) => (0, true),
        };
        let limit = if limit == 0 {
            NO_LIMIT
        } else {
            limit.min(NO_LIMIT)
        };
        let mut guard = self.counts.lock().unwrap_or_else(PoisonError::into_inner);
        let now = self.clock.now().seconds();
        let reset = (now + 1).next_multiple_of(3600);
        if guard.0 != reset {
            *guard = (reset, HashMap::new());
        }
        let (counts, key) = (&mut guard.1, Some(tenant.identity));
        let has_own = !is_address || counts.len() < MAX_CLIENTS || counts.contains_key(&key);
        let used = counts.entry(key.filter(|_| has_own)).or_default();
        if *used + requests > limit {
            return Err(RateLimited {
                status: RateStatus {
                    limit,
                    used: *used,
                    reset,
                },
                seconds: reset - now,
            });
        }
        *used += requests;
        Ok(RateStatus {
            limit,
            used: *used,
            reset,
        })
    }
}
