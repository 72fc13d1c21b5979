//! Lets a command do without the secrets that it does not use, such as the CA's key in a fresh checkout.
//!
//! A file that cannot be opened, or a sensitive variable that is not set, is an error only where its value is needed.
//! Locals and a module's arguments pass such an error on to the expressions that refer to them.

use std::collections::BTreeMap;

use super::diagnostic::Report;
use super::eval::Cx;
use crate::units::Absent;

/// The errors of a value that is absent. There is at least one.
#[derive(Debug, Clone)]
pub struct Absence(Vec<Report>);

/// The absent values of a scope, by names such as `var.password`.
pub type AbsentNames = BTreeMap<String, Absence>;

impl Cx<'_> {
    /// Runs `work`, and withholds the errors of the absent values that it uses.
    pub fn unless_absent<T>(&mut self, work: impl FnOnce(&mut Self) -> T) -> Result<T, Absence> {
        let before = self.reports.count();
        let outer = std::mem::take(&mut self.needed);
        let result = work(self);
        let mut errors = std::mem::replace(&mut self.needed, outer);
        errors.extend(self.reports.take_absences_after(before));
        if errors.is_empty() { Ok(result) } else { Err(Absence(errors)) }
    }

    /// Notes that an absent value is used. Unlike with other errors, `try()` does not catch that.
    pub fn need(&mut self, absence: Absence) {
        for error in absence.0 {
            if !self.needed.contains(&error) {
                self.needed.push(error);
            }
        }
    }

    /// Reads a secret that not every command uses. `validate` warns if it is absent.
    pub fn optional_secret<T>(&mut self, read: impl FnOnce(&mut Self) -> T) -> Result<T, Absent> {
        self.unless_absent(read).map_err(|Absence(errors)| {
            let absent = errors.iter().find_map(Report::absent).cloned().expect("only such errors are withheld");
            if self.unset_is_unknown {
                self.reports.add_as_warnings(errors);
            }
            absent
        })
    }

    /// Reads a secret for connecting to the cluster. Returns `None` if it is absent, and the command connects to nothing.
    pub fn login_secret<T>(&mut self, read: impl FnOnce(&mut Self) -> Option<T>) -> Option<T> {
        if self.is_offline { self.optional_secret(read).ok().flatten() } else { read(self) }
    }
}
