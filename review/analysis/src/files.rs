//! Reading the files that a review needs. All functions block.

use frontend_content::decode_path;
use git_id::ObjectId;
use git_pack::ReadError;
use git_services::Services;
use review_findings::{Report, Selection, Target, read_file, walk_changes};
use scan_core::{ChangedFile, MAX_SOURCE_BYTES, SkipReason, Skipped, TextFile};

use crate::limits::{BYTES, DOCUMENT_BYTES, DOCUMENTS, FILES, TREE_ENTRIES};
use crate::settings::Settings;

/// Returns the changed text files that are not ignored, and all changed paths. Adds the files that were
/// left out to the report.
pub(crate) fn changes(
    services: &dyn Services,
    target: &Target,
    settings: &Settings,
    report: &mut Report,
) -> Result<(Vec<ChangedFile>, Vec<String>), ReadError> {
    let selection = Selection {
        wanted: |_| true,
        max_bytes: MAX_SOURCE_BYTES,
    };
    let (ignored, mut files) = (&settings.ignore.1, Vec::new());
    // Source files have a budget of their own, which data files cannot use up.
    let mut budgets = [(0, 0); 2];
    let mut walk = walk_changes(services, (target.base, target.commit), selection, |file| {
        if ignored.is_match(file.path()) {
            return;
        }
        let (count, bytes) = &mut budgets[usize::from(scan_quality::applies_to(file.path()))];
        *count += 1;
        *bytes += file
            .old
            .iter()
            .chain(&file.new)
            .map(|it| it.text().len())
            .sum::<usize>();
        if *count <= FILES && *bytes <= BYTES {
            return files.push(file);
        }
        report.is_partial = true;
        report
            .skipped
            .push(Skipped::new(file.path(), SkipReason::TooLarge));
    })?;
    if report.is_partial {
        let size = BYTES >> 20;
        report.warnings.push(format!(
            "The change exceeds the limit of {FILES} files or {size} MiB."
        ));
    }
    walk.skipped.retain(|file| !ignored.is_match(&file.path));
    let mut paths = Vec::from_iter(walk.paths.iter().cloned());
    paths.sort();
    walk.finish(target, report);
    Ok((files, paths))
}

/// Lists the regular files of a commit.
pub(crate) fn paths(services: &dyn Services, commit: &ObjectId) -> Result<Vec<String>, ReadError> {
    let Some(commit) = services.objects().commit(commit)? else {
        return Ok(Vec::new());
    };
    let entries = services
        .list_tree(&commit.tree, true, TREE_ENTRIES)?
        .entries;
    let files = entries.iter().filter(|entry| entry.mode.is_file());
    Ok(files.map(|entry| decode_path(&entry.path)).collect())
}

/// Reads the wanted files of a commit, those nearest to the root first.
pub(crate) fn documents(
    services: &dyn Services,
    commit: &ObjectId,
    is_wanted: impl Fn(&str) -> bool,
) -> Result<Vec<TextFile>, ReadError> {
    let (mut paths, mut files) = (paths(services, commit)?, Vec::new());
    paths.retain(|path| is_wanted(path) && !scan_core::is_vendored_path(path));
    paths.sort_by_key(|path| path.matches('/').count());
    for path in paths.iter().take(DOCUMENTS) {
        files.extend(
            read_file(services.objects(), commit, path, DOCUMENT_BYTES)?.and_then(Result::ok),
        );
    }
    Ok(files)
}

/// Moves the files that the attributes of a trusted commit mark as generated to the report.
pub(crate) fn without_generated(
    services: &dyn Services,
    commit: &ObjectId,
    files: Vec<ChangedFile>,
    report: &mut Report,
) -> Result<Vec<ChangedFile>, ReadError> {
    let Some(commit) = services.objects().commit(commit)? else {
        return Ok(files);
    };
    let mut kept = Vec::new();
    for file in files {
        match git_services::is_generated(services.objects(), &commit.tree, file.path().as_bytes())?
        {
            true => report
                .skipped
                .push(Skipped::new(file.path(), SkipReason::Generated)),
            false => kept.push(file),
        }
    }
    Ok(kept)
}
