//! Rules for the options and certificates that a member starts with.

use super::check;
use crate::units::Rule;

pub(super) const CERTIFICATE_READABLE: Rule = check(
    "certificate-readable",
    "A member's account must be able to read its certificates and keys, and each key must match its certificate.",
    "etcd reads them at startup, so a running member would fail to restart.",
    "Fix the files, their owner or their mode.",
);

pub(super) const CERTIFICATE_VALID: Rule = check(
    "certificate-valid",
    "A member's certificates must be currently valid.",
    "Its peers would reject the member after a restart.",
    "Renew the certificates first.",
);

pub(super) const CONFIG_VALUE_TYPE: Rule = check(
    "config-value-type",
    "A config file key that the new version is the first to read must have the type that it expects.",
    "The running version ignores the key whatever its value, but the new version would exit at startup.",
    "Write the value as shown in the refusal, or remove the key.",
);

pub(super) const DATA_AT_NEXT_START: Rule = check(
    "data-at-next-start",
    "A member must use its current data after a restart.",
    "If data-dir or wal-dir was changed since the member started, it would restart without its data or fail to start.",
    "Revert the option. To move the data, do so first as a separate change.",
);

pub(super) const DATA_DIR_AS_DECLARED: Rule = check(
    "data-dir-as-declared",
    "If the spec sets a member's data directory, the member must be using it.",
    "Otherwise quorate would copy and check the wrong directory.",
    "Correct the spec.",
);

pub(super) const CERTIFICATES_FIT_URLS: Rule = check(
    "certificates-fit-urls",
    "A new member's URLs must use https:// if certificates are declared for them, and http:// otherwise.",
    "With http://, etcd silently ignores certificates and sends everything in cleartext. With https://, it does not \
     start without them.",
    "Use https:// in client_url and peer_url and declare the certificates in `settings`, or use http:// without \
     certificates.",
);

pub(super) const NEXT_START: Rule = check(
    "next-start",
    "A member's configuration for its next start should match its running configuration.",
    "If its unit, environment, arguments or config file changed after it started, the upgrade's restart would apply \
     that change too.",
    "Restart the member first, revert the change, or confirm that it is intended.",
);

pub(super) const NO_FORCED_CLUSTER: Rule = check(
    "no-forced-cluster",
    "No member may be configured with force-new-cluster.",
    "The option is meant for a single start during recovery. The member forms a new cluster by itself, and the other \
     members' data is lost.",
    "Remove the option from the member's configuration.",
);

pub(super) const SETTINGS_REWRITTEN: Rule = check(
    "settings-rewritten",
    "Options that the new version does not accept are rewritten in the file that sets them, as part of the member's \
     step.",
    "The spec sets settings = \"rewrite\". The plan shows the change, and rolling back the step reverts it.",
    "Review the change in the plan. To make it yourself, set settings = \"keep\".",
);

pub(super) const OPTION_REMOVED: Rule = check(
    "option-removed",
    "The new version must recognize every option that a member is started with.",
    "Otherwise it exits with status 2 at startup.",
    "Remove the option, or use the replacement named in the refusal.",
);

pub(super) const OPTION_THAT_GUARDS: Rule = check(
    "option-that-guards",
    "The new version must not silently ignore an option that protects the member.",
    "The member would start, but with less protection than before.",
    "Use the replacement named in the refusal.",
);

pub(super) const OPTION_WITHOUT_EFFECT: Rule = check(
    "option-without-effect",
    "The new version silently ignores one of a member's options.",
    "The member starts, but the option no longer has any effect.",
    "Use the replacement named in the warning.",
);

pub(super) const SETTINGS_AS_DECLARED: Rule = check(
    "settings-as-declared",
    "Members should run with the options that the spec declares.",
    "The spec describes how members run, but quorate restarts a member to change its options only if the spec allows \
     that.",
    "Set settings = \"rewrite\" in the rollout block and run `quorate apply`. Or change the option by hand, or \
     correct the spec.",
);

pub(super) const SETTINGS_OBSOLETE: Rule = check(
    "settings-obsolete",
    "`settings` should not declare an option that the declared version has removed or replaced.",
    "With settings = \"rewrite\", the upgrade rewrites such an option on the members and ignores the declaration.",
    "Remove it from the spec, or declare its replacement after the upgrade.",
);

pub(super) const WAL_DIR: Rule = check(
    "wal-dir",
    "A restored member's write-ahead log must be in its default location or outside the data directory.",
    "Anywhere else inside the data directory, it would be moved aside with the data.",
    "Move the write-ahead log first.",
);
