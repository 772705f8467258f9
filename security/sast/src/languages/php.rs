//! The tables of PHP.

use scan_core::Severity;

use super::{Input, Sink, Tables, names, sink};
use crate::rules::Class;
use crate::value::{ALL, HTML, OPERAND, PASSWORD, SQL, URL};

pub(super) fn tables() -> Tables {
    let sources = "[$]_(GET|POST|REQUEST|COOKIE) [$]_FILES.*.name
        [$]_SERVER.(HTTP_(USER_AGENT|REFERER|X_*)|QUERY_STRING|REQUEST_URI|PHP_SELF|PATH_INFO)
        ([$]?[rR]equest|[$]req|[$]this.request).(input|query|post|get|all|request|cookies?|headers?|json
        |getContent|get(Query)?Params?|getParsedBody|getGet|getPost|getVar)";
    let propagators =
        "[lr]?trim (mb_)?(strto(lower|upper)|substr) ucfirst v?sprintf implode join explode strval
        (raw)?urldecode base64_decode json_decode stripslashes wp_unslash realpath dirname nl2br";
    let safe =
        "intval floatval absint count strlen time *.(getInt|getBoolean|getDigits) *escape_string
        ~(esc_|sanitize|quote|escape)* [$]wpdb.(prepare|prefix)";
    Tables {
        sources: names(sources),
        propagators: names(propagators),
        sanitizers: vec![
            (ALL, names(safe)),
            (
                Class::Xss.bit(),
                names("htmlspecialchars htmlentities strip_tags"),
            ),
            (URL, names("[$]_SERVER.(REQUEST_URI|PHP_SELF|HTTP_REFERER)")),
            (Class::Path.bit(), names("[$]_FILES.*.name")),
        ],
        sinks: sinks(),
    }
}

fn sinks() -> Vec<Sink> {
    let queries =
        "*.(query|exec|execute|prepare|select|statement|executeQuery|executeStatement|createQuery
        |fetch*|get_(results|row|var|col))";
    let databases = "mysql_query DB.(select|statement|raw|unprepared|insert|update|delete)
        *.(where|orWhere|orderBy|having|select|groupBy)Raw
        (?i:~[$]?(pdo|db|dbh|conn|mysqli|wpdb))(.new)?.(query|exec|prepare|multi_query)";
    let procedural = "mysqli_(query|multi_query|real_query|prepare) pg_query sqlsrv_query";
    let files = "file_(get|put)_contents fopen readfile file unlink rmdir scandir copy rename highlight_file
        include response.(download|file) BinaryFileResponse.new";
    let clients = "curl_init get_headers fsockopen CURLOPT_URL= wp_remote_(get|post)
        (Http|Client.new).(get|post|put|delete|head)";
    let redirects = "header redirect(.to|.away)? Redirect.(to|away) RedirectResponse.new [$]this.redirect wp_redirect";
    let (ciphers, second) = ("openssl_(en|de)crypt", Input::Argument(1));
    vec![
        sink(Class::Sql, queries).needs(SQL),
        sink(Class::Sql, "*.(where|andWhere|orWhere)").needs(OPERAND),
        sink(Class::Sql, databases),
        sink(Class::Sql, procedural).input(second),
        sink(
            Class::Command,
            "system exec shell_exec passthru popen proc_open Process.fromShellCommandline",
        ),
        sink(Class::Code, "eval Blade.render *.createTemplate"),
        sink(Class::Deserialization, "unserialize"),
        sink(Class::Xss, "echo die exit printf"),
        sink(Class::Xss, "response Response.new *.getBody.write").needs(HTML),
        sink(Class::Path, files),
        sink(Class::Path, "move_uploaded_file copy rename").input(second),
        sink(Class::Ssrf, clients),
        sink(Class::Ssrf, "curl_setopt")
            .when("CURLOPT_URL")
            .input(Input::Argument(2)),
        sink(Class::Ssrf, "*.request")
            .when("GET POST PUT DELETE HEAD")
            .input(second),
        sink(Class::Redirect, redirects),
        sink(
            Class::Xxe,
            "simplexml_load_(string|file) SimpleXMLElement.new *.(loadXML|load)",
        )
        .when("*LIBXML_NOENT*"),
        sink(Class::Debug, "ini_set define")
            .when("display_errors WP_DEBUG")
            .when("(?i:1|on|true)")
            .at_most(Severity::Low),
        sink(Class::JwtKey, "JWT.(encode|decode)").input(second),
        sink(Class::JwtKey, "Key.new").when("HS(256|384|512)"),
        sink(Class::PasswordHash, "md5 sha1 hash")
            .input(Input::AllArguments)
            .needs(PASSWORD),
        sink(Class::Cipher, ciphers).when("(?i:(des|des3|rc2|rc4|bf)(-*)?)"),
        sink(Class::Ecb, ciphers).when("(?i:*-ecb)"),
        sink(Class::Tls, "curl_setopt")
            .when("CURLOPT_SSL_VERIFY(PEER|HOST)")
            .when("(?i:false|0)"),
        sink(Class::Tls, "(CURLOPT_SSL_VERIFYPEER|verify_peer)=").when("(?i:false|0)"),
    ]
}
