use std::sync::LazyLock;

use syntect::parsing::{SyntaxReference, SyntaxSet};

pub(super) static SYNTAXES: LazyLock<SyntaxSet> = LazyLock::new(two_face::syntax::extra_newlines);

/// The most characters of a first line from which a language is detected.
const FIRST_LINE_CHARS: usize = 200;

/// Names and extensions that GitHub knows, with the token of the syntax that they mean here.
const ALIASES: &[(&str, &str)] = &[
    ("batch", "bat"),
    ("cjs", "js"),
    ("console", "bash"),
    ("containerfile", "dockerfile"),
    ("csharp", "cs"),
    ("csproj", "xml"),
    ("docker", "dockerfile"),
    ("fs", "f#"),
    ("fsharp", "f#"),
    ("golang", "go"),
    ("h", "c++"),
    ("hcl", "tf"),
    ("json5", "json"),
    ("jsonc", "json"),
    ("jsx", "tsx"),
    ("mdx", "md"),
    ("mjs", "js"),
    ("node", "js"),
    ("objc", "objective-c"),
    ("plist", "xml"),
    ("protobuf", "proto"),
    ("pwsh", "ps1"),
    ("python3", "py"),
    ("sh-session", "bash"),
    ("shell", "bash"),
    ("shell-session", "bash"),
    ("shellscript", "bash"),
];

/// A language that can be highlighted.
#[derive(Clone, Copy, Debug)]
pub struct Language(pub(super) &'static SyntaxReference);

impl Language {
    /// Finds a language by its name or a usual extension, as after the fence of a code block.
    pub fn named(name: &str) -> Option<Self> {
        find(name).and_then(Self::unless_plain)
    }

    /// Detects the language of a file by its name, its extension or its first line.
    pub fn detect(path: &str, text: &str) -> Option<Self> {
        let name = path.rsplit('/').next().unwrap_or(path);
        // `.fs` and the like are aliases only as extensions, and `a.rs.in` is Rust.
        let extensions = name.rsplit('.').take(name.matches('.').count().min(2));
        let by_first_line = || {
            let line = text.lines().next()?.chars().take(FIRST_LINE_CHARS);
            SYNTAXES.find_syntax_by_first_line(&line.chain(['\n']).collect::<String>())
        };
        let is_variant = |stem: &&str| ["Containerfile", "Dockerfile", "Makefile"].contains(stem);
        let has_extension = name.contains('.');
        let by_name = || SYNTAXES.find_syntax_by_extension(name);
        // A script named `go` or `r` is not in that language.
        (if has_extension {
            by_name()
        } else {
            by_first_line()
        })
        .or_else(|| extensions.into_iter().find_map(find))
        .or_else(|| name.split('.').next().filter(is_variant).and_then(find))
        .or_else(|| {
            if has_extension {
                by_first_line()
            } else {
                by_name()
            }
        })
        .and_then(Self::unless_plain)
    }

    /// Returns the language's name, such as `Rust`.
    pub fn name(self) -> &'static str {
        &self.0.name
    }

    fn unless_plain(syntax: &'static SyntaxReference) -> Option<Self> {
        (syntax.name != "Plain Text").then_some(Self(syntax))
    }
}

fn find(token: &str) -> Option<&'static SyntaxReference> {
    let mut aliases = ALIASES.iter();
    let alias = aliases.find(|(alias, _)| token.eq_ignore_ascii_case(alias));
    let token = alias.map_or(token, |(_, token)| token);
    SYNTAXES
        .find_syntax_by_token(token)
        .filter(|_| !token.is_empty())
}

/// Returns the licence texts of the embedded syntax definitions, which a distribution must carry.
pub fn acknowledgements() -> String {
    let listing = two_face::acknowledgement::listing();
    let mut notices =
        "devflow contains syntax definitions that the bat and two-face projects collect:\n"
            .to_owned();
    for licence in listing.for_syntaxes() {
        let (rule, path) = ("=".repeat(80), licence.rel_path.display());
        notices += &format!("\n{rule}\n{path}\n\n{}\n", licence.text.trim());
    }
    notices
}
