//! Histories of signed commits, made without git.

use anyhow::{Result, anyhow};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ring::digest::SHA512;
use ring::signature::{Ed25519KeyPair, KeyPair};

use crate::git::commits::{Kind, Made, digest, hex, pack};

const KEY_TYPE: &[u8] = b"ssh-ed25519";

/// The files of the tree. Each commit changes one of them.
const FILES: usize = 8;

/// A linear history that grows.
pub(super) struct History {
    key: Ed25519KeyPair,
    email: String,
    tip: Option<String>,
    files: [Option<[u8; 20]>; FILES],
    length: usize,
}

/// Joins values as strings of the SSH protocol.
fn strings(values: &[&[u8]]) -> Vec<u8> {
    let string = |it: &&[u8]| [&(it.len() as u32).to_be_bytes()[..], *it].concat();
    values.iter().flat_map(string).collect()
}

impl History {
    /// Starts an empty history whose commits have this address.
    pub(super) fn new(email: &str) -> Result<Self> {
        let key = Ed25519KeyPair::from_seed_unchecked(&[7; 32]);
        Ok(Self {
            key: key.map_err(|error| anyhow!("make a signing key: {error}"))?,
            email: email.to_owned(),
            tip: None,
            files: [None; FILES],
            length: 0,
        })
    }

    fn key_bytes(&self) -> Vec<u8> {
        strings(&[KEY_TYPE, self.key.public_key().as_ref()])
    }

    /// Returns the key as a line of `authorized_keys`.
    pub(super) fn public_key(&self) -> String {
        format!("ssh-ed25519 {}", STANDARD.encode(self.key_bytes()))
    }

    /// Returns the `gpgsig` header for a commit's text, in the format of OpenSSH's PROTOCOL.sshsig.
    fn sign(&self, text: &str) -> String {
        let purpose = strings(&[b"git", b"", b"sha512"]);
        let hash = ring::digest::digest(&SHA512, text.as_bytes());
        let signed = [&b"SSHSIG"[..], &purpose, &strings(&[hash.as_ref()])].concat();
        let signature = strings(&[KEY_TYPE, self.key.sign(&signed).as_ref()]);
        let (key, signature) = (strings(&[&self.key_bytes()]), strings(&[&signature]));
        let whole = [&b"SSHSIG\0\0\0\x01"[..], &key, &purpose, &signature].concat();
        let mut header = "gpgsig -----BEGIN SSH SIGNATURE-----\n".to_owned();
        for line in STANDARD.encode(whole).as_bytes().chunks(70) {
            header += &format!(" {}\n", String::from_utf8_lossy(line));
        }
        header + " -----END SSH SIGNATURE-----\n"
    }

    /// Adds a commit, and returns its new objects.
    fn commit(&mut self) -> [(Kind, Vec<u8>); 3] {
        self.length += 1;
        let number = self.length;
        let blob = format!("The text of change {number}.\n").into_bytes();
        self.files[number % FILES] = Some(digest(Kind::Blob, &blob));
        let mut tree = Vec::new();
        for (index, id) in self.files.iter().enumerate() {
            if let Some(id) = id {
                tree.extend_from_slice(format!("100644 file-{index}.txt\0").as_bytes());
                tree.extend_from_slice(id);
            }
        }
        let parent = self.tip.as_ref().map(|id| format!("parent {id}\n"));
        let who = format!("A U Thor <{}> {} +0000", self.email, 1_700_000_000 + number);
        let headers = format!(
            "tree {}\n{}author {who}\ncommitter {who}\n",
            hex(&digest(Kind::Tree, &tree)),
            parent.unwrap_or_default()
        );
        let message = format!("\nAPP-{number}: change a file\n");
        let signature = self.sign(&format!("{headers}{message}"));
        let commit = format!("{headers}{signature}{message}").into_bytes();
        self.tip = Some(hex(&digest(Kind::Commit, &commit)));
        [
            (Kind::Commit, commit),
            (Kind::Tree, tree),
            (Kind::Blob, blob),
        ]
    }

    /// Adds commits, and returns the last one with the pack of all.
    pub(super) fn extend(&mut self, commits: usize) -> Made {
        let objects = Vec::from_iter((0..commits).flat_map(|_| self.commit()));
        let objects = Vec::from_iter(objects.iter().map(|(kind, data)| (*kind, data.as_slice())));
        Made {
            id: self.tip.clone().unwrap_or_default(),
            pack: pack(&objects),
        }
    }
}
