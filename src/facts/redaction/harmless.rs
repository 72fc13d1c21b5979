//! What is known to hold no secret. Everything that is not listed here is redacted.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use regex::Regex;

use crate::knowledge::option_types;
use crate::units::image::MASK;
use crate::units::is_secret;

fn whole(alternatives: &[&str]) -> Regex {
    // The patterns are constant, and the tests compile them.
    Regex::new(&format!("(?-u)^(?:{})$", alternatives.join("|"))).expect("a valid pattern")
}

/// Whether etcd has an option of this name, whose value is no secret.
pub(super) fn is_etcd_option(name: &str) -> bool {
    static OPTIONS: LazyLock<BTreeSet<String>> =
        LazyLock::new(|| option_types().into_iter().map(|(name, _)| name).collect());
    // A single letter is far more likely an option of another program.
    name.len() > 1 && !is_secret(name) && (OPTIONS.contains(name) || name == "unsupported-arch")
}

/// `name` has no dashes in front. Besides etcd's options, these are those of Docker and podman.
pub(super) fn is_flag(name: &str) -> bool {
    static ENGINE: LazyLock<Regex> = LazyLock::new(|| {
        whole(&[
            "v|volume|mount|tmpfs|net|network|network-alias|hostname|add-host|publish|ip|restart|pull|entrypoint|workdir",
            "memory(-swap|-reservation)?|cpus|cpuset-cpus|cpu-shares|ulimit|cap-add|cap-drop|security-opt|userns",
            "cgroups|cgroup-parent|cgroupns|sdnotify|cidfile|env-file|log-driver|stop-signal|project-name|platform",
        ])
    });
    is_etcd_option(name) || ENGINE.is_match(name)
}

pub(super) fn is_variable(name: &str) -> bool {
    static KNOWN: LazyLock<Regex> = LazyLock::new(|| {
        whole(&[
            "GO(GC|MAXPROCS|MEMLIMIT|DEBUG|TRACEBACK)|TZ|LANG|LC_ALL|PATH|HOME|TMPDIR|NO_PROXY|no_proxy",
            "ETCDCTL_(API|ENDPOINTS?)|ETCD_(IMAGE|IMAGE_TAG|IMAGE_URL|VERSION)",
        ])
    });
    let option = name.strip_prefix("ETCD_").map(|rest| rest.to_ascii_lowercase().replace('_', "-"));
    option.is_some_and(|option| is_etcd_option(&option)) || KNOWN.is_match(name)
}

/// Whether this directive of a systemd unit or a Quadlet file takes names, paths or limits.
pub(super) fn is_directive(name: &str) -> bool {
    static KNOWN: LazyLock<Regex> = LazyLock::new(|| {
        whole(&[
            "Description|Documentation|After|Before|Wants|Requires|Requisite|BindsTo|PartOf|Upholds|Conflicts|OnFailure",
            "WantedBy|RequiredBy|Alias|Also|Type|User|Group|SupplementaryGroups|Slice|NotifyAccess|Delegate|UMask|Nice",
            "Standard(Output|Error)|EnvironmentFile|PassEnvironment|LoadCredential(Encrypted)?|SuccessExitStatus",
            "(Condition|Assert)(Path|File|Directory)[A-Za-z]*|RequiresMountsFor|[A-Za-z]+(Directory|Directories|Paths)",
            "(StartLimit|Restart|Timeout|Limit|IO|BlockIO|CPU|Memory|Tasks|OOM|Kill|Syslog|Log(Level|Rate))[A-Za-z]*",
            "(Protect|Private|Restrict|SystemCall|Device|IPAddress|Capability|Ambient|Keyring|Proc|SELinux)[A-Za-z]*",
            "Image|ContainerName|Volume|Network|PublishPort|HostName",
        ])
    });
    KNOWN.is_match(name)
}

/// Whether this key of etcd's config file, a pod's manifest or a Compose file takes names, paths or limits.
pub(super) fn is_key(name: &str) -> bool {
    static KNOWN: LazyLock<Regex> = LazyLock::new(|| {
        whole(&[
            "apiVersion|kind|name|namespace|component|tier|app|k8s-app|image|imagePullPolicy|priorityClassName|priority",
            "path|mountPath|subPath|type|host|port|scheme|protocol|cpu|memory|restartPolicy|dnsPolicy|fieldPath|operator",
            "effect|version|container_name|hostname|network_mode|restart|user|env_file|driver|source|target|mem_limit",
        ])
    });
    // The TLS sections of the config file drop the prefix of their options.
    let is_in_section = || ["peer-", "peer-cert-"].iter().any(|prefix| is_etcd_option(&format!("{prefix}{name}")));
    is_etcd_option(name) || KNOWN.is_match(name) || is_in_section()
}

/// Whether the value of this directive, key or flag consists of words or assignments, which are judged one by one.
pub(super) fn has_parts(name: &str) -> bool {
    static KNOWN: LazyLock<Regex> = LazyLock::new(|| {
        whole(&["Exec[A-Za-z]*|Environment|PodmanArgs|command|args|entrypoint|environment|test|--env|-e"])
    });
    KNOWN.is_match(name)
}

/// Whether the words after this one name only files, containers and units.
pub(super) fn takes_names(word: &str) -> bool {
    static KNOWN: LazyLock<Regex> = LazyLock::new(|| {
        whole(&[
            "rm|stop|start|kill|pull|wait|up|down|mkdir|chown|chmod|touch|install|mountpoint|ionice|nice|systemctl",
        ])
    });
    KNOWN.is_match(word.rsplit('/').next().unwrap_or(word))
}

/// Whether a value is harmless by its form, whatever it is assigned to.
pub(super) fn is_value(value: &str) -> bool {
    static KNOWN: LazyLock<Regex> = LazyLock::new(|| {
        let reference =
            r"\$[A-Za-z_][A-Za-z0-9_]*|\$\{[A-Za-z_][A-Za-z0-9_]*\}?|\$\([A-Za-z_][A-Za-z0-9_]*\)?|%[a-zA-Z]";
        let host = format!(r"(?:[a-z0-9.:\[\]-]|{reference})+");
        let url = format!("(?:https?|unixs?)://{host}(?:/|/health|/version|/metrics|/readyz|/livez)?");
        let tag = format!(r"(?::(?:v?[0-9]+\.[a-z0-9._-]+|latest|{reference}))?(?:@sha256:[0-9a-f]{{64}})?");
        whole(&[
            // Too short to be a secret.
            "[[:graph:]]{0,3}",
            "(?i:true|false|null|none|always|never|infinity|stdout|stderr|default)",
            r"v?[0-9]{1,5}(?:[.:][0-9]{1,5})*(?:[a-zA-Z%]{1,3}|/tcp)?",
            &format!(
                r"[-+!@:]*(?:~|\.{{1,2}}|{reference})?/(?:[a-z0-9._-]+|{reference})(?:[/:][A-Za-z0-9_./:,@%${{}}*-]*)?"
            ),
            &format!("(?:{reference})+"),
            &format!("{url}(?:,{url})*"),
            &format!("(?:[a-z0-9.:_-]+/)+[a-z0-9._-]*etcd[a-z0-9._-]*{tag}|etcd{tag}|{MASK}"),
            "TLS_[A-Z0-9_]+",
            "Unit|Service|Install|Container|CMD-SHELL|etcd:etcd|root:root|root|host",
            "etcd2|etcdctl|docker|podman|nerdctl|compose|docker-compose|bash|exec|export|sleep|test|then|else|done",
            "pipefail|endpoint|health|nproc",
        ])
    });
    KNOWN.is_match(value)
}

/// Whether this word of a comment is an ordinary one, or in the header of quorate's own drop-in.
pub(super) fn is_prose(word: &str) -> bool {
    static PROSE: LazyLock<Regex> = LazyLock::new(|| whole(&["[A-Za-z][a-z]{0,13}[.:!?]?", "ExecStart"]));
    PROSE.is_match(word)
}
