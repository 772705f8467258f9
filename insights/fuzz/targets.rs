//! The fuzz targets. Each returns whether its parser accepted the input, and must never panic.

use search_index::{Mode, Query};
use search_symbols::Symbols;

type Target = fn(&[u8]) -> bool;

pub(crate) const ALL: [(&str, Target); 2] = [("queries", queries), ("symbols", symbols)];

fn queries(input: &[u8]) -> bool {
    let text = String::from_utf8_lossy(input);
    let modes = [Mode::Code, Mode::Paths, Mode::Symbol, Mode::SymbolPrefix];
    let parse = |mode| {
        Query::parse(&text, mode)
            .map_err(|it| it.to_string())
            .is_ok()
    };
    modes.map(parse).contains(&true)
}

/// Parses the input in each language. Definitions must lie inside it.
fn symbols(input: &[u8]) -> bool {
    let text = String::from_utf8_lossy(input);
    let lines = 1..=text.split(['\n', '\r']).count();
    let parse = |extension| {
        let path = format!("a.{extension}");
        drop(Symbols::parse(&path, &text));
        let definitions = search_symbols::definitions(&path, &text);
        for definition in &definitions {
            assert!(
                lines.contains(&(definition.line as usize)),
                "{definition:?}"
            );
        }
        !definitions.is_empty()
    };
    let extensions = ["cs", "go", "java", "js", "php", "py", "rs", "ts", "tsx"];
    extensions.map(parse).contains(&true)
}
