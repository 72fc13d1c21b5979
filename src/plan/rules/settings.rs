//! Rules for the options and certificates that a member starts with.

use super::check;
use crate::units::Rule;

pub(super) const CERTIFICATE_READABLE: Rule = check(
    "certificate-readable",
    "The account that a member runs as can read the certificates and keys that it uses, and they fit each other.",
    "A member reads them when it starts: one that runs now would not come back.",
    "Mend the files, their owner or their mode.",
);

pub(super) const CERTIFICATE_VALID: Rule = check(
    "certificate-valid",
    "The certificates of a member are valid now.",
    "A member that is restarted would not be let in by its peers.",
    "Renew them first.",
);

pub(super) const CONFIG_VALUE_TYPE: Rule = check(
    "config-value-type",
    "What a new version reads of a config file for the first time has the type that it takes.",
    "The running version passes such a key over, whatever stands there; the new one ends at its start.",
    "Write the value as the refusal says, or take the key out.",
);

pub(super) const DATA_AT_NEXT_START: Rule = check(
    "data-at-next-start",
    "A member that is restarted would use the data that it has now.",
    "Its data-dir or wal-dir was changed in its configuration since it was started: it would begin without its data, or not \
     start.",
    "Put the option back; to move the data, do that first, by itself.",
);

pub(super) const DATA_DIR_AS_DECLARED: Rule = check(
    "data-dir-as-declared",
    "Where the spec says where a member's data is, it is there.",
    "Anything else would be copied and checked in the wrong place.",
    "Correct the spec.",
);

pub(super) const CERTIFICATES_FIT_URLS: Rule = check(
    "certificates-fit-urls",
    "The URLs of a new member begin with https:// where certificates are declared for them, and only there.",
    "Behind http:// etcd leaves certificates aside without a word, and all is sent in clear; behind https:// it does not start \
     without them.",
    "Write https:// in client_url and peer_url and declare the certificates in `settings`; or http://, and none.",
);

pub(super) const NEXT_START: Rule = check(
    "next-start",
    "What a member would be started with next is what it runs with.",
    "Its unit, environment, arguments or config file were changed since: the restart of an upgrade would bring both changes at once.",
    "Restart it first, or undo the change, or be sure that it is meant.",
);

pub(super) const NO_FORCED_CLUSTER: Rule = check(
    "no-forced-cluster",
    "No member is started with force-new-cluster.",
    "It is for the one start of a recovery: the member makes a cluster of its own, and the others lose what they hold.",
    "Take it out of the member's configuration.",
);

pub(super) const SETTINGS_REWRITTEN: Rule = check(
    "settings-rewritten",
    "What the new version does not accept is rewritten in the file in which it is set, as part of the member's step.",
    "The spec says settings = \"rewrite\"; the change is shown, and undone with the step.",
    "See the change in the plan; with settings = \"keep\" it is yours to make.",
);

pub(super) const OPTION_REMOVED: Rule = check(
    "option-removed",
    "The new version knows every option that a member is started with.",
    "It would end with status 2 at its start.",
    "Take the option out, or write what is named instead.",
);

pub(super) const OPTION_THAT_GUARDS: Rule = check(
    "option-that-guards",
    "No option that guards something is ignored without a word by the new version.",
    "The member would start, and be less safe than before.",
    "Write what is named instead.",
);

pub(super) const OPTION_WITHOUT_EFFECT: Rule = check(
    "option-without-effect",
    "The new version ignores an option of a member without a word.",
    "The member starts; what the option did is no longer done.",
    "Write what is named instead.",
);

pub(super) const SETTINGS_AS_DECLARED: Rule = check(
    "settings-as-declared",
    "Options that the spec declares are those that members have.",
    "What is declared is what members run with; a member is not restarted for it unless the spec lets quorate do that.",
    "Run `quorate apply` with settings = \"rewrite\" in the rollout block; or change the option by hand, or the spec.",
);

pub(super) const SETTINGS_OBSOLETE: Rule = check(
    "settings-obsolete",
    "`settings` declares no option that the declared version has removed or replaced.",
    "With settings = \"rewrite\", the upgrade rewrites such an option on the members and ignores the declaration.",
    "Remove it from the spec, or declare its replacement after the upgrade.",
);

pub(super) const WAL_DIR: Rule = check(
    "wal-dir",
    "The write-ahead log of a member that is restored is where it usually is, or outside of the data directory.",
    "Elsewhere inside of it, the move of the data would take it along.",
    "Move it first.",
);
