//! The model's lookups in one commit. Searches run on redacted text, so they cannot probe for a secret.

use std::ops::RangeInclusive;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use async_trait::async_trait;
use frontend_content::decode_path;
use git_id::ObjectId;
use git_pack::ReadError;
use git_services::Services;
use git_store::View;
use review_findings::read_file;
use review_model::{Tool, ToolCall, Tools};
use scan_core::{MAX_SOURCE_BYTES, TextFile, excerpt, is_test_path, is_vendored_path};
use scan_secrets::CustomRules;

use crate::files;
use crate::limits::TREE_ENTRIES;
use crate::settings::Globs;

/// The most lines of a file or a definition, or names in a directory.
const READ_LINES: u32 = 150;
/// The lines shown of a definition whose end is unknown.
const DEFINITION_LINES: u32 = 25;
/// The most definitions of a name.
const DEFINITIONS: usize = 4;
/// The most matches of a search.
const MATCHES: usize = 40;
/// The most bytes that a search reads.
const SEARCHED_BYTES: u64 = 128 << 20;
/// The most characters of a line, and of an argument.
const LINE_CHARS: usize = 400;
/// The result after an error.
pub(crate) const FAILED: &str = "The lookup failed.";

/// Returns whether a file commonly holds credentials, which may have a form that no rule recognises.
fn holds_credentials(path: &str) -> bool {
    const ENDINGS: &str =
        ".env .pem .key .tfvars .tfstate .npmrc .pypirc .netrc .pgpass .htpasswd credentials";
    let name = path.rsplit('/').next().unwrap_or(path).to_ascii_lowercase();
    name.starts_with(".env") || ENDINGS.split(' ').any(|it| name.ends_with(it))
}

fn listing(file: &TextFile, lines: RangeInclusive<u32>) -> String {
    let (path, count) = (&file.path, file.line_count());
    let next = (*lines.end())
        .min(lines.start().saturating_add(READ_LINES - 1))
        .saturating_add(1);
    let more = if next <= count {
        format!("[the file continues at line {next}]\n")
    } else {
        String::new()
    };
    let lines = lines
        .take(READ_LINES as usize)
        .take_while(|it| *it <= count);
    let rows = lines.map(|it| format!("{it}|{}\n", excerpt(file.line(it), LINE_CHARS)));
    format!(
        "{path:?} ({count} lines)\n{}{more}",
        String::from_iter(rows)
    )
}

/// Returns the lines of each definition of a name: by the syntax tree for functions, otherwise by keyword.
fn definitions(file: &TextFile, name: &str) -> Vec<RangeInclusive<u32>> {
    const KEYWORDS: &str = "class const def define enum fn fun func function interface macro_rules module object \
                            record struct trait type void";
    const MODIFIERS: [&str; 5] = ["public", "private", "protected", "internal", "static"];
    let (functions, mut found) = (scan_quality::function_ranges(file), Vec::new());
    let is_word = |it: char| it.is_alphanumeric() || it == '_' || it == '$';
    for line in 1..=file.line_count() {
        let text = file.line(line);
        let mut places = text
            .match_indices(name)
            .map(|(at, _)| (&text[..at], &text[at + name.len()..]));
        let Some((before, after)) =
            places.find(|it| !it.0.ends_with(is_word) && !it.1.starts_with(is_word))
        else {
            continue;
        };
        let is_annotation = |line| file.line(line).trim_start().starts_with('@');
        let function = functions
            .iter()
            .find(|it| it.contains(&line) && (*it.start()..line).all(is_annotation));
        let words = Vec::from_iter(before.split(|it| !is_word(it)).filter(|it| !it.is_empty()));
        let is_declaration =
            function.is_some() || words.first().is_some_and(|it| MODIFIERS.contains(it));
        let after = after.trim_start();
        let is_definition = words
            .last()
            .is_some_and(|last| KEYWORDS.split(' ').any(|it| it == *last))
            || is_declaration && !before.contains(['=', '{']) && after.starts_with(['(', '=', '<'])
            || before.is_empty() && after.starts_with(['=', ':']);
        if is_definition && found.len() <= DEFINITIONS {
            found.push(function.cloned().unwrap_or(line..=line + DEFINITION_LINES));
        }
    }
    found
}

/// The files that the model may read.
#[derive(Clone, Debug)]
pub(crate) struct Lookup {
    pub(crate) commit: ObjectId,
    pub(crate) ignore: Globs,
    pub(crate) secrets: CustomRules,
}

impl Lookup {
    fn allows(&self, path: &str) -> bool {
        !self.ignore.1.is_match(path) && !holds_credentials(path)
    }

    /// Runs a tool. It blocks.
    pub(crate) fn run(
        &self,
        services: &dyn Services,
        call: &ToolCall,
    ) -> Result<String, ReadError> {
        let text = call.argument.trim();
        let name = text
            .trim_end_matches("()")
            .rsplit(['.', ':', ' '])
            .next()
            .unwrap_or(text);
        match call.action {
            Tool::ReadFile => self.read(services, text, call.line.unwrap_or(1).max(1)),
            Tool::Search => self.search(services, text, MATCHES, |file| {
                let lines = (1..=file.line_count()).filter(|it| file.line(*it).contains(text));
                let row = |it| {
                    format!(
                        "{:?} {it}|{}\n",
                        file.path,
                        excerpt(file.line(it).trim(), LINE_CHARS)
                    )
                };
                lines.take(MATCHES + 1).map(row).collect()
            }),
            Tool::FindDefinition => self.search(services, name, DEFINITIONS, |file| {
                definitions(file, name)
                    .into_iter()
                    .map(|it| listing(file, it))
                    .collect()
            }),
        }
    }

    fn read(&self, services: &dyn Services, path: &str, first: u32) -> Result<String, ReadError> {
        let path = Vec::from_iter(path.split('/').filter(|it| !matches!(*it, "" | "."))).join("/");
        // Only a listed path is read, so no other spelling gets past the exclusions.
        let mut paths = files::paths(services, &self.commit)?;
        paths.retain(|it| it.starts_with(&path) && self.allows(it));
        if paths.contains(&path) {
            return Ok(
                match read_file(services.objects(), &self.commit, &path, MAX_SOURCE_BYTES)? {
                    Some(Ok(file)) => listing(
                        &self.secrets.redact(&file, services.cancel()),
                        first..=u32::MAX,
                    ),
                    _ => "The file is binary or too large.".to_owned(),
                },
            );
        }
        let directory = if path.is_empty() { path } else { path + "/" };
        let mut names = Vec::from_iter(
            paths
                .iter()
                .filter_map(|it| it.strip_prefix(&directory)?.split_inclusive('/').next()),
        );
        names.dedup();
        let count = names.len();
        names.truncate(READ_LINES as usize);
        Ok(match count {
            0 => "The file does not exist, or is excluded.".to_owned(),
            _ => format!("A directory with {count} entries: {names:?}"),
        })
    }

    /// Collects up to `limit` results from the redacted files that contain a text, source code first.
    fn search(
        &self,
        services: &dyn Services,
        text: &str,
        limit: usize,
        find: impl Fn(&TextFile) -> Vec<String>,
    ) -> Result<String, ReadError> {
        let objects = services.objects();
        let Some(commit) = objects.commit(&self.commit)? else {
            return Ok(FAILED.to_owned());
        };
        if text.is_empty() || text.contains('\n') || text.len() > LINE_CHARS {
            return Ok(format!(
                "The argument must be one line of at most {LINE_CHARS} bytes."
            ));
        }
        let tree = services.list_tree(&commit.tree, true, TREE_ENTRIES)?;
        let entries = tree.entries.iter().filter(|it| it.mode.is_file());
        let mut entries = Vec::from_iter(entries.map(|it| (decode_path(&it.path), it.id)));
        entries.retain(|(path, _)| self.allows(path) && !is_vendored_path(path));
        entries
            .sort_by_cached_key(|(path, _)| (!scan_quality::applies_to(path), is_test_path(path)));
        let (mut found, mut bytes) = (Vec::new(), 0);
        for (path, id) in entries {
            if services.cancel().load(Ordering::Relaxed) {
                return Err(ReadError::Cancelled);
            } else if found.len() > limit || bytes > SEARCHED_BYTES {
                break;
            }
            let Some(header) = objects
                .header(&id)?
                .filter(|it| it.size <= MAX_SOURCE_BYTES)
            else {
                continue;
            };
            bytes += header.size;
            let file = objects
                .read(&id)?
                .and_then(|it| TextFile::decode(&path, &it.data).ok());
            if let Some(file) = file.filter(|it| it.text().contains(text)) {
                found.extend(find(&self.secrets.redact(&file, services.cancel())));
            }
        }
        let end = match found.len() {
            count if count > limit || bytes > SEARCHED_BYTES || tree.more => "There may be more.",
            0 => "Nothing was found.",
            _ => "",
        };
        found.truncate(limit);
        Ok(found.concat() + end)
    }
}

/// The tools on a repository of the forge.
#[derive(Debug)]
pub(super) struct ViewTools(pub(super) Arc<View>, pub(super) Lookup);

#[async_trait]
impl Tools for ViewTools {
    async fn call(&self, call: ToolCall) -> String {
        let lookup = self.1.clone();
        let result = self
            .0
            .run(move |services| lookup.run(services, &call))
            .await;
        result.unwrap_or_else(|error| {
            tracing::warn!(%error, "a lookup of the model failed");
            FAILED.to_owned()
        })
    }
}
