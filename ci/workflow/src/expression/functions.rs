//! The functions that an expression can call. Each evaluates only the arguments that it needs.

use std::cmp::Ordering;
use std::ops::RangeInclusive;

use super::evaluate::{Evaluator, Operand};
use super::syntax::Term;
use super::{ExpressionError, fail, json};
use crate::Value;
use crate::value::fold_case;

/// The most arguments of a call.
const MAX_ARGUMENTS: usize = 255;

type Outcome = Result<Operand, ExpressionError>;
type Call = fn(&mut Evaluator<'_>, &[Term]) -> Outcome;

/// A built-in function.
#[derive(Debug)]
pub(super) struct Function {
    pub(super) name: &'static str,
    arguments: RangeInclusive<usize>,
    pub(super) call: Call,
}

static FUNCTIONS: [Function; 13] = [
    Function::new("always", 0..=0, |_, _| Ok(true.into())),
    Function::new("cancelled", 0..=0, cancelled),
    Function::new("case", 3..=MAX_ARGUMENTS, case),
    Function::new("contains", 2..=2, contains),
    Function::new("endsWith", 2..=2, ends_with),
    Function::new("failure", 0..=MAX_ARGUMENTS, failure),
    Function::new("format", 1..=MAX_ARGUMENTS, format),
    Function::new("fromJSON", 1..=1, from_json),
    Function::new("hashFiles", 1..=MAX_ARGUMENTS, hash_files),
    Function::new("join", 1..=2, join),
    Function::new("startsWith", 2..=2, starts_with),
    Function::new("success", 0..=MAX_ARGUMENTS, success),
    Function::new("toJSON", 1..=1, to_json),
];

impl Function {
    const fn new(name: &'static str, arguments: RangeInclusive<usize>, call: Call) -> Self {
        Self {
            name,
            arguments,
            call,
        }
    }

    /// Finds a function by its name in any letter case, and checks the number of arguments.
    pub(super) fn find(name: &str, count: usize) -> Result<&'static Self, ExpressionError> {
        let Some(function) = FUNCTIONS.iter().find(|f| f.name.eq_ignore_ascii_case(name)) else {
            return fail(format!("unknown function `{name:.100}`"));
        };
        let (least, most) = function.arguments.clone().into_inner();
        if count < least {
            fail(format!(
                "too few arguments for `{name}`, which needs {least}"
            ))
        } else if count > most {
            fail(format!(
                "too many arguments for `{name}`, which takes {most}"
            ))
        } else if function.name == "case" && count.is_multiple_of(2) {
            fail(
                "`case` needs an odd number of arguments: pairs of condition and value, then a default",
            )
        } else {
            Ok(function)
        }
    }
}

fn cancelled(evaluator: &mut Evaluator<'_>, _: &[Term]) -> Outcome {
    Ok(evaluator.contexts.status.cancelled.into())
}

fn success(evaluator: &mut Evaluator<'_>, jobs: &[Term]) -> Outcome {
    let status = evaluator.contexts.status;
    if jobs.is_empty() {
        return Ok(status.success.into());
    }
    Ok((!status.cancelled && count_jobs(evaluator, jobs, "success")? == jobs.len()).into())
}

fn failure(evaluator: &mut Evaluator<'_>, jobs: &[Term]) -> Outcome {
    if jobs.is_empty() {
        return Ok(evaluator.contexts.status.failure.into());
    }
    Ok((count_jobs(evaluator, jobs, "failure")? > 0).into())
}

/// Counts those of the named jobs that have this result in `needs`.
fn count_jobs(
    evaluator: &mut Evaluator<'_>,
    jobs: &[Term],
    result: &str,
) -> Result<usize, ExpressionError> {
    let needs = evaluator.contexts.values.get("needs");
    jobs.iter().try_fold(0, |count, job| {
        let job = needs.get(&evaluator.text(job)?);
        Ok(count + usize::from(job.get("result").to_text() == result))
    })
}

fn case(evaluator: &mut Evaluator<'_>, mut arguments: &[Term]) -> Outcome {
    while let [condition, value, rest @ ..] = arguments {
        match evaluator.value(condition)? {
            Value::Bool(true) => return evaluator.operand(value),
            Value::Bool(false) => arguments = rest,
            other => return fail(other.mismatch("a boolean as a condition of `case`")),
        }
    }
    evaluator.operand(&arguments[0])
}

fn contains(evaluator: &mut Evaluator<'_>, arguments: &[Term]) -> Outcome {
    let whole = evaluator.value(&arguments[0])?;
    let Value::Array(items) = &whole else {
        return search(evaluator, &whole, &arguments[1], |a, b| a.contains(b));
    };
    let wanted = evaluator.value(&arguments[1])?;
    for item in items.iter() {
        if evaluator.budget.compare(item, &wanted)? == Some(Ordering::Equal) {
            return Ok(true.into());
        }
    }
    Ok(false.into())
}

fn starts_with(evaluator: &mut Evaluator<'_>, arguments: &[Term]) -> Outcome {
    let whole = evaluator.value(&arguments[0])?;
    search(evaluator, &whole, &arguments[1], |a, b| a.starts_with(b))
}

fn ends_with(evaluator: &mut Evaluator<'_>, arguments: &[Term]) -> Outcome {
    let whole = evaluator.value(&arguments[0])?;
    search(evaluator, &whole, &arguments[1], |a, b| a.ends_with(b))
}

/// Tests two scalars as strings in any letter case. The result is false for arrays and objects.
fn search(
    evaluator: &mut Evaluator<'_>,
    whole: &Value,
    part: &Term,
    test: fn(&str, &str) -> bool,
) -> Outcome {
    let part = evaluator.value(part)?;
    let a: String = fold_case(&evaluator.budget.text(whole)?).collect();
    let b: String = fold_case(&evaluator.budget.text(&part)?).collect();
    Ok((whole.is_scalar() && part.is_scalar() && test(&a, &b)).into())
}

fn format(evaluator: &mut Evaluator<'_>, arguments: &[Term]) -> Outcome {
    let template = evaluator.text(&arguments[0])?;
    let mut values: Vec<Option<Value>> = vec![None; arguments.len() - 1];
    let (mut result, mut rest) = (String::new(), template.as_str());
    while let Some(start) = rest.find(['{', '}']) {
        let (brace, after) = rest[start..].split_at(1);
        result.push_str(&rest[..start]);
        if let Some(after) = after.strip_prefix(brace) {
            result.push_str(brace);
            rest = after;
            continue;
        }
        let (digits, after) = after.split_once('}').unwrap_or_default();
        let index = match digits.parse::<usize>() {
            Ok(index) if brace == "{" && !digits.starts_with('+') => index,
            _ => {
                return fail(
                    "invalid string for `format`: write `{0}` for a value, and `{{` or `}}` for a brace",
                );
            }
        };
        let value = match values.get_mut(index) {
            Some(Some(value)) => value,
            Some(slot) => slot.insert(evaluator.value(&arguments[index + 1])?),
            None => return fail(format!("`format` has no argument for `{{{index}}}`")),
        };
        result += &evaluator.budget.text(value)?;
        rest = after;
    }
    Ok((result + rest).into())
}

fn join(evaluator: &mut Evaluator<'_>, arguments: &[Term]) -> Outcome {
    let list = evaluator.value(&arguments[0])?;
    if let Value::Object(_) = list {
        return Ok("".into());
    }
    let separator = arguments
        .get(1)
        .map(|term| evaluator.value(term))
        .transpose()?;
    let separator = separator
        .filter(Value::is_scalar)
        .unwrap_or_else(|| ",".into());
    let mut result = String::new();
    for (index, item) in list.items().iter().enumerate() {
        if index > 0 {
            result += &evaluator.budget.text(&separator)?;
        }
        result += &evaluator.budget.text(item)?;
    }
    Ok(result.into())
}

fn from_json(evaluator: &mut Evaluator<'_>, arguments: &[Term]) -> Outcome {
    let text = evaluator.text(&arguments[0])?;
    Ok(json::read(&text, evaluator.budget)?.into())
}

fn to_json(evaluator: &mut Evaluator<'_>, arguments: &[Term]) -> Outcome {
    let value = evaluator.value(&arguments[0])?;
    Ok(json::write(&value, evaluator.budget)?.into())
}

fn hash_files(evaluator: &mut Evaluator<'_>, arguments: &[Term]) -> Outcome {
    let Some(hash) = evaluator.contexts.hash_files.clone() else {
        return fail("`hashFiles` is available only in steps");
    };
    let patterns = arguments.iter().map(|term| evaluator.text(term));
    let patterns = patterns.collect::<Result<Vec<_>, _>>()?;
    Ok(hash(&patterns).map_err(ExpressionError)?.into())
}
