//! Loading a field for all objects of one repository at once.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use async_trait::async_trait;
use domain::{Repository, RepositoryKey};
use git_pack::ReadError;
use git_services::Services;
use git_store::View;

use crate::context::Context;
use crate::engine::{Field, Object, Result, Value};
use crate::limits::{OPEN_VIEWS, TEXT_BYTES};
use crate::links::Link;
use crate::objects::by_repository;

pub(super) type Repo = Arc<Repository>;

/// An [`Object`] that belongs to a repository, which its methods are given.
#[async_trait]
pub(super) trait RepositoryObject: Send + Sync + Sized + 'static {
    fn type_name(&self) -> &'static str;

    fn authorize(&self, _repo: &Repo, _field: &Field<'_>) -> Result<()> {
        Ok(())
    }

    fn get(&self, repo: &Repo, field: &Field<'_>) -> Option<Value>;

    async fn load(_items: &[&Self], _repo: &Repo, field: &Field<'_>) -> Result<Vec<Value>> {
        Err(field.unknown())
    }

    fn into_value(self, repo: &Repo) -> Value {
        Value::object(InRepository(Arc::clone(repo), self))
    }
}

struct InRepository<T>(Repo, T);

#[async_trait]
impl<T: RepositoryObject> Object for InRepository<T> {
    fn type_name(&self) -> &'static str {
        self.1.type_name()
    }

    fn authorize(&self, field: &Field<'_>) -> Result<()> {
        self.1.authorize(&self.0, field)
    }

    fn get(&self, field: &Field<'_>) -> Option<Value> {
        match field.name {
            "repository" => Some(Value::Link(Link::Repository, self.0.key.0)),
            _ => self.1.get(&self.0, field),
        }
    }

    async fn load(items: &[&Self], field: &Field<'_>) -> Result<Vec<Value>> {
        let mut values = vec![Value::Null; items.len()];
        let groups = by_repository(items.iter().map(|it| &it.0));
        for (repo, indexes) in groups {
            field.cx.budget.load(1)?;
            let own: Vec<&T> = indexes.iter().map(|index| &items[*index].1).collect();
            let loaded = T::load(&own, repo, field).await;
            scatter(&mut values, &indexes, &loaded);
        }
        Ok(values)
    }
}

/// Stores the values or the error of one group.
pub(super) fn scatter(values: &mut [Value], indexes: &[usize], loaded: &Result<Vec<Value>>) {
    for (position, index) in indexes.iter().enumerate() {
        values[*index] = match loaded {
            Ok(loaded) => loaded[position].clone(),
            Err(error) => error.clone().into(),
        };
    }
}

/// The repositories that a request has opened, so that its fields see the same refs.
#[derive(Default)]
pub(crate) struct Views(Mutex<HashMap<RepositoryKey, Arc<View>>>);

impl Views {
    fn lock(&self) -> MutexGuard<'_, HashMap<RepositoryKey, Arc<View>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn clear(&self) {
        self.lock().clear();
    }
}

/// Opens a repository. The caller checks the permission.
#[boxed::future]
pub(super) async fn view(cx: &Context, repo: &Repository) -> Result<Arc<View>> {
    let known = cx.views.lock().get(&repo.key).cloned();
    if let Some(view) = known {
        return Ok(view);
    }
    cx.budget.load(1)?;
    let view = Arc::new(View::open(&cx.state.git, repo).await?);
    let mut views = cx.views.lock();
    if views.len() >= OPEN_VIEWS {
        views.clear();
    }
    views.insert(repo.key, Arc::clone(&view));
    Ok(view)
}

/// A value that was read from git, and roughly how many bytes of memory it keeps.
pub(super) type Weighed = Result<(Value, usize), ReadError>;

type Reader = Box<dyn Fn(&dyn Services, &Repo, usize) -> Weighed + Send>;

/// Reads a value for each input on one blocking thread.
pub(super) async fn read_each<I: Send + 'static>(
    cx: &Context,
    repo: &Repo,
    inputs: Vec<I>,
    read: impl Fn(&dyn Services, &Repo, &I) -> Weighed + Send + 'static,
) -> Result<Vec<Value>> {
    let count = inputs.len();
    let read: Reader = Box::new(move |services, repo, index| read(services, repo, &inputs[index]));
    read_all(cx, Arc::clone(repo), count, read).await
}

#[boxed::future]
async fn read_all(cx: &Context, repo: Repo, count: usize, read: Reader) -> Result<Vec<Value>> {
    let view = view(cx, &repo).await?;
    let work = view.run(move |services| {
        let (mut values, mut total) = (Vec::new(), 0);
        // Stopping early exceeds the budget below.
        while values.len() < count && total <= TEXT_BYTES {
            if services.cancel.load(std::sync::atomic::Ordering::Relaxed) {
                return Err(ReadError::Cancelled);
            }
            let (value, bytes) = read(services, &repo, values.len())?;
            values.push(value);
            total += bytes;
        }
        Ok((values, total))
    });
    let (values, total) = work.await?;
    cx.budget.hold(0, total)?;
    Ok(values)
}
