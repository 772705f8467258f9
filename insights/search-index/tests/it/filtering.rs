//! The n-grams pass every match, and little else.

use std::cell::Cell;

use search_index::{Mode, Query, Request};

use crate::{Fixture, paths};

#[test]
fn every_part_of_a_line_is_found() {
    let line = "Use  the   Simple_Matrix of series.SetOfSeries(ſend, \u{212a}elvin) für 1 ";
    let fixture = Fixture::new(&[("a", &format!("first\n{line}\nlast")), ("b", "x")]);
    let characters = Vec::from_iter(line.chars());
    for length in [3, 5, 7, 9, 14, 40] {
        for part in characters.windows(length) {
            let query = format!("content:\"{}\"", String::from_iter(part));
            assert_eq!(paths(&fixture.search(&query)), "a", "{query}");
        }
    }
}

#[test]
fn files_that_have_only_the_trigrams_of_a_term_are_not_visited() {
    let fixture = Fixture::new(&[("match", "a set of series in a SimpleMatrix")]);
    let text = "reset offers: let of see, user tries experiments; simple, element, demand, format";
    let files = (0..300).map(|number| (format!("{number}"), format!("{text} {number}")));
    fixture.put(1, &Vec::from_iter(files));
    for text in ["\"set of series\"", "mpleMat"] {
        let (query, steps) = (Query::parse(text, Mode::Code).unwrap(), Cell::new(0));
        let request = Request {
            // It is asked at least once for each visited file.
            should_stop: &|| steps.replace(steps.get() + 1) > 50,
            ..fixture.request(&query)
        };
        let hits = fixture.index.search_files(request).unwrap();
        assert_eq!((paths(&hits).as_str(), hits.timed_out), ("match", false));
    }
}
