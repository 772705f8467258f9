//! The n-grams under which text is indexed, and those that a search looks up.
//!
//! Trigrams alone reject few blocks for a phrase or an identifier made of common words, and their
//! lists are long. So runs of letters, underscores and single spaces are also indexed by all their
//! 5-grams and a quarter of their 9-grams. Whether a gram is indexed depends only on its own
//! characters, so text has all the grams of each of its parts.
//!
//! FTS5 sees a gram as a hash in seven octal digits, which its own weak hash function spreads evenly.

use std::collections::BTreeSet;

/// The bits of a trigram's hash. The next bit marks a longer gram.
const TRIGRAM_BITS: u32 = 20;

/// The bits of a longer gram's hash. More would reject little else, and lengthen the dictionary.
const LONG_BITS: u32 = 18;

/// The most grams of each length that are looked up for one string.
const LOOKED_UP: [(usize, usize); 3] = [(3, 10), (5, 8), (9, 3)];

/// The number of 5-grams from which the trigrams within them are not looked up.
const SUFFICIENT_GRAMS: usize = 3;

/// The code of a space in a longer gram, after those of the letters and the underscore.
const SPACE: u64 = 28;

struct Gram {
    /// The position of its last character.
    last: usize,
    length: usize,
    token: u32,
}

/// Folds the case of common letters. Others stay alternatives of each other in a query.
pub(crate) fn fold_case(character: char) -> char {
    match character {
        '\0'..='\x7f' => character.to_ascii_lowercase(),
        'ſ' => 's',
        '\u{212a}' | 'À'..='Þ' | 'Α'..='Ω' | 'Ѐ'..='Я' => {
            character.to_lowercase().next().unwrap_or(character)
        }
        _ => character,
    }
}

fn hash(gram: u64) -> u64 {
    let product = gram.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    (product ^ (product >> 32)).wrapping_mul(0xd6e8_feb8_6659_fd93)
}

fn long_token(hash: u64) -> u32 {
    (1 << TRIGRAM_BITS) | (hash >> (64 - LONG_BITS)) as u32
}

/// Calls `visit` for each gram of a text. None has a line break.
fn for_each_gram(text: &str, mut visit: impl FnMut(Gram)) {
    // The last characters in 21 bits each, the last codes in 5 bits each, and how many are valid.
    let (mut characters, mut codes, mut in_line, mut in_run) = (0_u64, 0_u64, 0_usize, 0_usize);
    for (last, character) in text.chars().map(fold_case).enumerate() {
        let code = match character {
            'a'..='z' => u64::from(character) - u64::from('a') + 1,
            '_' => SPACE - 1,
            ' ' => SPACE,
            _ => 0,
        };
        in_line = if character == '\n' { 0 } else { in_line + 1 };
        in_run = match code {
            0 => 0,
            SPACE if codes & 31 == SPACE => 1,
            _ => in_run + 1,
        };
        characters = ((characters << 21) | u64::from(character)) & (u64::MAX >> 1);
        codes = (codes << 5) | code;
        let gram = |length, token| Gram {
            last,
            length,
            token,
        };
        if in_line >= 3 {
            visit(gram(3, (hash(characters) >> (64 - TRIGRAM_BITS)) as u32));
        }
        if in_run >= 5 {
            visit(gram(5, long_token(hash(codes & ((1 << 25) - 1)))));
        }
        if in_run >= 9 {
            let hash = hash(codes & ((1 << 45) - 1));
            if (hash >> 40) & 3 == 0 {
                visit(gram(9, long_token(hash)));
            }
        }
    }
}

fn push_token(text: &mut String, token: u32) {
    for shift in [18, 15, 12, 9, 6, 3, 0] {
        text.push(char::from(b'0' + ((token >> shift) & 7) as u8));
    }
}

/// Returns the document that FTS5 indexes for a text. It repeats few tokens, to save FTS5 the work.
pub(crate) fn document(text: &str) -> String {
    let slots = (2 * text.len()).next_power_of_two().min(1 << 17);
    let (mut seen, mut document) = (vec![u32::MAX; slots], String::new());
    for_each_gram(text, |Gram { token, .. }| {
        if std::mem::replace(&mut seen[token as usize & (slots - 1)], token) != token {
            push_token(&mut document, token);
            document.push(' ');
        }
    });
    document
}

/// Returns tokens that the document of every text with this string has. Of a long string it takes
/// evenly spaced ones.
pub(crate) fn required_tokens(string: &str) -> BTreeSet<String> {
    let mut grams = Vec::new();
    for_each_gram(string, |gram| grams.push(gram));
    let ends = grams.iter().filter(|gram| gram.length == 5);
    let ends: BTreeSet<usize> = ends.map(|gram| gram.last).collect();
    if ends.len() >= SUFFICIENT_GRAMS {
        grams.retain(|it| it.length > 3 || ends.range(it.last..=it.last + 2).next().is_none());
    }
    let mut tokens = BTreeSet::new();
    for (length, most) in LOOKED_UP {
        let all = Vec::from_iter(grams.iter().filter(|gram| gram.length == length));
        for gram in all.iter().step_by(all.len().div_ceil(most).max(1)) {
            let mut token = String::new();
            push_token(&mut token, gram.token);
            tokens.insert(token);
        }
    }
    tokens
}
