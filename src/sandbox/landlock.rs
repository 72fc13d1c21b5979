//! Confines a program with Landlock. Quorate starts itself again as a helper, which restricts itself and then becomes the
//! program. A restricted thread of the controller would not do, because the program could trace it.

use std::ffi::OsString;
use std::io::{self, Write as _};
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Command, ExitCode};

use landlock::{
    ABI, Access as _, AccessFs, AccessNet, Ruleset, RulesetAttr as _, RulesetCreatedAttr as _, RulesetError,
    RulesetStatus, Scope, path_beneath_rules,
};
use rustix::thread::{CapabilitySet, CapabilitySets, capabilities, set_capabilities};

use super::{Access, Sandbox};
use crate::erased::json;

/// The first argument of the helper. The [`Access`] as JSON, the program and its arguments follow.
const HELPER_ARGUMENT: &str = "--confine-with-landlock";

/// The first version that also restricts UDP. An older kernel enforces what it knows.
const WANTED: ABI = ABI::V10;

/// What a program needs to start, and to resolve `localhost`.
const SYSTEM_PATHS: [&str; 12] = [
    "/usr/bin",
    "/usr/sbin",
    "/usr/lib",
    "/usr/lib64",
    "/bin",
    "/sbin",
    "/lib",
    "/lib64",
    "/etc/ld.so.cache",
    "/etc/hosts",
    "/etc/nsswitch.conf",
    "/dev/urandom",
];

/// Returns the sandbox, if the kernel has Landlock.
pub(super) fn offered() -> Option<Sandbox> {
    let helper = std::env::current_exe().ok()?;
    // A restriction ends with its thread.
    let status = std::thread::spawn(|| restrict(&Access::default()).ok()).join().ok()??;
    match status {
        RulesetStatus::NotEnforced => None,
        status => Some(Sandbox::Landlock { helper, is_complete: status == RulesetStatus::FullyEnforced }),
    }
}

pub(super) fn prefix(helper: &Path, access: &Access) -> Vec<OsString> {
    // A path that is not UTF-8 leaves the argument empty, which the helper refuses.
    let access = serde_json::to_string(access).unwrap_or_default();
    vec![helper.into(), HELPER_ARGUMENT.into(), access.into()]
}

/// Becomes the confined program, if this process was started as the helper. It then returns only after an error.
pub(crate) fn confine_if_asked() -> Option<ExitCode> {
    let mut arguments = std::env::args_os().skip(1);
    if arguments.next()? != HELPER_ARGUMENT {
        return None;
    }
    let access = arguments.next().unwrap_or_default();
    let mut program = Command::new(arguments.next().unwrap_or_default());
    let error = match confine(&access.to_string_lossy()) {
        Ok(()) => program.args(arguments).exec(),
        Err(error) => error,
    };
    // The caller shows the program's output.
    let _ = writeln!(io::stderr(), "cannot start the program under Landlock: {error}");
    Some(ExitCode::FAILURE)
}

fn confine(access: &str) -> io::Result<()> {
    let access: Access = json::from_str(access)?;
    if restrict(&access).map_err(io::Error::other)? == RulesetStatus::NotEnforced {
        return Err(io::ErrorKind::Unsupported.into());
    }
    // Landlock has set no_new_privs, so root does not get its capabilities back. It keeps the one that it needs for allowed
    // paths that belong to another account.
    let kept = capabilities(None)?.permitted & CapabilitySet::DAC_OVERRIDE;
    Ok(set_capabilities(
        None,
        CapabilitySets { effective: kept, permitted: kept, inheritable: CapabilitySet::empty() },
    )?)
}

fn restrict(access: &Access) -> Result<RulesetStatus, RulesetError> {
    let read = AccessFs::from_read(WANTED);
    // The controller uses these directories afterwards, and a link would lead it elsewhere.
    let write = AccessFs::from_all(WANTED) & !(AccessFs::MakeSym | AccessFs::MakeChar | AccessFs::MakeBlock);
    let mut ruleset = Ruleset::default().handle_access(AccessFs::from_all(WANTED))?.scope(Scope::from_all(WANTED))?;
    if !access.network {
        ruleset = ruleset.handle_access(AccessNet::from_all(WANTED))?;
    }
    let status = ruleset
        .create()?
        .add_rules(path_beneath_rules(SYSTEM_PATHS, read))?
        .add_rules(path_beneath_rules(["/dev/null"], AccessFs::ReadFile | AccessFs::WriteFile))?
        .add_rules(path_beneath_rules(&access.read, read))?
        .add_rules(path_beneath_rules(&access.write, write))?
        .restrict_self()?;
    Ok(status.ruleset)
}
