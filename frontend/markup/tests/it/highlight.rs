use frontend_markup::STYLE;
use frontend_markup::highlight::{Highlighter, Language, acknowledgements, render_file};
use frontend_markup::limits::{MAX_HIGHLIGHT_WORK, MAX_HIGHLIGHTED_LINE_BYTES};
use maud::Render;

use crate::assert_contains;

#[test]
fn languages_are_detected_by_name_extension_and_first_line() {
    for (path, text, expected) in [
        ("src/main.RS", "", Some("Rust")),
        ("a.d.ts", "", Some("TypeScript")),
        ("Cargo.lock", "", Some("TOML")),
        ("CMakeLists.txt", "", Some("CMake")),
        ("Makefile", "", Some("Makefile")),
        ("Dockerfile.dev", "", Some("Dockerfile")),
        ("config.yml.sample", "", Some("YAML")),
        ("bin/go", "#!/usr/bin/env python3\n", Some("Python")),
        ("notes.txt", "fn main() {}", None),
        ("LICENSE", "Copyright", None),
    ] {
        assert_eq!(
            Language::detect(path, text).map(Language::name),
            expected,
            "{path}"
        );
    }
    for name in "c++ csharp console golang hcl jsonc jsx objc protobuf pwsh fsharp batch".split(' ')
    {
        assert!(Language::named(name).is_some(), "{name}");
    }
}

#[test]
fn every_line_stands_alone() {
    let html = render_file("a.rs", "/* <a>\r\nb */ let c = \"\u{202e}\";\r\n").into_string();
    assert_contains(
        &html,
        &[
            "<td><span class=\"hl-c\">/* &lt;a&gt;</span></td>",
            "<tr id=\"L2\">",
            "<td><span class=\"hl-c\">b */</span> <span class=\"hl-k\">let</span>",
            "U+202E",
        ],
    );
    assert!(
        !html.contains("L3") && !html.contains(['\r', '\u{202e}']),
        "{html}"
    );
}

#[test]
fn text_past_a_limit_stays_plain() {
    let is_plain = |lines: Vec<&str>| -> Vec<bool> {
        let lines = Highlighter::new().highlight(Language::named("rust"), lines);
        lines
            .iter()
            .map(|line| line.render().0 == line.text())
            .collect()
    };
    let long = format!("// {}", "a".repeat(MAX_HIGHLIGHTED_LINE_BYTES));
    assert_eq!(is_plain(vec![&long, "// a"]), [true, false]);
    let line = &long[..MAX_HIGHLIGHTED_LINE_BYTES];
    let many = is_plain(vec![line; MAX_HIGHLIGHT_WORK / line.len()]);
    assert_eq!((many.first(), many.last()), (Some(&false), Some(&true)));
}

/// Returns the relative luminance of the light and dark value of each colour with a prefix.
fn luminances(prefix: &str) -> Vec<(&'static str, Vec<f64>)> {
    let luminance = |hex: &str| -> f64 {
        let channel = |(index, weight): (usize, f64)| {
            let byte = u8::from_str_radix(&hex[index..index + 2], 16).expect("a hex colour");
            let value = f64::from(byte) / 255.0;
            weight * ((value + 0.055) / 1.055).powf(2.4).max(value / 12.92)
        };
        [(0, 0.2126), (2, 0.7152), (4, 0.0722)]
            .map(channel)
            .iter()
            .sum()
    };
    let lines = STYLE.lines().filter(|line| line.trim().starts_with(prefix));
    lines
        .map(|line| (line, line.split('#').skip(1).map(luminance).collect()))
        .collect()
}

#[test]
fn all_colours_have_aa_contrast_in_both_themes() {
    let (inks, papers) = (luminances("--code-ink"), luminances("--code-paper"));
    assert_eq!((inks.len(), papers.len()), (8, 8));
    for (ink_name, ink) in &inks {
        for (paper_name, paper) in &papers {
            let light = (paper[0] + 0.05) / (ink[0] + 0.05);
            let dark = (ink[1] + 0.05) / (paper[1] + 0.05);
            assert!(
                light.min(dark) >= 4.5,
                "{ink_name} {paper_name}: {light} {dark}"
            );
        }
    }
}

#[test]
fn the_licences_of_the_syntaxes_are_available() {
    let notices = acknowledgements();
    assert!(
        notices.contains("TypeScript/LICENSE") && notices.contains("Permission is hereby granted")
    );
}

#[test]
fn invisible_characters_are_revealed_except_within_emoji_and_words() {
    let html = render_file("a.txt", "ad\u{200b}m\u{200d}in\u{a0}<\u{e0041}\n").into_string();
    assert_contains(
        &html,
        &[
            "U+200B\">\u{200b}</span>m",
            "U+200D",
            "U+00A0",
            "&lt;",
            "U+E0041",
        ],
    );
    let ordinary = "\t❤\u{fe0f}\u{200d}🔥 \u{6cc}\u{200c}\u{62e}";
    assert_contains(&render_file("a.txt", ordinary).into_string(), &[ordinary]);
}
