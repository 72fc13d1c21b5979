//! Examples for the help and the manual page of each command.

use std::fmt::Write as _;

/// An example command line and its description.
pub struct Example {
    pub line: &'static str,
    pub what: &'static str,
}

const fn example(line: &'static str, what: &'static str) -> Example {
    Example { line, what }
}

/// Keyed by command path, such as `backup list`. The empty path is quorate itself.
const EXAMPLES: &[(&str, &[Example])] = &[
    (
        "",
        &[
            example("quorate import -user=deploy -sudo 10.0.0.11", "Generate a spec from an existing cluster."),
            example("quorate plan", "Preview the changes."),
            example("quorate apply", "Review the changes, and apply them after approval."),
            example("quorate explain one-leader", "Explain a name from a plan or an error."),
        ],
    ),
    (
        "plan",
        &[
            example("quorate plan", "Preview the changes."),
            example("quorate plan -out=prod.plan", "Save the plan to apply it later."),
            example("quorate plan -var etcd_version=3.5.33 -until=3.4", "Override the version, and stop at 3.4."),
            example("quorate plan -detailed-exitcode -json", "In CI: exit with 2 if there are changes."),
            example("quorate plan -rollback", "Preview a rollback."),
            example("quorate plan -all -out=fleet.plan", "Plan every cluster of the spec, and save the plan."),
        ],
    ),
    (
        "apply",
        &[
            example("quorate apply", "Plan and apply after approval, or resume an interrupted run."),
            example("quorate apply prod.plan", "Apply a saved plan without asking for approval."),
            example("quorate apply -auto-approve -json", "In a pipeline: skip approval, and print one event per line."),
            example("quorate apply -until=3.4", "Stop at 3.4."),
            example("quorate apply -select=env=prod", "Apply the clusters with this label, wave by wave."),
        ],
    ),
    (
        "status",
        &[
            example("quorate status", "Show the current status. Exits with 2 if the cluster is unhealthy."),
            example("quorate status -json", "Show the status as JSON."),
            example("quorate status -all", "Show a row for each cluster of the spec."),
        ],
    ),
    (
        "drift",
        &[
            example("quorate drift", "Check once. Exits with 2 if there is drift."),
            example("quorate drift -markdown >> \"$GITHUB_STEP_SUMMARY\"", "Add a table to the summary of a CI run."),
            example("quorate drift -every=15m -listen=127.0.0.1:9799", "Check every 15 minutes, and serve /metrics."),
            example("quorate drift -shard=0/4", "Check a quarter of the clusters, and store the result."),
            example("quorate drift -collect", "Merge the results of all shards."),
            example(
                "quorate drift -prometheus=/var/lib/node_exporter/quorate.prom",
                "Write metrics for the node exporter's textfile collector.",
            ),
        ],
    ),
    (
        "import",
        &[
            example("quorate import -user=deploy -sudo 10.0.0.11", "Import through one host, and discover its peers."),
            example("quorate import m1=10.0.0.11 m2=10.0.0.12 m3=admin@10.0.0.13:2222", "List each host explicitly."),
            example("quorate import -inventory=hosts.ini -group=etcd", "Take the hosts from an Ansible inventory."),
            example("quorate import -local -name=prod -out=prod.hcl", "Import the member on this machine."),
        ],
    ),
    (
        "rollback",
        &[
            example("quorate rollback", "Roll back to the previous version."),
            example("quorate rollback -points", "Restore all rollback points. Later writes are lost."),
        ],
    ),
    (
        "recover",
        &[
            example("quorate recover", "Rebuild the cluster from the member with the newest log."),
            example("quorate recover -lost=m2 -lost=m3", "Recover although these members' hosts cannot be reached."),
        ],
    ),
    (
        "restart",
        &[
            example("quorate restart", "Restart the followers, then the leader."),
            example("quorate restart -auto-approve", "Restart without asking, such as after renewing certificates."),
        ],
    ),
    (
        "defrag",
        &[
            example("quorate defrag", "Return each member's free database space to its disk."),
            example("quorate defrag -compact", "Discard old revisions first, such as after a NOSPACE alarm."),
        ],
    ),
    (
        "rehearse",
        &[
            example("quorate rehearse", "Apply the declared change to a clone made from a fresh backup."),
            example("quorate rehearse -check=./smoke-test -rollback", "Also run your own test, and the rollback."),
        ],
    ),
    (
        "destroy",
        &[
            example("quorate destroy", "Show the plan, and ask for the cluster's name."),
            example(
                "quorate destroy -cluster=staging -auto-approve",
                "Do not ask, but only destroy the cluster staging.",
            ),
        ],
    ),
    (
        "show",
        &[
            example("quorate show prod.plan", "Show a saved plan."),
            example("quorate show -markdown prod.plan", "Format a saved plan for a pull request."),
        ],
    ),
    (
        "graph",
        &[
            example("quorate graph prod.plan", "Generate a Mermaid diagram of a saved plan."),
            example("quorate graph -dot prod.plan | dot -Tsvg -o plan.svg", "Render an image with Graphviz."),
        ],
    ),
    (
        "output",
        &[
            example("quorate output", "Show all outputs."),
            example("quorate output -raw endpoints", "Print one string, for a script."),
            example("quorate output -json endpoints", "Print one value as JSON."),
        ],
    ),
    (
        "cert",
        &[
            example("quorate cert init", "Create a CA."),
            example("quorate cert client app", "Issue a client certificate."),
        ],
    ),
    (
        "cert init",
        &[
            example("quorate cert init", "Write ca.pem and ca-key.pem."),
            example("quorate cert init -out=new-ca", "Create a second CA, for a rotation."),
        ],
    ),
    (
        "cert client",
        &[
            example("quorate cert client app", "Write app.pem and app-key.pem."),
            example("quorate cert client root -validity=8h -out=admin", "Issue a short-lived certificate for root."),
        ],
    ),
    (
        "validate",
        &[
            example("quorate validate", "Validate the spec in the current directory."),
            example("quorate -chdir=prod validate -json", "Validate another directory, with JSON for an editor or CI."),
        ],
    ),
    (
        "fmt",
        &[
            example("quorate fmt", "Format the spec files in the current directory."),
            example("quorate fmt -check -diff -recursive", "In CI: exit with 3 if a file is not formatted."),
            example("quorate fmt -", "Format standard input to standard output."),
        ],
    ),
    (
        "backup",
        &[
            example("quorate backup", "Take a backup and verify it."),
            example("quorate backup verify all", "Verify all stored backups."),
        ],
    ),
    ("backup list", &[example("quorate backup list", "List the stored backups, and why each is kept.")]),
    (
        "backup verify",
        &[
            example("quorate backup verify all", "Verify all stored backups."),
            example("quorate backup verify 20260131T101500Z-1f0a -json", "Verify one backup, with JSON output."),
            example("quorate backup verify /var/backups/etcd.db", "Verify a file from `etcdctl snapshot save`."),
        ],
    ),
    (
        "backup prune",
        &[
            example("quorate backup prune -dry-run", "Preview what would be removed."),
            example("quorate backup prune", "Remove the oldest backups."),
        ],
    ),
    (
        "restore",
        &[
            example("quorate restore 20260131T101500Z-1f0a", "Restore a backup by its ID from `backup list`."),
            example("quorate restore /mnt/usb/20260131T101500Z-1f0a", "Restore a backup from a directory."),
            example(
                "quorate restore -bump-revision=1000000000 etcd.db",
                "Restore a snapshot file of a Kubernetes cluster.",
            ),
        ],
    ),
    (
        "runs",
        &[
            example("quorate runs", "List what was run, when, and by whom."),
            example("quorate runs show 20260131T101500Z-1f0a", "Show the steps of one run."),
        ],
    ),
    ("runs show", &[example("quorate runs show 20260131T101500Z-1f0a", "Show a run by its ID from `runs`.")]),
    (
        "report",
        &[
            example("quorate report", "Write a report of the latest run."),
            example(
                "quorate report 20260131T101500Z-1f0a -out=upgrade.html",
                "Write a report of a specific run to a file.",
            ),
        ],
    ),
    (
        "clean",
        &[
            example("quorate clean -dry-run", "Preview what would be removed."),
            example("quorate clean", "Remove unneeded files after approval."),
        ],
    ),
    ("state", &[example("quorate state migrate", "Copy the local state to the spec's S3 state.")]),
    (
        "state migrate",
        &[example("quorate state migrate -source=/srv/old/.quorate", "Copy the state in another directory.")],
    ),
    ("unlock", &[example("quorate unlock", "Show who holds the lock, and remove it after confirmation.")]),
    (
        "explain",
        &[
            example("quorate explain one-leader", "Explain a rule."),
            example("quorate explain 3.5-3.6", "Explain a rung."),
            example("quorate explain enable-v2", "Explain an etcd option."),
            example("quorate explain", "List all names."),
        ],
    ),
    (
        "completion",
        &[
            example("source <(quorate completion bash)", "Enable completion in the current bash session."),
            example(
                "quorate completion bash > /etc/bash_completion.d/quorate",
                "Install bash completion for all users, as root.",
            ),
            example(
                "quorate completion zsh > ~/.zfunc/_quorate",
                "Install zsh completion. Add ~/.zfunc to $fpath before compinit.",
            ),
            example("quorate completion fish > ~/.config/fish/completions/quorate.fish", "Install fish completion."),
        ],
    ),
    (
        "man",
        &[
            example("quorate man plan | man -l -", "Read one page."),
            example("quorate man -out=/usr/local/share/man/man1", "Install all pages, as root."),
        ],
    ),
    ("version", &[example("quorate version -json", "Show the version as JSON.")]),
];

/// Returns the examples of a command, if it has any.
#[must_use]
pub fn of(path: &str) -> &'static [Example] {
    EXAMPLES.iter().find(|(known, _)| *known == path).map_or(&[], |(_, examples)| examples)
}

/// Formats examples for the help: each command line, with its description below.
pub fn text(examples: &[Example]) -> String {
    let mut text = "Examples:\n".to_owned();
    for example in examples {
        let _ = writeln!(text, "  {}\n      {}", example.line, example.what);
    }
    text.trim_end().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::args::{command, parse};
    use crate::cli::argv::with_double_dashes;

    /// Extracts the quorate command from a shell line, without any prefix, pipe or redirection.
    fn words(line: &str) -> Vec<std::ffi::OsString> {
        let from = line.find("quorate").unwrap_or_else(|| panic!("no quorate in: {line}"));
        let words = line[from..].split_whitespace().take_while(|word| !["|", ">", ">>"].contains(word));
        words.map(|word| word.trim_end_matches(')').into()).collect()
    }

    #[test]
    fn every_command_has_examples_that_parse() {
        fn check(command: &clap::Command, path: &str, visited: &mut usize) {
            assert!(!of(path).is_empty(), "quorate {path}: no examples");
            for example in of(path) {
                let words = words(example.line);
                assert!(parse(&with_double_dashes(words)).is_ok(), "{}", example.line);
                let expected = format!("quorate {path}").trim_end().to_owned();
                assert!(path.is_empty() || path == "validate" || example.line.contains(&expected), "{}", example.line);
            }
            *visited += 1;
            for inner in command.get_subcommands() {
                check(inner, format!("{path} {}", inner.get_name()).trim_start(), visited);
            }
        }
        let mut visited = 0;
        check(&command(), "", &mut visited);
        assert_eq!(visited, EXAMPLES.len(), "there are examples for an unknown command");
    }

    #[test]
    fn the_help_of_a_command_ends_with_its_examples() {
        let error = parse(&["quorate", "backup", "prune", "--help"].map(Into::into)).err().unwrap();
        let help = error.to_string();
        assert!(help.trim_end().ends_with(&text(of("backup prune"))), "{help}");
    }
}
