use search_symbols::{Symbols, is_same_family};

/// Lists the lines of the name `x`. A local variable has the line of its declaration after `>`.
fn uses(path: &str, text: &str) -> String {
    let symbols = Symbols::parse(path, text).unwrap();
    let all = symbols.occurrences("x");
    let described = all.iter().map(|it| match it.variable {
        Some(index) => format!("{}>{}", it.line, all[index as usize].line),
        None => it.line.to_string(),
    });
    described.collect::<Vec<_>>().join(" ")
}

#[test]
fn comments_strings_and_longer_words_are_not_occurrences() {
    for (path, text) in [
        ("a.rs", "// x\nconst A: &str = \"x\";\nfn xx() { m!(x()); }"),
        ("a.py", "# x\nxx = 'x'\nprint(f'{x}')"),
        ("a.js", "/* x */\nlet xx = 'x';\n`${x}`"),
        ("a.ts", "// x\nlet xx = \"x\";\nlet y: x;"),
        ("a.go", "package p // x\nvar xx = \"x\"\nvar y = z.x"),
        (
            "a.java",
            "/** x */\nclass A { String xx = \"x\";\nint y = x(); }",
        ),
        ("a.cs", "// x\nclass A { string xx = \"x\";\nint y = x(); }"),
        ("a.php", "x <?php // x\n$xx = 'x';\nx();"),
    ] {
        assert_eq!(uses(path, text), "3", "{path}");
    }
}

#[test]
fn a_local_variable_is_visible_only_in_its_scope() {
    for (path, text, expected) in [
        (
            "a.rs",
            "fn f(x: u8) {\nlet x =\nx + s.x;\nif let Some(x) = y {\nx }\nx }\nfn g() { x() }",
            "1>1 2>2 3>1 3 4>4 5>4 6>2 7",
        ),
        (
            "a.py",
            "def f(x=1):\n  x = 2\n  g(x=x)\ndef h():\n  for y, x in z:\n    x\nx",
            "1>1 2>1 3 3>1 5>5 6>5 7",
        ),
        (
            "a.js",
            "function f({ x }) {\n{ const x = 1;\nx }\nreturn [x, y.x] }\nx",
            "1>1 2>2 3>2 4>1 4 5",
        ),
        (
            "a.ts",
            "const f = (x: number) =>\nx;\nconst x = 1;",
            "1>1 2>1 3",
        ),
        (
            "a.go",
            "package p\nfunc f(x int) {\nfor _, x := range y {\ng(x) }\ng(x) }\nvar x int",
            "2>2 3>3 4>3 5>2 6",
        ),
        (
            "a.java",
            "class A { int x;\nvoid f(int x) {\nthis.x = x; x(); }\nint g() { return x; } }",
            "1 2>2 3 3>2 3 4",
        ),
        (
            "a.cs",
            "class A { int x;\nvoid F() { var x = 1;\nG(x); }\nint H() => x; }",
            "1 2>2 3>2 4",
        ),
        (
            "a.php",
            "<?php function f($x) {\n$x = $this->x;\nx($x); }\n$x = 1;",
            "1>1 2>1 2 3 3>1 4",
        ),
    ] {
        assert_eq!(uses(path, text), expected, "{path}");
    }
}

#[test]
fn typescript_and_javascript_are_one_family() {
    assert!(is_same_family("a.tsx", "lib/b.mjs"));
    assert!(!is_same_family("a.ts", "a.py"));
    assert!(!is_same_family("a.txt", "b.txt"));
}
