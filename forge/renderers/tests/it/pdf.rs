use crate::{Project, assert_contains};

/// Returns a file whose pages each have a red square. `trailer` has further entries for its trailer.
fn pdf(pages: usize, trailer: &str) -> Vec<u8> {
    let kids: Vec<_> = (0..pages)
        .map(|index| format!("{} 0 R", index + 4))
        .collect();
    let drawing = "1 0 0 rg 10 10 50 50 re f";
    let mut objects = vec![
        "<< /Type /Catalog /Pages 2 0 R >>".to_owned(),
        format!(
            "<< /Type /Pages /Count {pages} /Kids [{}] >>",
            kids.join(" ")
        ),
        format!(
            "<< /Length {} >>\nstream\n{drawing}\nendstream",
            drawing.len()
        ),
    ];
    let page = "<< /Type /Page /Parent 2 0 R /MediaBox [0 0 200 300] /Contents 3 0 R >>";
    objects.extend(vec![page.to_owned(); pages]);
    let size = objects.len() + 1;
    let mut file = "%PDF-1.4\n".to_owned();
    let mut table = format!("xref\n0 {size}\n0000000000 65535 f \n");
    for (index, object) in objects.iter().enumerate() {
        table += &format!("{:010} 00000 n \n", file.len());
        file += &format!("{} 0 obj\n{object}\nendobj\n", index + 1);
    }
    let start = file.len();
    let end =
        format!("trailer\n<< /Size {size} /Root 1 0 R {trailer} >>\nstartxref\n{start}\n%%EOF\n");
    [file, table, end].concat().into_bytes()
}

fn first_image(page: &str) -> &str {
    let start = page.find("/alice/project/pdf/commit/").expect("an image");
    page[start..].split('"').next().expect("an address")
}

#[tokio::test(flavor = "multi_thread")]
async fn pages_are_images_that_only_readers_get() {
    let project = Project::new(&[
        ("paper.PDF", &pdf(12, "")),
        (".gitattributes", b"lfs/* filter=lfs -text\n"),
    ])
    .await;
    project.add(&[("lfs/scan.pdf", &pdf(1, ""))]).await;
    let expected = [
        "12 pages",
        "width=\"200\" height=\"300\" loading=\"lazy\"",
        ">Download<",
    ];
    let first = project.shows("/paper.PDF", &expected).await;
    assert_eq!(first.matches("<figure").count(), 10);
    let second = project
        .shows("/paper.PDF?page=2", &["id=\"page-12\""])
        .await;
    assert_eq!(second.matches("<figure").count(), 2);
    let in_lfs = project
        .shows("/lfs/scan.pdf", &["1 page<", "Git LFS"])
        .await;
    for address in [
        first_image(&first),
        first_image(&second),
        first_image(&in_lfs),
    ] {
        let image = project.browser.get(address).await;
        assert_eq!(image.header("content-type"), Some("image/svg+xml"));
        assert_contains(
            image.header("content-security-policy").unwrap(),
            &["sandbox"],
        );
        assert_contains(&image.text(), &["#ff0000"]);
        let anonymous = project.forge.get(address).await;
        assert_ne!(anonymous.status, 200);
    }
    let address = |number: &str| first_image(&first).replace("page=1", &format!("page={number}"));
    assert_contains(
        &project.browser.get(&address("13")).await.text(),
        &["no such page"],
    );
    assert_eq!(project.browser.get(&address("0")).await.status, 404);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_encrypted_or_damaged_file_says_so() {
    let key = "ab".repeat(32);
    let trailer = format!(
        "/ID [<00> <00>] /Encrypt << /Filter /Standard /V 1 /R 2 /P -1 /O <{key}> /U <{key}> >>"
    );
    let project = Project::new(&[("secret.pdf", &pdf(1, &trailer)), ("text.pdf", b"hello")]).await;
    project
        .shows("/secret.pdf", &["it is encrypted", "Download it"])
        .await;
    project
        .shows("/text.pdf", &["damaged or not a PDF", "Download it"])
        .await;
}
