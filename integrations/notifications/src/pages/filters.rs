//! The filters of the inbox, by repository and by reason.

use domain::{DbError, RepositoryKey};
use frontend_ui::components::{Link, Menu};
use frontend_ui::format::encode_query;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};

use crate::inbox::{Filter, Inbox, Status};
use crate::notice::Reason;
use crate::pages::INBOX;

/// The filters as an address or a form names them. An empty one selects all.
pub(super) struct Filters {
    pub(super) repo: String,
    pub(super) reason: String,
}

impl Filters {
    pub(super) fn from_query(visitor: &Visitor) -> Self {
        let [repo, reason] = ["repo", "reason"]
            .map(|name| visitor.query(name).unwrap_or_default().replace('\0', " "));
        Self { repo, reason }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.repo.is_empty() && self.reason.is_empty()
    }

    /// Returns the address of a tab with these filters.
    pub(super) fn path(&self, status: Status) -> String {
        let given = [("repo", &self.repo), ("reason", &self.reason)]
            .into_iter()
            .filter(|(_, value)| !value.is_empty());
        let rest =
            Vec::from_iter(given.map(|(name, value)| format!("&{name}={}", encode_query(value))));
        format!("{INBOX}?status={}{}", status.as_str(), rest.concat())
    }

    /// Looks the names up. An unknown repository selects nothing, as a hidden one does.
    pub(super) async fn resolve(
        &self,
        inbox: &Inbox<'_>,
        status: Status,
    ) -> Result<Filter, DbError> {
        let mut filter = Filter::status(status);
        filter.reason = Reason::ALL
            .into_iter()
            .find(|it| it.texts().0 == self.reason);
        if !self.repo.is_empty() {
            let (owner, name) = self.repo.split_once('/').unwrap_or_default();
            let found = inbox.state.forge.repositories.find(owner, name).await?;
            filter.repository = Some(found.map_or(RepositoryKey(0), |it| it.key));
        }
        Ok(filter)
    }

    /// Renders the menus, with the number of notifications behind each choice.
    pub(super) async fn menus(
        &self,
        visitor: &Visitor,
        inbox: &Inbox<'_>,
        filter: &Filter,
    ) -> Result<Markup, DbError> {
        let (repositories, reasons) = tokio::try_join!(
            inbox.count_by_repository(filter),
            inbox.count_by_reason(filter)
        )?;
        let repository = |label: &str, name: &str| {
            Link::new(label, visitor.query_with("repo", name)).current(self.repo == name)
        };
        let reason = |label: &str, name: &str| {
            Link::new(label, visitor.query_with("reason", name)).current(self.reason == name)
        };
        let menu = |title: &str, choice: &str| {
            let label = html! { span.truncate { (title) @if !choice.is_empty() { ": " strong { (choice) } } } };
            Menu::new(label).class("quiet small").right()
        };
        let by_repository = menu("Repository", &self.repo)
            .filter("Filter by repository")
            .links([repository("All repositories", "")])
            .links(
                repositories
                    .iter()
                    .map(|(name, count)| repository(name, name).count(*count)),
            );
        let by_reason = menu("Reason", filter.reason.map_or("", |it| it.texts().1))
            .links([reason("All reasons", "")])
            .links(
                reasons
                    .iter()
                    .map(|(it, count)| reason(it.texts().1, it.texts().0).count(*count)),
            );
        Ok(html! { div.row.inbox-filters { (by_repository) (by_reason) } })
    }
}
