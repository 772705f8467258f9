//! Every package type through its HTTP interface and with its real client.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

mod cargo;
mod debian;
mod harness;
mod helm;
mod maven;
mod npm;
mod nuget;
mod pypi;
mod rpm;
mod rubygems;
mod suite;
