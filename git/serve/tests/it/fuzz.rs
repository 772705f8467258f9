//! The fuzz targets (`git/fuzz`) over their small corpora, and that they reach what they are for.

#[path = "../../../fuzz/targets.rs"]
mod targets;

use std::fs;
use std::path::Path;

use proptest::collection::vec;
use proptest::prelude::{any, proptest};
use targets::{ALL, OBJECTS, ONE, TWO, pack};

/// An input of the corpus with some bytes changed, lines doubled and its end cut off, as `edits` say.
fn varied(corpus: &[Vec<u8>], edits: &[u8]) -> Vec<u8> {
    let Some((which, edits)) = edits.split_first().filter(|_| !corpus.is_empty()) else {
        return edits.to_vec();
    };
    let mut input = corpus[usize::from(*which) % corpus.len()].clone();
    for edit in edits.as_chunks::<3>().0 {
        let at = usize::from(u16::from_be_bytes([edit[0], edit[1]])) % (input.len() + 1);
        let line = input[at..]
            .iter()
            .position(|byte| *byte == b'\n')
            .map_or(at, |end| at + end + 1);
        match edit[2] {
            0..32 => input.truncate(at),
            32..96 => drop(input.splice(line..line, input[at..line].to_vec())),
            96..160 => drop(input.drain(at..line)),
            other => input.insert(at, other ^ 0x80),
        }
    }
    input
}

/// What there is for a target.
fn corpus(name: &str) -> Vec<Vec<u8>> {
    let corpus = Path::new("../fuzz/corpus").join(name);
    let files = fs::read_dir(corpus).into_iter().flatten().flatten();
    files.map(|file| fs::read(file.path()).unwrap()).collect()
}

proptest! {
    #[test]
    fn no_invented_input_breaks_a_reader(which in 0..ALL.len(), edits in vec(any::<u8>(), 0..60)) {
        let (name, target) = ALL[which];
        target(&varied(&corpus(name), &edits));
    }
}

#[test]
fn no_input_of_the_corpora_breaks_a_reader() {
    let mut known = Vec::new();
    for corpus in fs::read_dir("../fuzz/corpus").unwrap() {
        let corpus = corpus.unwrap();
        let name = corpus.file_name().into_string().unwrap();
        let (_, target) = ALL.iter().find(|(target, _)| *target == name).unwrap();
        for input in fs::read_dir(corpus.path()).unwrap() {
            target(&fs::read(input.unwrap().path()).unwrap());
        }
        known.push(name);
    }
    for name in ["pkt", "v0", "v2", "push", "lfs"] {
        assert!(known.iter().any(|known| known == name), "{name} has inputs");
    }
}

#[test]
fn every_target_has_a_program() {
    let manifest = fs::read_to_string("../fuzz/Cargo.toml").unwrap();
    let programs = manifest.matches("[[bin]]").count();
    assert_eq!(programs, ALL.len());
    for (name, _) in ALL {
        assert!(manifest.contains(&format!("name = \"{name}\"\n")), "{name}");
    }
}

#[test]
fn sound_files_are_answered_from_and_damaged_ones_are_survived() {
    let files = [
        (&ONE, ".idx"),
        (&ONE, ".rev"),
        (&ONE, ".bitmap"),
        (&ONE, "commit-graph"),
        (&ONE, "updates.pack"),
        (&TWO, "multi-pack-index"),
        (&TWO, ".bitmap"),
    ];
    for (repository, end) in files {
        assert_eq!(repository.damaged(end, b""), Some(OBJECTS), "{end}");
        let damaged = (0..u16::MAX).step_by(1009).map(|at| {
            let [high, low] = at.to_be_bytes();
            repository.damaged(end, &[high, low, 0xff])
        });
        let survived = damaged.filter(|served| *served == Some(OBJECTS)).count();
        assert!(end != ".idx" || survived < 65, "an index is needed");
    }
}

#[test]
fn listed_entries_are_packs() {
    let blob = b"\0\x03\0\0\x05hello";
    assert_eq!(pack(blob).unwrap().objects, 1);
    // A byte of a file that the pack does not have; then two of one that it has.
    let thin = b"\0\x07\0\0\x05\xba\x01\x01\x90\x01";
    let received = pack(thin).unwrap();
    assert_eq!((received.objects, received.completed_bases), (1, 1));
    let delta = [&blob[..], b"\x06\0\0\x04\x05\x02\x90\x02"].concat();
    assert_eq!(pack(&delta).unwrap().objects, 2);
    for lying in [
        &b"\x01\x03\0\0\x05hello"[..],
        b"\0\x03\x01\0\x05hello",
        b"\0\x05\0\0\x05hello",
    ] {
        assert!(pack(lying).is_err(), "{lying:?}");
    }
}
