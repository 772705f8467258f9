//! A review as the text of a mail.

use domain::DbError;
use platform_db::{Db, sql};

/// The most comments in one mail, the characters of each, and the lines of code that it quotes.
const COMMENTS: usize = 50;
const COMMENT_CHARS: usize = 4000;
const QUOTED_LINES: usize = 6;

pub(crate) async fn of(db: &Db, review: i64) -> Result<String, DbError> {
    let mut parts: Vec<String> = db
        .fetch_all(sql!(
            "SELECT body FROM reviews WHERE id = $1 AND body <> ''",
            review
        ))
        .await?;
    let select = format!(
        "SELECT t.path, t.end_line, substr(t.quoted, 1, {COMMENT_CHARS}) AS quoted, substr(c.body, 1, {COMMENT_CHARS}) AS body \
         FROM review_comments c JOIN review_threads t ON t.id = c.thread_id WHERE c.review_id = $1 ORDER BY c.ordinal LIMIT $2"
    );
    let comments: Vec<(String, u32, String, String)> =
        db.fetch_all(sql!(select, review, COMMENTS + 1)).await?;
    for (path, line, quoted, body) in comments.iter().take(COMMENTS) {
        let quoted = String::from_iter(
            quoted
                .lines()
                .take(QUOTED_LINES)
                .flat_map(|it| ["> ", it, "\n"]),
        );
        let cut = if body.chars().count() == COMMENT_CHARS {
            "…"
        } else {
            ""
        };
        parts.push(format!("{path}, line {line}:\n{quoted}{body}{cut}"));
    }
    parts.extend((comments.len() > COMMENTS).then(|| "The page has more comments.".to_owned()));
    Ok(parts.join("\n\n"))
}
