//! Commits made here, without git: what small pushes carry.

use std::io::Write;

use flate2::Compression;
use flate2::write::ZlibEncoder;
use sha1::{Digest, Sha1};

/// An object's type, as packs and ids write it.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Kind {
    Commit,
    Tree,
    Blob,
}

/// What a new commit changes of: a directory, and a file in it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Base {
    /// The directory as git stores it; an empty one gets a file.
    pub(crate) tree: Vec<u8>,
    /// The text of its first file, to which a line is added.
    pub(crate) text: Vec<u8>,
}

/// A commit and the pack that brings it.
#[derive(Clone, Debug)]
pub(crate) struct Made {
    /// In hexadecimal digits.
    pub(crate) id: String,
    pub(crate) pack: Vec<u8>,
}

impl Base {
    /// A commit that changes one file, and has this text for a title.
    pub(crate) fn commit(&self, parent: Option<&str>, title: &str) -> Made {
        let mut text = self.text.clone();
        text.extend_from_slice(format!("{title}\n").as_bytes());
        let tree = self.with(&digest(Kind::Blob, &text));
        let parent = parent.map_or(String::new(), |id| format!("parent {id}\n"));
        let who = "A U Thor <author@example.org> 1700000000 +0000";
        let commit = format!(
            "tree {}\n{parent}author {who}\ncommitter {who}\n\n{title}\n",
            hex(&digest(Kind::Tree, &tree))
        );
        let id = hex(&digest(Kind::Commit, commit.as_bytes()));
        let objects = [
            (Kind::Commit, commit.as_bytes()),
            (Kind::Tree, &tree),
            (Kind::Blob, &text),
        ];
        let pack = pack(&objects);
        Made { id, pack }
    }

    /// The directory with another first file.
    fn with(&self, blob: &[u8; 20]) -> Vec<u8> {
        let mut tree = self.tree.clone();
        let mut at = 0;
        while let Some(end) = tree[at..].iter().position(|byte| *byte == 0) {
            let id = at + end + 1;
            if tree[at..].starts_with(b"100644 ") {
                tree[id..id + 20].copy_from_slice(blob);
                return tree;
            }
            at = id + 20;
        }
        [&b"100644 file.txt\0"[..], blob].concat()
    }
}

/// A pack of whole objects.
pub(crate) fn pack(objects: &[(Kind, &[u8])]) -> Vec<u8> {
    let mut pack = b"PACK\0\0\0\x02".to_vec();
    pack.extend_from_slice(&(objects.len() as u32).to_be_bytes());
    for (kind, data) in objects {
        let code = match kind {
            Kind::Commit => 1,
            Kind::Tree => 2,
            Kind::Blob => 3,
        };
        // gitformat-pack(5): type and four bits of the size, then seven bits a byte.
        let (mut size, mut byte) = (data.len() >> 4, code << 4 | (data.len() & 15) as u8);
        while size > 0 {
            pack.push(byte | 0x80);
            byte = (size & 0x7f) as u8;
            size >>= 7;
        }
        pack.push(byte);
        let mut zlib = ZlibEncoder::new(pack, Compression::default());
        zlib.write_all(data).expect("a vector takes all");
        pack = zlib.finish().expect("a vector takes all");
    }
    let trailer = Sha1::digest(&pack);
    pack.extend_from_slice(&trailer);
    pack
}

/// A pack without objects, for pushes that only name what is there.
pub(crate) fn empty_pack() -> Vec<u8> {
    pack(&[])
}

pub(crate) fn digest(kind: Kind, data: &[u8]) -> [u8; 20] {
    let name = match kind {
        Kind::Commit => "commit",
        Kind::Tree => "tree",
        Kind::Blob => "blob",
    };
    let head = format!("{name} {}\0", data.len());
    Sha1::new()
        .chain_update(head)
        .chain_update(data)
        .finalize()
        .into()
}

pub(crate) fn hex(id: &[u8; 20]) -> String {
    id.iter().map(|byte| format!("{byte:02x}")).collect()
}

#[cfg(test)]
mod tests {
    use std::fs;

    use jepsen::harness::Git;

    use super::Base;

    #[test]
    fn git_takes_what_is_made() -> anyhow::Result<()> {
        let place = tempfile::tempdir()?;
        let git = Git::init(place.path(), true)?;
        let first = Base::default().commit(None, "first");
        let second = Base {
            tree: [&b"40000 a\0"[..], &[7; 20], b"100644 b\0", &[8; 20]].concat(),
            text: vec![b'x'; 5000],
        };
        let second = second.commit(Some(&first.id), "second");
        for (made, name) in [(&first, "1.pack"), (&second, "2.pack")] {
            fs::write(place.path().join("objects/pack").join(name), &made.pack)?;
            git.run(&["index-pack", &format!("objects/pack/{name}")])?;
        }
        let log = git.run(&["log", "--format=%s", &second.id])?;
        assert_eq!(log, "second\nfirst\n");
        let text = git.run(&["show", &format!("{}:b", second.id)])?;
        assert!(text.ends_with("xsecond\n"), "{text}");
        Ok(())
    }
}
