use frontend_markup::limits::{MAX_HTML_DEPTH, MAX_MARKDOWN_BYTES};
use frontend_markup::markdown::{
    Link, MarkdownError, Options, RepositoryLinks, WordLink, add_links, link_remainder,
    linkable_text, render_fragment, render_plain, render_title,
};

use crate::assert_contains;

fn try_render(text: &str) -> Result<String, MarkdownError> {
    let links = RepositoryLinks {
        repository: "/o/r".to_owned(),
        revision: "branch/main".to_owned(),
    };
    let options = Options {
        directory: "docs",
        ..Options::new(&links)
    };
    render_fragment(text, &options).map(|html| html.into_string())
}

fn render(text: &str) -> String {
    try_render(text).expect("the text is rendered")
}

#[test]
fn github_extensions_are_rendered() {
    for (text, expected) in [
        (
            "see www.example.org.",
            "href=\"http://www.example.org\" rel=\"nofollow noreferrer\"",
        ),
        ("a@example.org", "href=\"mailto:a@example.org\""),
        ("~~gone~~ :tada:", "<del>gone</del> 🎉"),
        (
            "> [!WARNING]\n> Hot",
            "<div class=\"markdown-alert markdown-alert-warning\">",
        ),
        (
            "- [x] done",
            "<input type=\"checkbox\" checked=\"\" disabled",
        ),
        ("a|b\n-|-:\n1|2", "<td align=\"right\">2</td>"),
        (
            "```rust,no_run\nfn a() {}\n```",
            "<code><span class=\"hl-k\">fn</span>",
        ),
        ("```shell\necho \"<a>\"\n```", "&lt;a&gt;"),
        (
            "```unknown\n<b>\n```",
            "<pre tabindex=\"0\"><code>&lt;b&gt;\n</code></pre>",
        ),
        (
            "<pre lang=\"rust\">fn a()</pre>",
            "<span class=\"hl-k\">fn</span>",
        ),
        (
            "\u{feff}---\r\ntitle: \"A <b>\"\r\n---\r\nText",
            "title</th><td>A &lt;b&gt;</td>",
        ),
        ("---\ntags:\n  - a\n  - b\n---\n", "  - a\n  - b</pre>"),
        ("---\nJust a title\n---\n", "<hr>\n<h2"),
    ] {
        assert_contains(&render(text), &[expected]);
    }
}

#[test]
fn harmless_html_is_kept() {
    let html = render(
        "<!-- hidden -->\n<P ALIGN=center><img src='a.png' width=40></P>\n\n\
         Text <details open><summary>More</summary>\n\n<kbd>a</kbd></br>b\n\n</details>\n\n\
         <picture><source media=\"(prefers-color-scheme: dark)\" srcset=\"d.png, /e.png 2x\">\
         <img alt=\"a > b\" src=\"l.png\"></picture>",
    );
    assert_contains(
        &html,
        &[
            "<p align=\"center\"><img src=\"/o/r/media/branch/main/docs/a.png\" width=\"40\" alt=\"\"",
            "<details open=\"\"><summary>More</summary>\n<p><kbd>a</kbd><br>b</p>\n</details>",
            "srcset=\"/o/r/media/branch/main/docs/d.png, /o/r/media/branch/main/e.png 2x\"",
            "alt=\"a &gt; b\"",
        ],
    );
    assert!(!html.contains("hidden"), "{html}");
    let rows = "<tr><td>a<td>b".repeat(500);
    let table = render(&format!("<table>{rows}</table>"));
    assert_eq!(table.matches("<td>b</td></tr>").count(), 500);
}

#[test]
fn nothing_can_run_or_imitate_the_page() {
    for text in [
        "<script>alert(1)</script>",
        "a <img src=x onerror=alert(1)> b",
        "[a](javascript:alert(1)) [b](JaVaScRiPt:alert(1)) <javascript:alert(1)>",
        "<a href=\"java&#9;script:alert(1)\">a</a> <a href=' javascript:alert(1)'>b</a>",
        "<a href=\"&nbsp;javascript:alert(1)\">a</a> <img src=\"\u{2003}data:text/html,x\">",
        "[a](data:text/html,x) ![b](data:image/svg+xml,x) <img srcset=\"javascript:a\">",
        "<svg><a xlink:href=\"javascript:a\">a</a></svg><math><style><img onerror=a></style></math>",
        "<form action=/logout><input type=password name=a><button>b</button></form>",
        "<div class=\"flash\" style=\"position:fixed\" id=\"main\">a</div><iframe src=a></iframe>",
        "<a title='\" onclick=\"a' name='\" onclick=\"a'>a</a> <meta http-equiv=refresh> <base href=a>",
    ] {
        let html = render(text);
        let tags = html
            .split('<')
            .skip(1)
            .filter_map(|rest| rest.split('>').next());
        for tag in tags {
            let name = tag.split(' ').next().unwrap();
            assert!(
                ["a", "div", "img", "p"].contains(&name.trim_start_matches('/')),
                "{html}"
            );
            let names: String = tag.split('"').step_by(2).collect();
            assert!(!names.contains(" on") && !names.contains("style"), "{html}");
            for forbidden in ["script:", "data:", "flash", "id=\"main"] {
                assert!(!tag.to_lowercase().contains(forbidden), "{html}");
            }
        }
    }
    assert_contains(
        &render("<script>a()</script>\n\n*b*"),
        &["&lt;script&gt;a()", "<em>b"],
    );
}

#[test]
fn links_within_a_document_have_targets() {
    let html = render(
        "[a](#Getting-Started) [b](#getting-started-1) [c](#größe) [d](#own) [e](#readme) note[^n]\n\n\
         ## Getting *started*\n## Getting started!\n<h3 align=center>Größe</h3>\n\n\
         <a name=\"own\"></a>\n\n[^n]: A note.",
    );
    assert_contains(
        &html,
        &[
            "href=\"#user-content-getting-started\">a<",
            "<h2 id=\"user-content-getting-started\">",
            "name=\"getting-started\"",
            "href=\"#user-content-getting-started-1\">b<",
            "<h2 id=\"user-content-getting-started-1\">",
            "href=\"#user-content-gr%C3%B6%C3%9Fe\">c<",
            "<h3 id=\"user-content-größe\"",
            "href=\"#user-content-own\">d<",
            "<a id=\"user-content-own\" name=\"own\">",
            "href=\"#readme\">e<",
            "href=\"#user-content-fn-n\"",
            "<li id=\"user-content-fn-n\">",
            "href=\"#user-content-fnref-n\"",
        ],
    );
}

#[test]
fn relative_links_lead_into_the_repository() {
    for (target, expected) in [
        ("b.md#c", "/o/r/src/branch/main/docs/b.md#c"),
        ("./sub/", "/o/r/src/branch/main/docs/sub"),
        ("..", "/o/r/src/branch/main"),
        ("../b.md", "/o/r/src/branch/main/b.md"),
        ("/b.md?plain=1#L2", "/o/r/src/branch/main/b.md?plain=1#L2"),
        ("my file.md", "/o/r/src/branch/main/docs/my%20file.md"),
        ("my%20file.md", "/o/r/src/branch/main/docs/my%20file.md"),
        ("100%.md", "/o/r/src/branch/main/docs/100%25.md"),
        ("é.md", "/o/r/src/branch/main/docs/%C3%A9.md"),
        ("sub\\a.md", "/o/r/src/branch/main/docs/sub/a.md"),
        ("a.zip?raw=true", "/o/r/media/branch/main/docs/a.zip"),
        ("../../dev/a.md", "/o/r/src/dev/a.md"),
        ("../../../releases", "/o/r/releases"),
        ("../../../blob/dev/a.md", "/o/r/src/dev/a.md"),
        ("../../../../other", "/o/other"),
        ("../../../../../../../", "/"),
        ("//example.org/a", "//example.org/a"),
        (
            "https://example.org/a?b=1&amp;c",
            "https://example.org/a?b=1&amp;c",
        ),
    ] {
        let expected = format!("href=\"{expected}\"");
        assert_contains(&render(&format!("[a](<{target}>)")), &[&expected]);
        assert_contains(
            &render(&format!("<a href=\"{target}\">a</a>")),
            &[&expected],
        );
    }
    assert_contains(
        &render(
            "![a][logo] ![b](https://example.org/badge.svg)\n\n[logo]: ../i.png#gh-dark-mode-only",
        ),
        &[
            "src=\"/o/r/media/branch/main/i.png#gh-dark-mode-only\"",
            "src=\"https://example.org/badge.svg\"",
        ],
    );
}

#[test]
fn wiki_links_and_hard_breaks_are_optional() {
    let text = "[[FAQ: why?]]\n[[Title|Other page#part]]";
    let resolver = |link: &Link| format!("/{:?}/{}", link.kind, link.path);
    let options = Options {
        wiki_links: true,
        hard_breaks: true,
        ..Options::new(&resolver)
    };
    assert_contains(
        &render_fragment(text, &options).unwrap().into_string(),
        &[
            "href=\"/Wiki/FAQ: why?\"",
            "<br>",
            "href=\"/Wiki/Other page#part\">Title<",
        ],
    );
    assert_eq!(render(text), format!("<p>{text}</p>\n"));
}

#[test]
fn oversized_and_pathological_documents_are_bounded() {
    let large = "a".repeat(MAX_MARKDOWN_BYTES + 1);
    assert_eq!(try_render(&large), Err(MarkdownError::TooLarge));
    for unit in [
        ">",
        "<div>",
        "<div><!--</div>-->",
        "<li><dd>",
        "*a **b ",
        "[",
        "<a b",
        "<h1>",
    ] {
        let html = render(&format!("{}end", unit.repeat(5_000)));
        assert!(html.contains("end"), "{unit}");
        let (mut depth, mut deepest) = (0, 0);
        for tag in html.split('<').skip(1) {
            depth = if tag.starts_with('/') {
                depth - 1
            } else {
                depth + 1
            };
            deepest = deepest.max(depth);
        }
        assert!(deepest <= MAX_HTML_DEPTH + 1, "{unit}: {deepest}");
    }
    // A parser reopens unclosed formatting elements in every later paragraph.
    let open: String = (0..2_000)
        .map(|index| format!("<b title={index}>"))
        .collect();
    let text = format!("<p>{open}{}", "<p>a".repeat(2_000));
    assert!(render(&text).len() < 2 * text.len());
}

#[test]
fn resolved_links_count_towards_the_limit() {
    let resolver = |_: &Link| "a".repeat(100_000);
    let html = render_fragment(&"[a](b) ".repeat(100), &Options::new(&resolver));
    assert_eq!(html.err(), Some(MarkdownError::TooComplex));
}

#[test]
fn words_are_linked_outside_code_and_links() {
    let text = "a < @bob `@bob` [@bob](/x)\n\n```rust\n@bob\n```\n\n*@bob*";
    let linker = |run: &str| -> Vec<WordLink> {
        let link = |(start, word): (usize, &str)| WordLink {
            range: start..start + word.len(),
            url: "/bob?\"".to_owned(),
            class: "mention",
            ..WordLink::default()
        };
        run.match_indices("@bob").map(link).collect()
    };
    let html = render_fragment(text, &Options::new(&Link::encoded_path)).unwrap();
    let html = add_links(&html, &linker, &mut |_| None).into_string();
    let link = "<a class=\"mention\" href=\"/bob?&quot;\">@bob</a>";
    assert_contains(&html, &[&format!("a &lt; {link} <code>@bob</code>")]);
    assert_eq!(html.matches(link).count(), 2, "{html}");
    assert_eq!(linkable_text(text).unwrap(), ["a < @bob ", "@bob"]);
}

#[test]
fn addresses_in_plain_text_are_linked_without_the_punctuation_around_them() {
    for (text, expected) in [
        ("see https://a.test/b.", "see [https://a.test/b]."),
        ("(http://a.test/b_(c)), é", "([http://a.test/b_(c)]), é"),
        ("<https://a.test/?a&b>", "&lt;[https://a.test/?a&amp;b]&gt;"),
    ] {
        let html = render_plain(text);
        let marked = add_links(&html, &|_| Vec::new(), &mut |bare| {
            Some(maud::html! { "[" (bare.url) "]" })
        });
        assert_eq!(marked.0, expected);
    }
    let text = "https:// javascript://a *b*";
    assert_eq!(render_plain(text).0, text);
}

#[test]
fn a_title_is_linked_around_its_own_links() {
    let title = link_remainder(&render_title("Use `<a >` (http://a.test) `"), "c", "/u");
    let expected = "<a class=\"c\" href=\"/u\">Use <code>&lt;a &gt;</code> (</a>\
        <a href=\"http://a.test\" rel=\"nofollow noreferrer\">http://a.test</a>) `";
    assert_eq!(title.0, expected);
}

#[test]
fn the_footnotes_of_two_comments_have_their_own_ids() {
    let options = Options {
        hard_breaks: true,
        ..Options::new(&Link::encoded_path)
    };
    let [one, other] = ["A[^1]\n\n[^1]: one", "A[^1]\n\n[^1]: other"]
        .map(|it| frontend_markup::markdown::render(it, &options).unwrap().0);
    let id = one
        .split("<li id=\"")
        .nth(1)
        .unwrap()
        .split('"')
        .next()
        .unwrap();
    assert!(one.contains(&format!("href=\"#{id}\"")) && !other.contains(id));
}
