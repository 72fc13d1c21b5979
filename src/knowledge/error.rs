//! Errors in the knowledge data. Each problem names a file, and usually a block in it.

use std::fmt;
use std::path::PathBuf;

/// Why the knowledge cannot be loaded. All problems in individual blocks are reported together. Inconsistencies between
/// blocks are reported once those are fixed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum KnowledgeError {
    #[error("the knowledge data in {from} has {} problem{}:{}", .problems.len(), plural(.problems), list(.problems))]
    Data { from: String, problems: Vec<Problem> },
    #[error("cannot use the knowledge directory {}: {why}", .dir.display())]
    Folder { dir: PathBuf, why: String },
    #[error("the knowledge directory {} contains more than {limit} files; check that it is the right directory", .dir.display())]
    TooManyFiles { dir: PathBuf, limit: usize },
}

/// A problem and its location.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problem {
    /// The path relative to the data directory, such as `rungs/3.1-3.2.hcl`.
    pub file: String,
    /// The path of the block, outermost first, such as `rung "3.1" "3.2" > requirement "x"`. Empty for the whole file.
    pub block: String,
    pub what: String,
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.file)?;
        if !self.block.is_empty() {
            write!(f, ": {}", self.block)?;
        }
        write!(f, ": {}", self.what)
    }
}

fn plural(problems: &[Problem]) -> &'static str {
    if problems.len() == 1 { "" } else { "s" }
}

fn list(problems: &[Problem]) -> String {
    problems.iter().map(|problem| format!("\n  {problem}")).collect()
}
