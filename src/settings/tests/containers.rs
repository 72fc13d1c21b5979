//! Options in run commands and Compose files.

use super::*;
use crate::facts::inventory::{ContainerFacts, Engine};

const CHECK: (&str, &str) = ("ETCD_EXPERIMENTAL_CORRUPT_CHECK_TIME", "5m");
const V2: (&str, &str) = ("ETCD_ENABLE_V2", "true");
const ARGS: [&str; 4] = ["--name=m1", "--experimental-corrupt-check-time", "5m", "--enable-v2=true"];

/// Rewrites the files for 3.7 with one declared option, and returns the text of the first.
fn rewritten(args: &[&str], environment: &[(&str, &str)], files: &[(SettingsKind, &str)]) -> Result<String, String> {
    let file_kind = files[files.len() - 1].0;
    let files = files.iter().map(|&(kind, text)| file(&format!("/etc/{kind:?}"), kind, text)).collect();
    let image = "a/etcd:1".to_owned();
    let name = Some("db".to_owned());
    let container = ContainerFacts {
        engine: Engine::Docker,
        image,
        file_kind,
        mounts: Vec::new(),
        name,
        ports: None,
        project: None,
        env_file: None,
    };
    let facts = MemberFacts { container: Some(container), ..facts(args, environment, files) };
    let declared = [("max-wals".to_owned(), "7".to_owned())].into();
    let wanted = RequiredOptions { declared, ..RequiredOptions::default() };
    let result = rewrite(&facts, (Some(&version("3.5.33")), &version("3.7.1")), &wanted, &KNOWLEDGE);
    match reasons(&result).first() {
        Some(&why) => Err(why.to_owned()),
        None => Ok(result.after.files[0].text.clone()),
    }
}

#[test]
fn arguments_after_the_image_are_edited_in_a_unit_and_a_script() {
    let command = "/usr/bin/docker run --name=m1 __IMAGE__ etcd \\\n  --name=m1 \\\n  --experimental-corrupt-check-time 5m \\\n  --enable-v2=true\n";
    let expected =
        "/usr/bin/docker run --name=m1 __IMAGE__ etcd \\\n  --name=m1 \\\n  --corrupt-check-time 5m --max-wals=7\n";
    for (kind, before) in
        [(SettingsKind::ContainerUnit, "[Service]\nExecStart="), (SettingsKind::ContainerScript, "# it's\nexec ")]
    {
        assert_eq!(rewritten(&ARGS, &[], &[(kind, &format!("{before}{command}"))]), Ok(format!("{before}{expected}")));
    }
}

#[test]
fn variables_of_a_run_command_keep_their_layout() {
    let text = "[Service]\nExecStart=/usr/bin/podman run \\\n\t-e ETCD_ENABLE_V2=true \\\n\t\
                --env=ETCD_EXPERIMENTAL_CORRUPT_CHECK_TIME=5m __IMAGE__\n";
    let expected = "[Service]\nExecStart=/usr/bin/podman run \\\n\t--env=ETCD_CORRUPT_CHECK_TIME=5m \\\n\t--env=ETCD_MAX_WALS=7 __IMAGE__\n";
    assert_eq!(rewritten(&[], &[V2, CHECK], &[(SettingsKind::ContainerUnit, text)]).as_deref(), Ok(expected));
}

#[test]
fn a_wrapper_with_an_environment_file_has_that_file_edited() {
    let variables = "# etcd\nETCD_ENABLE_V2=true\nETCD_EXPERIMENTAL_CORRUPT_CHECK_TIME=5m\n";
    let script = "docker run --env-file=/etc/etcd.env __IMAGE__ /usr/local/bin/etcd \"$@\"\n";
    let files = [(SettingsKind::Environment, variables), (SettingsKind::ContainerScript, script)];
    assert_eq!(
        rewritten(&[], &[V2, CHECK], &files).as_deref(),
        Ok("# etcd\nETCD_CORRUPT_CHECK_TIME=5m\nETCD_MAX_WALS=7\n")
    );
}

fn compose(service: &str) -> String {
    format!(
        "services:\n  other:\n    command: [--enable-v2=true]\n  db:\n    image: __IMAGE__\n{service}    restart: always\n"
    )
}

#[test]
fn every_form_of_a_compose_command_is_edited() {
    for (before, after) in [
        (
            "command:\n      - etcd\n      - --name=m1 # é\n      - --experimental-corrupt-check-time\n      - 5m\n      - --enable-v2=true",
            "command:\n      - etcd\n      - --name=m1 # é\n      - --corrupt-check-time\n      - 5m\n      - --max-wals=7",
        ),
        (
            "command: etcd --name=m1 --experimental-corrupt-check-time 5m --enable-v2=true",
            "command: etcd --name=m1 --corrupt-check-time 5m --max-wals=7",
        ),
        (
            "command: >\n      etcd --name=m1\n      --experimental-corrupt-check-time 5m\n      --enable-v2=true",
            "command: >\n      etcd --name=m1\n      --corrupt-check-time 5m --max-wals=7",
        ),
        (
            "entrypoint: /bin/etcd\n    command: [\"--name=m1\", \"--experimental-corrupt-check-time\", \"5m\", \"--enable-v2=true\"]",
            "entrypoint: /bin/etcd\n    command: [\"--name=m1\", \"--corrupt-check-time\", \"5m\", \"--max-wals=7\"]",
        ),
    ] {
        let text = compose(&format!("    {before}\n"));
        assert_eq!(rewritten(&ARGS, &[], &[(SettingsKind::Compose, &text)]), Ok(compose(&format!("    {after}\n"))));
    }
}

#[test]
fn a_compose_environment_is_edited_as_a_map_or_a_list() {
    for (before, after) in [
        (
            "ETCD_ENABLE_V2: \"true\"\n      ETCD_EXPERIMENTAL_CORRUPT_CHECK_TIME: 5m # why",
            "ETCD_CORRUPT_CHECK_TIME: 5m # why\n      ETCD_MAX_WALS: \"7\"",
        ),
        (
            "- ETCD_ENABLE_V2=true\n      - ETCD_EXPERIMENTAL_CORRUPT_CHECK_TIME=5m",
            "- ETCD_CORRUPT_CHECK_TIME=5m\n      - ETCD_MAX_WALS=7",
        ),
    ] {
        let text = |lines: &str| compose(&format!("    environment:\n      {lines}\n"));
        assert_eq!(rewritten(&[], &[V2, CHECK], &[(SettingsKind::Compose, &text(before))]), Ok(text(after)));
    }
}

#[test]
fn arguments_from_a_variable_are_not_edited() {
    let why =
        rewritten(&ARGS, &[], &[(SettingsKind::ContainerScript, "docker run __IMAGE__ etcd $OPTIONS\n")]).unwrap_err();
    assert!(why.contains("is set by a variable"), "{why}");
}
