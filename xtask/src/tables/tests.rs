use super::{Crate, Rules, Source, check_crates};

const DEPENDENT: &str = "[dependencies]\ntracker-core.workspace = true\n";

fn krate(path: &str, manifest: &str, files: &[&str]) -> Crate {
    Crate {
        name: path.replace('/', "-"),
        path: path.to_owned(),
        manifest: manifest.to_owned(),
        sources: Vec::from_iter(files.iter().map(|text| Source::parse("a.rs", text))),
    }
}

/// Checks a crate that owns `runs`, beside the owner of `issues`.
fn faults(path: &str, manifest: &str, code: &str, rules: &Rules) -> String {
    let owner = r#""CREATE TABLE issues (id)"; fn purge() { delete("issues"); }
                   fn delete(table: &str) { format!("DELETE FROM {table}") }"#;
    let schema = r#""CREATE TABLE IF NOT EXISTS runs (id)""#;
    let files = Vec::from_iter(code.split("<next file>").chain([schema]));
    let crates = [
        krate("tracker/core", "", &[owner]),
        krate(path, manifest, &files),
    ];
    Vec::from_iter(check_crates(&crates, rules)).join("\n")
}

fn dependent_faults(code: &str) -> String {
    let rules = Rules {
        helpers: &[("tracker/core", "delete")],
        ..Rules::default()
    };
    faults("ci/web", DEPENDENT, code, &rules)
}

#[test]
fn only_the_owner_writes() {
    for code in [
        r#""INSERT INTO issues (id) VALUES (1) ON CONFLICT (id) DO UPDATE SET id = 2""#,
        r#""REPLACE INTO issues VALUES (1)""#,
        r#""UPDATE OR IGNORE main.issues SET id = 1""#,
        r#""update issues set id = 1""#,
        "\"DELETE \\\n FROM\\n\n issues\"",
        r#""DELETE FROM \"issues\"""#,
        r##"r#"ALTER TABLE "issues" ADD a TEXT"#"##,
        r#""DROP TABLE IF EXISTS issues""#,
        r#""CREATE UNIQUE INDEX by_id ON issues (id)""#,
        r#"concat!("DELETE ", "FROM ", "issues")"#,
        r#"["runs", "issues"].map(|table| format!("UPDATE {table} SET id = 1"))"#,
        r#""DELETE FROM ".to_owned() + "issues WHERE id = 1""#,
        r#"let rows = "FROM issues WHERE id = 1"; format!("DELETE {rows}")"#,
        r#"join([sql!("DELETE"), sql!("FROM issues")])"#,
        r#"tracker_core::delete("issues")"#,
        r#"delete("runs"); delete(ALL[0]) <next file> const ALL: [&str; 1] = ["issues"];"#,
        r#"fn clear(t: &str) { format!("DELETE FROM {t}") } <next file> clear("issues WHERE id = 1")"#,
        r#"#[cfg(test)] mod tests; fn f<'a>() { ['é', '"', '\'']; "DELETE FROM issues" }"#,
    ] {
        let found = dependent_faults(code);
        assert!(
            found.contains("writes table issues of tracker/core"),
            "{code}: {found}"
        );
        assert_eq!(
            dependent_faults(&code.replace("issues", "runs")),
            "",
            "{code}"
        );
    }
}

#[test]
fn a_write_to_an_unknown_table_is_refused() {
    for code in [
        r#""UPDATE {name} SET a = 1""#,
        r#""DELETE FROM other""#,
        "delete(name)",
        r#""DELETE FROM {t}" <next file> clear("issues")"#,
    ] {
        let found = dependent_faults(&format!("// A comment.\n{code}"));
        assert!(
            found.starts_with("a.rs:2 writes an unknown table"),
            "{code}: {found}"
        );
    }
}

#[test]
fn a_table_has_one_creator() {
    assert!(dependent_faults(r#""CREATE TABLE issues (id)""#).contains("creates table issues"));
}

#[test]
fn a_read_needs_an_edge_and_is_refused_in_frontend() {
    let listed = Rules {
        reads: &[("ci/web", &["issues"])],
        ..Rules::default()
    };
    let (none, for_tests) = (Rules::default(), DEPENDENT.replace('[', "[dev-"));
    for code in [
        r#""SELECT id FROM issues""#,
        r#""LEFT JOIN issues i ON i.id = r.id""#,
        r#""SELECT 1 FROM (SELECT a, b FROM runs WHERE a = 1) r, issues i""#,
        r#""DELETE FROM runs WHERE id IN (SELECT id FROM issues)""#,
        r#"format!("SELECT 1 FROM {}", "issues i")"#,
    ] {
        assert!(
            faults("ci/web", &for_tests, code, &none).contains("reads table issues"),
            "{code}"
        );
        assert_eq!(dependent_faults(code), "");
        assert_eq!(faults("ci/web", "", code, &listed), "");
        assert!(
            faults("forge/admin", DEPENDENT, code, &none).contains("must not read"),
            "{code}"
        );
    }
}

#[test]
fn the_exception_allows_only_inserts() {
    let rules = Rules {
        inserts: &[("import", &["issues"])],
        ..Rules::default()
    };
    let check = |sql: &str| faults("import", "", &format!("{sql:?}"), &rules);
    assert_eq!(
        check("INSERT INTO issues VALUES (1) ON CONFLICT DO NOTHING"),
        ""
    );
    for sql in [
        "INSERT INTO issues VALUES (1) ON CONFLICT (id) DO UPDATE SET id = 2",
        "INSERT OR REPLACE INTO issues VALUES (1)",
        "UPDATE issues SET id = 1",
    ] {
        assert!(check(sql).contains("writes table issues"), "{sql}");
    }
}

#[test]
fn comments_tests_and_values_are_ignored() {
    let code = r#"// "DELETE FROM issues"
        /* "DELETE FROM issues" */ call("DELETE", "issues");
        "SELECT 'FROM issues' FROM runs ORDER BY id, issues";
        #[cfg(test)] mod tests { fn f() { "}" } fn g() { "DELETE FROM issues" } }"#;
    assert_eq!(faults("ci/web", "", code, &Rules::default()), "");
    let source = Source::parse("lib.rs", "#[cfg(test)] pub(crate) mod fake; mod real;");
    assert_eq!(source.test_modules, ["fake"]);
}

#[test]
fn unused_entries_are_faults() {
    let rules = Rules {
        exempt: &["gone"],
        reads: &[("ci/web", &["issues"])],
        inserts: &[("ci/web", &["labels"])],
        writes: &[("ci/web", &["posts"])],
        helpers: &[("ci/web", "clear")],
    };
    let found = faults("ci/web", DEPENDENT, r#""SELECT id FROM issues""#, &rules);
    assert_eq!(
        found.matches("remove the unused entry").count(),
        5,
        "{found}"
    );
}
