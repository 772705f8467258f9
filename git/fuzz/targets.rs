//! What strangers' bytes go through, as plain functions: no input may make one panic, go on for ever, or take
//! memory without end.
//!
//! `./dev fuzz` feeds them with what libFuzzer invents, guided by the code that it reaches; git-serve's tests with
//! what is in `corpus/`. For readers of files an input says what is different from a sound file, and the checksum is
//! made good again, so that damage gets past it.

use std::convert::Infallible;
use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::sync::{LazyLock, Mutex, PoisonError};

use bytes::{Bytes, BytesMut};
use flate2::Compression;
use flate2::write::ZlibEncoder;
use git_id::{HashKind, ObjectId};
use git_pack::{
    ChangedPath, Depth, Glob, MaintainOptions, Maintenance, NoProgress, Objects, PackOptions,
    ReceiveError, ReceiveOptions, ReceivedPack, Selection, SparsePatterns, all_wants_reach_common,
    plan, receive, shallow_boundary,
};
use git_wire::advertisement::V2Offer;
use git_wire::pkt::{Decoder, Packet, put_data, put_delimiter, put_flush, put_response_end};
use git_wire::{Knowledge, lfs, v0, v2};
use sha1::{Digest as _, Sha1};

type Target = fn(&[u8]);

/// Every target by its name.
pub(crate) const ALL: &[(&str, Target)] = &[
    ("pkt", pkt),
    ("v0", upload_v0),
    ("v2", upload_v2),
    ("push", push),
    ("lfs", lfs_requests),
    ("patterns", patterns),
    ("pack", |data| drop(pack(data))),
    ("idx", |data| _ = ONE.damaged(".idx", data)),
    ("rev", |data| _ = ONE.damaged(".rev", data)),
    ("bitmap", |data| _ = ONE.damaged(".bitmap", data)),
    ("commit-graph", |data| _ = ONE.damaged("commit-graph", data)),
    ("updates", |data| _ = ONE.damaged("updates.pack", data)),
    ("changes", |data| ONE.maintained_after(data)),
    ("midx", |data| _ = TWO.damaged("multi-pack-index", data)),
    ("midx-bitmap", |data| _ = TWO.damaged(".bitmap", data)),
];

static NEVER: AtomicBool = AtomicBool::new(false);

/// Commits of a repository for readers of files: more than are read before the commit-graph is.
const COMMITS: u32 = 150;

/// The objects of that repository: a commit, a tree and a file each.
pub(crate) const OBJECTS: u32 = 3 * COMMITS;

/// With one pack and its bitmaps, and with two and a multi-pack-index.
pub(crate) static ONE: LazyLock<Repository> = LazyLock::new(|| Repository::new(1));
pub(crate) static TWO: LazyLock<Repository> = LazyLock::new(|| Repository::new(2));

/// The framing: the same packets come wherever the stream is cut, and are written as they can be read.
fn pkt(data: &[u8]) {
    let Some((at, stream)) = data.split_first() else {
        return;
    };
    let (first, second) = stream.split_at(usize::from(*at).min(stream.len()));
    let read = |pieces: &[&[u8]]| {
        let (mut decoder, mut packets, mut is_sound) = (Decoder::new(), Vec::new(), true);
        for piece in pieces {
            decoder.feed(piece);
            loop {
                match decoder.next_packet() {
                    Ok(Some(packet)) => packets.push(packet),
                    Ok(None) => break,
                    Err(_) => {
                        is_sound = false;
                        break;
                    }
                }
            }
        }
        (packets, is_sound)
    };
    let (packets, is_sound) = read(&[stream]);
    assert_eq!(read(&[first, second]), (packets.clone(), is_sound));
    let mut written = BytesMut::new();
    for packet in &packets {
        match packet {
            Packet::Flush => put_flush(&mut written),
            Packet::Delimiter => put_delimiter(&mut written),
            Packet::ResponseEnd => put_response_end(&mut written),
            Packet::Data(data) => put_data(&mut written, data),
        }
    }
    assert_eq!(read(&[&written]), (packets, true));
}

/// Packets from lines, so that nobody has to invent lengths.
fn packets(data: &[u8]) -> impl Iterator<Item = Packet> {
    data.split_inclusive(|byte| *byte == b'\n')
        .map(|line| match line {
            b"0000\n" => Packet::Flush,
            b"0001\n" => Packet::Delimiter,
            b"0002\n" => Packet::ResponseEnd,
            line => Packet::Data(Bytes::copy_from_slice(line)),
        })
}

/// A repository that has every second object.
struct Half;

impl Knowledge for Half {
    type Error = Infallible;

    fn contains(&mut self, id: &ObjectId) -> Result<bool, Infallible> {
        Ok(id.as_bytes()[0] & 1 == 0)
    }

    fn is_ready(&mut self, common: &[ObjectId]) -> Result<bool, Infallible> {
        Ok(common.len() > 1)
    }
}

/// A fetch by protocol 0: the request, then rounds of haves.
fn upload_v0(data: &[u8]) {
    let (mut packets, mut parser) = (packets(data), v0::RequestParser::new(HashKind::Sha1));
    let mut request = None;
    while request.is_none() {
        let Some(Ok(read)) = packets.next().map(|packet| parser.packet(&packet)) else {
            return;
        };
        request = read;
    }
    let Some(request) = request else { return };
    let mut rounds = v0::RoundParser::new(HashKind::Sha1);
    let mut negotiation = v0::Negotiation::new(request.acks, request.no_done);
    let mut answer = BytesMut::new();
    for packet in packets {
        let Ok(round) = rounds.packet(&packet) else {
            break;
        };
        let Some(round) = round else { continue };
        let Ok(step) = negotiation.round(&mut answer, &round, &mut Half);
        if step == v0::Step::SendPack {
            break;
        }
    }
    is_packets(&answer);
}

/// Requests of protocol 2, one after another.
fn upload_v2(data: &[u8]) {
    let offer = V2Offer {
        unborn: true,
        filter: true,
        ref_in_want: true,
        sideband_all: true,
        object_info: true,
        bundle_uri: true,
        packfile_uris: true,
        promisor_remotes: true,
    };
    let mut parser = v2::RequestParser::new(HashKind::Sha1, offer);
    for packet in packets(data) {
        let Ok(request) = parser.packet(&packet) else {
            return;
        };
        match request.map(|request| request.command) {
            Some(v2::Command::LsRefs(asked)) => {
                asked.matches("refs/heads/main");
            }
            Some(v2::Command::Fetch(fetch)) => {
                let mut answer = v2::Sections::new(fetch.sideband_all);
                let Ok(_) = v2::put_acknowledgments(&mut answer, &fetch, &mut Half);
                is_packets(&answer.into_bytes());
            }
            Some(v2::Command::End) => return,
            _ => {}
        }
    }
}

/// The commands of a push, and what was signed of it.
fn push(data: &[u8]) {
    let mut parser = git_wire::receive::RequestParser::new(HashKind::Sha1, 100).with_any_hash();
    for packet in packets(data) {
        match parser.packet(&packet) {
            Ok(None) => {}
            Ok(Some(push)) => {
                assert!(push.commands.len() <= 100, "a limit holds");
                if let Some(signed) = &push.certificate {
                    let parts = signed.signed().len() + signed.signature().len();
                    assert_eq!(parts, signed.text().len());
                    assert!(signed.nonce().is_none_or(|nonce| nonce.len() <= parts));
                    signed.options().for_each(drop);
                }
                return;
            }
            Err(_) => return,
        }
    }
}

/// Requests of LFS in JSON: the bytes are read as each of them.
fn lfs_requests(data: &[u8]) {
    if let Ok(batch) = lfs::Batch::read(data, 100) {
        assert!(batch.objects.len() <= 100, "a limit holds");
        let is_upload = batch.operation == lfs::Operation::Upload;
        assert!(is_upload || batch.transfer() == lfs::Transfer::Basic);
    }
    drop(lfs::read::<lfs::Named>(data));
    drop(lfs::read::<lfs::NewLock>(data));
    drop(lfs::read::<lfs::VerifyLocks>(data));
    drop(lfs::read::<lfs::Unlock>(data));
}

fn is_packets(answer: &[u8]) {
    let mut decoder = Decoder::new();
    decoder.feed(answer);
    while let Some(packet) = decoder.next_packet().expect("what is written can be read") {
        drop(packet);
    }
    assert!(decoder.is_empty(), "what is written is whole");
}

/// Patterns as a repository has them: the path is on the first line.
fn patterns(data: &[u8]) {
    let mut lines = data.splitn(2, |byte| *byte == b'\n');
    let (path, text) = (
        lines.next().unwrap_or_default(),
        lines.next().unwrap_or_default(),
    );
    drop(SparsePatterns::parse(text));
    for line in text.split(|byte| *byte == b'\n').take(4) {
        Glob::new(line).matches(path);
    }
}

/// A pack that a client sends, thin ones included. The input lists entries: kind, how much the size lies, which
/// base, length, content. The first byte is how much the number of entries lies.
pub(crate) fn pack(data: &[u8]) -> Result<ReceivedPack, ReceiveError> {
    let (lie, mut rest) = data.split_first().unwrap_or((&0, &[]));
    let (mut body, mut starts) = (Vec::new(), Vec::new());
    while let [kind, skew, base, length, more @ ..] = rest {
        let (content, after) = more.split_at(usize::from(*length).min(more.len()));
        rest = after;
        let start = body.len();
        let size = content
            .len()
            .saturating_add_signed(isize::from(*skew as i8));
        put_header(&mut body, kind & 7, size);
        match kind & 7 {
            6 => {
                let at = starts.get(usize::from(*base)).copied();
                put_distance(&mut body, at.map_or(usize::from(*base), |at| start - at));
            }
            7 => body.extend_from_slice(ONE.ids[usize::from(*base) % ONE.ids.len()].as_bytes()),
            _ => {}
        }
        put_zlib(&mut body, content);
        starts.push(start);
    }
    let count = (starts.len() as u32).wrapping_add_signed(i32::from(*lie as i8));
    let directory = tempfile::tempdir().expect("a directory");
    take(&sealed(count, &body), directory.path(), &ONE.open())
}

/// Receives a pack with limits that any input can reach.
fn take(pack: &[u8], directory: &Path, bases: &Objects) -> Result<ReceivedPack, ReceiveError> {
    let options = ReceiveOptions {
        hash: HashKind::Sha1,
        max_bytes: 1 << 20,
        max_objects: 1000,
        max_object_bytes: 1 << 20,
        fsck: Some(std::sync::Arc::default()),
        threads: 1,
        sync: false,
    };
    receive(&mut &*pack, directory, bases, &options, &NoProgress, &NEVER)
}

/// Type and size of an entry (gitformat-pack(5)).
fn put_header(out: &mut Vec<u8>, kind: u8, size: usize) {
    let (mut byte, mut size) = ((kind << 4) | (size & 15) as u8, size >> 4);
    while size > 0 {
        out.push(byte | 0x80);
        (byte, size) = ((size & 0x7f) as u8, size >> 7);
    }
    out.push(byte);
}

/// How far back the base of a delta begins (gitformat-pack(5)).
fn put_distance(out: &mut Vec<u8>, mut distance: usize) {
    let mut digits = vec![(distance & 0x7f) as u8];
    while distance > 0x7f {
        distance = (distance >> 7) - 1;
        digits.push((distance & 0x7f) as u8 | 0x80);
    }
    out.extend(digits.iter().rev());
}

fn put_zlib(out: &mut Vec<u8>, content: &[u8]) {
    let mut zlib = ZlibEncoder::new(out, Compression::fast());
    let written = zlib
        .write_all(content)
        .and_then(|()| zlib.finish().map(drop));
    written.expect("a vector takes all");
}

fn sealed(count: u32, body: &[u8]) -> Vec<u8> {
    summed(&[&b"PACK\0\0\0\x02"[..], &count.to_be_bytes(), body].concat())
}

/// A maintained repository.
pub(crate) struct Repository {
    directory: tempfile::TempDir,
    /// Of all objects, a commit's after its tree's and its file's.
    ids: Vec<ObjectId>,
    /// Taken by who damages a file.
    turn: Mutex<()>,
}

impl Repository {
    fn new(packs: u32) -> Self {
        let directory = tempfile::tempdir().expect("a directory");
        let objects = directory.path().join("objects");
        fs::create_dir_all(objects.join("pack")).expect("directories");
        let (mut ids, mut body) = (Vec::new(), Vec::new());
        for number in 0..COMMITS {
            let parent = ids
                .last()
                .map_or(String::new(), |id| format!("parent {id}\n"));
            let mut put = |kind: u8, name: &str, content: &[u8]| {
                put_header(&mut body, kind, content.len());
                put_zlib(&mut body, content);
                let head = format!("{name} {}\0", content.len());
                let digest = Sha1::new()
                    .chain_update(head)
                    .chain_update(content)
                    .finalize();
                let id = ObjectId::from_bytes(&digest).expect("20 bytes");
                ids.push(id);
                id
            };
            let text = "a line that stays, and a number that does not\n".repeat(4);
            let blob = put(3, "blob", format!("{text}{number}\n").as_bytes());
            let tree = put(
                2,
                "tree",
                &[&b"100644 file\0"[..], blob.as_bytes()].concat(),
            );
            let who = format!("A <a@example.org> {} +0000", 1_700_000_000 + number);
            let commit =
                format!("tree {tree}\n{parent}author {who}\ncommitter {who}\n\n{number}\n");
            put(1, "commit", commit.as_bytes());
            if (number + 1) % (COMMITS / packs) == 0 {
                let pack = sealed(3 * COMMITS / packs, &std::mem::take(&mut body));
                let received = take(
                    &pack,
                    &objects.join("pack"),
                    &Objects::empty(HashKind::Sha1),
                );
                received.expect("a sound pack");
            }
        }
        assert_eq!(ids.len(), OBJECTS as usize, "all are named");
        let repository = Self {
            directory,
            ids,
            turn: Mutex::default(),
        };
        repository.maintain();
        repository
    }

    fn maintain(&self) {
        let options = MaintainOptions::default();
        let maintenance = Maintenance {
            hash: HashKind::Sha1,
            directory: &self.objects(),
            tips: &[self.tip()],
            progress: &NoProgress,
            cancel: &NEVER,
        };
        maintenance.run(&options).expect("it can be maintained");
    }

    fn objects(&self) -> PathBuf {
        self.directory.path().join("objects")
    }

    fn tip(&self) -> ObjectId {
        *self.ids.last().expect("there are commits")
    }

    fn open(&self) -> Objects {
        Objects::open_directory(HashKind::Sha1, &self.objects()).expect("a sound repository")
    }

    /// Answers with one file changed, which is found by the end of its name: how many objects a clone gets, if it
    /// gets any.
    pub(crate) fn damaged(&self, end: &str, edits: &[u8]) -> Option<u32> {
        let _turn = self.turn.lock().unwrap_or_else(PoisonError::into_inner);
        let directory = self.objects().join(match end {
            "commit-graph" | "updates.pack" => "info",
            _ => "pack",
        });
        let files = fs::read_dir(directory).expect("a directory").flatten();
        let mut paths = files.map(|file| file.path());
        let path = paths
            .find(|path| path.to_string_lossy().ends_with(end))
            .expect("the file is there");
        let sound = fs::read(&path).expect("it can be read");
        let damaged = edited(&sound, edits);
        replace(&path, &damaged);
        let index = path.with_extension("idx");
        let sound_index = fs::read(&index).ok().filter(|_| end == "updates.pack");
        if let Some(sound) = &sound_index {
            // It says which pack it is of.
            let (rest, _) = sound.split_at(sound.len() - 40);
            let of_pack = [rest, &damaged[damaged.len() - 20..]].concat();
            replace(&index, &summed(&of_pack));
        }
        let served = self.serve();
        replace(&path, &sound);
        if let Some(sound) = &sound_index {
            replace(&index, sound);
        }
        served
    }

    /// Maintains the repository with what an earlier maintenance kept for the next changed.
    fn maintained_after(&self, edits: &[u8]) {
        let _turn = self.turn.lock().unwrap_or_else(PoisonError::into_inner);
        let path = self.objects().join("info/changes");
        let sound = fs::read(&path).expect("it can be read");
        replace(&path, &edited(&sound, edits));
        self.maintain();
        fs::remove_file(&path).expect("it is there");
        self.maintain();
    }

    /// Asks whatever reads the files that are derived from packs.
    fn serve(&self) -> Option<u32> {
        let objects = Objects::open_directory(HashKind::Sha1, &self.objects()).ok()?;
        let (tip, old) = (self.tip(), self.ids[self.ids.len() / 2 / 3 * 3 + 2]);
        drop(all_wants_reach_common(&objects, &[tip], &[old], &NEVER));
        drop(shallow_boundary(
            &objects,
            &[tip],
            &[],
            &Depth::Commits(COMMITS - 1),
            &NEVER,
        ));
        let path = ChangedPath::new(b"file");
        for id in &self.ids {
            if let Some(changed) = objects.changed_paths(id) {
                changed.may_contain(&path);
            }
        }
        let options = PackOptions {
            thin: true,
            ofs_delta: true,
            threads: 1,
        };
        let answer = |haves: Vec<ObjectId>| {
            let selection = Selection {
                wants: vec![tip],
                haves,
                ..Selection::default()
            };
            let plan = plan(&objects, &selection, &options, &NoProgress, &NEVER).ok()?;
            Some(
                plan.write(&mut std::io::sink(), &NoProgress, &NEVER)
                    .ok()?
                    .objects,
            )
        };
        answer(vec![old]);
        answer(Vec::new())
    }
}

/// A file with other bytes: of each three, two are a place and one is what is put there. A place in the eighth
/// that follows the end cuts the file off at that share of its length.
fn edited(file: &[u8], edits: &[u8]) -> Vec<u8> {
    let mut file = file[..file.len() - 20].to_vec();
    for edit in edits.as_chunks::<3>().0 {
        let places = file.len() + file.len() / 8 + 1;
        let at = usize::from(u16::from_be_bytes([edit[0], edit[1]])) % places;
        match file.get_mut(at) {
            Some(byte) => *byte = edit[2],
            None => file.truncate(file.len() * usize::from(edit[2]) / 256),
        }
    }
    summed(&file)
}

/// With the checksum that ends it.
fn summed(content: &[u8]) -> Vec<u8> {
    [content, &Sha1::digest(content)].concat()
}

/// Puts a new file in the place of one that may be mapped into memory.
fn replace(path: &Path, bytes: &[u8]) {
    fs::remove_file(path).expect("it is there");
    fs::write(path, bytes).expect("it can be written");
}
