//! Tests of `scan-secrets`.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

mod custom;
mod places;
mod samples;

use scan_core::Severity::{Critical, High, Low, Medium};
use scan_core::{Finding, TextFile};
use scan_secrets::{FINDINGS_PER_FILE, Secrets, redact, scan};

use crate::samples::{SAMPLES, expand};

const KEY: &str = "-----BEGIN EC PRIVATE KEY-----\n<a64>\n<a64>\n-----END EC PRIVATE KEY-----\n";

fn file(path: &str, template: &str) -> TextFile {
    TextFile::new(path, &expand(template, 1))
}

#[test]
fn every_rule_finds_hides_and_redacts_its_sample() {
    for (rule, template) in SAMPLES.lines().map(|line| line.split_once(' ').unwrap()) {
        let file = file("app.py", &format!("# é\né {template} é\nend\n"));
        let found = scan(&file);
        let places = Vec::from_iter(found.iter().map(|it| (it.rule.clone(), it.line)));
        assert_eq!(places, [(format!("secret/{rule}"), 2)]);
        let redacted = redact(&file);
        assert_eq!(redacted.line_count(), file.line_count());
        assert!(redacted.text().contains("[REDACTED]") && redacted.text().ends_with(" é\nend\n"));
        let shown = format!(
            "{}{}{}",
            found[0].title,
            found[0].description,
            redacted.text()
        );
        let words = file.text().split(|it: char| !it.is_ascii_alphanumeric());
        let longest = words.max_by_key(|word| word.len()).unwrap();
        assert!(!shown.contains(&longest[4..12]), "{shown}");
    }
}

#[test]
fn placeholders_hashes_and_code_are_not_secrets() {
    let harmless = "\
        app.py AKIAIOSFODNN7EXAMPLE ghp_<a20>xxxxxxxxxxxxxxxx ghp_<a35> xghp_<a36> npm_<a37>
        app.py https://bucket.test/?X-Amz-Credential=AKIA<u16> glpat-name-of-the-token-goes-here
        app.py if line == '-----BEGIN RSA PRIVATE KEY-----' or line == '-----END RSA PRIVATE KEY-----': <a64>
        app.py -----BEGIN PRIVATE KEY-----<n1><a64><n1>...<n1>-----END PRIVATE KEY-----
        app.py -----BEGIN PUBLIC KEY-----<n1><a64><n1><a64><n1>-----END PUBLIC KEY-----
        app.py postgres://shop:<h16>@localhost/shop mysql://root:<h16>@db:3306 redis://:${PW_1}@a.shop.io
        app.py postgres://user:password1@db.shop.io/shop amqp://shop:<h16>@mq.example.com
        app.py password = 'correct-horse-battery'; token = 'X-Amz-Security-Token2'; secret = read<h20>
        app.py token_url = '<h32>'; next_page_token = '<h32>'; password = '$2b$12$<a53>'
        ci.yml password: ${{ secrets.PW_<h16> }}
        package-lock.json \"js-token\": \"<h40>\", \"integrity\": \"sha512-<a86>==\"";
    for (path, template) in harmless
        .lines()
        .map(|it| it.trim().split_once(' ').unwrap())
    {
        assert_eq!(scan(&file(path, template)), [], "{template}");
    }
}

#[test]
fn a_comment_marks_the_secret_on_its_line() {
    for (comment, is_marked) in [
        ("devflow:ignore", true),
        ("gitleaks:allow", true),
        ("allow", false),
    ] {
        let file = file("app.py", &format!("ghp_<a36> # {comment}"));
        assert_eq!(
            Vec::from_iter(scan(&file).iter().map(|it| it.is_marked)),
            [is_marked]
        );
        assert_eq!(redact(&file).text(), format!("[REDACTED] # {comment}"));
    }
}

#[test]
fn severity_depends_on_the_rule_and_the_path() {
    for (path, template, severity) in [
        ("app.py", "token = 'ghp_<a36>'", Critical),
        ("app.json", "\"first\\nghp_<a36>\"", Critical),
        ("tests/app.py", "ghp_<a36>", High),
        ("server.key", KEY, Critical),
        ("testdata/server.key", KEY, Low),
        (".env.production", "API_KEY=<h32>", Medium),
        ("README.md", "api_key = '<h32>'", Low),
    ] {
        let found = scan(&file(path, template));
        assert_eq!(
            Vec::from_iter(found.iter().map(|it| it.severity)),
            [severity],
            "{path}"
        );
    }
}

#[test]
fn a_secret_is_known_by_its_value() {
    let mut prints = [1, 2]
        .map(|seed| scan(&TextFile::new("a.key", &expand(KEY, seed))))
        .concat();
    prints.dedup_by_key(|it| Finding::fingerprint(it));
    assert_eq!(prints.len(), 2);
    let new = file("a.py", "renamed = 'ghp_<a36>'\nother = 'ghp_<a36>'\n");
    let mut secrets = Secrets::find(&new);
    secrets.remove(
        &Secrets::find(&file("a.py", "first = 'ghp_<a36>'"))
            .hashes()
            .collect(),
    );
    assert_eq!(
        Vec::from_iter(secrets.into_findings().iter().map(|it| it.line)),
        [2]
    );
}

#[test]
fn repetitive_files_are_bounded() {
    let many = file("a.py", &("token = '<h32>'\n".repeat(300) + "ghp_<a36>"));
    let found = scan(&many);
    assert_eq!(
        (found.len(), found.last().unwrap().severity),
        (FINDINGS_PER_FILE, Critical)
    );
    for word in [
        "eyJ-",
        "token=",
        "sk-",
        "-----BEGIN PRIVATE KEY-----é",
        "ghp_é",
        "xoxb-é",
    ] {
        assert_eq!(scan(&file("a.env", &word.repeat(5000))), []);
    }
}
