//! Keeps the HTML of recently shown texts.
//!
//! The key is everything that the HTML is made from, so an entry is never stale. It holds nothing that
//! depends on a reader: the targets of references are looked up for each request.

use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};

use frontend_content::{SizedCache, Weight, sized_cache};
use frontend_markup::budget;
use frontend_markup::markdown::{
    self, BareUrl, Link, Linkable, Options, RepositoryLinks, Resolver, WordLink,
};
use maud::Markup;

use super::parse::{Word, find_words};
use crate::limits::RENDERED_TEXT_BYTES;

/// The bytes that links may add to a text whose linked HTML is kept.
const LINK_BYTES: usize = 2 << 10;

/// The link of each word of a text, if it has one.
pub(super) type WordLinks = Vec<Option<WordLink>>;

/// Rendered HTML, with the parts of it that can become links.
pub(super) struct Text {
    pub(super) html: Markup,
    pub(super) words: Vec<Word>,
    pub(super) urls: Vec<BareUrl>,
    source_bytes: usize,
    /// The HTML with the links that were last added to it.
    linked: Mutex<Option<(WordLinks, Markup)>>,
}

impl Text {
    /// Searches HTML that `frontend_markup` rendered.
    pub(super) fn new(html: Markup) -> Self {
        let Linkable { runs, urls } = Linkable::find(&html.0);
        let words = runs.iter().flat_map(|run| find_words(run));
        Self {
            words: words.map(|(_, word)| word).collect(),
            html,
            urls,
            source_bytes: 0,
            linked: Mutex::default(),
        }
    }

    /// Returns the HTML that was kept for exactly these links.
    pub(super) fn linked(&self, links: &WordLinks) -> Option<Markup> {
        let linked = self.linked.lock().unwrap_or_else(PoisonError::into_inner);
        let (_, html) = linked.as_ref().filter(|(kept, _)| kept == links)?;
        Some(html.clone())
    }

    /// Keeps HTML that depends on nothing but this text and these links.
    pub(super) fn keep_linked(&self, links: WordLinks, html: &Markup) {
        // HTML of the same length had no room for its links.
        if (1..=LINK_BYTES).contains(&html.0.len().saturating_sub(self.html.0.len())) {
            let mut linked = self.linked.lock().unwrap_or_else(PoisonError::into_inner);
            *linked = Some((links, html.clone()));
        }
    }
}

impl Weight for Text {
    fn weight(&self) -> usize {
        let word_bytes = size_of::<Word>() + size_of::<Option<WordLink>>();
        let linked = match self.words.len() {
            0 => 0,
            words => self.html.0.len() + 2 * LINK_BYTES + words * word_bytes,
        };
        let urls = self.urls.iter();
        let urls: usize = urls.map(|it| size_of::<BareUrl>() + it.url.len()).sum();
        self.source_bytes + self.html.0.capacity() + linked + urls
    }
}

/// Markdown, and the repository that its relative links lead to.
#[derive(PartialEq, Eq, Hash)]
pub(super) struct Source {
    /// `owner/name`.
    pub(super) repository: String,
    pub(super) markdown: String,
}

impl Source {
    fn render(&self) -> Markup {
        let files = RepositoryLinks {
            repository: format!("/{}", self.repository),
            revision: "HEAD".to_owned(),
        };
        let resolver = |link: &Link| link.upload().unwrap_or_else(|| files.resolve(link));
        let options = Options {
            hard_breaks: true,
            ..Options::new(&resolver)
        };
        markdown::render_or_source(&self.markdown, &options)
    }
}

/// The rendered texts of one frontend.
pub(crate) struct TextCache(SizedCache<Source, Text>);

impl TextCache {
    pub(crate) fn new() -> Self {
        Self(sized_cache(RENDERED_TEXT_BYTES))
    }

    /// Returns a text if it is cached and the page has room for it, and charges the page for it.
    pub(super) fn get(&self, source: &Source) -> Option<Arc<Text>> {
        let text = self.0.get(source)?;
        budget::admit(source.markdown.len(), &text.html.0).then_some(text)
    }

    /// Returns a text, which it renders unless it is cached. It blocks.
    pub(super) fn render(&self, source: Source) -> Arc<Text> {
        self.get(&source).unwrap_or_else(|| {
            let is_cacheable = budget::is_ample();
            let text = Arc::new(Text {
                source_bytes: source.repository.len() + source.markdown.len(),
                ..Text::new(source.render())
            });
            if is_cacheable {
                self.0.insert(source, Arc::clone(&text));
            }
            text
        })
    }
}

impl fmt::Debug for TextCache {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TextCache").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::{RENDERED_TEXT_BYTES, Source, TextCache};

    fn source(repository: &str, markdown: &str) -> Source {
        Source {
            repository: repository.to_owned(),
            markdown: markdown.to_owned(),
        }
    }

    #[test]
    fn a_text_is_rendered_once_for_each_repository() {
        let cache = TextCache::new();
        let [first, again, renamed] =
            ["a/b", "a/b", "a/c"].map(|name| cache.render(source(name, "[guide](guide.md)")));
        assert!(Arc::ptr_eq(&first, &again));
        assert!(first.html.0.contains("\"/a/b/"));
        assert!(renamed.html.0.contains("\"/a/c/"));
    }

    #[test]
    fn the_cache_stays_within_its_limit() {
        let (cache, padding) = (TextCache::new(), "x".repeat(1 << 20));
        for number in 0..2 * (RENDERED_TEXT_BYTES >> 20) {
            cache.render(source(&format!("{padding}{number}"), "text"));
        }
        assert!((1 << 20..=RENDERED_TEXT_BYTES).contains(&cache.0.weight()));
    }
}
