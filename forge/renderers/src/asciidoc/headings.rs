//! Underlined headings, which Asciidoctor accepts and the library does not.

/// The characters that underline the headings of each level.
const UNDERLINES: &str = "=-~^+";

/// Rewrites underlined headings with leading equals signs.
pub(super) fn to_one_line(source: &str) -> String {
    let (mut output, mut lines) = (String::new(), source.lines().peekable());
    // The delimiter of the open block, and whether a block may begin on this line.
    let (mut block, mut is_start): (Option<&str>, bool) = (None, true);
    while let Some(line) = lines.next() {
        let text = line.trim_end();
        let level = lines.peek().and_then(|next| level(text, next.trim_end()));
        let level = level.filter(|_| is_start && block.is_none());
        if let Some(level) = level {
            output.push_str(&"=".repeat(level + 1));
            output.push(' ');
            lines.next();
        } else if block == Some(text) {
            block = None;
        } else if block.is_none() {
            block = delimiter(text);
        }
        output.extend([line, "\n"]);
        is_start = level.is_some()
            || text.is_empty()
            || text.ends_with(']')
            || text.starts_with("//")
            || delimiter(text).is_some();
    }
    output
}

/// Returns the character of which a line consists.
fn repeated(line: &str) -> Option<char> {
    let first = line.chars().next()?;
    line.chars().all(|it| it == first).then_some(first)
}

fn level(title: &str, underline: &str) -> Option<usize> {
    let level = UNDERLINES.find(repeated(underline)?)?;
    let is_title = title.contains(char::is_alphanumeric)
        && !title.starts_with(['.', '[', '=', ' ', '\t'])
        && !title.starts_with("//");
    let fits = underline.len() > 1 && title.chars().count().abs_diff(underline.len()) < 2;
    (is_title && fits).then_some(level)
}

/// Returns the line that ends the block which this line opens.
fn delimiter(line: &str) -> Option<&str> {
    let is_rule = line.len() >= 4 && repeated(line).is_some_and(|it| "-._+*=/".contains(it));
    match line.starts_with("```") {
        true => Some("```"),
        false => (is_rule || line.starts_with("|===")).then_some(line),
    }
}
