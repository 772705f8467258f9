//! Recipes of format 1, for archives that real encoders made of [`plain`]. `tests/golden/README.md` lists them.

use std::fs;

use platform_recipes::Output;

use crate::samples::text;
use crate::{restore_all, round_trip};

const ENCODERS: [&str; 10] = [
    "zlib-6", "zlib-9", "node-6", "node-9", "go1.24-1", "go1.24-6", "go1.27-1", "go1.27-6",
    "pgzip-5", "pgzip-1",
];

/// The bytes of a stream that is not tar go to the recipe up to here.
const FIRST_RECORD: usize = 512;

fn plain() -> Vec<u8> {
    text(7, 150_000)
}

fn stored(encoder: &str) -> Output {
    Output {
        recipe: fs::read(format!("tests/golden/{encoder}.recipe")).unwrap(),
        contents: plain().split_off(FIRST_RECORD),
    }
}

/// A recipe holds the hash of its archive, so this fails if the output of a model changes.
#[test]
fn stored_recipes_restore_their_archives() {
    for encoder in ENCODERS {
        let file = restore_all(&stored(encoder)).unwrap();
        let unpacked = std::io::read_to_string(flate2::read::GzDecoder::new(&file[..]));
        assert!(unpacked.unwrap().as_bytes() == plain(), "{encoder}");
    }
}

#[test]
fn a_stored_recipe_of_two_segments_restores_its_archive() {
    let plain = text(7, 2_200_000);
    let output = Output {
        contents: plain[FIRST_RECORD..].to_vec(),
        ..stored("segments")
    };
    let file = restore_all(&output).unwrap();
    let unpacked = std::io::read_to_string(flate2::read::GzDecoder::new(&file[..]));
    assert!(unpacked.unwrap().as_bytes() == plain);
}

#[test]
fn a_stored_patch_restores_its_archive() {
    let mut output = stored("patch");
    output.contents.drain(20_000..30_000);
    assert!(restore_all(&output).unwrap() == restore_all(&stored("zlib-6")).unwrap());
}

#[test]
fn each_encoder_has_a_model_that_fits() {
    for encoder in ENCODERS {
        let file = restore_all(&stored(encoder)).unwrap();
        let recipe = round_trip(&file).recipe.len();
        assert!(recipe * 25 < file.len(), "{encoder}: {recipe} bytes");
    }
}
