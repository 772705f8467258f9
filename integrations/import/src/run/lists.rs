//! The stages that read a list of the source, a page at a time.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use integrations_sources::model::{Issue, Item};
use integrations_sources::{Listing, Page, Source, SourceError};
use platform_db::{SqlBuilder, Statement, sql};

use super::details::Ready;
use super::tables::Table;
use super::{Result, Run, Stop};
use crate::checkpoint::Kind;
use crate::limits::LONG_LIST_PAGES;
use crate::limits::{DETAILED_ITEMS, PAGES, SKIPPED_ITEMS, STAGE_ATTEMPTS};

const UNREADABLE: &str =
    "The source did not serve these items of its lists, or not in a readable form.";

/// Returns the rows that a kind has in the repository `$1`.
pub(super) fn rows_of(kind: Kind) -> Option<&'static str> {
    Some(match kind {
        Kind::Labels => "labels WHERE owner_id = $1 AND is_organization = 0",
        Kind::Milestones => "milestones WHERE repository_id = $1",
        Kind::Issues => "issues WHERE repository_id = $1 AND is_pull = 0",
        Kind::Pulls => "pulls WHERE repository_id = $1",
        Kind::Comments => "issue_posts WHERE repository_id = $1 AND is_comment = 1",
        Kind::Reviews => "reviews WHERE repository_id = $1",
        Kind::ReviewComments => "review_comments WHERE repository_id = $1",
        Kind::Attachments => "issue_attachments WHERE repository_id = $1",
        Kind::Releases => "releases WHERE repository_id = $1",
        Kind::Assets => "release_assets WHERE repository_id = $1",
        _ => return None,
    })
}

/// Counts the comments and reviews that came with an issue.
fn parts_of(issue: &Issue) -> BTreeMap<Kind, u64> {
    let mut counts = BTreeMap::new();
    if !issue.comments.is_empty() {
        counts.insert(Kind::Comments, issue.comments.len() as u64);
    }
    if let Some(pull) = &issue.pull {
        let inline = pull.reviews.iter().map(|it| it.comments.len() as u64);
        counts.insert(Kind::Reviews, pull.reviews.len() as u64);
        counts.insert(Kind::ReviewComments, inline.sum());
    }
    counts
}

impl Run<'_> {
    /// Imports the rest of the current page. Returns whether it was the last.
    pub(super) async fn import_page(&mut self, source: &Source, listing: Listing) -> Result<bool> {
        let kind = Kind::listed_in(self.progress.stage).filter(|_| source.has(listing));
        let Some(kind) = kind else {
            return Ok(true);
        };
        if self.import.plan.project.disabled.contains(&listing) {
            self.progress.omit(
                "These features are turned off at the source.",
                kind.as_str(),
            );
            return Ok(true);
        }
        if listing == Listing::Comments
            && (self.progress.pages, self.progress.stored_items) == (0, 0)
        {
            Box::pin(self.note_other_conversations(source)).await?;
        }
        self.begin_list(source, listing);
        let page = match Box::pin(self.read_page(source, listing, kind)).await? {
            ControlFlow::Continue(page) => page,
            ControlFlow::Break(is_done) => return Ok(is_done),
        };
        self.progress.skipped_items = 0;
        let tally = self.progress.tally(kind);
        tally.total = tally.total.or(page.total);
        let step = match listing {
            Listing::Releases => 1,
            Listing::Pulls => DETAILED_ITEMS,
            Listing::Issues if !source.has(Listing::Comments) => DETAILED_ITEMS,
            _ => usize::MAX,
        };
        let length = page.items.len();
        let mut items = page.items.into_iter().skip(self.progress.stored_items);
        while items.len() > 0 {
            let chunk = items.by_ref().take(step).collect();
            let (count, error) = Box::pin(self.import_items(source, chunk)).await?;
            self.progress.tally(kind).listed += count as u64;
            self.progress.stored_items += count;
            // Items read before an error are kept, since they may have used up the rate limit.
            if count > 0 && (error.is_some() || items.len() > 0) {
                self.save().await?;
            }
            error.map_or(Ok(()), Err)?;
        }
        self.progress.pages += 1;
        self.progress.has_long_list |=
            kind.is_conversation() && self.progress.pages >= LONG_LIST_PAGES;
        // An earlier attempt may have got a longer page.
        self.progress.stored_items = self.progress.stored_items.saturating_sub(length);
        match page.next {
            Some(cursor) => self.progress.cursor = cursor,
            None => return self.count(kind).await.map(|()| true),
        }
        Ok(false)
    }

    /// Starts a list at its changes, if the run reads only those.
    fn begin_list(&mut self, source: &Source, listing: Listing) {
        let progress = &mut self.progress;
        if progress.pages > 0 {
            return;
        }
        if progress
            .tallies
            .iter()
            .all(|(kind, it)| !kind.is_conversation() || it.listed == 0)
        {
            progress.started.get_or_insert(self.module.db.now());
        }
        if let Some(cursor) = progress
            .changed_since
            .and_then(|it| source.changes(listing, it))
        {
            progress.cursor = cursor;
        }
    }

    /// Reads the current page. If the source will not serve it, leaves out its first item or the rest of
    /// the list, and returns whether the list has ended.
    async fn read_page(
        &mut self,
        source: &Source,
        listing: Listing,
        kind: Kind,
    ) -> Result<ControlFlow<bool, Page<Item>>> {
        let (name, pages) = (kind.as_str(), self.progress.pages);
        let error = match source.page(listing, &self.progress.cursor).await {
            Ok(page) if pages < PAGES => return Ok(ControlFlow::Continue(page)),
            Ok(_) => SourceError::Refused(format!("it has more than {PAGES} pages")),
            Err(error) => error,
        };
        let cause = self
            .tolerate_after(STAGE_ATTEMPTS, source, error.clone().into())
            .await?;
        let next = source.skip_item(listing, &self.progress.cursor);
        let listed = self.progress.tallies.get(&kind).map_or(0, |it| it.listed);
        match (error, next) {
            (SourceError::NotFound(_), _) if pages == 0 => {
                self.progress.omit(
                    "The source has no such list, or hides it from the token.",
                    name,
                );
                return Ok(ControlFlow::Break(true));
            }
            (SourceError::Unavailable(_), Some(next))
                if self.progress.skipped_items < SKIPPED_ITEMS =>
            {
                let progress = &mut self.progress;
                progress.omit_gap(
                    UNREADABLE,
                    format_args!("{name}: item {} ({cause})", listed + 1),
                );
                progress.tally(kind).listed += 1;
                (progress.cursor, progress.pages) = (next, pages + 1);
                progress.stored_items = progress.stored_items.saturating_sub(1);
                progress.skipped_items += 1;
                return Ok(ControlFlow::Break(false));
            }
            // GitHub has no way past the first thousand releases.
            (SourceError::Capped(_), _) if listing == Listing::Releases && pages > 0 => {
                let reason = "The source has older releases, but does not list them. Their tags were imported.";
                self.progress.omit(reason, cause);
            }
            _ => {
                let reason = "The source did not serve the rest of these lists.";
                self.progress
                    .omit_gap(reason, format_args!("{name} after item {listed} ({cause})"));
            }
        }
        let tally = self.progress.tally(kind);
        tally.total = tally.total.max(Some(listed + 1));
        self.count_rows(Some(kind)).await?;
        Ok(ControlFlow::Break(true))
    }

    /// Reports GitHub's discussions and comments on commits, which this forge does not have.
    async fn note_other_conversations(&mut self, source: &Source) -> Result {
        let reason = "Comments on commits were left out, because this forge has none.";
        match source.commit_comments().await {
            Ok(commits) => commits
                .iter()
                .for_each(|commit| self.progress.omit(reason, commit)),
            Err(error) => {
                let cause = self.tolerate(source, error).await?;
                self.progress
                    .omit(reason, format_args!("any that there are ({cause})"));
            }
        }
        let project = &self.import.plan.project;
        if project.has_discussions {
            let reason = "Discussions were left out, because this forge has none.";
            self.progress
                .omit(reason, format_args!("{}/discussions", project.address));
        }
        Ok(())
    }

    /// Completes and adds items. Returns the number of those before the first error, and that error.
    async fn import_items(
        &mut self,
        source: &Source,
        items: Vec<Item>,
    ) -> Result<(usize, Option<Stop>)> {
        let mut known = self.load_known(&items).await?;
        Box::pin(self.read_ahead(source, &items, &mut known)).await;
        self.numbers.keys.clear();
        self.incomplete.clear();
        let (mut ready, mut count, mut error) = (Vec::new(), 0, None);
        for item in items {
            match Box::pin(self.prepare(source, item, &known)).await {
                Ok(item) => ready.extend(item),
                Err(stop) => {
                    error = Some(stop);
                    break;
                }
            }
            count += 1;
        }
        Box::pin(self.add_items(source, ready)).await?;
        Ok((count, error))
    }

    async fn add_items(&mut self, source: &Source, items: Vec<Ready>) -> Result {
        self.load_existing(&items).await?;
        self.load_people(&items).await?;
        let (mut issues, mut stamps) = (Vec::new(), Vec::new());
        for Ready { item, mut stamp } in items {
            let (number, post, files) = match item {
                Item::Issue(mut issue) => {
                    let files = Box::pin(self.attach_to_issue(source, &mut issue)).await?;
                    let (number, follows_branch) =
                        (issue.number, issue.pull.is_some() && issue.closed.is_none());
                    stamp.counts = parts_of(&issue);
                    issues.push(*issue);
                    if follows_branch {
                        // Its branches move without a change in its list.
                        continue;
                    }
                    (number, self.issue_id(number), files)
                }
                Item::Comment {
                    number,
                    is_pull,
                    mut comment,
                } => {
                    let files =
                        Box::pin(self.attach_to_comment(source, number, &mut comment)).await?;
                    self.add_comment(number, is_pull, &comment)?;
                    (number, self.comment_id(number, &comment), files)
                }
                item => {
                    Box::pin(self.add_other(source, item)).await?;
                    continue;
                }
            };
            stamp
                .counts
                .extend((files > 0).then_some((Kind::Attachments, files)));
            stamps.push((number, post, stamp));
        }
        Box::pin(self.add_issues(issues)).await?;
        for (number, post, stamp) in stamps {
            if !self.incomplete.contains(&number) {
                let issue = self.issue_id(number);
                self.rows.stamps.push((post, issue, stamp));
            }
        }
        Ok(())
    }

    async fn add_other(&mut self, source: &Source, item: Item) -> Result {
        match item {
            Item::Label(label) => _ = self.add_label(Table::Labels, &label),
            Item::Milestone(milestone) => _ = self.add_milestone(Table::Milestones, &milestone),
            Item::Release(release) => Box::pin(self.add_release(source, &release)).await?,
            Item::Unreadable(cause) => {
                let stage = self.progress.stage.as_str();
                self.progress
                    .omit_gap(UNREADABLE, format_args!("{stage} ({cause})"));
            }
            Item::Issue(_) | Item::Comment { .. } => {}
        }
        Ok(())
    }

    /// Counts what the repository has when a stage is ended early.
    pub(super) async fn recount(&mut self) -> Result {
        self.count_rows(Kind::listed_in(self.progress.stage)).await
    }

    /// Stores the pending rows, and counts them. An update counts records, to leave out what was made here.
    async fn count_rows(&mut self, listed: Option<Kind>) -> Result {
        self.flush().await?;
        let (db, kinds) = (
            &self.module.db,
            Vec::from_iter(self.progress.tallies.keys().copied()),
        );
        for kind in kinds {
            // Issues bring the labels and milestones of their organisation, which the source does not count.
            let Some(rows) =
                rows_of(kind).filter(|_| Some(kind) == listed || kind > Kind::Milestones)
            else {
                continue;
            };
            let count = match self.is_update() {
                true => self.count_records(kind),
                false => sql!(format!("SELECT count(*) FROM {rows}"), self.repository.key),
            };
            let is_partial = self.progress.changed_since.is_some() && kind.is_conversation();
            let tally = self.progress.tally(kind);
            tally.imported = db.fetch_one(count).await?;
            if is_partial {
                // The last run has counted the unchanged items, and a loss in this one is a gap.
                tally.total = Some(tally.imported + tally.unselected);
            }
        }
        Ok(())
    }

    /// Returns the query that counts a kind's records, without the pull requests that convert CI files.
    fn count_records(&self, kind: Kind) -> Statement {
        let count = "SELECT count(*) FROM import_records WHERE import_id = $1 AND kind = $2";
        let mut count = SqlBuilder::new(sql!(count, self.import.id, kind));
        for &number in &self.progress.conversions {
            count.push(sql!("AND id <> $1", self.post_id(number, None)));
        }
        count.build()
    }

    /// Counts what the repository has at the end of a list, and explains differences.
    async fn count(&mut self, listed: Kind) -> Result {
        self.count_rows(Some(listed)).await?;
        if self.progress.changed_since.is_some() && listed.is_conversation() {
            return Ok(());
        }
        let (tally, name) = (*self.progress.tally(listed), listed.as_str());
        let reason =
            "The source listed fewer items than it counts. It may have changed during the import.";
        self.progress.omit_many(
            reason,
            tally.total.unwrap_or(0).saturating_sub(tally.listed),
            name,
        );
        let is_named = matches!(listed, Kind::Labels | Kind::Milestones | Kind::Releases);
        if is_named && !self.progress.omissions.contains_key(UNREADABLE) {
            let reason = "Names must be valid and unique here, so these were merged or left out.";
            self.progress
                .omit_many(reason, tally.listed.saturating_sub(tally.imported), name);
        }
        Ok(())
    }
}
