//! Random changes to a file, mostly to its words and lines.

use runtime::{Random, SeededRandom};

/// Values that parsers and renderers tend to mishandle.
const TOKENS: [&[u8]; 40] = [
    b"",
    b" ",
    b"\n",
    b"\r\n",
    b"\t",
    b"\0",
    b"\\u0000",
    b"&#0;",
    b"\xff",
    b"\xef\xbb\xbf",
    "é".as_bytes(),
    "İß\u{1f980}".as_bytes(),
    b"\\ud800",
    b"-1",
    b"0",
    b"4294967296",
    b"18446744073709551615",
    b"99999999999999999999999",
    b"1e999",
    b"null",
    b"true",
    b"[]",
    b"{}",
    b"[[",
    b"\"",
    b"'",
    b"\\",
    b"<a>",
    b"&",
    b"%",
    b"../",
    b"/",
    b".",
    b"-",
    b"*",
    b":",
    b"=",
    b",",
    b"(",
    b"\xff\xff\xff\x7f",
];

/// Returns a number below `limit`, or 0.
pub(super) fn below(random: &SeededRandom, limit: usize) -> usize {
    random.below(limit as u64) as usize
}

/// Returns the range around `at` whose bytes all satisfy `belongs`.
fn run_at(bytes: &[u8], at: usize, belongs: fn(&u8) -> bool) -> std::ops::Range<usize> {
    let before = bytes[..at].iter().rev().take_while(|it| belongs(it));
    at - before.count()..at + bytes[at..].iter().take_while(|it| belongs(it)).count()
}

/// Makes one to three edits.
pub(super) fn edit(bytes: &[u8], random: &SeededRandom) -> Vec<u8> {
    let mut bytes = bytes.to_vec();
    for _ in 0..=below(random, 5) / 2 {
        let [at, other] = [(); 2].map(|()| below(random, bytes.len() + 1));
        let word = |at| run_at(&bytes, at, u8::is_ascii_alphanumeric);
        let value = run_at(&bytes, at, |it| !b"\n\"'<>:=,".contains(it));
        let line = run_at(&bytes, at, |it| *it != b'\n');
        let token = TOKENS[below(random, TOKENS.len())];
        let (range, new) = match below(random, 12) {
            0 | 1 => (at..at, token.to_vec()),
            2 | 3 => (word(at), token.to_vec()),
            4 => (value, token.to_vec()),
            5 => (word(at), bytes[word(other)].to_vec()),
            6 => (at..at, token.repeat(1 << below(random, 14))),
            7 => (line, Vec::new()),
            8 => (line.end..line.end, [b"\n", &bytes[line]].concat()),
            9 => (at..bytes.len(), Vec::new()),
            _ => (at..bytes.len().min(at + 1), vec![random.u64() as u8]),
        };
        bytes.splice(range, new);
    }
    bytes
}
