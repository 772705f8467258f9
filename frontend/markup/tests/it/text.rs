use encoding_rs::{EUC_KR, GBK, ISO_2022_JP, SHIFT_JIS, UTF_8, WINDOWS_1251, WINDOWS_1252};
use frontend_markup::text::{decode, decode_labelled};

#[test]
fn legacy_encodings_are_detected() {
    for (encoding, text) in [
        (UTF_8, "Grüße, 世界"),
        (WINDOWS_1252, "Un café très serré, à côté de la fenêtre."),
        (WINDOWS_1251, "Это обычный текст на русском языке."),
        (SHIFT_JIS, "これは日本語で書かれた文章です。"),
        (ISO_2022_JP, "これは日本語で書かれた文章です。"),
        (GBK, "这是一个用简体中文写的说明文件。"),
        (EUC_KR, "이것은 한국어로 작성된 문서입니다."),
    ] {
        let text = format!("{}{text}\n", "// ASCII\n".repeat(10_000));
        let (bytes, _, _) = encoding.encode(&text);
        let decoded = decode(&bytes).unwrap();
        assert_eq!(
            (decoded.encoding, decoded.text == text),
            (encoding.name(), true)
        );
    }
}

#[test]
fn unicode_is_decoded_with_and_without_a_byte_order_mark() {
    for text in ["# Wide\r\n", "一つ目の行\n二つ目の行\n"] {
        let marked = format!("\u{feff}{text}");
        let mut files: Vec<Vec<u8>> = vec![
            marked.clone().into_bytes(),
            marked
                .chars()
                .flat_map(|one| u32::from(one).to_le_bytes())
                .collect(),
            marked
                .chars()
                .flat_map(|one| u32::from(one).to_be_bytes())
                .collect(),
        ];
        for source in [text, &marked] {
            files.push(source.encode_utf16().flat_map(u16::to_le_bytes).collect());
            files.push(source.encode_utf16().flat_map(u16::to_be_bytes).collect());
        }
        for file in files {
            assert_eq!(decode(&file).unwrap().text, text, "{file:?}");
        }
    }
}

#[test]
fn one_stray_byte_does_not_garble_utf8() {
    let bytes = ["Größe, Übung, Öl ".as_bytes(), b"\xff"].concat();
    assert_eq!(decode(&bytes).unwrap().text, "Größe, Übung, Öl \u{fffd}");
}

#[test]
fn binary_files_are_not_text() {
    let files: [&[u8]; 4] = [
        b"GIF89a\x01\0\x01\0\0\0\0;",
        b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR",
        b"\xff\xfe\x01\0\0\0",
        &[0; 64],
    ];
    for bytes in files {
        assert_eq!(decode(bytes), None, "{bytes:?}");
    }
}

#[test]
fn a_label_is_followed_unless_it_is_wrong() {
    assert_eq!(decode_labelled(b"\xa4", Some(b"ISO-8859-15")), "€");
    assert_eq!(
        decode_labelled(b"caf\xe9 noir", Some(b"UTF-8")),
        "café noir"
    );
    for label in ["nonsense", "UTF-16"] {
        assert_eq!(
            decode_labelled("café".as_bytes(), Some(label.as_bytes())),
            "café"
        );
    }
}
