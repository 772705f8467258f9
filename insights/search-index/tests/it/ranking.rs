//! The order of results.

use search_index::{Mode, Query, Request};

use crate::{Fixture, paths};

#[test]
fn definitions_are_first_and_tests_vendored_and_generated_files_last() {
    let fixture = Fixture::new(&[
        ("CHANGES.md", "send"),
        ("a.py", "send()"),
        ("gen/a.py", "def send"),
        ("lib/send.py", "nothing"),
        ("tests/a.py", "send()"),
        ("tests/b.py", "def send"),
        ("vendor/a.py", "send()"),
        ("y.py", "def Send"),
        ("z.py", "send()\nsend()\ndef send"),
    ]);
    let hits = fixture.search_with("send", |it| it.max_lines = 1);
    let expected =
        "z.py y.py lib/send.py a.py CHANGES.md tests/b.py tests/a.py vendor/a.py gen/a.py";
    assert_eq!(paths(&hits), expected);
    let best = &hits.items[0];
    assert_eq!((best.matching_lines, best.lines.len()), (3, 1));
    assert!(best.lines[0].is_definition && best.lines[0].number == 3);
    let page = fixture.search_with("send", |it| (it.offset, it.limit) = (2, 2));
    assert_eq!((paths(&page).as_str(), page.total), ("lib/send.py a.py", 9));
}

#[test]
fn file_names_rank_above_directories() {
    let fixture = Fixture::new(&[
        ("config/a.py", ""),
        ("src/config.py", ""),
        ("lib/configure.py", ""),
        ("other", "config"),
    ]);
    let query = Query::parse("config", Mode::Paths).unwrap();
    let hits = fixture.index.search_files(fixture.request(&query)).unwrap();
    assert_eq!(paths(&hits), "src/config.py lib/configure.py config/a.py");
}

#[test]
fn symbols_are_found_by_name_or_prefix_and_pages_agree() {
    let many = String::from_iter((0..1200).map(|n| format!("def item{n}\n")));
    let fixture = Fixture::new(&[
        ("a.py", "def parse_all\ndef Parser\ndef Url.parse"),
        ("many", &many),
        ("tests/b.py", "def parse"),
    ]);
    fixture.put(2, &[("hidden.py", "def parse")]);
    let names = |text: &str, mode, offset, limit| {
        let query = Query::parse(text, mode).unwrap();
        let request = Request {
            offset,
            limit,
            ..fixture.request(&query)
        };
        let hits = fixture.index.search_symbols(request).unwrap().items;
        Vec::from_iter(
            hits.iter()
                .map(|it| format!("{}:{}", it.file.path, it.symbol.name)),
        )
    };
    let all = "a.py:parse tests/b.py:parse a.py:parse_all a.py:Parser";
    for (text, mode, expected) in [
        ("parse", Mode::SymbolPrefix, all),
        (
            "Pa -path:tests",
            Mode::SymbolPrefix,
            "a.py:Parser a.py:parse a.py:parse_all",
        ),
        ("parse", Mode::Symbol, "a.py:parse tests/b.py:parse"),
        ("PARSE", Mode::Symbol, ""),
        ("Url::par", Mode::SymbolPrefix, "a.py:parse"),
    ] {
        assert_eq!(names(text, mode, 0, 10).join(" "), expected, "{text}");
    }
    let pages = [0, 400, 800].map(|offset| names("item", Mode::SymbolPrefix, offset, 400));
    assert_eq!(pages.concat(), names("item", Mode::SymbolPrefix, 0, 2000));
    assert_eq!(pages.concat().len(), 1200);
    assert!(Query::parse("two names", Mode::Symbol).is_err());
}
