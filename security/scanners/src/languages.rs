//! Names the source files in languages that have no rules.

use git_id::ObjectId;
use git_pack::ReadError;
use git_services::Services;
use review_findings::{FileWalk, Selection, walk_changes};
use scan_core::{SkipReason, Skipped, is_test_path, is_vendored_path};

/// Programming languages with their extensions.
#[rustfmt::skip]
const LANGUAGES: &[(&str, &str)] = &[
    ("Apex", "apex"), ("ASP.NET", "asp aspx cshtml razor"), ("Astro", "astro"), ("C", "c h"), ("C#", "cs"),
    ("C++", "cc cpp cxx hh hpp cu"), ("Clojure", "clj cljc cljs"), ("COBOL", "cbl cob"), ("CoffeeScript", "coffee"),
    ("Crystal", "cr"), ("Dart", "dart"), ("Elixir", "ex exs"), ("Elm", "elm"), ("Erlang", "erl"), ("F#", "fs fsx"),
    ("Fortran", "f90 f95"), ("Groovy", "groovy"), ("Haskell", "hs"), ("JSP", "jsp"), ("Julia", "jl"),
    ("Jupyter", "ipynb"), ("Kotlin", "kt"), ("Lua", "lua"), ("Nim", "nim"), ("Objective-C", "m mm"), ("OCaml", "ml"),
    ("Pascal", "pas"), ("Perl", "pl pm"), ("PHP", "php phtml"), ("PowerShell", "ps1 psm1"), ("R", "r"),
    ("Ruby", "rb erb rake"), ("Scala", "scala"), ("Shell", "sh bash zsh"), ("Solidity", "sol"), ("Svelte", "svelte"),
    ("Swift", "swift"), ("Visual Basic", "vb"), ("Vue", "vue"), ("Zig", "zig"),
];

/// Returns the language of a file that would be scanned if that language had rules.
pub(crate) fn unsupported_language(path: &str) -> Option<&'static str> {
    let extension = path.rsplit_once('.')?.1;
    let has_extension = |all: &str| all.split(' ').any(|it| it.eq_ignore_ascii_case(extension));
    let (name, _) = LANGUAGES.iter().find(|it| has_extension(it.1))?;
    (!scan_sast::applies_to(path) && !is_test_path(path) && !is_vendored_path(path))
        .then_some(*name)
}

/// Lists such files among those that a commit adds or changes. Without a base, it lists all.
pub(crate) fn unsupported_files(
    services: &dyn Services,
    range: (Option<ObjectId>, ObjectId),
) -> Result<FileWalk, ReadError> {
    // With no bytes allowed, the walk skips every file that has content, and reads none.
    let selection = Selection {
        wanted: |path| unsupported_language(path).is_some(),
        max_bytes: 0,
    };
    let mut walk = walk_changes(services, range, selection, drop)?;
    let files = walk.skipped.iter().filter_map(|file| {
        let language = unsupported_language(&file.path)?;
        Some(Skipped::new(&file.path, SkipReason::UnsupportedLanguage).because(language))
    });
    walk.skipped = files.collect();
    Ok(walk)
}
