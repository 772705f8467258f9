use std::cmp::Reverse;

use git_pack::{Kind, Objects, ReadError};
use git_serve::Reference;
use git_store::{View, ViewError};

/// Lists the tags, newest first. Tags of the same second are in descending order of version.
#[boxed::future]
pub async fn tags_newest_first(view: &View) -> Result<Vec<Reference>, ViewError> {
    let tags = view.refs().beginning_with("refs/tags/").to_vec();
    if tags.len() < 2 {
        return Ok(tags);
    }
    let sorted = view.read(move |objects| {
        let mut dated = Vec::with_capacity(tags.len());
        for tag in tags {
            dated.push((creation_time(objects, &tag)?, tag));
        }
        dated.sort_by_cached_key(|(time, tag)| Reverse((*time, version_key(tag.name.as_str()))));
        Ok(dated.into_iter().map(|(_, tag)| tag).collect())
    });
    sorted.await
}

/// Returns the tagger's time, or else that of the tagged commit.
fn creation_time(objects: &Objects, tag: &Reference) -> Result<i64, ReadError> {
    if tag.peeled.is_some()
        && let Some(annotated) = objects.tag(&tag.id)?
        && annotated.tagger.time != 0
    {
        return Ok(annotated.tagger.time);
    }
    let tip = tag.peeled.unwrap_or(tag.id);
    let commit = match objects.header(&tip)? {
        Some(header) if header.kind == Kind::Commit => objects.commit(&tip)?,
        _ => None,
    };
    Ok(commit.map_or(0, |commit| commit.committer.time))
}

/// Returns a sort key by which `v10` follows `v9`: runs of digits are compared by length first.
pub fn version_key(name: &str) -> Vec<(usize, Vec<u8>)> {
    let bytes = name.as_bytes();
    let runs = bytes.chunk_by(|one, next| one.is_ascii_digit() == next.is_ascii_digit());
    let digits = |run: &[u8]| run.iter().filter(|byte| byte.is_ascii_digit()).count();
    runs.map(|run| (digits(run), run.to_vec())).collect()
}
