//! A forge with the team's repository, and what the team does there.

use std::path::Path;

use anyhow::{Result, ensure};
use jepsen::harness::{ADMINISTRATOR, Git, PASSWORD};
use serde_json::{Value, json};

use crate::git::commits::Base;
use crate::git::http::{Connection, Request, Target};
use crate::git::installed::Installed;
use crate::git::protocol::{self, Update, Visit};
use crate::gitea::{self, USER};
use crate::packages::site::get;
use crate::processes::wait_until_quiet;
use crate::web::{client, session};

const ISSUES: usize = 20;
const PULLS: usize = 10;
const COMMENTS_EACH: usize = 4;
const ROOT: &str = "/team/app";
const GIT: &str = "/team/app.git";

pub(super) struct Operation {
    pub(super) name: &'static str,
    /// Its share of the mix.
    pub(super) percent: usize,
    pub(super) is_write: bool,
    pub(super) run: fn(&Forge<'_>) -> Result<()>,
}

const fn read(name: &'static str, percent: usize, run: fn(&Forge<'_>) -> Result<()>) -> Operation {
    Operation {
        name,
        percent,
        is_write: false,
        run,
    }
}

const fn write(name: &'static str, percent: usize, run: fn(&Forge<'_>) -> Result<()>) -> Operation {
    Operation {
        name,
        percent,
        is_write: true,
        run,
    }
}

pub(super) const OPERATIONS: [Operation; 11] = [
    read("the dashboard", 10, |it| it.page("/")),
    read("the repository's page", 10, |it| it.page(ROOT)),
    read("a random file", 12, |it| {
        it.page(&format!(
            "{ROOT}/src/branch/main/{}",
            it.pick(&it.source.files)
        ))
    }),
    read("a random commit", 6, |it| {
        it.page(&format!("{ROOT}/commit/{}", it.pick(&it.source.commits)))
    }),
    read("the list of issues", 10, |it| {
        it.page(&format!("{ROOT}/issues"))
    }),
    read("an issue", 12, |it| {
        it.page(&format!("{ROOT}/issues/{}", 1 + it.choice(ISSUES)))
    }),
    read("a pull request", 15, |it| {
        it.page(&format!("{ROOT}/pulls/{}", 1 + ISSUES + it.choice(PULLS)))
    }),
    read("`git ls-remote`", 15, |it| {
        protocol::list(&mut Visit::begin(it.target(), GIT)?, &[]).map(drop)
    }),
    write("a comment", 6, |it| {
        it.comment(1 + it.choice(ISSUES + PULLS))
    }),
    write("a new issue", 1, |it| it.open_issue()),
    write("a push of one commit", 3, |it| {
        it.push(&format!("work-{}", it.number))
    }),
];

/// The repository that every forge gets.
pub(super) struct Source {
    git: Git,
    /// The newest first.
    commits: Vec<String>,
    files: Vec<String>,
    base: Base,
}

impl Source {
    pub(super) fn read(directory: &Path) -> Result<Self> {
        let git = Git::at(directory);
        let lines = |arguments: &[&str]| {
            git.run(arguments)
                .map(|it| Vec::from_iter(it.lines().map(str::to_owned)))
        };
        let (commits, mut files) = (
            lines(&["rev-list", "--max-count=2000", "HEAD"])?,
            lines(&["ls-tree", "-r", "--name-only", "HEAD"])?,
        );
        files.retain(|path| {
            path.bytes()
                .all(|it| it.is_ascii_alphanumeric() || b"/._-".contains(&it))
        });
        ensure!(
            commits.len() >= 100 && !files.is_empty(),
            "the repository needs 100 commits and a file"
        );
        let tree = Installed::find(None)?.bytes(directory, &["cat-file", "tree", "HEAD"])?;
        Ok(Self {
            git,
            commits,
            files,
            base: Base {
                tree,
                text: Vec::new(),
            },
        })
    }
}

/// One side of the comparison, as a user who is no administrator sees it.
pub(super) struct Forge<'a> {
    pub(super) processes: Vec<u32>,
    /// The number of the present operation, from which all forges make the same choices.
    pub(super) number: usize,
    source: &'a Source,
    frontends: Vec<Target>,
    cookie: String,
}

impl<'a> Forge<'a> {
    pub(super) fn devflow(
        source: &'a Source,
        addresses: &[&str],
        processes: Vec<u32>,
    ) -> Result<Self> {
        let administrator = client::with_token(addresses[0], ADMINISTRATOR, PASSWORD)?;
        client::post(
            &mut Connection::open(&administrator)?,
            "/admin/users",
            &client::new_user(USER),
        )?;
        let user = client::with_token(addresses[0], USER, PASSWORD)?;
        let frontend = |address: &&str| Target {
            authorization: user.authorization.clone(),
            ..client::anonymous(address)
        };
        let (frontends, cookie) = (
            addresses.iter().map(frontend).collect(),
            session::of_user(&user.address, USER)?,
        );
        Self {
            processes,
            number: 0,
            source,
            frontends,
            cookie,
        }
        .fill(PASSWORD)
    }

    pub(super) fn gitea(source: &'a Source, address: &str, process: u32) -> Result<Self> {
        let (frontends, cookie) = (
            vec![client::with_token(address, USER, gitea::PASSWORD)?],
            session::of_gitea(address)?,
        );
        Self {
            processes: vec![process],
            number: 0,
            source,
            frontends,
            cookie,
        }
        .fill(gitea::PASSWORD)
    }

    fn fill(mut self, password: &str) -> Result<Self> {
        self.post("/orgs", &json!({ "username": "team" }))?;
        self.post(
            "/orgs/team/repos",
            &json!({ "name": "app", "private": true }),
        )?;
        let url = format!(
            "http://{USER}:{}@{}{GIT}",
            password.replace(' ', "%20"),
            self.target().address
        );
        self.source
            .git
            .run(&["push", &url, "HEAD:refs/heads/main"])?;
        (0..PULLS).try_for_each(|number| self.push(&format!("topic-{number}")))?;
        wait_until_quiet(&self.processes)?;
        (0..ISSUES).try_for_each(|_| self.open_issue())?;
        for number in 0..PULLS {
            let pull = json!({ "title": "Retry writes", "body": self.text(), "base": "main", "head": format!("topic-{number}") });
            self.post(&format!("/repos{ROOT}/pulls"), &pull)?;
        }
        for number in 0..COMMENTS_EACH * (ISSUES + PULLS) {
            self.number += 1;
            self.comment(1 + number / COMMENTS_EACH)?;
        }
        wait_until_quiet(&self.processes)?;
        Ok(self)
    }

    /// Cancels DevFlow's workflow runs, which no runner takes.
    pub(super) fn cancel_runs(&self) -> Result<()> {
        let runs = format!("/api/v3/repos{ROOT}/actions/runs");
        loop {
            let mut connection = Connection::open(self.target())?;
            let queued = format!("{runs}?status=queued&per_page=100");
            let page: Value =
                connection.send(Request::get(&queued), |it| Ok(serde_json::from_reader(it)?))?;
            let Some(page) = page["workflow_runs"].as_array().filter(|it| !it.is_empty()) else {
                return Ok(());
            };
            for run in page {
                let path = format!("{runs}/{}/cancel", run["id"]);
                let cancel = Request {
                    method: "POST",
                    ..Request::get(&path)
                };
                connection.send(cancel, |it| Ok(std::io::read_to_string(it)?))?;
            }
            wait_until_quiet(&self.processes)?;
        }
    }

    fn target(&self) -> &Target {
        &self.frontends[self.number % self.frontends.len()]
    }

    fn choice(&self, count: usize) -> usize {
        (self.number.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32) % count
    }

    fn pick<'s>(&self, items: &'s [String]) -> &'s str {
        &items[self.choice(items.len())]
    }

    fn text(&self) -> String {
        format!(
            "Attempt {} **fails** in `commit`.\n\n- Start a node\n- Send some writes\n",
            self.number
        )
    }

    fn page(&self, path: &str) -> Result<()> {
        let mut connection = Connection::open(&client::anonymous(&self.target().address))?;
        get(
            &mut connection,
            path,
            &[("Cookie", &self.cookie), ("Accept-Encoding", "gzip")],
        )
    }

    fn post(&self, route: &str, body: &Value) -> Result<()> {
        client::post(&mut Connection::open(self.target())?, route, body).map(drop)
    }

    fn open_issue(&self) -> Result<()> {
        self.post(
            &format!("/repos{ROOT}/issues"),
            &json!({ "title": "Writes fail", "body": self.text() }),
        )
    }

    fn comment(&self, number: usize) -> Result<()> {
        self.post(
            &format!("/repos{ROOT}/issues/{number}/comments"),
            &json!({ "body": self.text() }),
        )
    }

    fn push(&self, branch: &str) -> Result<()> {
        let made = self
            .source
            .base
            .commit(Some(&self.source.commits[0]), branch);
        let update = Update {
            old: None,
            new: made.id,
            name: format!("refs/heads/{branch}"),
        };
        protocol::push(self.target(), GIT, &[update], &made.pack)
    }
}
