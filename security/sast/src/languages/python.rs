//! The tables of Python.

use super::{Input, Sink, Tables, names, sink};
use crate::rules::Class;
use crate::value::{ALL, HTML, OPERAND, PASSWORD, SQL};

pub(super) fn tables() -> Tables {
    let sources = "(flask.|quart.|self.)?request.(args|form|values|json|get_json|data|get_data
        |cookies|headers|files|GET|POST|body|COOKIES|FILES|query_params|path_params|query_string)";
    let propagators =
        "str bytes list json.loads base64.*decode ~unquote(_plus)? io.(Bytes|String)IO
        os.path.(join|abspath|normpath|realpath) pathlib.Path textwrap.dedent zlib.decompress";
    let safe = r"int float bool len uuid.UUID ~(escape|quote|sanitize)_\w+ psycopg2?.sql.*";
    Tables {
        sources: names(sources),
        propagators: names(propagators),
        sanitizers: vec![
            (ALL, names(safe)),
            (Class::Command.bit(), names("(shlex|pipes).(quote|join)")),
            (Class::Xss.bit(), names("~escape bleach.clean")),
            (
                Class::Path.bit(),
                names("~(basename|secure_filename|safe_join) *Path.name"),
            ),
        ],
        sinks: sinks(),
    }
    .with(web_sinks())
}

/// Returns the sinks of outgoing requests, redirects and the setup of a web application.
fn web_sinks() -> Vec<Sink> {
    let clients = "(requests|httpx|aiohttp)(.(Session|(Async)?Client|ClientSession))?";
    vec![
        sink(
            Class::Ssrf,
            &format!("{clients}.(get|post|put|patch|delete|head)"),
        ),
        sink(
            Class::Ssrf,
            &format!("{clients}.(request|stream) urllib3.*request"),
        )
        .input(Input::Argument(1)),
        sink(Class::Ssrf, "~(urlopen|urlretrieve) urllib.request.Request"),
        sink(
            Class::Redirect,
            "~(redirect|HttpResponse(Permanent)?Redirect|RedirectResponse)",
        ),
        sink(Class::Xxe, "~(XMLParser|iterparse)").when("resolve_entities=True"),
        sink(Class::Xxe, "~(XMLParser|iterparse)")
            .when("load_dtd=True")
            .when("no_network=False"),
        sink(Class::Xxe, "*.setFeature")
            .when("~feature_external_ges")
            .when("True"),
        sink(
            Class::Debug,
            "~(app|application|Flask|create_app).run ~(FastAPI|Starlette)",
        )
        .when("debug=True"),
        sink(
            Class::Debug,
            "settings.DEBUG= ~(app|Flask).(debug|config.DEBUG)=",
        )
        .when("True"),
        sink(Class::JwtKey, "~jwt.(encode|decode)").input(Input::Argument(1)),
        sink(Class::JwtKey, "*.config.JWT_SECRET_KEY="),
    ]
}

fn sinks() -> Vec<Sink> {
    let processes = "subprocess.(run|call|check_call|check_output|Popen)";
    let shells = "os.(system|popen) subprocess.get(status)?output asyncio.create_subprocess_shell";
    let queries = "*.(execute|executemany|executescript|exec_driver_sql|raw|fetch|fetchrow|query)
        pandas.read_sql(_query)?";
    let databases = "(?i:*(cursor|cur|conn|connection|connect|db)).execute(many|script)?
        sqlalchemy.~text ~objects.raw ~RawSQL";
    let loaders = "(_?pickle|cPickle|dill|cloudpickle|marshal).loads? jsonpickle.decode
        pandas.read_pickle yaml.unsafe_load";
    let pages = "flask.(make_response|Response) ~(HttpResponse|HTMLResponse|mark_safe)";
    let files = "open (io|os|codecs).open os.(remove|unlink|rmdir|listdir|rename) flask.send_file
        shutil.(rmtree|copy|copyfile|move) (fastapi|starlette).*FileResponse *.files*.save";
    let hashes = "hashlib.(md5|sha1|sha224|sha256|sha384|sha512)(.update)?";
    let ciphers = "Crypto*.(DES|DES3|ARC2|ARC4|Blowfish).new ~algorithms.(TripleDES|ARC4|Blowfish)";
    let clients = "(requests|httpx).* ~session.(get|post|put|patch|delete|request)";
    vec![
        sink(Class::Sql, queries).needs(SQL),
        sink(Class::Sql, "*.(where|filter|having)").needs(OPERAND),
        sink(Class::Sql, databases),
        sink(Class::Command, shells),
        sink(Class::Command, processes).when("shell=True"),
        sink(Class::Command, processes)
            .input(Input::CommandLine)
            .unless("*.split"),
        sink(
            Class::Code,
            "eval exec flask.render_template_string jinja2.Template",
        ),
        sink(Class::Deserialization, loaders),
        sink(Class::Deserialization, "yaml.load")
            .unless("*Loader* Loader=*")
            .fix("yaml.load(", "yaml.safe_load("),
        sink(Class::Deserialization, "yaml.load(_all)?").when("*yaml.C?(Unsafe)?Loader"),
        sink(Class::Xss, pages),
        sink(Class::Xss, "return ~Markup").needs(HTML),
        sink(Class::Path, files),
        sink(Class::Path, "*.((read|write)_(text|bytes)|unlink)").input(Input::Receiver),
        sink(Class::PasswordHash, hashes)
            .needs(PASSWORD)
            .unless("usedforsecurity=False"),
        sink(Class::Cipher, ciphers),
        sink(Class::Ecb, "*.new").when("*.MODE_ECB"),
        sink(Class::Ecb, "~modes.ECB"),
        sink(Class::Tls, clients)
            .when("verify=False")
            .fix("verify=False", "verify=True"),
        sink(Class::Tls, "ssl._create_unverified_context"),
        sink(Class::Tls, "*.verify_mode=").when("ssl.CERT_NONE"),
    ]
}
