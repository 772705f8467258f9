//! The keys of a workflow, their types, and what the expressions in each may use.

use super::quote;
use super::shape::Shape::{
    self, Any, Boolean, ByKey, Either, If, Ignored, In, Keys, List, Map, Name, Number, Optional,
    Scalar, Table, Text, Word,
};
use super::shape::{Fields, alternatives, has_word};
use crate::permissions::SCOPES;

// What expressions may use, from the start of a run to its steps. `status()` stands for `success()` and its like.
const RUN: &str = "github inputs vars";
const RUN_ENV: &str = "github inputs vars secrets";
const RUN_OUTPUT: &str = "github inputs vars jobs";
const PLAN: &str = "github inputs vars needs";
const JOB_IF: &str = "github inputs vars needs status()";
const JOB: &str = "github inputs vars needs strategy matrix";
const JOB_ENV: &str = "github inputs vars needs strategy matrix secrets";
const JOB_DEFAULTS: &str = "github inputs vars needs strategy matrix env";
const CREDENTIALS: &str = "github inputs vars needs strategy matrix env secrets";
const JOB_URL: &str = "github inputs vars needs strategy matrix env steps job runner";
const RUNNER: &str = "github inputs vars needs strategy matrix env steps job runner secrets";
const STEP: &str =
    "github inputs vars needs strategy matrix env steps job runner secrets hashFiles()";
pub(super) const STEP_IF: &str =
    "github inputs vars needs strategy matrix env steps job runner hashFiles() status()";

const NAMES: Shape = Either(&[Name, List(&Name)]);

pub(super) const WORKFLOW: Shape = Keys(&[&[
    ("name", Text),
    ("description", Text),
    ("run-name", In(RUN, &Text)),
    ("on!", Either(&[Name, List(&Name), Table(event)])),
    ("permissions", PERMISSIONS),
    ("env", Optional(&In(RUN_ENV, &Map(&Text)))),
    ("defaults", Optional(&Keys(&[&[("run", RUN_DEFAULTS)]]))),
    ("concurrency", In(RUN, &Either(&[Text, CONCURRENCY]))),
    ("jobs!", Map(&ANY_JOB)),
]]);

const RUN_DEFAULTS: Shape = Keys(&[&[("shell", Name), ("working-directory", Name)]]);

const CONCURRENCY: Shape = Keys(&[&[
    ("group!", Name),
    ("cancel-in-progress", Boolean),
    ("queue", Word("single max")),
]]);

const PERMISSIONS: Shape = Either(&[Word("read-all write-all"), Table(permission)]);

fn permission(scope: &str) -> Result<Shape, String> {
    let levels = SCOPES.iter().find(|(name, _)| *name == scope);
    levels.map(|(_, levels)| Word(levels)).ok_or_else(|| {
        let names = alternatives(SCOPES.iter().map(|(name, _)| *name));
        format!("unknown permission {}; use {names}", quote(scope))
    })
}

const EVENTS: &str = "branch_protection_rule check_run check_suite create delete deployment \
    deployment_status discussion discussion_comment fork gollum issue_comment issues label merge_group \
    milestone page_build project project_card project_column public pull_request pull_request_comment \
    pull_request_review pull_request_review_comment pull_request_target push registry_package release \
    repository_dispatch status watch";

/// Returns the shape of an event's settings.
pub(super) fn event(name: &str) -> Result<Shape, String> {
    Ok(match name {
        "schedule" => List(&Keys(&[&[("cron!", Name), ("timezone", Name)]])),
        "workflow_call" => Optional(&WORKFLOW_CALL),
        "workflow_dispatch" => Optional(&WORKFLOW_DISPATCH),
        "workflow_run" => Optional(&Keys(&[FILTERS, &[("workflows", NAMES)]])),
        "image_version" => Optional(&Keys(&[FILTERS, &[("names", NAMES), ("versions", NAMES)]])),
        _ if has_word(EVENTS, name) => Optional(&Keys(&[FILTERS])),
        _ => return Err(format!("unknown event {}", quote(name))),
    })
}

/// GitHub accepts these on every event, and ignores those that do not apply to it.
const FILTERS: Fields = &[
    ("types", Optional(&NAMES)),
    ("branches", Optional(&NAMES)),
    ("branches-ignore", Optional(&NAMES)),
    ("tags", Optional(&NAMES)),
    ("tags-ignore", Optional(&NAMES)),
    ("paths", Optional(&NAMES)),
    ("paths-ignore", Optional(&NAMES)),
];

const PARAMETER: Fields = &[("description", Text), ("required", Boolean)];
const CALL_INPUT: Fields = &[
    ("type!", Word("string boolean number")),
    ("default", In(RUN, &Scalar)),
];
const CALL_OUTPUT: Fields = &[("description", Text), ("value!", In(RUN_OUTPUT, &Text))];
const WORKFLOW_CALL: Shape = Keys(&[&[
    ("inputs", Optional(&Map(&Keys(&[PARAMETER, CALL_INPUT])))),
    ("secrets", Optional(&Map(&Optional(&Keys(&[PARAMETER]))))),
    ("outputs", Optional(&Map(&Keys(&[CALL_OUTPUT])))),
]]);

const DISPATCH_INPUT: Fields = &[
    ("type", Word("string boolean number choice environment")),
    ("default", Scalar),
    ("options", List(&Text)),
];
const DISPATCH_INPUTS: Shape = Map(&Optional(&Keys(&[PARAMETER, DISPATCH_INPUT])));
const WORKFLOW_DISPATCH: Shape = Keys(&[&[("inputs", Optional(&DISPATCH_INPUTS)), ("*", Ignored)]]);

const ANY_JOB: Shape = ByKey(
    &[
        ("runs-on", STEPS_JOB),
        ("steps", STEPS_JOB),
        ("uses", CALL_JOB),
    ],
    "a job needs `runs-on` and `steps`, or `uses`",
);

const EVERY_JOB: Fields = &[
    ("name", In(JOB, &Text)),
    ("needs", NAMES),
    ("if", In(JOB_IF, &If)),
    ("strategy", In(PLAN, &STRATEGY)),
    ("permissions", PERMISSIONS),
    ("concurrency", In(JOB, &Either(&[Name, CONCURRENCY]))),
];

const STRATEGY: Shape = Keys(&[&[
    ("matrix", MATRIX),
    ("fail-fast", Boolean),
    ("max-parallel", Number),
]]);
const MATRIX: Shape = Keys(&[&[
    ("include", List(&Map(&Any))),
    ("exclude", List(&Map(&Any))),
    ("*", List(&Any)),
]]);

const CALL_JOB: Shape = Keys(&[EVERY_JOB, CALL_JOB_KEYS]);
const CALL_JOB_KEYS: Fields = &[
    ("uses!", Name),
    ("with", Map(&In(JOB, &Scalar))),
    (
        "secrets",
        Either(&[Word("inherit"), Map(&In(JOB_ENV, &Scalar))]),
    ),
];

const STEPS_JOB: Shape = Keys(&[EVERY_JOB, STEPS_JOB_KEYS]);
const STEPS_JOB_KEYS: Fields = &[
    ("runs-on!", In(JOB, &Either(&[NAMES, RUNNER_GROUP]))),
    ("steps", List(&ANY_STEP)),
    ("env", In(JOB_ENV, &Map(&Text))),
    (
        "defaults",
        Keys(&[&[("run", In(JOB_DEFAULTS, &RUN_DEFAULTS))]]),
    ),
    ("outputs", Map(&In(RUNNER, &Text))),
    ("environment", In(JOB, &Either(&[Text, ENVIRONMENT]))),
    ("container", In(JOB, &Either(&[Text, Keys(&[CONTAINER])]))),
    ("services", In(JOB, &Map(&Either(&[Name, SERVICE])))),
    ("continue-on-error", In(JOB, &Boolean)),
    ("timeout-minutes", In(JOB, &Number)),
    ("cancel-timeout-minutes", In(JOB, &Number)),
    ("snapshot", Either(&[Name, SNAPSHOT])),
];

const RUNNER_GROUP: Shape = Keys(&[&[("group", Name), ("labels", NAMES)]]);
const ENVIRONMENT: Shape = Keys(&[&[
    ("name!", Text),
    ("url", In(JOB_URL, &Text)),
    ("deployment", Boolean),
]]);
const SNAPSHOT: Shape = Keys(&[&[
    ("image-name!", Name),
    ("version", Name),
    ("if", In(JOB, &If)),
]]);
const SERVICE: Shape = Keys(&[CONTAINER, &[("entrypoint", Text), ("command", Text)]]);
const LOGIN: Shape = Keys(&[&[("username", Name), ("password", Name)]]);
const CONTAINER: Fields = &[
    ("image!", Name),
    ("credentials", In(CREDENTIALS, &LOGIN)),
    ("env", Map(&In(RUNNER, &Text))),
    ("ports", List(&Name)),
    ("volumes", List(&Name)),
    ("options", Text),
];

pub(super) const NO_STEP_KIND: &str = "a step needs `run` or `uses`";

const ANY_STEP: Shape = ByKey(
    &[
        ("run", Keys(&[EVERY_STEP, WORK, SCRIPT, BACKGROUND])),
        ("uses", Keys(&[EVERY_STEP, WORK, ACTION, BACKGROUND])),
        ("wait", Keys(&[EVERY_STEP, &[("wait", NAMES)]])),
        (
            "wait-all",
            Keys(&[EVERY_STEP, &[("wait-all", Optional(&Boolean))]]),
        ),
        ("cancel", Keys(&[EVERY_STEP, &[("cancel", Name)]])),
        ("parallel", Keys(&[&[("parallel", List(&PARALLEL_STEP))]])),
    ],
    NO_STEP_KIND,
);

const PARALLEL_STEP: Shape = ByKey(
    &[
        ("run", Keys(&[EVERY_STEP, WORK, SCRIPT])),
        ("uses", Keys(&[EVERY_STEP, WORK, ACTION])),
    ],
    "a step in `parallel` needs `run` or `uses`",
);

const EVERY_STEP: Fields = &[
    ("name", In(STEP, &Text)),
    ("id", Name),
    ("continue-on-error", In(STEP, &Boolean)),
];
const WORK: Fields = &[
    ("if", In(STEP_IF, &If)),
    ("env", In(STEP, &Map(&Text))),
    ("timeout-minutes", In(STEP, &Number)),
];
const SCRIPT: Fields = &[
    ("run", In(STEP, &Text)),
    ("shell", Name),
    ("working-directory", In(STEP, &Text)),
];
const ACTION: Fields = &[("uses", Name), ("with", In(STEP, &Map(&Text)))];
const BACKGROUND: Fields = &[("background", Boolean)];
