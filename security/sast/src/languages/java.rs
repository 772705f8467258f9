//! The tables of Java.

use super::{Input, Sink, Tables, names, sink};
use crate::rules::Class;
use crate::value::{ALL, HTML, PASSWORD, SQL};

pub(super) fn tables() -> Tables {
    let sources = "~(Http)?ServletRequest.get(Parameter(Values|Map)?|Headers?|QueryString|Cookies
        |InputStream|Reader|PathInfo|Part)";
    let propagators =
        "String.(new|format|valueOf|join) String(Builder|Buffer).new URLDecoder.decode
        (File|StringReader|(ByteArray|Buffered|GZIP)InputStream).new Paths.get Path.of
        Base64.*.decode (URL|URI|InputSource).new URI.create";
    let safe = "(Integer|Long|Double|Boolean|UUID).* *.(length|size|map)
        ~(escape|quote|sanitize|encodeFor)*";
    let queries = "*.(execute|update|batchUpdate|addBatch|query|queryFor*|createQuery)";
    let databases = "*.(executeQuery|executeUpdate|prepareStatement|prepareCall|createNativeQuery)
        (Statement|*.createStatement).execute";
    let processes = "(Runtime|Runtime.getRuntime).exec ProcessBuilder.(new|(new.)?command)";
    let code = "(ScriptEngine|*.getEngineBy*).eval GroovyShell(.new)?.(evaluate|parse)
        *ExpressionParser(.new)?.parseExpression (MVEL.eval|Ognl.getValue)";
    let decoders = "(ObjectInputStream|XMLDecoder).new SerializationUtils.deserialize
        XStream(.new)?.fromXML";
    let pages = "*ServletResponse.get(Writer|OutputStream)*.(print|println|printf|write|append)";
    let files = "(File(Input|Output)Stream|File(Reader|Writer)|RandomAccessFile).new
        FileSystemResource.new Files.(read*|write*|lines|delete*|new(In|Out)putStream)";
    let hashes = "MessageDigest(.getInstance)?.(update|digest) DigestUtils.(md5|sha)*";
    Tables {
        sources: names(sources),
        propagators: names(propagators),
        sanitizers: vec![
            (ALL, names(safe)),
            (
                Class::Xss.bit(),
                names("HtmlUtils.htmlEscape Encode.for* Jsoup.clean"),
            ),
            (Class::Path.bit(), names("*.(getName|getFileName)")),
        ],
        sinks: vec![
            sink(Class::Sql, queries).needs(SQL),
            sink(Class::Sql, databases),
            sink(Class::Command, processes).input(Input::CommandLine),
            sink(Class::Code, code),
            sink(Class::Deserialization, decoders),
            sink(Class::Xss, pages)
                .input(Input::AllArguments)
                .needs(HTML),
            sink(Class::Xss, "return ResponseEntity.(ok|*body)").needs(HTML),
            sink(Class::Path, files),
            sink(Class::Path, "*.transferTo").when("File.new Paths.get Path.of *.resolve"),
            sink(Class::PasswordHash, hashes).needs(PASSWORD),
            sink(Class::Cipher, "~Cipher.getInstance")
                .when("(?i:(DES|DESede|TripleDES|RC2|RC4|ARCFOUR|Blowfish)(/*)?)"),
            // Without a mode, the standard provider uses ECB.
            sink(Class::Ecb, "~Cipher.getInstance").when("(?i:AES(_[0-9]+)?(/ECB/*)?)"),
            sink(Class::Tls, "*.(set(SSL|Default)?H|h)ostnameVerifier")
                .when("NoopHostnameVerifier.* ~ALLOW_ALL_HOSTNAME_VERIFIER =>true"),
            sink(Class::Tls, "*.(loadTrustMaterial|trustManager)")
                .when("(TrustAllStrategy|InsecureTrustManagerFactory).* =>true"),
        ],
    }
    .with(web_sinks())
}

/// Returns the sinks of outgoing requests, redirects and the setup of a web application.
fn web_sinks() -> Vec<Sink> {
    let clients = "*.(get|post)For(Object|Entity) RestTemplate(.new)?.exchange Http(Get|Post).new Jsoup.connect
        HttpRequest.newBuilder(*.uri)? Builder.new*.url WebClient.create";
    // These parsers resolve external entities unless they are configured.
    let parsers =
        "(DocumentBuilder|SAXParser)Factory.new*.parse XMLInputFactory.new*.createXML*Reader
        SAXBuilder.new.build XMLReaderFactory.createXMLReader.parse";
    vec![
        sink(Class::Ssrf, clients),
        sink(Class::Ssrf, "*.(openConnection|openStream)").input(Input::Receiver),
        sink(Class::Redirect, "*.sendRedirect RedirectView.new"),
        sink(Class::Redirect, "return ModelAndView.new").when("redirect:"),
        sink(Class::Xxe, parsers),
        sink(Class::Debug, "(WebSecurity|web).debug").when("true"),
        sink(
            Class::JwtKey,
            "Algorithm.HMAC* Keys.hmacShaKeyFor *.setSigningKey MACSigner.new",
        ),
        sink(Class::JwtKey, "*.signWith").input(Input::Argument(1)),
    ]
}
