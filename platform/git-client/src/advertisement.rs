//! The list of refs and capabilities with which a remote begins (gitprotocol-pack(5)).

use std::collections::BTreeMap;

use git_id::{HashKind, ObjectId, RefName};
use git_wire::capabilities::Capabilities;

use crate::ClientError;
use crate::error::shown;
use crate::limits::ADVERTISEMENT_BYTES;

/// The most invalid ref names that are remembered.
const INVALID_NAMES: usize = 100;

/// The refs of a remote.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RemoteRefs {
    /// The hash that names its objects.
    pub hash: HashKind,
    /// Its default branch, if that exists.
    pub head: Option<RefName>,
    /// Its refs, without `HEAD`.
    pub refs: BTreeMap<RefName, ObjectId>,
}

#[derive(Debug, Default)]
pub(crate) struct Advertisement {
    pub(crate) refs: RemoteRefs,
    pub(crate) capabilities: Capabilities,
    /// Names that this forge cannot store, such as those that are not UTF-8.
    pub(crate) invalid_names: Vec<String>,
    is_shallow: bool,
    head_id: Option<ObjectId>,
    bytes: usize,
}

impl Advertisement {
    /// Reads one line.
    pub(crate) fn add(&mut self, line: &[u8]) -> Result<(), ClientError> {
        self.bytes += line.len();
        if self.bytes > ADVERTISEMENT_BYTES {
            let limit = ADVERTISEMENT_BYTES >> 20;
            let problem = format!("its list of refs is larger than {limit} MiB");
            return Err(ClientError::Protocol(problem));
        }
        if line == b"version 1" {
            return Ok(());
        }
        if line.starts_with(b"shallow ") {
            self.is_shallow = true;
            return Ok(());
        }
        let (line, capabilities) = split(line, 0);
        if !capabilities.is_empty() {
            self.set_capabilities(capabilities)?;
        }
        let (id, name) = split(line, b' ');
        let id = ObjectId::from_hex(id).ok();
        let id = id.filter(|id| id.kind() == self.refs.hash);
        let id = id.ok_or_else(|| {
            ClientError::Protocol(format!("{:?} is not a valid ref", shown(line)))
        })?;
        if name == b"HEAD" {
            self.head_id = Some(id);
        } else if name.starts_with(b"refs/") && !name.ends_with(b"^{}") && !id.is_null() {
            match RefName::from_bytes(name) {
                Ok(name) => drop(self.refs.refs.insert(name, id)),
                Err(_) if self.invalid_names.len() == INVALID_NAMES => {}
                Err(_) => self.invalid_names.push(shown(name)),
            }
        }
        Ok(())
    }

    fn set_capabilities(&mut self, list: &[u8]) -> Result<(), ClientError> {
        self.capabilities = Capabilities::parse(list);
        if let Some(name) = self.capabilities.value("object-format") {
            let hash = HashKind::from_name(&shown(name));
            self.refs.hash = hash.ok_or_else(|| ClientError::protocol("unknown object format"))?;
        }
        let mut words = list.split(|byte| *byte == b' ');
        let head = words.find_map(|word| word.strip_prefix(b"symref=HEAD:"));
        self.refs.head = head.and_then(|name| RefName::from_bytes(name).ok());
        Ok(())
    }

    /// Ends the list. If the remote did not name its default branch, this guesses it as git does.
    pub(crate) fn finish(mut self) -> Self {
        let refs = &self.refs.refs;
        let is_head = |name: &RefName| {
            name.as_branch().is_some() && refs.get(name).is_some_and(|id| Some(*id) == self.head_id)
        };
        let usual = ["main", "master"].map(|name| RefName::branch(name).ok());
        let named = self.refs.head.iter().chain(usual.iter().flatten());
        let head = named.chain(refs.keys()).find(|name| is_head(name)).cloned();
        self.refs.head = head;
        self
    }

    /// Returns the capabilities that a request names: those of `wanted` that the remote offers.
    pub(crate) fn choose(&self, wanted: &[&str]) -> String {
        let offered = wanted.iter().filter(|word| self.capabilities.has(word));
        let mut chosen = Vec::from_iter(offered.map(|word| (*word).to_owned()));
        if self.capabilities.value("object-format").is_some() {
            chosen.push(format!("object-format={}", self.refs.hash.name()));
        }
        if self.capabilities.value("agent").is_some() {
            chosen.push(format!("agent={}", git_serve::AGENT));
        }
        chosen.join(" ")
    }

    /// Fails unless a repository with this hash can fetch the remote's whole history.
    pub(crate) fn require_complete(&self, local: HashKind) -> Result<(), ClientError> {
        match (self.is_shallow, self.refs.refs.is_empty()) {
            (true, _) => Err(ClientError::Shallow),
            (false, true) => Ok(()),
            (false, false) => self.require_hash(local),
        }
    }

    /// Fails unless the remote names objects by this hash.
    pub(crate) fn require_hash(&self, local: HashKind) -> Result<(), ClientError> {
        match self.refs.hash {
            remote if remote == local => Ok(()),
            remote => Err(ClientError::HashMismatch { local, remote }),
        }
    }
}

/// Splits bytes at the first separator. Without one, the second part is empty.
pub(crate) fn split(bytes: &[u8], separator: u8) -> (&[u8], &[u8]) {
    match bytes.iter().position(|byte| *byte == separator) {
        Some(at) => (&bytes[..at], &bytes[at + 1..]),
        None => (bytes, &[]),
    }
}
