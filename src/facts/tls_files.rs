//! The certificate and CA files of a member, and the ports on which they are in use.

use crate::etcd::{Handshake, TlsAccess};
use crate::pki::{Authorities, Authority, Certificate, Usage};
use crate::units::Timestamp;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Side {
    Client,
    Peer,
}

impl Side {
    pub fn other(self) -> Self {
        match self {
            Self::Client => Self::Peer,
            Self::Peer => Self::Client,
        }
    }

    pub fn authority(self, all: &Authorities) -> &Authority {
        match all.peer.as_ref() {
            Some(peer) if self == Self::Peer => peer,
            _ => &all.client,
        }
    }

    /// Returns the identity for a handshake with this port. etcd would log a rejection if a peer port with its own CA
    /// were shown the client's.
    pub fn identity(self, all: &Authorities, client: Option<&TlsAccess>, now: Timestamp) -> Option<TlsAccess> {
        let mut identity = client?.clone();
        if self == Self::Peer
            && let Some(peer) = all.peer.as_ref()
        {
            let issued = peer.issue(("quorate", None), Usage::Client, &[], now).ok()?;
            identity.cert_pem = Some(issued.certificate);
            identity.key_pem = Some(issued.key);
        }
        Some(identity)
    }

    pub fn advertise_option(self) -> &'static str {
        match self {
            Self::Client => "advertise-client-urls",
            Self::Peer => "initial-advertise-peer-urls",
        }
    }

    pub fn listen_option(self) -> &'static str {
        match self {
            Self::Client => "listen-client-urls",
            Self::Peer => "listen-peer-urls",
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// The member presents it on its port. `key` is the option for its key.
    Serve {
        key: &'static str,
    },
    /// The member presents it only when it connects.
    Dial {
        key: &'static str,
    },
    Trust,
}

pub(crate) const TLS_OPTIONS: [(&str, Side, Purpose); 8] = [
    ("trusted-ca-file", Side::Client, Purpose::Trust),
    ("ca-file", Side::Client, Purpose::Trust),
    ("peer-trusted-ca-file", Side::Peer, Purpose::Trust),
    ("peer-ca-file", Side::Peer, Purpose::Trust),
    ("cert-file", Side::Client, Purpose::Serve { key: "key-file" }),
    ("client-cert-file", Side::Client, Purpose::Dial { key: "client-key-file" }),
    ("peer-cert-file", Side::Peer, Purpose::Serve { key: "peer-key-file" }),
    ("peer-client-cert-file", Side::Peer, Purpose::Dial { key: "peer-client-key-file" }),
];

/// The file that one option names. Several options may name the same file.
#[derive(Debug, Clone)]
pub(crate) struct TlsFile {
    pub option: &'static str,
    pub side: Side,
    pub purpose: Purpose,
    /// The path on the host.
    pub path: String,
    /// The same with links resolved.
    pub real_path: String,
    /// The address and port at which a handshake shows whether the file is loaded.
    pub listener: Option<(String, u16)>,
    /// Empty if the file cannot be read.
    pub content: Vec<Certificate>,
    pub handshake: Option<Handshake>,
}
