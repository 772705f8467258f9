//! The fuzz target for CODEOWNERS. It includes the parser's files, because their crate depends on
//! most of the server.

#![no_main]
#![allow(dead_code, reason = "the included files serve more than the parser")]

extern crate self as domain;

#[path = "../pulls/src/codeowners"]
mod codeowners {
    mod parse;
    mod pattern;
    mod syntax;

    /// Parses a file in each place that suggests a syntax, and applies its patterns.
    pub(crate) fn fuzz(text: &str) {
        let paths = [
            "a",
            "docs/é/b.md",
            "src/a.c",
            text.lines().last().unwrap_or(""),
        ];
        let subjects = paths.map(pattern::Subject::new);
        for path in [
            "CODEOWNERS",
            ".github/CODEOWNERS",
            ".gitea/CODEOWNERS",
            ".gitlab/CODEOWNERS",
        ] {
            let sections = parse::parse(path, text).unwrap_or_default().sections;
            for rule in sections.iter().flat_map(|it| &it.rules) {
                std::hint::black_box(subjects.each_ref().map(|it| rule.pattern.matches(it)));
            }
        }
    }
}

#[path = "../pulls/src/limits.rs"]
mod limits;

/// A stand-in for the only item that the parser uses of `domain`.
mod permissions {
    pub(crate) enum AccessLevel {
        Write,
        Admin,
        Owner,
    }
}

libfuzzer_sys::fuzz_target!(|data: &[u8]| codeowners::fuzz(&String::from_utf8_lossy(data)));
