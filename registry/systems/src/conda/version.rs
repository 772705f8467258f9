//! The order of conda's versions: `[EPOCH!]VERSION[+LOCAL]`.

use std::cmp::Ordering;

/// A run of digits or letters.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Part<'a> {
    Dev,
    Text(&'a [u8]),
    /// The count of significant digits, and those digits.
    Number(usize, &'a [u8]),
    Post,
}

const ZERO: Part<'static> = Part::Number(0, &[]);

fn parts(component: &str) -> Vec<Part<'_>> {
    let zero = (!component.starts_with(|c: char| c.is_ascii_digit())).then_some(ZERO);
    let runs = component
        .as_bytes()
        .chunk_by(|a, b| a.is_ascii_digit() == b.is_ascii_digit());
    let runs = runs.map(|run| match run {
        b"dev" => Part::Dev,
        b"post" => Part::Post,
        [b'0'..=b'9', ..] => {
            let digits = &run[run.iter().take_while(|it| **it == b'0').count()..];
            Part::Number(digits.len(), digits)
        }
        _ => Part::Text(run),
    });
    zero.into_iter().chain(runs).collect()
}

/// Returns the components of the epoch, the version and the local version.
fn components(text: &str) -> [Vec<&str>; 3] {
    let (epoch, rest) = text.split_once('!').unwrap_or(("", text));
    let (version, local) = rest.split_once('+').unwrap_or((rest, ""));
    [epoch, version, local].map(|text| {
        // A trailing underscore, as in OpenSSL's `1.1.1_`, belongs to the last component.
        let count = text.trim_end_matches('_').split(['.', '_']).count();
        text.splitn(count, ['.', '_']).collect()
    })
}

/// Compares lists as if the shorter one continued with `fill`.
fn compare_padded<T>(a: &[T], b: &[T], fill: &T, compare: impl Fn(&T, &T) -> Ordering) -> Ordering {
    (0..a.len().max(b.len()))
        .map(|at| compare(a.get(at).unwrap_or(fill), b.get(at).unwrap_or(fill)))
        .find(|order| order.is_ne())
        .unwrap_or(Ordering::Equal)
}

pub(super) fn compare(a: &str, b: &str) -> Ordering {
    let (left, right) = (a.to_ascii_lowercase(), b.to_ascii_lowercase());
    let order = compare_padded(
        &components(&left),
        &components(&right),
        &Vec::new(),
        |a, b| {
            compare_padded(a, b, &"", |a, b| match a == b {
                true => Ordering::Equal,
                false => compare_padded(&parts(a), &parts(b), &ZERO, Ord::cmp),
            })
        },
    );
    order.then_with(|| a.cmp(b))
}

pub(super) fn is_prerelease(version: &str) -> bool {
    let public = version
        .split('+')
        .next()
        .unwrap_or_default()
        .to_ascii_lowercase();
    // A letter at the end counts releases, as in tzdata's `2024a`.
    let mut words = public
        .trim_end_matches(['a', 'b'])
        .split(|c: char| !c.is_ascii_alphabetic());
    words.any(|word| matches!(word, "a" | "b" | "rc" | "dev"))
        || public.contains("alpha")
        || public.contains("beta")
}
