//! The part of a storage page that shows what deduplication has saved.

use domain::Access;
use domain::accounts::Owner;
use domain::permissions::authorize_administration;
use domain::tokens::Level;
use frontend_ui::components::{Alert, Heading, Stat};
use frontend_ui::format::byte_size;
use frontend_ui::icons;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};
use platform_db::DbError;

/// Renders the figures of an owner. Except for administrators, they depend only on its own files.
pub(crate) async fn of_owner(visitor: &Visitor, owner: &Owner) -> Markup {
    if authorize_administration(&visitor.viewer, Level::Read) == Access::Granted {
        return section(visitor, Some(owner)).await;
    }
    let forge = &visitor.state().forge;
    let digests = forge.quotas.digests(owner.id);
    let sums = forge.blobs.total_and_distinct_bytes(digests).await;
    let heading = Heading::section("Deduplication").description(
        "Identical files are stored once. What similar files share is stored once too, but is not counted here.",
    );
    let notes = ["Packages, assets and LFS objects", "At most, for one copy"];
    html! {
        (heading)
        @match sums {
            Err(error) => (failure(&error)),
            Ok((received, stored)) => div.grid { (tiles(received, stored, notes)) },
        }
    }
}

/// Renders what conversion has saved for an owner, or else for the site. It reveals similar files of other owners, so
/// it is only for administrators.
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
            Err(error) => (failure(&error)),
            Ok(it) => div.grid {
                (tiles(it.received, it.stored, ["The converted files", "An estimate for one copy"]))
                (Stat::new("Waiting", byte_size(it.waiting)).icon(icons::LuClock).note("New and recently used files"))
            },
        }
    }
}

fn tiles(received: u64, stored: u64, notes: [&'static str; 2]) -> Markup {
    let saved = received.saturating_sub(stored);
    html! {
        (Stat::new("Received", byte_size(received)).icon(icons::LuPackage).note(notes[0]))
        (Stat::new("Stored", byte_size(stored)).icon(icons::LuDatabase).note(notes[1]))
        (Stat::new("Saved", byte_size(saved)).icon(icons::LuPercent)
            .note(html! { (saved * 100 / received.max(1)) "% of their size" }))
    }
}

fn failure(error: &DbError) -> Markup {
    html! { (Alert::warning(format!("They cannot be measured now: {error}"))) }
}
