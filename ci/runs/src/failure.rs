//! The part of a log that shows why its job failed.

/// Returns the last lines of a job's failed step. The runner has masked their secrets.
#[boxed::future]
pub async fn failing_lines(
    logs: &ci_logs::Logs,
    job: &ci_engine::Job,
    count: u64,
) -> Option<String> {
    let failed = crate::sections(job)
        .into_iter()
        .find(|it| it.state == crate::State::Done(ci_engine::Conclusion::Failure))?;
    let end = failed.rows.end.min(logs.read(job, 0, 1).await.ok()?.total);
    let from = end.saturating_sub(count).max(failed.rows.start);
    let rows = logs
        .read(job, from, end.checked_sub(from)? as usize)
        .await
        .ok()?
        .rows;
    Some(
        Vec::from_iter(
            rows.iter()
                .map(|it| plain(&it.text))
                .filter(|it| !it.is_empty()),
        )
        .join("\n"),
    )
}

/// Removes a line's colours and its marker, such as `##[error]`.
fn plain(line: &str) -> String {
    let line = line
        .strip_prefix("##[")
        .and_then(|it| it.split_once(']'))
        .map_or(line, |it| it.1);
    let mut parts = line.split('\x1b');
    let first = parts.next().unwrap_or_default();
    let rest = parts.map(|it| it.split_once(char::is_alphabetic).map_or("", |it| it.1));
    [first]
        .into_iter()
        .chain(rest)
        .flat_map(str::chars)
        .take(300)
        .collect()
}
