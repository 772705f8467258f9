//! Texts that expand, alone and many on a page.

use frontend_markup::budget;
use frontend_markup::limits::{MAX_TABLE_CELLS, PAGE_BUDGET, PAGE_RESERVE};
use frontend_markup::markdown::{
    Link, MarkdownError, Options, Part, WordLink, add_links, linkable_text, render,
    render_or_source, render_parts, task_marks,
};
use maud::PreEscaped;
use platform_resources::{Scheduler, Work};
use runtime::Runtime;

const SOURCE: &str = "The source is shown";
const ORDINARY: &str = "A **reply** with a [link](a.md).";

/// Runs a function as a request does.
async fn on_page<T>(render: impl FnOnce() -> T + Send) -> T {
    let scheduler = Scheduler::new(Runtime::real().clock, 1, None);
    let work = Work::for_request(&scheduler);
    work.run(Box::pin(async { render() })).await
}

fn long_path(link: &Link) -> String {
    format!("/{}/{}", "d".repeat(500), link.encoded_path())
}

fn shown(text: &str) -> String {
    render_or_source(text, &Options::new(&long_path)).0
}

fn table(columns: usize, rows: usize) -> String {
    let (head, rule) = ("|a".repeat(columns), "|-".repeat(columns));
    format!("{head}|\n{rule}|\n{}", "|b\n".repeat(rows))
}

/// Returns a text of each kind that expands, in proportion to `scale`.
fn expanding(scale: usize) -> [(&'static str, String); 6] {
    let (quotes, sum) = ("\"".repeat(500), "a+".repeat(50));
    [
        ("padded cells", table(100, 2 * scale)),
        (
            "many tables",
            format!("{}\n", table(100, 20)).repeat(scale / 10),
        ),
        (
            "reference links",
            format!("[a]: /b '{quotes}'\n\n{}", "[a] ".repeat(2 * scale)),
        ),
        (
            "formulas in titles",
            format!(
                "[a]: /b '${}a$'\n\n{}",
                sum.repeat(10),
                "[a] ".repeat(5 * scale)
            ),
        ),
        ("relative links", "[a](b) ".repeat(10 * scale)),
        (
            "macros",
            format!("$\\def\\a{{{sum}}}$ {}", "$\\a$ ".repeat(4 * scale)),
        ),
    ]
}

#[test]
fn a_text_that_expands_too_far_is_refused_in_every_format() {
    let options = Options::new(&long_path);
    for (kind, text) in expanding(300) {
        let refused = Some(MarkdownError::TooComplex);
        assert_eq!(render(&text, &options).err(), refused, "{kind}");
        let notebook = render_parts(&[Part::Notebook(&text)], &options);
        assert_eq!(notebook.err(), refused, "{kind}");
        assert!(shown(&text).contains(SOURCE), "{kind}");
    }
    let wide = format!("- [ ] task\n\n{}", table(1_000, 490));
    assert_eq!(linkable_text(&wide), Err(MarkdownError::TooComplex));
    assert!(task_marks(&wide).is_empty());
}

#[test]
fn a_markdown_table_has_the_limit_of_other_tables() {
    let full = |rows: usize| table(10, 0) + &format!("{}\n", "|cell".repeat(10)).repeat(rows);
    assert!(shown(&full(1_000)).contains("<td>cell</td>"));
    assert!(shown(&full(MAX_TABLE_CELLS / 10)).contains(SOURCE));
}

#[tokio::test]
async fn the_texts_of_a_page_share_a_budget_and_leave_room_for_short_ones() {
    for (kind, text) in expanding(10) {
        assert!(!shown(&text).contains(SOURCE), "{kind}");
        let page = || {
            (
                Vec::from_iter((0..120).map(|_| shown(&text))),
                shown(ORDINARY),
            )
        };
        let (texts, last) = on_page(page).await;
        let bytes: usize = texts.iter().map(String::len).sum();
        assert!(bytes < PAGE_BUDGET + PAGE_RESERVE, "{kind}: {bytes}");
        assert_eq!(texts[0], shown(&text), "{kind}");
        assert!(texts[119].contains("the page has too much"), "{kind}");
        assert_eq!(last, shown(ORDINARY), "{kind}");
    }
}

#[tokio::test]
async fn a_long_ordinary_page_renders_whole() {
    let prose = format!("{ORDINARY} {}\n\n", "Some more words. ".repeat(20)).repeat(50);
    let rows = "| `name` | 12.5 ms | faster |\n".repeat(50);
    let code = "let total = add(1, \"two\"); // a comment\n".repeat(5);
    let text = format!("{prose}|a|b|c|\n|-|-|-|\n{rows}\n```rust\n{code}```\n\n$x^2$");
    let count = |text: &str| {
        (0..101)
            .filter(|_| render(text, &Options::new(&Link::encoded_path)).is_ok())
            .count()
    };
    assert_eq!(on_page(|| count(&text)).await, 101);
}

#[tokio::test]
async fn cached_texts_count_and_highlighting_stops_first() {
    let (cached, code) = ("x".repeat(PAGE_BUDGET * 3 / 4), "```rust\nlet a = 1;\n```");
    on_page(|| {
        assert!(shown(code).contains("hl-k") && budget::is_ample());
        assert!(budget::admit(1, &cached) && !budget::is_ample());
        assert!(shown(code).contains("<code>let a = 1;"));
        assert!(budget::admit(1, &cached) && !budget::admit(1, &cached));
        budget::renew();
        assert!(shown(code).contains("hl-k"));
    })
    .await;
}

#[tokio::test]
async fn the_titles_of_references_count() {
    let link = |start: usize| WordLink {
        range: start..start + 2,
        title: Some("t".repeat(150)),
        ..WordLink::default()
    };
    let linker = |run: &str| Vec::from_iter(run.match_indices("#1").map(|(at, _)| link(at)));
    let html = PreEscaped("#1 ".repeat(1_000));
    let linked = |_| add_links(&html, &linker, &mut |_| None).0.len();
    let sizes = on_page(|| Vec::from_iter((0..100).map(linked))).await;
    assert!(sizes[0] > 150_000 && sizes[99] == html.0.len(), "{sizes:?}");
    assert!(sizes.iter().sum::<usize>() < PAGE_BUDGET + PAGE_RESERVE);
}
