//! Confines a program with Landlock and seccomp. Quorate starts itself again as a helper, which restricts itself and then becomes the
//! program. A restricted thread of the controller would not do, because the program could trace it.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io::{self, Write as _};
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Command, ExitCode};

use landlock::{
    ABI, Access as _, AccessFs, CompatLevel, Compatible as _, Ruleset, RulesetAttr as _, RulesetCreatedAttr as _,
    RulesetError, RulesetStatus, Scope, path_beneath_rules,
};
use rustix::thread::{CapabilitySet, CapabilitySets, capabilities, set_capabilities};
use seccompiler::{
    BackendError, BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter,
    SeccompRule,
};

use super::{Access, Sandbox};
use crate::erased::json;

/// The first argument of the helper. The [`Access`] as JSON, the program and its arguments follow.
const HELPER_ARGUMENT: &str = "--confine-with-landlock";

/// Before this version (Linux 6.2), a program could empty any of the user's files. That is no sandbox.
const REQUIRED: ABI = ABI::V3;
/// The first version that also restricts Unix sockets. An older kernel enforces what it knows.
const WANTED: ABI = ABI::V9;

/// On x86-64, a system call has a second number with this bit set.
const X32_CALL: i64 = 0x4000_0000;

/// The bits of a socket's type that are not flags.
const SOCKET_TYPE_MASK: u64 = 0xf;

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

/// Returns the sandbox, if the kernel has what it requires.
pub(super) fn offered() -> Option<Sandbox> {
    let helper = std::env::current_exe().ok()?;
    // A restriction ends with its thread.
    std::thread::spawn(|| restrict(&Access::default()).ok()).join().ok()??;
    Some(Sandbox::Landlock { helper })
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
    restrict(&access)?;
    // Landlock has set no_new_privs, so root does not get its capabilities back. It keeps the one that it needs for allowed
    // paths that belong to another account.
    let kept = capabilities(None)?.permitted & CapabilitySet::DAC_OVERRIDE;
    Ok(set_capabilities(
        None,
        CapabilitySets { effective: kept, permitted: kept, inheritable: CapabilitySet::empty() },
    )?)
}

fn restrict(access: &Access) -> io::Result<()> {
    let status = restrict_files(access).map_err(io::Error::other)?;
    if !access.network {
        let may_connect = access.has_peers && status == RulesetStatus::FullyEnforced;
        let filter = network_filter(may_connect).map_err(io::Error::other)?;
        seccompiler::apply_filter(&filter).map_err(io::Error::other)?;
    }
    Ok(())
}

/// Returns a filter that allows only Unix sockets. Landlock covers TCP and UDP only in recent kernels, and MPTCP and SCTP in none.
///
/// Without `may_connect`, the program can only listen. It then reaches no socket of the controller, such as that of an SSH agent.
fn network_filter(may_connect: bool) -> Result<BpfProgram, BackendError> {
    let rule = |argument, operation, value: i32| {
        SeccompRule::new(vec![SeccompCondition::new(argument, SeccompCmpArgLen::Dword, operation, value as u64)?])
    };
    let mut sockets = vec![rule(0, SeccompCmpOp::Ne, libc::AF_UNIX)?];
    // A datagram socket can send to any address without a connection. Linux takes a raw Unix socket for one.
    for kind in [libc::SOCK_DGRAM, libc::SOCK_RAW] {
        sockets.push(rule(1, SeccompCmpOp::MaskedEq(SOCKET_TYPE_MASK), kind)?);
    }
    // io_uring can create a socket without those calls.
    let mut denied = vec![
        (libc::SYS_socket, sockets.clone()),
        (libc::SYS_socketpair, sockets),
        (libc::SYS_io_uring_setup, Vec::new()),
    ];
    if !may_connect {
        denied.push((libc::SYS_connect, Vec::new()));
    }
    let mut rules = BTreeMap::new();
    for (call, cases) in denied {
        rules.insert(call | X32_CALL, cases.clone());
        rules.insert(call, cases);
    }
    let denial = SeccompAction::Errno(libc::EACCES as u32);
    SeccompFilter::new(rules, SeccompAction::Allow, denial, std::env::consts::ARCH.try_into()?)?.try_into()
}

fn restrict_files(access: &Access) -> Result<RulesetStatus, RulesetError> {
    let read = AccessFs::from_read(WANTED);
    // The controller uses these directories afterwards, and a link would lead it elsewhere.
    let write = AccessFs::from_all(WANTED) & !(AccessFs::MakeSym | AccessFs::MakeChar | AccessFs::MakeBlock);
    let status = Ruleset::default()
        .set_compatibility(CompatLevel::HardRequirement)
        .handle_access(AccessFs::from_all(REQUIRED))?
        .set_compatibility(CompatLevel::BestEffort)
        .handle_access(AccessFs::from_all(WANTED))?
        .scope(Scope::from_all(WANTED))?
        .create()?
        .add_rules(path_beneath_rules(SYSTEM_PATHS, read))?
        .add_rules(path_beneath_rules(["/dev/null"], AccessFs::ReadFile | AccessFs::WriteFile))?
        .add_rules(path_beneath_rules(&access.read, read))?
        .add_rules(path_beneath_rules(&access.write, write))?
        .restrict_self()?;
    Ok(status.ruleset)
}
