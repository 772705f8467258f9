//! The parameters of push rules, and the cache of compiled rules.

use std::sync::{Arc, LazyLock};

use frontend_content::{SizedCache, Weight, sized_cache};
use serde::Deserialize;
use serde_json::Value;

use super::text::TextPattern;
use super::{PushRule, Test};
use crate::limits::{
    CACHED_PUSH_RULE_BYTES, FILE_MEBIBYTES, PATH_CHARS, PUSH_RULE_ITEMS, TYPICAL_PATTERN_BYTES,
};
use crate::pattern::{check_text, compile_paths};
use crate::ruleset::read;
use crate::{ProtectionError, Target};

type Parser = fn(&Value) -> Result<Test, ProtectionError>;

/// The types that have parameters.
const TYPES: [(&str, Parser); 9] = [
    ("max_file_size", file_size),
    ("file_path_restriction", file_paths),
    ("file_extension_restriction", extensions),
    ("max_file_path_length", path_length),
    ("commit_message_pattern", |it| {
        TextPattern::parse(it, false).map(Test::Message)
    }),
    ("commit_author_email_pattern", |it| {
        TextPattern::parse(it, true).map(Test::Author)
    }),
    ("committer_email_pattern", |it| {
        TextPattern::parse(it, true).map(Test::Committer)
    }),
    ("branch_name_pattern", |it| {
        Ok(Test::RefName(
            Target::Branch,
            TextPattern::parse(it, false)?,
        ))
    }),
    ("tag_name_pattern", |it| {
        Ok(Test::RefName(Target::Tag, TextPattern::parse(it, false)?))
    }),
];

/// The rules by their type and parameters, so that an edit needs no invalidation.
static COMPILED: LazyLock<SizedCache<(&'static str, String), PushRule>> =
    LazyLock::new(|| sized_cache(CACHED_PUSH_RULE_BYTES));

impl Weight for PushRule {
    fn weight(&self) -> usize {
        TYPICAL_PATTERN_BYTES
    }
}

impl PushRule {
    /// Compiles a rule of a document. Returns `None` if its type is not that of a push rule with parameters.
    pub(crate) fn parse(
        name: &str,
        parameters: &Value,
    ) -> Result<Option<Arc<Self>>, ProtectionError> {
        let Some((name, parse)) = TYPES.into_iter().find(|it| it.0 == name) else {
            return Ok(None);
        };
        let key = (name, parameters.to_string());
        if let Some(rule) = COMPILED.get(&key) {
            return Ok(Some(rule));
        }
        let test = parse(parameters).map_err(|error| match error {
            ProtectionError::Invalid { message, .. } => invalid(format!("{name}: {message}")),
            error => error,
        })?;
        let rule = Arc::new(Self { name, test });
        COMPILED.insert(key, Arc::clone(&rule));
        Ok(Some(rule))
    }
}

pub(super) fn invalid(message: impl Into<String>) -> ProtectionError {
    ProtectionError::invalid("rules", message)
}

/// Returns the entries of a list without the blank ones.
fn entries(list: &[String]) -> Result<Vec<&str>, ProtectionError> {
    let list = Vec::from_iter(list.iter().map(|it| it.trim()).filter(|it| !it.is_empty()));
    if !(1..=PUSH_RULE_ITEMS).contains(&list.len()) {
        return Err(invalid(format!("give 1 to {PUSH_RULE_ITEMS} entries")));
    }
    list.iter()
        .try_for_each(|it| check_text(it))
        .map_err(invalid)?;
    Ok(list)
}

fn file_size(parameters: &Value) -> Result<Test, ProtectionError> {
    #[derive(Default, Deserialize)]
    #[serde(default, deny_unknown_fields)]
    struct Given {
        max_file_size: u64,
    }
    match read::<Given>("rules", parameters)?.max_file_size {
        size @ 1..=FILE_MEBIBYTES => Ok(Test::FileSize(size << 20)),
        _ => Err(invalid(format!("give a size of 1 to {FILE_MEBIBYTES} MiB"))),
    }
}

fn path_length(parameters: &Value) -> Result<Test, ProtectionError> {
    #[derive(Default, Deserialize)]
    #[serde(default, deny_unknown_fields)]
    struct Given {
        max_file_path_length: usize,
    }
    match read::<Given>("rules", parameters)?.max_file_path_length {
        length @ 1..=PATH_CHARS => Ok(Test::PathLength(length)),
        _ => Err(invalid(format!(
            "give a length of 1 to {PATH_CHARS} characters"
        ))),
    }
}

fn file_paths(parameters: &Value) -> Result<Test, ProtectionError> {
    #[derive(Default, Deserialize)]
    #[serde(default, deny_unknown_fields)]
    struct Given {
        restricted_file_paths: Vec<String>,
        allow_deletions: bool,
    }
    let given: Given = read("rules", parameters)?;
    Ok(Test::FilePaths {
        paths: compile_paths(&entries(&given.restricted_file_paths)?).map_err(invalid)?,
        allows_deletions: given.allow_deletions,
    })
}

fn extensions(parameters: &Value) -> Result<Test, ProtectionError> {
    #[derive(Default, Deserialize)]
    #[serde(default, deny_unknown_fields)]
    struct Given {
        restricted_file_extensions: Vec<String>,
    }
    let given: Given = read("rules", parameters)?;
    let mut endings = Vec::new();
    for entry in entries(&given.restricted_file_extensions)? {
        let bare = entry.trim_start_matches('*').trim_start_matches('.');
        if bare.is_empty() || bare.contains(['/', '*', '?', '[', '{', ',', ' ']) {
            return Err(invalid(format!(
                "{entry:?} is not an extension such as *.exe; use file_path_restriction for other patterns"
            )));
        }
        endings.push(format!(".{}", bare.to_lowercase()));
    }
    Ok(Test::Extensions(endings))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use serde_json::json;

    use super::PushRule;

    #[test]
    fn bad_parameters_are_refused_with_their_cause() {
        let regex = |pattern: &str| json!({ "operator": "regex", "pattern": pattern });
        for (name, parameters, cause) in [
            ("max_file_size", json!(null), "1 to"),
            ("max_file_size", json!({ "max_file_size": -1 }), "-1"),
            (
                "max_file_size",
                json!({ "max_file_size": u64::MAX }),
                "1 to",
            ),
            (
                "max_file_size",
                json!({ "max_file_size": 1, "ignored": ["a"] }),
                "cannot enforce",
            ),
            (
                "max_file_path_length",
                json!({ "max_file_path_length": 0 }),
                "1 to",
            ),
            (
                "file_path_restriction",
                json!({ "restricted_file_paths": [" "] }),
                "entries",
            ),
            (
                "file_path_restriction",
                json!({ "restricted_file_paths": ["a["] }),
                "unclosed",
            ),
            (
                "file_path_restriction",
                json!({ "restricted_file_paths": ["/"] }),
                "names no file",
            ),
            (
                "file_extension_restriction",
                json!({ "restricted_file_extensions": ["a/*.b"] }),
                "not an extension",
            ),
            (
                "tag_name_pattern",
                json!({ "operator": "is", "pattern": "v" }),
                "starts_with",
            ),
            ("tag_name_pattern", regex(""), "characters"),
            ("commit_message_pattern", regex("(?!wip)"), "look-around"),
            (
                "commit_message_pattern",
                regex("(.{1000}){1000}"),
                "size limit",
            ),
        ] {
            let message = PushRule::parse(name, &parameters).unwrap_err().to_string();
            assert!(
                message.contains(name) && message.contains(cause),
                "{message}"
            );
        }
    }

    #[test]
    fn equal_parameters_are_compiled_once() {
        let parse = |pattern: &str| {
            let parameters = json!({ "operator": "contains", "pattern": pattern });
            PushRule::parse("tag_name_pattern", &parameters)
                .unwrap()
                .unwrap()
        };
        assert!(Arc::ptr_eq(&parse("a"), &parse("a")));
        assert!(!Arc::ptr_eq(&parse("a"), &parse("b")));
    }
}
