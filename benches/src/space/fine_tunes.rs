//! Variants of a model that differ from it in their last layers.

use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use serde_json::{Map, Value};

use crate::registry::client::Content;

const COUNT: usize = 5;

/// Writes fine-tunes of a safetensors file with 32-bit weights. Training moves every weight of the
/// last layer and the head a little, so their low 16 bits are replaced by random ones.
pub(super) fn write(model: &Path, directory: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let mut bytes = fs::read(model).with_context(|| format!("read {}", model.display()))?;
    let trained = trained_tensors(&bytes).context("read the safetensors header")?;
    let share = trained.iter().map(Range::len).sum::<usize>() * 100 / bytes.len();
    println!("Each fine-tune changes {share} % of the model.");
    let mut files = Vec::new();
    for number in 0..COUNT {
        for range in &trained {
            let tensor = bytes
                .get_mut(range.clone())
                .context("the file is cut short")?;
            let noise = Content::random(tensor.len() / 2)?.bytes;
            for (weight, noise) in tensor
                .as_chunks_mut::<4>()
                .0
                .iter_mut()
                .zip(noise.as_chunks::<2>().0)
            {
                weight[..2].copy_from_slice(noise);
            }
        }
        let file = directory.join(format!("fine-tune-{number}.safetensors"));
        fs::write(&file, &bytes)?;
        files.push(file);
    }
    Ok(files)
}

/// Returns the byte ranges of the head and of the layer with the highest number.
fn trained_tensors(bytes: &[u8]) -> anyhow::Result<Vec<Range<usize>>> {
    let (length, rest) = bytes.split_first_chunk().context("the file is too short")?;
    let length = usize::try_from(u64::from_le_bytes(*length))?;
    let header = rest.get(..length).context("the file is cut short")?;
    let tensors: Map<String, Value> = serde_json::from_slice(header)?;
    let layer = |name: &str| name.split('.').find_map(|part| part.parse::<u32>().ok());
    let last = tensors.keys().filter_map(|name| layer(name)).max();
    ensure!(last.is_some(), "no tensor belongs to a numbered layer");
    let is_head = |name: &str| ["pooler", "classifier"].iter().any(|it| name.contains(it));
    let mut ranges = Vec::new();
    for (name, tensor) in &tensors {
        if layer(name) == last || is_head(name) {
            ensure!(tensor["dtype"] == "F32", "{name} is not F32");
            let [start, end]: [usize; 2] = serde_json::from_value(tensor["data_offsets"].clone())?;
            ranges.push(8 + length + start..8 + length + end);
        }
    }
    Ok(ranges)
}
