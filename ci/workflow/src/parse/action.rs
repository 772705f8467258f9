//! Reads `action.yml`. Like GitHub's runner, it ignores unknown keys outside `runs`.

use super::grammar::{NO_STEP_KIND, STEP_IF};
use super::shape::Fields;
use super::shape::Shape::{
    self, Boolean, ByKey, Chosen, If, Ignored, In, Keys, List, Map, Name, Optional, Text, Word,
};
use super::{Faults, read, steps};
use crate::action::{Action, ActionInput, ActionOutput, Hook, Runs};
use crate::{Condition, Errors, Node, NodeKind};

// What expressions may use.
const DEFAULT: &str = "github strategy matrix job runner hashFiles()";
const OUTPUT: &str = "github inputs strategy matrix env steps job runner";
const STEP: &str = "github inputs strategy matrix env steps job runner hashFiles()";
const COMPOSITE_IF: &str =
    "github inputs strategy matrix env steps job runner hashFiles() status()";

const INPUT_KEYS: Shape = Keys(&[&[("default", In(DEFAULT, &Text)), ("*", Ignored)]]);
const OUTPUT_KEYS: Shape = Keys(&[&[("value", In(OUTPUT, &Text)), ("*", Ignored)]]);
const ACTION: Shape = Keys(&[&[
    ("inputs", Optional(&Map(&Optional(&INPUT_KEYS)))),
    ("outputs", Optional(&Map(&Optional(&OUTPUT_KEYS)))),
    ("runs!", Chosen(shape_of_runs)),
    ("*", Ignored),
]]);

const HOOKS: Fields = &[
    ("using", Name),
    ("pre-if", In(STEP_IF, &If)),
    ("post-if", In(STEP_IF, &If)),
];
const NODE: Fields = &[("main!", Name), ("pre", Name), ("post", Name)];
const DOCKER: Fields = &[
    ("image!", Name),
    ("entrypoint", Name),
    ("pre-entrypoint", Name),
    ("post-entrypoint", Name),
    ("args", List(&In("inputs", &Text))),
    ("env", In("inputs", &Map(&Text))),
];
const COMPOSITE: Fields = &[("using", Name), ("steps!", List(&ANY_STEP))];
const USING: Shape = Word("node12 node16 node20 node24 composite docker");

const ANY_STEP: Shape = ByKey(
    &[
        ("run", Keys(&[EVERY_STEP, SCRIPT])),
        ("uses", Keys(&[EVERY_STEP, USES])),
    ],
    NO_STEP_KIND,
);
const EVERY_STEP: Fields = &[
    ("name", In(STEP, &Text)),
    ("id", Name),
    ("if", In(COMPOSITE_IF, &If)),
    ("env", In(STEP, &Map(&Text))),
    ("continue-on-error", In(STEP, &Boolean)),
];
const SCRIPT: Fields = &[
    ("run", In(STEP, &Text)),
    ("shell!", In(STEP, &Name)),
    ("working-directory", In(STEP, &Text)),
];
const USES: Fields = &[("uses", Name), ("with", In(STEP, &Map(&Text)))];

fn using(runs: &Node) -> String {
    runs.get("using").as_str().to_lowercase()
}

fn shape_of_runs(runs: &Node) -> Shape {
    match using(runs).as_str() {
        "node12" | "node16" | "node20" | "node24" => Keys(&[HOOKS, NODE]),
        "docker" => Keys(&[HOOKS, DOCKER]),
        "composite" => Keys(&[COMPOSITE]),
        _ => Keys(&[&[("using!", USING), ("*", Ignored)]]),
    }
}

impl Action {
    /// Parses a file, in the encodings that a workflow may have.
    pub fn parse(content: &[u8]) -> Result<Self, Errors> {
        let root = read(content, ACTION)?;
        let mut faults = Faults::default();
        let action = Self {
            name: text(&root, "name"),
            description: text(&root, "description"),
            inputs: root.get("inputs").entries().iter().map(input).collect(),
            outputs: root.get("outputs").entries().iter().map(output).collect(),
            runs: runs(root.get("runs"), &mut faults),
        };
        faults.finish(action)
    }
}

fn text(mapping: &Node, key: &str) -> String {
    mapping.get(key).to_value().to_text()
}

fn input((name, input): &(Node, Node)) -> ActionInput {
    ActionInput {
        name: name.as_str().to_owned(),
        description: text(input, "description"),
        is_required: text(input, "required") == "true",
        default: input.get("default").clone(),
        deprecation: input.get("deprecationMessage").optional_text(),
    }
}

fn output((name, output): &(Node, Node)) -> ActionOutput {
    ActionOutput {
        name: name.as_str().to_owned(),
        description: text(output, "description"),
        value: output.get("value").clone(),
    }
}

fn runs(runs: &Node, faults: &mut Faults) -> Runs {
    let hook = |program, condition| {
        let mut condition = runs.get(condition).clone();
        if condition.is_null() {
            condition.kind = NodeKind::Text("always()".to_owned());
        }
        Some(Hook {
            program: runs.get(program).optional_text()?,
            condition: Condition(condition),
        })
    };
    let using = using(runs);
    match using.strip_prefix("node").and_then(|n| n.parse().ok()) {
        Some(version) => Runs::Node {
            version,
            main: text(runs, "main"),
            pre: hook("pre", "pre-if"),
            post: hook("post", "post-if"),
        },
        None if using == "composite" => Runs::Composite(steps::read(runs.get("steps"), faults)),
        None => Runs::Docker {
            image: text(runs, "image"),
            entrypoint: runs.get("entrypoint").optional_text(),
            args: runs.get("args").clone(),
            env: runs.get("env").clone(),
            pre: hook("pre-entrypoint", "pre-if"),
            post: hook("post-entrypoint", "post-if"),
        },
    }
}
