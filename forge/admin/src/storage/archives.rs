//! The part of a storage page that shows what the conversion of archives has saved.

use domain::accounts::Owner;
use frontend_ui::components::{Alert, Heading, Stat};
use frontend_ui::format::byte_size;
use frontend_ui::icons;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};

/// Renders the figures of an owner, or else of the site.
pub(crate) async fn section(visitor: &Visitor, owner: Option<&Owner>) -> Markup {
    let forge = &visitor.state().forge;
    let files = |it: &Owner| {
        (
            forge.repositories.domain_of(&it.name),
            forge.quotas.digests(it.id),
        )
    };
    let savings = forge.blobs.savings(owner.map(files)).await;
    let heading = Heading::section("Archives").description(
        "Unused gzip and zip files that resemble others are stored as their deduplicated contents.",
    );
    html! {
        (heading)
        @match savings {
            Err(error) => (Alert::warning(format!("They cannot be measured now: {error}"))),
            Ok(it) => div.grid {
                @let saved = it.received.saturating_sub(it.stored);
                (Stat::new("Received", byte_size(it.received)).icon(icons::LuPackage).note("The converted files"))
                (Stat::new("Stored", byte_size(it.stored)).icon(icons::LuDatabase).note("An estimate for one copy"))
                (Stat::new("Saved", byte_size(saved)).icon(icons::LuPercent)
                    .note(html! { (saved * 100 / it.received.max(1)) "% of their size" }))
                (Stat::new("Waiting", byte_size(it.waiting)).icon(icons::LuClock).note("New and recently used files"))
            },
        }
    }
}
