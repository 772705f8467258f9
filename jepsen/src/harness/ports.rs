//! Ports for servers that must be told their address before they start.

use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::ops::Range;

use anyhow::Context;
use rand::RngExt;

/// These lie below the ports that the system gives to outgoing connections and to listeners on port 0.
const PORTS: Range<u16> = 11_000..15_500;

/// A process reserves a port by listening this far above it.
const LOCK_OFFSET: u16 = PORTS.end - PORTS.start;

/// Returns a free address on loopback. No other caller, in any process, gets it until this process ends.
pub fn free_address() -> anyhow::Result<SocketAddr> {
    let listen = |port: u16| TcpListener::bind((Ipv4Addr::LOCALHOST, port)).ok();
    let first = rand::rng().random_range(PORTS);
    let mut ports = (first..PORTS.end).chain(PORTS.start..first);
    let (lock, probe) = ports
        .find_map(|port| Some((listen(port + LOCK_OFFSET)?, listen(port)?)))
        .with_context(|| format!("find a free port in {PORTS:?} on loopback"))?;
    std::mem::forget(lock);
    Ok(probe.local_addr()?)
}
