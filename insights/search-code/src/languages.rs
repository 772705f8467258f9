//! The names of languages, including those of prose and data.

/// The languages that are not code, with their extensions.
const PROSE_AND_DATA: [(&str, &str); 13] = [
    ("AsciiDoc", "adoc asciidoc"),
    ("CSV", "csv"),
    ("Diff", "diff patch"),
    ("Gettext", "po pot"),
    ("INI", "ini cfg"),
    ("JSON", "json jsonc json5 jsonl"),
    ("Markdown", "md markdown"),
    ("reStructuredText", "rst"),
    ("SVG", "svg"),
    ("Text", "txt"),
    ("TOML", "toml"),
    ("XML", "xml xsd csproj plist"),
    ("YAML", "yaml yml"),
];

const ALIASES: [(&str, &str); 9] = [
    ("C#", "cs csharp"),
    ("C++", "cpp"),
    ("Go", "golang"),
    ("JavaScript", "js"),
    ("Python", "py"),
    ("Ruby", "rb"),
    ("Rust", "rs"),
    ("Shell", "bash sh zsh"),
    ("TypeScript", "ts"),
];

fn find(table: &[(&'static str, &str)], word: &str) -> Option<&'static str> {
    let has_word = |words: &str| words.split(' ').any(|it| it.eq_ignore_ascii_case(word));
    table.iter().find(|it| has_word(it.1)).map(|it| it.0)
}

/// Returns the language of a file that is prose or data.
pub(crate) fn of_other_file(path: &str) -> Option<&'static str> {
    find(&PROSE_AND_DATA, path.rsplit_once('.')?.1)
}

/// Returns whether a language is one of prose or data.
pub(crate) fn is_prose_or_data(name: &str) -> bool {
    PROSE_AND_DATA.iter().any(|it| it.0 == name)
}

/// Returns the usual spelling of a known language, given an alias or its name in any case.
pub(crate) fn usual_name(text: &str) -> Option<&'static str> {
    let spaced = text.replace('-', " ");
    let mut names = git_services::language_names().chain(PROSE_AND_DATA.map(|it| it.0));
    names
        .find(|name| name.eq_ignore_ascii_case(text) || name.eq_ignore_ascii_case(&spaced))
        .or_else(|| find(&ALIASES, text))
        .or_else(|| find(&PROSE_AND_DATA, text))
}

/// Returns the name under which a language is stored.
pub(crate) fn stored_name(text: &str) -> String {
    usual_name(text).map_or_else(|| text.to_lowercase(), str::to_owned)
}
