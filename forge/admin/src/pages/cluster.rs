use axum::Extension;
use axum::response::Response;
use frontend_core::cluster::{ClusterReport, Health, Node};
use frontend_ui::components::{Alert, Chart, Heading, Stat, Tone, badge, meter};
use frontend_ui::error::PageError;
use frontend_ui::format::{byte_size, number};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::visitor::{AdminUser, Visitor};
use maud::{Markup, html};

use crate::cluster::Cluster;
use crate::storage::history::{History, Series};

const NODES_UP: [(&str, Series); 1] = [("Nodes", |sample| sample.nodes_up)];

pub(super) fn describe(report: &ClusterReport) -> (&'static str, Tone) {
    match report.health {
        Health::Healthy => ("Healthy", Tone::Success),
        Health::AtRisk if report.nodes.len() == 1 => ("Healthy", Tone::Success),
        Health::AtRisk => ("At risk", Tone::Warning),
        Health::Degraded => ("Degraded", Tone::Warning),
        Health::Unavailable => ("Unavailable", Tone::Danger),
    }
}

pub(super) async fn show(
    _: AdminUser,
    visitor: Visitor,
    Extension(cluster): Extension<Cluster>,
) -> Result<Response, PageError> {
    let details = match cluster.report().await {
        // The history needs the database, which may be what is failing.
        Ok(report) => details(
            &visitor,
            &report,
            History::read(&visitor, Some(&report)).await.ok(),
        ),
        Err(message) => html! {
            (Alert::warning(html! { (message) " Run " code { "devflow cluster status" } " on a storage node." }))
        },
    };
    let content = html! { (Heading::page("Cluster")) (details) };
    Ok(Page {
        title: "Cluster",
        content,
    }
    .in_administration(&visitor))
}

fn details(visitor: &Visitor, report: &ClusterReport, history: Option<History>) -> Markup {
    let (health, tone) = describe(report);
    let led = report
        .groups
        .iter()
        .filter(|group| group.leader.is_some())
        .count();
    let leads = |node: &Node| {
        report
            .groups
            .iter()
            .filter(|group| group.leader == Some(node.id))
            .count() as u64
    };
    let names = report.nodes.iter().map(|node| format!("Node {}", node.id));
    html! {
        (verdict(report))
        div.grid {
            (Stat::new("Health", health).icon(icons::LuActivity).tone(tone))
            (Stat::new("Nodes up", format!("{} of {}", report.nodes_up(), report.nodes.len())).icon(icons::LuServer))
            (Stat::new("Groups with a leader", format!("{led} of {}", report.groups.len())).icon(icons::LuLayers))
            (Stat::new("Storage format", report.machine_version).icon(icons::LuDatabase))
        }
        (Heading::section("Nodes"))
        (nodes(report))
        @if let Some(history) = history {
            (Heading::section("Leadership and availability").action(history.range_switch(visitor)))
            div.grid {
                (Chart::bars("Groups led now", names).series("Groups", report.nodes.iter().map(leads)))
                (history.chart("Nodes up, sampled hourly", &NODES_UP))
            }
        }
        (Heading::section("Raft groups").description(html! { "Cluster " code { (report.id) } }))
        (groups(report))
    }
}

fn verdict(report: &ClusterReport) -> Alert {
    let summary = match report.health {
        Health::Healthy => "All nodes are up, and any one of them may be lost.",
        Health::AtRisk if report.nodes.len() == 1 => {
            "Everything works, but there is only one storage node. Keep backups, or grow to three nodes to survive the loss of one."
        }
        Health::AtRisk => "Everything works, but writes stop if a node marked “critical” is lost.",
        Health::Degraded => "Writes succeed, but there are faults:",
        Health::Unavailable => "Writes fail:",
    };
    Alert::new(
        describe(report).1,
        html! {
            p { (summary) }
            @if !report.problems.is_empty() { ul { @for problem in &report.problems { li.sentence { (problem) } } } }
        },
    )
}

fn nodes(report: &ClusterReport) -> Markup {
    html! {
        div.card.scroll { table.data {
            thead { tr { th { "Node" } th { "State" } th.optional { "Location" } th { "Disk" } th.number { "Lag" } th.number.optional { "Supports version" } } }
            tbody {
                @for node in &report.nodes {
                    tr {
                        td {
                            span.name.nowrap { "Node " (node.id) }
                            div.faint.small.wrap { @if node.address.is_empty() { "In this process" } @else { (node.address) } }
                        }
                        td { div.row {
                            @if node.usage.is_some() { (badge(Tone::Success, "up")) } @else { (badge(Tone::Danger, "down")) }
                            @if node.is_draining { (badge(Tone::Info, "draining")) }
                            @if node.is_critical && report.nodes.len() > 1 { (badge(Tone::Warning, "critical")) }
                        } }
                        td.optional { (node.location) }
                        td.admin-node {
                            @if let Some(usage) = node.usage {
                                (meter("Disk used", usage.stored_bytes, usage.stored_bytes + usage.available_bytes))
                                span.faint.small { (byte_size(usage.stored_bytes)) " stored, " (byte_size(usage.available_bytes)) " free" }
                            } @else { span.faint { "No response" } }
                        }
                        td.number.nowrap { @match node.lag_seconds { Some(seconds) => { (number(seconds)) " s" }, None => "unknown", } }
                        td.number.optional { @match node.machine_version { Some(version) => (version), None => "not readable", } }
                    }
                }
            }
        } }
    }
}

fn groups(report: &ClusterReport) -> Markup {
    html! {
        div.card.scroll { table.data {
            thead { tr {
                th { "Group" } th { "Leader" } th { "Voters" }
                th.number.optional { "Term" } th.number.optional { "Committed" } th.number { "Entries behind" }
            } }
            tbody {
                @for group in &report.groups {
                    tr {
                        td { span.name { (group.id) } " " span.faint { (group.purpose) } }
                        td.nowrap { @match group.leader { Some(id) => { "Node " (id) }, None => (badge(Tone::Warning, "none")), } }
                        td { (Vec::from_iter(group.voters.iter().map(u64::to_string)).join(", ")) }
                        td.number.optional { (number(group.term)) }
                        td.number.optional { (number(group.committed)) }
                        td.number { (number(group.lag)) }
                    }
                }
            }
        } }
    }
}
