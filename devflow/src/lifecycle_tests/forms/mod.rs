//! Walks the pages of a site that has one of everything, and saves each edit form after another change.

mod offline;
mod page;
mod saves;

use std::collections::{BTreeSet, VecDeque};

use platform_db::sql;
use platform_testkit::{Browser, QueryLog, Request, TestForge};
use serde::Deserialize;

use self::page::{Control, Form, attribute, send};
use super::script::Interpreter;
use super::site::Site;
use super::table;

/// The content of `tests/lifecycle/forms.toml`, which explains the fields.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Walk {
    setup: String,
    start: Vec<String>,
    queries: Vec<String>,
    skipped: Vec<String>,
    unprotected: Vec<String>,
    least_edit_forms: usize,
}

fn matches(pattern: &str, text: &str) -> bool {
    let Some((start, rest)) = pattern.split_once('*') else {
        return pattern == text;
    };
    text.strip_prefix(start).is_some_and(|text| {
        (0..=text.len())
            .filter_map(|at| text.get(at..))
            .any(|end| matches(rest, end))
    })
}

fn is_listed(patterns: &[String], text: &str) -> bool {
    patterns.iter().any(|pattern| matches(pattern, text))
}

/// Returns what the addresses of things of one kind share.
fn shape(address: &str) -> String {
    address.replace(|it: char| it.is_ascii_digit(), "")
}

/// The place of an edit form: its page, and its index among that page's edit forms.
struct Place<'a> {
    browser: &'a Browser,
    page: String,
    index: usize,
}

impl Walk {
    /// Returns the edit forms, and a fault for each other form that is not listed.
    async fn find<'a>(&self, browser: &'a Browser) -> (Vec<Place<'a>>, Vec<String>) {
        let (mut queue, mut seen) = (VecDeque::from(self.start.clone()), BTreeSet::new());
        let (mut places, mut faults) = (Vec::new(), Vec::new());
        while let Some(page) = queue.pop_front() {
            let is_variant = page.contains('?') && !is_listed(&self.queries, &page);
            if !seen.insert(shape(&page)) || is_variant || is_listed(&self.skipped, &page) {
                continue;
            }
            let response = browser.get(&page).await;
            assert!(
                response.status == 200 || !self.start.contains(&page),
                "cannot open {page}"
            );
            let html = String::from_utf8_lossy(&response.body);
            for link in html.split("<a").filter_map(|tag| attribute(tag, "href")) {
                let base = page.split('?').next().filter(|_| link.starts_with('?'));
                let link = [base.unwrap_or_default(), link.split('#').next().unwrap()].concat();
                queue.extend(link.starts_with('/').then_some(link));
            }
            let mut index = 0;
            for form in Form::all(&html).iter().filter(|it| !it.controls.is_empty()) {
                let name = format!("{} {}", form.action, form.controls[0].name);
                // The last owner of an organisation cannot be demoted.
                let is_new = form.get("name") != Some("root") && seen.insert(shape(&name));
                if is_new && form.is_protected() {
                    places.push(Place {
                        browser,
                        page: page.clone(),
                        index,
                    });
                } else if is_new && !is_listed(&self.unprotected, &name) {
                    faults.push(format!(
                        "`{name}` on {page} needs `Form::edit`, or an entry in forms.toml"
                    ));
                }
                index += usize::from(form.is_protected());
            }
        }
        (places, faults)
    }
}

impl Place<'_> {
    async fn open(&self) -> Result<Form, String> {
        let response = send(self.browser, &self.page, Request::get).await;
        let form = Form::editing(&response.text()).into_iter().nth(self.index);
        form.ok_or_else(|| format!("it is missing from a page with status {}", response.status))
    }

    async fn save(&self, form: &Form) -> Result<Form, String> {
        match form.submit(self.browser).await.status {
            303 => self.open().await,
            status => Err(format!("saving {:?} gave {status}", form.shown())),
        }
    }

    /// Saves a change of one control, and returns that control and the form afterwards.
    async fn change(&self, form: &Form) -> Result<(Control, Form), String> {
        // A conflict needs three values. The first field is often the name in the page's address.
        let mut controls = Vec::from_iter(
            form.controls
                .iter()
                .rev()
                .filter(|it| !it.others.is_empty()),
        );
        controls.sort_by_key(|it| it.others.len() < 2);
        let mut cause = String::new();
        for control in controls {
            match self
                .save(&form.with(&control.name, &control.others[0]))
                .await
            {
                Ok(changed) if changed.shown() != form.shown() => {
                    return Ok((control.clone(), changed));
                }
                Ok(_) => {}
                Err(error) => cause = error,
            }
        }
        Err(format!("no change of it was saved: {cause}"))
    }

    /// Returns whether the form could also be saved during a change, which needs it to write unedited values.
    async fn check(&self, log: &QueryLog) -> Result<bool, String> {
        let stale = self.open().await?;
        let (Control { name, others, .. }, changed) = self.change(&stale).await?;
        if let Some(typed) = others.get(1) {
            let response = stale.with(&name, typed).submit(self.browser).await;
            let html = response.text();
            // Fields that are linked to the edited one keep what the user saw.
            let expected = [&changed, &stale].map(|it| it.with(&name, typed).shown());
            let is_kept = Form::editing(&html)
                .iter()
                .any(|it| expected.contains(&it.shown()));
            if response.status != 409 || !html.contains("Current value") || !is_kept {
                return Err(format!(
                    "a conflict in {name} gave {}; input kept: {is_kept}",
                    response.status
                ));
            }
        }
        if self.save(&stale).await?.shown() != changed.shown() {
            return Err(format!("saving it undid a change of {name}"));
        }
        // A script's post has no snapshot and saves all fields, which restores the site for the next form.
        let mut scripted = changed.without("_rendered");
        scripted.fields.retain(|it| !changed.shown().contains(it));
        scripted.fields.extend(stale.shown());
        let changed = self.open().await?;
        // It takes no lock, as with an API, and lands just before the first write of a save without edits.
        let mut save = Box::pin(changed.submit(self.browser));
        let pause = log.pause_after("form_submissions");
        let paused = tokio::select! {
            resume = pause => resume.ok(),
            _ = &mut save => None,
        };
        if self.save(&scripted).await?.shown() != stale.shown() {
            return Err(format!("a post without a snapshot did not restore {name}"));
        }
        let Some(resume) = paused else {
            return Ok(false);
        };
        drop(resume);
        let response = save.await;
        let is_refilled = changed.is_multipart && !Form::editing(&response.text()).is_empty();
        match response.status {
            _ if self.open().await?.shown() != stale.shown() => {
                Err(format!("it undid a concurrent change of {name}"))
            }
            303 => Ok(true),
            409 if is_refilled => Ok(true),
            status => Err(format!("a concurrent change of {name} gave {status}")),
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_edit_form_keeps_the_changes_of_others_and_shows_conflicts() {
    let walk: Walk = table::read("forms.toml");
    let (builder, log) = TestForge::builder().query_log();
    let mut interpreter = Interpreter::new(Box::pin(Site::start(builder)).await);
    interpreter.run(&walk.setup).await.unwrap();
    let forge = &interpreter.site.forge;
    let browser = Browser::sign_in(forge, "root").await;
    let passkey = "INSERT INTO passkeys (id, user_id, name, credential_key, credential, created) \
                   SELECT 1, id, 'Laptop', 'key', '{}', 0 FROM users WHERE name = $1";
    forge.forge.db.execute(sql!(passkey, "root")).await.unwrap();

    let (places, mut faults) = walk.find(&browser).await;
    let mut raced = 0;
    for place in &places {
        match Box::pin(place.check(&log)).await {
            Ok(has_raced) => raced += usize::from(has_raced),
            Err(fault) => faults.push(format!(
                "edit form {} of {}: {fault}",
                place.index, place.page
            )),
        }
    }
    if raced < places.len() / 2 {
        faults.push(format!(
            "only {raced} edit forms were saved during a change"
        ));
    }
    if places.len() < walk.least_edit_forms {
        faults.push(format!("the walk reached only {} edit forms", places.len()));
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
    Box::pin(saves::check_values_that_forms_do_not_show(
        &mut interpreter,
        &browser,
    ))
    .await;
}
