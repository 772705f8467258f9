//! The commands that set up a client, install and publish.

use axum::extract::Path;
use axum::response::Response;
use domain::accounts::Owner;
use frontend_core::permission::Read;
use frontend_ui::components::{Button, Heading, code_block, icon};
use frontend_ui::error::PageError;
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};
use registry_core::Release;
use registry_core::pages::owner_path;
use registry_protocol::{Format, Instruction, Setup};

use crate::packages::Packages;

const TOKENS: &str = "/user/settings/applications";

/// Returns the path of the list of types for an owner.
pub(super) fn setup_path(owner: &str) -> String {
    format!("/{owner}/-/packages/setup")
}

fn title_of(packages: &Packages, package_type: &str) -> &'static str {
    let format = packages.server.format(package_type);
    format.map_or("Container images", |format| format.title())
}

/// Returns the address that a type's clients use for an owner's packages.
fn address(packages: &Packages, owner: &Owner, package_type: &str) -> String {
    let owner = owner.name.to_ascii_lowercase();
    match packages.server.format(package_type) {
        Some(_) => packages.url(&format!("/api/packages/{owner}/{package_type}")),
        None => format!("{}/{owner}", host(packages)),
    }
}

fn host(packages: &Packages) -> &str {
    packages.base.as_str().split('/').nth(2).unwrap_or_default()
}

/// Returns a type's instructions for an owner's registry.
pub(super) fn instructions(
    packages: &Packages,
    (owner, format): (&Owner, &dyn Format),
    is_private: bool,
    package: Option<(&str, &Release)>,
) -> Vec<Instruction> {
    // No type checks the versions of an imported bundle, and a command must not run one.
    let is_safe = |c: char| c.is_alphanumeric() || ".-_+~:,!^/=@#".contains(c);
    let package = package.filter(|(_, release)| release.version.chars().all(is_safe));
    format.instructions(&Setup {
        url: &address(packages, owner, format.name()),
        label: &owner.name.to_ascii_lowercase(),
        is_private,
        package,
    })
}

fn image_instructions(packages: &Packages, owner: &Owner, package_type: &str) -> Vec<Instruction> {
    let (host, prefix) = (host(packages), address(packages, owner, package_type));
    let user = packages
        .viewer
        .user()
        .map_or("USER", |user| user.name.as_str());
    let login =
        format!("echo \"$DEVFLOW_TOKEN\" | docker login {host} --username {user} --password-stdin");
    let push = format!("docker tag IMAGE {prefix}/IMAGE:TAG\ndocker push {prefix}/IMAGE:TAG");
    vec![
        Instruction::commands("Set up", login),
        Instruction::commands("Install", format!("docker pull {prefix}/IMAGE:TAG")),
        Instruction::commands("Publish", push),
    ]
}

/// Renders the text of one step with a copy button.
pub(super) fn step(instruction: &Instruction) -> Markup {
    html! {
        @if !instruction.file.is_empty() { p { "Add to " code { (instruction.file) } ":" } }
        (code_block(instruction.text.trim_end()))
    }
}

/// Renders all steps below their headings, and how to get the token that they use.
pub(crate) fn steps(instructions: &[Instruction]) -> Markup {
    html! {
        div.package-steps {
            @for group in instructions.chunk_by(|a, b| a.title == b.title) {
                h2 { (group[0].title) }
                @for instruction in group { (step(instruction)) }
            }
            p.faint {
                "Set " code { "DEVFLOW_TOKEN" } " to an " a href=(TOKENS) { "access token" } " with the scope "
                code { "read:package" } " to install private packages, or " code { "write:package" } " to publish."
            }
        }
    }
}

/// `GET /{owner}/-/packages/setup`.
pub(super) async fn choose(
    visitor: Visitor,
    packages: Packages,
    Path(owner): Path<String>,
) -> Result<Response, PageError> {
    let access = packages
        .registry()
        .open_owner::<Read>(&visitor.viewer, &owner)
        .await?;
    let (owner, mut types) = (access.owner(), packages.types());
    types.sort_by_cached_key(|name| title_of(&packages, name).to_lowercase());
    let content = html! {
        (Heading::section("Set up a client").description("Choose a type to see the commands that install and publish."))
        ul.package-types {
            @for name in types {
                li.card.entry {
                    span.entry-icon { (icon(icons::LuPackage)) }
                    div.grow {
                        a.name href={ (owner_path(owner)) "/" (name) } { (title_of(&packages, name)) }
                        div.faint.mono { (name) }
                    }
                }
            }
        }
    };
    let title = "Set up a client";
    Page { title, content }.in_owner(&visitor, owner).await
}

/// `GET /{owner}/-/packages/{type}`.
pub(super) async fn show(
    visitor: Visitor,
    packages: Packages,
    Path((owner, name)): Path<(String, String)>,
) -> Result<Response, PageError> {
    let access = packages
        .registry()
        .open_owner::<Read>(&visitor.viewer, &owner)
        .await?;
    let (owner, name) = (
        access.owner(),
        packages
            .stored_type(&name)
            .ok_or_else(PageError::not_found)?,
    );
    // Only an account can have a token, or see a package that needs one.
    let instructions = match packages.server.format(name) {
        Some(format) => instructions(&packages, (owner, format), visitor.user().is_some(), None),
        None => image_instructions(&packages, owner, name),
    };
    let title = title_of(&packages, name);
    let heading = Heading::section(title)
        .description(html! { code { (address(&packages, owner, name)) } })
        .action(Button::link("Other types", setup_path(&owner.name)));
    let content = html! { (heading) (steps(&instructions)) };
    Page { title, content }.in_owner(&visitor, owner).await
}
