//! Searches the manual by reading all of its pages.
//!
//! A section matches if each word of the query is in its text, its heading or its page's title. A
//! page is listed once, with its best section.

use std::cmp::Reverse;

use comrak::Anchorizer;
use maud::{Markup, html};

use crate::files::{FILES, File, INDEX};
use crate::limits::{EXCERPT_WORDS, MAX_QUERY_CHARACTERS, MAX_QUERY_WORDS};

/// The words of a query, [folded](fold).
#[derive(Debug)]
pub(crate) struct Query {
    words: Vec<String>,
}

/// A heading and the text up to the next one, without Markdown's syntax.
#[derive(Debug, Default)]
pub(crate) struct Section {
    /// The heading. It is empty for the beginning of a page, as is the anchor.
    pub(crate) heading: String,
    anchor: String,
    text: String,
}

/// A page that matches a query.
#[derive(Debug)]
pub(crate) struct Hit {
    pub(crate) file: &'static File,
    pub(crate) section: Section,
    score: usize,
}

impl Hit {
    /// Returns the address of the matching section.
    pub(crate) fn url(&self) -> String {
        match self.section.anchor.as_str() {
            "" => self.file.url(),
            anchor => format!("{}#{anchor}", self.file.url()),
        }
    }
}

impl Query {
    pub(crate) fn parse(text: &str) -> Self {
        let text: String = text.chars().take(MAX_QUERY_CHARACTERS).collect();
        let text = fold(&text);
        let words = text.split_whitespace();
        let words = words.map(|word| word.trim_matches(['"', '\'', '`', ',', '?']));
        let words = words.filter(|word| !word.is_empty()).take(MAX_QUERY_WORDS);
        // A plural also finds its singular.
        let words = words.map(|word| {
            let singular = word.strip_suffix('s').filter(|stem| stem.len() > 2);
            singular.unwrap_or(word).to_owned()
        });
        Self {
            words: words.collect(),
        }
    }

    /// Returns the matching pages, best first.
    pub(crate) fn search(&self) -> Vec<Hit> {
        if self.words.is_empty() {
            return Vec::new();
        }
        let pages = FILES.iter();
        let pages = pages.filter(|file| file.is_markdown() && file.path != INDEX);
        let mut hits: Vec<Hit> = pages.filter_map(|file| self.best_section(file)).collect();
        hits.sort_by_key(|hit| Reverse(hit.score));
        hits
    }

    fn best_section(&self, file: &'static File) -> Option<Hit> {
        let title = fold(file.title());
        let hits = sections(file.text()).into_iter().filter_map(|section| {
            let score = self.score(&title, &section)?;
            Some(Hit {
                file,
                section,
                score,
            })
        });
        hits.min_by_key(|hit| Reverse(hit.score))
    }

    /// Returns how well a section matches, or `None` if it lacks a word.
    fn score(&self, title: &str, section: &Section) -> Option<usize> {
        let (heading, text) = (fold(&section.heading), fold(&section.text));
        let mut total = 0;
        for word in &self.words {
            let count = |text: &str, most| occurrences(text, word).take(most).count();
            let score = 12 * count(title, 1).max(count(&heading, 1)) + count(&text, 4);
            if score == 0 {
                return None;
            }
            total += score;
        }
        let phrase = self.words.join(" ");
        let contains_phrase = |text: &str| occurrences(text, &phrase).next().is_some();
        // The beginning of a page that is named for the query comes before all sections.
        let is_subject = section.heading.is_empty() && contains_phrase(title);
        let bonus = 20 * usize::from(is_subject)
            + 4 * usize::from(contains_phrase(&heading))
            + 2 * usize::from(contains_phrase(&text));
        // Among equals, a shorter title is closer to the query.
        Some((total + bonus) * 100 - title.len().min(99))
    }

    /// Renders a section's text around the whole query, or else the first match, with the matches marked.
    pub(crate) fn excerpt(&self, section: &Section) -> Markup {
        let is_match = |text: &str| {
            let (text, mut words) = (fold(text), self.words.iter());
            words.any(|word| occurrences(&text, word).next().is_some())
        };
        let words: Vec<&str> = section.text.split_whitespace().collect();
        let matches: Vec<bool> = words.iter().map(|word| is_match(word)).collect();
        let find_run = |length: usize| {
            let mut runs = matches.windows(length.max(1));
            runs.position(|run| !run.contains(&false))
        };
        let first = find_run(self.words.len()).or_else(|| find_run(1));
        let first = first.unwrap_or(0);
        let start = first.saturating_sub(EXCERPT_WORDS / 3);
        let end = words.len().min(start + EXCERPT_WORDS);
        html! {
            @if start > 0 { "… " }
            @for word in &words[start..end] {
                @if is_match(word) { mark { (word) } } @else { (word) }
                " "
            }
            @if end < words.len() { "…" }
        }
    }
}

/// Returns text in lower case, with one spelling for words such as "organization" and "license".
fn fold(text: &str) -> String {
    let text = text.to_ascii_lowercase();
    text.replace("iz", "is").replace("licens", "licenc")
}

/// Returns the positions at which a word of the text begins with `prefix`.
fn occurrences<'a>(text: &'a str, prefix: &'a str) -> impl Iterator<Item = usize> + 'a {
    let is_word = prefix.starts_with(char::is_alphanumeric);
    let positions = text.match_indices(prefix).map(|(position, _)| position);
    positions
        .filter(move |&position| !is_word || !text[..position].ends_with(char::is_alphanumeric))
}

/// Splits a page at its headings.
fn sections(page: &str) -> Vec<Section> {
    let (mut sections, mut current) = (Vec::new(), Section::default());
    let (mut anchorizer, mut is_code) = (Anchorizer::new(), false);
    for line in page.lines() {
        if line.trim_start().starts_with("```") {
            is_code = !is_code;
        } else if is_code {
            current.text.extend([line, " "]);
        } else if let Some(heading) = heading_of(line) {
            let heading = plain_text(heading);
            let anchor = anchorizer.anchorize(&heading);
            if !line.starts_with("# ") {
                sections.push(std::mem::take(&mut current));
                (current.heading, current.anchor) = (heading, anchor);
            }
        } else if !line.starts_with("|-") && !line.starts_with("![") {
            current.text.extend([plain_text(line).as_str(), " "]);
        }
    }
    sections.push(current);
    sections
}

fn heading_of(line: &str) -> Option<&str> {
    let text = line.strip_prefix('#')?.trim_start_matches('#');
    text.strip_prefix(' ').map(str::trim)
}

/// Removes the syntax of links, code, emphasis, lists and tables from a line.
fn plain_text(line: &str) -> String {
    let mut rest = line
        .strip_prefix("* ")
        .unwrap_or(line)
        .trim_start_matches('|');
    let mut text = String::with_capacity(rest.len());
    while let Some((before, after)) = rest.split_once("](")
        && let Some((_, after)) = after.split_once(')')
    {
        let (before, label) = before.rsplit_once('[').unwrap_or(("", before));
        text.extend([before, label]);
        rest = after;
    }
    text.push_str(rest);
    text.replace('`', "").replace("**", "").replace(" |", " ·")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::article::Article;

    fn first_url(query: &str) -> Option<String> {
        Query::parse(query).search().first().map(Hit::url)
    }

    #[test]
    fn titles_and_headings_rank_first_in_any_case_number_and_spelling() {
        for (query, expected) in [
            ("WEBHOOK", "/-/help/webhooks"),
            ("\"merge queues\"", "/-/help/merging#merge-queue"),
            ("organizations", "/-/help/organizations"),
        ] {
            assert_eq!(first_url(query).as_deref(), Some(expected), "{query}");
        }
    }

    #[test]
    fn every_word_must_match() {
        assert_eq!(first_url("webhook xyzzy"), None);
        assert_eq!(first_url(" \"\" "), None);
    }

    #[test]
    fn sections_have_plain_text_and_end_only_at_headings() {
        let page = "# A\nSee **[b](c.md)**.\n## `D`\n```\n# e\n```\n## D\n| f | g |\n|---|---|\n";
        let found = sections(page);
        let found = found.iter();
        let found: Vec<_> = found
            .map(|it| (it.anchor.as_str(), it.text.trim()))
            .collect();
        assert_eq!(found, [("", "See b."), ("d", "# e"), ("d-1", "f · g ·")]);
    }

    #[test]
    fn an_excerpt_marks_the_words_and_escapes_the_rest() {
        let text = format!("{}<b> Tokens, not untokened", "word ".repeat(100));
        let section = Section {
            text,
            ..Section::default()
        };
        let excerpt = Query::parse("token").excerpt(&section).0;
        assert!(excerpt.starts_with("… word "), "{excerpt}");
        assert!(excerpt.ends_with("&lt;b&gt; <mark>Tokens,</mark> not untokened "));
    }

    #[test]
    fn the_anchors_of_sections_are_those_of_the_rendered_page() {
        let page = File::at("docs/ci/actions.md").unwrap();
        let article = Article::render(page).unwrap();
        let rendered: Vec<&str> = article.headings().iter().map(|it| it.anchor).collect();
        let sections = sections(page.text());
        let anchors: Vec<&str> = sections[1..].iter().map(|it| it.anchor.as_str()).collect();
        assert_eq!(anchors, rendered);
    }
}
