//! How Docker or podman starts a member.

use serde::{Deserialize, Serialize};

use super::Engine;
use crate::facts::settings::SettingsFile;
use crate::units::{Fix, Hinted, fix};

/// A container's port, and where the host forwards to it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PublishedPort {
    pub inner: u16,
    /// Empty for all addresses of the host.
    pub address: String,
    pub port: u16,
}

/// What was observed of Docker and podman on a host.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LaunchFacts {
    /// What starts each etcd container. Stopped ones are reported only where the declared member was not found running.
    pub(crate) launchers: Vec<Launcher>,
    /// The Compose service or the bare container that the spec names.
    pub(crate) compose: Option<ComposeFacts>,
    /// Why the declared member cannot be changed.
    pub(crate) problem: Option<LaunchProblem>,
    /// The other Compose services whose image has the same definition.
    pub(crate) shares_image_with: Vec<String>,
    /// Every file that another host needs to start the member, as it is. Empty if one was not read in full.
    pub(crate) files: Vec<SettingsFile>,
    pub(crate) start_script: Option<StartScript>,
    pub(crate) in_set: Option<crate::facts::pod::PodService>,
}

/// Bitnami's start script, which acts on the member's data and the member list before it starts etcd.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct StartScript {
    /// With peers, it starts a temporary etcd, and deletes the data if they reject that.
    pub has_peers: bool,
    /// With peers and `ETCD_DISASTER_RECOVERY`, it deletes the data whenever too few of them respond.
    pub recovers: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Launcher {
    /// `None` if etcd is not running.
    pub pid: Option<u32>,
    pub unit: Option<String>,
    /// The first Compose file, and the service.
    pub compose: Option<(String, String)>,
    pub name: String,
    /// The ports of the host that lead to it.
    pub published: Vec<u16>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ComposeFacts {
    pub engine: Engine,
    /// `None` for a bare container.
    pub file: Option<String>,
    /// The service or the container. `None` if there is none that could be the member.
    pub service: Option<String>,
    /// Its container exists, with a restart policy.
    pub is_enabled: bool,
    /// The engine is starting the container, or takes it to be running.
    pub is_starting: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum LaunchProblem {
    #[error("there is no unit {unit}")]
    NoUnit { unit: String },
    #[error(
        "{unit} does not have exactly one `docker run` or `podman run` command, in ExecStart or in the script \
         that it runs"
    )]
    NoRunCommand { unit: String },
    #[error("the image of {unit} is unknown, because only a shell can expand {word}")]
    UnknownWord { unit: String, word: String },
    #[error("Docker Compose cannot read {file}: {said}")]
    ComposeFailed { file: String, said: String },
    #[error("{file} has no service {service}")]
    NoService { file: String, service: String },
    #[error("{file} does not have exactly one service that runs etcd")]
    UnclearService { file: String },
    #[error("{file} does not name {image} in a way that quorate can edit")]
    ImageNotLiteral { file: String, image: String },
    #[error("{file} also uses the variable {variable} for something other than the member's image")]
    VariableShared { file: String, variable: String },
    #[error("neither Docker nor podman has a container {name}")]
    NoContainer { name: String },
    #[error("{name} was started with --rm, so a stop would delete it")]
    RemovedAtStop { name: String },
    #[error("podman does not know the command that created {name}")]
    NoCreateCommand { name: String },
    #[error("the service {other} also gets its image from the definition of {image}, and would change with the member")]
    ImageShared { image: String, other: String },
    #[error("the next start would mount {next} at {inner}, but the running container has {running} there")]
    MountChanged { inner: String, running: String, next: String },
    #[error("{unit} runs Compose in the foreground, and may start the member again when it is stopped")]
    Supervised { unit: String },
}

impl Hinted for LaunchProblem {
    fn fixes(&self) -> Vec<Fix> {
        vec![match self {
            Self::NoUnit { .. } => fix!("set `unit` in the runtime block to the unit that starts the container"),
            Self::NoRunCommand { .. } => {
                fix!(
                    "have the unit create the container with a run command; if it runs Compose, set \
                     `compose_file` in the runtime block"
                )
            }
            Self::UnknownWord { word, .. } => fix!("replace {word} with its value in the run command"),
            Self::ComposeFailed { file, .. } => {
                fix!("make `docker compose -f {file} config` work on the host, with Compose 2 or later")
            }
            Self::NoService { .. } | Self::UnclearService { .. } => {
                fix!("set `service` in the runtime block to the member's service")
            }
            Self::ImageNotLiteral { .. } => fix!(
                "write the image's full name and tag there, without variables. A Compose file may have them, if \
                 .env or a default sets them"
            ),
            Self::VariableShared { .. } => fix!("give the member's image a variable of its own"),
            Self::NoContainer { .. } => fix!("set `name` in the runtime block, or `container` in the member's block"),
            Self::RemovedAtStop { .. } | Self::NoCreateCommand { .. } => {
                fix!("create the container again with a run command that has --restart=always and no --rm")
            }
            Self::ImageShared { other, .. } => {
                fix!("give {other} an `image` line of its own, without that anchor or variable")
            }
            Self::MountChanged { running, inner, .. } => fix!("mount {running} at {inner} again"),
            Self::Supervised { unit } => fix!("set unit = \"{unit}\" in the runtime block, next to compose_file"),
        }]
    }
}
