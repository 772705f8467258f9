//! Verifies the values of names such as `password`, in code and in settings files.

use std::ops::Range;

use scan_core::TextFile;

use crate::verify::{contains_any, has_ending, is_password, is_random};

/// The most bytes of a name that are read before its keyword.
const NAME_BYTES: usize = 40;

/// Parts of names whose random values are not credentials.
const NOT_NAMES: &str =
    "public csrf xsrf page next continuation sync cancel idempot example fake dummy mock";

/// Endings of the files in which a value needs no quotes.
const UNQUOTED: &str = ".env .yml .yaml .properties .ini .cfg .cnf .conf .sh .bash .bat .cmd .service rc \
    dockerfile containerfile makefile credentials";

/// Endings of lockfiles, which are full of hashes.
const LOCKFILES: &str = ".lock -lock.json .lock.json -lock.yaml shrinkwrap.json go.sum";

/// Parts of the paths of translations, in which `password` names a label.
const TRANSLATIONS: &str = "locale i18n l10n lang/ translation messages .resx";

/// Returns whether a value is a literal credential. `start` is the offset of the keyword in its name.
pub(crate) fn is_secret(file: &TextFile, start: usize, range: &Range<usize>) -> bool {
    let (text, value) = (file.text(), &file.text()[range.clone()]);
    if !value.contains(|it: char| it.is_ascii_digit()) {
        return false;
    }
    let before = text[..start].bytes().rev().take(NAME_BYTES);
    let length = before
        .take_while(|it| it.is_ascii_alphanumeric() || b"_-".contains(it))
        .count();
    let prefix = text[start - length..start].to_ascii_lowercase();
    // The keyword, and everything up to the value.
    let link = text[start..range.start].to_ascii_lowercase();
    let is_prose = link
        .strip_suffix(' ')
        .is_some_and(|it| it.ends_with(char::is_alphabetic));
    if is_prose && !text[..start - length].ends_with("ENV ") {
        return false;
    }
    let is_other_word = ["by", "com", "render"]
        .iter()
        .any(|it| prefix.ends_with(it));
    let is_chosen = || {
        (link.starts_with("pass") || link.starts_with("pwd"))
            && is_chosen_password(value, has_ending(file, UNQUOTED))
            && !contains_any(&file.path.to_ascii_lowercase(), TRANSLATIONS)
    };
    // A comma also separates the items of a list.
    let is_listed = link.contains(',')
        && !text[..start - length]
            .trim_end_matches(['"', '\'', ' '])
            .ends_with('(');
    (value.len() >= 12 && is_random(value) || is_chosen())
        && !(is_other_word && link.starts_with("pass") && !link.starts_with("passw"))
        && !is_listed
// A signed URL names its key, which is not secret.
&& !(prefix.starts_with("x-") && link == "credential=")
        && is_password(value)
        && !contains_any(value, ":// ::")
        && !contains_any(&prefix, NOT_NAMES)
        && !has_ending(file, LOCKFILES)
        && is_literal(file, &prefix, range)
}

/// Returns whether a value with a digit looks like a password that a person chose, and not like a name.
fn is_chosen_password(value: &str, is_in_settings: bool) -> bool {
    let is_mixed = value.contains(|it: char| it.is_ascii_uppercase() || "!@#$%&*?".contains(it));
    value.contains(|it: char| it.is_ascii_lowercase())
        && value.starts_with(|it: char| it.is_ascii_alphanumeric())
        && !value.contains(['(', '[', '{', '/', ':', '|', '='])
        && (is_mixed || is_in_settings && !value.contains(['-', '_', '.']))
}

/// Returns whether a value is a whole string, element, header or setting.
fn is_literal(file: &TextFile, prefix: &str, value: &Range<usize>) -> bool {
    let bytes = file.text().as_bytes();
    match (bytes[value.start - 1], &bytes[value.end..]) {
        (quote @ (b'"' | b'\'' | b'`'), rest) => rest.first() == Some(&quote),
        (b'>', [b'<', b'/', ..]) => true,
        (b' ', [b'"' | b'\'', ..]) => prefix.starts_with("x-") || prefix == "private-",
        (_, [] | [b' ' | b'\t' | b'\n', ..]) | (b'=', [b'"' | b'\'', ..]) => {
            has_ending(file, UNQUOTED) || contains_any(&file.path, ".env. Dockerfile.")
        }
        _ => false,
    }
}
