//! The container of packages and indexes: one tar archive that is cut into several gzip streams.
//! The first streams hold signatures.

use std::io::{BufRead, Read, Seek};
use std::ops::Range;

use flate2::bufread::GzDecoder;
use registry_common::parse::gzip;
use registry_protocol::{Error, OrInvalid, Result, RsaHash, RsaSigner};

const BLOCK_BYTES: usize = 512;

/// The two empty blocks that end an archive.
const END: [u8; 2 * BLOCK_BYTES] = [0; 2 * BLOCK_BYTES];

/// The most signatures of one file.
const MAX_SIGNATURES: usize = 8;

/// The starts of the names of signatures, which the name of the key follows.
const SIGNATURES: [(&str, RsaHash); 3] = [
    (".SIGN.RSA.", RsaHash::Sha1),
    (".SIGN.RSA256.", RsaHash::Sha256),
    (".SIGN.RSA512.", RsaHash::Sha512),
];

/// The stream that follows the signatures: a package's control files, or an index.
pub(super) struct Signed {
    pub(super) signatures: Vec<(RsaHash, Vec<u8>)>,
    /// Its position in the file.
    pub(super) range: Range<u64>,
    /// The names and contents of its files.
    pub(super) files: Vec<(String, Vec<u8>)>,
    /// Whether it ends the archive.
    pub(super) is_last: bool,
}

impl Signed {
    /// Reads streams of at most `limit` bytes each. `what` names the file in errors.
    pub(super) fn read(what: &str, mut input: impl BufRead + Seek, limit: u64) -> Result<Self> {
        let (damaged, mut signatures) = (format!("{what} is not in apk's v2 format"), Vec::new());
        for _ in 0..=MAX_SIGNATURES {
            let (start, mut tar) = (
                input.stream_position().map_err(Error::internal)?,
                Vec::new(),
            );
            let read = GzDecoder::new(&mut input)
                .take(limit + 1)
                .read_to_end(&mut tar);
            if read.or_invalid(&damaged)? as u64 > limit {
                return Err(Error::too_large(&format!("the metadata of {what}"), limit));
            }
            let files = files(&tar).or_invalid(&damaged)?;
            if !files.iter().all(|(name, _)| name.starts_with(".SIGN.")) {
                return Ok(Self {
                    signatures,
                    range: start..input.stream_position().map_err(Error::internal)?,
                    files,
                    is_last: tar.ends_with(&END),
                });
            }
            signatures.extend(files.into_iter().filter_map(|(name, bytes)| {
                let (_, hash) = SIGNATURES
                    .iter()
                    .find(|(start, _)| name.starts_with(start))?;
                Some((*hash, bytes))
            }));
            signatures.truncate(MAX_SIGNATURES);
        }
        Err(Error::invalid(format!(
            "{what} has more than {MAX_SIGNATURES} signatures"
        )))
    }

    /// Returns the content of the only file of a name.
    pub(super) fn file(&self, name: &str) -> Option<&[u8]> {
        let mut found = self.files.iter().filter(|(it, _)| it == name);
        let (_, content) = found.next()?;
        found.next().is_none().then_some(content.as_slice())
    }
}

fn files(tar: &[u8]) -> Option<Vec<(String, Vec<u8>)>> {
    let (mut archive, mut files) = (tar::Archive::new(tar), Vec::new());
    for entry in archive.entries().ok()? {
        let entry = entry.ok().filter(|it| it.header().entry_type().is_file())?;
        let content = tar
            .get(entry.raw_file_position() as usize..)?
            .get(..entry.size() as usize)?;
        let name = String::from_utf8_lossy(&entry.path_bytes()).into_owned();
        files.push((name, content.to_vec()));
    }
    Some(files)
}

fn entry(name: &str, content: &[u8]) -> Result<Vec<u8>> {
    let mut header = tar::Header::new_ustar();
    header.set_path(name).map_err(Error::internal)?;
    // apk refuses the default type, which is an older spelling of this one.
    header.set_entry_type(tar::EntryType::Regular);
    header.set_mode(0o644);
    header.set_size(content.len() as u64);
    header.set_cksum();
    let mut bytes = [&header.as_bytes()[..], content].concat();
    bytes.resize(bytes.len().next_multiple_of(BLOCK_BYTES), 0);
    Ok(bytes)
}

/// Returns the name that the key must have in `/etc/apk/keys`. Renaming the owner keeps it.
pub(super) fn key_name(signer: &RsaSigner) -> String {
    format!("devflow-{:.16}.rsa.pub", signer.fingerprint())
}

/// Packs and signs an index. apk verifies the first signature whose key it has.
pub(super) fn write_index(description: &str, text: &str, signer: &RsaSigner) -> Result<Vec<u8>> {
    let description = entry("DESCRIPTION", description.as_bytes())?;
    let index = gzip(
        &[
            description,
            entry("APKINDEX", text.as_bytes())?,
            END.to_vec(),
        ]
        .concat(),
    )?;
    let (start, hash) = SIGNATURES[1];
    let mut signatures = Vec::new();
    for key in [signer]
        .into_iter()
        .chain(signer.next_key().map(|key| &**key))
    {
        let name = format!("{start}{}", key_name(key));
        signatures.extend(entry(&name, &key.sign(hash, &index)?)?);
    }
    Ok([gzip(&signatures)?, index].concat())
}
