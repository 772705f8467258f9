//! The site's list of owners with their minutes.

use ci_engine::{Json, Policy};
use frontend_core::routing::get;
use frontend_core::time::day;
use frontend_ui::components::{EmptyState, Heading, Pager, meter, search_form};
use frontend_ui::form::Errors;
use frontend_ui::format::number;
use frontend_ui::icons;
use maud::{Markup, html};
use platform_db::{Page, sql};

use super::{PageContext, PageResult, Routes};

pub(super) fn routes() -> Routes {
    Routes::new().route("/", get(list))
}

/// Renders a quota of minutes, which is 0 for no limit, and how much of it is used.
pub(super) fn quota(used: u64, most: u64) -> Markup {
    html! { @if most == 0 { "No limit" } @else { "of " (number(most)) (meter("Minutes used", used, most)) } }
}

async fn list(page: PageContext) -> PageResult {
    let (pager, month) = (
        Pager::new(&page.visitor),
        day(page.visitor.now().seconds().cast_signed()),
    );
    let name = page
        .visitor
        .query("q")
        .unwrap_or_default()
        .trim()
        .to_ascii_lowercase()
        .replace('\0', " ");
    let condition = match name.is_empty() {
        true => "(m.minutes IS NOT NULL OR p.policy IS NOT NULL OR u.name_key = $2)",
        false => "u.name_key = $2",
    };
    let query = format!(
        "SELECT u.name, coalesce(m.minutes, 0) AS used, coalesce(p.policy, '{{}}') AS policy FROM users u \
         LEFT JOIN ci_usage m ON m.owner_id = u.id AND m.period = $1 LEFT JOIN ci_policies p ON p.holder_id = u.id \
         WHERE u.is_deleted = 0 AND {condition} ORDER BY used DESC, u.name_key"
    );
    let query = sql!(query, month[..7].to_owned(), name);
    let owners: Page<(String, u64, Json<Policy>)> =
        page.engine.db.fetch_page(query, pager.slice()).await?;
    let description =
        "The users and organisations that have run jobs in this month or have a policy.";
    let content = html! {
        (Heading::section("Minutes").description(description))
        div.tools { (search_form(&page.visitor, "Find any account by its exact name")) }
        @if owners.items.is_empty() {
            (EmptyState::new(icons::LuTimer, "No accounts", "Search for an account to set its minutes and priority."))
        } @else {
            div.card.scroll { table.data {
                thead { tr { th { "Account" } th.number { "Minutes" } th { "Quota" } th.number { "Priority" } } }
                tbody { @for (name, used, policy) in &owners.items {
                    tr {
                        td { a href=(page.path(&format!("/owners/{name}"))) { (name) } }
                        td.number { (number(*used)) }
                        td { (quota(*used, policy.monthly_minutes.unwrap_or(page.engine.config.monthly_minutes))) }
                        td.number { (policy.priority.unwrap_or(0)) }
                    }
                } }
            } }
        }
        (pager.links(owners.total))
    };
    page.render("Actions", content, &Errors::new()).await
}
