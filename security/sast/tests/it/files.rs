//! The fields of findings, silencing, limits and bad input.

use scan_core::{Finding, LineSet, Severity, SkipReason, TextFile};
use scan_sast::{MAX_FINDINGS, applies_to, scan, scan_lines};

const WORKFLOW: &str = ".github/workflows/test.yml";

fn findings(path: &str, text: &str) -> Vec<Finding> {
    scan(&TextFile::new(path, text)).unwrap()
}

fn lines(path: &str, text: &str) -> Vec<u32> {
    Vec::from_iter(findings(path, text).iter().map(|finding| finding.line))
}

#[test]
fn a_finding_names_its_source_and_offers_a_fix() {
    let found = findings(
        "a.py",
        "def é():\n\tx = request.data\n\treturn yaml.load(x)  # é\n",
    );
    assert_eq!((found[0].line, found[0].cwe), (3, Some(502)));
    assert_eq!(
        found[0].description,
        "Request data from line 2 reaches `load`."
    );
    assert_eq!(
        found[0].fix.as_deref(),
        Some("\treturn yaml.safe_load(x)  # é")
    );
    assert_eq!(findings("a.py", "yaml.load(x, other)")[0].fix, None);
    let token = ["gh", "p_", "Zq8rT2mXw4Lk9VbN1cYd7HsJ3fGp6AeU0oRi"].concat();
    let leak = format!("requests.get(url, auth='{token}', verify=False)");
    assert_eq!(findings("a.py", &leak)[0].fix, None);
}

#[test]
fn comments_mark_findings() {
    let text = "X # nosec\nX\n# devflow:ignore: reviewed\nX\nX # nosemgrep: a\nX # nanosecond\n";
    let text = text.replace('X', "eval(request.data)");
    let found = Vec::from_iter(
        findings("a.py", &text)
            .iter()
            .map(|it| (it.line, it.is_marked)),
    );
    assert_eq!(
        found,
        [(1, true), (2, false), (4, true), (5, true), (6, false)]
    );
    // A change that adds only the comment reports the line below it.
    let found = scan_lines(
        &TextFile::new("a.py", &text),
        &LineSet::from_iter(Some(3..=3)),
    )
    .unwrap();
    assert_eq!(Vec::from_iter(found.iter().map(|it| it.line)), [4]);
}

#[test]
fn tests_and_vendored_code_are_not_read() {
    assert!(applies_to(WORKFLOW) && applies_to("src/a.TSX"));
    assert!(applies_to("src/main/java/com/example/A.java"));
    for path in [
        "tests/a.py",
        "vendor/a.py",
        "a.yml",
        "a/.github/workflows/a.yml",
    ] {
        assert!(!applies_to(path) && lines(path, "eval(request.data)").is_empty());
    }
}

#[test]
fn workflows_keep_their_lines_in_any_style_and_encoding() {
    for style in ["|", ">-", ""] {
        let text = format!(
            "---\n'on': [issues] # é\njobs:\n  a:\n    runs-on: x\n    steps:\n    - run: {style}\n        \
             echo a\n\n        echo ${{{{github.event.issue.title}}}}\n"
        );
        let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
        let wide = Vec::from_iter(windows.encode_utf16().flat_map(u16::to_le_bytes));
        for bytes in [text.trim_end().as_bytes(), windows.as_bytes(), &wide] {
            let found = scan(&TextFile::decode(WORKFLOW, bytes).unwrap()).unwrap();
            assert_eq!(Vec::from_iter(found.iter().map(|it| it.line)), [10]);
        }
    }
}

#[test]
fn bad_files_are_skipped() {
    let minified = "f(x);".repeat(1000);
    for (path, text, reason) in [
        (WORKFLOW, "on: [push", SkipReason::Unparsable),
        ("action.yml", "", SkipReason::Unparsable),
        ("a.go", ")))) ((((", SkipReason::Unparsable),
        ("a.js", &minified, SkipReason::Minified),
    ] {
        assert_eq!(scan(&TextFile::new(path, text)).unwrap_err().reason, reason);
    }
}

#[test]
fn the_most_severe_findings_are_kept() {
    let text = "os.system(a + b)\n".repeat(MAX_FINDINGS * 2) + "eval(request.data)\n";
    let found = findings("a.py", &text);
    assert_eq!(found.len(), MAX_FINDINGS);
    assert_eq!(found[MAX_FINDINGS - 1].severity, Severity::Critical);
}

#[test]
fn the_work_on_a_file_is_limited() {
    for (open, close) in [("new `${\n", "}`"), ("(a[\n", "].b += 1)")] {
        let text = format!("{}eval(req.body){}", open.repeat(60), close.repeat(60));
        assert_eq!(lines("a.js", &text), [61]);
    }
    let text = "x =>\n".repeat(380) + "[" + &"x,\n".repeat(30_000) + "]";
    let skipped = scan(&TextFile::new("a.js", &text)).unwrap_err();
    assert_eq!(skipped.reason, SkipReason::TooLarge);
}

#[test]
fn deep_and_self_referring_code_is_scanned() {
    for (open, close) in [
        ("[\n", "]"),
        ("x =>\n", ""),
        ("a ? b :\n", ""),
        ("a =\n", ""),
    ] {
        let text = format!("{}eval(req.body){}", open.repeat(390), close.repeat(390));
        assert_eq!(lines("a.js", &text), [391]);
    }
    let text = format!(
        "a = req.body;\n{}eval(a)",
        "a = [a, a].join() + a.é;\n".repeat(300)
    );
    assert_eq!(lines("a.js", &text), [302]);
}

#[test]
fn a_new_call_of_an_old_sink_is_reported_on_the_call() {
    let text = "def run(x):\n    eval(x)\nrun(request.data)\nrun(request.data) # nosec\n";
    assert_eq!(lines("a.py", text), [2]);
    let found = scan_lines(
        &TextFile::new("a.py", text),
        &LineSet::from_iter(Some(3..=4)),
    )
    .unwrap();
    assert_eq!(
        Vec::from_iter(found.iter().map(|it| (it.line, it.is_marked))),
        [(3, false), (4, true)]
    );
    assert!(found[0].description.ends_with("passes it to line 2."));
}

#[test]
fn recursive_and_branching_calls_are_bounded() {
    assert_eq!(
        lines("a.js", "function f(x) { f(x); eval(x) }\nf(req.body)"),
        [1]
    );
    let (calls, filler) = ("f(req.body);\n".repeat(1000), ",\n".repeat(5000));
    let text = format!("function f(x) {{ @a([{filler}]) class A {{}} }}\n{calls}");
    assert_eq!(
        scan(&TextFile::new("a.js", &text)).unwrap_err().reason,
        SkipReason::TooLarge
    );
}
