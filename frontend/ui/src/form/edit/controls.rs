//! Reads and sets the values in a form's HTML, so that hand-written controls count like a `Field`.
//!
//! The input is the output of maud, which escapes `<` and `>` in text and puts attributes in double quotes.

use maud::Render;

/// How the values of a field are compared and merged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Line,
    Color,
    Text,
    /// A select box or radio buttons.
    Choice,
    /// Checkboxes, each of which changes independently.
    Set,
    Hidden,
    /// A field whose value is never rendered.
    Secret,
}

/// The enabled controls of a form that share a name.
#[derive(Debug)]
pub(super) struct Control {
    pub(super) name: String,
    pub(super) kind: Kind,
    /// The values that a browser submits if nothing is edited.
    pub(super) values: Vec<String>,
    labels: Vec<String>,
    /// The value and the text of each option.
    options: Vec<(String, String)>,
}

impl Control {
    /// Returns the label of the control at an index.
    pub(super) fn label(&self, index: usize) -> &str {
        let label = self.labels.get(index).filter(|label| !label.is_empty());
        label.unwrap_or(&self.name)
    }

    /// Returns a value as the user sees it.
    pub(super) fn display<'a>(&'a self, value: &'a str) -> &'a str {
        let option = self.options.iter().find(|(known, _)| known == value);
        option.map_or(value, |(_, text)| text)
    }
}

/// A start or end tag, and the text that follows it.
struct Tag<'a> {
    name: &'a str,
    attributes: Vec<(&'a str, Option<&'a str>)>,
    text: &'a str,
}

impl<'a> Tag<'a> {
    fn parse(piece: &'a str) -> Self {
        let (head, text) = piece.split_once('>').unwrap_or((piece, ""));
        let (name, rest) = head.split_once(' ').unwrap_or((head, ""));
        let (mut parts, mut attributes) = (rest.split('"'), Vec::new());
        while let Some(names) = parts.next() {
            let value = parts.next();
            for word in names.split_whitespace() {
                attributes.push(
                    word.strip_suffix('=')
                        .map_or((word, None), |name| (name, value)),
                );
            }
        }
        Self {
            name,
            attributes,
            text,
        }
    }

    fn get(&self, name: &str) -> Option<String> {
        let found = self.attributes.iter().find(|(known, _)| *known == name);
        found.map(|(_, value)| unescape(value.unwrap_or_default()))
    }

    fn has(&self, name: &str) -> bool {
        self.attributes.iter().any(|(known, _)| *known == name)
    }

    /// Returns the field's name and kind, if this is a control that submits text.
    fn control(&self) -> Option<(String, Kind)> {
        let name = self.get("name").filter(|_| !self.has("disabled"))?;
        let kind = match (self.name, self.get("type").as_deref()) {
            _ if self.has("data-secret") => Kind::Secret,
            ("textarea", _) => Kind::Text,
            ("select", _) | ("input", Some("radio")) => Kind::Choice,
            ("input", Some("checkbox")) => Kind::Set,
            ("input", Some("hidden")) => Kind::Hidden,
            ("input", Some("password")) => Kind::Secret,
            ("input", Some("color")) => Kind::Color,
            ("input", Some("file" | "submit")) => return None,
            ("input", _) => Kind::Line,
            _ => return None,
        };
        Some((name, kind))
    }

    /// Renders the tag with `replacement` in place of an attribute.
    fn replacing(&self, attribute: &str, replacement: &str) -> String {
        let mut html = format!("<{}", self.name);
        for &(name, value) in self.attributes.iter().filter(|it| it.0 != attribute) {
            html.extend([" ", name]);
            html.extend(value.into_iter().flat_map(|value| ["=\"", value, "\""]));
        }
        html + replacement + ">"
    }

    /// Renders the tag and its text, with a Boolean attribute set or cleared.
    fn with_flag(&self, flag: &str, is_set: bool) -> String {
        let replacement = if is_set {
            format!(" {flag}")
        } else {
            String::new()
        };
        self.replacing(flag, &replacement) + self.text
    }
}

fn unescape(text: &str) -> String {
    let text = text.replace("&lt;", "<").replace("&gt;", ">");
    text.replace("&quot;", "\"").replace("&amp;", "&")
}

/// Returns the controls in the order of their first appearance.
pub(super) fn read(html: &str) -> Vec<Control> {
    let tags = Vec::from_iter(html.split('<').skip(1).map(Tag::parse));
    let (mut controls, mut label, mut is_disabled) = (Vec::<Control>::new(), String::new(), false);
    for (at, tag) in tags.iter().enumerate() {
        match tag.name {
            "label" | "legend" if !tag.text.is_empty() => label = unescape(tag.text),
            "fieldset" | "/fieldset" => {
                is_disabled = tag.has("disabled");
                label = tag.get("aria-label").unwrap_or_default();
            }
            _ => {}
        }
        let Some((name, kind)) = tag.control().filter(|_| !is_disabled) else {
            continue;
        };
        let known = controls.iter().position(|control| control.name == name);
        let index = known.unwrap_or(controls.len());
        if known.is_none() {
            let (values, labels, options) = Default::default();
            controls.push(Control {
                name,
                kind,
                values,
                labels,
                options,
            });
        }
        let control = &mut controls[index];
        control
            .labels
            .push(tag.get("aria-label").unwrap_or_else(|| label.clone()));
        read_value(control, tag, &tags[at..]);
    }
    controls
}

/// Adds the value and the options of `tag`, with which `rest` begins.
fn read_value(control: &mut Control, tag: &Tag<'_>, rest: &[Tag<'_>]) {
    let value = tag.get("value").unwrap_or_default();
    match (tag.name, control.kind) {
        (_, Kind::Secret) => control.values.push(String::new()),
        ("textarea", _) => control
            .values
            .push(unescape(tag.text.strip_prefix('\n').unwrap_or(tag.text))),
        ("select", _) => {
            let (inside, mut chosen) = (rest.iter().take_while(|it| it.name != "/select"), None);
            for option in inside.filter(|it| it.name == "option") {
                let value = option.get("value").unwrap_or_default();
                if chosen.is_none() || option.has("selected") {
                    chosen = Some(value.clone());
                }
                control.options.push((value, unescape(option.text)));
            }
            control.values.extend(chosen);
        }
        (_, Kind::Choice | Kind::Set) => {
            let text = rest
                .iter()
                .map(|it| it.text.trim())
                .find(|it| !it.is_empty());
            control
                .options
                .extend(text.map(|text| (value.clone(), unescape(text))));
            control.values.extend(tag.has("checked").then_some(value));
        }
        _ => control.values.push(value),
    }
}

/// Returns the HTML with the given values. A secret is left empty, and required if it has a value.
pub(super) fn fill(html: &str, fields: &[(String, Vec<String>)]) -> String {
    let mut pieces = html.split('<');
    let mut output = pieces.next().unwrap_or_default().to_owned();
    let (mut used, mut selected) = (vec![0; fields.len()], None);
    for piece in pieces {
        let tag = Tag::parse(piece);
        let own = tag.get("value").unwrap_or_default();
        let field = tag.control().and_then(|(name, kind)| {
            let index = fields.iter().position(|field| field.0 == name)?;
            let values: &[String] = &fields[index].1;
            let value = values.get::<usize>(used[index]).map_or("", String::as_str);
            used[index] += 1;
            Some((kind, values, value))
        });
        let changed = match (tag.name, field) {
            ("select" | "/select", _) => {
                selected = field.map(|(.., value)| value);
                None
            }
            ("option", _) => selected.map(|value| tag.with_flag("selected", own == value)),
            (_, None) => None,
            (_, Some((Kind::Secret, _, value))) => {
                (!value.is_empty()).then(|| tag.with_flag("required", true))
            }
            (_, Some((Kind::Choice | Kind::Set, values, _))) => {
                Some(tag.with_flag("checked", values.contains(&own)))
            }
            // Browsers drop a line break that follows the start tag.
            ("textarea", Some((.., value))) => {
                Some(format!("{}\n{}", tag.replacing("", ""), value.render().0))
            }
            (_, Some((.., value))) => {
                Some(tag.replacing("value", &format!(" value=\"{}\"", value.render().0)) + tag.text)
            }
        };
        output.push_str(&changed.unwrap_or_else(|| format!("<{piece}")));
    }
    output
}
