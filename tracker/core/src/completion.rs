//! The people, teams, issues and emoji that the editor offers while one types.

use domain::permissions::visible_accounts;
use domain::permissions::visible_teams;
use domain::{Action, Repository, Viewer};
use frontend_markup::markdown::emoji;
use platform_db::{Statement, sql};
use serde::Serialize;

use crate::access::{is_granted, sees_teams};
use crate::error::Result;
use crate::limits::{COMPLETED_ISSUES, COMPLETIONS, NAME_CHARS};
use crate::query::{concat, is_in};
use crate::{Kind, Tracker, authorize, authorize_any, is_insider};

/// The emoji that are offered for a part of their name. Others need their whole name.
const EMOJI: &str = "+1 -1 smile tada heart rocket eyes thinking white_check_mark warning bug fire \
    100 alarm_clock angry arrow_down arrow_left arrow_right arrow_up art astonished balloon bar_chart \
    beer beers bell blue_heart blush bomb book bookmark books boom bow brain broken_heart broom \
    building_construction bulb cake calendar camera cat champagne chart_with_upwards_trend \
    checkered_flag clap clipboard cloud coffee cold_sweat computer confetti_ball confused \
    construction cookie crab crossed_fingers crown cry dart disappointed dizzy dog email exclamation \
    exploding_head expressionless facepalm file_folder flushed gear gem ghost gift \
    globe_with_meridians green_circle green_heart grimacing grin grinning hammer hammer_and_wrench \
    handshake heart_eyes heavy_check_mark heavy_minus_sign heavy_plus_sign hourglass hugs \
    information_source innocent joy key label laughing link lipstick lock loudspeaker mag mega memo \
    money_with_wings monocle_face muscle nerd_face neutral_face no_entry no_entry_sign ok_hand \
    open_mouth package paperclip partying_face pencil2 penguin pensive pizza point_down point_left \
    point_right point_up poop pray purple_heart pushpin question rage rainbow raised_hand \
    raised_hands recycle red_circle relieved rewind robot rofl roll_eyes rotating_light \
    saluting_face scissors scream see_no_evil seedling shield ship shrug skull sleeping \
    slightly_frowning_face slightly_smiling_face smiley smirk snail snake snowflake sob sparkles \
    speech_balloon star star_struck stop_sign stopwatch stuck_out_tongue sunglasses sunny sweat \
    sweat_smile test_tube thumbsdown thumbsup triangular_flag_on_post trophy truck turtle unamused \
    unicorn unlock upside_down_face wastebasket wave weary whale wink worried wrench x \
    yellow_circle yum zap zipper_mouth_face zzz";

/// A replacement for the word at the cursor.
#[derive(Clone, Debug, Serialize)]
pub struct Completion {
    /// The text to insert.
    pub text: String,
    /// A full name, a title or the name of an emoji; may be empty.
    pub detail: String,
}

fn escape(text: &str) -> String {
    text.replace('!', "!!")
        .replace('%', "!%")
        .replace('_', "!_")
}

/// Returns the condition that a column contains a text. SQL folds only ASCII, so other letters match
/// as typed and capitalised.
fn contains(column: &str, text: &str) -> Statement {
    let first = text.chars().take(1).flat_map(char::to_uppercase);
    let capitalized: String = first.chain(text.chars().skip(1)).collect();
    let [typed, capitalized] =
        [text, &capitalized].map(|it| format!("%{}%", escape(it).to_ascii_lowercase()));
    let condition =
        format!("(lower({column}) LIKE $1 ESCAPE '!' OR lower({column}) LIKE $2 ESCAPE '!')");
    sql!(condition, typed, capitalized)
}

fn complete_emoji(text: &str) -> Vec<Completion> {
    let mut names = vec![text];
    names.extend(
        EMOJI
            .split(' ')
            .filter(|name| name.contains(text) && *name != text),
    );
    names.sort_by_key(|name| !name.starts_with(text));
    let complete = |name: &str| {
        Some(Completion {
            text: emoji(name)?,
            detail: name.to_owned(),
        })
    };
    names
        .into_iter()
        .filter_map(complete)
        .take(COMPLETIONS)
        .collect()
}

/// Returns the condition that the issue `i` is in the repository and of a kind that the viewer may read.
fn is_readable(viewer: &Viewer, repository: &Repository) -> Statement {
    let mut kinds = vec![false, true];
    kinds.retain(|it| authorize(viewer, repository, Kind::of(*it), Action::Read).is_ok());
    is_in(
        sql!("i.repository_id = $1 AND i.is_pull + 0", repository.key),
        kinds,
    )
}

/// Returns a query for some columns of the newest issues `i` that the viewer may read.
fn select_newest(columns: &str, viewer: &Viewer, repository: &Repository) -> Statement {
    concat([
        sql!(format!("SELECT {columns} FROM issues i WHERE")),
        is_readable(viewer, repository),
        sql!("ORDER BY i.number DESC LIMIT $1", COMPLETED_ISSUES),
    ])
}

impl Tracker {
    /// Completes a word that begins with `@`, `#` or `:`. The participants of the issue `number` come first.
    #[boxed::future]
    pub async fn complete(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        number: u32,
        word: &str,
    ) -> Result<Vec<Completion>> {
        authorize_any(viewer, repository, Action::Read)?;
        let text: String = word
            .chars()
            .skip(1)
            .filter(|c| !c.is_control())
            .take(NAME_CHARS)
            .collect();
        let rows = match word.chars().next() {
            Some('@') => {
                let teams = self.matching_teams(viewer, repository, &text).await?;
                let mut rows = self
                    .matching_users(viewer, repository, number, &text)
                    .await?;
                rows.truncate(COMPLETIONS - teams.len().min(COMPLETIONS / 4));
                rows.extend(teams);
                rows
            }
            Some('#') => self.matching_issues(viewer, repository, &text).await?,
            Some(':') => return Ok(complete_emoji(&text.to_lowercase())),
            _ => Vec::new(),
        };
        let complete = |(name, detail)| Completion {
            text: format!("{}{name}", &word[..1]),
            detail,
        };
        Ok(rows.into_iter().take(COMPLETIONS).map(complete).collect())
    }

    async fn matching_users(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        number: u32,
        text: &str,
    ) -> Result<Vec<(String, String)>> {
        let takes_part = concat([
            sql!(
                "u.id IN (SELECT t.actor_id FROM issues i JOIN issue_timeline t ON t.issue_id = i.id WHERE"
            ),
            is_readable(viewer, repository),
            sql!(
                "AND i.number = $1 AND t.source_issue_id IS NULL AND t.source_repository_id IS NULL",
                number
            ),
            sql!(
                "UNION SELECT i.author_id FROM issues i WHERE i.number = $1 AND",
                number
            ),
            is_readable(viewer, repository),
            sql!(")"),
        ]);
        let [issues, pulls] = Kind::ALL.map(|kind| is_granted(repository, kind));
        let has_access = match is_insider(viewer, repository) {
            true => concat([issues, sql!("OR"), pulls]),
            false => sql!("u.id = $1", repository.owner.id),
        };
        let query = concat([
            sql!("SELECT u.name, u.full_name FROM users u WHERE u.is_active = 1 AND ("),
            has_access,
            sql!("OR"),
            takes_part.clone(),
            sql!("OR u.id IN ("),
            select_newest("i.author_id", viewer, repository),
            sql!(")) AND"),
            visible_accounts(viewer),
            sql!("AND"),
            contains("u.name || ' ' || u.full_name", text),
            sql!(
                "ORDER BY u.name_key = $1 DESC, u.name_key LIKE $2 ESCAPE '!' DESC,",
                text.to_lowercase(),
                format!("{}%", escape(text).to_lowercase())
            ),
            takes_part,
            sql!("DESC, u.name_key LIMIT $1", COMPLETIONS),
        ]);
        Ok(self.db.fetch_all(query).await?)
    }

    async fn matching_teams(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        text: &str,
    ) -> Result<Vec<(String, String)>> {
        if !sees_teams(viewer, repository) {
            return Ok(Vec::new());
        }
        let select = "SELECT o.name || '/' || t.name AS name, t.description FROM teams t \
             JOIN users o ON o.id = t.organization_id WHERE t.organization_id = $1 AND";
        let query = concat([
            sql!(select, repository.owner.id),
            visible_teams(viewer),
            sql!("AND"),
            contains("o.name || '/' || t.name", text),
            sql!("ORDER BY t.name_key LIMIT $1", COMPLETIONS),
        ]);
        Ok(self.db.fetch_all(query).await?)
    }

    async fn matching_issues(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        text: &str,
    ) -> Result<Vec<(String, String)>> {
        const COLUMNS: &str = "i.number, i.title, i.is_closed, i.updated";
        let number = text.parse::<u32>().unwrap_or(0);
        let query = concat([
            sql!("SELECT CAST(n.number AS TEXT) AS name, n.title FROM (SELECT * FROM ("),
            select_newest(COLUMNS, viewer, repository),
            sql!(
                format!(") AS newest UNION SELECT {COLUMNS} FROM issues i WHERE i.number = $1 AND"),
                number
            ),
            is_readable(viewer, repository),
            sql!(") AS n WHERE"),
            contains("CAST(n.number AS TEXT) || ' ' || n.title", text),
            sql!(
                "ORDER BY n.number = $1 DESC, n.is_closed, n.updated DESC, n.number DESC LIMIT $2",
                number,
                COMPLETIONS
            ),
        ]);
        Ok(self.db.fetch_all(query).await?)
    }
}
