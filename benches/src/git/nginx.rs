use std::fs;
use std::path::Path;
use std::process::Command;

use jepsen::harness::free_address;

use crate::git::certificate::Certificate;
use crate::git::child::Daemon;
use crate::git::http::Target;
use crate::git::server::Server;

/// nginx, which sends static files: the least that a clone or a download can cost.
pub(crate) struct Nginx {
    _daemon: Daemon,
    pub(crate) server: Server,
}

impl Nginx {
    /// Starts it on a free port, for the files of a directory. With a certificate it speaks TLS.
    pub(crate) fn start(
        place: &Path,
        files: &Path,
        certificate: Option<&Certificate>,
    ) -> anyhow::Result<Self> {
        let root = place.join("nginx");
        fs::create_dir_all(&root)?;
        let address = free_address()?.to_string();
        let configuration = root.join("nginx.conf");
        let (root, files) = (root.display(), files.display());
        let tls = certificate.map_or(String::new(), |certificate| {
            let (chain, key) = (certificate.certificate.display(), certificate.key.display());
            format!(" ssl;\nssl_certificate {chain};\nssl_certificate_key {key}")
        });
        let temporary: String = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
            .iter()
            .map(|kind| format!("{kind}_temp_path {root}/{kind};\n"))
            .collect();
        let text = format!(
            "daemon off;\nuser root;\nworker_processes auto;\npid {root}/pid;\n\
             error_log {root}/error.log;\nevents {{ worker_connections 1024; }}\n\
             http {{\naccess_log off;\nsendfile on;\nkeepalive_requests 100000000;\n{temporary}\
             server {{\nlisten {address}{tls};\nroot {files};\n}}\n}}\n"
        );
        fs::write(&configuration, text)?;
        let mut command = Command::new("/usr/sbin/nginx");
        command.arg("-c").arg(&configuration);
        let daemon = Daemon::start("nginx-light", command, &address)?;
        let server = Server {
            target: Target {
                address,
                tls: certificate.map(Certificate::client),
                authorization: None,
            },
            prefix: "/",
            process: daemon.id(),
        };
        Ok(Self {
            _daemon: daemon,
            server,
        })
    }
}
