//! The requests that mutations start from. With `FUZZ_CORPUS` set, tests record theirs in that directory.

use std::fs;
use std::path::PathBuf;

use platform_testkit::Request;
use sha2::{Digest, Sha256};

/// The path below which the tests publish.
pub(super) const OWNER: &str = "/api/packages/alice/";

/// The largest recorded request.
const MAX_BYTES: usize = 32 << 10;

/// A request without credentials.
#[derive(Clone)]
pub(crate) struct Seed {
    head: String,
    pub(super) body: Vec<u8>,
}

fn directory(package_type: &str) -> Option<PathBuf> {
    Some(PathBuf::from(std::env::var_os("FUZZ_CORPUS")?).join(package_type))
}

impl Seed {
    pub(super) fn of(request: &Request) -> Self {
        Self {
            head: request.head().to_owned(),
            body: request.content().to_vec(),
        }
    }

    /// Copies a request if requests are recorded and it is small enough.
    pub(crate) fn to_record(request: &Request) -> Option<Self> {
        let is_wanted = directory("").is_some() && std::env::var_os("FUZZ_SECONDS").is_none();
        (is_wanted && request.content().len() <= MAX_BYTES).then(|| Self::of(request))
    }

    /// Adds the request to the corpus of its package type, if it is one to alice's registry.
    pub(crate) fn record(&self) -> Option<()> {
        let rest = self.path().strip_prefix(OWNER)?;
        let (directory, bytes) = (directory(rest.split(['/', '?']).next()?)?, self.to_bytes());
        fs::create_dir_all(&directory).unwrap();
        fs::write(directory.join(hex::encode(Sha256::digest(&bytes))), bytes).unwrap();
        Some(())
    }

    /// Reads the recorded requests of a package type, in a fixed order.
    pub(super) fn recorded(package_type: &str) -> Vec<Self> {
        let files = directory(package_type).and_then(|it| fs::read_dir(it).ok());
        let mut paths = Vec::from_iter(files.into_iter().flatten().map(|it| it.unwrap().path()));
        paths.sort();
        let read = |path| {
            let mut bytes = fs::read(path).unwrap();
            let end = bytes.windows(4).position(|it| it == b"\r\n\r\n").unwrap();
            let body = bytes.split_off(end + 4);
            let head = String::from_utf8_lossy(&bytes[..end + 2]).into_owned();
            Self { head, body }
        };
        paths.into_iter().map(read).collect()
    }

    pub(super) fn to_bytes(&self) -> Vec<u8> {
        [self.head.as_bytes(), b"\r\n", &self.body].concat()
    }

    pub(super) fn method(&self) -> &str {
        self.head.split(' ').next().unwrap()
    }

    pub(super) fn path(&self) -> &str {
        self.head.split(' ').nth(1).unwrap()
    }

    /// Returns the request with `to` in place of `from` in its path.
    pub(super) fn request(&self, from: &str, to: &str) -> Request {
        let mut request = Request::new(self.method(), &self.path().replacen(from, to, 1));
        for (name, value) in self.head.lines().filter_map(|it| it.split_once(": ")) {
            request = match name {
                "Host" | "Connection" | "Content-Length" => request,
                "Content-Type" => request.body(value, self.body.clone()),
                _ => request.header(name, value),
            };
        }
        request
    }
}
