//! Tests of actions against a whole forge, including the built-in actions that drive real clients.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

mod archives;
mod checkout;
mod marketplace;
mod oidc;
mod publish;
mod sources;
mod support;
mod usage;
