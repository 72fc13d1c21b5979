//! Disks, units, processes and certificates.

use insta::assert_snapshot;

use super::builders::*;
use super::other_clusters::backed_up;
use crate::facts::inventory::{Device, FreeSpace, Holds, NextStart, Observed, PlaceHere};
use crate::facts::settings::{SettingsFile, SettingsKind};
use crate::plan::base::basis;
use crate::spec::model::{Toggle, Verify};
use crate::units::timestamp::time;
use crate::units::{Bytes, ClusterId};

fn rung() -> Situation {
    healthy("3.1.20").to("3.2.32")
}

#[test]
fn no_space_to_stage() {
    assert_snapshot!(rung().host("m3", |host| host.store_free = Some(Bytes::mebi(30))).refused("disk-store"));
}

#[test]
fn no_space_next_to_the_binary() {
    let full = rung().facts("m3", |facts| facts.binary.free = Some(Bytes::mebi(10)));
    assert_snapshot!(full.refused("disk-binary"));
}

#[test]
fn no_space_for_a_rollback_point() {
    let full = rung().facts("m3", |facts| facts.data_dir.free = Bytes::mebi(100));
    assert_snapshot!(full.refused("disk-rollback-point"));
}

#[test]
fn no_space_to_copy_a_wal_directory_on_a_dedicated_disk() {
    let case = |free: Bytes| {
        rung().facts("m3", |facts| {
            facts.data_dir.wal_dir = Some("/fast/wal".to_owned());
            facts.data_dir.wal_size = Some(Bytes::mebi(128));
            facts.data_dir.wal_room = Some(FreeSpace { free, device: Some(Device(0x805)) });
        })
    };
    let refused = case(Bytes::mebi(190)).refused("disk-rollback-point");
    assert!(refused.contains("190 MB free on the file system of /fast/wal"), "{refused}");
    case(Bytes::mebi(300)).planned();
}

/// Returns a cluster in which all paths of m3 are on one file system.
fn on_one_disk(free: Bytes) -> Situation {
    rung().host("m3", |host| {
        let device = Some(Device(0x803));
        host.store_free = Some(free);
        host.store_device = device;
        host.scratch_free = Some(free);
        host.scratch_device = device;
        let facts = host.member.as_mut().unwrap();
        facts.binary.free = Some(free);
        facts.binary.device = device;
        facts.data_dir.free = free;
        facts.data_dir.device = device;
    })
}

#[test]
fn each_fits_but_the_total_does_not() {
    // 61 MB of releases, 31 MB next to the binary, a 186 MB copy, and 64 MB of headroom.
    assert_snapshot!(on_one_disk(Bytes::mebi(300)).refused("disk-room"));
    on_one_disk(Bytes::mebi(400)).planned();
}

#[test]
fn no_space_on_the_host_for_a_v2_backup() {
    let mut full = on_one_disk(Bytes::mebi(400)).every_etcd(|etcd| etcd.v2_keys = Some(5)).host("m3", |host| {
        host.member.as_mut().unwrap().data_dir.db_size = None;
    });
    for view in &mut full.inventory.members {
        if let Observed::Known(etcd) = &mut view.etcd {
            etcd.leader = Some(member_id(3));
        }
    }
    assert_snapshot!(full.refused("disk-room"));
}

#[test]
fn members_that_share_a_host_share_its_disk() {
    let mut shared = rung();
    for view in &mut shared.inventory.members {
        view.host_label = "this machine".to_owned();
        if let Observed::Known(host) = &mut view.host {
            let facts = host.member.as_mut().unwrap();
            facts.data_dir.free = Bytes::mebi(400);
            facts.data_dir.device = Some(Device(0x803));
        }
    }
    // One copy fits, three do not.
    assert_snapshot!(shared.refused("disk-room"));
}

#[test]
fn no_space_is_needed_if_no_rollback_point_is_taken() {
    let done = rung().runs("m3", "3.2.32").facts("m3", |facts| facts.data_dir.free = Bytes::mebi(100));
    done.planned();
    let patch = healthy("3.2.20").to("3.2.32").facts("m3", |facts| facts.data_dir.free = Bytes::mebi(100));
    patch.planned();
}

#[test]
fn rollback_points_are_off() {
    assert_snapshot!(rung().declared(|cluster| cluster.rollback_points.enabled = Toggle::Off).planned());
}

#[test]
fn a_data_directory_is_too_large_for_a_rollback_point() {
    let large = rung().declared(|cluster| cluster.rollback_points.max_size = Bytes::mebi(1024));
    assert_snapshot!(large.facts("m3", |facts| facts.data_dir.size = Bytes::mebi(1500)).planned());
}

#[test]
fn the_unit_is_masked() {
    assert_snapshot!(rung().unit("m3", |unit| unit.load_state = "masked".to_owned()).refused("unit-loaded"));
}

#[test]
fn unit_needs_daemon_reload() {
    assert_snapshot!(rung().unit("m3", |unit| unit.need_daemon_reload = true).refused("unit-reloaded"));
}

#[test]
fn the_unit_is_not_enabled_and_stops_too_soon() {
    let unit = rung().unit("m3", |unit| {
        unit.file_state = "disabled".to_owned();
        unit.timeout_stop_us = Some(10_000_000);
    });
    assert_snapshot!(unit.planned());
}

#[test]
fn the_process_runs_in_another_unit() {
    // As `observe` reports it: no etcd process belongs to the declared unit.
    let elsewhere = rung().host("m3", |host| {
        host.processes[0].unit = Some("etcd-old.service".to_owned());
        host.processes[0].is_declared_member = false;
    });
    assert_snapshot!(elsewhere.refused("member-in-unit"));
}

/// As on CoreOS and Flatcar.
#[test]
fn read_only_system() {
    let locked = rung().host("m2", |host| host.store_read_only = true);
    assert!(locked.refused("store-writable").contains("`store_dir`"));
    rung().facts("m2", |facts| facts.binary.read_only = true).refused("binary-replaceable");
}

/// Some units fetch the binary again at each start.
#[test]
fn unit_modifies_the_binary_before_each_start() {
    let with = |line: &str| {
        rung().facts("m1", |facts| {
            let text = format!("[Service]\n{line}\nExecStart=/usr/bin/etcd --name m1\n");
            let path = "/etc/systemd/system/etcd.service".to_owned();
            facts.files = vec![SettingsFile { path, kind: SettingsKind::Unit, text }];
        })
    };
    let installs = with("ExecStartPre=+/usr/bin/install -m 755 /opt/dist/etcd /usr/bin/etcd").planned();
    assert!(installs.contains("refers to the binary before each start"), "{installs}");
    assert!(!with("ExecStartPre=/bin/mkdir -p /var/lib/etcd").planned().contains("refers to the binary"));
}

#[test]
fn the_member_runs_in_a_container() {
    let contained = rung().host("m3", |host| {
        let process = &mut host.processes[0];
        process.unit = None;
        process.in_container = true;
        process.is_declared_member = false;
    });
    assert_snapshot!(contained.refused("member-in-unit"));
}

/// The runtime's unit is only the default for members without their own.
#[test]
fn member_unit_overrides_the_runtime_unit() {
    let own = rung()
        .declared(|cluster| cluster.members[2].unit = Some("etcd-two.service".to_owned()))
        .unit("m3", |unit| unit.name = "etcd-two.service".to_owned());
    assert_snapshot!(own.clone().refused("member-in-unit"));
    let in_it = own.host("m3", |host| host.processes[0].unit = Some("etcd-two.service".to_owned()));
    assert!(!in_it.plan().unwrap().is_empty());
}

#[test]
fn member_responds_but_no_process_is_found() {
    assert_snapshot!(rung().host("m3", |host| host.processes.clear()).refused("member-in-unit"));
}

/// The other etcd belongs to another cluster on the same hosts, and is started through a symlink.
#[test]
fn another_etcd_is_started_from_the_same_file() {
    for link_target in [Some("/opt/etcd-v3.1.20/etcd".to_owned()), None] {
        assert_shared_binary_warning(link_target);
    }
}

/// With no `link_target`, one of the parent directories is the symlink.
fn assert_shared_binary_warning(link_target: Option<String>) {
    let case = rung().host("m3", |host| {
        host.member.as_mut().unwrap().binary.link_target = link_target;
        let mut other = host.processes[0].clone();
        other.pid += 1;
        other.is_declared_member = false;
        other.unit = Some("etcd-events.service".to_owned());
        host.processes.push(other);
        host.processes.iter_mut().for_each(|process| process.exe = "/opt/etcd-v3.1.20/etcd".to_owned());
    });
    let warnings = case.plan().unwrap().warnings;
    let text = &warnings.iter().find(|note| note.rule == "shared-binary").unwrap().observed;
    assert!(text.contains("etcd-events.service"), "{text}");
}

#[test]
fn the_host_has_no_systemd() {
    assert_snapshot!(rung().host("m3", |host| host.systemd = false).refused("systemd-there"));
}

#[test]
fn the_next_start_would_use_other_arguments() {
    let changed = rung().facts("m3", |facts| {
        let mut options = facts.options.clone();
        options.push(argument("snapshot-count", "5000"));
        let mut args = facts.args.clone();
        args.push("--snapshot-count=5000".to_owned());
        facts.next_start = Some(NextStart { args, options });
    });
    assert_snapshot!(changed.planned());
}

#[test]
fn a_declared_setting_differs() {
    assert_snapshot!(
        rung().started_with("").setting("quota-backend-bytes", "8589934592").refused_by(&["settings-as-declared"; 3])
    );
}

#[test]
fn a_declared_setting_differs_and_the_version_does_not() {
    let same = healthy("3.2.32").setting("snapshot-count", "5000");
    same.refused_by(&["settings-as-declared"; 3]);
}

#[test]
fn a_declared_data_directory_differs() {
    let other = rung().declared(|cluster| cluster.members[0].data_dir = Some("/data/etcd".to_owned()));
    assert_snapshot!(other.refused("data-dir-as-declared"));
}

fn with_peer_tls(ip_addresses: &[&str]) -> Situation {
    let addresses: Vec<String> = ip_addresses.iter().map(|&ip| ip.to_owned()).collect();
    rung().every_facts(|facts| {
        facts.options.push(argument("peer-cert-file", "/etc/etcd/pki/peer.crt"));
        facts.options.push(argument("peer-client-cert-auth", "true"));
        let own = facts.options.iter().find(|option| option.name == "listen-peer-urls").unwrap().value.clone();
        let own = own.trim_start_matches("http://").trim_end_matches(":2380").to_owned();
        let mut certificate = certificate("peer-cert-file", &[]);
        certificate.ip_addresses = addresses.clone();
        certificate.ip_addresses.push(if own == "10.0.0.13" { "10.9.9.9".to_owned() } else { own });
        facts.certificates = vec![certificate];
    })
}

#[test]
fn a_peer_certificate_without_the_address_of_its_host() {
    assert_snapshot!(with_peer_tls(&["127.0.0.1"]).refused("peer-certificates-name-hosts"));
    // Peers present no certificate unless one is required.
    let not_required = with_peer_tls(&["127.0.0.1"]).every_facts(|facts| {
        facts.options.retain(|option| option.name != "peer-client-cert-auth");
    });
    not_required.plan().unwrap();
}

#[test]
fn peer_certificate_names_resolve_to_another_address() {
    let by_name = |not_found_by: &[&str]| {
        with_peer_tls(&[]).facts("m3", |facts| {
            facts.certificates[0].dns_names = vec!["m3.example".to_owned()];
            facts.certificates[0].not_found_by = not_found_by.iter().map(|name| name.parse().unwrap()).collect();
        })
    };
    by_name(&[]).plan().unwrap();
    let text = by_name(&["m1", "m2"]).refused("peer-certificates-name-hosts");
    let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(
        text.contains("names [10.9.9.9, m3.example], but m1 and m2 resolve none of these names to 10.0.0.13"),
        "{text}"
    );
}

#[test]
fn an_expired_certificate() {
    let expired = rung().facts("m3", |facts| {
        let mut certificate = certificate("cert-file", &["10.0.0.13"]);
        certificate.valid_now = false;
        certificate.validity.as_mut().unwrap().not_after = time("2025-12-31T23:59:59Z");
        facts.certificates = vec![certificate];
    });
    assert_snapshot!(expired.refused("certificate-valid"));
}

#[test]
fn a_certificate_that_cannot_be_read() {
    let unreadable = rung().facts("m3", |facts| {
        let mut certificate = certificate("cert-file", &[]);
        certificate.problem = Some("it is no PEM certificate".to_owned());
        facts.certificates = vec![certificate];
    });
    assert_snapshot!(unreadable.refused("certificate-readable"));
}

#[test]
fn basis_covers_certificates() {
    let with = |digest: &str| {
        let digest = etcd_digest(digest);
        rung().facts("m3", |facts| {
            let mut certificate = certificate("cert-file", &["10.0.0.13"]);
            certificate.sha256 = Some(digest);
            facts.certificates = vec![certificate];
        })
    };
    let planned = with("one").plan().unwrap().basis;
    let changed = with("other").plan().unwrap().basis;
    assert_eq!(basis::differences(&planned, &planned), Vec::<String>::new());
    let differences = basis::differences(&planned, &changed);
    assert_eq!(differences.len(), 1, "{differences:?}");
    assert!(differences[0].starts_with("m3: digest of its certificates and keys was sha256 "), "{differences:?}");
}

/// An operator copied a data directory, or mixed two up.
#[test]
fn a_member_is_not_started_on_the_data_of_another() {
    let down = || healthy("3.2.32").down("m1");
    let with_data_of = |id| down().facts("m1", |facts| facts.data_dir.member_id = Some(member_id(id)));
    assert_eq!(with_data_of(1).plan().unwrap().members_changed(), 1);
    assert!(with_data_of(3).refused("data-of-one-cluster").contains("its data belongs to m3"));
    let all_down = ["m1", "m2", "m3"].iter().fold(healthy("3.2.32").managed(), |case, name| case.down(name));
    let copied = all_down.every_facts(|facts| facts.data_dir.member_id = Some(member_id(1)));
    copied.refused_by(&["data-of-one-cluster", "data-of-one-cluster", "data-of-one-cluster"]);
    // Two data directories are swapped while no member is serving. The rollback points show the real owners.
    let with_data_ids = |ids: [usize; 3]| {
        (1..).zip(ids).fold(super::rollback::completed("3.1.20", "3.2.32").managed(), |case, (own, id)| {
            let case = case.down(NAMES[own - 1]);
            case.facts(NAMES[own - 1], |facts| {
                let data = &mut facts.data_dir;
                data.member_id = Some(member_id(id));
                data.cluster_id = data.rollback_points[0].cluster_id;
                data.rollback_points[0].member_id = Some(member_id(own));
            })
        })
    };
    with_data_ids([1, 2, 3]).plan().unwrap();
    with_data_ids([2, 1, 3]).refused_by(&["data-of-one-cluster", "data-of-one-cluster"]);
}

/// A member without its data starts empty, and if all do, they form a new, empty cluster.
#[test]
fn basis_covers_the_data_of_stopped_members() {
    let down = || NAMES.iter().fold(healthy("3.2.32").managed(), |case, member| case.down(member));
    let basis_for = |case: &Situation| basis::from_inventory(&case.inventory);
    let gone = down().facts("m1", |facts| facts.data_dir.has_member = false);
    assert_eq!(basis::differences(&basis_for(&down()), &basis_for(&gone)), ["m1: data present was yes, is now no"]);
    let with_cluster_id = |id| down().facts("m2", |facts| facts.data_dir.cluster_id = Some(ClusterId(id)));
    let differences = basis::differences(&basis_for(&with_cluster_id(7)), &basis_for(&with_cluster_id(8)));
    assert_eq!(differences.len(), 1, "{differences:?}");
    assert!(differences[0].starts_with("m2: cluster ID of its data was "), "{differences:?}");
    let with_member_id = |id| down().facts("m2", |facts| facts.data_dir.member_id = Some(member_id(id)));
    let differences = basis::differences(&basis_for(&with_member_id(2)), &basis_for(&with_member_id(3)));
    assert_eq!(differences.len(), 1, "{differences:?}");
    assert!(differences[0].starts_with("m2: member ID of its data was "), "{differences:?}");
    // A running member reports its IDs itself.
    let runs = healthy("3.2.32").facts("m2", |facts| facts.data_dir.cluster_id = Some(ClusterId(7)));
    assert_eq!(basis::differences(&basis_for(&healthy("3.2.32")), &basis_for(&runs)), Vec::<String>::new());
}

#[test]
fn binary_of_a_running_member_is_missing() {
    let gone = |situation: Situation| {
        situation.facts("m2", |facts| {
            facts.binary.version = None;
            facts.binary.sha256 = None;
            facts.binary.size = None;
        })
    };
    assert_snapshot!(gone(rung()).refused("binary-on-disk"));
    // Also refused if nothing is to be upgraded, because the next restart would fail.
    gone(healthy("3.2.32")).refused("binary-on-disk");
}

#[test]
fn no_space_to_restart_without_a_rollback_point() {
    let off = rung().declared(|cluster| cluster.rollback_points.enabled = Toggle::Off);
    off.facts("m3", |facts| facts.data_dir.free = Bytes::mebi(20)).refused("disk-data");
}

#[test]
fn hint_of_a_host_error_becomes_the_fix() {
    let mut away = rung().unreachable("m3");
    away.view("m3").host = Observed::Unknown { why: "h3: cannot connect: no route".to_owned() };
    away.view("m3").failure.hints = vec!["check that the host is up".into()];
    let refusals = away.plan().unwrap_err();
    assert_eq!(
        (refusals[0].observed.as_str(), refusals[0].joined_fix().to_string().as_str()),
        ("h3: cannot connect: no route", "check that the host is up")
    );
}

/// The backup and its test restore are stored on the machine that runs quorate.
#[test]
fn no_space_on_the_controller() {
    let with = |verify: Verify, backups: Bytes, trials: (Bytes, Device)| {
        let mut case = healthy("3.1.20").to("3.2.32");
        case.cluster.backup.verify = verify;
        let place = |holds, path: &str, free, device| PlaceHere { holds, path: path.to_owned(), free, device };
        case.inventory.places_here = vec![
            place(Holds::Backups, "/srv/prod/.quorate/backups", backups, Device(1)),
            place(Holds::Trials, "/srv/prod/.quorate/scratch", trials.0, trials.1),
        ];
        case
    };
    let little = Bytes::mebi(100);
    let enough = Bytes::mebi(110);
    let plenty = Bytes::mebi(10_000);
    let text = with(Verify::Hash, little, (little, Device(1))).refused("disk-here");
    assert!(text.contains("100 MB free on the machine") && !text.contains("test restore in"), "{text}");
    with(Verify::Hash, enough, (little, Device(1))).planned();
    let text = with(Verify::Restore, plenty, (enough, Device(2))).refused("disk-here");
    assert!(text.contains("test restore in") && !text.contains("for the backup in"), "{text}");
    // On a single disk, both must fit together.
    let text = with(Verify::Restore, Bytes::mebi(250), (Bytes::mebi(250), Device(1))).refused("disk-here");
    assert!(text.contains("/srv/prod/.quorate/scratch") && text.contains("for the backup in"), "{text}");
    with(Verify::Restore, plenty, (plenty, Device(1))).planned();
    // The same applies to a standalone backup.
    let refused = backed_up(&with(Verify::Hash, little, (little, Device(1)))).unwrap_err();
    assert_eq!(refused.iter().map(|refusal| refusal.rule.as_str()).collect::<Vec<_>>(), ["disk-here"]);
    backed_up(&with(Verify::Hash, enough, (little, Device(1)))).unwrap();
}

#[test]
fn misleading_paths_and_old_etcdctl_are_reported() {
    let case = rung().host("m3", |host| {
        host.member.as_mut().unwrap().binary.with_etcdctl = true;
        host.processes[0].exe = "/opt/etcd-v3.1.20-linux-amd64/etcd".to_owned();
    });
    let warnings = case.plan().unwrap().warnings;
    let warning_text = |rule: &str| warnings.iter().find(|note| note.rule == rule).unwrap().observed.clone();
    assert!(warning_text("binary-folder").contains("named after 3.1.20"), "{}", warning_text("binary-folder"));
    let linked = rung().facts("m3", |facts| facts.binary.link_target = Some("/opt/etcd-v3.1.20/etcd".to_owned()));
    let warnings = linked.plan().unwrap().warnings;
    let notes: Vec<_> = warnings.iter().filter(|note| note.rule.as_str().starts_with("binary-")).collect();
    assert!(
        matches!(notes.as_slice(), [one] if one.observed.contains("will point to") && one.observed.contains("3.2.32/etcd")),
        "{notes:?}"
    );
    assert!(warning_text("etcdctl-stays").starts_with("/usr/bin/etcdctl stays"), "{}", warning_text("etcdctl-stays"));
}
