//! Reads the cells of both formats.

use frontend_markup::highlight::Language;

use crate::Error;
use crate::json::{Json, Object, quote_non_finite};
use crate::limits::{MAX_ENTRIES, MAX_NOTEBOOK_BYTES};
use crate::model::{Cell, CellKind, Notebook};
use crate::outputs::{image_url, read_outputs};

impl Notebook {
    /// Reads a notebook. Fields that are missing or of another type are taken as empty.
    pub fn parse(text: &str) -> Result<Self, Error> {
        if text.len() > MAX_NOTEBOOK_BYTES {
            return Err(Error::TooLarge);
        }
        let text = text.trim_start_matches('\u{feff}');
        let quoted;
        let mut root = Json::parse(text);
        if root.is_err() {
            quoted = quote_non_finite(text);
            root = Json::parse(&quoted);
        }
        let root = root.map_err(|error| Error::Json {
            reason: error.to_string(),
        })?;
        let root = root.object();
        let cells = match root.get("nbformat").number() {
            None | Some(4) => root.get("cells").array(),
            Some(3) => root.get("worksheets").array().map(|sheets| {
                let cells = sheets.iter().map(|it| it.object().get("cells").array());
                cells.flatten().flatten().take(MAX_ENTRIES + 1).collect()
            }),
            Some(version) => return Err(Error::Version(version)),
        };
        let cells = cells.ok_or(Error::NoCells)?;
        if cells.len() > MAX_ENTRIES {
            return Err(Error::TooManyCells);
        }
        Ok(Self {
            language: language(&root.get("metadata").object()),
            cells: cells.iter().map(|it| read_cell(&it.object())).collect(),
        })
    }
}

fn language(metadata: &Object<'_>) -> Option<Language> {
    let (info, kernel) = (metadata.get("language_info"), metadata.get("kernelspec"));
    let (info, kernel) = (info.object(), kernel.object());
    let names = [
        info.get("name"),
        kernel.get("language"),
        info.get("file_extension"),
        metadata.get("language"),
    ];
    if !names.iter().any(|name| name.exists()) {
        return Language::named("python");
    }
    let find = |name: &Json<'_>| Language::named(name.text().trim_start_matches('.'));
    names.iter().find_map(find)
}

fn read_cell(cell: &Object<'_>) -> Cell {
    let mut source = cell.first(&["source", "input"]).text();
    let kind = match cell.get("cell_type").text().as_str() {
        "code" => CellKind::Code,
        "markdown" | "html" => CellKind::Markdown,
        "heading" => {
            let level = cell.get("level").number().unwrap_or(1).clamp(1, 6);
            let marker = "#".repeat(level as usize);
            source = format!("{marker} {}", source.replace('\n', " "));
            CellKind::Markdown
        }
        _ => CellKind::Raw,
    };
    let attachments = cell.get("attachments").object().0.into_iter();
    let attachments =
        attachments.filter_map(|(name, bundle)| Some((name, image_url(&bundle.object())?.1)));
    Cell {
        kind,
        source: source.replace("\r\n", "\n"),
        execution_count: cell.first(&["execution_count", "prompt_number"]).number(),
        attachments: attachments.collect(),
        outputs: read_outputs(&cell.get("outputs").array().unwrap_or_default()),
    }
}
