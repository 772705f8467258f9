//! The page with a milestone's burndown chart.

use axum::extract::Path;
use frontend_ui::components::{Button, Chart, Heading, Stat};
use frontend_ui::form::Errors;
use frontend_ui::icons;
use maud::html;
use tracker_ui::{Context, due_date, progress};

use super::{Result, page_error};
use crate::burndown::{Point, burndown};
use crate::day::Day;

pub(super) async fn show(
    mut context: Context,
    Path((.., key)): Path<(String, String, String)>,
) -> Result {
    let base = format!("/{}", context.repo.full_name());
    context.visitor = context.visitor.under_tab(format!("{base}/issues"));
    let Context {
        visitor,
        tracker,
        repo,
    } = &context;
    let milestone = tracker.milestone(&visitor.viewer, repo, &key).await;
    let milestone = milestone.map_err(page_error)?;
    let days = burndown(tracker, &visitor.viewer, repo, &milestone).await?;
    let mut chart = Chart::line("Burndown", days.iter().map(|day| day.date.short()))
        .optional_series("Open", days.iter().map(|day| day.open))
        .optional_series("Total", days.iter().map(|day| day.total))
        .with_table();
    if days.iter().any(|day| day.ideal.is_some()) {
        // Its ends alone make a straight line; the rounded values between them would make steps.
        let ends = [
            days.first().map(|day| day.date),
            milestone.due.map(Day::of),
            days.last().map(|day| day.date),
        ];
        let ideal = |day: &Point| day.ideal.filter(|_| ends.contains(&Some(day.date)));
        chart = chart.optional_series("Ideal", days.iter().map(ideal));
    }
    let due = milestone.due.filter(|_| milestone.closed.is_none());
    let days_left = due.map(|due| (Day::of(due).0 - Day::of(visitor.now()).0).max(0));
    let heading = Heading::page(&milestone.title)
        .description(html! {
            @match milestone.due { Some(due) => (due_date(visitor, due, milestone.closed.is_none())), None => "No due date", }
        })
        .action(Button::link("Open items", format!("{base}/milestone/{}", milestone.id)))
        .action(Button::link("All milestones", format!("{base}/milestones")).icon(icons::LuMilestone));
    let content = html! {
        (heading)
        div.grid {
            (Stat::new("Open", milestone.open_count).icon(icons::LuCircleDot))
            (Stat::new("Closed", milestone.closed_count).icon(icons::LuCircleCheck).note(progress(&milestone)))
            @if let Some(days) = days_left { (Stat::new("Days left", days).icon(icons::LuCalendar)) }
        }
        div.board-burndown { (chart) }
        p.faint.small { "The chart counts the issues and pull requests that are in the milestone now, from the day each was added. Days are in UTC." }
    };
    let title = format!("Burndown of {}", milestone.title);
    context.page(&title, content, &Errors::new()).await
}
