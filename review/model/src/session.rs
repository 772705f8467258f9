//! The requests of one review or answer: their budget, and their adaptation to the endpoint.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use platform_outbound::RetryPolicy;
use runtime::Timestamp;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::client::RequestError;
use crate::context::one_line;
use crate::prompt::{INSTRUCTION_BYTES, Prompt, TOOLS, cut};
use crate::response::Output;
use crate::tokens::{BYTES_PER_TOKEN, is_overflow, stated_context, truncated_at};
use crate::{Model, Options, ToolCall, Tools, Usage, schema};

/// The time limit of a session.
const TIME_LIMIT: Duration = Duration::from_secs(12 * 60);
/// The largest prompt while the model's context is unknown.
const PROMPT_BYTES: usize = 4 << 20;
/// The most bytes of descriptions, guidelines and comments in a prompt.
const BACKGROUND_BYTES: usize = 40_000;
/// The most bytes of code in a prompt after a timeout.
const SLOW_CODE_BYTES: usize = 16_000;
/// The least room that is worth filling with code or with a tool's result.
const USEFUL_BYTES: usize = 400;
/// The most rounds of tool calls before an answer.
const TOOL_ROUNDS: usize = 3;
/// The most tool calls of a round.
const CALLS_PER_ROUND: usize = 4;
/// The largest result of a tool.
const RESULT_BYTES: usize = 8000;
/// The most times that work is repeated with smaller prompts.
pub(crate) const REFITS: usize = 3;
/// The default of `max_tokens` after an output was cut off.
const RAISED_TOKENS: usize = 16_000;
const DEFAULT_TEMPERATURE: f64 = 0.2;

/// The reason why a prompt got no usable output. Users see the message.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Failure {
    #[error("The model's endpoint {0}.")]
    Request(#[from] RequestError),
    #[error(
        "The model's endpoint cut or refused a prompt that exceeds its context. Enlarge the context, or set review.context_tokens."
    )]
    Overflow,
    #[error("The model's endpoint did not respond in time.")]
    Slow,
    #[error("The review stopped at its time limit.")]
    TimeLimit,
    #[error("The review stopped at its limit of tokens, review.token_budget.")]
    Budget,
    #[error("The model's output was cut off at max_tokens.")]
    Cut,
    #[error(
        "The model's output was cut off at max_tokens while it was reasoning. Raise review.max_tokens, or lower review.reasoning_effort."
    )]
    Reasoning,
    #[error("The model's endpoint withheld its response (content_filter).")]
    Filtered,
    #[error("The model's output was malformed.")]
    Malformed,
}

impl Failure {
    /// Returns whether the endpoint may accept a prompt with other code.
    pub(crate) fn is_refusal(&self) -> bool {
        match self {
            Self::Request(RequestError::Status { status, .. }) => {
                matches!(status.as_u16(), 400 | 403 | 422)
            }
            other => matches!(other, Self::Filtered),
        }
    }

    /// Returns whether the session has less [`Room`] now, so that another attempt may succeed.
    pub(crate) fn needs_refit(&self) -> bool {
        matches!(self, Self::Overflow | Self::Slow)
    }

    /// Returns whether it concerns only one output.
    pub(crate) fn is_of_output(&self) -> bool {
        matches!(self, Self::Cut | Self::Reasoning | Self::Malformed)
    }
}

/// The bytes that a prompt has for its parts, and the number of prompts to send at a time.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Room {
    pub(crate) code: usize,
    pub(crate) background: usize,
    pub(crate) parallel: usize,
}

#[derive(Debug, Default)]
struct State {
    model: String,
    usage: Usage,
    context: Option<usize>,
    prompt_bytes: usize,
    max_tokens: usize,
    reasoning_effort: String,
    /// The parameters that the endpoint refused.
    refused: Vec<&'static str>,
    is_slow: bool,
    /// Whether neither the server nor the repository has chosen `max_tokens`.
    may_raise: bool,
}

impl State {
    fn set_context(&mut self, tokens: usize) {
        self.context = Some(tokens);
        self.max_tokens = self.max_tokens.min(tokens / 4);
        self.prompt_bytes = self
            .prompt_bytes
            .min((tokens - self.max_tokens) * BYTES_PER_TOKEN);
    }

    /// Leaves more tokens for the output after one was cut off. Returns whether the request will differ.
    fn make_room(&mut self, sent: &Value, output_bytes: usize) -> bool {
        // An output with fewer bytes than tokens has spent them on reasoning.
        let lowers = output_bytes < self.max_tokens
            && sent.get("reasoning_effort").is_none()
            && !self.refused.contains(&"reasoning_effort");
        if lowers {
            "low".clone_into(&mut self.reasoning_effort);
        }
        if self.may_raise && self.context.is_none_or(|it| it >= 4 * RAISED_TOKENS) {
            self.max_tokens = RAISED_TOKENS;
        }
        lowers
            || ["max_tokens", "max_completion_tokens"]
                .iter()
                .all(|it| sent[it] != self.max_tokens)
    }

    /// Makes later prompts smaller after one of `bytes` did not fit.
    fn shrink(&mut self, bytes: usize, context: Option<usize>) -> Failure {
        match context.filter(|new| self.context.is_none_or(|known| *new < known)) {
            Some(tokens) => self.set_context(tokens),
            None => self.prompt_bytes = self.prompt_bytes.min(bytes * 2 / 3),
        }
        Failure::Overflow
    }
}

/// Returns the parameter of a request that an endpoint's error names.
fn refused_parameter(body: &Value, error: &str) -> Option<&'static str> {
    let format = match body["response_format"]["type"] == "json_schema" {
        true => "json_schema",
        false => "response_format",
    };
    let signs = [
        ("max_completion_tokens", "max_tokens", "max_tokens"),
        ("response_format", "response_format", format),
        ("json_schema", "response_format", format),
        ("temperature", "temperature", "temperature"),
        ("reasoning", "reasoning_effort", "reasoning_effort"),
        ("think", "reasoning_effort", "reasoning_effort"),
    ];
    let mut signs = signs.into_iter();
    signs
        .find(|(sign, key, _)| error.contains(sign) && body.get(key).is_some())
        .map(|it| it.2)
}

/// The state that the requests of one review or answer share.
#[derive(Debug)]
pub(crate) struct Session<'a> {
    model: &'a Model,
    temperature: f64,
    deadline: Timestamp,
    state: Mutex<State>,
    /// Sentences about choices that the server does not allow.
    pub(crate) problems: Vec<String>,
}

impl<'a> Session<'a> {
    pub(crate) fn new(model: &'a Model, options: &Options) -> Self {
        let (config, limit, mut problems) = (&model.config, model.config.max_tokens, Vec::new());
        let mut state = State {
            model: config.model.clone(),
            prompt_bytes: PROMPT_BYTES,
            max_tokens: options.max_tokens.unwrap_or(limit).min(limit) as usize,
            may_raise: options.max_tokens.is_none() && limit == crate::Config::default().max_tokens,
            reasoning_effort: config.reasoning_effort.clone(),
            ..State::default()
        };
        match &options.model {
            Some(name) if config.allows(name) => state.model.clone_from(name),
            Some(name) => problems.push(format!(
                "This server does not offer the model {}, so it used {}.",
                one_line(name),
                state.model
            )),
            None => {}
        }
        if options.max_tokens.is_some_and(|wanted| wanted > limit) {
            problems.push(format!("This server limits max_tokens to {limit}."));
        }
        if let Some(tokens) = config.context_tokens {
            state.set_context(tokens);
        }
        Self {
            model,
            temperature: options.temperature.unwrap_or(DEFAULT_TEMPERATURE),
            deadline: model.runtime.clock.now().plus(TIME_LIMIT),
            state: Mutex::new(state),
            problems,
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the model that is in use, and the cost so far.
    pub(crate) fn spent(&self) -> (String, Usage) {
        let state = self.state();
        (state.model.clone(), state.usage)
    }

    /// Divides the next prompt. A quarter is left for the results of tools and the findings to verify.
    pub(crate) fn room(&self) -> Result<Room, Failure> {
        let (state, config) = (self.state(), &self.model.config);
        let free = state.prompt_bytes.saturating_sub(INSTRUCTION_BYTES);
        let free = if state.is_slow {
            free.min(2 * SLOW_CODE_BYTES)
        } else {
            free
        };
        // The first request shows what the endpoint accepts.
        let is_alone = state.is_slow || state.usage.requests == 0;
        let room = Room {
            code: config.request_bytes.min(free / 2),
            background: BACKGROUND_BYTES.min(free / 4),
            parallel: if is_alone {
                1
            } else {
                config.parallel_requests
            },
        };
        (room.code >= USEFUL_BYTES)
            .then_some(room)
            .ok_or(Failure::Overflow)
    }

    /// Sends a prompt, and again with the results as long as the model calls tools. The results extend the one
    /// user message, since some endpoints silently drop the older messages of a long conversation.
    pub(crate) async fn ask(
        &self,
        mut prompt: Prompt,
        tools: Option<&Arc<dyn Tools>>,
    ) -> Result<Output, Failure> {
        let (mut done, start) = (Vec::new(), prompt.user.len());
        for _ in 0..TOOL_ROUNDS {
            let Some(tools) = tools.filter(|_| self.result_room(&prompt).is_some()) else {
                break;
            };
            let mut output = self.complete(&prompt, true).await?;
            // A weak model may list calls without end, and still manage the task without them.
            if output.object.is_null() {
                break;
            }
            let Some(calls) = output.object["calls"]
                .as_array()
                .filter(|it| !it.is_empty())
            else {
                output.evidence = prompt.user.split_off(start);
                return Ok(output);
            };
            let before = done.len();
            for value in calls.iter().take(CALLS_PER_ROUND) {
                let call = ToolCall::deserialize(value)
                    .ok()
                    .filter(|it| !done.contains(it));
                let Some((call, room)) = call.zip(self.result_room(&prompt)) else {
                    continue;
                };
                self.state().usage.tool_calls += 1;
                done.push(call.clone());
                let result = tools.call(call).await;
                let result = format!("\nResult of {}:\n{result}\n", one_line(&value.to_string()));
                prompt.user.push_str(&cut(&result, room));
            }
            if done.len() == before {
                break;
            }
        }
        let mut output = self.complete(&prompt, false).await?;
        output.evidence = prompt.user.split_off(start);
        Ok(output)
    }

    /// Returns the bytes for one more result of a tool. Tools stop at half of the tokens and of the time, so
    /// that the rest of the change is still reviewed.
    fn result_room(&self, prompt: &Prompt) -> Option<usize> {
        let (state, config) = (self.state(), &self.model.config);
        let used = prompt.system.len() + TOOLS.len() + prompt.user.len() + prompt.task.len();
        // The second pass repeats the results, and adds the findings.
        let used = used + state.prompt_bytes / 10;
        let (room, usage) = (state.prompt_bytes.saturating_sub(used), state.usage);
        let is_allowed = usage.tool_calls < config.max_tool_calls as u64
            && usage.prompt_tokens + usage.completion_tokens < config.token_budget as u64 / 2
            && self.time_left() > TIME_LIMIT / 2;
        (is_allowed && room >= USEFUL_BYTES).then_some(room.min(RESULT_BYTES))
    }

    fn time_left(&self) -> Duration {
        self.deadline.since(self.model.runtime.clock.now())
    }

    fn body(&self, prompt: &Prompt, user: &str, has_tools: bool) -> Result<Value, Failure> {
        let state = self.state();
        let spent = (state.usage.prompt_tokens + state.usage.completion_tokens) as usize;
        if spent + (prompt.system.len() + user.len()) / BYTES_PER_TOKEN
            > self.model.config.token_budget
        {
            return Err(Failure::Budget);
        }
        let accepts = |name| !state.refused.contains(&name);
        let messages = json!([{ "role": "system", "content": prompt.system }, { "role": "user", "content": user }]);
        let mut body = json!({ "model": state.model, "messages": messages });
        let limit = if accepts("max_tokens") {
            "max_tokens"
        } else {
            "max_completion_tokens"
        };
        body[limit] = json!(state.max_tokens);
        if accepts("json_schema") {
            body["response_format"] =
                schema::response_format(prompt.name, prompt.properties.clone(), has_tools);
        } else if accepts("response_format") {
            body["response_format"] = json!({ "type": "json_object" });
        }
        if accepts("temperature") {
            body["temperature"] = json!(self.temperature);
        }
        if accepts("reasoning_effort") && !state.reasoning_effort.is_empty() {
            body["reasoning_effort"] = json!(state.reasoning_effort);
        }
        Ok(body)
    }

    async fn complete(&self, prompt: &Prompt, has_tools: bool) -> Result<Output, Failure> {
        let user = [
            prompt.user.as_str(),
            &prompt.task,
            if has_tools { TOOLS } else { "" },
        ]
        .concat();
        let (text, runtime) = (format!("{}\n{user}", prompt.system), &self.model.runtime);
        let (was_slow, mut was_cut) = (self.state().is_slow, false);
        loop {
            let body = self.body(prompt, &user, has_tools)?;
            let policy = match self.fallback_for(&body) {
                Some(_) => RetryPolicy::INTERACTIVE,
                None => RetryPolicy::BACKGROUND,
            };
            let result = tokio::select! {
                result = Box::pin(self.model.chat.post(runtime, &body, policy)) => result,
                () = runtime.clock.sleep(self.time_left()) => return Err(Failure::TimeLimit),
            };
            let mut state = self.state();
            let response = match result {
                Ok(response) => response,
                // A large or parallel request may be too much for a small server.
                Err(RequestError::Timeout)
                    if !was_slow && (text.len() > SLOW_CODE_BYTES || state.usage.requests > 0) =>
                {
                    state.is_slow = true;
                    return Err(Failure::Slow);
                }
                Err(error) => {
                    self.recover(&mut state, &body, text.len(), error)?;
                    continue;
                }
            };
            let choice = response["choices"].get(0).ok_or(RequestError::Malformed)?;
            let content = choice["message"]["content"].as_str().unwrap_or_default();
            state.usage += Usage::of(&response["usage"], text.len(), content.len());
            if let Some(tokens) = truncated_at(&response["usage"], &text, state.context) {
                return Err(state.shrink(text.len(), Some(tokens)));
            }
            let is_cut = choice["finish_reason"] == "length";
            if choice["finish_reason"] == "content_filter"
                || choice["message"]["refusal"]
                    .as_str()
                    .is_some_and(|it| !it.is_empty())
            {
                return Err(Failure::Filtered);
            } else if is_cut
                && !std::mem::replace(&mut was_cut, true)
                && state.make_room(&body, content.len())
            {
                continue;
            } else if is_cut && content.trim().is_empty() {
                return Err(Failure::Reasoning);
            }
            return Ok(Output::parse(content, is_cut));
        }
    }

    /// Returns the fallback model, unless a request already names it.
    fn fallback_for(&self, body: &Value) -> Option<&String> {
        Some(&self.model.config.fallback_model).filter(|it| !it.is_empty() && body["model"] != **it)
    }

    /// Changes the parameters or the model so that a failed request can be repeated, or returns the failure.
    fn recover(
        &self,
        state: &mut State,
        body: &Value,
        bytes: usize,
        error: RequestError,
    ) -> Result<(), Failure> {
        if let RequestError::Status {
            status, body: text, ..
        } = &error
        {
            if status.as_u16() == 413 || is_overflow(text) {
                return Err(state.shrink(bytes, stated_context(text)));
            } else if matches!(status.as_u16(), 400 | 422)
                && let Some(name) = refused_parameter(body, text)
            {
                state.refused.push(name);
                return Ok(());
            }
        }
        state
            .model
            .clone_from(self.fallback_for(body).ok_or(error)?);
        state.refused.clear();
        Ok(())
    }
}
