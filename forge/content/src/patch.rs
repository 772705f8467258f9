use axum::response::{IntoResponse, Response};
use frontend_core::time::rfc2822;
use git_id::ObjectId;
use git_pack::{Commit, ReadError, Signature};
use git_services::Services;
use http::header;

use crate::changes::{format_diff_as, parent_tree};
use crate::limits::MAX_SERIES_BYTES;
use crate::raw::text_type;
use crate::text::read_decoded_commit;

/// The text format of a commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PatchFormat {
    /// The output of `git diff`.
    Diff,
    /// The output of `git diff --binary`.
    BinaryDiff,
    /// An email that `git am` accepts. It has the content of binary files if that fits.
    Mail,
}

impl PatchFormat {
    /// Splits a `.diff` or `.patch` suffix off a name.
    pub fn split_suffix(name: &str) -> Option<(Self, &str)> {
        let diff = name.strip_suffix(".diff").map(|rest| (Self::Diff, rest));
        diff.or_else(|| Some((Self::Mail, name.strip_suffix(".patch")?)))
    }

    /// Applies the parameter `binary` of a URL's query.
    pub fn with_query(self, query: Option<&str>) -> Self {
        let is_set = |pair: &str| matches!(pair, "binary=true" | "binary=True" | "binary=1");
        match self {
            Self::Diff if query.unwrap_or_default().split('&').any(is_set) => Self::BinaryDiff,
            other => other,
        }
    }
}

/// A commit as a patch against its first parent.
#[derive(Debug)]
pub enum CommitPatch {
    /// There is no such commit.
    NotFound,
    /// The patch exceeds the size limit.
    TooLarge,
    /// The patch.
    Text(Vec<u8>),
}

impl CommitPatch {
    /// Reads a commit as a patch.
    pub fn read(
        services: &dyn Services,
        id: &ObjectId,
        format: PatchFormat,
    ) -> Result<Self, ReadError> {
        match Self::read_as(services, id, format, format)? {
            Self::TooLarge if format == PatchFormat::Mail => {
                Self::read_as(services, id, format, PatchFormat::Diff)
            }
            patch => Ok(patch),
        }
    }

    /// Reads a commit in `format`, with its changes in `diff_format`.
    fn read_as(
        services: &dyn Services,
        id: &ObjectId,
        format: PatchFormat,
        diff_format: PatchFormat,
    ) -> Result<Self, ReadError> {
        let Some(commit) = read_decoded_commit(services.objects(), id)? else {
            return Ok(Self::NotFound);
        };
        let before = parent_tree(services, &commit)?;
        let Some(diff) = format_diff_as(services, before.as_ref(), &commit.tree, diff_format)?
        else {
            return Ok(Self::TooLarge);
        };
        Ok(Self::Text(match format {
            PatchFormat::Diff | PatchFormat::BinaryDiff => diff,
            PatchFormat::Mail => format_mail(id, &commit, &diff),
        }))
    }

    /// Reads commits, given newest first, as mails in the order in which they apply. Like
    /// git-format-patch(1), it leaves out merges. Returns `None` if the text exceeds the size limit.
    pub fn series(
        services: &dyn Services,
        commits: &[ObjectId],
    ) -> Result<Option<Vec<u8>>, ReadError> {
        match Self::series_as(services, commits, PatchFormat::BinaryDiff)? {
            None => Self::series_as(services, commits, PatchFormat::Diff),
            series => Ok(series),
        }
    }

    fn series_as(
        services: &dyn Services,
        commits: &[ObjectId],
        diff_format: PatchFormat,
    ) -> Result<Option<Vec<u8>>, ReadError> {
        let mut series = Vec::new();
        for id in commits.iter().rev() {
            if services
                .objects()
                .commit(id)?
                .is_some_and(|commit| commit.parents.len() > 1)
            {
                continue;
            }
            match Self::read_as(services, id, PatchFormat::Mail, diff_format)? {
                Self::Text(mail) if series.len() + mail.len() <= MAX_SERIES_BYTES => {
                    series.extend(mail)
                }
                _ => return Ok(None),
            }
        }
        Ok(Some(series))
    }

    /// Returns a patch as a plain-text response. Its lines keep their encoding, so that it applies.
    pub fn response(text: Vec<u8>) -> Response {
        let content_type = text_type(&text).unwrap_or_else(|| "text/plain".to_owned());
        let headers = [
            (header::CONTENT_TYPE, content_type.as_str()),
            (header::CACHE_CONTROL, "private, no-cache"),
            (
                header::CONTENT_SECURITY_POLICY,
                "default-src 'none'; sandbox",
            ),
        ];
        (headers, text).into_response()
    }
}

/// Formats a commit like git-format-patch(1).
fn format_mail(id: &ObjectId, commit: &Commit, diff: &[u8]) -> Vec<u8> {
    let Signature {
        name,
        email,
        time,
        offset_minutes,
    } = &commit.author;
    let (name, email) = (
        String::from_utf8_lossy(name),
        String::from_utf8_lossy(email),
    );
    let message = String::from_utf8_lossy(&commit.message);
    // The first paragraph is the subject.
    let (subject, body) = message.split_once("\n\n").unwrap_or((&message, ""));
    let subject: Vec<&str> = subject.lines().map(str::trim).collect();
    let (subject, body) = (subject.join(" "), body.trim_end());
    let date = rfc2822(*time, *offset_minutes);
    let mut mail = format!(
        "From {id} Mon Sep 17 00:00:00 2001\nFrom: {name} <{email}>\nDate: {date}\n\
         Subject: [PATCH] {subject}\n\n"
    );
    if !body.is_empty() {
        mail.push_str(body);
        mail.push('\n');
    }
    mail.push_str("---\n\n");
    [mail.as_bytes(), diff, b"-- \nDevFlow Code\n\n"].concat()
}
