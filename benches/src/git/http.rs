//! Just enough of HTTP/1.1 to ask each side the same, over plain TCP or TLS.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use rustls::pki_types::ServerName;
use rustls::{ClientConfig, ClientConnection, StreamOwned};

/// What is read at a time.
const PIECE: usize = 256 << 10;
/// After which a server that says nothing has failed.
const PATIENCE: Duration = Duration::from_secs(120);

/// Whom to ask, and how.
#[derive(Clone)]
pub(crate) struct Target {
    /// Host and port.
    pub(crate) address: String,
    /// For HTTPS.
    pub(crate) tls: Option<Arc<ClientConfig>>,
    /// The `Authorization` header.
    pub(crate) authorization: Option<String>,
}

/// One connection, which stays open between requests.
pub(crate) struct Connection {
    reader: BufReader<Stream>,
    target: Target,
    /// The `Location` of the last response that had one.
    pub(crate) location: String,
}

/// One request.
#[derive(Clone, Copy)]
pub(crate) struct Request<'a> {
    pub(crate) method: &'a str,
    pub(crate) path: &'a str,
    pub(crate) headers: &'a [(&'a str, &'a str)],
    pub(crate) body: &'a [u8],
}

impl<'a> Request<'a> {
    /// Asks for a path.
    pub(crate) fn get(path: &'a str) -> Self {
        Self {
            method: "GET",
            path,
            headers: &[],
            body: &[],
        }
    }
}

enum Stream {
    Plain(TcpStream),
    Tls(Box<StreamOwned<ClientConnection, TcpStream>>),
}

impl Connection {
    /// Connects.
    pub(crate) fn open(target: &Target) -> anyhow::Result<Self> {
        let stream = TcpStream::connect(&target.address)
            .with_context(|| format!("connect to {}", target.address))?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(PATIENCE))?;
        let stream = match &target.tls {
            None => Stream::Plain(stream),
            Some(config) => {
                let name = ServerName::try_from("localhost")?;
                let session = ClientConnection::new(Arc::clone(config), name)?;
                Stream::Tls(Box::new(StreamOwned::new(session, stream)))
            }
        };
        Ok(Self {
            reader: BufReader::with_capacity(PIECE, stream),
            target: target.clone(),
            location: String::new(),
        })
    }

    /// Sends a request and has the body of its answer read; what `read` leaves
    /// of it is read and thrown away.
    pub(crate) fn send<T>(
        &mut self,
        request: Request<'_>,
        read: impl FnOnce(&mut dyn Read) -> anyhow::Result<T>,
    ) -> anyhow::Result<T> {
        let (method, path) = (request.method, request.path);
        self.write(request)
            .with_context(|| format!("send {method} {path}"))?;
        let (status, length) = self.head().with_context(|| format!("{method} {path}"))?;
        let mut body = Body {
            reader: &mut self.reader,
            left: length,
        };
        if !(200..300).contains(&status) {
            let mut text = String::new();
            body.read_to_string(&mut text)?;
            bail!("{method} {path}: {status} {text}");
        }
        let read = read(&mut body).with_context(|| format!("{method} {path}"))?;
        io::copy(&mut body, &mut io::sink())?;
        Ok(read)
    }

    fn write(&mut self, request: Request<'_>) -> io::Result<()> {
        let mut bytes = format!(
            "{} {} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {}\r\n",
            request.method,
            request.path,
            request.body.len()
        );
        let authorization = self.target.authorization.as_deref();
        let authorization = authorization.map(|value| ("Authorization", value));
        for (name, value) in request.headers.iter().copied().chain(authorization) {
            bytes += &format!("{name}: {value}\r\n");
        }
        bytes += "\r\n";
        let mut bytes = bytes.into_bytes();
        bytes.extend_from_slice(request.body);
        let stream = self.reader.get_mut();
        stream.write_all(&bytes)?;
        stream.flush()
    }

    /// The status of an answer, and how its body ends.
    fn head(&mut self) -> anyhow::Result<(u16, Left)> {
        let mut line = String::new();
        self.reader.read_line(&mut line)?;
        let status = line.split(' ').nth(1).and_then(|code| code.parse().ok());
        let status: u16 = status.with_context(|| format!("no answer but {line:?}"))?;
        let mut left = Left::UntilEnd;
        loop {
            line.clear();
            ensure!(
                self.reader.read_line(&mut line)? > 0,
                "the answer has no end"
            );
            let Some((name, value)) = line.trim().split_once(':') else {
                break;
            };
            let value = value.trim();
            if name.eq_ignore_ascii_case("content-length") {
                left = Left::Known(value.parse()?);
            } else if name.eq_ignore_ascii_case("transfer-encoding") {
                left = Left::Chunk(0);
            } else if name.eq_ignore_ascii_case("location") {
                self.location = value.to_owned();
            }
        }
        Ok((status, if status == 204 { Left::Known(0) } else { left }))
    }
}

/// How much of a body is still to come.
#[derive(Clone, Copy)]
enum Left {
    /// So many bytes.
    Known(u64),
    /// So many bytes of this chunk, and then others.
    Chunk(u64),
    /// Whatever comes.
    UntilEnd,
}

struct Body<'a> {
    reader: &'a mut BufReader<Stream>,
    left: Left,
}

impl Body<'_> {
    /// The length of the next chunk.
    fn chunk(&mut self) -> io::Result<u64> {
        let mut line = String::new();
        self.reader.read_line(&mut line)?;
        let digits = line.trim().split(';').next().unwrap_or_default();
        let length = u64::from_str_radix(digits, 16);
        let length = length.map_err(|_| io::Error::from(io::ErrorKind::InvalidData))?;
        if length == 0 {
            line.clear();
            self.reader.read_line(&mut line)?;
        }
        Ok(length)
    }
}

impl Read for Body<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if let Left::Chunk(0) = self.left {
            self.left = match self.chunk()? {
                0 => Left::Known(0),
                length => Left::Chunk(length),
            };
        }
        let (Left::Known(left) | Left::Chunk(left)) = self.left else {
            return self.reader.read(buffer);
        };
        let most = usize::try_from(left).map_or(buffer.len(), |left| left.min(buffer.len()));
        if most == 0 {
            return Ok(0);
        }
        let read = self.reader.read(&mut buffer[..most])?;
        if read == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        match &mut self.left {
            Left::Known(left) => *left -= read as u64,
            Left::Chunk(left) => {
                *left -= read as u64;
                if *left == 0 {
                    // The line that ends the chunk.
                    self.reader.read_line(&mut String::new())?;
                }
            }
            Left::UntilEnd => {}
        }
        Ok(read)
    }
}

impl Read for Stream {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match self {
            Self::Plain(stream) => stream.read(buffer),
            Self::Tls(stream) => stream.read(buffer),
        }
    }
}

impl Write for Stream {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match self {
            Self::Plain(stream) => stream.write(bytes),
            Self::Tls(stream) => stream.write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        match self {
            Self::Plain(stream) => stream.flush(),
            Self::Tls(stream) => stream.flush(),
        }
    }
}
