//! Counting tokens, and detecting prompts that exceed the model's context.

use std::fmt;
use std::ops::AddAssign;

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The assumed size of a token. Numbered code has smaller tokens than prose.
pub(crate) const BYTES_PER_TOKEN: usize = 3;
/// No model has a smaller context, so a smaller count is no sign of truncation.
const SMALLEST_CONTEXT: usize = 500;

/// The cost of some requests.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Usage {
    /// The requests that the endpoint completed.
    pub requests: u64,
    /// The lookups in the repository.
    pub tool_calls: u64,
    /// The tokens that the model read.
    pub prompt_tokens: u64,
    /// The tokens that it wrote, with its reasoning.
    pub completion_tokens: u64,
    /// Whether some counts are estimates, because the endpoint reported none.
    pub is_estimated: bool,
}

fn count(value: &Value) -> Option<u64> {
    value.as_u64().map(|it| it.min(u32::MAX.into()))
}

impl Usage {
    /// Reads the `usage` of a response, or estimates it from the sizes of the texts.
    pub(crate) fn of(usage: &Value, prompt_bytes: usize, output_bytes: usize) -> Self {
        let prompt = count(&usage["prompt_tokens"]).filter(|it| *it > 0);
        let completion = count(&usage["completion_tokens"]);
        let estimate = |bytes: usize| bytes.div_ceil(BYTES_PER_TOKEN) as u64;
        Self {
            requests: 1,
            tool_calls: 0,
            prompt_tokens: prompt.unwrap_or(estimate(prompt_bytes)),
            completion_tokens: completion.unwrap_or(estimate(output_bytes)),
            is_estimated: prompt.is_none() || completion.is_none(),
        }
    }
}

impl AddAssign for Usage {
    fn add_assign(&mut self, other: Self) {
        self.requests += other.requests;
        self.tool_calls += other.tool_calls;
        self.prompt_tokens += other.prompt_tokens;
        self.completion_tokens += other.completion_tokens;
        self.is_estimated |= other.is_estimated;
    }
}

impl fmt::Display for Usage {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let about = if self.is_estimated { "about " } else { "" };
        let (input, output) = (self.prompt_tokens, self.completion_tokens);
        write!(out, "{about}{input} input and {output} output tokens")
    }
}

/// Returns the tokens that the endpoint read, if they show that it silently cut the prompt.
pub(crate) fn truncated_at(usage: &Value, prompt: &str, context: Option<usize>) -> Option<usize> {
    let read = count(&usage["prompt_tokens"])? as usize;
    // Some gateways count cached tokens separately.
    let cached = ["cache_read_input_tokens", "cache_creation_input_tokens"];
    let cached: u64 = cached.iter().filter_map(|it| count(&usage[*it])).sum();
    // A word or a line is at least one token.
    let words = prompt.split(|it: char| !it.is_alphanumeric());
    let least = words.chain(prompt.lines()).filter(|it| !it.is_empty());
    let is_too_few = read + (cached as usize) < least.count() * 9 / 10;
    // Ollama cuts to its context or to half of it, give or take a few tokens.
    let is_round = (read.saturating_sub(3)..=read + 1).any(|it| it >= 2048 && it.is_power_of_two());
    let is_full = context.is_some_and(|context| read.abs_diff(context) <= 1);
    let is_cut = is_too_few || is_full || is_round && prompt.len() / 2 > read;
    (is_cut && read >= SMALLEST_CONTEXT).then_some(read)
}

/// Returns whether an endpoint's error says that the request exceeds the context.
pub(crate) fn is_overflow(error: &str) -> bool {
    let error = error.to_lowercase().replace('_', " ");
    let signs = [
        "context size",
        "context length",
        "context window",
        "prompt is too long",
        "request too large",
    ];
    signs.iter().any(|sign| error.contains(sign))
}

/// Returns the size of the context that such an error states.
pub(crate) fn stated_context(error: &str) -> Option<usize> {
    let leads = [
        "\"n_ctx\":",
        "context length is",
        "context window of",
        "(TPM): Limit",
    ];
    leads.iter().find_map(|lead| {
        let rest = error.split_once(lead)?.1.trim_start();
        let size: u32 = rest
            .split(|it: char| !it.is_ascii_digit())
            .next()?
            .parse()
            .ok()?;
        Some(size as usize)
    })
}
