//! The patterns of branches, tags and paths.

use ci_workflow::filter::{Filter, MAX_PATTERN_BYTES};

fn filter(patterns: &str, is_ignore: bool) -> Result<Filter, String> {
    Filter::new(
        &Vec::from_iter(patterns.split(' ').map(String::from)),
        is_ignore,
    )
}

#[test]
fn patterns_match_whole_names_and_the_last_one_decides() {
    let (stars, long) = ("**a".repeat(40) + "b", "a".repeat(4_000));
    for (patterns, matching, others) in [
        ("main", "main", "Main main2 a/main"),
        ("fix/*", "fix/a fix/é\nb", "fix fix/a/b"),
        ("fix/**", "fix/a fix/a/b", "fix fixes/a"),
        ("**.rs", "a.rs a/b.rs", "a.rst ars"),
        ("**/lib/**/*.c", "lib/a.c x/y/lib/z/a.c", "glib/a.c lib.c"),
        ("a**/b", "a/b ax/y/b", "ab"),
        ("*.ya?ml", "a.yml a.yaml", "a.yaaml a.yxml"),
        ("v[1-3x].[0-9]+", "v1.0 vx.25", "v4.0 v1. v1x0"),
        ("[^a-][\\]]", "^] a] -]", "b]"),
        (r"\!c\+\+/\*(a|b)!", "!c++/*(a|b)!", "!c++/a!"),
        (
            "src/** !**.md src/api.md",
            "src/a.c src/api.md",
            "src/a.md a.c",
        ),
        ("!a", "", "a b"),
        (&stars, "", &long),
    ] {
        let [plain, ignore] = [false, true].map(|is_ignore| filter(patterns, is_ignore).unwrap());
        for (names, expected) in [(matching, true), (others, false)] {
            for name in names.split_terminator(' ') {
                assert_eq!(
                    (plain.accepts(name), ignore.accepts(name)),
                    (expected, !expected),
                    "{patterns}: {name}"
                );
            }
        }
    }
}

#[test]
fn invalid_patterns_are_refused() {
    for (pattern, expected) in [
        ("!", "empty"),
        ("+a", "repeat a character"),
        ("c++", "repeat a character"),
        ("[a-", "no matching"),
        ("[]", "no character"),
        ("[9-0]", "ascending"),
        ("a\\", "ends with"),
        (&"a".repeat(MAX_PATTERN_BYTES + 1), "longer than"),
    ] {
        let error = filter(pattern, false).unwrap_err();
        assert!(error.contains(expected), "{pattern:.80}: {error}");
    }
}
