//! Signs in through the forms of DevFlow and Gitea.

use std::collections::BTreeMap;
use std::io::{Write, read_to_string};
use std::net::TcpStream;

use anyhow::{Context, ensure};
use jepsen::harness::{ADMINISTRATOR, PASSWORD};

use crate::gitea;

/// A client that keeps cookies and follows no redirect.
struct Visitor<'a> {
    address: &'a str,
    cookies: BTreeMap<String, String>,
}

impl<'a> Visitor<'a> {
    fn new(address: &'a str) -> Self {
        Self {
            address,
            cookies: BTreeMap::new(),
        }
    }

    fn cookie_header(&self) -> String {
        let pairs = self.cookies.iter();
        Vec::from_iter(pairs.map(|(name, value)| format!("{name}={value}"))).join("; ")
    }

    /// Returns the whole response.
    fn send(&mut self, line: &str, form: &str) -> anyhow::Result<String> {
        let request = format!(
            "{line} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nCookie: {}\r\n\
             Content-Type: application/x-www-form-urlencoded\r\nContent-Length: {}\r\n\r\n{form}",
            self.cookie_header(),
            form.len()
        );
        let mut stream = TcpStream::connect(self.address)?;
        stream.write_all(request.as_bytes())?;
        let response = read_to_string(stream)?;
        let head = response.lines().take_while(|line| !line.is_empty());
        for (header, value) in head.filter_map(|line| line.split_once(": ")) {
            let pair = value.split(';').next().and_then(|it| it.split_once('='));
            if let Some((name, value)) = pair.filter(|_| header.eq_ignore_ascii_case("set-cookie"))
            {
                self.cookies.insert(name.to_owned(), value.to_owned());
            }
        }
        Ok(response)
    }

    fn sign_in(mut self, line: &str, form: &str) -> anyhow::Result<String> {
        let response = self.send(line, form)?;
        let status = response.lines().next().unwrap_or_default();
        ensure!(status.contains(" 30"), "{line}: {status}");
        Ok(self.cookie_header())
    }
}

/// Returns the `Cookie` header of DevFlow's administrator.
pub(crate) fn of_devflow(address: &str) -> anyhow::Result<String> {
    of_user(address, ADMINISTRATOR)
}

/// Returns the `Cookie` header of one of DevFlow's users.
pub(crate) fn of_user(address: &str, user: &str) -> anyhow::Result<String> {
    let mut visitor = Visitor::new(address);
    let page = visitor.send("GET /login", "")?;
    let rest = page.split_once(r#"name="token" value=""#);
    let token = rest.and_then(|(_, rest)| rest.split('"').next());
    let token = token.context("the sign-in page has no form")?;
    let password = PASSWORD.replace(' ', "+");
    let form = format!("token={token}&name={user}&password={password}");
    visitor.sign_in("POST /login", &form)
}

/// Returns the `Cookie` header of Gitea's user.
pub(crate) fn of_gitea(address: &str) -> anyhow::Result<String> {
    let form = format!("user_name={}&password={}", gitea::USER, gitea::PASSWORD);
    Visitor::new(address).sign_in("POST /user/login", &form)
}
