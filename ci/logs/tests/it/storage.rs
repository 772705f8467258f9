use std::time::Duration;

use ci_engine::{Conclusion, Config, Engine};
use ci_logs::limits::{JOB_SUMMARIES, ROW_BYTES};
use ci_logs::{LogError, Row};
use ci_protocol::extension::{
    Annotation, MAX_ANNOTATION_BYTES, MAX_ANNOTATIONS, MAX_SUMMARY_BYTES,
};
use futures_util::TryStreamExt;
use runtime::Timestamp;

use crate::ci_logs::{count, rows, running, start};

const FOREVER: Duration = Duration::from_secs(24 * 60 * 60);

#[tokio::test]
async fn appending_is_idempotent_and_continues_on_any_frontend() {
    let (h, first) = start(|_| {}).await;
    let server = h.forge.add_frontend("second").await;
    let second = crate::ci_logs::logs(&Engine::new(server.frontend.state(), Config::default()));
    let (_, _, job) = running(&h).await;
    let cases = [
        ("a gap at the start", 1..2, false, Some(0)),
        ("the first rows", 0..3, false, Some(3)),
        ("the same again", 0..3, false, Some(3)),
        ("an overlap", 2..5, false, Some(5)),
        ("a last row after a gap", 6..7, true, Some(5)),
        ("the missing rows", 5..7, false, Some(7)),
        ("the end without rows", 7..7, true, Some(7)),
        ("the end again", 5..7, true, Some(7)),
        ("rows after the end", 7..8, false, None),
    ];
    for ((case, range, is_last, expected), logs) in
        cases.into_iter().zip([&first, &second].into_iter().cycle())
    {
        let stored = match logs
            .append(&job, range.start, &rows(range, 1), is_last)
            .await
        {
            Err(LogError::Complete) => None,
            result => Some(result.unwrap()),
        };
        assert_eq!(stored, expected, "{case}");
    }
    let excerpt = second.read(&job, 0, usize::MAX).await.unwrap();
    assert_eq!(
        (excerpt.rows, excerpt.total, excerpt.is_complete),
        (rows(0..7, 1), 7, true)
    );
    first.wait(&job, 7, FOREVER).await.unwrap();

    let (_, task, job) = running(&h).await;
    let both = rows(0..2, 1);
    first.wait(&job, 0, Duration::from_millis(1)).await.unwrap();
    let reading = async {
        second.wait(&job, 0, FOREVER).await.unwrap();
        second.read(&job, 0, 9).await.unwrap()
    };
    let (excerpt, one, other) = tokio::join!(
        reading,
        first.append(&job, 0, &both, false),
        second.append(&job, 0, &both, false)
    );
    assert_eq!((excerpt.rows, one.unwrap(), other.unwrap()), (both, 2, 2));
    let (waited, ()) = tokio::join!(
        second.wait(&job, 2, FOREVER),
        h.finish(&task, Conclusion::Success)
    );
    waited.unwrap();
}

#[tokio::test]
async fn a_large_log_moves_to_blobs_and_is_read_in_ranges() {
    let (h, logs) = start(|_| {}).await;
    let (run, _, job) = running(&h).await;
    for range in [
        0..100,
        100..101,
        101..150,
        150..1400,
        1400..1401,
        1401..1410,
        1410..1411,
    ] {
        assert_eq!(
            logs.append(&job, range.start, &rows(range.clone(), 1000), false)
                .await
                .unwrap(),
            range.end
        );
    }
    assert_eq!(count(&h, "ci_log_parts WHERE holder IS NOT NULL").await, 4);
    assert_eq!(count(&h, "ci_log_parts WHERE holder IS NULL").await, 3);
    for is_lost in [false, true] {
        // The runner falls silent, and is first suspected and then given up.
        for _ in (0..2).filter(|_| is_lost) {
            h.clock.advance(Duration::from_secs(150));
            h.reload(&run).await;
        }
        for (from, limit, expected) in [
            (0, 1, 0..1),
            (149, 600, 149..749),
            (1399, 50, 1399..1411),
            (1411, 5, 0..0),
        ] {
            let excerpt = logs.read(&job, from, limit).await.unwrap();
            assert_eq!((excerpt.total, excerpt.is_complete), (1411, is_lost));
            assert!(excerpt.rows == rows(expected, 1000), "from {from}");
        }
    }
    assert_eq!(count(&h, "ci_log_parts WHERE holder IS NULL").await, 0);
    assert!((1000..1100).contains(&logs.read(&job, 0, usize::MAX).await.unwrap().rows.len()));
    let pieces: Vec<_> = logs.download(&job).try_collect().await.unwrap();
    let text = String::from_utf8(pieces.concat()).unwrap();
    assert_eq!(text.lines().count(), 1411);
    assert!(text.ends_with(&format!("\n1970-01-01T00:00:02.410Z {:1000}\n", 1410)));
}

#[tokio::test]
async fn rows_and_logs_are_bounded() {
    let (h, logs) = start(|config| config.max_log_bytes = 300_000).await;
    let (_, _, job) = running(&h).await;
    let (long, cut) = ("é".repeat(ROW_BYTES), "é".repeat(ROW_BYTES / 2) + "…");
    let cases = [
        ("", ""),
        (" a\0b\r\n", " a\u{fffd}b"),
        ("a\nb\rc", "a\\nb\rc"),
        (&long, &cut),
    ];
    let row = |text: &str| Row {
        time: Timestamp(5),
        text: text.to_owned(),
    };
    logs.append(&job, 0, &cases.map(|case| row(case.0)), false)
        .await
        .unwrap();
    assert!(logs.read(&job, 0, 9).await.unwrap().rows == cases.map(|case| row(case.1)));
    for _ in 0..2 {
        let result = logs.append(&job, 4, &rows(4..100, 1000), false).await;
        assert!(
            matches!(result, Err(LogError::TooLarge(300_000))),
            "{result:?}"
        );
    }
    let excerpt = logs.read(&job, 41, 9).await.unwrap();
    assert_eq!((excerpt.total, excerpt.is_complete), (42, true));
    assert_eq!(
        excerpt.rows[0].text,
        "##[error]The job's log exceeded its limit of 300000 bytes."
    );
}

#[tokio::test]
async fn annotations_and_summaries_are_replaced_and_bounded() {
    let (h, logs) = start(|_| {}).await;
    let (run, _, job) = running(&h).await;
    let annotation = |message: String| Annotation {
        message,
        line: Some(3),
        ..Annotation::default()
    };
    logs.set_annotations(&job, &vec![annotation("\0".repeat(9999)); 60])
        .await
        .unwrap();
    let expected = (job.id, annotation(" ".repeat(MAX_ANNOTATION_BYTES)));
    assert!(logs.annotations(run.id).await.unwrap() == vec![expected; MAX_ANNOTATIONS]);
    logs.set_annotations(&job, &[annotation("one".into())])
        .await
        .unwrap();
    assert_eq!(
        logs.annotations(run.id).await.unwrap(),
        [(job.id, annotation("one".into()))]
    );

    let (_, _, other) = running(&h).await;
    for (job, number, text) in [
        (&job, 2, "old"),
        (&other, 7, "first"),
        (&job, 1, "second"),
        (&job, 2, "third"),
    ] {
        logs.add_summary(job, number, text).await.unwrap();
    }
    let summaries = logs.summaries(&[other.id, job.id]).await.unwrap();
    assert_eq!(
        Vec::from_iter(summaries.iter().map(|it| &it.1)),
        ["first", "second", "third"]
    );
    for number in 3..=JOB_SUMMARIES as u32 {
        logs.add_summary(&job, number, "more").await.unwrap();
    }
    for (number, text) in [
        (99, "one too many".to_owned()),
        (1, "x".repeat(MAX_SUMMARY_BYTES + 1)),
    ] {
        assert!(matches!(
            logs.add_summary(&job, number, &text).await,
            Err(LogError::Invalid(_))
        ));
    }
}
