//! Limits the time and memory of evaluation, and keeps both linear in the number of clusters.
//!
//! The budget is counted in bytes of new values. It grows with the input, so that only a mistake exhausts it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use super::super::value::LARGE;
use crate::spec::diagnostic::Failed;
use crate::spec::eval::{Cx, EvalResult};
use crate::spec::rule::SpecRule;
use crate::spec::source::Site;
use crate::spec::value::Value;

/// The budget of a spec before its files and clusters are counted.
const BASE: u64 = 64 * 1024 * 1024;
/// The budget that each byte of an input file adds.
const PER_FILE_BYTE: u64 = 64;
/// The budget that each cluster adds. Its values are dropped before the next cluster.
const PER_CLUSTER: u64 = 1024 * 1024;
/// The budget that each module instance adds. It is smaller because its outputs are kept.
const PER_MODULE: u64 = 64 * 1024;
/// Reading a value costs this many times less than making it.
const READ_DISCOUNT: u64 = 8;
/// The maximum size of one value, with shared parts counted each time that they occur.
pub const MAX_WEIGHT: u64 = 4 * BASE;

pub struct Budget {
    /// Once zero, it stays zero.
    left: u64,
    /// The files that have added to the budget.
    files: BTreeSet<PathBuf>,
    /// The last inputs and result of each operation on large values.
    results: BTreeMap<Site, (Vec<Value>, Value)>,
    digests: BTreeMap<PathBuf, Result<String, String>>,
}

impl Budget {
    pub fn new(source_bytes: usize) -> Self {
        Self {
            left: BASE + source_bytes as u64 * PER_FILE_BYTE,
            files: BTreeSet::new(),
            results: BTreeMap::new(),
            digests: BTreeMap::new(),
        }
    }

    pub fn is_exhausted(&self) -> bool {
        self.left == 0
    }

    pub fn add_file(&mut self, path: &Path, bytes: usize) {
        if !self.is_exhausted() && self.files.insert(path.canonicalize().unwrap_or_else(|_| path.to_owned())) {
            self.left += bytes as u64 * PER_FILE_BYTE;
        }
    }

    /// Returns the digest of a file. It is computed once, because every cluster may pin the same release archive.
    pub fn digest_once(
        &mut self,
        path: &Path,
        compute: impl FnOnce() -> Result<String, String>,
    ) -> Result<String, String> {
        self.digests.entry(path.to_owned()).or_insert_with(compute).clone()
    }

    pub fn add_cluster(&mut self) {
        self.refill(PER_CLUSTER);
    }

    pub fn add_module(&mut self) {
        self.refill(PER_MODULE);
    }

    /// Unused allowances do not pile up, or a large spec would have no memory limit.
    fn refill(&mut self, allowance: u64) {
        if (1..BASE).contains(&self.left) {
            self.left += allowance;
        }
    }

    /// Runs `work` in the context of another set of sources, at the expense of this budget.
    pub fn lend<'a, T>(&mut self, to: &mut Cx<'a>, work: impl FnOnce(&mut Cx<'a>) -> T) -> T {
        to.budget.left = self.left;
        to.budget.files = std::mem::take(&mut self.files);
        let result = work(to);
        self.left = to.budget.left;
        self.files = std::mem::take(&mut to.budget.files);
        result
    }
}

impl Cx<'_> {
    pub fn spend(&mut self, site: Site, cost: u64) -> Result<(), Failed> {
        if cost >= self.budget.left {
            let detail = "Evaluation exceeded its limit at this expression. Look for a list or string that grows \
                 exponentially. If each cluster goes through the whole inventory, build a map by cluster name in \
                 locals instead.";
            return Err(self.abort(site, "Evaluation limit exceeded", detail));
        }
        self.budget.left -= cost;
        Ok(())
    }

    /// Reports the first limit that is exceeded. Every later expression fails without an error.
    pub fn abort(&mut self, site: Site, summary: &str, detail: impl Into<String>) -> Failed {
        match std::mem::take(&mut self.budget.left) {
            0 => Failed,
            _ => self.reports.error(SpecRule::Limits, site, summary, detail),
        }
    }

    /// Charges for reading a value of this weight.
    pub fn spend_reading(&mut self, site: Site, weight: u64) -> Result<(), Failed> {
        self.spend(site, weight / READ_DISCOUNT)
    }

    /// Runs the pure operation at `site`, which reads all of `inputs`. If they are large and the same as last time, as
    /// in `keys(local.inventory)` inside a `for_each`, the last result is returned.
    pub fn reuse(
        &mut self,
        site: Site,
        inputs: Vec<Value>,
        compute: impl FnOnce(&mut Self, Vec<Value>) -> EvalResult,
    ) -> EvalResult {
        let weight = inputs.iter().map(|input| input.summary().weight).sum();
        if weight < LARGE {
            return compute(self, inputs);
        }
        if let Some((known, result)) = self.budget.results.get(&site)
            && Value::are_identical(known, &inputs)
        {
            return Ok(result.clone());
        }
        // The result can be as large as all inputs together, as in `concat(local.all, local.all, …)`.
        self.spend_reading(site, if weight > MAX_WEIGHT { u64::MAX } else { weight })?;
        let result = compute(self, inputs.clone())?;
        self.spend(site, result.own_weight())?;
        self.budget.results.insert(site, (inputs, result.clone()));
        Ok(result)
    }
}
