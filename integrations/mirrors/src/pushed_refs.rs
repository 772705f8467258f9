//! The values of a remote's refs that a push mirror may overwrite or delete: those that it pushed
//! itself, and those that an administrator has given up.
//!
//! Values are recorded before they are pushed, so an interrupted push leaves none unknown.

use std::collections::BTreeSet;

use git_client::PushPlan;
use git_id::RefName;
use platform_db::{Db, DbError, Guard, SqlBuilder, Statement, sql};
use sha2::{Digest, Sha256};

use crate::held::{Held, HeldUpdate};
use crate::limits::{PUSHED_REFS_PER_QUERY, PUSHED_REFS_PER_STATEMENT};
use crate::mirror::{Mirror, MirrorId};
use crate::{MirrorError, MirrorsModule};

/// Returns the stored form of a ref's name and value.
pub(crate) fn fingerprint(name: &str, value: &str) -> String {
    hex::encode(&Sha256::digest(format!("{value} {name}"))[..16])
}

/// The recorded refs of a mirror's code or wiki.
#[derive(Clone, Copy)]
pub(crate) struct PushedRefs {
    pub(crate) mirror: MirrorId,
    pub(crate) is_wiki: bool,
}

impl PushedRefs {
    async fn load(self, db: &Db) -> Result<BTreeSet<String>, DbError> {
        let mut all = BTreeSet::<String>::new();
        loop {
            let query = sql!(
                "SELECT fingerprint FROM mirror_pushed_refs WHERE mirror_id = $1 AND is_wiki = $2 \
                 AND fingerprint > $3 ORDER BY fingerprint LIMIT $4",
                self.mirror,
                self.is_wiki,
                all.last().map_or("", String::as_str),
                PUSHED_REFS_PER_QUERY
            );
            let page: Vec<String> = db.fetch_all(query).await?;
            let is_last = page.len() < PUSHED_REFS_PER_QUERY;
            all.extend(page);
            if is_last {
                return Ok(all);
            }
        }
    }

    /// Returns the statement that adds some fingerprints, at least one.
    pub(crate) fn insert(self, fingerprints: &[&String]) -> Statement {
        let insert = "INSERT INTO mirror_pushed_refs (mirror_id, is_wiki, fingerprint) VALUES";
        let mut insert = SqlBuilder::new(sql!(insert));
        for (index, fingerprint) in fingerprints.iter().enumerate() {
            let comma = if index == 0 { "" } else { "," };
            let row = format!("{comma}({}, {}, $1)", self.mirror.0, u8::from(self.is_wiki));
            insert.push(sql!(row, fingerprint.as_str()));
        }
        insert.push(sql!("ON CONFLICT DO NOTHING")).build()
    }

    /// Stores the difference between two sets. It fails if the mirror was deleted.
    async fn replace(
        self,
        db: &Db,
        old: &BTreeSet<String>,
        new: &BTreeSet<String>,
    ) -> Result<(), DbError> {
        let exists = sql!("SELECT id FROM mirrors WHERE id = $1", self.mirror);
        let added = Vec::from_iter(new.difference(old));
        for part in added.chunks(PUSHED_REFS_PER_STATEMENT) {
            let exists = exists.clone().guarded(Guard::Rows(1));
            db.execute(vec![exists, self.insert(part)]).await?;
        }
        let removed = Vec::from_iter(old.difference(new).map(String::as_str));
        for part in removed.chunks(PUSHED_REFS_PER_STATEMENT) {
            let delete = "DELETE FROM mirror_pushed_refs WHERE mirror_id = $1 AND is_wiki = $2";
            let delete = SqlBuilder::new(sql!(delete, self.mirror, self.is_wiki))
                .push_in("AND fingerprint", part)
                .build();
            db.execute(delete).await?;
        }
        Ok(())
    }
}

/// Deletes the recorded refs of a mirror.
pub(crate) async fn delete_all(db: &Db, mirror: MirrorId) -> Result<(), DbError> {
    let delete = "DELETE FROM mirror_pushed_refs WHERE mirror_id = $1 AND is_wiki IN (0, 1) \
        AND fingerprint IN (SELECT fingerprint FROM mirror_pushed_refs WHERE mirror_id = $1 LIMIT $2)";
    let delete = sql!(delete, mirror, PUSHED_REFS_PER_QUERY);
    while db.execute(delete.clone()).await?.changed(0) > 0 {}
    Ok(())
}

impl MirrorsModule {
    /// Returns the updates of a plan that would destroy what this mirror did not push. If there are none,
    /// it records the values that the plan pushes.
    pub(crate) async fn check_plan(
        &self,
        mirror: &Mirror,
        is_wiki: bool,
        plan: &PushPlan,
    ) -> Result<Option<Held>, MirrorError> {
        let refs = PushedRefs {
            mirror: mirror.id,
            is_wiki,
        };
        let recorded = refs.load(&self.db).await?;
        let is_copied = |name: &RefName| name.as_branch().or(name.as_tag()).is_some();
        let ours = plan
            .view()
            .refs()
            .refs()
            .iter()
            .filter(|it| is_copied(&it.name));
        let ours =
            BTreeSet::from_iter(ours.map(|it| fingerprint(it.name.as_str(), &it.id.to_string())));
        // A mirror that has synced without a record pushed the values whose objects are here.
        let objects = match recorded.is_empty() && mirror.succeeded.is_some() {
            true => Some(plan.view().objects().await?),
            false => None,
        };
        let mut known = BTreeSet::new();
        for (name, id) in plan.remote().refs.iter().filter(|it| is_copied(it.0)) {
            let value = fingerprint(name.as_str(), &id.to_string());
            let is_here = objects.as_ref().is_some_and(|it| it.contains(id));
            if is_here || recorded.contains(&value) || ours.contains(&value) {
                known.insert(value);
            }
        }
        let forced = plan.forced().iter().map(|it| HeldUpdate {
            name: it.name.to_string(),
            remote: it.old.to_string(),
            local: (!it.new.is_null()).then(|| it.new.to_string()),
        });
        let foreign = forced.filter(|it| !known.contains(&it.fingerprint()));
        let held = Held::new(is_wiki, foreign.collect());
        if held.is_none() {
            known.extend(ours);
        }
        refs.replace(&self.db, &recorded, &known).await?;
        Ok(held)
    }
}
