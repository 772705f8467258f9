//! Unpacking and restoring, with the libraries that write archives.

#![expect(clippy::unwrap_used, reason = "test helpers fail by panicking")]

mod formats;
mod fuzz;
mod golden;
mod samples;

use std::ops::Range;

use platform_recipes::{
    AnchorFinder, DamagedRecipe, Index, Output, Unpacker, Unsupported, restore,
};

fn run(mut unpacker: Unpacker, file: &[u8], piece: usize) -> Result<Output, Unsupported> {
    let mut all = Output::default();
    for piece in file.chunks(piece) {
        unpacker.push(piece);
        while let Some(output) = unpacker.pull()? {
            all.contents.extend(output.contents);
            all.recipe.extend(output.recipe);
        }
    }
    assert!(unpacker.is_done());
    Ok(all)
}

fn unpack(file: &[u8]) -> Result<Output, Unsupported> {
    run(Unpacker::new(file.len() as u64), file, 1 << 20)
}

/// Returns a recipe that restores a file from other contents, with those.
fn patched(file: &[u8], base: Vec<u8>) -> Output {
    let (mut unpacker, mut finder) = (Unpacker::new(file.len() as u64), AnchorFinder::default());
    unpacker.push(file);
    finder.push(&base);
    let (anchors, mut recipe) = (finder.finish(), Vec::new());
    while let Some(mut output) = unpacker.pull().unwrap() {
        let range = anchors.closest(&output.contents);
        let bytes = &base[range.start as usize..range.end as usize];
        unpacker.patch(&mut output, range.start, bytes);
        recipe.extend(output.recipe);
    }
    Output {
        contents: base,
        recipe,
    }
}

fn restore_all(Output { contents, recipe }: &Output) -> Result<Vec<u8>, DamagedRecipe> {
    let (index, mut file) = (Index::decode(recipe)?, Vec::new());
    let part = |bytes: &[u8], range: &Range<u64>| {
        let part = bytes.get(range.start as usize..range.end as usize);
        part.map(<[u8]>::to_vec).ok_or(DamagedRecipe::Malformed)
    };
    for it in index.covering(&(0..u64::MAX)) {
        let restored = restore(&part(recipe, &it.recipe)?, &part(contents, &it.contents)?)?;
        file.extend(restored);
    }
    Ok(file)
}

/// Unpacks a file, and checks that it comes back.
fn round_trip(file: &[u8]) -> Output {
    let output = unpack(file).unwrap();
    assert!(restore_all(&output).unwrap() == file);
    output
}
