//! The heaviest tenants of this frontend, and its rate limits.

use std::collections::BTreeMap;

use axum::response::Response;
use frontend_ui::components::{Heading, Stat};
use frontend_ui::error::PageError;
use frontend_ui::format::{byte_size, number};
use frontend_ui::layout::Page;
use frontend_ui::visitor::{AdminUser, Visitor};
use maud::{Markup, html};
use platform_db::{SqlBuilder, sql};
use platform_resources::TenantId;

const LISTED_TENANTS: usize = 30;

pub(super) async fn show(_: AdminUser, visitor: Visitor) -> Result<Response, PageError> {
    let state = visitor.state();
    let (tenants, limits) = (
        state.scheduler.heaviest(LISTED_TENANTS),
        state.config.rate_limits,
    );
    let select = SqlBuilder::new(sql!("SELECT id, name FROM users"))
        .push_in("WHERE id", tenants.iter().map(|it| it.0.0))
        .build();
    let names = BTreeMap::from_iter(state.forge.db.fetch_all::<(i64, String)>(select).await?);
    let content = html! {
        (Heading::page("Load").description("The heaviest tenants of this frontend. An owner's figures include its CI and background jobs."))
        div.card.scroll { table.data {
            thead { tr {
                th { "Tenant" } th.number { "Last minute" } th.number.optional { "Since the start" } th.number { "Requests" }
                th.number { "Refused" } th.number.optional { "Jobs" } th.number.optional { "Largest request" }
            } }
            tbody {
                @for (id, usage) in tenants {
                    tr {
                        td { (tenant(id, &names)) }
                        td.number { (format!("{:.1} s", usage.recent_time.as_secs_f64())) }
                        td.number.optional { (format!("{:.1} s", usage.time.as_secs_f64())) }
                        td.number { (number(usage.requests)) } td.number { (number(usage.refused)) }
                        td.number.optional { (number(usage.jobs)) } td.number.optional { (byte_size(usage.peak_bytes)) }
                    }
                }
            }
        } }
        (Heading::section("Rate limits").description(html! { "Page and API requests per hour, set in " code { "frontend.rate_limits" } "." }))
        div.grid {
            @for (label, limit) in [("An anonymous address", limits.anonymous), ("An account", limits.account), ("A repository's CI jobs", limits.jobs)] {
                (Stat::new(label, if limit == 0 { "No limit".to_owned() } else { number(limit) }))
            }
        }
    };
    Ok(Page {
        title: "Load",
        content,
    }
    .in_administration(&visitor))
}

fn tenant(id: TenantId, names: &BTreeMap<i64, String>) -> Markup {
    html! {
        @match (id, names.get(&id.0)) {
            (TenantId::SITE, _) => "The site's own jobs",
            (TenantId::ANONYMOUS, _) => "Anonymous clients",
            (TenantId::UNIDENTIFIED, _) => "Signed links, OAuth and SCIM",
            (TenantId::SIGNING_IN, _) => "Sign-ins",
            (_, Some(name)) => a.name href={ "/" (name) } { (name) },
            (_, None) => "A deleted account",
        }
    }
}
