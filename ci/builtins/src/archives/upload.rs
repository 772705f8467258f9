//! `actions/upload-artifact`.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufWriter, Read, Seek};
use std::path::{Path, PathBuf};

use async_trait::async_trait;
use digest_io::IoWrapper;
use serde_json::json;
use sha2::{Digest, Sha256};
use tokio_util::sync::CancellationToken;
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, DateTime, ZipWriter};

use super::files::{Entries, Guarded, blocking, check_entry, find};
use super::service::{BLOCK_BYTES, Service};
use super::staging::{JobFiles, refusal};
use super::{Inputs, invalid, unknown_input};
use crate::confined::{Dir, Kind, at};
use crate::glob::{Patterns, Search};
use crate::{Builtin, Error, Invocation};

const INPUTS: &str = "name path if-no-files-found retention-days compression-level overwrite \
                      include-hidden-files archive";

/// The size from which a file gets a ZIP64 header, with room for growth by compression.
const LARGE_FILE_BYTES: u64 = 3 << 30;

pub(crate) struct UploadArtifact;

#[async_trait]
impl Builtin for UploadArtifact {
    fn unsupported_input(&self, inputs: &BTreeMap<String, String>) -> Option<String> {
        unknown_input(inputs, INPUTS)
    }

    async fn run(&self, call: &Invocation<'_>) -> Result<(), Error> {
        let inputs = Inputs(call);
        let if_none = inputs.choice("if-no-files-found", &["warn", "error", "ignore"])?;
        let is_zip = inputs.choice("archive", &["true", "false"])? == "true";
        let (days, overwrite) = (inputs.number("retention-days")?, inputs.flag("overwrite")?);
        let level = inputs.number("compression-level")?.unwrap_or(6);
        if level > 9 {
            return Err(invalid("compression-level", &level.to_string(), "0 to 9"));
        }
        let (source, root, files) = find_files(&inputs).await?;
        let (dir, scratch) = (source.dir.clone(), call.job_directory.clone());
        let name = match &files[..] {
            [] => return report_no_files(&inputs, if_none),
            _ if is_zip => inputs.get("name").unwrap_or("artifact").to_owned(),
            [(path, _)] => path
                .file_name()
                .unwrap_or_default()
                .to_string_lossy()
                .into_owned(),
            _ => {
                return Err(Error(format!(
                    "`archive: false` takes one file, but {} match",
                    files.len()
                )));
            }
        };
        call.step.log(&format!(
            "Uploading the artifact {name}, files: {}",
            files.len()
        ));
        let (file, size, digest) = blocking(move |stop| {
            let file = match is_zip {
                true => write_zip(&scratch, &dir, &root, &files, level as i64, stop)?,
                false => dir.open(&files[0].0).map_err(at(&files[0].0))?,
            };
            let mut digest = IoWrapper(Sha256::new());
            let size = io::copy(&mut Guarded::new(&file, stop), &mut digest)?;
            Ok((file, size, hex::encode(digest.0.finalize())))
        })
        .await?;
        source.close().await;

        let service = Service(call);
        if overwrite {
            service.delete_artifact(&name).await?;
        }
        let media_type = if is_zip || name.ends_with(".zip") {
            "application/zip"
        } else {
            "application/octet-stream"
        };
        let create = json!({"name": name, "mime_type": media_type, "retention_days": days});
        let created = service
            .twirp("ArtifactService/CreateArtifact", &create)
            .await?;
        service
            .upload(&created["signed_upload_url"], file, size, BLOCK_BYTES)
            .await?;
        let finalize = json!({"name": name, "size": size, "hash": format!("sha256:{digest}")});
        let finalized = service
            .twirp("ArtifactService/FinalizeArtifact", &finalize)
            .await?;

        let id = finalized["artifact_id"].as_str().unwrap_or_default();
        report_upload(&inputs, id, size, &digest);
        Ok(())
    }
}

fn report_upload(inputs: &Inputs<'_>, id: &str, size: u64, digest: &str) {
    let [server, repository] =
        ["GITHUB_SERVER_URL", "GITHUB_REPOSITORY"].map(|it| inputs.variable(it));
    let url = format!("{server}/{repository}/actions/artifacts/{id}");
    inputs
        .0
        .step
        .log(&format!("Uploaded {size} bytes to {url}"));
    inputs.0.step.set_output("artifact-id", id);
    inputs.0.step.set_output("artifact-url", &url);
    inputs.0.step.set_output("artifact-digest", digest);
}

fn report_no_files(inputs: &Inputs<'_>, if_none: &str) -> Result<(), Error> {
    let paths = inputs.required("path")?.replace('\n', ", ");
    let message = format!("No files were found at {paths}, so no artifact was uploaded");
    match if_none {
        "error" => return Err(Error(message)),
        "warn" => inputs.0.step.warn(&message),
        _ => inputs.0.step.log(&message),
    }
    Ok(())
}

/// Returns the opened paths, the directory that becomes the archive's top, and the files.
async fn find_files<'a>(inputs: &Inputs<'a>) -> Result<(JobFiles<'a>, PathBuf, Entries), Error> {
    let patterns = Patterns::parse(
        inputs.required("path")?,
        &inputs.0.workspace,
        &inputs.0.home,
    )?;
    let roots = patterns.roots();
    let mut source = JobFiles::open(inputs.0, &roots)?;
    let skip_hidden = !inputs.flag("include-hidden-files")?;
    let options = Search {
        follow_links: true,
        skip_hidden,
        ..Search::default()
    };
    let mut files = loop {
        source.fetch(true).await?;
        let entries = find(&source.dir, &patterns, options.clone()).await?;
        // A link that was not followed is broken, or leads where only the job can follow it.
        let mut links = entries.iter().filter(|(_, it)| it.kind == Kind::Link);
        match links.find_map(|(link, _)| refusal(&source.dir, link)) {
            Some(reason) => source.use_stage(reason)?,
            None => break entries,
        }
    };
    files.retain(|(_, it)| it.kind == Kind::File);
    let is_top = |path: &&Path| {
        roots.iter().all(|root| root.starts_with(path))
            && files.iter().all(|(file, _)| file != path)
    };
    let top = roots.first().and_then(|root| root.ancestors().find(is_top));
    Ok((source, top.unwrap_or(Path::new("/")).to_owned(), files))
}

/// Returns a temporary file, at its start, with an archive of the files.
fn write_zip(
    scratch: &Path,
    dir: &Dir,
    root: &Path,
    files: &Entries,
    level: i64,
    stop: &CancellationToken,
) -> io::Result<File> {
    let mut zip = ZipWriter::new(BufWriter::new(tempfile::tempfile_in(scratch)?));
    let options = match level {
        0 => SimpleFileOptions::default().compression_method(CompressionMethod::Stored),
        _ => SimpleFileOptions::default()
            .compression_method(CompressionMethod::Deflated)
            .compression_level(Some(level)),
    };
    for (index, (path, entry)) in files.iter().enumerate() {
        check_entry(index, stop)?;
        let mut add = || {
            let name = path.strip_prefix(root).ok().and_then(Path::to_str);
            let name = name.ok_or_else(|| io::Error::other("its name is not UTF-8"))?;
            let file = dir.open(path)?;
            let size = file.metadata()?.len();
            let options = options
                .unix_permissions(entry.mode)
                .last_modified_time(zip_time(entry.modified.0).unwrap_or_default())
                .large_file(size >= LARGE_FILE_BYTES);
            zip.start_file(name, options)?;
            io::copy(&mut Guarded::new(file.take(size), stop), &mut zip)
        };
        add().map_err(at(path))?;
    }
    let mut file = zip.finish()?.into_inner()?;
    file.rewind().map(|()| file)
}

fn zip_time(seconds: i64) -> Option<DateTime> {
    let time = jiff::tz::Offset::UTC.to_datetime(jiff::Timestamp::from_second(seconds).ok()?);
    let [month, day, hour, minute, second] = [
        time.month(),
        time.day(),
        time.hour(),
        time.minute(),
        time.second(),
    ]
    .map(i8::cast_unsigned);
    DateTime::from_date_and_time(
        time.year().cast_unsigned(),
        month,
        day,
        hour,
        minute,
        second,
    )
    .ok()
}
