//! Adds the server's sub-path to the links of a rendered page, so that no page has to know it.

/// The attributes that hold one URL, as they precede their opening quote.
const URL_ATTRIBUTES: [&str; 5] = [" href=", " src=", " action=", " formaction=", " poster="];

/// Puts `sub_path` before every URL that starts with a single slash.
///
/// The input is the output of maud and the Markdown renderer, not arbitrary HTML. Both escape `<`
/// and `>` outside of markup, and both put attribute values in double quotes.
pub(crate) fn prefix_links(html: String, sub_path: &str) -> String {
    if sub_path.is_empty() {
        return html;
    }
    let mut output = String::with_capacity(html.len() + html.len() / 8);
    for piece in html.split_inclusive('>') {
        let (text, tag) = piece.split_at(piece.find('<').unwrap_or(piece.len()));
        output.push_str(text);
        // Attribute names and values alternate between the quotes.
        let (mut is_url, mut is_list) = (false, false);
        for (index, part) in tag.split_inclusive('"').enumerate() {
            if is_url && part.starts_with('/') && !part.starts_with("//") {
                output.push_str(sub_path);
            }
            match is_list {
                true => output.push_str(&prefix_candidates(part, sub_path)),
                false => output.push_str(part),
            }
            let name = part.trim_end_matches('"');
            is_list = index % 2 == 0 && name.ends_with(" srcset=");
            is_url = index % 2 == 0 && URL_ATTRIBUTES.iter().any(|known| name.ends_with(known));
        }
    }
    output
}

/// Puts `sub_path` before the local URLs of a `srcset`.
fn prefix_candidates(list: &str, sub_path: &str) -> String {
    let prefix = |word: &str| match word.starts_with('/') && !word.starts_with("//") {
        true => format!("{sub_path}{word}"),
        false => word.to_owned(),
    };
    list.split_inclusive(' ').map(prefix).collect()
}

#[cfg(test)]
mod tests {
    use maud::html;

    use super::prefix_links;

    #[test]
    fn local_urls_get_the_sub_path_and_text_does_not() {
        let page = |sub_path: &str| {
            let markup = html! {
                a href={ (sub_path) "/" } title="/a" { "<a href=\"/b\">" }
                form action={ (sub_path) "/login" } { input value="\" href=\"/c"; }
                source srcset={ (sub_path) "/a.png 1x, //b/c.png 2x, " (sub_path) "/d.png 3x" };
                a href="//other.example" {} a href="https://a/b" {} a href="?page=2" {}
                code { "a href=\"/e\"" } img alt="> src=" title="/h" src={ (sub_path) "/g.png" };
            };
            markup.into_string()
        };
        assert_eq!(prefix_links(page(""), "/git"), page("/git"));
    }
}
