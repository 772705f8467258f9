//! The table of an image's tags and untagged manifests.

use frontend_ui::components::{EmptyState, Heading, Pager, Tone, badge, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::format::byte_size;
use frontend_ui::icons;
use maud::{Markup, html};
use registry_core::Listing;
use registry_core::pages::{delete_version_button, promote_button, state_badge};

use crate::pages::{ImagePage, SIGNATURE, attachment_label};
use crate::summary::Summary;

/// The most attachments examined for the "signed" badges of one page.
const MAX_ATTACHMENTS: u32 = 1000;

impl ImagePage<'_> {
    pub(super) async fn tags(&self) -> Result<Markup, PageError> {
        let pager = Pager::new(self.visitor);
        let page = self
            .registry
            .versions(self.access, Listing::Primary, pager.slice())
            .await?;
        let digests: Vec<_> = page
            .items
            .iter()
            .map(|version| version.target.clone())
            .collect();
        let mut signatures = self
            .registry
            .attachments(self.access, &digests, None, ("", MAX_ATTACHMENTS))
            .await?;
        signatures.retain(|version| attachment_label(version) == SIGNATURE);
        let is_signed = |digest| {
            signatures
                .iter()
                .any(|signature| signature.subject.as_ref() == Some(digest))
        };
        let may_write = self.access.may_write();
        Ok(html! {
            (Heading::section("Tags"))
            @if page.items.is_empty() {
                (EmptyState::new(icons::LuTag, "This image has no tags", "Push a tag to make it available."))
            } @else {
                div.card.scroll { table.data {
                    thead { tr {
                        th { "Tag" } th.optional { "Platforms" } th.number.optional[may_write] { "Size" }
                        th.number.optional { "Pulls" } th.number.optional { "Pushed" } @if may_write { th { span.visually-hidden { "Actions" } } }
                    } }
                    @for version in &page.items { tr {
                        td {
                            @if version.is_tag() {
                                a.name href=(self.path_of(&version.name)) { (version.name) }
                            } @else {
                                span.faint { "untagged" }
                            }
                            (state_badge(version))
                            @if is_signed(&version.target) {
                                " " span title="A signature is attached. The registry does not verify it." { (badge(Tone::Success, "signed")) }
                            }
                            div.nowrap { (self.digest_link(&version.target)) }
                        }
                        td.optional { (Summary::decode(&version.metadata).platforms.join(", ")) }
                        td.number.optional[may_write] { (byte_size(version.size)) }
                        td.number.optional { (version.downloads) }
                        td.number.optional { (relative_time(self.visitor, version.created)) }
                        @if may_write {
                            td { div.row {
                                (promote_button(self.package, &version.name))
                                @if version.is_tag() && self.package.immutable_tags.matches(&version.name) {
                                    span.faint { "Immutable" }
                                } @else {
                                    (delete_version_button(self.visitor, self.owner, self.package, &version.name))
                                }
                            } }
                        }
                    } }
                } }
            }
            (pager.links(page.total))
        })
    }
}
