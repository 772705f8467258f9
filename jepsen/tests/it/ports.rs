//! The ports that the harness gives to servers.

use std::collections::BTreeSet;

use jepsen::harness::free_address;

#[test]
fn a_free_port_is_given_once_and_never_by_the_system() {
    let ports = BTreeSet::from_iter((0..300).map(|_| free_address().unwrap().port()));
    assert_eq!(ports.len(), 300);
    let range = std::fs::read_to_string("/proc/sys/net/ipv4/ip_local_port_range").unwrap();
    let first_ephemeral = range.split_whitespace().next().unwrap().parse().unwrap();
    assert!(ports.last() < Some(&first_ephemeral), "{ports:?}");
}
