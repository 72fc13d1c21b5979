//! Why this machine does not have a secret that the spec declares.

#[derive(Debug, Clone, PartialEq, Eq, Hash, thiserror::Error)]
pub enum Absent {
    #[error("{0} cannot be read")]
    File(String),
    #[error("the variable {0} is not set")]
    Variable(String),
}
