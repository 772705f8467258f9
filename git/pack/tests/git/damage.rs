//! Flipped bits in packs and indexes, and the recovery of lost objects.

use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::slice;

use git_id::HashKind;
use git_pack::{NoProgress, Objects, PackOptions, Recovered, Selection, plan, recover};

use crate::fixture::{NEVER, Repository, directory, take};

const HASH: HashKind = HashKind::Sha1;

fn flip(path: &Path, at: u64) {
    let file = File::options().read(true).write(true).open(path).unwrap();
    let mut byte = [0];
    file.read_exact_at(&mut byte, at).unwrap();
    file.write_all_at(&[byte[0] ^ 0x10], at).unwrap();
}

/// Copies the repository's pack and its index to writable files, and returns the pack.
fn copy_pack(repository: &Repository, to: &Path) -> PathBuf {
    let (source, copy) = (repository.packed().packs().remove(0), to.join("copy.pack"));
    for extension in ["pack", "idx"] {
        let bytes = fs::read(source.with_extension(extension)).unwrap();
        fs::write(copy.with_extension(extension), bytes).unwrap();
    }
    copy
}

fn open(pack: &PathBuf) -> Objects {
    Objects::open_packs(HASH, slice::from_ref(pack)).unwrap()
}

fn send(objects: &Objects, selection: &Selection) -> Option<Vec<u8>> {
    let options = PackOptions {
        thin: false,
        ofs_delta: true,
        threads: 1,
    };
    let mut out = Vec::new();
    let plan = plan(objects, selection, &options, &NoProgress, &NEVER).ok()?;
    plan.write(&mut out, &NoProgress, &NEVER).ok().map(|_| out)
}

#[test]
fn a_flipped_bit_in_an_open_pack_is_never_read_or_sent() {
    let (repository, directory) = (Repository::with_history(HASH), directory());
    let (pack, intact) = (
        copy_pack(&repository, directory.path()),
        repository.packed(),
    );
    let wanting = |wants| Selection {
        wants,
        ..Selection::default()
    };
    let (all, part) = (
        wanting(repository.tips()),
        wanting(vec![repository.id("main~9")]),
    );
    let (ids, length) = (repository.all_objects(), intact.stored_bytes());
    let expected = send(&open(&pack), &part).unwrap();
    // Every byte of the pack's header and of its first entry's, then samples, then the trailer.
    for at in (0..16)
        .chain((16..length).step_by(length as usize / 60))
        .chain([length - 1])
    {
        let objects = open(&pack);
        // What an earlier clone has verified is verified again.
        assert!(send(&objects, &all).is_some());
        flip(&pack, at);
        assert!(
            send(&objects, &part).is_none_or(|sent| sent == expected),
            "{at}"
        );
        objects.release_readers();
        for id in &ids {
            if let Ok(header) = objects.header(id) {
                assert_eq!(header, intact.header(id).unwrap(), "{at}");
            }
            if let Ok(object) = objects.read(id) {
                assert!(object == intact.read(id).unwrap(), "{at}");
            }
        }
        assert!(send(&objects, &all).is_none(), "{at}");
        assert!(objects.is_damaged(), "{at}");
        flip(&pack, at);
    }
}

#[test]
fn a_flipped_bit_in_an_index_hides_no_object() {
    let (repository, directory) = (Repository::with_history(HASH), directory());
    let pack = copy_pack(&repository, directory.path());
    let (index, objects, ids) = (
        pack.with_extension("idx"),
        open(&pack),
        repository.all_objects(),
    );
    for at in (0..fs::metadata(&index).unwrap().len()).step_by(97) {
        flip(&index, at);
        assert!(
            ids.iter().all(|id| objects.header(id).unwrap().is_some()),
            "{at}"
        );
        assert!(
            Objects::open_packs(HASH, slice::from_ref(&pack)).is_err(),
            "{at}"
        );
        flip(&index, at);
    }
}

fn with_recovered(objects: &Objects, recovered: &Recovered) -> Objects {
    let packs = Vec::from_iter(recovered.packs.iter().map(|it| it.pack.clone()));
    objects.with_packs(&packs).unwrap()
}

#[test]
fn recovery_takes_only_what_the_tips_reach_and_names_the_incomplete_ones() {
    let (repository, directory) = (Repository::with_history(HASH), directory());
    let (path, empty) = (directory.path(), Objects::empty(HASH));
    let source = |revision| {
        [take(&repository.pack(revision, &[]), path, &empty)
            .unwrap()
            .pack]
    };
    let tips = [repository.id("v1"), repository.id("light")];

    let first = recover(&empty, &source("light\n"), &tips, path, &NEVER).unwrap();
    assert_eq!(first.incomplete, tips[..1]);
    let intact = with_recovered(&empty, &first);
    let second = recover(&intact, &source("--all"), &tips, path, &NEVER).unwrap();
    assert!(second.incomplete.is_empty());
    let (all, needed) = (
        with_recovered(&intact, &second),
        repository.rev_list(&["v1", "light"]),
    );
    assert_eq!(all.packed_objects() as usize, needed.len());
    assert!(needed.iter().all(|id| all.read(id).unwrap().is_some()));
}

#[test]
fn recovery_salvages_a_damaged_pack_and_one_without_an_index() {
    let (repository, directory) = (Repository::with_history(HASH), directory());
    let (path, empty, tips) = (directory.path(), Objects::empty(HASH), repository.tips());
    let pack = [copy_pack(&repository, path)];
    let length = fs::metadata(&pack[0]).unwrap().len();
    for at in [0, length - 30, length - 1] {
        flip(&pack[0], at);
    }
    let salvaged = recover(&empty, &pack, &tips, path, &NEVER).unwrap();
    assert!(!salvaged.incomplete.is_empty());
    let count = with_recovered(&empty, &salvaged).packed_objects() as usize;
    assert!(count > repository.all_objects().len() / 2, "{count}");

    flip(&pack[0], length - 30);
    fs::remove_file(pack[0].with_extension("idx")).unwrap();
    let indexed = recover(&empty, &pack, &tips, path, &NEVER).unwrap();
    assert!(indexed.incomplete.is_empty());
}
