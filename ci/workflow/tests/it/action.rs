//! Reading `action.yml`.

use ci_workflow::action::{Action, Runs};

fn parse(text: &str) -> Action {
    Action::parse(text.as_bytes()).unwrap()
}

#[test]
fn the_three_kinds_of_action_parse() {
    let action = parse(
        "\u{feff}name: Greet\r
branding: {icon: '${{ anything'}\r
inputs:\r
  token: {default: '${{ github.token }}', required: 'true', type: string, deprecationMessage: Old}\r
  bare:\r
runs: {using: node24, main: a.js, pre: b.js, post: c.js, post-if: success()}\r
",
    );
    assert_eq!(
        (action.name.as_str(), action.description.as_str()),
        ("Greet", "")
    );
    let [token, bare] = &action.inputs[..] else {
        panic!()
    };
    assert!(token.is_required && !bare.is_required && bare.default.is_null());
    assert_eq!(token.deprecation.as_deref(), Some("Old"));
    let Runs::Node {
        version: 24,
        main,
        pre: Some(pre),
        post: Some(post),
    } = action.runs
    else {
        panic!()
    };
    assert_eq!([main, pre.program, post.program], ["a.js", "b.js", "c.js"]);
    assert_eq!(pre.condition.0.to_value(), "always()".into());
    assert_eq!(post.condition.0.to_value(), "success()".into());

    let action = parse(
        "outputs: {a: {value: '${{ steps.s.outputs.a }}'}}
runs: {using: Composite, steps: [{id: s, run: a, shell: '${{ inputs.shell }}'}, {uses: ./b}]}",
    );
    assert_eq!(
        action.outputs[0].value.to_value(),
        "${{ steps.s.outputs.a }}".into()
    );
    assert!(matches!(action.runs, Runs::Composite(steps) if steps[1].default_name() == "Run ./b"));

    let action = parse("runs: {using: docker, image: Dockerfile, args: [1], post-entrypoint: c}");
    let Runs::Docker {
        image,
        args,
        pre: None,
        post: Some(post),
        ..
    } = action.runs
    else {
        panic!()
    };
    assert_eq!([image, post.program], ["Dockerfile", "c"]);
    assert_eq!(args.to_value().items(), ["1".into()]);
}

#[test]
fn a_faulty_action_is_refused() {
    for (text, message) in [
        ("name: a", "the key `runs` is missing"),
        (
            "runs: {using: node8, main: a}",
            "line 1, column 15: expected `node12`, ",
        ),
        ("runs: {using: node20}", "the key `main` is missing"),
        (
            "runs: {using: docker, image: a, main: b}",
            "unknown key `main`",
        ),
        (
            "runs: {using: composite, steps: [{run: a}]}",
            "the key `shell` is missing",
        ),
        (
            "runs: {using: composite, steps: [{uses: ./a, if: secrets.a}]}",
            "`secrets` is not available",
        ),
        (
            "runs: {using: composite, steps: [{uses: a}]}",
            "names no action",
        ),
    ] {
        let error = Action::parse(text.as_bytes()).expect_err(text).to_string();
        assert!(error.contains(message), "{error}");
    }
}
