//! Mirrors as automations. A paused mirror stays due, so it catches up when it resumes.

use domain::automations::{Kind, Origin, Source};
use platform_jobs::Job;

use crate::run::Dispatch;

pub(crate) const PUSH: Source = Source {
    kind: Kind::PushMirror,
    rows: "SELECT id, repository_id, 0 AS owner_id, created, address AS name, direction AS detail \
           FROM mirrors WHERE direction = 'push'",
    exists: "SELECT 1 FROM mirrors m WHERE m.id = au.id",
    describe: |row| {
        let details = vec![
            ("address", row.name.clone()),
            ("direction", row.detail.clone()),
        ];
        (row.name.clone(), Origin::Audited("mirror.create", details))
    },
    on_take_over: Some(|_, _, db, batch| Dispatch.enqueue(db, batch)),
};

pub(crate) const PULL: Source = Source {
    kind: Kind::PullMirror,
    rows: "SELECT id, repository_id, 0 AS owner_id, created, address AS name, direction AS detail \
           FROM mirrors WHERE direction = 'pull'",
    ..PUSH
};
