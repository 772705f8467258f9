//! The query language.

use std::cell::Cell;

use search_index::{Mode, Query, Request};

use crate::{Fixture, paths};

#[test]
fn terms_operators_and_qualifiers_select_files() {
    let mut fixture = Fixture::new(&[
        ("a.py", "def Shop.buy\nprint(\"red apple\")\n"),
        (
            "lib/b.rs",
            "use std::io; node->next; main() // /usr/bin --force\nApple",
        ),
        ("lib/deep/c.py", "pear OR plum\ndef sell\n"),
        ("logo.png", "\0apple"),
        ("vendor/d.py", "plum"),
    ]);
    fixture.add_source(2);
    fixture.sources[1].is_fork = true;
    fixture.put(2, &[("e", "apple")]);
    fixture.check(&[
        ("apple", "a.py lib/b.rs e"),
        ("\u{feff} Apple case:yes\r\n", "lib/b.rs"),
        ("apple red", "a.py"),
        ("apple AND NOT red -is:fork", "lib/b.rs"),
        ("red OR pear plum", "a.py lib/deep/c.py"),
        ("(red OR pear) plum", "lib/deep/c.py"),
        ("apple -(red OR main())", "e"),
        ("\"red apple\\\")\"", "a.py"),
        ("\"apple red\"", ""),
        ("\"OR\" pear", "lib/deep/c.py"),
        ("std::io ->next main() /usr/bin --force //", "lib/b.rs"),
        (r"/\/usr[/]bin -+f/", "lib/b.rs"),
        (r"/buy\sprint/", ""),
        ("logo", "logo.png"),
        ("content:logo", ""),
        ("path:lib", "lib/b.rs lib/deep/c.py"),
        ("path:*.py", "a.py lib/deep/c.py vendor/d.py"),
        ("path:/*.py", "a.py"),
        ("path:lib/*.py", ""),
        ("path:lib/**/*.py", "lib/deep/c.py"),
        (r"path:/^[a-c]\.py$/", "a.py"),
        ("filename:b extension:rs", "lib/b.rs"),
        ("language:Python -is:vendored", "a.py lib/deep/c.py"),
        ("apple repo:ACME/r2", "e"),
        ("apple repo:r1 repo:r2 org:acme", "a.py lib/b.rs e"),
        ("apple -repo:/r[1]$/", "e"),
        ("apple user:other", ""),
        ("symbol:BUY", "a.py"),
        ("symbol:Shop::buy OR symbol:Shop.sell", "a.py"),
        ("symbol:/^se/", "lib/deep/c.py"),
        ("symbol:apple", ""),
    ]);
}

#[test]
fn an_invalid_query_is_explained() {
    let (deep, many) = ("(".repeat(2000) + "a", "a ".repeat(65));
    for (query, expected) in [
        ("  ", "empty"),
        ("case:yes", "empty"),
        ("\"a", "quotation mark is not closed"),
        ("(a OR b", "parenthesis is not closed"),
        ("a OR", "`OR` lacks"),
        ("AND a", "`AND` lacks"),
        ("a NOT", "`NOT` lacks"),
        ("repo: a", "`repo:` lacks"),
        ("is:big", "fork, archived"),
        ("a -case:yes", "yes or no"),
        ("org:/a/", "no regular expression"),
        ("/a(/", "unclosed group"),
        ("/[a/", "unclosed character class"),
        (r"/(a)\1/", "backreferences"),
        ("/a(?=b)/", "look-around"),
        (r"/a\nb/", "span lines"),
        ("/((a{100}){100}){100}/", "too complex"),
        ("/a{600}/ /b{600}/", "too complex"),
        (r"/\w{900}/", "too complex"),
        (&deep, "nested"),
        (&many, "64 terms"),
        (&"a".repeat(5000), "4096 bytes"),
    ] {
        let error = Query::parse(query, Mode::Code).unwrap_err().to_string();
        assert!(error.contains(expected), "{query:.20}: {error}");
    }
}

#[test]
fn lines_have_ranges_and_context_and_long_ones_are_cut() {
    let minified = format!("{}needle{}", "é".repeat(5000), "é".repeat(5000));
    let filler = "x\n".repeat(8192);
    let long = format!("{filler}before\nneedle\nafter");
    let fixture = Fixture::new(&[
        ("a", "1\r\nNeedle needles\r\n3\r\n4"),
        ("b", &minified),
        ("c", &long),
    ]);
    let hits = fixture.search_with("needle needles OR needle", |it| it.context_lines = 1);
    let texts = |at: usize| Vec::from_iter(hits.items[at].lines.iter().map(|it| &it.text));
    assert_eq!(texts(0), ["1", "Needle needles", "3"]);
    assert_eq!(hits.items[0].lines[1].ranges, [0..6, 7..14]);
    assert!(!hits.items[0].lines[0].is_match);
    let cut = &hits.items[1].lines[0];
    assert!(cut.is_truncated && cut.text.len() <= 1000);
    assert_eq!(&cut.text[cut.ranges[0].clone()], "needle");
    // The context crosses from one block to the next.
    assert_eq!(texts(2), ["before", "needle", "after"]);
    assert_eq!(hits.items[2].lines[1].number, 8194);
}

#[test]
fn a_slow_search_says_so_and_can_be_continued() {
    let line = "a".repeat(200_000);
    let fixture = Fixture::new(&[("1", "ab"), ("2", "ab "), ("3", "ab  "), ("4", &line)]);
    let backtracking = fixture.search("/(a+)+b/");
    assert_eq!((backtracking.total, backtracking.timed_out), (3, false));
    assert!(fixture.search("/a{600}c?/").timed_out);

    let query = Query::parse("content:b", Mode::Code).unwrap();
    let (mut cursor, mut pages) = (Some(0), Vec::new());
    while let Some(start) = cursor {
        let checks = Cell::new(0);
        let should_stop = || checks.replace(checks.get() + 1) > 11;
        let request = Request {
            cursor: start,
            should_stop: &should_stop,
            ..fixture.request(&query)
        };
        let page = fixture.index.search_files(request).unwrap();
        assert_eq!(page.timed_out, page.next_cursor.is_some());
        pages.push(paths(&page));
        cursor = page.next_cursor;
    }
    assert!(pages.len() > 1);
    assert_eq!(pages.join(" ").trim(), "1 2 3");
}
