//! The code that all tables share, and the directives `table`, `list-table` and `csv-table`.

use super::Parser;
use super::directives::Directive;
use super::lines::{after_marker, aligned_body, dedent};
use crate::tree::{Node, compact};

/// The source of a cell.
pub(super) struct Cell<'a> {
    pub(super) lines: Vec<&'a str>,
    pub(super) columns: usize,
    pub(super) rows: usize,
}

impl<'a> Cell<'a> {
    pub(super) fn new(lines: Vec<&'a str>) -> Self {
        Self {
            lines,
            columns: 1,
            rows: 1,
        }
    }
}

/// Returns the items of a block that is exactly one bullet list.
fn items<'a>(mut lines: &[&'a str]) -> Option<Vec<Vec<&'a str>>> {
    let mut items = Vec::new();
    while let Some(line) = lines.first() {
        if line.is_empty() {
            lines = &lines[1..];
            continue;
        }
        let mut bullets = ["*", "-", "+"].into_iter();
        let item = aligned_body(lines, bullets.find_map(|it| after_marker(line, it))?);
        lines = &lines[item.len()..];
        items.push(item);
    }
    Some(items)
}

fn records(text: &str, directive: &Directive<'_>) -> Vec<Vec<String>> {
    let character = |name| match directive.option(name)? {
        "tab" => Some(b'\t'),
        "space" => Some(b' '),
        value => value.bytes().next().filter(u8::is_ascii),
    };
    let delimiter = character("delim").unwrap_or(b',');
    let quote = character("quote").unwrap_or(b'"');
    // The reader takes a quote after a space for text, so spaces after a delimiter go first.
    let (mut bytes, mut is_quoted, mut skips_spaces) = (Vec::new(), false, true);
    for byte in text.bytes() {
        if byte == b' ' && skips_spaces {
            continue;
        }
        if byte == quote && (is_quoted || skips_spaces || bytes.last() == Some(&quote)) {
            is_quoted = !is_quoted;
        }
        skips_spaces = !is_quoted && (byte == delimiter || byte == b'\n');
        bytes.push(byte);
    }
    let mut reader = csv::ReaderBuilder::new()
        .has_headers(false)
        .flexible(true)
        .delimiter(delimiter)
        .quote(quote)
        .escape(character("escape"))
        .from_reader(bytes.as_slice());
    let fields = |record: csv::StringRecord| record.iter().map(str::to_owned).collect();
    reader.records().map_while(Result::ok).map(fields).collect()
}

fn count_option(directive: &Directive<'_>, name: &str) -> usize {
    let count = directive.option(name).and_then(|it| it.parse::<u16>().ok());
    usize::from(count.unwrap_or(0))
}

impl Parser {
    /// Builds a table whose first `head_rows` rows and `stubs` columns are headings.
    pub(super) fn table(&mut self, rows: &[Vec<Cell<'_>>], head_rows: usize, stubs: usize) -> Node {
        let (mut head, mut body) = (Vec::new(), Vec::new());
        for (index, row) in rows.iter().enumerate() {
            self.cells += row.len();
            if self.is_exhausted() {
                break;
            }
            let mut cells = Vec::new();
            for (column, cell) in row.iter().enumerate() {
                let is_heading = index < head_rows || column < stubs;
                let content = compact(self.blocks(&dedent(&cell.lines)));
                let mut node = Node::element(if is_heading { "th" } else { "td" }, content);
                for (name, span) in [("colspan", cell.columns), ("rowspan", cell.rows)] {
                    if span > 1 {
                        node = node.with(name, span.to_string());
                    }
                }
                cells.push(node);
            }
            match index < head_rows {
                true => head.push(Node::element("tr", cells)),
                false => body.push(Node::element("tr", cells)),
            }
        }
        let parts = [("thead", head), ("tbody", body)].into_iter();
        let parts = parts.filter(|(_, rows)| !rows.is_empty());
        let parts = parts.map(|(tag, rows)| Node::element(tag, rows));
        Node::element("table", parts.collect())
    }

    fn add_caption(&mut self, table: &mut Node, directive: &Directive<'_>) {
        let title = directive.argument();
        if let Node::Element(table) = table
            && table.tag == "table"
            && !title.is_empty()
        {
            let caption = Node::element("caption", self.inline(&title));
            table.children.insert(0, caption);
        }
    }

    pub(super) fn captioned_table(&mut self, directive: &Directive<'_>) -> Vec<Node> {
        let mut nodes = self.blocks(directive.content);
        if let Some(table) = nodes.first_mut() {
            self.add_caption(table, directive);
        }
        nodes
    }

    /// Builds the table of a directive, which may have this many more rows of headings.
    fn data_table(&mut self, rows: &[Vec<Cell<'_>>], of: &Directive<'_>, more: usize) -> Node {
        let head_rows = more + count_option(of, "header-rows");
        let mut table = self.table(rows, head_rows, count_option(of, "stub-columns"));
        self.add_caption(&mut table, of);
        table
    }

    pub(super) fn list_table(&mut self, directive: &Directive<'_>) -> Node {
        let row = |lines: &Vec<_>| Some(items(lines)?.into_iter().map(Cell::new).collect());
        let rows = items(&dedent(directive.content));
        match rows.and_then(|rows| rows.iter().map(row).collect::<Option<Vec<_>>>()) {
            Some(rows) => self.data_table(&rows, directive, 0),
            None => Node::problem(
                "This table is malformed: it must be a list of rows, each a list of cells.",
                directive.source,
            ),
        }
    }

    pub(super) fn csv_table(&mut self, directive: &Directive<'_>) -> Node {
        if let Some(link) = directive.included() {
            return link;
        }
        let mut all = records(directive.option("header").unwrap_or_default(), directive);
        let head_rows = all.len();
        all.extend(records(&directive.content.join("\n"), directive));
        let mut rows = Vec::new();
        for record in &all {
            let lines = record.iter().map(|it| it.lines().map(str::trim_end));
            rows.push(lines.map(|lines| Cell::new(lines.collect())).collect());
        }
        self.data_table(&rows, directive, head_rows)
    }
}
