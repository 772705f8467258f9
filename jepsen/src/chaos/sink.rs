//! An HTTP server that records the webhook deliveries that it gets.

use std::collections::BTreeSet;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use serde_json::Value;

use super::background::lock;

/// How long a paused or cut-off frontend may keep a connection.
const READ_TIMEOUT: Duration = Duration::from_secs(30);

/// A function that returns the event in a payload, unless that is of no interest.
type Parser<T> = fn(&Value) -> Option<T>;

/// The server. It stops when dropped.
pub(super) struct Sink<T> {
    pub(super) address: SocketAddr,
    deliveries: Arc<Mutex<BTreeSet<T>>>,
    stopped: Arc<AtomicBool>,
}

impl<T: Clone + Ord + Send + 'static> Sink<T> {
    /// Listens on a free port in the calling thread's network.
    pub(super) fn start(address: Ipv4Addr, parse: Parser<T>) -> anyhow::Result<Self> {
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
                thread::spawn(move || receive(&stream?, &deliveries, parse));
            }
        });
        Ok(sink)
    }

    pub(super) fn deliveries(&self) -> BTreeSet<T> {
        lock(&self.deliveries).clone()
    }
}

impl<T> Drop for Sink<T> {
    fn drop(&mut self) {
        self.stopped.store(true, Ordering::SeqCst);
        // Wakes the listener.
        drop(TcpStream::connect(self.address));
    }
}

fn receive<T: Ord>(
    mut stream: &TcpStream,
    deliveries: &Mutex<BTreeSet<T>>,
    parse: Parser<T>,
) -> anyhow::Result<()> {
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
    lock(deliveries).extend(parse(&payload));
    Ok(stream.write_all(b"HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")?)
}
