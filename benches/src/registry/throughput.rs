//! Request rates and transfer speeds. The servers take turns within each round, since the machine is noisy.

use std::time::Instant;

use jepsen::harness::serve;

use super::client::{Content, Image, pull};
use super::{Options, servers};
use crate::clients::request_rate;
use crate::report::{Goal, Report};

const SMALL_BLOB_BYTES: usize = 4 << 10;

/// The name, unit and target ratio of each figure, in the order that [`round`] returns them.
const FIGURES: [(&str, &str, f64); 5] = [
    ("manifest pulls by tag, 16 clients", "/s", 5.0),
    ("4 KiB blob pulls, 16 clients", "/s", 5.0),
    ("layer push", "MB/s", 1.2),
    ("layer pull, second", "MB/s", 1.2),
    ("layer pull, third", "MB/s", 1.2),
];

pub(super) fn measure(options: &Options) -> anyhow::Result<()> {
    let directory = tempfile::tempdir()?;
    let devflow = serve("devflow", directory.path())?;
    let ours = servers::devflow(&devflow)?;
    let mut peers = vec![(
        "docker-registry",
        servers::docker_registry(directory.path())?,
    )];
    match &options.gitea {
        Some(program) => peers.push(("Gitea", servers::gitea(program, directory.path())?)),
        None => println!("Gitea is skipped: pass --gitea PATH"),
    }
    let mut results = vec![Vec::new(); peers.len()];
    for number in 0..options.rounds {
        let (tag, small) = (format!("v{number}"), Content::random(SMALL_BLOB_BYTES)?);
        let layer = Content::random(options.layer_mib << 20)?;
        let our_figures = round(&ours, &tag, &small, &layer)?;
        for ((_, (_, image)), rounds) in peers.iter().zip(&mut results) {
            rounds.push((our_figures, round(image, &tag, &small, &layer)?));
        }
    }
    for ((name, _), rounds) in peers.iter().zip(results) {
        let title = format!(
            "Registry beside {name}, layers of {} MiB",
            options.layer_mib
        );
        let mut report = Report::new(&title, "DevFlow", name);
        for (index, (what, unit, target)) in FIGURES.into_iter().enumerate() {
            let pairs = rounds
                .iter()
                .map(|(ours, theirs)| (ours[index], theirs[index]));
            report.pairs(what, unit, &pairs.collect::<Vec<_>>(), Goal::Least(target));
        }
        report.print();
    }
    Ok(())
}

fn round(image: &Image, tag: &str, small: &Content, layer: &Content) -> anyhow::Result<[f64; 5]> {
    let speed = |transfer: fn(&Image, &Content) -> anyhow::Result<()>| {
        let started = Instant::now();
        transfer(image, layer)?;
        anyhow::Ok(layer.bytes.len() as f64 / 1e6 / started.elapsed().as_secs_f64())
    };
    let manifest = image.push(tag, &[small])?;
    let manifests = rate(image, &image.manifest_path(tag), &manifest)?;
    let blobs = rate(image, &image.blob_path(small), small)?;
    let push = speed(Image::push_blob)?;
    // A node's first read bypasses the page cache, so the second pull fills it and the third is served from it.
    image.pull_blob(layer)?;
    let (second, third) = (speed(Image::pull_blob)?, speed(Image::pull_blob)?);
    Ok([manifests, blobs, push, second, third])
}

fn rate(image: &Image, path: &str, content: &Content) -> anyhow::Result<f64> {
    request_rate(
        || image.connect(),
        |connection| pull(connection, path, content),
    )
}
