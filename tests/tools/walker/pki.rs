//! The two CAs that a walk may declare, and a client certificate from each.

use std::path::Path;
use std::process::Command;

use crate::{Checked, shell};

pub const CAS: usize = 2;

/// Writes `caN.pem` and `clientN.pem` with their keys, and both CAs to `cas.pem`. A client has no common name, which etcd's
/// gateway would reject.
pub fn create(dir: &Path) -> Checked {
    let mut bundle = String::new();
    for number in 0..CAS {
        let ca = format!("ca{number}");
        let client = format!("client{number}");
        let usage = "keyUsage=critical,keyCertSign,cRLSign";
        shell::output(request(dir, &ca, &format!("/CN={ca}")).args(["-addext", usage]))?;
        let signer = ["-CA", &format!("{ca}.pem"), "-CAkey", &format!("{ca}-key.pem")];
        let extensions = ["-addext", "basicConstraints=CA:FALSE", "-addext", "extendedKeyUsage=clientAuth"];
        shell::output(request(dir, &client, "/O=walker").args(signer).args(extensions))?;
        bundle += &std::fs::read_to_string(dir.join(format!("{ca}.pem")))?;
    }
    Ok(std::fs::write(dir.join("cas.pem"), bundle)?)
}

fn request(dir: &Path, name: &str, subject: &str) -> Command {
    let mut command = Command::new("openssl");
    command.current_dir(dir).args(["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]);
    command.args([
        "-days",
        "3650",
        "-subj",
        subject,
        "-keyout",
        &format!("{name}-key.pem"),
        "-out",
        &format!("{name}.pem"),
    ]);
    command
}
