//! One version in detail: the pull command, platforms, layers, signatures and annotations.

use frontend_ui::components::{Alert, Heading, code_block, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::format::byte_size;
use maud::{Markup, html};
use registry_core::pages::state_badge;
use registry_core::{Version, Visibility};

use crate::manifest::{Manifest, Platform, is_image_config};
use crate::pages::{ImagePage, attachment_label, short_digest};
use crate::pull::read_manifest;
use crate::summary::Summary;

/// The most entries of an index whose layers are shown in place. The others are links.
const MAX_EXPANDED_ENTRIES: usize = 16;

/// The most signatures and other attachments shown.
const MAX_ATTACHMENTS: u32 = 100;

/// The most annotations shown, and the most characters of each.
const MAX_ANNOTATIONS: usize = 50;
const MAX_ANNOTATION_CHARS: usize = 300;

const TITLE_KEY: &str = "org.opencontainers.image.title";

impl ImagePage<'_> {
    pub(super) async fn details(&self, version: &Version) -> Result<Markup, PageError> {
        let manifest = read_manifest(self.registry, self.access, &version.target).await?;
        let manifest = manifest.ok_or_else(PageError::not_found)?;
        let platforms = Summary::decode(&version.metadata).platforms;
        let is_image = version.kind.is_empty() || is_image_config(&version.kind);
        let client = if is_image { "docker" } else { "oras" };
        let separator = if version.is_tag() { ':' } else { '@' };
        let mut commands = format!(
            "{client} pull {}{separator}{}",
            self.full_name, version.name
        );
        if self.package.visibility != Visibility::Public {
            let host = self.full_name.split('/').next().unwrap_or_default();
            commands = format!("{client} login {host}\n{commands}");
        }
        Ok(html! {
            section.card {
                header {
                    strong { @if version.is_tag() { (version.name) } @else { (short_digest(&version.name)) } }
                    (state_badge(version))
                    span.faint { (byte_size(version.size)) " · pushed " (relative_time(self.visitor, version.created)) }
                }
                div.inside {
                    @if !version.reason.is_empty() { (Alert::warning(&version.reason)) }
                    (code_block(&commands))
                    dl.properties {
                        dt { "Digest" } dd { code { (version.target) } }
                        dt { "Media type" } dd { (manifest.media_type) }
                        @if !is_image { dt { "Artifact type" } dd { (version.kind) } }
                        @if !platforms.is_empty() { dt { "Platforms" } dd { (platforms.join(", ")) } }
                        @if let Some(subject) = &version.subject {
                            dt { "Attached to" } dd { (self.digest_link(subject)) }
                        }
                        @for (key, value) in manifest.annotations.iter().take(MAX_ANNOTATIONS) {
                            dt { (truncate(key)) } dd { (truncate(value)) }
                        }
                    }
                }
            }
            @if let Some(security) = self.security { (security.section(self.access, version).await?) }
            @if !manifest.layers.is_empty() { (Heading::section("Layers")) div.card { (layers(&manifest)) } }
            @if !manifest.manifests.is_empty() { (Heading::section("Platforms")) (self.entries(&manifest).await?) }
            (self.attachments(version).await?)
        })
    }

    async fn entries(&self, index: &Manifest) -> Result<Markup, PageError> {
        let digests: Vec<_> = index
            .manifests
            .iter()
            .map(|entry| entry.digest.to_string())
            .collect();
        let versions = self.registry.find_versions(self.access, &digests).await?;
        let mut rows = Vec::new();
        for (position, (entry, digest)) in index.manifests.iter().zip(&digests).enumerate() {
            let mut manifest = None;
            if position < MAX_EXPANDED_ENTRIES {
                manifest = read_manifest(self.registry, self.access, digest).await?;
            }
            let label = entry.platform.as_ref().and_then(Platform::label);
            let stored = versions.iter().find(|version| version.name == *digest);
            rows.push(html! {
                details open[position == 0] {
                    summary {
                        strong { (label.as_deref().unwrap_or("No platform")) }
                        " " (short_digest(digest)) " "
                        span.faint { @if let Some(version) = stored { (byte_size(version.size)) } @else { "not pushed" } }
                    }
                    @if let Some(manifest) = manifest.filter(|manifest| !manifest.layers.is_empty()) { (layers(&manifest)) }
                    @if stored.is_some() { div.inside { a href=(self.path_of(digest)) { "Show this manifest" } } }
                }
            });
        }
        Ok(html! { div.card { @for row in rows { (row) } } })
    }

    async fn attachments(&self, version: &Version) -> Result<Markup, PageError> {
        let subject = [version.target.clone()];
        let found = self
            .registry
            .attachments(self.access, &subject, None, ("", MAX_ATTACHMENTS))
            .await?;
        Ok(html! {
            @if !found.is_empty() {
                (Heading::section("Signatures and attachments"))
                div.card.scroll { table.data {
                    thead { tr { th { "Kind" } th { "Digest" } th.optional { "Stored as" } th.number { "Pushed" } } }
                    @for attachment in &found { tr {
                        td { (attachment_label(attachment)) }
                        td { (self.digest_link(&attachment.target)) }
                        td.faint.optional { @if attachment.is_tag() { "cosign tag" } @else { "referrer " (attachment.kind) } }
                        td.number { (relative_time(self.visitor, attachment.created)) }
                    } }
                } }
            }
        })
    }
}

fn layers(manifest: &Manifest) -> Markup {
    html! {
        div.scroll { table.data {
            thead { tr { th { "Layer" } th { "Content" } th.number { "Size" } } }
            @for layer in &manifest.layers {
                @let title = layer.annotations.as_ref().and_then(|all| all.get(TITLE_KEY));
                tr {
                    td { (short_digest(&layer.digest.to_string())) }
                    td.wrap {
                        @if let Some(title) = title { (truncate(title)) " " }
                        span.faint { (truncate(&layer.media_type)) }
                    }
                    td.number { (byte_size(layer.size)) }
                }
            }
        } }
    }
}

fn truncate(text: &str) -> String {
    match text.char_indices().nth(MAX_ANNOTATION_CHARS) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}
