//! The options that select many clusters.

use clap::Args;

use crate::cli::context::{Context, Given};
use crate::cli::failure::Failure;
use crate::cli::{session, specs};
use crate::drift::sweep::Shard;
use crate::session::Records;
use crate::session::fleet::{Fleet, Selection, is_glob};

const MAX_PARALLELISM: i64 = 256;

#[derive(Debug, Args)]
pub(crate) struct FleetOptions {
    /// Select all clusters of the spec. A glob such as -cluster='eu-*' selects some.
    #[arg(long, conflicts_with_all = ["cluster", "select"])]
    pub all: bool,
    /// Select the clusters with this label. Can be repeated, and all must match.
    #[arg(long, value_name = "KEY=VALUE", value_parser = parse_label)]
    pub select: Vec<(String, String)>,
    /// Work on up to N clusters at a time. Defaults to 10, or to 4 for changes and backups.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=MAX_PARALLELISM))]
    pub parallelism: Option<u16>,
    /// Take share I of N of the selected clusters, counting from 0.
    #[arg(long, value_name = "I/N")]
    pub shard: Option<Shard>,
}

/// The options of a command that only reads stored records, and covers all clusters unless some are selected.
#[derive(Debug, Args)]
pub(crate) struct ClusterOptions {
    /// Select all clusters of the spec, which is the default. A glob such as -cluster='eu-*' selects some.
    #[arg(long, conflicts_with_all = ["cluster", "select"])]
    all: bool,
    /// Select the clusters with this label. Can be repeated, and all must match.
    #[arg(long, value_name = "KEY=VALUE", value_parser = parse_label)]
    select: Vec<(String, String)>,
}

impl ClusterOptions {
    /// Returns whether a label or a glob selects among the declared clusters.
    pub(in crate::cli) fn narrows(&self, context: &Context) -> bool {
        !self.select.is_empty() || context.cluster.as_deref().is_some_and(is_glob)
    }

    pub(in crate::cli) fn open_records(&self, context: &Context) -> Result<Records, Failure> {
        if !self.narrows(context) {
            return session::open_records(context);
        }
        let selection = Selection { pattern: context.cluster.clone(), labels: self.select.clone(), shard: None };
        let fleet = Fleet::open(&context.dir, &specs::offline_inputs(context)?, &selection)?;
        let mut records = session::open_records(&Context { cluster: None, ..context.clone() })?;
        records.clusters = fleet.clusters.into_iter().map(|selected| selected.cluster).collect();
        Ok(records)
    }
}

fn parse_label(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((key, value)) if !key.is_empty() => Ok((key.to_owned(), value.to_owned())),
        _ => Err("expected KEY=VALUE, such as env=prod".to_owned()),
    }
}

impl FleetOptions {
    /// Returns whether the command is for many clusters. That depends on the options alone, so that its output has the
    /// same shape however many match.
    pub(in crate::cli) fn is_fleet(&self, context: &Context) -> Result<bool, Failure> {
        let selects = self.all || !self.select.is_empty() || self.shard.is_some();
        let is_fleet = selects || context.cluster.as_deref().is_some_and(is_glob);
        if !is_fleet && self.parallelism.is_some() {
            return Err(Failure::Usage(
                "-parallelism counts clusters, so it requires -all, -select, -shard or a glob in -cluster; members are \
                 always changed one at a time, so that the others keep quorum"
                    .to_owned(),
            ));
        }
        Ok(is_fleet)
    }

    /// Loads the spec, and selects its clusters.
    pub(in crate::cli) fn open(&self, context: &Context) -> Result<Fleet, Failure> {
        let selection = Selection { pattern: context.cluster.clone(), labels: self.select.clone(), shard: self.shard };
        let fleet = Fleet::open(&context.dir, &specs::inputs(context)?, &selection)?;
        session::warn(context, &fleet.warnings);
        Ok(fleet)
    }

    /// The reverse of [`Self::words`].
    pub(super) fn of_saved(given: &Given) -> Self {
        let select = given.values_of("-select").filter_map(|label| parse_label(label).ok()).collect();
        Self { all: given.words.iter().any(|word| word == "-all"), select, parallelism: None, shard: None }
    }

    /// Returns the options that select the same clusters again, apart from `-cluster` and `-shard`.
    pub(in crate::cli) fn words(&self) -> Vec<String> {
        let labels = self.select.iter().map(|(key, value)| format!("-select={key}={value}"));
        self.all.then(|| "-all".to_owned()).into_iter().chain(labels).collect()
    }
}
