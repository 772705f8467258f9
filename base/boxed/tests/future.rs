//! A boxed function behaves like the `async fn` that it is written as.

use std::fmt::Display;
use std::num::ParseIntError;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

fn poll<T>(mut future: Pin<Box<dyn Future<Output = T> + Send + '_>>) -> Poll<T> {
    future
        .as_mut()
        .poll(&mut Context::from_waker(Waker::noop()))
}

struct Words<'a>(Vec<&'a str>);

impl<'a> Words<'a> {
    #[boxed::future]
    async fn add(
        &mut self,
        words: &[&'a str],
        other: Words<'_>,
        keep: &(dyn Fn(&str) -> bool + Sync),
    ) -> &[&'a str] {
        self.0.extend(
            words
                .iter()
                .filter(|word| keep(word) && !other.0.contains(word)),
        );
        &self.0
    }
}

#[test]
fn parameters_and_results_may_borrow() {
    let mut words = Words(Vec::new());
    let added = words.add(&["a", "b", ""], Words(vec!["b"]), &|word| !word.is_empty());
    assert_eq!(poll(added), Poll::Ready(&["a"][..]));
}

#[boxed::future]
async fn parse(text: &str, _guard: Arc<()>) -> Result<Box<dyn Display + Send>, ParseIntError> {
    if text.is_empty() {
        return Ok(Box::new("empty"));
    }
    Ok(Box::new(text.parse::<u8>()?))
}

#[test]
fn results_are_coerced_and_an_unused_guard_lives_until_the_end() {
    let guard = Arc::new(());
    let future = parse("7", Arc::clone(&guard));
    assert_eq!(Arc::strong_count(&guard), 2);
    assert_eq!(
        poll(future).map_ok(|it| it.to_string()),
        Poll::Ready(Ok("7".to_owned()))
    );
    assert_eq!(Arc::strong_count(&guard), 1);
}
