//! The result of a replay as a part of a page.

use frontend_ui::components::{Alert, Heading};
use frontend_ui::format::plural;
use maud::{Markup, html};

use super::report::{Replay, ReplayedRule, ReplayedUpdate};
use crate::RuleResult;
use crate::suites::page::{describe_update, result_badge};

/// Renders a section with a summary, the updates that violate the ruleset, and the rules that cannot be judged.
pub(crate) fn replay_result(replay: &Replay) -> Markup {
    html! {
        section id="rule-replay" {
            (Heading::section("Recent pushes").description("They are judged with today's rights, signing keys and default branch. Nothing was saved."))
            (summary(replay))
            @if !replay.refused.is_empty() || !replay.bypassed.is_empty() {
                div.card { ul.list {
                    @for update in &replay.refused { (row(update, RuleResult::Fail)) }
                    @for update in &replay.bypassed { (row(update, RuleResult::Bypass)) }
                } }
            }
            @if !replay.unjudged.is_empty() {
                p { "These rules cannot be fully judged afterwards. Save the ruleset in the mode Evaluate to see their results in Rule insights." }
                @for it in &replay.unjudged { (rule(it)) }
            }
        }
    }
}

fn summary(replay: &Replay) -> Alert {
    let count = |number: usize| plural(number as u64, "ref update", "ref updates");
    let repositories = plural(replay.repository_count as u64, "repository", "repositories");
    let mut text = match replay.update_count {
        0 => format!(
            "No recent push to a ref that this ruleset covers was evaluated in {repositories}."
        ),
        all => format!(
            "This ruleset would have refused {} of the last {} in {repositories}.",
            replay.refused.len(),
            count(all)
        ),
    };
    if replay.skipped_count > 0 {
        text = format!(
            "{text} {} could not be evaluated.",
            count(replay.skipped_count)
        );
    }
    if replay.has_timed_out {
        text.push_str(" The time limit ended the trial early.");
    }
    match replay.refused.is_empty() {
        true => Alert::info(text),
        false => Alert::warning(text),
    }
}

fn row(update: &ReplayedUpdate, result: RuleResult) -> Markup {
    html! {
        li.rule-suite {
            div.row { span.name.mono.wrap.grow { (update.ref_name) } (result_badge(result, false)) }
            div.meta {
                a href={ "/" (update.repository) } { (update.repository) }
                span { (describe_update(&update.before_sha, &update.after_sha)) }
                @if let Some(name) = &update.actor_name { span { "by " (name) } }
                time datetime=(update.pushed_at) { (update.pushed_at) }
            }
            @for it in &update.violations { (rule(it)) }
        }
    }
}

fn rule(it: &ReplayedRule) -> Markup {
    html! { p.wrap { code { (it.rule_type) } ": " (it.details) } }
}
