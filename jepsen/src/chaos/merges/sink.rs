//! An HTTP server that records the webhook deliveries about pull requests.

use std::collections::BTreeSet;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use anyhow::Context;
use serde_json::Value;

use super::ledger::Delivery;
use crate::chaos::background::lock;

/// How long a paused or cut-off frontend may keep a connection.
const READ_TIMEOUT: Duration = Duration::from_secs(30);

/// The server. It stops when dropped.
pub(super) struct Sink {
    pub(super) address: SocketAddr,
    deliveries: Arc<Mutex<BTreeSet<Delivery>>>,
    stopped: Arc<AtomicBool>,
}

impl Sink {
    /// Listens on a free port in the calling thread's network.
    pub(super) fn start(address: Ipv4Addr) -> anyhow::Result<Self> {
        let listener = TcpListener::bind((address, 0))?;
        let sink = Self {
            address: listener.local_addr()?,
            deliveries: Arc::default(),
            stopped: Arc::default(),
        };
        let (deliveries, stopped) = (Arc::clone(&sink.deliveries), Arc::clone(&sink.stopped));
        thread::spawn(move || {
            let streams = listener.incoming();
            for stream in streams.take_while(|_| !stopped.load(Ordering::SeqCst)) {
                let deliveries = Arc::clone(&deliveries);
                // A broken request gets no response, so its sender retries.
                thread::spawn(move || receive(&stream?, &deliveries));
            }
        });
        Ok(sink)
    }

    pub(super) fn deliveries(&self) -> BTreeSet<Delivery> {
        lock(&self.deliveries).clone()
    }
}

impl Drop for Sink {
    fn drop(&mut self) {
        self.stopped.store(true, Ordering::SeqCst);
        // Wakes the listener.
        drop(TcpStream::connect(self.address));
    }
}

fn receive(mut stream: &TcpStream, deliveries: &Mutex<BTreeSet<Delivery>>) -> anyhow::Result<()> {
    stream.set_read_timeout(Some(READ_TIMEOUT))?;
    let mut reader = BufReader::new(stream);
    let mut length = 0;
    for line in reader.by_ref().lines() {
        match line?.to_ascii_lowercase().split_once(':') {
            Some(("content-length", value)) => length = value.trim().parse()?,
            None if length > 0 => break,
            _ => {}
        }
    }
    let payload: Value = serde_json::from_reader(reader.take(length))?;
    let number = payload["number"].as_u64().context("no number")?;
    let is_merged = payload["pull_request"]["merged"] == true;
    lock(deliveries).extend(match payload["action"].as_str() {
        Some("opened") => Some(Delivery::Opened(number)),
        Some("closed") if is_merged => Some(Delivery::Merged(number)),
        _ => None,
    });
    Ok(stream.write_all(b"HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")?)
}
