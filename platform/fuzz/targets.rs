//! The fuzz targets. Each returns whether its parser accepted the input, and must never panic.

use std::ops::Range;

use platform_recipes::{DamagedRecipe, Index, Unpacker, restore};

type Target = fn(&[u8]) -> bool;

pub(crate) const ALL: [(&str, Target); 2] = [("archives", archives), ("recipes", recipes)];

/// A file that is accepted must come back.
fn archives(file: &[u8]) -> bool {
    let (mut unpacker, mut recipe, mut contents) =
        (Unpacker::new(file.len() as u64), vec![], vec![]);
    unpacker.push(file);
    while let Ok(Some(output)) = unpacker.pull() {
        recipe.extend(output.recipe);
        contents.extend(output.contents);
    }
    if !unpacker.is_done() {
        return false;
    }
    let (index, mut restored) = (Index::decode(&recipe).expect("an index"), Vec::new());
    let at = |range: &Range<u64>| range.start as usize..range.end as usize;
    for it in index.covering(&(0..u64::MAX)) {
        let bytes = restore(&recipe[at(&it.recipe)], &contents[at(&it.contents)]);
        restored.extend(bytes.expect("a valid segment"));
    }
    assert!(restored == file);
    true
}

/// The input is an index, an uncompressed segment, a patch and that segment's contents at once.
fn recipes(input: &[u8]) -> bool {
    if let Ok(index) = Index::decode(input) {
        index.covering(&(1..index.original_length()));
    }
    let frame = zstd::bulk::compress(input, 1).expect("a frame");
    drop(restore(&[&frame, input].concat(), input));
    restore(&frame, input) != Err(DamagedRecipe::Malformed)
}
