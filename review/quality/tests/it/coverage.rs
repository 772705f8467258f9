//! Tests of coverage reports.

use scan_quality::{Coverage, CoverageDelta};

use crate::change;

const LCOV: &str =
    "TN:\nSF:src/a.py\nFN:1,f\nDA:1,1\nDA:2,3,sum\nDA:4,0\nBRDA:2,0,0,-\nend_of_record\n";
const COBERTURA: &str = r#"<?xml version="1.0" ?>
<!DOCTYPE coverage SYSTEM "coverage-04.dtd">
<coverage><sources><source>/ci/r&amp;d/src</source></sources><classes><class filename="a.py"><lines>
<line number="1" hits="1"/><line number="2" hits="1e3"></line><line number="4" hits="0"/>
</lines></class></classes></coverage>"#;

fn parse(report: impl AsRef<[u8]>) -> Result<Coverage, String> {
    let paths = ["a.py", "src/a.py", "web/lib/b.js"].map(String::from);
    Coverage::parse(report.as_ref(), &paths).map_err(|error| error.to_string())
}

#[test]
fn all_forms_of_a_report_equal_the_stored_form() {
    let stored = r#"{"files":{"src/a.py":{"lines":[[1,2],[4,4]],"covered":[[1,2]]}}}"#;
    let expected: Coverage = serde_json::from_str(stored).unwrap();
    for report in [
        LCOV.to_owned(),
        LCOV.replace('\n', "\r"),
        LCOV.replace("src/", r"C:\ci\.\x\..\src\"),
        format!("{LCOV}SF:/ci/node_modules/a.py\nDA:1,1\nend_of_record\n{LCOV}"),
        COBERTURA.to_owned(),
        COBERTURA.replace("/ci/r&amp;d/src", r"D:\ci\src\"),
    ] {
        let saved = format!("\u{feff}{}", report.replace('\n', "\r\n"));
        let utf16 = Vec::from_iter(saved.encode_utf16().flat_map(u16::to_le_bytes));
        for bytes in [report.as_bytes(), saved.as_bytes(), &utf16] {
            assert_eq!(parse(bytes).as_ref(), Ok(&expected), "{report}");
        }
    }
    let mut merged = expected.clone();
    merged.merge(expected);
    assert_eq!(serde_json::to_string(&merged).unwrap(), stored);
    merged.merge(parse(LCOV.replace("src/a.py", "lib/b.js")).unwrap());
    assert_eq!(merged.file_count(), 2);
}

#[test]
#[rustfmt::skip]
fn bad_reports_are_refused_with_their_cause() {
    for (report, cause) in [
        (String::new(), "has no lines"),
        ("\x1f\0\0\0\x01\x02\x03".into(), "is not text"),
        ("mode: set\n".into(), "line 1: expected an lcov record"),
        (LCOV.replace("DA:4", "DA:x"), "line 6: \"x\" is not a line number"),
        (LCOV.replace("end_of_record\n", ""), "line 7: the report ends"),
        (LCOV.replace("a.py", "c.py"), "no file of this commit; its first is \"src/c.py\""),
        (COBERTURA.replace("SYSTEM", "[<!ENTITY a \"b\">]"), "line 2: a DOCTYPE"),
        (COBERTURA.replace("1e3", "many"), "line 4: \"many\" is not a number"),
        (COBERTURA.replace("</coverage>", ""), "line 5: the report ends"),
        ("<coverage>".repeat(1000), "line 1: elements are nested too deeply"),
        ("<report/>".into(), "line 1: expected Cobertura"),
    ] {
        let error = parse(report).unwrap_err();
        assert!(error.contains(cause), "{error}");
    }
}

#[test]
fn uncovered_added_lines_are_reported_below_the_minimum() {
    let (head, base) = (
        parse(LCOV).unwrap(),
        parse(LCOV.replace("4,0", "4,1")).unwrap(),
    );
    let files = [
        change("src/a.py", "a\n", "a\nb\n\nc\n"),
        change("a.py", "", "a\n"),
    ];
    let (delta, findings) = head.compare(Some(&base), &files, 80.0);
    assert_eq!(
        delta,
        CoverageDelta {
            total: 66.67,
            delta: Some(-33.33),
            changed_lines: Some(50.0)
        }
    );
    assert_eq!(
        Vec::from_iter(findings.iter().map(|it| (&*it.path, it.line))),
        [("src/a.py", 4)]
    );
    assert_eq!(head.compare(None, &files, 50.0).1, []);
    assert_eq!(head.compare(None, &files[1..], 80.0).0.changed_lines, None);
}
