//! The tables of JavaScript and TypeScript.

use super::{Input, Sink, Tables, names, sink};
use crate::rules::Class;
use crate::value::{ALL, HTML, OPERAND, PASSWORD, SQL, URL};

pub(super) fn tables() -> Tables {
    let sources =
        "(ctx.)?(req|request).(query|params|body|headers|cookies|files|originalUrl|nextUrl|url|json|formData|text)
        c.req.(query|param|json|header|parseBody)
        ctx.(query|params|headers|querystring) (window.|document.)?location.(hash|search|href)
        document.(URL|referrer)";
    let propagators = "String decodeURI(Component)? unescape atob JSON.parse Buffer.from
        (URL|URLSearchParams).new path.(join|resolve|normalize)";
    let safe = "Number parseInt parseFloat Boolean BigInt Math.* *.(length|map|indexOf|toFixed)
        ~(escape|sanitize|quote)* encodeURIComponent (?i:~(mysql*|sqlstring|db|pool|conn|connection)).format";
    Tables {
        sources: names(sources),
        propagators: names(propagators),
        sanitizers: vec![
            (ALL, names(safe)),
            (
                URL,
                names("~(req|request).(url|originalUrl|nextUrl) ~location.href document.URL"),
            ),
            (
                Class::Ssrf.bit(),
                names("~location.(hash|search) document.referrer"),
            ),
            (
                Class::Path.bit(),
                names("~basename *.files*.(path|filepath|tempFilePath)"),
            ),
        ],
        sinks: sinks(),
    }
    .with(web_sinks())
}

/// Returns the sinks of outgoing requests, redirects and the setup of a web application.
fn web_sinks() -> Vec<Sink> {
    let clients =
        "(node-|undici.)?fetch (axios|got|needle|superagent|ky)(.(get|post|put|patch|delete|head))?
        (https?|undici).(get|request) *.newPage.goto";
    let redirects =
        "(res|response|reply|ctx|c|(*.Next|Next)?Response|next/navigation).(status.)?redirect
        (window.|document.)?location.(href=|assign|replace) window.location=";
    vec![
        sink(Class::Ssrf, clients),
        sink(Class::Redirect, redirects).input(Input::AllArguments),
        sink(Class::Xxe, "~parseXml(String)?").when("*noent=true*"),
        sink(Class::Debug, "*.use").when("errorhandler"),
        sink(
            Class::JwtKey,
            "(jsonwebtoken|jwt).(sign|verify) jose.jwtVerify",
        )
        .input(Input::Argument(1)),
        sink(Class::JwtKey, "~SignJWT.new*.sign secretOrKey="),
    ]
}

fn sinks() -> Vec<Sink> {
    let whole = "~(req|request|ctx).(query|params|body|headers|cookies)";
    let queries = "*.(query|execute|exec|run|all|get|each|prepare|raw)";
    let databases = r"(?i:~(db|pool|conn|connection|sequelize)|*.create(Pool|Connection)).query
        *.\$(query|execute)RawUnsafe ~knex.raw *.(where|orderBy|having)Raw";
    let processes = "child_process.(spawn|execFile)(Sync)?";
    let code = "(window.|globalThis.)?eval vm.(runIn*Context|Script.new)
        (ejs|pug|handlebars).(render|compile)";
    let pages = "(res|response).(status.|set.)?send ctx.body= *.(inner|outer)HTML= __html=
        document.write(ln)? (\\$|jQuery).*html";
    let files = "fs(-extra|/promises|.promises)?.(readFile|writeFile|appendFile|readdir|unlink|rm
        |open|create(Read|Write)Stream)(Sync)? (res|response).(sendFile|download)";
    let ciphers = "~create(Cipher|Decipher)(iv)?";
    vec![
        sink(Class::Sql, queries).needs(SQL),
        sink(Class::Sql, "*.(where|andWhere|orWhere)").needs(OPERAND),
        sink(Class::Sql, databases).unless(whole),
        sink(Class::Command, "child_process.exec(Sync)? shelljs.exec"),
        sink(Class::Command, processes)
            .when("*shell=true*")
            .input(Input::AllArguments),
        sink(Class::Command, processes).input(Input::CommandLine),
        sink(Class::Code, code),
        sink(Class::Code, "Function(.new)?").input(Input::AllArguments),
        sink(
            Class::Deserialization,
            "node-serialize.unserialize funcster.deepDeserialize",
        ),
        // Objects are sent as JSON, and buffers as binary data.
        sink(Class::Xss, pages)
            .unless(&format!("{whole} ~(req|request).(body|files)* Buffer.from")),
        sink(Class::Xss, "(res|response).(write|end)").needs(HTML),
        sink(Class::Xss, "*.insertAdjacentHTML").input(Input::Argument(1)),
        sink(Class::Path, files).unless("(*,)?root([=,]*)?"),
        sink(
            Class::PasswordHash,
            "~createHash.update md5 sha1 *.(MD5|SHA1|SHA256)",
        )
        .needs(PASSWORD),
        sink(Class::Cipher, ciphers).when("(?i:(des|des3|rc2|rc4|bf|blowfish)(-*)?)"),
        sink(Class::Cipher, "*.(DES|TripleDES|RC4).encrypt"),
        sink(Class::Ecb, ciphers).when("(?i:*-ecb)"),
        sink(Class::Ecb, "mode=").when("*.mode.ECB"),
        sink(Class::Tls, "~rejectUnauthorized=")
            .when("false")
            .fix("rejectUnauthorized: false", "rejectUnauthorized: true"),
        sink(Class::Tls, "process.env.NODE_TLS_REJECT_UNAUTHORIZED=").when("0"),
    ]
}
