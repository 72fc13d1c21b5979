//! The writer's command-line arguments.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Parser, ValueEnum};

#[derive(Parser)]
#[command(
    about = "Writes unique keys to an etcd cluster until stopped, then verifies them all",
    args_override_self = true
)]
pub struct Args {
    /// Comma-separated client URLs. Every worker rotates through them.
    #[arg(long, value_delimiter = ',', required = true)]
    pub endpoints: Vec<String>,
    /// The API to write with. `auto` uses v2 if the servers are 2.x.
    #[arg(long, value_enum, default_value = "auto")]
    pub api: ApiChoice,
    /// The number of concurrent writers.
    #[arg(long, default_value_t = 4)]
    pub workers: usize,
    /// The number of readers that check the last acknowledged write with a quorum read.
    #[arg(long, default_value_t = 2)]
    pub readers: usize,
    /// The pause after each write, in milliseconds.
    #[arg(long, default_value_t = 1)]
    pub interval_ms: u64,
    /// The pause after each read, in milliseconds.
    #[arg(long, default_value_t = 5)]
    pub read_interval_ms: u64,
    /// The request timeout in milliseconds, after which the next endpoint is tried.
    #[arg(long, default_value_t = 1000)]
    pub timeout_ms: u64,
    /// The prefix of all keys.
    #[arg(long, default_value = "quorate-writer")]
    pub prefix: String,
    /// The PEM file of the servers' CA.
    #[arg(long)]
    pub ca: Option<PathBuf>,
    /// The PEM file of the client certificate.
    #[arg(long, requires = "key")]
    pub cert: Option<PathBuf>,
    /// The PEM file of the client certificate's key.
    #[arg(long, requires = "cert")]
    pub key: Option<PathBuf>,
    /// NAME:PASSWORD, to log in once a member asks for a user. Only for v3.
    #[arg(long)]
    pub user: Option<String>,
    /// Stop as soon as this file exists.
    #[arg(long)]
    pub stop_file: Option<PathBuf>,
    /// Stop after this many seconds.
    #[arg(long)]
    pub duration: Option<u64>,
    /// Create this file when the first write is acknowledged.
    #[arg(long)]
    pub ready_file: Option<PathBuf>,
    /// Also write the verdict's JSON line to this file.
    #[arg(long)]
    pub out: Option<PathBuf>,
    /// Write each acknowledged key and its revision (v2: index) to this file.
    #[arg(long)]
    pub record: Option<PathBuf>,
    /// The timeout for reading all keys back at the end, in seconds.
    #[arg(long, default_value_t = 60)]
    pub read_back_seconds: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum ApiChoice {
    Auto,
    V2,
    V3,
}

impl Args {
    pub fn interval(&self) -> Duration {
        Duration::from_millis(self.interval_ms)
    }

    pub fn read_interval(&self) -> Duration {
        Duration::from_millis(self.read_interval_ms)
    }

    pub fn timeout(&self) -> Duration {
        Duration::from_millis(self.timeout_ms)
    }
}
