//! Counting the requests that send mail or create accounts.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use domain::{AccountId, User};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::request::Peer;
use http::StatusCode;
use quick_cache::unsync::Cache;

use crate::limits::{
    MAILS_PER_RECIPIENT, MAILS_PER_USER, RATE_KEYS, RATE_WINDOW, RESETS_PER_CLIENT,
    SIGN_UPS_PER_CLIENT,
};

/// A counter of requests.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Counter {
    SignUps(Peer),
    Resets(Peer),
    Recipient(String),
    Sender(AccountId),
}

/// The counters of one frontend, each with the start of its window.
#[derive(Debug)]
pub(crate) struct RateLimits(Mutex<Cache<Counter, (Duration, u32)>>);

impl RateLimits {
    pub(crate) fn new() -> Self {
        Self(Mutex::new(Cache::new(RATE_KEYS)))
    }

    /// Counts an attempt to sign up.
    pub(crate) fn sign_up(&self, state: &AppState, peer: Peer) -> Result<(), ApiError> {
        self.count(state, Counter::SignUps(peer.network()), SIGN_UPS_PER_CLIENT)
    }

    /// Counts a request for a password reset.
    pub(crate) fn reset(&self, state: &AppState, peer: Peer) -> Result<(), ApiError> {
        self.count(state, Counter::Resets(peer.network()), RESETS_PER_CLIENT)
    }

    /// Counts a mail that an anonymous client requests, whether or not the address is known.
    pub(crate) fn mail_to(&self, state: &AppState, email: &str) -> Result<(), ApiError> {
        self.count(
            state,
            Counter::Recipient(email.to_lowercase()),
            MAILS_PER_RECIPIENT,
        )
    }

    /// Counts a mail that a user requests.
    pub(crate) fn mail_by(&self, state: &AppState, user: &User) -> Result<(), ApiError> {
        match user.is_admin {
            true => Ok(()),
            false => self.count(state, Counter::Sender(user.id), MAILS_PER_USER),
        }
    }

    /// Counts a mail from a job at a monotonic time, and returns whether it may be sent.
    pub(crate) fn allows_mail_to(&self, now: Duration, email: &str) -> bool {
        let counter = Counter::Recipient(email.to_lowercase());
        self.count_at(now, counter, MAILS_PER_RECIPIENT).is_ok()
    }

    /// Takes back the count of a mail that failed, so that its retries do not use up the limit.
    pub(crate) fn refund_mail_to(&self, email: &str) {
        let counter = Counter::Recipient(email.to_lowercase());
        let mut counts = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((since, count)) = counts.get(&counter).copied() {
            counts.insert(counter, (since, count.saturating_sub(1)));
        }
    }

    fn count(&self, state: &AppState, counter: Counter, limit: u32) -> Result<(), ApiError> {
        self.count_at(state.runtime.clock.monotonic(), counter, limit)
    }

    fn count_at(&self, now: Duration, counter: Counter, limit: u32) -> Result<(), ApiError> {
        let mut counts = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let current = counts.get(&counter).copied();
        let current = current.filter(|(since, _)| now.saturating_sub(*since) < RATE_WINDOW);
        let (since, count) = current.unwrap_or((now, 0));
        if count >= limit {
            let message = "too many requests of this kind; try again in an hour";
            return Err(ApiError::new(StatusCode::TOO_MANY_REQUESTS, message));
        }
        counts.insert(counter, (since, count + 1));
        Ok(())
    }
}
