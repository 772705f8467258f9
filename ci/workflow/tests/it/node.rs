//! The evaluation of nodes.

use ci_workflow::{Contexts, Node, NodeKind, Position, Value};

pub(crate) fn json(text: &str) -> Value {
    serde_json::from_str(text).expect(text)
}

pub(crate) fn contexts(text: &str) -> Contexts {
    Contexts {
        values: json(text),
        ..Contexts::default()
    }
}

/// Builds a node from JSON. Each key and value is on the next line, starting with 1 for the root.
pub(crate) fn node(text: &str) -> Node {
    fn build(value: &Value, line: &mut u32) -> Node {
        *line += 1;
        let position = Position {
            line: *line,
            column: 1,
        };
        let kind = match value {
            Value::Null => NodeKind::Null,
            Value::Bool(value) => NodeKind::Bool(*value),
            Value::Number(number) => NodeKind::Number(*number),
            Value::String(_) => NodeKind::Text(value.to_text()),
            Value::Array(items) => {
                NodeKind::Sequence(items.iter().map(|item| build(item, line)).collect())
            }
            Value::Object(_) => {
                let pair = |(key, value): (&String, _)| {
                    (build(&key.as_str().into(), line), build(value, line))
                };
                NodeKind::Mapping(value.entries().map(pair).collect())
            }
        };
        Node { position, kind }
    }
    build(&json(text), &mut 0)
}

const CONTEXTS: &str = r#"{"list": [1, [2]], "map": {"k": "${{ list }}"}, "name": "n"}"#;

#[test]
fn keys_insertions_and_arrays_are_expanded_once() {
    let source = r#"{"${{ name }}-1": [0, "${{ list }}", [3], "a ${{ list }}"], "${{insert}}": "${{ map }}",
        "${{ insert }}": {"b": "${{ list }}"}}"#;
    let value = node(source).evaluate(&contexts(CONTEXTS)).unwrap();
    let expected = r#"{"n-1":[0,1,[2],[3],"a Array"],"k":"${{ list }}","b":[1,[2]]}"#;
    assert_eq!(serde_json::to_string(&value).unwrap(), expected);
    assert_eq!(node(source).to_value(), json(source));
    assert!(node(source).get("absent").get("absent").is_null());
}

#[test]
fn typed_results_are_converted_or_refused() {
    let contexts = &contexts(CONTEXTS);
    let absent = Node::default();
    assert_eq!(absent.text(contexts).unwrap(), "");
    assert_eq!(absent.boolean(contexts), Ok(None));
    assert_eq!(absent.number(contexts), Ok(None));
    assert_eq!(absent.strings(contexts), Ok(Vec::new()));
    assert_eq!(node(r#""${{ !name }}""#).boolean(contexts), Ok(Some(false)));
    assert_eq!(node(r#""1${{ 5 }}""#).number(contexts), Ok(Some(15.0)));
    let strings = node(r#"{"b": 1.50, "a": null}"#).strings(contexts).unwrap();
    assert_eq!(
        strings,
        [("b".into(), "1.5".into()), ("a".into(), String::new())]
    );
    assert!(node(r#""true""#).boolean(contexts).is_err());
    assert!(node(r#""soon""#).number(contexts).is_err());
    assert!(node(r#""${{ map }}""#).text(contexts).is_err());
}

#[test]
fn errors_have_the_position_of_their_node() {
    let deep = format!("{}{}", "[".repeat(65), "]".repeat(65));
    let contexts = contexts(CONTEXTS)
        .with("big", "x".repeat(4 << 20))
        .with("deep", deep);
    let copies = format!(r#"{{"a": "{}"}}"#, "${{ big }}".repeat(10_000));
    let comparisons = format!("[{}0]", r#""${{ big > 1 }}", "#.repeat(100));
    for (source, line, expected) in [
        (r#"{"a": 1, "b": "${{ ( }}"}"#, 5, "unexpected end"),
        (r#"{"a": 1, "b": "${{ list }}"}"#, 5, "expected a string"),
        (r#"{"${{ map }}": 1}"#, 2, "expected a string"),
        (
            r#"{"${{ insert }}": "${{ name }}"}"#,
            3,
            "expected a mapping",
        ),
        (
            r#"{"k": 1, "${{ insert }}": "${{ map }}"}"#,
            4,
            "`k` is already defined",
        ),
        (r#"{"a": "${{ fromJSON(deep) }}"}"#, 3, "64 levels"),
        (
            r#"["${{ big }}", "${{ big }}", "${{ big }}"]"#,
            4,
            "10240 KiB",
        ),
        (&copies, 3, "32768 KiB"),
        (&comparisons, 9, "32768 KiB"),
    ] {
        let error = node(source).strings(&contexts).unwrap_err();
        assert!(
            error.position.line == line && error.message.contains(expected),
            "{source:.80}: {error}"
        );
    }
}
