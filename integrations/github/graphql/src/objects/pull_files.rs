//! The files that pull requests change.

use frontend_content::decode_path;
use git_services::{FileChange, FileDiff, LineOptions, Services};
use git_store::View;
use review_reviews::{ViewedFiles, file_version};

use super::{PullNode, by_repository};
use crate::engine::{Field, Record, Result, Value};

#[boxed::future]
pub(super) async fn load(items: &[&PullNode], field: &Field<'_>) -> Result<Vec<Value>> {
    let (cx, paging) = (field.cx, field.paging()?);
    let mut values = vec![Value::Null; items.len()];
    let groups = by_repository(items.iter().map(|it| &it.repository));
    for (repository, indexes) in groups {
        let view = View::open(&cx.state.git, repository).await?;
        for index in indexes {
            cx.budget.load(1)?;
            let analysis = items[index].pull.analysis.clone();
            let viewed = match field.selects_of_items("viewerViewedState") {
                true => {
                    cx.reviews()
                        .viewed_files(&cx.viewer, &items[index].pull)
                        .await?
                }
                false => ViewedFiles::default(),
            };
            let page = view.run(move |services| {
                let counts_only = LineOptions {
                    most_bytes: 0,
                    ..LineOptions::default()
                };
                let (changes, mut files) = (analysis.changes(services)?, Vec::new());
                for offset in paging.range(changes.len() as u64) {
                    let change = &changes[offset as usize];
                    files.push(file(
                        change,
                        &services.diff_file(change, &counts_only)?,
                        &viewed,
                    ));
                }
                Ok(paging.page(files, changes.len() as u64))
            });
            let page: Result<Record> = page.await.map_err(Into::into);
            values[index] = page.into();
        }
    }
    Ok(values)
}

fn file(change: &FileChange, diff: &FileDiff, viewed: &ViewedFiles) -> Value {
    let kind = match (&change.before, &change.after) {
        (None, _) => "ADDED",
        (_, None) => "DELETED",
        _ if change.similarity.is_some() => "RENAMED",
        _ => "MODIFIED",
    };
    let is_viewed = viewed.contains(&decode_path(change.path()), &file_version(change));
    Record::new()
        .with(
            "viewerViewedState",
            if is_viewed { "VIEWED" } else { "UNVIEWED" },
        )
        .with("path", decode_path(change.path()))
        .with("additions", diff.added)
        .with("deletions", diff.removed)
        .with("changeType", kind)
        .into()
}
