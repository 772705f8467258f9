//! The three-way merge of a form's rendered, submitted and stored values.

use super::controls::{Control, Kind};
use super::snapshot::{Snapshot, digest, digests};

/// A value that the user must decide on.
#[derive(Debug)]
pub(super) struct Conflict {
    pub(super) label: String,
    pub(super) submitted: String,
    /// `None` if its row was deleted.
    pub(super) stored: Option<String>,
}

/// The result of a merge. In a conflict, a field has the user's value.
#[derive(Debug, Default)]
pub(super) struct Merge {
    /// The values of each control, in the order of the controls.
    pub(super) fields: Vec<(String, Vec<String>)>,
    /// The fields that the user did not edit.
    pub(super) unedited: Vec<String>,
    pub(super) conflicts: Vec<Conflict>,
}

/// The three versions of one field.
struct Versions<'a> {
    stored: &'a Control,
    rendered: Vec<&'a str>,
    submitted: Vec<String>,
}

impl Versions<'_> {
    fn differs(&self, values: &[String]) -> bool {
        digests(self.stored.kind, values) != self.rendered
    }

    fn is_edited(&self) -> bool {
        self.differs(&self.submitted)
    }

    fn conflict(&self, index: usize, submitted: &[String], stored: Option<&[String]>) -> Conflict {
        let display = |values: &[String]| {
            Vec::from_iter(values.iter().map(|it| self.stored.display(it))).join("\n")
        };
        Conflict {
            label: self.stored.label(index).to_owned(),
            submitted: display(submitted),
            stored: stored.map(display),
        }
    }

    /// Applies the boxes that the user checked and cleared to the stored ones.
    fn merge_set(&self) -> Vec<String> {
        let was_checked = |value: &str| self.rendered.contains(&digest(Kind::Set, value).as_str());
        let (stored, submitted) = (&self.stored.values, &self.submitted);
        let kept = stored
            .iter()
            .filter(|it| submitted.contains(it) || !was_checked(it));
        let added = submitted
            .iter()
            .filter(|it| !stored.contains(it) && !was_checked(it));
        kept.chain(added).cloned().collect()
    }

    /// Merges a repeated field. `rows` has the submitted row for each stored row.
    fn merge_rows(&self, rows: &[Option<usize>], conflicts: &mut Vec<Conflict>) -> Vec<String> {
        let (kind, stored) = (self.stored.kind, &self.stored.values);
        let mut merged = stored.clone();
        for (row, (value, &rendered)) in self.submitted.iter().zip(&self.rendered).enumerate() {
            let (own, submitted) = (digest(kind, value), &self.submitted[row..=row]);
            if own == rendered {
                continue;
            }
            let Some(at) = rows
                .iter()
                .take(stored.len())
                .position(|it| *it == Some(row))
            else {
                conflicts.push(self.conflict(row, submitted, None));
                continue;
            };
            let other = digest(kind, &stored[at]);
            if other != rendered && other != own {
                conflicts.push(self.conflict(at, submitted, Some(&stored[at..=at])));
            }
            merged[at].clone_from(value);
        }
        merged
    }

    /// Pairs rows by the ids in this field. Rows with the same id, such as blank ones, pair in order.
    fn pair_rows(&self) -> Vec<Option<usize>> {
        let mut rows = Vec::new();
        for id in digests(Kind::Hidden, &self.stored.values) {
            let row = (0..self.rendered.len())
                .find(|&row| id == self.rendered[row] && !rows.contains(&Some(row)));
            rows.push(row);
        }
        rows
    }
}

/// Applies the user's edits to the stored values. An edit of one of the `linked` fields counts as
/// an edit of the others.
pub(super) fn merge(
    rendered: &Snapshot,
    submitted: &[(String, String)],
    stored: &[Control],
    linked: &[&str],
) -> Merge {
    let fields = Vec::from_iter(stored.iter().map(|control| {
        let pairs = submitted.iter().filter(|pair| pair.0 == control.name);
        Versions {
            stored: control,
            rendered: rendered.get(&control.name).unwrap_or_default(),
            submitted: pairs.map(|pair| pair.1.clone()).collect(),
        }
    }));
    // A repeated hidden field has the ids of a table's rows.
    let ids = fields
        .iter()
        .find(|it| it.stored.kind == Kind::Hidden && it.rendered.len() > 1);
    let rows = ids.map(Versions::pair_rows);
    let is_linked = |field: &Versions<'_>| linked.contains(&field.stored.name.as_str());
    let mut result = Merge::default();
    for field in &fields {
        let Control {
            name, kind, values, ..
        } = field.stored;
        let mut others = fields.iter().filter(|it| it.stored.name != *name);
        let is_relied_on = is_linked(field) && others.any(|it| is_linked(it) && it.is_edited());
        let is_repeated = field.rendered.len() > 1 && field.rendered.len() == field.submitted.len();
        let merged = if !field.is_edited() && !is_relied_on {
            result.unedited.push(name.clone());
            values.clone()
        } else if *kind == Kind::Set {
            field.merge_set()
        } else if is_repeated && !is_relied_on {
            let in_order = Vec::from_iter((0..values.len()).map(Some));
            field.merge_rows(rows.as_ref().unwrap_or(&in_order), &mut result.conflicts)
        } else {
            let is_same = digests(*kind, values) == digests(*kind, &field.submitted);
            if *kind != Kind::Secret && field.differs(values) && !is_same {
                result
                    .conflicts
                    .push(field.conflict(0, &field.submitted, Some(values)));
            }
            field.submitted.clone()
        };
        result.fields.push((name.clone(), merged));
    }
    result
}

#[cfg(test)]
mod tests {
    use maud::{Markup, html};

    use super::super::controls::{fill, read};
    use super::{Snapshot, merge};
    use crate::form::Field;

    /// Returns the values of the form after the merge, and its conflicts.
    fn outcome(rendered: &Markup, submitted: &str, stored: &Markup) -> [String; 2] {
        let snapshot = Snapshot::decode(&Snapshot::encode("/", "", &read(&rendered.0))).unwrap();
        let submitted = Vec::from_iter(form_urlencoded::parse(submitted.as_bytes()).into_owned());
        let merged = merge(&snapshot, &submitted, &read(&stored.0), &["url", "secret"]);
        let html = fill(&stored.0, &merged.fields);
        assert!(!html.contains("hunter2"), "{html}");
        let values = Vec::from_iter(read(&html).iter().map(|it| it.values.join(",")));
        let conflicts = merged.conflicts.iter().map(|it| {
            format!(
                "{}: {} or {}.",
                it.label,
                it.submitted,
                it.stored.as_deref().unwrap_or("deleted")
            )
        });
        [values.join("|"), conflicts.collect()]
    }

    #[test]
    fn what_a_browser_normalises_is_no_edit() {
        let form = |line: &str, text: &str, color: &str| {
            html! {
                (Field::text("line", "Line").value(line))
                (Field::textarea("text", "Text").value(text))
                (Field::input("color", "color", "Colour").value(color))
            }
        };
        let (old, new) = (
            form("a\nb", "\n<c>\n", "#AABBCC"),
            form("\">&lt;", "\n</textarea>", "#000000"),
        );
        let submitted = "line=ab&text=%0D%0A<c>%0D%0A&color=%23aabbcc";
        assert_eq!(
            outcome(&old, submitted, &new),
            ["\">&lt;|\n</textarea>|#000000", ""]
        );
    }

    #[test]
    fn checkboxes_merge_one_by_one_and_choices_conflict() {
        let options = [("a", "A"), ("b", "B"), ("c", "C"), ("d", "D")];
        let form = |checked: [&str; 2], chosen: &str| {
            html! {
                (Field::checkboxes("set", "Set", options).values(checked))
                (Field::select("select", "Select", options).value(chosen))
                (Field::radios("radio", "Radio", options).value(chosen))
            }
        };
        let (old, new) = (form(["a", "b"], "a"), form(["b", "c"], "b"));
        assert_eq!(
            outcome(&old, "set=a&set=d&select=a&radio=b", &new),
            ["c,d|b|b", ""]
        );
        assert_eq!(
            outcome(&old, "select=c&radio=d", &new),
            ["c|c|d", "Select: C or B.Radio: D or B."]
        );
    }

    #[test]
    fn rows_are_paired_by_their_ids() {
        let form = |rows: [(&str, &str); 3]| {
            html! { @for (id, name) in rows {
                input type="hidden" name="id" value=(id);
                input name="name" aria-label="Name" value=(name);
            } }
        };
        let (old, new) = (
            form([("1", "a"), ("2", "b"), ("", "")]),
            form([("2", "b"), ("3", "c"), ("", "")]),
        );
        assert_eq!(
            outcome(&old, "id=1&name=a&id=2&name=x&id=&name=y", &new),
            ["2,3,|x,c,y", ""]
        );
        assert_eq!(
            outcome(&old, "id=1&name=x&id=2&name=b&id=&name=", &new),
            ["2,3,|b,c,", "Name: x or deleted."]
        );
    }

    #[test]
    fn a_secret_is_not_shown_or_saved_for_an_address_that_its_user_has_not_seen() {
        for secret in [
            Field::password("secret", "Secret"),
            Field::textarea("secret", "Secret").secret(),
        ] {
            let form = |url: &str| html! { (Field::text("url", "URL").value(url)) (secret) };
            assert_eq!(outcome(&form("a"), "url=a&secret=", &form("b")), ["b|", ""]);
            assert_eq!(
                outcome(&form("a"), "url=a&secret=hunter2", &form("b")),
                ["a|", "URL: a or b."]
            );
        }
    }
}
