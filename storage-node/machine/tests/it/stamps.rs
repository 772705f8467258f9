//! The stored form of stamped commands.

use storage_node_api::freshness::Stamp;
use storage_node_api::order::{Command, Request};
use storage_node_api::{RequestId, Timestamp};
use storage_node_machine::encode_request;

#[test]
fn a_stamp_precedes_its_unchanged_command() {
    let encode = |command| {
        encode_request(&Request {
            id: RequestId([1; 16]),
            time: Timestamp(1),
            command,
        })
        .unwrap()
    };
    let plain = encode(Command::ForgetSlots);
    let stamped = encode(Command::ForgetSlots.stamped(Stamp {
        recoveries: 2,
        index: 3,
    }));
    assert_eq!(stamped, [&plain[..18], &[30, 2, 3], &plain[18..]].concat());
}
