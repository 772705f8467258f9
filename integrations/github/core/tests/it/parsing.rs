use domain::{AccountId, RepositoryKey, TeamId};
use github_core::search::{Range, parse};
use github_core::{NodeId, Time};

#[test]
fn node_ids_keep_their_form() {
    let key = RepositoryKey(7);
    for (id, text, repository) in [
        (NodeId::PullRequest(key, 2), "PR_Nzoy", Some(key)),
        (NodeId::Team(AccountId(7), TeamId(2)), "T_Nzoy", None),
        (
            NodeId::Ref(key, "refs/heads/a".into()),
            "REF_NzpyZWZzL2hlYWRzL2E",
            Some(key),
        ),
    ] {
        assert_eq!(
            (id.to_string().as_str(), id.repository()),
            (text, repository)
        );
        assert_eq!(NodeId::parse(text), Some(id));
    }
    for text in [
        "", "PR", "PR_", "PR_Nw", "R_Nzoy", "X_Nzoy", "PR_!", "REF_NzoA",
    ] {
        assert_eq!(NodeId::parse(text), None, "{text}");
    }
}

#[test]
fn a_query_is_split_into_terms() {
    let query =
        r#"( crash f() ) (Label:a,"b, \"c\"" AND -is:open) NOT "x: y" fix: std::io https://a "OR""#;
    let terms = parse(query).unwrap().into_iter().map(|term| {
        let sign = if term.is_negated { "!" } else { "" };
        format!(
            "{sign}{}[{}]",
            term.qualifier.unwrap_or_default(),
            term.values.join("|")
        )
    });
    assert_eq!(
        terms.collect::<Vec<_>>().join(" "),
        r#"[crash] [f()] label[a|b, "c"] !is[open] ![x: y] [fix:] [std::io] [https://a] [OR]"#
    );
    for query in ["a OR b", "-(a b)", "NOT (a b)", "a\0", &"a ".repeat(65)] {
        assert_eq!(parse(query).unwrap_err().status(), 422, "{query}");
    }
}

#[test]
fn ranges_are_inclusive_and_a_date_is_a_whole_day() {
    let term = |value: &str| parse(&format!("key:{value}")).unwrap().remove(0);
    for (value, min, max) in [
        ("5", Some(5), Some(5)),
        (">5", Some(6), None),
        ("<5", None, Some(4)),
        ("2..*", Some(2), None),
        ("2..3", Some(2), Some(3)),
    ] {
        assert_eq!(term(value).numbers(), Ok(Range { min, max }));
    }
    assert_eq!(term(">1970-01-01").times().unwrap().min, Some(86_400));
    assert_eq!(term("<=1970-01-01").times().unwrap().max, Some(86_399));
    assert_eq!(
        term(">=1970-01-01T00:01:00Z").times().unwrap().min,
        Some(60)
    );
    assert!(term("=>5").numbers().is_err() && term("today").times().is_err());
    for text in [
        "1970-01-02",
        "1970-01-02T00:00:00",
        "1970-01-02T01:00:00 01:00",
    ] {
        assert_eq!(Time::parse(text), Some(Time(86_400)), "{text}");
    }
}
