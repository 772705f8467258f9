//! Short forms of the black-box tests, and how the program meets bad starts.

#![expect(clippy::unwrap_used, reason = "a test may fail by panicking")]
#![expect(
    clippy::disallowed_methods,
    reason = "real processes live in real time"
)]

mod bench;
mod bugs;
mod chaos;
mod cluster;
mod collect;
mod crowd;
mod leaders;
mod operate;
mod ports;
mod rebuild;
mod regions;
mod released;
mod remote_region;
mod repair;
mod restore;
mod rollback;
mod shim;
mod starts;

/// The everyday scenario on one node and on three with a frontend.
#[test]
#[ignore = "long: real processes"]
fn real_git_works_on_one_node_and_on_three() {
    jepsen::clients::run(None).unwrap();
}
