//! The PROXY protocol, versions 1 and 2: a header in which a TCP load balancer names the client of
//! a connection. The HTTP and SSH listeners read it, and only from trusted proxies.
//!
//! The first bytes decide whether there is a header, never a timer, so a late header cannot make a
//! client pass for the proxy. No byte after the header is consumed.

use std::io;
use std::net::IpAddr;
use std::time::Duration;

use runtime::Clock;
use tokio::io::AsyncReadExt;
use tokio::net::TcpStream;

use crate::limits::{PROXY_HEADER_BYTES, PROXY_HEADER_TIMEOUT};

const V1_PREFIX: &[u8] = b"PROXY ";
/// The longest header of version 1, according to the specification.
const V1_BYTES: usize = 107;
const V2_SIGNATURE: &[u8] = b"\r\n\r\n\0\r\nQUIT\n";

/// The polling interval for the rest of a partly received prefix.
const PREFIX_PAUSE: Duration = Duration::from_millis(5);

/// What a trusted proxy says about a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProxyHeader {
    /// The connection begins with something else, or ends at once.
    Absent,
    /// The header names no IP address: `LOCAL`, `UNKNOWN` or a Unix socket.
    NoClient,
    /// The header names this client.
    Client(IpAddr),
}

/// An error from reading the header. The connection must be closed.
#[derive(Debug, thiserror::Error)]
pub enum ProxyHeaderError {
    /// The header breaks the specification.
    #[error("the PROXY header is malformed")]
    Malformed,
    /// The header exceeds the size limit.
    #[error("the PROXY header is too long")]
    TooLong,
    /// The time limit passed before the first bytes or the end of the header.
    #[error("neither a whole PROXY header nor other data arrived in time")]
    Timeout,
    /// The connection broke.
    #[error("read the PROXY header: {0}")]
    Io(#[from] io::Error),
}

impl ProxyHeaderError {
    /// Logs the error and returns its metric label. Idle and broken connections are no fault of the proxy.
    pub fn report(&self, proxy: IpAddr) -> &'static str {
        if matches!(self, Self::Malformed | Self::TooLong) {
            tracing::warn!(%proxy, error = %self, "refusing a connection from a trusted proxy");
        } else {
            tracing::debug!(%proxy, error = %self, "closing a connection from a trusted proxy");
        }
        "proxy_header"
    }
}

impl ProxyHeader {
    /// Waits for the first bytes of a connection, and consumes the header if they begin one.
    #[boxed::future]
    pub async fn read(stream: &mut TcpStream, clock: &dyn Clock) -> Result<Self, ProxyHeaderError> {
        tokio::select! {
            header = read_any(stream, clock) => header,
            () = clock.sleep(PROXY_HEADER_TIMEOUT) => Err(ProxyHeaderError::Timeout),
        }
    }

    /// Returns the client's address if the header names one.
    pub fn client(self) -> Option<IpAddr> {
        match self {
            Self::Client(address) => Some(address),
            Self::Absent | Self::NoClient => None,
        }
    }
}

async fn read_any(
    stream: &mut TcpStream,
    clock: &dyn Clock,
) -> Result<ProxyHeader, ProxyHeaderError> {
    let mut buffer = [0; V2_SIGNATURE.len()];
    loop {
        let length = stream.peek(&mut buffer).await?;
        let first = &buffer[..length];
        if first.starts_with(V1_PREFIX) {
            return read_v1(stream).await;
        }
        if first == V2_SIGNATURE {
            return read_v2(stream).await;
        }
        if first.is_empty() || !(V1_PREFIX.starts_with(first) || V2_SIGNATURE.starts_with(first)) {
            return Ok(ProxyHeader::Absent);
        }
        // `peek` does not wait for more bytes once it has some.
        clock.sleep(PREFIX_PAUSE).await;
    }
}

async fn read_v1(stream: &mut TcpStream) -> Result<ProxyHeader, ProxyHeaderError> {
    let (mut line, mut length) = ([0_u8; V1_BYTES], 0_usize);
    while !line[..length].ends_with(b"\n") {
        let rest = &mut line[length..];
        if rest.is_empty() {
            return Err(ProxyHeaderError::TooLong);
        }
        let arrived = stream.peek(rest).await?;
        let end = rest[..arrived].iter().position(|byte| *byte == b'\n');
        // At the end of the stream, reading one byte fails.
        let wanted = end.map_or(arrived.max(1), |end| end + 1);
        length += stream.read_exact(&mut rest[..wanted]).await?;
    }
    parse_v1(&line[..length]).ok_or(ProxyHeaderError::Malformed)
}

fn parse_v1(line: &[u8]) -> Option<ProxyHeader> {
    let line = line.strip_prefix(V1_PREFIX)?.strip_suffix(b"\r\n")?;
    let fields: Vec<_> = std::str::from_utf8(line).ok()?.split(' ').collect();
    match fields[..] {
        ["UNKNOWN", ..] => Some(ProxyHeader::NoClient),
        [
            family @ ("TCP4" | "TCP6"),
            source,
            destination,
            source_port,
            destination_port,
        ] => {
            let address = |text: &str| {
                let address = text.parse::<IpAddr>().ok();
                address.filter(|it| it.is_ipv4() == (family == "TCP4"))
            };
            address(destination)?;
            source_port.parse::<u16>().ok()?;
            destination_port.parse::<u16>().ok()?;
            Some(ProxyHeader::Client(address(source)?.to_canonical()))
        }
        _ => None,
    }
}

async fn read_v2(stream: &mut TcpStream) -> Result<ProxyHeader, ProxyHeaderError> {
    let mut fixed = [0; V2_SIGNATURE.len() + 4];
    stream.read_exact(&mut fixed).await?;
    let [.., command, transport, high, low] = fixed;
    let length = usize::from(u16::from_be_bytes([high, low]));
    if fixed.len() + length > PROXY_HEADER_BYTES {
        return Err(ProxyHeaderError::TooLong);
    }
    let mut body = vec![0; length];
    stream.read_exact(&mut body).await?;
    parse_v2(command, transport, &body).ok_or(ProxyHeaderError::Malformed)
}

/// Parses what follows the signature. The body has two addresses and two ports, and then extensions, which are ignored.
fn parse_v2(command: u8, transport: u8, body: &[u8]) -> Option<ProxyHeader> {
    const LOCAL: u8 = 0x20;
    const PROXY: u8 = 0x21;
    const UNSPECIFIED: u8 = 0x00;
    const TCP4: u8 = 0x11;
    const TCP6: u8 = 0x21;
    const UNIX_STREAM: u8 = 0x31;
    let source = match (command, transport) {
        (LOCAL, _) | (PROXY, UNSPECIFIED | UNIX_STREAM) => return Some(ProxyHeader::NoClient),
        (PROXY, TCP4) => IpAddr::from(*body.get(..12)?.first_chunk::<4>()?),
        (PROXY, TCP6) => IpAddr::from(*body.get(..36)?.first_chunk::<16>()?),
        _ => return None,
    };
    Some(ProxyHeader::Client(source.to_canonical()))
}

#[cfg(test)]
mod tests {
    use std::net::Ipv6Addr;
    use std::time::Duration;

    use runtime::Runtime;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::{TcpListener, TcpStream};

    use super::{ProxyHeader, V2_SIGNATURE};

    /// Sends bytes in pieces of a size, and describes the header and what is left, or the error.
    async fn receive(bytes: &[u8], piece: usize) -> String {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut proxy = TcpStream::connect(listener.local_addr().unwrap())
            .await
            .unwrap();
        proxy.set_nodelay(true).unwrap();
        let (mut stream, _) = listener.accept().await.unwrap();
        let sending = async move {
            for piece in bytes.chunks(piece) {
                proxy.write_all(piece).await.unwrap();
                tokio::task::yield_now().await;
            }
        };
        let clock = Runtime::real().clock;
        let reading = tokio::time::timeout(
            Duration::from_secs(10),
            ProxyHeader::read(&mut stream, &*clock),
        );
        let ((), header) = tokio::join!(sending, reading);
        let mut rest = Vec::new();
        stream.read_to_end(&mut rest).await.unwrap();
        match header.unwrap() {
            Ok(header) => format!("{header:?} {}", rest.escape_ascii()),
            Err(error) => error.to_string(),
        }
    }

    fn v2(command: u8, transport: u8, body: &[u8]) -> Vec<u8> {
        let length = u16::try_from(body.len()).unwrap().to_be_bytes();
        [V2_SIGNATURE, &[command, transport], &length, body, b"rest"].concat()
    }

    #[tokio::test]
    async fn a_header_is_read_whole_and_nothing_after_it() {
        let (malformed, too_long) = ("is malformed", "is too long");
        let v1 = |line: &str| format!("{line}\r\nrest").into_bytes();
        let four = [192, 0, 2, 7, 192, 0, 2, 1, 0, 1, 0, 22];
        let six = |text: &str| [&text.parse::<Ipv6Addr>().unwrap().octets()[..], &[0; 20]].concat();
        let extended = [&four[..], &[4, 0, 1, 0]].concat();
        for (bytes, expected) in [
            (
                v1("PROXY TCP4 192.0.2.7 192.0.2.1 1 22"),
                "Client(192.0.2.7) rest",
            ),
            (
                v1("PROXY TCP6 2001:db8::7 ::1 1 22"),
                "Client(2001:db8::7) rest",
            ),
            (v1("PROXY UNKNOWN"), "NoClient rest"),
            (v1("PROXY UNKNOWN ::1 ::1 1 22"), "NoClient rest"),
            (
                v1("PROXY UNKNOWN\r\nPROXY UNKNOWN"),
                r"NoClient PROXY UNKNOWN\r\nrest",
            ),
            (v1("PROXY TCP4 ::1 ::1 1 22"), malformed),
            (v1("PROXY TCP4 192.0.2.7 192.0.2.1 1 65536"), malformed),
            (v1("PROXY TCP4 192.0.2.7"), malformed),
            (v1("PROXY UNKNOWN\n"), malformed),
            (v1(&format!("PROXY UNKNOWN {}", "x".repeat(100))), too_long),
            (b"PROXY TCP4".to_vec(), "read the PROXY header"),
            (v2(0x21, 0x11, &four), "Client(192.0.2.7) rest"),
            (v2(0x21, 0x11, &extended), "Client(192.0.2.7) rest"),
            (
                v2(0x21, 0x21, &six("2001:db8::7")),
                "Client(2001:db8::7) rest",
            ),
            (
                v2(0x21, 0x21, &six("::ffff:192.0.2.7")),
                "Client(192.0.2.7) rest",
            ),
            (v2(0x20, 0x11, &four), "NoClient rest"),
            (v2(0x21, 0x00, &[]), "NoClient rest"),
            (v2(0x21, 0x21, &four), malformed),
            (v2(0x11, 0x11, &four), malformed),
            (v2(0x21, 0x11, &[0; 5000]), too_long),
            (b"PROPFIND /".to_vec(), "Absent PROPFIND /"),
            (b"SSH-2.0-a".to_vec(), "Absent SSH-2.0-a"),
            (Vec::new(), "Absent "),
        ] {
            for piece in [3, 8192] {
                let received = receive(&bytes, piece).await;
                assert!(received.contains(expected), "{expected}: {received}");
            }
        }
    }
}
