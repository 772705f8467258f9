//! YAML front matter, shown as a table of its top-level keys.

use maud::html;

/// Splits off the front matter. Returns it as HTML, which is empty if there is none, and the rest.
pub(super) fn split(text: &str) -> (String, &str) {
    let Some((entries, rest)) = parse(text) else {
        return (String::new(), text);
    };
    let table = html! {
        table {
            @for (key, value) in entries {
                tr {
                    th scope="row" { (key) }
                    td {
                        @if value.trim().contains('\n') { pre { (value.trim_matches('\n')) } }
                        @else { (value.trim().trim_matches(['"', '\''])) }
                    }
                }
            }
        }
    };
    (table.into_string(), rest)
}

/// Returns `None` unless the text begins with a mapping between `---` lines.
fn parse(text: &str) -> Option<(Vec<(&str, String)>, &str)> {
    let mut lines = text.split_inclusive('\n');
    let mut length = lines.next().filter(|line| line.trim_end() == "---")?.len();
    let mut entries: Vec<(&str, String)> = Vec::new();
    for line in lines {
        length += line.len();
        let line = line.trim_end();
        if line == "---" || line == "..." {
            return (!entries.is_empty()).then(|| (entries, &text[length..]));
        } else if line.starts_with([' ', '\t', '-']) {
            entries.last_mut()?.1.extend(["\n", line]);
        } else if !line.is_empty() && !line.starts_with('#') {
            let empty = || Some((line.strip_suffix(':')?, ""));
            let (key, value) = line.split_once(": ").or_else(empty)?;
            let is_block = matches!(value, "|" | "|-" | ">" | ">-");
            entries.push((key, if is_block { "" } else { value }.to_owned()));
        }
    }
    None
}
