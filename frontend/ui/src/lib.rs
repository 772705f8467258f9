//! The design system of all web pages: frames, components, forms and assets.
//!
//! Pages are rendered on the server and work without scripts. The content security policy allows
//! only this server's style sheets and scripts, so there are no `style` attributes and no inline
//! scripts. Pages write links and redirects from the root, as in `/alice/project`; a sub-path is
//! added after rendering. Scripts therefore take URLs from `href` and `action` attributes.
//!
//! # A page with a form
//!
//! ```text
//! async fn save(visitor: Visitor, CurrentUser(user): CurrentUser, CsrfForm(form): CsrfForm<Note>) -> Response {
//!     match store(&user, &form).await {
//!         Ok(()) => redirect("/user/settings/note").success("The note was saved.").into_response(),
//!         Err(error) => page(&visitor, &form, &Errors::from_failure("text", &error)),
//!     }
//! }
//!
//! fn page(visitor: &Visitor, note: &Note, errors: &Errors) -> Response {
//!     let form = Form::post(visitor, "/user/settings/note")
//!         .edit()
//!         .errors(errors)
//!         .field(Field::textarea("text", "Note").value(&note.text).hint("Only you see it."))
//!         .submit("Save");
//!     let content = html! { (Heading::page("Note")) (form) };
//!     (errors.status(), Page { title: "Note", content }.in_user_settings(visitor)).into_response()
//! }
//! ```
//!
//! * [`layout::Page`] has a method for each frame. Tabs and menus come from `Module::navigation`.
//! * [`components`] and [`form`] have the building blocks, which are spliced into `html!`.
//! * [`visitor`] has the extractors, and [`redirect`] has safe redirects with flash messages.
//! * `Module::assets` adds a module's own CSS and scripts.
//! * Scripts follow links and submit forms in place: see `docs/design/scripts.md` and [`fragment`].
//!
//! # Classes
//!
//! | markup | result |
//! |---|---|
//! | `.card` > `header`, `.inside`, `footer` | a box, with a bar, padded parts and a bottom bar |
//! | `.card` > `ul.list` > `li` | rows; in a row, `a.name` is the title, `p` the text and `.meta` the details |
//! | `.card.scroll` > `table.data` | a table; `.number` aligns right, `.optional` is hidden on phones |
//! | `dl.properties` | names and values in two columns |
//! | `.row`, `.tools` | a wrapping line, and one with space below; a child may be `.grow` or `.end` |
//! | `.stack`, `.grid` | a column with gaps; equal columns that wrap |
//! | `.columns` > `div`, `aside` | content with a side bar on the right |
//! | `.medium`, `.wide` | on the content's top element: a centred column for a form; the full window |
//! | `.button-group` | joined buttons |
//! | `.prose` | rendered Markdown |
//! | `.faint`, `.small`, `.mono`, `.lead`, `.truncate`, `.wrap`, `.nowrap` | text styles |
//! | `pre.box`, `kbd`, `.topic`, `.counter` | a code block, a key, a topic link, a number |
//! | `.visually-hidden`, `.needs-script` | for screen readers only; hidden without JavaScript |
//!
//! Colours are the variables of `assets/css/tokens.css`. A module defines further ones with
//! `light-dark(…, …)`, which follows the visitor's theme.

mod asset;
mod bundle;
pub mod components;
mod compression;
mod cookies;
mod cross_links;
pub mod error;
pub mod form;
pub mod format;
mod in_place;
pub mod layout;
pub mod limits;
mod middleware;
mod navigation;
mod policy;
mod preference;
pub mod redirect;
mod required_sign_in;
mod sub_path;
mod theme;
pub mod visitor;

pub use cross_links::{CrossLinks, LinkSource, MergedPull};
pub use icondata_core::Icon;
/// The Lucide icons, such as `icons::LuStar`.
pub use icondata_lu as icons;
pub use in_place::fragment;
pub use middleware::with_middleware;
pub use preference::Preference;
