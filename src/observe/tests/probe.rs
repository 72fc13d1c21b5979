//! Runs the probe script in every installed shell, against real processes and files.

use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use crate::facts::inventory::Device;
use crate::formats::environment_file;
use crate::observe::probe::SCRIPT;
use crate::observe::probe_output::ProbeOutput;
use crate::observe::records;
use crate::observe::tests::real::spawn;

/// Returns the shells that hosts commonly have, skipping those that are not installed.
fn shells() -> Vec<Vec<&'static str>> {
    let all = [vec!["dash"], vec!["bash"], vec!["bash", "--posix"], vec!["busybox", "ash"], vec!["sh"]];
    let is_installed = |shell: &Vec<&str>| {
        let mut command = Command::new(shell[0]);
        command.args(&shell[1..]).args(["-c", ":"]).stdin(Stdio::null()).stderr(Stdio::null());
        command.status().is_ok_and(|status| status.success())
    };
    let found: Vec<_> = all.into_iter().filter(is_installed).collect();
    assert!(!found.is_empty(), "no shell is installed");
    found
}

fn probe(shell: &[&str], path_first: &Path, args: &[&str]) -> ProbeOutput {
    ProbeOutput::read(&probe_records(shell, path_first, args))
}

fn probe_records(shell: &[&str], path_first: &Path, args: &[&str]) -> Vec<records::Record> {
    let path = format!("{}:{}", path_first.display(), std::env::var("PATH").unwrap());
    let mut child = Command::new(shell[0])
        .args(&shell[1..])
        .args(["-s", "--", "nonce"])
        .args(args)
        .env("PATH", path)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    child.stdin.take().unwrap().write_all(SCRIPT.as_bytes()).unwrap();
    let output = child.wait_with_output().unwrap();
    assert_eq!(String::from_utf8_lossy(&output.stderr), "", "{shell:?}");
    assert!(output.status.success(), "{shell:?}");
    let records = records::parse(&output.stdout, "nonce");
    records.unwrap_or_else(|error| panic!("{shell:?}: {error}: {}", String::from_utf8_lossy(&output.stdout)))
}

/// A process that is killed when the test ends.
struct Running(Child);

impl Running {
    /// Starts a waiting shell under the name `etcd`, so that it accepts any arguments.
    fn etcd(program: &Path, args: &[&str], environment: &[(&str, &str)]) -> Self {
        std::fs::create_dir_all(program.parent().unwrap()).unwrap();
        std::fs::copy("/bin/sh", program).unwrap();
        let mut command = Command::new(program);
        command.args(["-c", "read line"]).args(args).env_clear().envs(environment.iter().copied());
        command.current_dir(program.parent().unwrap()).stdin(Stdio::piped());
        Self(spawn(&mut command))
    }

    fn pid(&self) -> String {
        self.0.id().to_string()
    }

    /// Moves the running executable to another path.
    fn moved_to(&self, path: &Path) {
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::rename(std::fs::read_link(format!("/proc/{}/exe", self.pid())).unwrap(), path).unwrap();
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn write(path: PathBuf, text: &str) {
    std::fs::create_dir_all(path.parent().unwrap()).unwrap();
    std::fs::write(path, text).unwrap();
}

fn executable(path: PathBuf, text: &str) {
    use std::os::unix::fs::PermissionsExt as _;
    write(path.clone(), text);
    std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o755)).unwrap();
}

#[test]
fn forged_name_does_not_affect_another_process() {
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path().canonicalize().unwrap();
    // PIDs increase and are listed in order, so one forged process is reported before the honest one, and one after.
    let early = Running::etcd(&root.join("early/etcd"), &[], &[]);
    let honest = Running::etcd(&root.join("honest/etcd"), &[], &[]);
    // The forged name imitates the end of an `ls` line for the other process's executable, or a whole such line.
    for before in ["x", "x\nlrwxrwxrwx 1 root root 0 Nov 30 22:05"] {
        let forged = format!("{before} /proc/{}/exe -> /somewhere/else/etcd", honest.pid());
        early.moved_to(&root.join("early").join(&forged));
        let late = Running::etcd(&root.join(&forged), &[], &[]);
        for shell in shells() {
            let result = probe(&shell, &root, &["process", "m1", "-", "/nonexistent", "/nonexistent"]);
            let find = |running: &Running| result.processes.iter().find(|one| one.pid.to_string() == running.pid());
            assert_eq!(Path::new(&find(&honest).unwrap().exe), root.join("honest/etcd"), "{shell:?}");
            for forger in [&early, &late] {
                assert!(find(forger).is_some(), "{shell:?}");
            }
        }
    }
}

/// Spawning `readlink` for every link of every process would cost more than the rest of an observation.
#[test]
fn links_are_not_read_one_by_one() {
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path().canonicalize().unwrap();
    let member = Running::etcd(&root.join("m1/etcd"), &[], &[]);
    write(root.join("m1/pid"), &format!("{}\n", member.pid()));
    let log = root.join("log");
    executable(root.join("tools/readlink"), &format!("#!/bin/sh\necho \"$@\" >>{}\nexit 1\n", log.display()));
    let root_text = root.display().to_string();
    for shell in shells() {
        // Links are read one by one while any process has a line break in its name, as one of another test does. So
        // retry.
        let one_by_one = || {
            let _nothing_yet = std::fs::remove_file(&log);
            let result = probe(&shell, &root.join("tools"), &["process", "m1", "-", &root_text, "/nonexistent"]);
            let observed = result.processes.iter().find(|process| process.pid.to_string() == member.pid()).unwrap();
            let read = std::fs::read_to_string(&log).unwrap_or_default();
            let is_read = read.contains(&format!("/proc/{}/", member.pid()));
            assert!(is_read || Path::new(&observed.exe) == root.join("m1/etcd"), "{shell:?}: {}", observed.exe);
            is_read
        };
        assert!((0..50).any(|_| !one_by_one()), "{shell:?}: {}", std::fs::read_to_string(&log).unwrap());
    }
}

/// Only a live holder of a member's lock can be changing the member.
#[test]
fn lock_holder_is_reported_while_it_is_alive() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("members.lock");
    write(path.clone(), "{\"run\":\"one\"}\n");
    let lock_arg = format!("lock={}", path.display());
    let held =
        |shell: &[&str]| probe(shell, dir.path(), &["process", "m1", "-", "/nowhere", "/nowhere", &lock_arg]).held_by;
    for shell in shells() {
        assert_eq!(held(&shell), None, "{shell:?}");
        let file = std::fs::File::open(&path).unwrap();
        rustix::fs::flock(&file, rustix::fs::FlockOperation::LockExclusive).unwrap();
        assert_eq!(held(&shell).as_deref(), Some("{\"run\":\"one\"}"), "{shell:?}");
    }
}

#[test]
fn reports_a_managed_process_with_its_data_and_releases() {
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path().canonicalize().unwrap();
    let home = root.join("m1");
    let data = home.join("my data");
    let option = format!("--data-dir={}/", data.display());
    let environment =
        [("ETCD_NAME", "m1"), ("ETCD_X_PASSWORD", "hush"), ("OTHER", "hush"), ("ETCD_LINE", "a\nETCD_B=c")];
    let member = Running::etcd(&home.join("etcd"), &[&option, "--odd=\u{1b}[1m *"], &environment);
    write(home.join("pid"), &format!("{}\n", member.pid()));
    write(home.join("args"), &format!("{option}\n"));
    write(data.join("member/snap/db"), "12345");
    write(data.join("member/snap/0000000000000001-0000000000000010.snap"), "1");
    let store_text = r#"{"0":{"Path":"/0/version","ModifiedIndex":3,"Value":"2.3.0"},"1":{"Path":"/1/a","Value":"b"}}"#;
    write(data.join("member/snap/0000000000000002-00000000000000ff.snap"), store_text);
    write(home.join("my data.quorate-1/member/snap/db"), "1234");
    write(home.join("my data.quorate-1.json"), r#"{"format":1}"#);
    // An etcd has run on this copy since its marker file was written.
    write(home.join("my data.quorate-2.json"), r#"{"format":1,"run":"2"}"#);
    write(home.join("my data.quorate-2/member/snap/db"), "12345");
    let later = std::time::SystemTime::now() + std::time::Duration::from_secs(5);
    std::fs::File::options()
        .append(true)
        .open(home.join("my data.quorate-2/member/snap/db"))
        .and_then(|file| file.set_modified(later))
        .unwrap();
    // One copy without a marker file, and one with an invalid marker file.
    write(home.join("my data.quorate-0/member/snap/db"), "1234");
    write(home.join("my data.quorate-00/member/wal/1.wal"), "1234");
    write(home.join("my data.quorate-00.json"), &"x".repeat(5000));
    write(home.join("my data.quorate-in-2/member/snap/db"), "1234");
    write(home.join("my data.quorate-replaced-2/member/snap/db"), "1234");
    write(home.join("my data.quorate-replacing"), r#"{"format":1,"id":"2"}"#);
    write(root.join(".quorate/3.2.32/etcd"), "not a program");
    let root_text = root.display().to_string();
    let store = root.join(".quorate").display().to_string();
    for shell in shells() {
        let result = probe(&shell, &root, &["process", "m1", "-", &root_text, &store]);
        let process = result.processes.iter().find(|process| process.pid.to_string() == member.pid()).unwrap();
        assert_eq!(Path::new(&process.exe), home.join("etcd"), "{shell:?}");
        assert!(!process.exe_replaced && process.looks_like_etcd() && process.started > 0);
        assert_eq!(process.argv[3..], [option.as_str(), "--odd=\u{1b}[1m *"], "{shell:?}");
        let variables = process.environment.clone().unwrap();
        let expected = [("ETCD_NAME", "m1"), ("ETCD_LINE", "a\nETCD_B=c")];
        assert_eq!(variables.len(), 2, "{shell:?}: {variables:?}");
        for (name, value) in expected {
            assert!(variables.contains(&(name.to_owned(), value.to_owned())), "{shell:?}: {variables:?}");
        }
        let observed = &result.data[&data.display().to_string()];
        assert!(observed.has_member && observed.space.is_some() && !observed.mode.is_empty(), "{shell:?}");
        assert_eq!(observed.db.map(|size| size.0), Some(5));
        let (size, name) = observed.newest_snap.clone().unwrap();
        assert_eq!((size.0, name.as_str()), (store_text.len() as u64, "0000000000000002-00000000000000ff.snap"));
        assert_eq!(observed.log_begins, Some(crate::units::Minor::new(2, 3)), "{shell:?}");
        assert!(observed.snap_v2_keys, "{shell:?}");
        assert_eq!(observed.replacing.as_deref(), Some(r#"{"format":1,"id":"2"}"#), "{shell:?}");
        let points = observed.rollback_points.iter().map(|point| {
            let name = point.path.strip_prefix(&home.join("my data.quorate-").display().to_string()).unwrap();
            (name, point.note.as_deref(), point.files, point.changed)
        });
        let points: Vec<_> = points.collect();
        let expected = [
            ("2", Some(&br#"{"format":1,"run":"2"}"#[..]), Some(1), true),
            ("1", Some(&br#"{"format":1}"#[..]), Some(1), false),
            ("00", Some(&b""[..]), Some(1), false),
            ("0", None, Some(1), false),
        ];
        assert_eq!(points, expected, "{shell:?}");
        assert!(result.sizes.contains_key(&data.display().to_string()), "{shell:?}");
        let brief = probe(&shell, &root, &["process", "m1", "-", &root_text, &store, "brief"]);
        let unread = &brief.data[&data.display().to_string()];
        assert_eq!((unread.log_begins, unread.snap_v2_keys), (None, false), "{shell:?}");
        assert_eq!((&unread.newest_snap, unread.rollback_points.len()), (&observed.newest_snap, 4), "{shell:?}");
        let binary = &result.binaries[&home.join("etcd").display().to_string()];
        assert!(binary.elf && result.digest(binary.inode.as_ref()).is_some(), "{shell:?}");
        assert_eq!(binary.inode, process.inode);
        assert_eq!(result.staged[0].0, "3.2.32");
        assert!(result.digest(Some(&result.staged[0].1)).is_some());
        assert_eq!(result.managed.as_ref().unwrap().pid.map(|pid| pid.to_string()), Some(member.pid()));
        assert_eq!(result.lacks.len(), 0);
    }
}

/// The release store does not exist yet, so its nearest existing parent counts, and not a result for another path.
#[test]
fn reports_free_space_per_file_system() {
    use std::os::unix::fs::MetadataExt as _;
    let dir = tempfile::tempdir().unwrap();
    let device_of = |path: &str| Device(std::fs::metadata(path).unwrap().dev());
    for shell in shells() {
        let result = probe(&shell, dir.path(), &["process", "m1", "-", "/nowhere", "/proc/not/there"]);
        let observed = [&result.scratch, &result.store].map(|space| space.as_ref().and_then(|space| space.device));
        assert_eq!(observed, [Some(device_of("/var/tmp")), Some(device_of("/proc"))], "{shell:?}");
    }
}

/// Before the first raft snapshot, all v2 data is in the WAL, which may have its own directory.
#[test]
fn reports_wal_size_before_the_first_snapshot() {
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path().canonicalize().unwrap();
    write(root.join("my | data/member/wal/0-0.wal"), "12345");
    write(root.join("my | data/member/wal/1-1.wal"), "123");
    write(root.join("wal/0-0.wal"), "1234567");
    // Space that 3.x has preallocated.
    std::fs::File::create(root.join("wal/1-1.wal")).unwrap().set_len(64_000_000).unwrap();
    let [data, wal] = ["my | data", "wal"].map(|name| root.join(name).display().to_string());
    for shell in shells() {
        let path_args = [format!("data={data}"), format!("data={wal}")];
        let result = probe(&shell, &root, &["look", "-", "-", "-", "-", &path_args[0], &path_args[1]]);
        let sizes = [&data, &wal].map(|path| result.data[path].log_size.map(|size| size.0));
        assert_eq!(sizes, [Some(8), Some(7)], "{shell:?}");
        assert!(!result.data[&data].mode.is_empty() && result.data[&data].db.is_none(), "{shell:?}");
    }
}

#[test]
fn detects_a_binary_replaced_under_a_running_process() {
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path().canonicalize().unwrap();
    let program = root.join("m1/etcd");
    let member = Running::etcd(&program, &[], &[]);
    write(root.join("m1/pid"), &member.pid());
    write(root.join("m1/new"), "new");
    std::fs::rename(root.join("m1/new"), &program).unwrap();
    for shell in shells() {
        let result = probe(&shell, &root, &["process", "m1", "-", &root.display().to_string(), "/nowhere"]);
        let process = result.processes.iter().find(|process| process.pid.to_string() == member.pid()).unwrap();
        assert_eq!(Path::new(&process.exe), program, "{shell:?}");
        assert!(process.exe_replaced, "{shell:?}");
        let running = result.digest(process.inode.as_ref()).unwrap();
        let on_disk = result.digest(result.binaries[&process.exe].inode.as_ref()).unwrap();
        assert_ne!(running, on_disk, "{shell:?}");
        assert!(!result.binaries[&process.exe].elf);
    }
}

#[test]
fn reports_a_unit_without_unrelated_secrets() {
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path().canonicalize().unwrap();
    let bin = root.join("bin");
    let program = root.join("opt/etcd");
    let member = Running::etcd(&program, &["--name=m1"], &[]);
    write(root.join("etcd.service"), "[Service]\n");
    write(
        root.join("default"),
        "ETCD_NAME=\"m1\"\nexport ETCD_OLD=1\nDB_PASSWORD=hush\nETCD_ROOT_PASSWORD=hush\nOPTS=\"--debug \\\n  --x=1\n--y=2\"\nOTHER=hush\n",
    );
    write(
        root.join("tls.pem"),
        "-----BEGIN PRIVATE KEY-----\nhush\n-----END PRIVATE KEY-----\n-----BEGIN CERTIFICATE-----\nQUJD\n-----END CERTIFICATE-----\n",
    );
    let show = format!(
        "Id=etcd.service\\nLoadState=loaded\\nMainPID={}\\nFragmentPath={root}/etcd.service\\nWorkingDirectory=!{root}\\n\
         EnvironmentFiles={root}/default (ignore_errors=no)\\n\
         Environment=HOME_OF_IT=/h \"ETCD_A=x y\" TOKEN=hush \"MORE=a\\nhush=it\"\\n\
         ExecStart={{ path={program} ; argv[]={program} $OPTS --cert-file={root}/tls.pem --data-dir ${{HOME_OF_IT}}/x ; ignore_errors=no ; pid=0 }}\\n",
        member.pid(),
        root = root.display(),
        program = program.display(),
    );
    let systemctl = format!("#!/bin/sh\nprintf '{show}'\n");
    executable(bin.join("systemctl"), &systemctl);
    executable(
        bin.join("busctl"),
        "#!/bin/sh\necho 'a(sasbttttuii) 1 \"/bin/etcd\" 2 \"/bin/etcd\" \"--name=a b\" false 0 0 0 0 0 0 0'\n",
    );
    for shell in shells() {
        let result = probe(&shell, &bin, &["systemd", "etcd.service", "/o", "-", "/nowhere"]);
        let unit = result.unit.as_ref().unwrap();
        assert_eq!(unit.exec.as_ref().unwrap().args, ["--name=a b"], "{shell:?}");
        assert!(unit.sha256.is_some(), "{shell:?}");
        assert_eq!(
            unit.variables,
            [("HOME_OF_IT", "/h"), ("ETCD_A", "x y")].map(|(a, b)| (a.to_owned(), b.to_owned()))
        );
        let file = result.file("env", &root.join("default").display().to_string()).unwrap();
        let content = String::from_utf8_lossy(&file.content);
        assert!(
            content.contains("ETCD_NAME") && content.contains("OPTS=\"--debug   --x=1\u{1}--y=2\""),
            "{shell:?}: {content}"
        );
        let certificate = result.file("cert", &root.join("tls.pem").display().to_string()).unwrap();
        assert!(String::from_utf8_lossy(&certificate.content).contains("QUJD"), "{shell:?}");
        assert!(result.binaries.contains_key(&program.display().to_string()), "{shell:?}");
        assert!(!format!("{result:?}").contains("hush"), "{shell:?}: {result:?}");
    }
}

/// Returns the variables that the probe finds in an environment file on a host with this version of systemd.
fn environment_on(version: u32, text: &str) -> Vec<(String, String)> {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("etcd.conf").display().to_string();
    write(path.clone().into(), text);
    executable(dir.path().join("systemctl"), &format!("#!/bin/sh\necho 'systemd {version} ({version}-1)'\n"));
    let found = shells().into_iter().map(|shell| {
        let result = probe(&shell, dir.path(), &["look", "-", "-", "-", "-", &format!("env={path}")]);
        environment_file::variables(&String::from_utf8_lossy(&result.file("env", &path).unwrap().content))
    });
    found.reduce(|first, other| (first == other).then_some(first).expect("all shells agree")).unwrap()
}

#[test]
fn parses_an_environment_file_as_the_systemd_of_the_host_does() {
    use environment_file::tests::{EXPECTED, SAMPLE};
    assert_eq!(environment_on(252, SAMPLE), EXPECTED.map(|(name, value)| (name.to_owned(), value.to_owned())));
    let values = |version| -> Vec<String> {
        let text = "ETCD_A='a\\b'\nETCD_B=\"a\\b\"\n# continued \\\nETCD_C=c\n";
        environment_on(version, text).into_iter().map(|(_, value)| value).collect()
    };
    assert_eq!(values(219), ["ab", "ab"]);
    assert_eq!(values(252), ["a\\b", "a\\b"]);
    assert_eq!(values(254), ["a\\b", "a\\b", "c"]);
}

#[test]
fn reads_variables_with_spaces_from_the_bus() {
    let dir = tempfile::tempdir().unwrap();
    let show = "Id=etcd.service\nExecStart={ path=/e ; argv[]=/e $OPTS ; ignore_errors=no }\nEnvironment=[unprintable] TOKEN=hush";
    executable(dir.path().join("systemctl"), &format!("#!/bin/sh\necho '{show}'\n"));
    let listed = r#"as 3 "OPTS=--name \"m 1\"" "TOKEN=hush ETCD_NO=hush" "ETCD_A=x""#;
    executable(dir.path().join("busctl"), &format!("#!/bin/sh\nprintf '%s\\n' '{listed}'\n"));
    for shell in shells() {
        let result = probe(&shell, dir.path(), &["systemd", "etcd.service", "/o", "-", "/nowhere"]);
        let expected = [("OPTS", "--name \"m 1\""), ("ETCD_A", "x")].map(|(a, b)| (a.to_owned(), b.to_owned()));
        assert_eq!(result.unit.unwrap().variables, expected, "{shell:?}");
    }
}

#[test]
fn expands_specifiers_only_where_systemd_has_not() {
    let dir = tempfile::tempdir().unwrap();
    let show = "Id=etcd@m1.service\nExecStart={ path=/e ; argv[]=/e %i %H ; ignore_errors=no }";
    let hostname = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap();
    executable(dir.path().join("busctl"), "#!/bin/sh\nexit 1\n");
    for (version, expected) in [(232, ["m1", hostname.trim()]), (233, ["%i", "%H"])] {
        let systemctl = format!("#!/bin/sh\nif [ $1 = show ]; then echo '{show}'; else echo systemd {version}; fi\n");
        executable(dir.path().join("systemctl"), &systemctl);
        let unit = probe(&["sh"], dir.path(), &["systemd", "etcd@m1.service", "/o", "-", "/nowhere"]).unit.unwrap();
        assert_eq!(
            crate::observe::specifiers::expand(unit.properties.exec_start().unwrap(), &unit.properties).args,
            expected
        );
    }
}

#[test]
fn only_etcd_itself_is_run_for_its_version() {
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path().canonicalize().unwrap();
    let trace = root.join("trace");
    executable(root.join("etcd"), &format!("#!/bin/sh\necho ran >>{}\n", trace.display()));
    std::fs::copy("/bin/sh", root.join("start-etcd")).unwrap();
    let path_args = ["etcd", "start-etcd"].map(|name| format!("binary={}/{name}", root.display()));
    for shell in shells() {
        let result = probe(&shell, &root, &["look", "-", "-", "-", "-", &path_args[0], &path_args[1]]);
        assert_eq!((result.binaries.len(), result.versions.len()), (2, 0), "{shell:?}");
        assert!(!trace.exists(), "{shell:?}");
    }
}

#[test]
fn look_mode_inspects_only_the_named_paths() {
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path().canonicalize().unwrap();
    write(root.join("a key"), "-----BEGIN PRIVATE KEY-----\n");
    write(root.join("etcd.yml"), &format!("name: m1\ndata-dir: \"{}/data\"\n", root.display()));
    std::fs::create_dir(root.join("data")).unwrap();
    let key = format!("secret={}/a key", root.display());
    let config = format!("config={}/etcd.yml", root.display());
    for shell in shells() {
        let none = ["look", "-", "-", "-", "-"];
        let result = probe(&shell, &root, &[&none[..], &[&key, &config, "cert=/no/such", "data=relative"]].concat());
        let secret = result.file("secret", &format!("{}/a key", root.display())).unwrap();
        assert_eq!(secret.content, b"-----BEGIN PRIVATE KEY-----\n", "{shell:?}");
        assert!(result.file("cert", "/no/such").unwrap().missing, "{shell:?}");
        // The config file names the data directory, so no further round trip is needed.
        assert_eq!(result.data.keys().collect::<Vec<_>>(), [&format!("{}/data", root.display())], "{shell:?}");
        assert!(result.processes.is_empty() && result.store.is_none());
    }
}

#[test]
#[ignore = "needs shellcheck"]
fn script_passes_shellcheck() {
    let mut child = Command::new("shellcheck")
        .args(["-s", "sh", "-"])
        .stdin(Stdio::piped())
        .spawn()
        .expect("shellcheck is not installed");
    child.stdin.take().unwrap().write_all(SCRIPT.as_bytes()).unwrap();
    assert!(child.wait().unwrap().success());
}

fn openssl(args: &[&str]) -> bool {
    let quiet =
        Command::new("openssl").args(args).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).status();
    quiet.is_ok_and(|status| status.success())
}

#[test]
fn a_private_key_stays_on_its_host() {
    let dir = tempfile::tempdir().unwrap();
    let key = rcgen::KeyPair::generate().unwrap().serialize_pem();
    let secret_line = key.lines().nth(1).unwrap();
    let broken_openssl = dir.path().join("bin");
    executable(broken_openssl.join("openssl"), "#!/bin/sh\nexit 1\n");
    for name in ["peer.key", "ca.key"] {
        write(dir.path().join(name), &key);
        let wanted = format!("key={}", dir.path().join(name).display());
        for path_first in [dir.path(), &broken_openssl] {
            let records = probe_records(&["sh"], path_first, &["look", "-", "-", "-", "-", &wanted]);
            assert!(records.iter().any(|record| record.key.ends_with("-key")), "{name} was not read");
            let has_secret = |record: &records::Record| String::from_utf8_lossy(&record.blob).contains(secret_line);
            assert!(!records.iter().any(has_secret), "{name}");
        }
    }
}

#[test]
#[ignore = "needs openssl"]
fn certificate_access_is_checked_as_the_members_account() {
    use std::os::unix::fs::PermissionsExt as _;
    // Another account must be able to reach the directory, and TMPDIR may be private.
    let dir = tempfile::tempdir_in("/tmp").unwrap();
    let root = dir.path().canonicalize().unwrap();
    std::fs::set_permissions(&root, std::fs::Permissions::from_mode(0o755)).unwrap();
    let path = |name: &str| root.join(name).display().to_string();
    let certificate = path("a.crt");
    let key = path("a.key");
    let other = path("b.key");
    let behind = path("shut/c.crt");
    let new = ["req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=etcd", "-days", "2"];
    let generated = openssl(&[&new[..], &["-keyout", &key, "-out", &certificate]].concat())
        && openssl(&["genpkey", "-algorithm", "RSA", "-out", &other]);
    assert!(generated, "openssl failed or is not installed");
    write(root.join("shut/c.crt"), "");
    let mode = |path: &str, mode| std::fs::set_permissions(path, std::fs::Permissions::from_mode(mode)).unwrap();
    [&certificate, &behind].into_iter().for_each(|path| mode(path, 0o644));
    [&key, &path("shut")].into_iter().for_each(|path| mode(path, 0o700));
    let path_args =
        [format!("cert={certificate}"), format!("cert={behind}"), format!("key={key}"), format!("key={other}")];
    for shell in shells() {
        let args = ["look", "nobody", "-", "-", "-"].into_iter().chain(path_args.iter().map(String::as_str));
        let result = probe(&shell, &root, &args.collect::<Vec<_>>());
        let file = |kind: &str, path: &str| result.file(kind, path).unwrap().clone();
        let public = |kind: &str, path: &str| file(kind, path).public_key().unwrap();
        assert_eq!(public("cert", &certificate), public("key", &key), "{shell:?}");
        assert_ne!(public("cert", &certificate), public("key", &other), "{shell:?}");
        let by_openssl =
            std::process::Command::new("openssl").args(["pkey", "-pubout", "-in", &key]).output().unwrap().stdout;
        assert_eq!(public("key", &key), crate::units::Sha256::of(&by_openssl), "the digest in a saved plan of 0.4.0");
        assert!(file("key", &key).content.is_empty() && file("key", &key).mode == "700", "{shell:?}");
        assert_eq!(file("cert", &certificate).denied, None, "{shell:?}");
        // Only root can test access as another account.
        if file("key", &key).owner == "root" {
            assert_eq!(file("key", &key).denied.as_deref(), Some("nobody"), "{shell:?}");
            assert_eq!(file("cert", &behind).denied.as_deref(), Some("nobody"), "{shell:?}: a parent directory");
        }
    }
}

/// The output is that of etcd 3.4 on arm64.
#[test]
fn the_version_is_read_past_the_notice_about_the_architecture() {
    use std::os::unix::fs::PermissionsExt as _;
    let dir = tempfile::tempdir().unwrap();
    let etcd = dir.path().join("etcd");
    let text = "#!/bin/sh\n[ \"$ETCD_UNSUPPORTED_ARCH\" = arm64 ] || exit 1\n\
                echo 'running etcd on unsupported architecture \"arm64\" since ETCD_UNSUPPORTED_ARCH is set'\n\
                echo 'etcd Version: 3.4.23'\necho 'Go OS/Arch: linux/arm64'\n";
    std::fs::write(&etcd, text).unwrap();
    std::fs::set_permissions(&etcd, std::fs::Permissions::from_mode(0o755)).unwrap();
    let functions = SCRIPT.trim_end().rsplit_once('\n').unwrap().0;
    std::fs::write(
        dir.path().join("probe"),
        format!("{functions}\ngoarch=arm64\nreport_version file \"$1\" open_program\n"),
    )
    .unwrap();
    let output = Command::new("sh").arg(dir.path().join("probe")).arg(&etcd).output().unwrap();
    assert_eq!(String::from_utf8_lossy(&output.stdout), "@version file etcd Version: 3.4.23\n");
}
