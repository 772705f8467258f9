//! The graph of a run's jobs, as SVG.
//!
//! A job stands one column to the right of the last one that it needs. An edge runs straight from its
//! source to the gap before its target, and the columns between keep that lane free.

use std::collections::BTreeSet;

use ci_engine::{Conclusion, Job};
use maud::{Markup, html};

use super::Elapsed;
use super::frame::Frame;
use crate::limits::{GRAPH_BOXES, GRAPH_COMBINATIONS};
use crate::state::{Appearance, State};

// Lengths in pixels.
const ROW: u32 = 32;
const PADDING: u32 = 6;
const ANCHOR: u32 = PADDING + ROW / 2;
const COLUMN_GAP: u32 = 44;
const GAP: u32 = 14;
const CHARACTER: u32 = 7;
/// The part of a row that its icon and its duration take.
const ROW_MARGINS: u32 = 104;

/// The longest name in a row.
const NAME_CHARS: usize = 30;

struct Drawing {
    markup: Markup,
    width: u32,
    height: u32,
}

/// A job with all its combinations.
struct Node<'a> {
    jobs: &'a [Job],
    /// The nodes that it needs, except those that another of them needs.
    needs: Vec<usize>,
    ancestors: BTreeSet<usize>,
    column: usize,
}

pub(super) fn draw(frame: &Frame) -> Markup {
    let boxes = frame
        .attempt
        .jobs
        .iter()
        .filter(|job| job.combination == 0 || job.is_call);
    if boxes.count() > GRAPH_BOXES {
        return html! { p.faint { "This run has too many jobs for a graph. The menu lists them all." } };
    }
    let Drawing {
        markup,
        width,
        height,
    } = scope(frame, "");
    html! {
        svg width=(width + 8) height=(height + 2) viewBox={ "-4 -1 " (width + 8) " " (height + 2) }
            role="group" aria-label="Graph of the jobs" { (markup) }
    }
}

/// Returns the nodes of a scope in an order in which each follows those that it needs.
fn nodes<'a>(jobs: &'a [Job], scope: &str) -> Vec<Node<'a>> {
    let groups = jobs.chunk_by(|a, b| a.scope == b.scope && a.job_key == b.job_key);
    let (mut left, mut nodes) = (
        Vec::from_iter(groups.filter(|jobs| jobs[0].scope == scope)),
        Vec::<Node<'_>>::new(),
    );
    let is_needed = |by: &[Job], jobs: &[Job]| {
        by[0]
            .needs
            .iter()
            .any(|key| key.eq_ignore_ascii_case(&jobs[0].job_key))
    };
    while !left.is_empty() {
        let ready = left
            .iter()
            .position(|jobs| !left.iter().any(|other| is_needed(jobs, other)));
        let jobs = left.remove(ready.unwrap_or(0));
        let mut needs =
            Vec::from_iter((0..nodes.len()).filter(|index| is_needed(jobs, nodes[*index].jobs)));
        let mut ancestors = BTreeSet::from_iter(
            needs
                .iter()
                .flat_map(|index| &nodes[*index].ancestors)
                .copied(),
        );
        needs.retain(|index| ancestors.insert(*index));
        let column = needs
            .iter()
            .map(|index| nodes[*index].column + 1)
            .max()
            .unwrap_or(0);
        nodes.push(Node {
            jobs,
            needs,
            ancestors,
            column,
        });
    }
    nodes
}

fn scope(frame: &Frame, scope: &str) -> Drawing {
    let nodes = nodes(&frame.attempt.jobs, scope);
    // The right edge and the top of each placed node.
    let mut places: Vec<(u32, u32)> = vec![(0, 0); nodes.len()];
    let (mut boxes, mut edges, mut x, mut height) = (Vec::new(), Vec::new(), 0, 0_u32);
    for column in 0..nodes.iter().map(|node| node.column + 1).max().unwrap_or(0) {
        let passing = nodes
            .iter()
            .filter(|node| node.column > column)
            .flat_map(|node| &node.needs);
        let passing = passing.filter(|index| nodes[**index].column < column);
        let lanes = BTreeSet::from_iter(passing.map(|index| places[*index].1 + ANCHOR));
        let top = |node: &Node<'_>| {
            node.needs
                .iter()
                .map(|index| places[*index].1)
                .min()
                .unwrap_or(0)
        };
        let members = nodes
            .iter()
            .enumerate()
            .filter(|(_, node)| node.column == column);
        let mut members = Vec::from_iter(
            members.map(|(index, node)| (top(node), index, content(frame, node.jobs))),
        );
        members.sort_by_key(|member| member.0);
        let (width, mut y) = (
            members
                .iter()
                .map(|member| member.2.width())
                .max()
                .unwrap_or(0),
            0,
        );
        for (top, index, content) in members {
            let drawing = content.draw(frame, width);
            y = top.max(y);
            for lane in &lanes {
                if (y..y + drawing.height + 2 * GAP).contains(&(lane + GAP)) {
                    y = lane + GAP;
                }
            }
            places[index] = (x + width, y);
            edges.extend(
                nodes[index]
                    .needs
                    .iter()
                    .map(|need| edge(places[*need], (x, y))),
            );
            boxes.push(html! { g transform={ "translate(" (x) " " (y) ")" } { (drawing.markup) } });
            height = height.max(y + drawing.height);
            y += drawing.height + GAP;
        }
        x += width + COLUMN_GAP;
    }
    let markup = html! { @for part in boxes.iter().chain(&edges) { (part) } };
    Drawing {
        markup,
        width: x.saturating_sub(COLUMN_GAP),
        height,
    }
}

fn edge((from_x, from_y): (u32, u32), (x, y): (u32, u32)) -> Markup {
    let (from_y, y, middle) = (from_y + ANCHOR, y + ANCHOR, x - COLUMN_GAP / 2);
    let path = format!(
        "M{from_x} {from_y}H{}C{middle} {from_y} {middle} {y} {x} {y}",
        x - COLUMN_GAP
    );
    html! { g.ci-edge { path d=(path) {} circle cx=(from_x) cy=(from_y) r="3" {} circle cx=(x) cy=(y) r="3" {} } }
}

enum Part<'a> {
    Caption(String),
    /// A job, with its name without those of its calls.
    Job(&'a Job, &'a str),
    Called(Drawing),
}

/// The parts of a node's box, from the top.
struct Content<'a>(Vec<Part<'a>>);

fn content<'a>(frame: &'a Frame, jobs: &'a [Job]) -> Content<'a> {
    let call = frame
        .attempt
        .jobs
        .iter()
        .find(|call| call.is_call && call.inner_scope() == jobs[0].scope);
    let prefix = call
        .map(|call| format!("{} / ", call.name))
        .unwrap_or_default();
    // Of a large matrix, the combinations that need attention are shown.
    let mut shown = Vec::from_iter(jobs);
    shown.sort_by_key(|job| match State::of_job(job) {
        State::FAILED => 0,
        State::RUNNING => 1,
        State::Done(Conclusion::Success) => 3,
        _ => 2,
    });
    shown.truncate(GRAPH_COMBINATIONS);
    shown.sort_by_key(|job| job.combination);
    let mut parts = Vec::from_iter(
        (jobs.len() > 1).then(|| Part::Caption(format!("Matrix: {}", jobs[0].job_key))),
    );
    for job in shown {
        let name = job.name.strip_prefix(&prefix).unwrap_or(&job.name);
        match job
            .is_call
            .then(|| scope(frame, &job.inner_scope()))
            .filter(|called| called.width > 0)
        {
            Some(called) => parts.extend([Part::Caption(name.to_owned()), Part::Called(called)]),
            None => parts.push(Part::Job(job, name)),
        }
    }
    if jobs.len() > GRAPH_COMBINATIONS {
        parts.push(Part::Caption(format!(
            "and {} more",
            jobs.len() - GRAPH_COMBINATIONS
        )));
    }
    Content(parts)
}

fn shorten(name: &str) -> String {
    match name.char_indices().nth(NAME_CHARS) {
        Some((end, _)) => format!("{}…", &name[..end]),
        None => name.to_owned(),
    }
}

fn text_width(name: &str) -> u32 {
    shorten(name)
        .chars()
        .map(|c| {
            if c < '\u{2e80}' {
                CHARACTER
            } else {
                2 * CHARACTER
            }
        })
        .sum()
}

impl Content<'_> {
    fn width(&self) -> u32 {
        let widths = self.0.iter().map(|part| match part {
            Part::Caption(text) => text_width(text) + 2 * GAP,
            Part::Job(_, name) => text_width(name) + ROW_MARGINS,
            Part::Called(called) => called.width + 2 * GAP,
        });
        widths.max().unwrap_or(0)
    }

    fn draw(&self, frame: &Frame, width: u32) -> Drawing {
        let (mut parts, mut y) = (Vec::new(), PADDING);
        for part in &self.0 {
            let (markup, height) = match part {
                Part::Caption(text) => (
                    html! { text.ci-caption x=(GAP) y=(y + 20) { (shorten(text)) } },
                    ROW,
                ),
                Part::Job(job, name) => (row(frame, job, name, y, width), ROW),
                Part::Called(called) => {
                    let markup = html! { g transform={ "translate(" (GAP) " " (y) ")" } { (called.markup) } };
                    (markup, called.height + GAP - PADDING)
                }
            };
            parts.push(markup);
            y += height;
        }
        let is_call = self.0.iter().any(|part| matches!(part, Part::Called(_)));
        let markup = html! {
            rect.ci-box.ci-call[is_call] width=(width) height=(y + PADDING) rx="8" {}
            @for part in &parts { (part) }
        };
        Drawing {
            markup,
            width,
            height: y + PADDING,
        }
    }
}

fn row(frame: &Frame, job: &Job, name: &str, y: u32, width: u32) -> Markup {
    let elapsed = Elapsed::new(frame.visitor.now(), job.started, job.completed);
    html! {
        a href=(frame.job_href(job)) {
            title { (job.name) @if !job.needs.is_empty() { ", after " (job.needs.join(", ")) } }
            rect x=(PADDING) y=(y) width=(width - 2 * PADDING) height=(ROW) rx="5" {}
            (State::of_job(job).icon_at(GAP, y + 8))
            text x=(GAP + 24) y=(y + 20) { (shorten(name)) }
            text.ci-elapsed x=(width - GAP) y=(y + 20) text-anchor="end" data-ci-seconds=[elapsed.counter()] { (elapsed.text()) }
        }
    }
}
