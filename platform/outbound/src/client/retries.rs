//! Classifies the failures that may pass, and repeats requests under a [`RetryPolicy`].
//!
//! Like the client's time limits, the waits run on real time.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use headers::{Date, Header, HeaderMapExt};
use http::{HeaderMap, StatusCode, header};
use retry::RetryPolicy;
use runtime::{Runtime, Timestamp};
use tokio::time::{Instant, sleep};

use super::{HttpClient, HttpError, HttpRequest, HttpResponse};

/// The pause for an exhausted quota that names no end, as GitHub recommends.
pub const DEFAULT_PAUSE: Duration = Duration::from_secs(60);
/// Headers by which Cloudflare, Fastly and Akamai mark their responses.
const CDN_HEADERS: [&str; 3] = ["cf-ray", "x-served-by", "akamai-grn"];

/// The kind of a [`Transient`] failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransientKind {
    /// The caller has sent too many requests.
    RateLimited,
    /// The server is overloaded, or its CDN blocks the caller.
    Busy,
    /// The server or the connection failed.
    Failed,
    /// Nothing listens at the address, which a few seconds are unlikely to change.
    Closed,
}

/// A failure after which the same request may succeed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Transient {
    /// Its kind.
    pub kind: TransientKind,
    /// The pause that the server demands.
    pub pause: Option<Duration>,
}

impl Transient {
    /// A broken connection.
    pub const FAILED: Self = Self {
        kind: TransientKind::Failed,
        pause: None,
    };

    /// Classifies the result of a request. After a timeout, the caller decides whether to wait that long again.
    pub fn of(result: &Result<HttpResponse, HttpError>, now: Timestamp) -> Option<Self> {
        match result {
            Ok(response) => Self::of_response(response.status(), response.headers(), now),
            Err(HttpError::Transport(cause)) if cause.contains("Connection refused") => {
                Some(Self {
                    kind: TransientKind::Closed,
                    pause: None,
                })
            }
            Err(HttpError::Transport(_)) => Some(Self::FAILED),
            Err(_) => None,
        }
    }

    /// Classifies a response. 529 is Anthropic's status for overload, and the others from 520 are Cloudflare's.
    pub fn of_response(status: StatusCode, headers: &HeaderMap, now: Timestamp) -> Option<Self> {
        let is_exhausted = quota_header(headers, "remaining") == Some(0);
        let kind = match status.as_u16() {
            429 => TransientKind::RateLimited,
            403 if is_exhausted || headers.contains_key(header::RETRY_AFTER) => {
                TransientKind::RateLimited
            }
            403 if is_block_page(headers) => TransientKind::Busy,
            503 | 529 => TransientKind::Busy,
            408 | 425 | 500 | 502 | 504 | 520..=524 | 530 => TransientKind::Failed,
            _ => return None,
        };
        let mut pause = retry_after(headers, now);
        if kind == TransientKind::RateLimited {
            pause = pause
                .or(quota_reset(headers, now))
                .or(window_end(headers))
                .or(is_exhausted.then_some(DEFAULT_PAUSE));
        }
        Some(Self {
            kind,
            pause: pause.map(|it| it.min(RetryPolicy::RESCHEDULED.max_pause)),
        })
    }
}

fn is_block_page(headers: &HeaderMap) -> bool {
    let is_page = headers
        .get(header::CONTENT_TYPE)
        .is_some_and(|it| it.as_bytes().starts_with(b"text/html"));
    headers.contains_key("cf-mitigated")
        || is_page && CDN_HEADERS.iter().any(|it| headers.contains_key(*it))
}

fn seconds(text: &str) -> Option<Duration> {
    Duration::try_from_secs_f64(text.trim().parse().ok()?).ok()
}

fn retry_after(headers: &HeaderMap, now: Timestamp) -> Option<Duration> {
    let value = headers.get(header::RETRY_AFTER)?;
    seconds(value.to_str().ok()?).or_else(|| {
        let until = SystemTime::from(Date::decode(&mut std::iter::once(value)).ok()?);
        let now = UNIX_EPOCH + Duration::from_millis(now.millis());
        until
            .duration_since(headers.typed_get::<Date>().map_or(now, SystemTime::from))
            .ok()
    })
}

/// Reads a header such as `RateLimit: "api";r=0;t=55`.
fn window_end(headers: &HeaderMap) -> Option<Duration> {
    let mut parameters = headers.get("ratelimit")?.to_str().ok()?.split([';', ',']);
    parameters.find_map(|it| seconds(it.trim().strip_prefix("t=")?))
}

/// Reads a header about the quota, in GitHub's spelling or GitLab's.
fn quota_header(headers: &HeaderMap, name: &str) -> Option<u64> {
    let value = headers
        .get(format!("x-ratelimit-{name}"))
        .or_else(|| headers.get(format!("ratelimit-{name}")))?;
    value.to_str().ok()?.trim().parse().ok()
}

/// Returns the time until a quota is renewed, if a response of any status says that it is used up.
pub fn quota_reset(headers: &HeaderMap, now: Timestamp) -> Option<Duration> {
    let reset =
        quota_header(headers, "reset").filter(|_| quota_header(headers, "remaining") == Some(0))?;
    Some(
        Duration::from_secs(reset.checked_sub(now.seconds())?)
            .min(RetryPolicy::RESCHEDULED.max_pause),
    )
}

/// The failed attempts at one request.
#[derive(Debug)]
pub struct Retries {
    policy: RetryPolicy,
    first_failure: Option<Instant>,
    failures: u32,
    paused: Duration,
}

impl Retries {
    /// Starts without a failure.
    pub fn new(policy: RetryPolicy) -> Self {
        Self {
            policy,
            first_failure: None,
            failures: 0,
            paused: Duration::ZERO,
        }
    }

    /// Waits before the next attempt. Returns false at once if the policy allows none.
    #[boxed::future]
    pub async fn wait(&mut self, failure: Transient, runtime: &Runtime) -> bool {
        let policy = if failure.kind == TransientKind::Closed {
            RetryPolicy::BRIEF
        } else {
            self.policy
        };
        let (now, pause) = (Instant::now(), failure.pause.unwrap_or_default());
        let elapsed = now - *self.first_failure.get_or_insert(now);
        if elapsed >= policy.limit + self.paused || self.paused + pause > policy.max_pause {
            return false;
        }
        // Requests that failed together must not return together.
        let delay = policy.delay(self.failures) * (50 + runtime.random.below(50) as u32) / 100;
        (self.failures, self.paused) = (self.failures + 1, self.paused + pause);
        sleep(pause + delay).await;
        true
    }
}

impl HttpClient {
    /// Like [`send`](Self::send) for a request that can be repeated. Returns the last attempt's result.
    #[boxed::future]
    pub async fn send_with_retries(
        &self,
        request: HttpRequest,
        policy: RetryPolicy,
        runtime: &Runtime,
    ) -> Result<HttpResponse, HttpError> {
        let mut retries = Retries::new(policy);
        loop {
            let result = self.send(request.clone()).await;
            match Transient::of(&result, runtime.clock.now()) {
                Some(failure) if retries.wait(failure, runtime).await => {}
                _ => return result,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::TransientKind::{Busy, Failed, RateLimited};
    use super::*;

    #[test]
    fn responses_are_classified_by_their_status_and_headers() {
        let dated =
            "date: Sun, 06 Nov 1994 08:49:37 GMT|retry-after: Sun, 06 Nov 1994 08:50:07 GMT";
        for (status, lines, expected) in [
            (404, "retry-after: 1", None),
            (501, "", None),
            (403, "content-type: application/xml|cf-ray: 1", None),
            (403, "content-type: text/html|cf-ray: 1", Some((Busy, None))),
            (529, "", Some((Busy, None))),
            (503, dated, Some((Busy, Some(30)))),
            (500, "ratelimit: \"api\";r=9;t=55", Some((Failed, None))),
            (
                429,
                "ratelimit: \"api\";r=0;t=55",
                Some((RateLimited, Some(55))),
            ),
            (429, "retry-after: -1", Some((RateLimited, None))),
            (429, "retry-after: 1e18", Some((RateLimited, Some(3660)))),
            (
                403,
                "x-ratelimit-remaining: 0|x-ratelimit-reset: 107",
                Some((RateLimited, Some(7))),
            ),
        ] {
            let pairs = lines.split('|').filter_map(|it| it.split_once(": "));
            let headers = pairs
                .map(|it| (it.0.parse().unwrap(), it.1.parse().unwrap()))
                .collect();
            let found = Transient::of_response(
                StatusCode::from_u16(status).unwrap(),
                &headers,
                Timestamp(100_000),
            );
            assert_eq!(
                found.map(|it| (it.kind, it.pause.map(|it| it.as_secs()))),
                expected,
                "{status} {lines}"
            );
        }
    }

    #[tokio::test]
    async fn retries_end_by_time_and_skip_a_pause_that_is_too_long() {
        let (runtime, policy) = (
            Runtime::real(),
            RetryPolicy {
                limit: Duration::from_millis(300),
                ..RetryPolicy::BRIEF
            },
        );
        let demanding = Transient {
            kind: Busy,
            pause: Some(policy.max_pause * 2),
        };
        assert!(!Retries::new(policy).wait(demanding, &runtime).await);
        let (mut retries, start) = (Retries::new(policy), Instant::now());
        while retries.wait(Transient::FAILED, &runtime).await {}
        assert!(start.elapsed() >= policy.limit);
        let delays = (0..).map_while(|it| RetryPolicy::RESCHEDULED.next_delay(it));
        assert_eq!(delays.sum::<Duration>().as_secs() / 60, 21);
    }
}
