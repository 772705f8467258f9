//! The tables of Rust.

use super::{Input, Sink, Tables, names, sink};
use crate::rules::Class;
use crate::value::{ALL, HTML, PASSWORD, SQL};

pub(super) fn tables() -> Tables {
    let propagators = "format! concat! Some Ok ~(String|PathBuf).(new|from|from_utf8(_lossy)?)
        ~Path.new urlencoding.decode";
    let safe = "*.(parse|len|count|map) ~(escape|quote|sanitize)*";
    let queries = "~(query|query_as|query_one|query_row|query_scalar|execute|execute_batch
        |batch_execute|prepare|simple_query)";
    let databases = "sqlx.(query|query_as|query_scalar|raw_sql) ~sql_query";
    let code = "~Engine(.new)?.(eval|eval_expression|run) ~Lua(.new)?.load ~Tera.one_off";
    let decoders = "rkyv.(archived_root|access_unchecked|from_bytes_unchecked) abomonation.decode";
    let files = "~fs.(read|read_to_string|read_dir|write|remove_file|remove_dir_all|copy|rename)
        ~(File|NamedFile).(open|open_async|create) ~OpenOptions.*.open";
    let hashes = "md5.compute ~(Md5|Sha1|Sha256|Sha512).(digest|new.(chain_)?update)";
    let ciphers = "~(Des|TdesEde[23]|Rc2|Rc4|Blowfish).new(_from_slice)? ~Cipher.(des_*|rc4|bf_*)";
    Tables {
        sources: names("~HttpRequest.(query_string|match_info|headers|cookie)"),
        propagators: names(propagators),
        sanitizers: vec![
            (ALL, names(safe)),
            (
                Class::Xss.bit(),
                names("html_escape.encode* ammonia.clean*"),
            ),
            (Class::Path.bit(), names("*.file_name")),
        ],
        sinks: vec![
            sink(Class::Sql, queries).needs(SQL),
            sink(Class::Sql, databases),
            sink(Class::Command, "~Command.new(*.args?)?").input(Input::CommandLine),
            sink(Class::Code, code),
            sink(Class::Deserialization, decoders),
            sink(Class::Xss, "~(Html|RawHtml|PreEscaped)(.new)?"),
            sink(Class::Xss, "~(HttpResponse|Response).*.body").needs(HTML),
            sink(Class::Path, files),
            sink(Class::PasswordHash, hashes).needs(PASSWORD),
            sink(Class::Cipher, ciphers),
            sink(Class::Ecb, "~Cipher.aes_*_ecb ecb.(En|De)cryptor.new*"),
            sink(Class::Tls, "*.danger_accept_invalid_(certs|hostnames)")
                .when("true")
                .fix("_certs(true)", "_certs(false)"),
            sink(Class::Tls, "*.set_verify").when("~SslVerifyMode.NONE"),
        ],
    }
    .with(web_sinks())
}

/// Returns the sinks of outgoing requests, redirects and the setup of a web application.
fn web_sinks() -> Vec<Sink> {
    vec![
        sink(
            Class::Ssrf,
            "(reqwest(.blocking)?|ureq|reqwest.*Client*).(get|post|put|delete|head)",
        ),
        sink(Class::Redirect, "~Redirect.(to|temporary|permanent)"),
        sink(Class::JwtKey, "~(En|De)codingKey.from_secret"),
    ]
}
