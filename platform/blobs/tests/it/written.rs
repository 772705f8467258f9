//! Parsing content before it is staged.

use platform_blobs::{Config, Expected, WrittenContent};
use platform_resources::{Disk, DiskConfig};

use crate::world::{World, content, options};

#[tokio::test]
async fn scattered_reads_return_the_content_and_fetch_it_only_a_few_times() {
    let (world, content) = (World::new().await, content(1, 10 << 20));
    let disk = Disk::new(DiskConfig {
        directory: std::env::temp_dir(),
        ..DiskConfig::default()
    });
    let (blobs, metrics) = world.instance(Config {
        disk,
        ..Config::default()
    });
    let mut writer = blobs
        .writer(&options(), &Expected::default())
        .await
        .unwrap();
    writer.write(content.clone()).await.unwrap();
    let written = WrittenContent::new(&blobs, writer.finish().await.unwrap());
    let read = move || {
        let mut buffer = vec![0; 100_000];
        for step in 0..1000 {
            let offset = step * 3_900_001 % (content.len() - buffer.len());
            written.read_exact_at(&mut buffer, offset as u64).unwrap();
            assert!(content[offset..].starts_with(&buffer), "{offset}");
        }
        assert!(
            written
                .read_exact_at(&mut buffer, content.len() as u64 - 1)
                .is_err()
        );
    };
    tokio::task::spawn_blocking(read).await.unwrap();
    assert!(metrics.fetched_bytes.get() < 60 << 20);
}
