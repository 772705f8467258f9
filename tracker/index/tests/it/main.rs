//! Tests of the index.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

use platform_search::{Document, Index, Position, Query, open_with_checksums};
use rusqlite::{ErrorCode, OpenFlags};
use tempfile::TempDir;

fn at(revision: i64) -> Position {
    Position { revision, id: 0 }
}

fn document(id: i64, scope: i64, texts: &[&str]) -> Document {
    let texts = texts.iter().map(|text| (*text).to_owned()).collect();
    Document { id, scope, texts }
}

fn filled(directory: &TempDir) -> Index {
    let index = Index::new(directory.path().join("search/test.db"));
    let documents = vec![
        document(
            3,
            20,
            &["登录页面崩溃了", "crash OR hang in src/main.rs \u{e000}a"],
        ),
        document(
            1,
            10,
            &["Crashes on start", "The CAFÉ is closed", "error 404"],
        ),
        document(2, 10, &["Start on Monday", "Привет, error 4040"]),
    ];
    index.apply(at(0), at(1), documents).unwrap();
    index
}

fn find(index: &Index, query: &str, scope: Option<i64>) -> Vec<i64> {
    index.search(&Query::parse(query), scope).unwrap().ids
}

#[test]
fn finds_words_phrases_and_prefixes_and_takes_syntax_as_text() {
    let directory = TempDir::new().unwrap();
    let index = filled(&directory);
    let cases: &[(&str, &[i64])] = &[
        ("crash", &[1, 3]),
        ("\"crash\"", &[3]),
        ("start on", &[1, 2]),
        ("\"on start\"", &[1]),
        ("\"on start", &[1]),
        ("\"start the\"", &[]),
        ("crash cafe", &[1]),
        ("ПРИВЕТ", &[2]),
        ("mo", &[]),
        ("mo*", &[2]),
        ("#404", &[1]),
        ("页面", &[3]),
        ("面页", &[]),
        ("src/main.rs", &[3]),
        ("crash OR monday", &[]),
        ("crash OR", &[3]),
        ("-crash (hang) ^in: {src}", &[3]),
        ("words:crash NEAR(", &[]),
        ("* \" \0 '", &[]),
        ("\u{e000}14", &[]),
    ];
    for (query, expected) in cases {
        assert_eq!(find(&index, query, None), *expected, "{query}");
    }
    assert_eq!(find(&index, "crash", Some(10)), [1]);
}

#[test]
fn changes_apply_only_at_their_position_and_survive_reopening() {
    let directory = TempDir::new().unwrap();
    let index = filled(&directory);
    let changes = || vec![document(1, 10, &["fixed"]), document(3, 20, &[])];
    index.apply(at(5), at(6), changes()).unwrap();
    assert_eq!(find(&index, "crash", None), [1, 3]);
    index.apply(at(1), at(2), changes()).unwrap();
    drop(index);
    let index = Index::new(directory.path().join("search/test.db"));
    assert_eq!(index.position().unwrap(), at(2));
    assert!(find(&index, "crash", None).is_empty());
    assert_eq!(find(&index, "fixed", None), [1]);
}

#[test]
fn a_deleted_or_damaged_file_starts_again() {
    let directory = TempDir::new().unwrap();
    let index = filled(&directory);
    std::fs::remove_dir_all(directory.path().join("search")).unwrap();
    assert_eq!(index.position().unwrap(), at(0));
    drop(index);
    drop(filled(&directory));
    let path = directory.path().join("search/test.db");
    std::fs::write(&path, [7; 8192]).unwrap();
    let index = Index::new(path);
    assert!(index.position().is_err());
    assert_eq!(index.position().unwrap(), at(0));
}

#[test]
fn a_flipped_bit_in_the_file_or_its_log_gives_no_wrong_result() {
    for name in ["test.db", "test.db-wal"] {
        let mut detected = 0;
        for at in (40..40_000).step_by(509) {
            let directory = TempDir::new().unwrap();
            let (index, path) = (filled(&directory), directory.path().join("search"));
            // A copy of an open index has its pages in the log. Closing moves them into the file.
            let open = (name == "test.db-wal").then_some(index);
            let copy = TempDir::new().unwrap();
            for entry in std::fs::read_dir(&path).unwrap().map(Result::unwrap) {
                let mut bytes = std::fs::read(entry.path()).unwrap();
                if entry.file_name() == name {
                    let at = bytes.len() - 1 - at % bytes.len();
                    bytes[at] ^= 1;
                }
                std::fs::write(copy.path().join(entry.file_name()), bytes).unwrap();
            }
            drop(open);
            match Index::new(copy.path().join("test.db")).search(&Query::parse("crash"), None) {
                Ok(found) if found.position == Position { revision: 1, id: 0 } => {
                    assert_eq!(found.ids, [1, 3], "{name} {at}")
                }
                Ok(found) => {
                    assert_eq!((found.position, found.ids), (Position::default(), vec![]));
                    detected += 1;
                }
                Err(error) => {
                    assert!(error.is_damage(), "{name} {at}: {error:?}");
                    detected += 1;
                }
            }
        }
        assert!(detected > 20, "{name}: {detected}");
    }
}

#[test]
fn a_flipped_bit_in_a_value_of_many_pages_is_reported() {
    let directory = TempDir::new().unwrap();
    let path = directory.path().join("test.db");
    let open = || open_with_checksums(&path, OpenFlags::default()).unwrap();
    let create = "CREATE TABLE long AS SELECT zeroblob(100000) AS value";
    open().execute_batch(create).unwrap();
    let read = || open().query_row("SELECT value FROM long", [], |row| row.get::<_, Vec<u8>>(0));
    assert_eq!(read().unwrap().len(), 100_000);
    let mut bytes = std::fs::read(&path).unwrap();
    bytes[50_000] ^= 1;
    std::fs::write(&path, bytes).unwrap();
    assert_eq!(
        read().unwrap_err().sqlite_error_code(),
        Some(ErrorCode::DatabaseCorrupt)
    );
}

#[test]
fn the_words_of_removed_and_replaced_documents_are_erased_from_the_files() {
    let directory = TempDir::new().unwrap();
    let index = filled(&directory);
    // A word is stored without the start that it shares with the one before.
    let holds = |word: &str| {
        let mut files = std::fs::read_dir(directory.path().join("search")).unwrap();
        files.any(|file| {
            let bytes = std::fs::read(file.unwrap().path()).unwrap();
            String::from_utf8_lossy(&bytes).contains(&word[1..])
        })
    };
    assert!(!index.erase_removed().unwrap(), "nothing was removed");
    let changes = [
        ("monday", document(2, 10, &["Start on Friday"])),
        ("closed", document(1, 10, &[])),
    ];
    for (revision, (word, change)) in (1..).zip(changes) {
        index
            .apply(at(revision), at(revision + 1), vec![change])
            .unwrap();
        assert!(holds(word));
        assert!(index.erase_removed().unwrap());
        assert!(!holds(word), "{word}");
        assert!(!index.erase_removed().unwrap());
    }
    drop(index);
    let index = Index::new(directory.path().join("search/test.db"));
    assert_eq!(find(&index, "friday", None), [2]);
    assert_eq!(index.position().unwrap(), at(3));
}
