use std::collections::BTreeSet;

use super::{check, diff};
use crate::facts::auth::{Accounts, AuthFacts};
use crate::plan::base::findings::Findings;
use crate::spec::model::Cluster;
use crate::units::{Access, KeyRange, Permission};

fn cluster(body: &str) -> Cluster {
    let dir = tempfile::tempdir().unwrap();
    let text =
        format!("cluster \"c\" {{\nversion = \"3.5.37\"\nmember \"m1\" {{ address = \"10.0.0.1\" }}\n{body}\n}}\n");
    std::fs::write(dir.path().join("c.hcl"), text).unwrap();
    crate::session::Session::open(dir.path(), &Default::default(), None)
        .unwrap_or_else(|error| panic!("{error}"))
        .cluster
}

const CLIENT: &str = "client {\nuser = \"ops\"\npassword = \"secret\"\n}\n";

fn live(access: Access) -> AuthFacts {
    let roles = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect::<BTreeSet<_>>();
    let users = [("root", roles(&["root"])), ("ops", roles(&["root"])), ("app", roles(&["app", "old"]))];
    let permission = BTreeSet::from([Permission { keys: KeyRange::prefix(b"/app/"), access }]);
    let accounts = Accounts {
        is_enabled: true,
        users: users.map(|(name, roles)| (name.to_owned(), roles)).into(),
        roles: [("app".to_owned(), permission), ("old".to_owned(), BTreeSet::new())].into(),
    };
    AuthFacts { accounts, certificate_users: roles(&["ops"]), ..AuthFacts::default() }
}

fn changes(body: &str, live: &AuthFacts) -> Vec<String> {
    let cluster = cluster(&format!("{CLIENT}auth {{\n{body}\n}}"));
    diff::changes(&cluster, cluster.auth.as_ref().unwrap(), live).iter().map(ToString::to_string).collect()
}

#[test]
fn a_new_cluster_gets_its_root_users_and_is_enabled_last() {
    let expected = [
        r#"add role "root""#,
        r#"add user "ops""#,
        r#"grant user "ops" the role "root""#,
        r#"add user "root", without a password"#,
        r#"grant user "root" the role "root""#,
        "enable authentication",
    ];
    assert_eq!(changes("", &AuthFacts::default()), expected);
}

#[test]
fn grants_come_before_revocations_and_nothing_is_set_twice() {
    let role = |access: &str| format!("role \"app\" {{\npermission \"{access}\" {{ prefix = \"/app/\" }}\n}}\n");
    assert_eq!(changes(&role("readwrite"), &live(Access::ReadWrite)), [""; 0]);
    let body = format!("{}role \"new\" {{}}\nuser \"app\" {{ roles = [\"app\", \"new\"] }}", role("read"));
    let expected = [
        r#"add role "new""#,
        r#"grant user "app" the role "new""#,
        r#"grant role "app" read on prefix "/app/""#,
        r#"revoke the role "old" from user "app""#,
    ];
    assert_eq!(changes(&body, &live(Access::ReadWrite)), expected);
}

#[test]
fn a_lockout_is_refused() {
    let absent = "auth {\nuser \"ops\" { state = \"absent\" }\n}";
    let cases = [
        (format!("{CLIENT}{absent}"), live(Access::Read)),
        (format!("{CLIENT}auth {{\nrole \"root\" {{ state = \"absent\" }}\n}}"), live(Access::Read)),
        ("auth {}".to_owned(), AuthFacts::default()),
        (absent.to_owned(), live(Access::Read)),
        ("auth {\nuser \"ops\" { roles = [] }\n}".to_owned(), live(Access::Read)),
    ];
    for (body, live) in cases {
        let cluster = cluster(&body);
        let mut findings = Findings::default();
        check(&cluster, cluster.auth.as_ref().unwrap(), &live, &mut findings);
        assert_eq!(
            findings.refusals.iter().map(|refusal| refusal.rule.as_str()).collect::<Vec<_>>(),
            ["auth-lockout"],
            "{body}"
        );
    }
}
