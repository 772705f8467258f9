//! The settings that apply to a pull request. An error in the base branch's file never relaxes them.

use git_id::ObjectId;
use git_pack::ReadError;
use git_services::{LogOptions, Services};
use review_findings::read_file;

use crate::limits::CONFIG_BYTES;
use crate::settings::{ConfigError, Settings};

/// The most changes of the file's directory that are searched for a valid version.
const SEARCHED_VERSIONS: usize = 100;

/// Reads the settings at the base branch's tip. For a faulty file, they are those of its last valid version.
pub(crate) fn read(
    services: &dyn Services,
    tip: &ObjectId,
    merge_base: &ObjectId,
    head: &ObjectId,
) -> Result<(Settings, Option<ConfigError>), ReadError> {
    let objects = services.objects();
    let mut error = match Settings::read(objects, tip)? {
        (_, Some(error)) => error,
        valid => return Ok(valid),
    };
    let mut settings = last_valid(services, tip, &error.file)?;
    let file = read_file(objects, tip, &error.file, CONFIG_BYTES)?.and_then(Result::ok);
    if file.is_none_or(|file| may_block(file.text())) {
        (settings.enabled, settings.blocking) = (true, true);
    }
    let is_faulty = |commit| Settings::read(objects, commit).map(|it| it.1.is_some());
    error.is_repaired = is_faulty(merge_base)? && !is_faulty(head)?;
    Ok((settings, Some(error)))
}

fn last_valid(services: &dyn Services, tip: &ObjectId, file: &str) -> Result<Settings, ReadError> {
    let options = LogOptions {
        path: file.split('/').next().unwrap_or(file).into(),
        limit: SEARCHED_VERSIONS,
        ..LogOptions::default()
    };
    let (log, objects) = (services.log(tip, &options)?, services.objects());
    for change in &log.commits {
        // The parent is read, because the change may have renamed the directory.
        let parent = objects
            .commit(change)?
            .and_then(|it| it.parents.first().copied());
        if let Some(parent) = parent
            && let (settings, None) = Settings::read(objects, &parent)?
        {
            return Ok(settings);
        }
    }
    let mut defaults = Settings::default();
    defaults.blocking = log.more;
    Ok(defaults)
}

/// Returns whether a text that cannot be parsed gives `blocking` any value but false.
fn may_block(text: &str) -> bool {
    let text = text.to_lowercase();
    let lines = text.lines().filter_map(|line| line.split('#').next());
    lines
        .flat_map(|line| line.split("blocking").skip(1))
        .any(|rest| {
            let mut words = rest.split(|it: char| !it.is_alphanumeric());
            match words.find(|it| !it.is_empty()) {
                Some("false" | "no" | "off") => false,
                Some("true") => true,
                _ => rest
                    .trim_start_matches([' ', '"', '\''])
                    .starts_with([':', '=']),
            }
        })
}
