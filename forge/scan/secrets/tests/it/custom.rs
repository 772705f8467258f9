//! Custom patterns and allowed paths.

use std::sync::atomic::AtomicBool;

use scan_core::{SecretPattern, Severity, TextFile};
use scan_secrets::{CustomRules, InvalidRule};

fn compile(line: &str) -> Result<CustomRules, InvalidRule> {
    CustomRules::new(&[SecretPattern::parse(line).unwrap()], &[])
}

#[test]
fn a_pattern_is_found_and_redacted_anywhere_in_a_file() {
    let rules = compile(r"Shop key [critical] = shop=(?<secret>\d{6,}.)").unwrap();
    let (running, cancelled) = (AtomicBool::new(false), AtomicBool::new(true));
    for offset in [0, (28 << 10) - 3, (32 << 10) - 13] {
        let file = TextFile::new("a", &format!("{}\nshop=9081726354é!", " ".repeat(offset)));
        let found = rules.find(&file, &running).unwrap().into_findings();
        let found = Vec::from_iter(found.iter().map(|it| (&*it.rule, it.severity, it.line)));
        assert_eq!(found, [("secret/custom-shop-key", Severity::Critical, 2)]);
        assert_eq!(rules.redact(&file, &running).line(2), "shop=[REDACTED]!");
        assert_eq!(rules.redact(&file, &cancelled).line(2), "[REDACTED]");
    }
}

#[test]
fn a_bad_pattern_is_refused_with_its_cause() {
    for (line, cause) in [
        ("A = shop(", "unclosed group"),
        ("A = (?=shop)", "look-around"),
        (r"A = \w+", "ordinary text"),
        ("A =", "empty"),
        ("= shop", "needs a name"),
        ("A = (q{999}){999}", "size limit"),
    ] {
        let message = compile(line).unwrap_err().to_string();
        assert!(message.contains(cause), "{message}");
    }
}

#[test]
fn allowed_paths_are_read_as_in_gitignore() {
    for (glob, allowed, other) in [
        ("*.pem", "a/b.pem", "a.pem.txt"),
        ("keys/", "a/keys/b/c", "keys"),
        ("/keys", "keys/a", "a/keys/a"),
        ("docs/*.md", "docs/a.md", "docs/a/b.md"),
    ] {
        let rules = CustomRules::new(&[], &[glob.to_owned()]).unwrap();
        assert!(rules.allows(allowed) && !rules.allows(other), "{glob}");
    }
    for glob in ["", "!a", "a[", r"a\b", "{a,{b}}"] {
        assert!(CustomRules::new(&[], &[glob.to_owned()]).is_err(), "{glob}");
    }
}
