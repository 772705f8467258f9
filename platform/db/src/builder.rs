use storage_node_api::metadata::Statement;

use crate::ToValue;
use crate::sql_text::append_renumbered;

/// The longest list that is padded.
const MAX_PADDED: usize = 64;

/// Assembles a statement from fragments, each of which numbers its own placeholders from `$1`.
#[derive(Clone, Debug)]
pub struct SqlBuilder(Statement);

impl SqlBuilder {
    /// Starts with the first fragment.
    pub fn new(fragment: Statement) -> Self {
        Self(fragment)
    }

    /// Appends a space and a fragment.
    pub fn push(&mut self, fragment: Statement) -> &mut Self {
        self.0.sql.push(' ');
        append_renumbered(&mut self.0.sql, &fragment.sql, self.0.params.len());
        self.0.params.extend(fragment.params);
        self
    }

    /// Appends `prefix IN (…)`, as in `push_in("AND id", &ids)`. An empty list matches no row. Do not
    /// use it for `NOT IN`, where an empty list would match no row either.
    pub fn push_in<T: ToValue>(
        &mut self,
        prefix: &str,
        values: impl IntoIterator<Item = T>,
    ) -> &mut Self {
        let mut params: Vec<_> = values.into_iter().map(|value| value.to_value()).collect();
        // Each length is another statement for the database to compile, so lists of ids repeat one to share a few lengths.
        if let count @ 5..=MAX_PADDED = params.len()
            && let Some(id) = params[0].as_integer()
        {
            params.resize(count.next_power_of_two(), id.to_value());
        }
        self.push_exact_in(prefix, params)
    }

    /// Like [`push_in`](Self::push_in), with exactly one parameter for each value.
    pub fn push_exact_in(
        &mut self,
        prefix: &str,
        params: Vec<storage_node_api::metadata::Value>,
    ) -> &mut Self {
        let list = match params.len() {
            0 => "NULL".to_owned(),
            count => placeholders(count),
        };
        self.push(Statement::new(format!("{prefix} IN ({list})"), params))
    }

    /// Appends a query in parentheses.
    pub fn push_subquery(&mut self, mut query: Statement) -> &mut Self {
        query.sql = format!("({})", query.sql);
        self.push(query)
    }

    /// Appends `VALUES (…), (…)`. There must be at least one row.
    pub fn push_values<R: IntoIterator<Item: ToValue>>(
        &mut self,
        rows: impl IntoIterator<Item = R>,
    ) -> &mut Self {
        for (index, row) in rows.into_iter().enumerate() {
            let params: Vec<_> = row.into_iter().map(|value| value.to_value()).collect();
            let separator = if index == 0 { "VALUES" } else { "," };
            let sql = format!("{separator} ({})", placeholders(params.len()));
            self.push(Statement::new(sql, params));
        }
        self
    }

    /// Returns the statement so far.
    pub fn build(&self) -> Statement {
        self.0.clone()
    }
}

fn placeholders(count: usize) -> String {
    let all: Vec<_> = (1..=count).map(|number| format!("${number}")).collect();
    all.join(", ")
}
