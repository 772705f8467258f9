//! Rewrites Asciidoctor's markup, which relies on classes, as the markup that the sanitiser keeps.

const VOID: [&str; 8] = ["br", "col", "hr", "img", "input", "meta", "source", "wbr"];

const ALERTS: [&str; 5] = ["Caution", "Important", "Note", "Tip", "Warning"];

/// The effect of an open element on its content.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Role {
    Other,
    /// An admonition with this label, or the table that lays it out.
    Alert(&'static str),
    AlertTitle(&'static str),
    /// A cell or list item, whose first paragraph needs no margins.
    Compact,
    /// Code, in which there are no formulas.
    Code,
    /// Highlighted code, which may contain only text.
    Listing,
    /// A displayed formula.
    Formula,
}

struct Open<'a> {
    name: &'a str,
    role: Role,
    /// The replacement for the end tag.
    end: String,
}

/// `has_formulas` tells whether `\(` may begin a formula.
pub(super) fn adapt(html: &str, has_formulas: bool) -> String {
    let (mut output, mut open, mut rest) = (String::new(), Vec::<Open<'_>>::new(), html);
    loop {
        let (text, after) = rest.split_at(rest.find('<').unwrap_or(rest.len()));
        let role = open.last().map_or(Role::Other, |parent| parent.role);
        write_text(text, role, has_formulas, &mut output);
        let Some(length) = after.find('>') else {
            return output + after;
        };
        let tag;
        (tag, rest) = after.split_at(length + 1);
        let mut words = tag
            .trim_start_matches(['<', '/'])
            .split([' ', '\n', '/', '>']);
        let name = words.next().unwrap_or_default();
        if tag.starts_with("</") {
            let depth = open.iter().rposition(|element| element.name == name);
            let closed = open.drain(depth.unwrap_or(open.len())..);
            output.extend(closed.rev().map(|element| element.end));
        } else if VOID.contains(&name) || !name.starts_with(|it: char| it.is_ascii_alphabetic()) {
            output.push_str(tag);
        } else {
            let same = || (tag.to_owned(), format!("</{name}>"), inherited(name, role));
            let (start, end, role) = replace(name, tag, role, rest).unwrap_or_else(same);
            output.push_str(&start);
            open.push(Open { name, role, end });
        }
    }
}

/// Returns the role of an element that stays as it is.
fn inherited(name: &str, parent: Role) -> Role {
    match name {
        "li" | "dd" => Role::Compact,
        _ if matches!(name, "code" | "pre") || parent == Role::Code => Role::Code,
        _ => Role::Other,
    }
}

fn attribute<'a>(tag: &'a str, name: &str) -> Option<&'a str> {
    let (_, value) = tag.split_once(&format!(" {name}=\""))?;
    value.split('"').next()
}

/// Returns the start, the end and the role of what replaces an element. `rest` follows its tag.
fn replace(name: &str, tag: &str, parent: Role, rest: &str) -> Option<(String, String, Role)> {
    let classes = attribute(tag, "class").unwrap_or_default();
    let has = |class: &str| classes.split(' ').any(|it| it.eq_ignore_ascii_case(class));
    let id = attribute(tag, "id").map_or_else(String::new, |id| format!(" id=\"{id}\""));
    let with = |start: &str, end: &str, role: Role| Some((start.to_owned(), end.to_owned(), role));
    match (name, parent) {
        (_, Role::Listing) => with("", "", Role::Listing),
        ("table" | "tr", Role::Alert(_)) => with("", "", parent),
        ("td", Role::Alert(_)) => with("", "", if has("icon") { parent } else { Role::Other }),
        ("div", Role::Alert(label)) => with(
            "<p class=\"markdown-alert-title\">",
            "</p>",
            Role::AlertTitle(label),
        ),
        ("div", Role::Formula) if has("content") => with("", "", parent),
        ("div", _) if has("admonitionblock") => {
            let label = ALERTS.into_iter().find(|label| has(label))?;
            let class = format!("markdown-alert markdown-alert-{}", label.to_lowercase());
            with(
                &format!("<div{id} class=\"{class}\">"),
                "</div>",
                Role::Alert(label),
            )
        }
        ("div", _) if has("stemblock") => with(tag, "</div>", Role::Formula),
        ("div", _) if has("title") => {
            with(&format!("<p{id}><strong>"), "</strong></p>", Role::Other)
        }
        ("div", _) if has("sidebarblock") || has("exampleblock") => {
            with(&format!("<blockquote{id}>"), "</blockquote>", Role::Other)
        }
        ("div", _) if has("imageblock") || has("text-center") => {
            let align = if has("text-center") { "center" } else { "left" };
            with(
                &format!("<div{id} align=\"{align}\">"),
                "</div><p></p>",
                Role::Other,
            )
        }
        ("div", _) if id == " id=\"footnotes\"" => {
            with("<section class=\"footnotes\">", "</section>", Role::Other)
        }
        ("p", Role::Compact) => with(&format!("<div{id}>"), "</div>", Role::Other),
        ("dt", _) => with("<dt><strong>", "</strong></dt>", Role::Other),
        ("span", _) if has("line-through") => with("<del>", "</del>", inherited(name, parent)),
        ("span", _) if has("underline") => with("<ins>", "</ins>", inherited(name, parent)),
        ("td" | "th", _) if has("tableblock") => {
            let mut sides = ["center", "right"].into_iter();
            let side = sides
                .find(|side| has(&format!("halign-{side}")))
                .unwrap_or("left");
            let start = format!("{} align=\"{side}\">", tag.trim_end_matches('>'));
            with(&start, &format!("</{name}>"), Role::Compact)
        }
        ("pre", _) if rest.starts_with("<code") => {
            let language = attribute(rest.split('>').next()?, "data-lang")?;
            with(
                &format!("<pre lang=\"{language}\"><code>"),
                "</code></pre>",
                Role::Listing,
            )
        }
        ("iframe", _) => {
            let address = attribute(tag, "src")?;
            let link = format!("<p><a href=\"{address}\">{address}");
            with(&link, "</a></p>", Role::Other)
        }
        _ => None,
    }
}

fn write_text(text: &str, role: Role, has_formulas: bool, output: &mut String) {
    match role {
        // Documents for GitHub set their captions to the codes of emoji.
        Role::AlertTitle(label) if text.starts_with(':') => output.push_str(label),
        Role::Formula if !text.trim().is_empty() => {
            let inside =
                |start: &str, end: &str| text.trim().strip_prefix(start)?.strip_suffix(end);
            match inside("\\[", "\\]") {
                Some(latex) => output.extend(["<pre lang=\"math\">", latex, "</pre>"]),
                None => output.extend(["<pre>", inside("\\$", "\\$").unwrap_or(text), "</pre>"]),
            }
        }
        Role::Other | Role::Compact if has_formulas => {
            let text = enclose(text, ["\\(", "\\)"], "<code data-math-style=\"inline\">");
            // AsciiMath is not typeset.
            output.push_str(&enclose(&text, ["\\$", "\\$"], "<code>"));
        }
        _ => output.push_str(text),
    }
}

/// Puts what is between two delimiters into a `code` element.
fn enclose(mut text: &str, [opener, closer]: [&str; 2], start_tag: &str) -> String {
    let mut output = String::new();
    while let Some((before, after)) = text.split_once(opener)
        && let Some((formula, after)) = after.split_once(closer)
    {
        output.extend([before, start_tag, formula, "</code>"]);
        text = after;
    }
    output + text
}
