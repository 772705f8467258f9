//! Tests of actions against a whole forge, including the built-in actions that drive real clients.

mod archives;
mod bundles;
mod checkout;
mod marketplace;
mod oidc;
mod publish;
mod sources;
mod support;
mod usage;
