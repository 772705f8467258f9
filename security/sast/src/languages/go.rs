//! The tables of Go.

use scan_core::Severity;

use super::{Input, Sink, Tables, names, sink};
use crate::rules::Class;
use crate::value::{ALL, HTML, OPERAND, PASSWORD, SQL, URL};

pub(super) fn tables() -> Tables {
    let sources = "(http|(gin|echo).Context).Request.(URL|Form|PostForm|(Post)?FormValue|FormFile
        |PathValue|Header|Body|Cookie|Referer|UserAgent) mux.Vars chi.URLParam
        (gin|echo).Context.((Default|Get)?(Query|PostForm)|Param|QueryParam|FormValue|FormFile
        |GetHeader|GetRawData|Cookie|(Should)?Bind*)";
    let propagators =
        "string fmt.Sprint(f|ln)? strings.(Join|To(Lower|Upper)|Trim*|Split|NewReader)
        (filepath|path).(Join|Clean|Abs) (io|ioutil).ReadAll bytes.New(Reader|Buffer)
        json.NewDecoder url.(Query|Path)Unescape base64.*.DecodeString";
    let safe = "len u?int(32|64)? strconv.* strings.Repeat ~(Quote|Sanitize|quote|sanitize)*";
    Tables {
        sources: names(sources),
        propagators: names(propagators),
        sanitizers: vec![
            (ALL, names(safe)),
            (URL, names("*.URL.(Path|EscapedPath|String|RequestURI)")),
            (
                Class::Xss.bit(),
                names("~(EscapeString|HTMLEscapeString|QueryEscape)"),
            ),
            // The standard router and `ServeFile` refuse `..` in the path, and uploads lose theirs.
            (
                Class::Path.bit(),
                names("(filepath|path).Base *.URL.Path *.Filename"),
            ),
        ],
        sinks: sinks(),
    }
    .with(web_sinks())
}

/// Returns the sinks of outgoing requests, redirects and the setup of a web application.
fn web_sinks() -> Vec<Sink> {
    vec![
        sink(
            Class::Ssrf,
            "http.((Default)?Client.)?(Get|Head|Post|PostForm)",
        ),
        sink(Class::Ssrf, "http.NewRequest").input(Input::Argument(1)),
        sink(Class::Ssrf, "http.NewRequestWithContext").input(Input::Argument(2)),
        sink(Class::Redirect, "http.Redirect").input(Input::Argument(2)),
        sink(Class::Redirect, "(gin|echo).Context.Redirect").input(Input::Argument(1)),
        sink(Class::Xxe, "parser.New libxml2.Parse*").when("*XMLParseNoEnt*"),
        sink(Class::Debug, "gin.SetMode").when("gin.DebugMode"),
        sink(Class::Debug, "echo.New.Debug=").when("true"),
        sink(Class::JwtKey, "*.SignedString"),
    ]
}

fn sinks() -> Vec<Sink> {
    let queries = "*.(Query|QueryRow|Queryx|QueryRowx|Exec|MustExec|Prepare|Raw)";
    let databases = "(sql|sqlx|gorm).(DB|Tx|Open).(Query|QueryRow|Exec|Prepare|Raw)
        ~(db|DB|tx).(Query|QueryRow|Exec|Prepare|Raw)";
    let later = "*.(Query|QueryRow|Exec|Prepare)(Context)? *.(Get|Select)";
    let code =
        "(goja|otto).*.(Run|RunString|Eval) interp.*.Eval lua.*.DoString template.New*.Parse";
    let writers = "fmt.Fprint(f|ln)? io.WriteString";
    let responses = "http.ResponseWriter gin.Context.Writer";
    let pages =
        "(http.ResponseWriter|gin.Context.Writer).Write(String)? (gin|echo).Context.(Data|HTML)";
    let files = "(os|ioutil).(Open|OpenFile|Create|ReadFile|WriteFile|ReadDir|Remove|RemoveAll)
        (gin|echo).Context.(File|FileAttachment)";
    let hashes = "(md5|sha1|sha256|sha512).(Sum(224|256|384|512)?|New.Write)";
    vec![
        sink(Class::Sql, queries).needs(SQL),
        sink(Class::Sql, "*.(Where|Or|Having)").needs(OPERAND),
        sink(Class::Sql, databases),
        sink(Class::Sql, later).input(Input::Argument(1)).needs(SQL),
        sink(Class::Command, "exec.Command(Context)?").input(Input::CommandLine),
        sink(Class::Code, code),
        // It runs no code, but is not hardened against hostile input.
        sink(Class::Deserialization, "gob.NewDecoder").at_most(Severity::Medium),
        sink(Class::Xss, "template.(HTML|JS|HTMLAttr)"),
        sink(Class::Xss, writers)
            .when(responses)
            .input(Input::AllArguments)
            .needs(HTML),
        sink(Class::Xss, pages)
            .input(Input::AllArguments)
            .needs(HTML),
        sink(Class::Path, files),
        sink(Class::Path, "http.ServeFile").input(Input::Argument(2)),
        sink(Class::PasswordHash, hashes).needs(PASSWORD),
        sink(Class::Cipher, "(des|rc4|blowfish).New(TripleDES)?Cipher"),
        sink(Class::Ecb, "~[nN]ewECB(En|De)crypter"),
        sink(Class::Tls, "~InsecureSkipVerify=")
            .when("true")
            .fix("InsecureSkipVerify: true", "InsecureSkipVerify: false"),
    ]
}
