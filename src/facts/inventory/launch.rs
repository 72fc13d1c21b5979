//! How Docker or podman starts a member.

use serde::{Deserialize, Serialize};

use crate::units::Hinted;

/// A container's port, and where the host forwards to it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PublishedPort {
    pub inner: u16,
    /// Empty for all addresses of the host.
    pub address: String,
    pub port: u16,
}

/// What was observed of Docker and podman on a host.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LaunchFacts {
    /// What has started each etcd that runs in one of their containers.
    pub(crate) launchers: Vec<Launcher>,
    /// The Compose service that the spec names.
    pub(crate) compose: Option<ComposeFacts>,
    /// Why the declared member cannot be changed.
    pub(crate) problem: Option<LaunchProblem>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Launcher {
    pub pid: u32,
    pub unit: Option<String>,
    /// The first Compose file, and the service.
    pub compose: Option<(String, String)>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ComposeFacts {
    pub file: String,
    /// `None` if the file has no service that could be the member.
    pub service: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum LaunchProblem {
    #[error("there is no unit {unit}")]
    NoUnit { unit: String },
    #[error(
        "{unit} does not have exactly one `docker run` or `podman run` command, in ExecStart or in the script that it runs"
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
    #[error("{file} does not contain {image} as one word, with its tag")]
    ImageNotLiteral { file: String, image: String },
    #[error("the service {other} also runs {image}, and would change with the member")]
    ImageShared { image: String, other: String },
    #[error("the next start would mount {next} at {inner}, but the running container has {running} there")]
    MountChanged { inner: String, running: String, next: String },
    #[error("{unit} runs Compose in the foreground, and may start the member again when it is stopped")]
    Supervised { unit: String },
}

impl Hinted for LaunchProblem {
    fn hints(&self) -> Vec<String> {
        vec![match self {
            Self::NoUnit { .. } => "set `unit` in the runtime block to the unit that starts the container".to_owned(),
            Self::NoRunCommand { .. } => {
                "have the unit create the container with a run command; if it runs Compose, set `compose_file` in the runtime block".to_owned()
            }
            Self::UnknownWord { word, .. } => format!("replace {word} with its value in the run command"),
            Self::ComposeFailed { file, .. } => {
                format!("make `docker compose -f {file} config` work on the host, with Compose 2 or later")
            }
            Self::NoService { .. } | Self::UnclearService { .. } => {
                "set `service` in the runtime block to the member's service".to_owned()
            }
            Self::ImageNotLiteral { .. } => "write the image's full name and tag there, without variables".to_owned(),
            Self::ImageShared { other, .. } => format!("move {other} to another Compose file, or give it another image"),
            Self::MountChanged { running, inner, .. } => format!("mount {running} at {inner} again"),
            Self::Supervised { unit } => format!("set unit = \"{unit}\" in the runtime block, next to compose_file"),
        }]
    }
}
