//! Sharing, freeing and exporting what is stored.

use std::fs;

use search_index::{Index, RepositoryState};

use crate::{Fixture, key, state};

fn source_text() -> String {
    let line = |n: u64| format!("let value_{n} = call({});\n", n * 2_654_435_761 % 1_000_003);
    (0..20_000).map(line).collect()
}

#[test]
fn copies_share_a_content_which_goes_with_the_last() {
    let (mut fixture, text) = (Fixture::new(&[]), source_text());
    let empty = fixture.index.size().unwrap();
    fixture.put(1, &[("a", &text)]);
    let one = fixture.index.size().unwrap();
    assert!(one - empty < text.len() as u64, "{one}");
    fixture.put(2, &[("b", &text)]);
    let fork = RepositoryState { id: 3, ..state(1) };
    let copied = fixture.index.write(|writer| writer.copy_repository(&fork));
    assert!(copied.unwrap().is_some());
    assert!(fixture.index.size().unwrap() < one + 20_000);
    fixture.add_source(2);
    fixture.add_source(3);
    fixture.check(&[("value_19999", "a b a")]);

    for (id, left) in [(1, "b a"), (2, "a"), (3, "")] {
        assert!(fixture.index.write(|it| it.remove_repository(id)).unwrap());
        fixture.compact();
        fixture.check(&[("value_19999", left)]);
    }
    assert!(!fixture.index.has_content(&key(&text)).unwrap());
    assert!(fixture.index.size().unwrap() < empty + 40_000);
}

#[test]
fn an_export_has_no_trace_of_deleted_or_withheld_code() {
    let mut fixture = Fixture::new(&[("kept", "def kept"), ("deleted_path", "def deleted_name")]);
    fixture.put(1, &[("deleted_path", "-")]);
    fixture.put(2, &[("withheld_path", "def withheld_name")]);
    let withheld = RepositoryState {
        is_exportable: false,
        ..state(2)
    };
    let updated = fixture
        .index
        .write(|it| it.update_repository(&withheld, &[]));
    updated.unwrap();
    let target = fixture.directory.path().join("export");
    fixture.index.export(&target).unwrap();
    let bytes = fs::read(&target).unwrap();
    let text = String::from_utf8_lossy(&bytes);
    assert!(text.contains("kept") && !text.contains("deleted_") && !text.contains("withheld"));
    fixture.index = Index::open(&target).unwrap();
    assert_eq!(fixture.index.repositories().unwrap(), [1]);
    fixture.check(&[("symbol:kept content:kept", "kept")]);
}

#[test]
fn a_damaged_file_is_recognised() {
    let path = Fixture::new(&[]).directory;
    let path = path.path().join("damaged");
    fs::write(&path, [7; 5000]).unwrap();
    assert!(Index::open(&path).unwrap_err().is_damage());
}
