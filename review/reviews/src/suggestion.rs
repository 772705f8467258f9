//! Suggested changes: finding them in comments, and committing them to the head branch.

use std::collections::{BTreeMap, HashMap};
use std::ops::Range;

use domain::accounts::NO_REPLY_SUFFIX;
use domain::{AccountId, Repository, Viewer};
use encoding_rs::{Encoding, UTF_16BE, UTF_16LE};
use frontend_content::{decode_path, read_blob};
use frontend_core::new_commit::{self, NewCommit, signature};
use frontend_markup::text::decode;
use git_id::ObjectId;
use git_services::limits::DIFF_BYTES;
use git_services::{EditError, FileAction, FileEdit, edit_files};
use git_store::CommitWriteError;
use platform_db::{SqlBuilder, sql};
use review_pulls::Pull;

use crate::error::{Result, ReviewError};
use crate::limits::SUGGESTIONS_PER_COMMIT;
use crate::reviews::check_message;
use crate::span::changed_files;
use crate::{CommentId, ReviewComment, Reviews, Side, Span, Thread};

const OUTDATED: ReviewError =
    ReviewError::Conflict("the suggestion is outdated: its lines have changed");

/// Lines of a file, counted from 0, and the text that replaces them.
type Replacement = (Range<usize>, String);

/// The first `suggestion` code block of a comment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Suggestion<'a> {
    /// The Markdown above the block.
    pub before: &'a str,
    /// The lines that replace those of the thread, each with a line feed.
    pub text: String,
    /// The Markdown below the block.
    pub after: &'a str,
}

/// Splits a line that opens or closes a code block into its indentation, its fence and the rest.
fn fence(line: &str) -> Option<(usize, &str, &str)> {
    let text = line.trim_start_matches(' ');
    let mark = text
        .chars()
        .next()
        .filter(|mark| matches!(mark, '`' | '~'))?;
    let (fence, rest) = text.split_at(text.len() - text.trim_start_matches(mark).len());
    let indent = line.len() - text.len();
    (indent < 4 && fence.len() >= 3 && !rest.contains('`')).then(|| (indent, fence, rest.trim()))
}

impl<'a> Suggestion<'a> {
    /// Finds the block in a comment. One in a quotation or in another block does not count.
    pub fn parse(body: &'a str) -> Option<Self> {
        let (mut open, mut text, mut end) = (None, String::new(), 0);
        for line in body.split_inclusive('\n') {
            let start = end;
            end += line.len();
            match (open, fence(line.trim_start_matches('\u{feff}'))) {
                (None, found) => open = found.map(|fence| (start, fence)),
                (Some((start, (_, opening, info))), Some((_, closing, "")))
                    if closing.starts_with(opening) =>
                {
                    if info.eq_ignore_ascii_case("suggestion") {
                        return Some(Self {
                            before: &body[..start],
                            text,
                            after: &body[end..],
                        });
                    }
                    (open, text) = (None, String::new());
                }
                (Some((_, (indent, ..))), _) => {
                    let spaces = line.len() - line.trim_start_matches(' ').len();
                    text.extend([
                        line[spaces.min(indent)..].trim_end_matches(['\r', '\n']),
                        "\n",
                    ]);
                }
            }
        }
        None
    }
}

/// Replaces lines, which must be in order, and keeps the line endings and a missing final newline.
fn replace_lines(text: &str, replacements: &[Replacement]) -> Option<String> {
    let lines: Vec<&str> = text.split_inclusive('\n').collect();
    let (mut output, mut next) = (String::new(), 0);
    for (range, replacement) in replacements {
        output.extend(lines.get(next..range.start)?.iter().copied());
        let sample = lines
            .get(..range.end)?
            .iter()
            .rfind(|line| line.ends_with('\n'));
        let ending = if sample.is_some_and(|line| line.ends_with("\r\n")) {
            "\r\n"
        } else {
            "\n"
        };
        output += &replacement.replace('\n', ending);
        next = range.end;
    }
    output.extend(lines[next..].iter().copied());
    if let Some(rest) = output.strip_suffix('\n').filter(|_| !text.ends_with('\n')) {
        output.truncate(rest.strip_suffix('\r').unwrap_or(rest).len());
    }
    Some(output)
}

/// Replaces lines of a file in its own encoding. Returns `None` if that would lose a character.
fn rewrite(content: &[u8], replacements: &[Replacement]) -> Option<Vec<u8>> {
    let decoded = decode(content)?;
    let encoding = Encoding::for_label(decoded.encoding.as_bytes())?;
    let encode = |text: &str| -> Option<Vec<u8>> {
        if encoding == UTF_16LE || encoding == UTF_16BE {
            let bytes = if encoding == UTF_16LE {
                u16::to_le_bytes
            } else {
                u16::to_be_bytes
            };
            return Some(text.encode_utf16().flat_map(bytes).collect());
        }
        let (bytes, _, is_lossy) = encoding.encode(text);
        (!is_lossy).then(|| bytes.into_owned())
    };
    let byte_order_mark = content.strip_suffix(encode(&decoded.text)?.as_slice())?;
    let text = encode(&replace_lines(&decoded.text, replacements)?)?;
    Some([byte_order_mark, &text].concat())
}

/// Finds the wanted comments, each once, and checks their versions.
fn choose<'a>(
    threads: &'a [Thread],
    wanted: &[(CommentId, Option<String>)],
) -> Result<Vec<(&'a Thread, &'a ReviewComment)>> {
    let mut chosen = BTreeMap::new();
    for (id, version) in wanted {
        let find =
            |thread: &'a Thread| Some((thread, thread.comments.iter().find(|it| it.id == *id)?));
        let (thread, comment) = threads
            .iter()
            .find_map(find)
            .ok_or(ReviewError::NOT_FOUND)?;
        if version
            .as_ref()
            .is_some_and(|seen| *seen != comment.version())
        {
            return Err(ReviewError::Conflict(
                "the suggestion was edited meanwhile; read it again",
            ));
        }
        chosen.insert(*id, (thread, comment));
    }
    Ok(chosen.into_values().collect())
}

/// Collects the replacements of each file, in order.
fn plan(chosen: &[(&Thread, &ReviewComment)]) -> Result<BTreeMap<String, Vec<Replacement>>> {
    let mut files: BTreeMap<String, Vec<Replacement>> = BTreeMap::new();
    for (thread, comment) in chosen {
        let suggestion = Suggestion::parse(&comment.body)
            .filter(|_| thread.side == Side::New && !thread.is_on_file && !comment.is_pending);
        let Some(suggestion) = suggestion else {
            let rule = format!(
                "`comments`: {} is not a submitted suggestion for new lines",
                comment.id
            );
            return Err(ReviewError::invalid("comments", rule));
        };
        if comment.applied_commit.is_some() {
            return Err(ReviewError::Conflict("the suggestion is already applied"));
        }
        let position = thread.position.as_ref().ok_or(OUTDATED)?;
        let lines = position.start_line as usize - 1..position.end_line as usize;
        files
            .entry(position.path.clone())
            .or_default()
            .push((lines, suggestion.text));
    }
    for replacements in files.values_mut() {
        replacements.sort_by_key(|(lines, _)| lines.start);
        if replacements
            .windows(2)
            .any(|pair| pair[0].0.end > pair[1].0.start)
        {
            return Err(ReviewError::Conflict(
                "two suggestions change the same line; choose one of them",
            ));
        }
    }
    Ok(files)
}

impl Reviews {
    /// Applies the suggestions of comments as one commit on the head branch, and resolves their
    /// threads. Returns the commit. An empty message gets a default. A comment that comes with a
    /// [version](ReviewComment::version) must still have it.
    #[boxed::future]
    pub async fn apply_suggestions(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
        wanted: &[(CommentId, Option<String>)],
        message: &str,
    ) -> Result<ObjectId> {
        let actor = self.participant(viewer, repository, pull).await?;
        let head = self.pulls.head_branch(viewer, repository, pull).await?;
        let (writer, user) = head
            .writer
            .zip(viewer.user())
            .ok_or(ReviewError::FORBIDDEN)?;
        if !pull.is_open() {
            return Err(ReviewError::Conflict("the pull request is closed"));
        }
        let ids: &Vec<CommentId> = &wanted.iter().map(|(id, _)| *id).collect();
        if ids.is_empty() || ids.len() > SUGGESTIONS_PER_COMMIT {
            return Err(ReviewError::invalid(
                "comments",
                format!("`comments`: choose 1 to {SUGGESTIONS_PER_COMMIT} suggestions"),
            ));
        }
        let threads = self
            .load_threads(pull, Some(actor), Some(ids.as_slice()))
            .await?;
        let threads = self.locate(repository, threads, Span::of(pull)).await?;
        let chosen = choose(&threads, wanted)?;
        let edits = self
            .file_edits(repository, Span::of(pull), plan(&chosen)?)
            .await?;
        let message = self.commit_message(message, actor, &chosen).await?;
        let commit = NewCommit {
            branch: Some(pull.head_branch.clone()),
            ..NewCommit::on_default_branch(signature(user, new_commit::now(self.state())), &message)
        };
        let written = writer.write(move |context| {
            commit.create(context, |tree| {
                Ok(edit_files(context.draft, tree, edits.clone())?)
            })
        });
        let commit = match written.await {
            Err(CommitWriteError::Edit(EditError::Changed { .. } | EditError::Missing { .. })) => {
                None
            }
            update => update?.new,
        };
        let commit = commit.ok_or(ReviewError::Conflict(
            "a push has just changed the file; try again",
        ))?;
        let applied = sql!(
            "UPDATE review_comments SET applied_commit = $1",
            commit.to_string()
        );
        let resolved = sql!(
            "UPDATE review_threads SET resolver_id = $1 WHERE resolver_id IS NULL",
            actor
        );
        let batch = vec![
            SqlBuilder::new(applied).push_in("WHERE id", ids).build(),
            SqlBuilder::new(resolved)
                .push_in("AND id", threads.iter().map(|thread| thread.id))
                .build(),
        ];
        self.commit_change(batch.into(), pull).await?;
        Ok(commit)
    }

    async fn file_edits(
        &self,
        repository: &Repository,
        span: Span,
        files: BTreeMap<String, Vec<Replacement>>,
    ) -> Result<Vec<FileEdit>> {
        let edits = self.read_git(repository, move |services| {
            let changed = changed_files(services, span)?
                .into_iter()
                .filter_map(|change| change.after);
            let mut changed: HashMap<_, _> = changed
                .map(|file| (decode_path(&file.path), file))
                .collect();
            let mut edits = Vec::new();
            for (path, replacements) in files {
                let Some(file) = changed.remove(&path) else {
                    return Ok(Err(OUTDATED));
                };
                let old = read_blob(services.objects, &file.id, DIFF_BYTES)?
                    .filter(|_| file.mode.is_file());
                let Some(content) = old.as_ref().and_then(|old| rewrite(old, &replacements)) else {
                    let rule = format!(
                        "{path:?} is not a regular file, or its encoding cannot hold the suggestion"
                    );
                    return Ok(Err(ReviewError::invalid("comments", rule)));
                };
                if old.as_ref() != Some(&content) {
                    let action = FileAction::Update {
                        content: Some(content),
                        from: None,
                    };
                    edits.push(FileEdit {
                        path: file.path,
                        action,
                        expected: Some(file.id),
                    });
                }
            }
            Ok(if edits.is_empty() {
                Err(CommitWriteError::NoChanges.into())
            } else {
                Ok(edits)
            })
        });
        edits.await?
    }

    /// Returns the message with a `Co-authored-by` line for each other author of a suggestion.
    async fn commit_message(
        &self,
        message: &str,
        actor: AccountId,
        chosen: &[(&Thread, &ReviewComment)],
    ) -> Result<String> {
        let mut message = check_message(message)?;
        if message.is_empty() {
            let noun = if chosen.len() == 1 {
                "suggestion"
            } else {
                "suggestions"
            };
            message = format!("Apply {noun} from code review");
        }
        let mut authors: Vec<_> = chosen
            .iter()
            .map(|(_, comment)| comment.author_id)
            .filter(|id| *id != actor)
            .collect();
        authors.sort_by_key(|id| id.0);
        authors.dedup();
        let accounts = self.pulls.tracker.accounts(authors.clone()).await?;
        let authors = authors.into_iter().map(|id| (id, accounts.get(id)));
        for (index, (_, author)) in authors.filter(|(id, author)| author.id == *id).enumerate() {
            let full_name = author
                .full_name
                .replace(|it: char| it.is_control() || "<>".contains(it), "");
            let name = if full_name.trim().is_empty() {
                &author.name
            } else {
                full_name.trim()
            };
            let (gap, login) = (
                if index == 0 { "\n" } else { "" },
                author.name.to_lowercase(),
            );
            message += &format!("{gap}\nCo-authored-by: {name} <{login}{NO_REPLY_SUFFIX}>");
        }
        Ok(message)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_closed_block_at_the_top_level_counts() {
        for (body, expected) in [
            ("Try:\n```suggestion\na\n\tb\n```\nok", Some("a\n\tb\n")),
            ("\u{feff}```Suggestion \r\na\r\n```\r\n", Some("a\n")),
            ("```suggestion\n```", Some("")),
            ("````suggestion\n```\n````", Some("```\n")),
            ("  ~~~suggestion\n    a\n  ~~~", Some("  a\n")),
            (
                "```rust\nx\n```\n```suggestion\na\n```\n```suggestion\nb\n```",
                Some("a\n"),
            ),
            ("````\n```suggestion\na\n```\n````", None),
            ("> ```suggestion\n> a\n> ```", None),
            ("```suggestion\na", None),
        ] {
            assert_eq!(
                Suggestion::parse(body).map(|it| it.text).as_deref(),
                expected,
                "{body:?}"
            );
        }
    }

    #[test]
    fn a_file_keeps_its_encoding_and_line_endings() {
        let utf16 = |text: &str| {
            text.encode_utf16()
                .flat_map(u16::to_le_bytes)
                .collect::<Vec<_>>()
        };
        let (wide, wide_result) = (utf16("\u{feff}a\r\nb\r\n"), utf16("\u{feff}a\r\né\r\n"));
        type Case<'a> = (&'a [u8], &'a str, Option<&'a [u8]>);
        let cases: [Case<'_>; 8] = [
            (b"a\nb\nc\n", "x\ny\n", Some(b"a\nx\ny\nc\n")),
            (b"a\r\nb\r\nc", "x\ny\n", Some(b"a\r\nx\r\ny\r\nc")),
            (b"a\r\nb", "x\ny\n", Some(b"a\r\nx\r\ny")),
            (b"a\nb", "", Some(b"a")),
            (b"\xef\xbb\xbfa\nb\n", "x\n", Some(b"\xef\xbb\xbfa\nx\n")),
            (&wide, "é\n", Some(&wide_result)),
            (
                b"caf\xe9 cr\xe8me\nb\n",
                "x\n",
                Some(b"caf\xe9 cr\xe8me\nx\n"),
            ),
            (b"caf\xe9 cr\xe8me\nb\n", "🎉\n", None),
        ];
        for (content, text, expected) in cases {
            assert_eq!(
                rewrite(content, &[(1..2, text.to_owned())]).as_deref(),
                expected,
                "{content:?}"
            );
        }
    }
}
