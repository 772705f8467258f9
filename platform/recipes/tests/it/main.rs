//! Unpacking and restoring, with the libraries that write archives.

#![expect(clippy::unwrap_used, reason = "test helpers fail by panicking")]

mod formats;
mod fuzz;
mod golden;
mod samples;

use std::ops::Range;

use platform_recipes::{DamagedRecipe, Index, Output, Unpacker, Unsupported, restore};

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
