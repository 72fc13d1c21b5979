//! `quorate cert`: creates a CA, or a client certificate from the spec's CA.

use std::fs::OpenOptions;
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;

use clap::Args;

use crate::cli::args::SpecOptions;
use crate::cli::command::{Command, Example, Invocation, Subcommands, example, subcommands};
use crate::cli::context::Context;
use crate::cli::exit::Exit;
use crate::cli::failure::{Failure, session_failure};
use crate::cli::screen::Screen;
use crate::cli::session;
use crate::cli::session::runtime;
use crate::pki::{KeyAndCertificate, new_ca};
use crate::session::{ClientSubject, CommandRule};
use crate::units::escape::escape_lines;
use crate::units::{Age, Timestamp};

/// Create a CA, or issue a client certificate.
#[derive(Debug, Args)]
pub(in crate::cli) struct CertArgs {
    #[command(subcommand)]
    subcommand: CertCommand,
}

subcommands! {
    enum CertCommand {
        Init(InitArgs),
        Client(ClientArgs),
    }
}

impl Command for CertArgs {
    const EXAMPLES: &[Example] = &[
        example("quorate cert init", "Create a CA."),
        example("quorate cert client app", "Issue a client certificate."),
    ];

    fn run(&self, invocation: &Invocation) -> Result<Exit, Failure> {
        self.subcommand.run(invocation)
    }

    fn subcommand_examples(path: &str) -> &'static [Example] {
        CertCommand::examples(path)
    }
}

/// Create a CA, as ca.pem and ca-key.pem.
#[derive(Debug, Args)]
struct InitArgs {
    /// Write PREFIX.pem and PREFIX-key.pem.
    #[arg(long, value_name = "PREFIX", default_value = "ca")]
    out: String,
    /// The common name. Defaults to "etcd CA" and the date.
    #[arg(long, value_name = "NAME", value_parser = parse_common_name)]
    name: Option<String>,
    /// How long the CA is valid.
    #[arg(long, value_name = "DURATION", default_value = "3650d")]
    validity: Age,
}

impl Command for InitArgs {
    const EXAMPLES: &[Example] = &[
        example("quorate cert init", "Write ca.pem and ca-key.pem."),
        example("quorate cert init -out=new-ca", "Create a second CA, for a rotation."),
    ];

    fn run(&self, invocation: &Invocation) -> Result<Exit, Failure> {
        init(self, &invocation.screen)
    }
}

/// Issue a client certificate from the spec's CA, as NAME.pem and NAME-key.pem.
#[derive(Debug, Args)]
struct ClientArgs {
    /// The common name, which etcd takes as the user name.
    #[arg(value_name = "NAME", value_parser = parse_common_name)]
    name: String,
    /// Write PREFIX.pem and PREFIX-key.pem. Defaults to the name.
    #[arg(long, value_name = "PREFIX")]
    out: Option<String>,
    /// How long the certificate is valid. Defaults to the spec's validity.
    #[arg(long, value_name = "DURATION")]
    validity: Option<Age>,
    /// Leave out the common name, for a client that logs in with a password through the HTTP gateway, such as Patroni.
    #[arg(long)]
    no_common_name: bool,
    #[command(flatten)]
    declared: SpecOptions,
}

impl Command for ClientArgs {
    const EXAMPLES: &[Example] = &[
        example("quorate cert client app", "Write app.pem and app-key.pem."),
        example("quorate cert client root -validity=8h -out=admin", "Issue a short-lived certificate for root."),
        example("quorate cert client patroni -no-common-name", "Issue a certificate for a client of the HTTP gateway."),
    ];

    fn run(&self, invocation: &Invocation) -> Result<Exit, Failure> {
        invocation.on_spec(&self.declared, |context| client(self, context))
    }
}

fn parse_common_name(text: &str) -> Result<String, String> {
    /// RFC 5280's limit.
    const MAX_LEN: usize = 64;
    let is_valid = (1..=MAX_LEN).contains(&text.chars().count()) && !text.contains(char::is_control);
    if is_valid { Ok(text.to_owned()) } else { Err(format!("expected 1 to {MAX_LEN} printable characters")) }
}

fn init(args: &InitArgs, screen: &Screen) -> Result<Exit, Failure> {
    let now = Timestamp::now();
    let name = args.name.clone().unwrap_or_else(|| format!("etcd CA {}", now.date()));
    let ca = new_ca(&name, args.validity.duration(), now)
        .map_err(|error| Failure::ruled(CommandRule::MachineFit, error.to_string()))?;
    let (certificate, key) = save(&args.out, &ca)?;
    screen.out.write(&escape_lines(&format!(
        "Wrote {certificate} and {key}. Keep the key out of version control.\nTo use this CA, add to the cluster \
         block:\n\n  certificates {{\n    ca_cert = file({certificate:?})\n    ca_key  = file({key:?})\n  }}\n"
    )));
    Ok(Exit::Success)
}

fn client(args: &ClientArgs, context: &Context) -> Result<Exit, Failure> {
    let session = session::open(context)?;
    let subject = match args.no_common_name {
        true => ClientSubject::Organization(&args.name),
        false => ClientSubject::CommonName(&args.name),
    };
    let issued = runtime()?.block_on(session.issue_client(subject, args.validity));
    let issued = issued.map_err(|error| session_failure(error, &session))?;
    let (certificate, key) = save(&args.out.clone().unwrap_or_else(|| args.name.replace('/', "_")), &issued)?;
    context.screen.out.write(&escape_lines(&format!("Wrote {certificate} and {key} for {}.\n", args.name)));
    Ok(Exit::Success)
}

/// Writes both files or neither, and never replaces one. Returns their paths.
fn save(prefix: &str, pair: &KeyAndCertificate) -> Result<(String, String), Failure> {
    let certificate = format!("{prefix}.pem");
    let key = format!("{prefix}-key.pem");
    let mut created = Vec::new();
    for (path, text, mode) in [(&certificate, &pair.certificate, 0o644), (&key, &pair.key, 0o600)] {
        let written = OpenOptions::new().write(true).create_new(true).mode(mode).open(path).and_then(|mut file| {
            created.push(path);
            file.write_all(text.as_bytes()).and_then(|()| file.sync_all())
        });
        if let Err(error) = written {
            for path in created {
                let _ = std::fs::remove_file(path);
            }
            return Err(Failure::hinted(
                CommandRule::FileUsable,
                format!("cannot create {path}: {error}"),
                "choose other file names with -out=PREFIX",
            ));
        }
    }
    Ok((certificate, key))
}
