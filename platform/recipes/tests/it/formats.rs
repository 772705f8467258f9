use platform_recipes::{Index, Unpacker, Unsupported};
use proptest::collection::vec;
use proptest::prelude::*;

use crate::samples::{gzip, noise, tar, text, zip};
use crate::{patched, restore_all, round_trip, run, unpack};

fn piece() -> impl Strategy<Value = Vec<u8>> {
    let length = prop_oneof![0..4_usize, 0..600_usize, 0..90_000_usize];
    (0..3, any::<u64>(), length).prop_map(|(kind, seed, length)| match kind {
        0 => text(seed, length),
        1 => noise(seed, length),
        _ => vec![seed as u8; length],
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn a_gzip_file_comes_back_however_it_arrives(level in 0..10_u32, pieces in vec(piece(), 1..5), step in 500..70_000_usize) {
        let file = gzip(level, &pieces);
        let output = run(Unpacker::new(file.len() as u64), &file, step).unwrap();
        prop_assert!(restore_all(&output).unwrap() == file);
        let quick = run(Unpacker::without_recipe(file.len() as u64), &file, file.len()).unwrap();
        prop_assert!(quick.contents == output.contents && quick.recipe.is_empty());
    }

    #[test]
    fn a_zip_file_comes_back_and_its_contents_are_its_members(is_stream: bool, is_large: bool, members in vec(piece(), 1..7)) {
        prop_assert!(round_trip(&zip(is_stream, is_large, &members)).contents == members.concat());
    }

    #[test]
    fn a_file_comes_back_from_any_base(is_zip: bool, pieces in vec(piece(), 1..4), other in piece()) {
        let file = if is_zip { zip(false, false, &pieces) } else { gzip(6, &pieces) };
        for base in [[&other[..], &pieces[0]].concat(), other] {
            prop_assert!(restore_all(&patched(&file, base)).unwrap() == file);
        }
    }

    #[test]
    fn a_changed_file_is_refused_or_comes_back(is_zip: bool, seed: u64, changes in vec(any::<(usize, u8)>(), 1..4)) {
        let data = [text(seed, 3000), text(seed, 40)];
        let mut file = if is_zip { zip(true, false, &data) } else { gzip(6, &data) };
        for (at, byte) in changes {
            let at = at % file.len();
            file[at] ^= byte;
        }
        if let Ok(output) = unpack(&file) {
            prop_assert!(restore_all(&output).unwrap() == file);
        }
    }
}

#[test]
fn a_changed_recipe_or_changed_contents_never_restore_other_bytes() {
    let file = gzip(6, &[text(1, 2000)]);
    let mut output = round_trip(&file);
    for at in 0..output.recipe.len() {
        for bit in [1, 16, 128] {
            output.recipe[at] ^= bit;
            let restored = restore_all(&output);
            // The caller compares the length, which only the index states.
            assert!(
                restored.iter().all(|it| *it == file || it.is_empty()),
                "{at}"
            );
            output.recipe[at] ^= bit;
        }
    }
    output.contents[100] ^= 1;
    restore_all(&output).unwrap_err();
}

#[test]
fn segments_end_inside_streams_members_and_bytes() {
    let data = [text(1, 3 << 20), noise(2, 100), noise(3, 4 << 20)];
    let many = vec![text(4, 30); 5000];
    for file in [
        gzip(2, &data),
        zip(false, false, &data),
        zip(true, false, &many),
    ] {
        let index = Index::decode(&round_trip(&file).recipe).unwrap();
        assert_eq!(index.original_length(), file.len() as u64);
        assert!(index.covering(&(0..u64::MAX)).len() > 2);
        let middle = file.len() as u64 / 2;
        let [found] = index.covering(&(middle..middle + 1)) else {
            panic!("one segment has a byte");
        };
        assert!(found.original.contains(&middle));
    }
}

#[test]
fn a_patch_finds_its_place_in_a_large_base() {
    let mut data = noise(1, 4 << 20);
    let base = [noise(2, 9 << 20), data.clone(), noise(3, 1 << 20)].concat();
    data.iter_mut().step_by(5000).for_each(|byte| *byte ^= 1);
    let file = gzip(1, &[data]);
    let output = patched(&file, base);
    assert!(
        output.recipe.len() < file.len() / 50,
        "{}",
        output.recipe.len()
    );
    assert!(restore_all(&output).unwrap() == file);
}

#[test]
fn rebuilds_have_equal_contents() {
    let build = |time: u8| {
        let compiled = [vec![time; 16], text(2, 700)].concat();
        let files = [
            ("app/main.py".to_owned(), text(1, 5000)),
            ("app/main.pyc".to_owned(), compiled.clone()),
            (format!("{}main.pyc", "deep/".repeat(30)), compiled),
            ("app/empty".to_owned(), Vec::new()),
        ];
        round_trip(&gzip(time.into(), &[tar(time.into(), &files)])).contents
    };
    assert!(build(1) == [text(1, 5000), text(2, 700), text(2, 700)].concat());
    assert!(build(1) == build(9));
}

#[test]
fn odd_files_and_bombs_get_no_recipe() {
    let data = [text(1, 9000)];
    for file in [gzip(6, &data), zip(false, false, &data)] {
        for length in [2, 20, file.len() / 2, file.len() - 1] {
            assert_eq!(unpack(&file[..length]).unwrap_err(), Unsupported::Truncated);
        }
        for tail in [&file[..], b"\0", b"garbage"] {
            let longer = [&file, tail].concat();
            assert_eq!(unpack(&longer).unwrap_err(), Unsupported::TrailingBytes);
        }
    }
    assert_eq!(unpack(&data[0]).unwrap_err(), Unsupported::Malformed);
    let zeros = [vec![0; 24 << 20]];
    for bomb in [gzip(6, &zeros), zip(false, false, &zeros)] {
        let unpacker = Unpacker::without_recipe(bomb.len() as u64);
        assert_eq!(
            run(unpacker, &bomb, 4096).unwrap_err(),
            Unsupported::TooLarge
        );
    }
}
