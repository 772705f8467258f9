use domain::Slice;
use maud::{Markup, html};

use crate::components::icon;
use crate::icons;
use crate::limits::PAGE_ROWS;
use crate::visitor::Visitor;

/// The page of a list that the request asks for. Its links keep the other query parameters.
#[derive(Clone, Copy, Debug)]
#[must_use]
pub struct Pager<'a> {
    visitor: &'a Visitor,
    parameter: &'static str,
    rows: u32,
}

impl<'a> Pager<'a> {
    /// Reads the parameter `page`. An invalid value means the first page.
    pub fn new(visitor: &'a Visitor) -> Self {
        Self {
            visitor,
            parameter: "page",
            rows: PAGE_ROWS,
        }
    }

    /// Sets the rows per page.
    pub fn rows(mut self, rows: u32) -> Self {
        self.rows = rows.max(1);
        self
    }

    /// Uses another parameter, for a second list on the page.
    pub fn parameter(mut self, name: &'static str) -> Self {
        self.parameter = name;
        self
    }

    /// Returns the page's number, from 1.
    pub fn number(&self) -> u64 {
        let text = self.visitor.query(self.parameter);
        let number = text.and_then(|text| text.parse::<u32>().ok());
        number.unwrap_or(1).max(1).into()
    }

    /// Returns the rows to fetch.
    pub fn slice(&self) -> Slice {
        Slice {
            limit: self.rows,
            offset: (self.number() - 1) * u64::from(self.rows),
        }
    }

    /// Renders numbered links for a list of `total` rows; nothing if there is one page.
    pub fn links(&self, total: u64) -> Markup {
        let last = total.div_ceil(self.rows.into()).max(1);
        self.render(self.number() < last, &window(self.number(), last))
    }

    /// Renders only "Previous" and "Next", for a list whose length is unknown.
    pub fn steps(&self, has_next: bool) -> Markup {
        self.render(has_next, &[])
    }

    fn render(&self, has_next: bool, numbers: &[Option<u64>]) -> Markup {
        let (current, name) = (self.number(), self.parameter);
        let href = |number: u64| {
            self.visitor
                .query_replacing(name, &number.to_string(), name)
        };
        html! {
            @if has_next || current > 1 {
                nav.pager aria-label="Pages" {
                    @if current > 1 {
                        a rel="prev" href=(href(current - 1)) { (icon(icons::LuChevronLeft)) "Previous" }
                    }
                    @for number in numbers {
                        @match *number {
                            Some(number) => {
                                a href=(href(number)) aria-current=[(number == current).then_some("page")] { (number) }
                            },
                            None => span { "…" },
                        }
                    }
                    @if has_next {
                        a rel="next" href=(href(current + 1)) { "Next" (icon(icons::LuChevronRight)) }
                    }
                }
            }
        }
    }
}

/// Returns the first and last page and those around the current one. `None` is a gap.
fn window(current: u64, last: u64) -> Vec<Option<u64>> {
    let (mut numbers, mut previous) = (Vec::new(), 0);
    for number in [1, current - 1, current, current + 1, last].map(|number| number.min(last)) {
        if number > previous + 1 {
            numbers.push(None);
        }
        if number > previous {
            numbers.push(Some(number));
            previous = number;
        }
    }
    numbers
}

/// Renders a box that filters the page's list by the parameter `q`, and keeps its other parameters.
pub fn search_form(visitor: &Visitor, placeholder: &str) -> Markup {
    html! {
        form.search-box.grow method="get" role="search" aria-label=(placeholder) {
            @for (name, value) in visitor.query_pairs() {
                @if name != "q" && name != "page" { input type="hidden" name=(name) value=(value); }
            }
            (icon(icons::LuSearch))
            input type="search" name="q" value=[visitor.query("q")] placeholder=(placeholder)
                aria-label=(placeholder);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::window;

    #[test]
    fn distant_pages_become_gaps() {
        assert_eq!(window(1, 2), [Some(1), Some(2)]);
        let middle = [Some(1), None, Some(4), Some(5), Some(6), None, Some(9)];
        assert_eq!(window(5, 9), middle);
        assert_eq!(window(70, 3), [Some(1), None, Some(3)]);
    }
}
