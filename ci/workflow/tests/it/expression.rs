//! Expressions, values and conditions.

use std::sync::Arc;

use ci_workflow::expression::{Expression, Segment, interpolate, segments};
use ci_workflow::{Condition, Contexts, Status, Value};
use proptest::collection::vec;
use proptest::sample::select;
use proptest::test_runner::{Config, RngSeed, TestRunner};

use crate::node::{contexts, json, node};

fn evaluate(source: &str, contexts: &Contexts) -> Result<String, String> {
    let value = Expression::parse(source).and_then(|expression| expression.evaluate(contexts));
    value
        .map(|value| serde_json::to_string(&value).unwrap())
        .map_err(|error| error.0)
}

#[test]
fn operators_and_functions_give_the_results_of_github() {
    let contexts = contexts(
        r#"{"github": {"Ref": "main", "pets": [{"name": "cat", "toys": [1, 2]}, {"toys": [3]}, 7]},
            "env": {"a": "lower", "A": "upper"}, "needs": {"x": {"result": "failure"}}}"#,
    );
    for (source, expected) in [
        ("GITEA.ref", r#""main""#),
        ("format('{0} {1}', env.a, env['A'])", r#""lower upper""#),
        ("absent.a[0].b", "null"),
        ("'' || 0 || 'it''s' && 0x1f", "31"),
        ("!0 == true && 1 < 2 == 1", "true"),
        ("'Été' == 'éTÉ' && 'a' < 'B' && 'ß' != 'SS'", "true"),
        ("' 1e2 ' == 100 && null == '' && '1' != '1.0'", "true"),
        ("'x' >= 0 || 'x' < 0 || 'inf' > 0 || NaN == NaN", "false"),
        ("github.pets == github.pets && github <= github", "true"),
        ("fromJSON('[]') == fromJSON('[]')", "false"),
        ("github.pets.*.name", r#"["cat"]"#),
        ("github.pets[*].toys.*", "[1,2,3]"),
        ("(github.pets.*.toys || 0)[0]", "[1,3]"),
        ("github.pets['2.9']", "7"),
        ("github.pets[-0.5]", "null"),
        (
            "contains(github.pets, '7') && !contains(github, 'o')",
            "true",
        ),
        (
            "startsWith(12, 1) && endsWith('aB', 'b') && contains('abc', 'B')",
            "true",
        ),
        ("join(github.pets, '+')", r#""Object+Object+7""#),
        ("format('{{{1}}}', fromJSON(''), null)", r#""{}""#),
        (
            "case(false, fromJSON(''), 1 == 1, 'b', fromJSON(''))",
            r#""b""#,
        ),
        (
            "toJSON(github.pets[1])",
            r#""{\n  \"toys\": [\n    3\n  ]\n}""#,
        ),
        (
            r#"fromJSON('{"z": 1.5, "a": "\ud83d\ude00\n\u0000"}')"#,
            "{\"z\":1.5,\"a\":\"😀\\n\u{fffd}\"}",
        ),
        (
            "fromJSON('{os: [''a\"'', /* b */ null,], } // c')",
            r#"{"os":["a\"",null]}"#,
        ),
        (
            "failure('x') && !success('x') && success() && !failure()",
            "true",
        ),
    ] {
        assert_eq!(
            evaluate(source, &contexts).as_deref(),
            Ok(expected),
            "{source}"
        );
    }
}

#[test]
fn numbers_have_fifteen_digits() {
    for (number, text) in [
        (0.1 + 0.2, "0.3"),
        (-0.0, "0"),
        (999_999_999_999_999.0, "999999999999999"),
        (1e16, "1E+16"),
        (0.0001, "0.0001"),
        (-0.000_012_5, "-1.25E-05"),
        (f64::NEG_INFINITY, "-Infinity"),
    ] {
        assert_eq!(Value::Number(number).to_text(), text);
    }
}

#[test]
fn ids_keep_their_digits_in_every_conversion() {
    for id in [
        1_000_000_000_000_000_i64,
        4_703_956_552_992_026,
        (1 << 53) - 1,
    ] {
        let contexts = Contexts::default().with("id", serde_json::json!(id));
        for source in [
            "id",
            "format('{0}', id)",
            "toJSON(id)",
            "fromJSON(toJSON(id))",
            "join(fromJSON(format('[{0}]', id)))",
            &format!("contains('#{id}', id) && {id}"),
        ] {
            let value = Expression::parse(source)
                .unwrap()
                .evaluate(&contexts)
                .unwrap();
            assert_eq!(value.to_text(), id.to_string(), "{source}");
        }
    }
}

#[test]
fn faults_and_excesses_name_their_cause() {
    let contexts = Contexts::default()
        .with("big", "x".repeat(1 << 20))
        .with("deep", "[".repeat(100_000))
        .with("wide", format!("[{}]", "{},".repeat(300_000)));
    let nest = |open: &str, inner: &str, close: &str, n| open.repeat(n) + inner + &close.repeat(n);
    for (source, expected) in [
        ("a = 1", "unexpected `=` at character 3"),
        ("a == \"b\"", "single quotes"),
        ("a.b[", "unexpected end"),
        ("'a", "not closed"),
        ("1 + 2", "unexpected `+`"),
        ("join(a,)", "unexpected `)`"),
        ("false && nope()", "unknown function `nope`"),
        ("always(1)", "too many arguments"),
        ("contains(1)", "too few arguments"),
        ("case(true, 1, false, 2)", "odd number"),
        ("case('yes', 1, 2)", "expected a boolean"),
        ("format('{1}', 0)", "no argument for `{1}`"),
        ("format('{a}')", "invalid string"),
        ("fromJSON(absent)", "is empty"),
        ("fromJSON('[1 2]')", "`,` or `]` at character 4"),
        ("hashFiles('*')", "only in steps"),
        ("fromJSON(deep)", "64 levels"),
        ("fromJSON(wide)", "exceeds the limit"),
        (&nest("(", "1", ")", 10_000), "50 levels"),
        (&nest("!", "1", "", 50), "50 levels"),
        (&nest("", "1", "==1", 5_000), "50 levels"),
        (&nest("", "1", "||1", 7_000), "21000 characters"),
        (
            &nest("format('{0}{0}{0}{0}', ", "big", ")", 40),
            "exceeds the limit",
        ),
        (
            &nest("join(fromJSON('[1,2,3,4]'), ", "big", ")", 40),
            "exceeds the limit",
        ),
        (&nest("", "0", "||big>1", 2_000), "exceeds the limit"),
    ] {
        let error = evaluate(source, &contexts).unwrap_err();
        assert!(error.contains(expected), "{source:.80}: {error}");
    }
    let escapes = Expression::parse(&nest("toJSON(", "''", ")", 45)).unwrap();
    let error = escapes.evaluate_within(&contexts, 64 << 10).unwrap_err();
    assert!(error.0.contains("limit of 64 KiB"), "{error}");
    assert_eq!(
        evaluate(&nest("(", "1", "||0)", 90), &contexts).unwrap(),
        "1"
    );
}

#[test]
fn an_expression_lists_what_it_uses_and_calls_the_runner() {
    let source = "HashFiles('*.lock', Env.a) || gitea[env.b]";
    let expression = Expression::parse(source).unwrap();
    assert_eq!(expression.contexts(), ["env", "github"]);
    assert_eq!(expression.functions(), [("hashfiles".to_owned(), 2)]);
    let mut contexts = contexts(r#"{"env": {"a": 1}}"#);
    contexts.hash_files = Some(Arc::new(|patterns| Ok(patterns.join(" "))));
    assert_eq!(expression.evaluate(&contexts), Ok("*.lock 1".into()));
}

#[test]
fn strings_are_split_at_expressions_and_results_stay_text() {
    let parts = [Segment::Expression("'}}'"), Segment::Text(" é}}")];
    assert_eq!(segments("${{ '}}' }} é}}").unwrap(), parts);
    assert!(segments("${{ 'a }}").is_err() && segments("${{ }}").is_err());
    let contexts = contexts(r#"{"title": "${{ 1 }}"}"#);
    assert_eq!(interpolate("${{ 1 }}", &contexts), Ok(1.0.into()));
    assert_eq!(
        interpolate("${{ title }}${{ null }}!", &contexts),
        Ok("${{ 1 }}!".into())
    );
}

#[test]
fn a_condition_requires_success_unless_it_reads_the_status() {
    let mut contexts = Contexts::default();
    let failed = Status {
        success: false,
        failure: true,
        cancelled: false,
    };
    for (source, expected) in [
        ("null", [true, false]),
        ("true", [true, false]),
        ("false", [false, false]),
        (r#""""#, [true, false]),
        (r#""'always()'""#, [true, false]),
        (r#""${{ 1 == 2 }}""#, [false, false]),
        (r#""${{ false }} && ${{ false }}""#, [true, false]),
        (r#""Always()""#, [true, true]),
        (r#""${{ !cancelled() }}""#, [true, true]),
        (r#""1 && failure()\n""#, [false, true]),
    ] {
        let results = [Status::default(), failed].map(|status| {
            contexts.status = status;
            Condition(node(source)).evaluate(&contexts).unwrap()
        });
        assert_eq!(results, expected, "{source}");
    }
}

#[test]
fn values_keep_their_order_and_copies_are_independent() {
    let original = json(r#"{"z": 1, "Name": [2.5, null]}"#);
    let mut copy = original.clone();
    copy.set("NAME", true);
    copy.set("a", Value::from(serde_json::json!({ "b": [-3] })));
    let text = serde_json::to_string(&[original, copy]).unwrap();
    assert_eq!(
        text,
        r#"[{"z":1,"Name":[2.5,null]},{"z":1,"Name":true,"a":{"b":[-3]}}]"#
    );
}

#[test]
fn no_input_panics() {
    const PIECES: &str = r#"a a.b .* [ ] ( ) , ' '' " \ \u é ! == <= && || 0 -1e999 0x . null { } {0} : /* //
        ${{ }} * ** / ? + - format( join( case( toJSON( fromJSON( contains("#;
    let config = Config {
        cases: 3_000,
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..Config::default()
    };
    let pieces = select(Vec::from_iter(PIECES.split_whitespace()));
    let contexts = contexts(r#"{"a": {"b": [1, {"b": "é"}]}}"#);
    let outcome = TestRunner::new(config).run(&vec(pieces, 0..7), |pieces| {
        let text = pieces.concat();
        let contexts = contexts.with("text", text.as_str());
        let _ = interpolate(&text, &contexts);
        let _ = ci_workflow::filter::Filter::new(std::slice::from_ref(&text), false);
        for source in [
            &text,
            &format!("{text})"),
            "fromJSON(text)",
            "format(text, a)",
            "a.b[text]",
        ] {
            let _ = evaluate(source, &contexts);
        }
        assert_eq!(
            evaluate("fromJSON(toJSON(text))", &contexts),
            evaluate("text", &contexts)
        );
        Ok(())
    });
    outcome.unwrap();
}
