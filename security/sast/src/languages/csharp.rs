//! The tables of C#.

use scan_core::Severity;

use super::{Input, Sink, Tables, names, sink};
use crate::rules::Class;
use crate::value::{ALL, HTML, PASSWORD, SQL};

pub(super) fn tables() -> Tables {
    let sources = "~(Http)?Request.(Query|QueryString|Form|Headers|Cookies|Body|Params|RouteValues|InputStream)";
    let propagators = "[sS]tring.(Format|Concat|Join) ~Path.(Combine|Join|GetFullPath) ~MapPath ~UrlDecode
        (String(Builder|Reader)|StreamReader|MemoryStream|Uri).new Convert.(FromBase64String|ToString)
        ~Encoding.*.Get(Bytes|String)";
    let safe =
        "(int|long|double|decimal|bool|Int32|Int64|Guid|Enum|DateTime).* Convert.ToInt* nameof
        *.(Length|Count|Select) ~(Escape|Quote|Sanitize)*";
    Tables {
        sources: names(sources),
        propagators: names(propagators),
        sanitizers: vec![
            (ALL, names(safe)),
            (Class::Xss.bit(), names("~HtmlEncode")),
            (Class::Path.bit(), names("~Path.GetFileName")),
        ],
        sinks: sinks(),
    }
}

fn sinks() -> Vec<Sink> {
    let databases =
        "(Sql|Sqlite|SQLite|Npgsql|MySql|Oracle|OleDb|Odbc)(Command|DataAdapter).new *.CommandText=
        *.(FromSqlRaw|ExecuteSqlRaw|SqlQueryRaw)(Async)?";
    let (processes, second) = ("~Process.Start ProcessStartInfo.new", Input::Argument(1));
    let decoders =
        "((Binary|Soap|Los|ObjectState)Formatter|NetDataContractSerializer)(.new)?.Deserialize";
    let files = "~File.((Read|Write|Append)All*|ReadLines|Open*|Create|Delete|Copy|Move) FileStream.new PhysicalFile
        ~Directory.(Delete|GetFiles) ~Response.(WriteFile|TransmitFile|SendFileAsync)";
    let clients = "(HttpClient(.new)?|*.CreateClient).(Get(String|Stream|ByteArray|FromJson)?|Post(AsJson)?|Put|Delete)Async
        WebClient(.new)?.(Download*|OpenRead) ~(Http)?WebRequest.Create";
    let dapper = "*.(Query(First|Single|Multiple)?(OrDefault)?|Execute(Scalar|Reader)?)(Async)?";
    let callbacks = "*.ServerCertificate(Custom)?ValidationCallback=";
    vec![
        sink(Class::Sql, dapper).needs(SQL),
        sink(Class::Sql, databases),
        sink(Class::Command, processes)
            .when("(*/)?((ba)?sh|(cmd|powershell|pwsh)(.exe)?)")
            .input(second),
        sink(Class::Command, processes).input(Input::CommandLine),
        sink(Class::Command, "*StartInfo(.new)?.(FileName|Arguments)=").at_most(Severity::High),
        sink(
            Class::Code,
            "~CSharpScript.(EvaluateAsync|RunAsync|Create) PowerShell*.AddScript",
        ),
        sink(Class::Deserialization, decoders),
        sink(
            Class::Xss,
            "~Html.Raw (Html|MvcHtml|Markup)String.new ~Response.Write",
        ),
        sink(Class::Xss, "~Content").when("text/html*"),
        sink(Class::Xss, "~Response.WriteAsync").needs(HTML),
        sink(Class::Path, files),
        sink(Class::Ssrf, clients),
        sink(Class::Ssrf, "HttpRequestMessage.new").input(second),
        sink(Class::Redirect, "~Redirect(Permanent)? RedirectResult.new"),
        sink(Class::Xxe, "*.XmlResolver=").when("XmlUrlResolver.new"),
        sink(Class::Debug, "*.UseDeveloperExceptionPage"),
        sink(Class::JwtKey, "SymmetricSecurityKey.new"),
        sink(
            Class::PasswordHash,
            "~(MD5|SHA(1|256|384|512))*.(ComputeHash|HashData)",
        )
        .needs(PASSWORD),
        sink(
            Class::Cipher,
            "~(DES|TripleDES|RC2)(.Create|CryptoServiceProvider.new)",
        ),
        sink(Class::Ecb, "*.Mode=").when("~CipherMode.ECB"),
        sink(Class::Tls, callbacks).when("=>true *.DangerousAcceptAnyServerCertificateValidator"),
    ]
}
