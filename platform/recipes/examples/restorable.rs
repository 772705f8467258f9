//! Reports which share of the bytes in some directories can be restored from a recipe.
//!
//! `cargo run --release -p platform-recipes --example restorable -- DIRECTORY…`

#![expect(clippy::print_stdout, reason = "it prints a table")]

use std::error::Error;
use std::ops::Range;
use std::{env, fs};

use platform_recipes::{Index, Unpacker, is_archive, restore};

/// Any valid stream has a recipe. One that takes more than this part of its file leaves little to save.
const SMALL_RECIPE: usize = 4;

/// Returns the size of a file's recipe, if that restores the file.
fn recipe_size(file: &[u8]) -> Result<usize, Box<dyn Error>> {
    let mut unpacker = Unpacker::new(file.len() as u64);
    let (mut recipe, mut contents) = (Vec::new(), Vec::new());
    for piece in file.chunks(1 << 20) {
        unpacker.push(piece);
        while let Some(output) = unpacker.pull()? {
            recipe.extend(output.recipe);
            contents.extend(output.contents);
        }
    }
    let range = |it: &Range<u64>| it.start as usize..it.end as usize;
    let mut restored = Vec::new();
    for it in Index::decode(&recipe)?.covering(&(0..u64::MAX)) {
        let (recipe, contents) = (&recipe[range(&it.recipe)], &contents[range(&it.contents)]);
        restored.extend(restore(recipe, contents)?);
    }
    match restored == file {
        true => Ok(recipe.len()),
        false => Err("the restored bytes differ".into()),
    }
}

fn main() -> Result<(), Box<dyn Error>> {
    println!(
        "| directory | files | MB | other formats | restored | with a small recipe | recipes |"
    );
    for directory in env::args().skip(1) {
        let [mut files, mut bytes, mut other] = [0; 3];
        let [mut restored, mut small, mut recipes] = [0; 3];
        for entry in fs::read_dir(&directory)? {
            let path = entry?.path();
            let file = fs::read(&path)?;
            (files, bytes) = (files + 1, bytes + file.len());
            if !is_archive(&file) {
                other += file.len();
                continue;
            }
            match recipe_size(&file) {
                Ok(size) => {
                    (restored, recipes) = (restored + file.len(), recipes + size);
                    match size <= file.len() / SMALL_RECIPE {
                        true => small += file.len(),
                        false => eprintln!("{}: a recipe of {size} bytes", path.display()),
                    }
                }
                Err(error) => eprintln!("{}: {error}", path.display()),
            }
        }
        let shares = [other, restored, small, recipes]
            .map(|it| format!("{:.1} %", it as f64 * 100.0 / bytes.max(1) as f64));
        let (megabytes, shares) = (bytes as f64 / 1e6, shares.join(" | "));
        println!("| {directory} | {files} | {megabytes:.1} | {shares} |");
    }
    Ok(())
}
