//! Rendering a page's Markdown.

use std::sync::Arc;

use frontend_markup::markdown::{self, Link, LinkKind, Options};
use frontend_markup::text::decode_lossy;
use frontend_ui::components::Alert;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};

use crate::context::Context;
use crate::index::Index;
use crate::name::slug;

/// Renders a page's source on a blocking thread. `directory` is the base of its relative links.
pub(super) async fn render<P>(
    visitor: &Visitor,
    context: &Context<P>,
    index: &Arc<Index>,
    directory: &str,
    source: Vec<u8>,
) -> Markup {
    let (root, index) = (context.root(), Arc::clone(index));
    let directory = directory.trim_end_matches('/').to_owned();
    let render = move || {
        let resolver = |link: &Link| {
            link.upload()
                .unwrap_or_else(|| resolve(&root, &index, link))
        };
        let options = Options {
            directory: &directory,
            wiki_links: true,
            ..Options::new(&resolver)
        };
        markdown::render_or_source(&decode_lossy(&source), &options)
    };
    let rendered =
        runtime::run_blocking(&*context.state.runtime.tasks, "render a wiki page", render);
    match rendered.await {
        Ok(page) => {
            let links = visitor.cross_links();
            links
                .link_references(visitor, &context.repo, vec![page])
                .await
                .remove(0)
        }
        Err(error) => html! { (Alert::warning(error.to_string())) },
    }
}

/// Returns the address of a relative link. `root` is `/{owner}/{repo}/wiki`.
fn resolve(root: &str, index: &Index, link: &Link) -> String {
    let (path, encoded) = (link.path.as_str(), link.encoded_path());
    let page = || index.by_title(path).or_else(|| index.by_slug(path));
    match link.kind {
        // Links such as `../releases` leave the wiki.
        _ if link.levels_above_root > 0 => {
            let base = root.rsplitn(link.levels_above_root.min(3) + 1, '/').last();
            format!("{}/{encoded}", base.unwrap_or_default())
        }
        // An address from the site's root, such as `/alice/project/wiki/Page`.
        _ if path.starts_with(root[1..].trim_end_matches("wiki")) => format!("/{encoded}"),
        LinkKind::Media => format!("{root}/raw/{}", encoded.trim_start_matches("raw/")),
        _ if path.is_empty() => root.to_owned(),
        kind => match page() {
            Some(page) => format!("{root}/{}", slug(&page.title)),
            None if kind == LinkKind::Wiki && frontend_markup::media_type(path).is_none() => {
                format!("{root}/{}", slug(path))
            }
            None => format!("{root}/{encoded}"),
        },
    }
}
