//! The history of a commit. A cursor holds the first commit, so a push does not shift later pages.

use std::collections::{HashSet, VecDeque};

use git_id::ObjectId;
use git_pack::ReadError;
use git_services::{LogOptions, Services, walk_log};

use super::batch::{Repo, Weighed, read_each};
use super::commit;
use crate::engine::{Edge, Error, Field, Paging, Record, Result, Value, decode_cursor};
use crate::limits::GIT_NODE_BYTES;

struct History {
    options: LogOptions,
    /// The authors' addresses in lower case.
    emails: Option<HashSet<Vec<u8>>>,
    paging: Paging,
    /// The offsets between the cursors.
    window: std::ops::Range<usize>,
    needs_total: bool,
}

pub(super) async fn load(ids: Vec<ObjectId>, repo: &Repo, field: &Field<'_>) -> Result<Vec<Value>> {
    let args = field.args;
    let (after, before) = (
        cursor(repo, field, "after")?,
        cursor(repo, field, "before")?,
    );
    let path = args
        .text("path")
        .split('/')
        .filter(|name| !matches!(*name, "" | "."));
    let path = Vec::from_iter(path).join("/").into_bytes();
    let [since, until] = ["since", "until"].map(|name| {
        args.time(name)
            .and_then(|it| i64::try_from(it.seconds()).ok())
    });
    let emails = args.get("author").strings("emails");
    let history = History {
        options: LogOptions {
            path,
            since,
            until,
            ..LogOptions::default()
        },
        emails: emails.map(|all| {
            all.iter()
                .map(|it| it.as_bytes().to_ascii_lowercase())
                .collect()
        }),
        paging: Paging::without_cursors(field),
        window: after.map_or(0, |it| it.1.saturating_add(1))..before.map_or(usize::MAX, |it| it.1),
        needs_total: field.selects("totalCount"),
    };
    let tip = after.or(before).map(|it| it.0);
    field.cx.budget.load(ids.len())?;
    read_each(field.cx, repo, ids, move |services, repo, id| {
        history.read(services, repo, tip.unwrap_or(*id))
    })
    .await
}

fn cursor(repo: &Repo, field: &Field<'_>, name: &str) -> Result<Option<(ObjectId, usize)>> {
    decode_cursor(field, name, |text| {
        let (tip, offset) = text.split_once(' ')?;
        let tip = tip
            .parse::<ObjectId>()
            .ok()
            .filter(|it| it.kind() == repo.hash)?;
        Some((tip, offset.parse().ok()?))
    })
}

impl History {
    fn read(&self, services: &dyn Services, repo: &Repo, tip: ObjectId) -> Weighed {
        let objects = services.objects();
        if objects
            .header(&tip)?
            .is_none_or(|it| it.kind != git_pack::Kind::Commit)
        {
            return Ok((
                Error::not_found(format!("a Commit with the oid '{tip}'")).into(),
                0,
            ));
        }
        let limit = self.paging.limit as usize;
        let end = match self.paging.is_backward {
            true => self.window.end,
            false => self.window.end.min(self.window.start.saturating_add(limit)),
        };
        let (mut page, mut total, mut failure) = (VecDeque::new(), 0_usize, None);
        walk_log(objects, &tip, &self.options, services.cancel(), &mut |id| {
            match self.has_author(services, &id) {
                Ok(true) => {}
                Ok(false) => return true,
                Err(error) => failure = Some(error),
            }
            if (self.window.start..end).contains(&total) {
                page.push_back((total, id));
            }
            if page.len() > limit {
                page.pop_front();
            }
            total += 1;
            failure.is_none() && (self.needs_total || total <= end)
        })?;
        failure.map_or(Ok(()), Err)?;
        let has_previous = page.front().map_or(self.window.start, |it| it.0) > 0;
        let edges = page.iter().map(|(offset, id)| Edge {
            node: commit(repo, *id),
            position: format!("{tip} {offset}"),
            fields: Record::new(),
        });
        let connection = self
            .paging
            .connection(edges.collect(), has_previous, total > end);
        Ok((
            connection.with("totalCount", total).into(),
            page.len() * GIT_NODE_BYTES,
        ))
    }

    fn has_author(&self, services: &dyn Services, id: &ObjectId) -> Result<bool, ReadError> {
        let Some(emails) = &self.emails else {
            return Ok(true);
        };
        let found = services.objects().commit(id)?;
        Ok(found.is_some_and(|it| emails.contains(&it.author.email.to_ascii_lowercase())))
    }
}
