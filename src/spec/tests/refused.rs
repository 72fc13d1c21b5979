//! Invalid specs and the exact diagnostics that the user sees, with one snapshot per topic.

use insta::assert_snapshot;

use super::{Fixture, Takes, cluster_with, setting};

/// Renders the errors of each spec.
fn all<'a>(specs: impl IntoIterator<Item = &'a str>, fixture: impl Fn(&str) -> Fixture) -> String {
    specs.into_iter().map(|spec| format!("──── {spec}\n{}", fixture(spec).rendered_errors())).collect()
}

#[test]
fn syntax_errors() {
    let specs = [
        "cluster \"p\" {\n  version = \"3.2.32\"\n",
        "cluster \"p\" {\n  version = \"3.2.32\"\n\ncluster \"q\" {\n}\n",
        "cluster \"p\" {\n  version = \"3.2.32\n  settings = {}\n}\n",
        "cluster \"p\" {\n  settings = { a = [1, 2 }\n}\n",
        "cluster \"p\" }\n",
        "cluster \"p\" {\n  version = \n}\n",
        "cluster \"p\" {\n  version \"3.2.32\"\n}\n",
        "cluster \"p\" {\n  member \"m\" { address = \"a\" name = \"b\" }\n}\n",
        "cluster \"p\" {\n  version = '3.2.32'\n}\n",
        "cluster \"p\" {\n  version = \u{201c}3.2.32\u{201d};\n}\n",
        "cluster \"p\" {\n  version = \"3.2.${1\"\n}\n",
        "cluster \"p\" {\n  version = <<EOT\n3.2.32\n}\n",
        "/* cluster \"p\" {\n}\n",
        "cluster \"p\" {\n  version = \"\\x\"\n}\n",
        "cluster \"p\" {\n  version = 1 +\n}\n",
        "cluster \"p\" {\n  version = f(1, 2\n}\n",
        "= 5\n",
    ];
    assert_snapshot!(all(specs, Fixture::new));
}

/// Conflicts between members depend on the runtime type, so they are not checked while it is unknown.
#[test]
fn an_unknown_runtime_type_is_the_only_error() {
    let shared = "  connection \"local\" {}\n  member \"m2\" {\n    address = \"10.0.0.11\"\n    client_url = \"http://10.0.0.11:1\"\n    peer_url = \"http://10.0.0.11:2\"\n  }\n";
    for runtime in ["runtime \"proces\" {\n    dir = \"x\"\n  }", "runtime {\n  }"] {
        let errors = cluster_with(&format!("  {runtime}\n{shared}")).errors();
        assert_eq!(errors.len(), 1, "{errors:?}");
    }
}

#[test]
fn only_the_first_of_several_syntax_errors_is_reported() {
    let fixture = Fixture::new(
        "cluster \"p\" {\n  version = 03.2 2\n  member \"m1\" {\n    address = [1,, 2]\n  }\n  member \"m2\" {\n    adress = \"10.0.0.2\"\n  }\n  rollout {\n    soak = \"10\"\n    soak = \"20s\"\n  }\n}\nlocals {\n  a = local.b\n  b = { x = 1, x = 2 }\n}\n",
    )
    .file("other.hcl", "variable \"x\" {\n  type = strng\n  default = )\n}\n");
    assert_snapshot!(fixture.rendered_errors());
}

/// Each file reports its own syntax error.
#[test]
fn one_mistake_hides_no_other() {
    let broken = "cluster \"p\" {\n  version = \"3.2.32\n  member \"m1\" {\n    address = var.adress\n  }\n  member \"m2\" {\n    address = local.typo\n  }\n}\n";
    let others = "variable \"address\" {}\nvariable \"unset\" {}\nlocals {\n  a = 'x'\n}\n";
    let all = Fixture::new(broken).file("vars.hcl", others);
    assert_snapshot!(all.rendered_errors());
}

/// Each mistake is in the second member of a spec that has other mistakes too.
#[test]
fn unbalanced_quotes_and_brackets() {
    let members = [
        "member \"m2\" { address = \"10.0.0.12 }",
        "member \"m2\" { address = 10.0.0.12\" }",
        "member \"m2 { address = \"10.0.0.12\" }",
        "member \"m2\" { address = [\"10.0.0.12\" }",
        "member \"m2\" { address = lower(\"10.0.0.12\" }",
        "member \"m2\" { address = \"10.0.0.12\" }}",
    ];
    let errors = |member: &&str| {
        let spec = format!(
            "cluster \"prod\" {{\n  version = \"3.2\"\n  {member}\n  member \"m3\" {{ adress = \"10.0.0.13\" }}\n}}\n"
        );
        let found = Fixture::new(&spec).errors().into_iter().map(|error| {
            let place = error.place.as_ref().map_or((0, 0), |place| (place.line, place.column));
            format!("  {place:?} {}: {}\n", error.summary, error.detail)
        });
        format!("{member}\n{}", found.collect::<String>())
    };
    assert_snapshot!(members.iter().map(errors).collect::<String>());
}

#[test]
fn common_mistakes_are_reported_at_their_location() {
    let m = |n: u8| format!("  member \"m{n}\" {{ address = \"10.0.0.{n}\" }}\n");
    let specs = [
        // The cases include an unclosed last inner block, an extra brace and an unclosed parenthesis.
        format!("cluster \"p\" {{\n  version = var.w\n{}  member \"m3\" {{\n    address = \"10.0.0.13\"\n}}\n", m(1)),
        format!(
            "cluster \"p\" {{\n  version = \"3.2.32\"\n  connection \"ssh\" {{\n    user = \"d\"\n  }}\n  }}\n{}}}\n",
            m(1)
        ),
        "cluster \"p\" {\n  version = \"3.2.32\"\n  member \"all\" {\n    for_each = toset(local.ips\n    address = each.value\n  }\n}\n"
            .to_owned(),
        format!(
            "cluster \"p\" {{\n  version = v3.2.32\n  runtime \"systemd\" {{\n    unit = etcd.service\n    adopt = True\n  }}\n{}}}\n",
            m(1)
        ),
        format!(
            "variable \"m\" {{\n  default = {{\n    a = {{ ip = \"10.0.0.1\" }}\n    b = {{ ip = 10.0.0.2 }}\n  }}\n}}\ncluster \"p\" {{\n  version = \"3.2.32\"\n{}}}\n",
            m(1)
        ),
    ];
    let errors = |spec: &String| {
        let found = Fixture::new(spec).errors().into_iter().map(|error| {
            let place = error.place.as_ref().map_or((0, 0), |place| (place.line, place.column));
            format!("  {place:?} {}: {}\n", error.summary, error.detail)
        });
        format!("{spec}{}\n", found.collect::<String>())
    };
    assert_snapshot!(specs.iter().map(errors).collect::<String>());
}

#[test]
fn check_works_without_variable_values() {
    let spec = |more: &str| {
        let all = format!(
            "variable \"release\" {{}}\ncluster \"p\" {{\n  version = var.release\n  member \"m\" {{\n    address = \"10.0.0.1\"\n{more}  }}\n}}\n"
        );
        let fixture = Fixture::new(&all);
        super::super::check(fixture.path(), &super::Inputs::default())
    };
    let warnings = spec("").unwrap();
    assert_eq!(warnings.len(), 1);
    assert!(warnings[0].detail.contains("not validated"));
    let wrong = spec("    adress = 1\n").unwrap_err();
    assert!(wrong.0.iter().any(|one| one.detail.contains("Did you mean address?")), "{wrong:?}");
}

/// Indentation shows where a block was meant to end.
#[test]
fn a_missing_brace() {
    let inner = "cluster \"p\" {\n  version = \"3.2\"\n  member \"m1\" { address = \"10.0.0.1\" }\n  member \"m2\" {\n    adress = \"10.0.0.2\"\n  member \"m3\" { address = \"10.0.0.300\" }\n}\n";
    let last = "variable \"x\" { typo = 1 }\ncluster \"p\" {\n  version = \"3.2\"\n  member \"m1\" { address = \"10.0.0.1\" }\n";
    assert_snapshot!(all([inner, last], Fixture::new));
    // Nothing is inferred from a file without indentation.
    let flat = "cluster \"p\" {\nversion = \"3.2\"\nmember \"m1\" {\naddress = \"10.0.0.1\"\n}\n";
    assert_eq!(Fixture::new(flat).errors().len(), 1);
}

#[test]
fn every_invalid_element_is_reported() {
    let hosts = "  member \"m\" {\n    for_each = { a = \"1.1.1.300\", b = \"1.1.1.1\", c = \"1.1.1.302\" }\n    address = each.value\n    unit = each.vale\n  }";
    let unset = "variable \"hosts\" {}\ncluster \"p\" {\n  version = \"3.2.32\"\n  member \"m\" {\n    for_each = var.hosts\n    address = each.valu\n    adress = each.value\n  }\n}\n";
    let type_of = "variable \"m\" {\n  type = map(object({ ip = string, port = number }))\n  default = { a = { ip = \"1.1.1.1\", prt = 1 }, b = { ip = \"x\", port = \"y\" }, c = { port = 2 } }\n}\n";
    let all: String = [cluster_with(hosts), Fixture::new(unset), cluster_with("").file("vars.hcl", type_of)]
        .iter()
        .map(Fixture::rendered_errors)
        .collect();
    assert_snapshot!(all);
}

#[test]
fn an_invalid_element_is_reported_at_its_location() {
    let spec =
        "variable \"m\" { type = map(list(number)) }\nvariable \"s\" {\n  type = list(number)\n  sensitive = true\n}\n";
    let hcl = "m = {\n  a = [1, 2]\n  b = [\n    3,\n    \"x\",\n  ]\n}\ns = [\"q9\"]\n";
    let json = "{\n  \"m\": {\n    \"a\": [1, 2],\n    \"b\": [3,\n      \"x\", true]\n  },\n  \"s\": [1, \"q8\"]\n}\n";
    let files = [("a.auto.hclvars", hcl), ("a.auto.hclvars.json", json)];
    let all: String = files.iter().map(|(name, text)| Fixture::new(spec).file(name, text).rendered_errors()).collect();
    assert!(!all.contains("q9") && !all.contains("q8"), "{all}");
    assert_snapshot!(all);
}

#[test]
fn an_unquoted_string_is_reported_in_full() {
    let spec = "variable \"v\" {}\ncluster \"p\" {\n  version = var.v\n  member \"m\" { address = 10.0.0.1 }\n}\n";
    let fixture = Fixture::new(spec).file("a.auto.hclvars", "v = 3.2.32\n").file("b.auto.hclvars.json", "{\"w\": 1}");
    assert_snapshot!(fixture.rendered_errors());
}

#[test]
fn a_secret_in_settings_is_rejected_at_its_location() {
    let secret = "variable \"pw\" {\n  sensitive = true\n  default = \"topsecret99\"\n}\n";
    let settings = "  settings = { snapshot-count = 5000, trusted-ca-file = var.pw }";
    assert_snapshot!(cluster_with(settings).file("vars.hcl", secret).rendered_errors());
}

#[test]
fn arguments_in_the_wrong_block() {
    let spec = "  user = \"root\"\n  soak = \"10s\"\n  quota-backend-bytes = 5\n  member \"m2\" {\n    address = \"b\"\n    version = 1\n  }";
    assert_snapshot!(
        cluster_with(spec).options(&[("quota-backend-bytes", Takes::Text), ("version", Takes::Text)]).rendered_errors()
    );
}

#[test]
fn a_misspelled_etcd_option() {
    let spec = "  settings = { quota-backend-byte = 5, of-our-own-build = 1 }";
    let known = [("quota-backend-bytes", Takes::Whole { below_zero: true }), ("snapshot-count", Takes::Text)];
    assert_snapshot!(cluster_with(spec).options(&known).rendered_errors());
}

#[test]
fn url_schemes_that_contradict_tls_settings() {
    let with = |scheme: &str, settings: &str| {
        let urls = format!("client_url = \"{scheme}://10.0.0.1:2379\"\n    peer_url = \"{scheme}://10.0.0.1:2380\"");
        let runtime = "runtime \"systemd\" {}";
        format!(
            "cluster \"p\" {{\n  version = \"3.5.33\"\n  {runtime}\n  settings = {{ {settings} }}\n  member \"m1\" {{\n    address = \
             \"10.0.0.1\"\n    {urls}\n  }}\n}}\n"
        )
    };
    let both = "cert-file = \"/c\", key-file = \"/k\", peer-auto-tls = true";
    Fixture::new(&with("https", both)).load().unwrap();
    Fixture::new(&with("http", "snapshot-count = 5000")).load().unwrap();
    let adopted = |spec: &str| spec.replace("\"systemd\" {}", "\"systemd\" { adopt = true }");
    Fixture::new(&adopted(&with("https", "snapshot-count = 5000"))).load().unwrap();
    assert_snapshot!(all([&*with("http", both), &*with("https", "snapshot-count = 5000")], Fixture::new));
}

#[test]
fn values_that_etcd_cannot_parse() {
    let spec = "  settings = {\n    quota-backend-bytes = \"8 gigs\"\n    grpc-keepalive-timeout = 20\n    enable-v2 = \"yes\"\n    log-level = 5\n    of-our-own = \"x\"\n  }";
    let known = [
        ("quota-backend-bytes", Takes::Whole { below_zero: true }),
        ("grpc-keepalive-timeout", Takes::Duration),
        ("enable-v2", Takes::Bool),
        ("log-level", Takes::Text),
    ];
    assert_snapshot!(cluster_with(spec).options(&known).rendered_errors());
}

#[test]
fn columns_count_characters() {
    let fixture = Fixture::new("cluster \"p\" {\n  settings = { \"größe-é\" = var.nothing }\n}\n");
    assert_snapshot!(fixture.rendered_errors());
}

#[test]
fn deceptive_characters() {
    let specs = [
        "# comment \u{202e} reversed\n",
        "cluster \"p\u{200b}\" {\n}\n",
        "clus\u{200b}ter \"p\" {\n}\n",
        "cluster \"p\" {\n  version = \"3.2.32\u{7}\"\n}\n",
        "a\rb\n",
        "cluster\u{a0}\"p\" {\n}\n",
        "\0",
    ];
    let shown: String = specs
        .iter()
        .map(|spec| format!("──── {}\n{}", spec.escape_unicode(), Fixture::new(spec).rendered_errors()))
        .collect();
    assert_snapshot!(shown);
    assert!(!shown.contains(['\u{202e}', '\u{200b}', '\u{7}', '\r']));
}

#[test]
fn files_that_cannot_be_read() {
    let mut shown = String::new();
    shown += &Fixture::empty().rendered_errors();
    shown += &Fixture::new("").rendered_errors();
    shown += &Fixture::new("# nothing yet\n").rendered_errors();
    shown += &Fixture::empty().file("main.hcl", b"cluster \"p\" {\n  # caf\xe9\n}\n").rendered_errors();
    shown += &Fixture::empty().file("main.hcl", vec![b' '; 10 * 1024 * 1024]).rendered_errors();
    let nowhere = super::super::load("/nonexistent".as_ref(), &super::Inputs::default()).unwrap_err();
    shown += &Fixture::empty().render(&nowhere.0);
    assert_snapshot!(shown);
}

#[test]
fn unknown_blocks_and_attributes() {
    let specs = [
        "clutser \"p\" {}\n",
        "resource \"a\" \"b\" {}\n",
        "version = \"3.2.32\"\n",
        "quorate {\n  required_versoin = \">= 0.1\"\n  state \"gcs\" {}\n}\nquorate \"x\" {}\n",
    ];
    let mut shown = all(specs, Fixture::new);
    shown += &all(
        [
            "  verison = \"3.2.32\"",
            "  memeber \"m2\" {}",
            "  rollout = {}",
            "  settings {\n  }",
            "  whatever = nonsense",
            "  runtime \"docker\" {}",
            "  connection \"telnet\" {}",
            "  connection {}",
            "  connection \"ssh\" {\n    pasword = \"x\"\n  }\n  connection \"local\" {}",
        ],
        cluster_with,
    );
    assert_snapshot!(shown);
}

#[test]
fn invalid_versions() {
    let specs = ["3.2", "latest", "03.2.1", "3.2.32-rc.1", "3.2.0.1", "", "3.2.x", "3.2.32\\n", "\\u001b[31m3.2.1"];
    let fixture = |version: &str| {
        Fixture::new(&format!(
            "cluster \"p\" {{\n  version = \"{version}\"\n  member \"m\" {{ address = \"a\" }}\n}}\n"
        ))
    };
    assert_snapshot!(
        all(specs, fixture)
            + &fixture("")
                .file("main.hcl", "cluster \"p\" {\n  version = [3, 2]\n  member \"m\" { address = \"a\" }\n}\n")
                .rendered_errors()
    );
}

#[test]
fn invalid_via_entries() {
    let specs = [
        "\"3.4.23\"",
        "[\"3.4.23\"]",
        "{ \"3.4\" = 3.4 }",
        "{ \"3.4\" = [\"3.4.23\"] }",
        "{ \"3.4\" = \"3.4\" }",
        "{ \"3.4\" = \"3.4.0-rc.1\" }",
        "{ \"3.3\" = \"3.4.23\" }",
        "{ \"3.4.23\" = \"3.4.23\" }",
        "{ \"\\u001b[31m\" = \"3.4.23\" }",
    ];
    assert_snapshot!(all(specs, |via| cluster_with(&format!("via = {via}"))));
}

#[test]
fn required_versions() {
    let fixture = |condition: &str| {
        cluster_with("").file("q.hcl", format!("quorate {{\n  required_version = \"{condition}\"\n}}\n"))
    };
    assert_snapshot!(all(["> 999", "newest", ">= 0.1, < 0.0.1"], fixture));
}

#[test]
fn names_and_addresses() {
    let name = |name: &str| {
        Fixture::new(&format!(
            "cluster \"{name}\" {{\n  version = \"3.2.32\"\n  member \"{name}\" {{ address = \"a\" }}\n}}\n"
        ))
    };
    let address = |address: &str| {
        Fixture::new(&format!(
            "cluster \"p\" {{\n  version = \"3.2.32\"\n  member \"m\" {{ address = \"{address}\" }}\n}}\n"
        ))
    };
    let long = "x".repeat(10_000);
    let mut shown = all(["a;b", "-rf", "../a", "a\\nb", "ä"], name);
    shown += &all(
        ["a;reboot", "-oProxyCommand=x", "10.0.0.1:2379", "http://a", "10.0.0.256", "fe80::1%eth0", "0.0.0.0"],
        address,
    );
    shown += &name(&long).rendered_errors();
    shown += &address(&long).rendered_errors();
    shown += &all(
        [
            "client_url = \"10.0.0.1\"",
            "client_url = \"http://10.0.0.1\"",
            "peer_url = \"http://10.0.0.1:99999\"",
            "peer_url = \"http://u:p@10.0.0.1:2380\"",
            "data_dir = \"../etcd\"",
            "data_dir = \"/var/../etc\"",
            "data_dir = \"/\"",
        ],
        |line| {
            Fixture::new(&format!(
                "cluster \"p\" {{\n  version = \"3.2.32\"\n  member \"m\" {{\n    address = \"a\"\n    {line}\n  }}\n}}\n"
            ))
        },
    );
    assert_snapshot!(shown);
}

#[test]
fn units_of_members() {
    let specs = [
        "  member \"m2\" {\n    address = \"10.0.0.12\"\n    unit = \"etcd@.service\"\n  }",
        "  runtime \"process\" { dir = \"/srv/etcd\" }\n  member \"all\" {\n    for_each = { m2 = 2, m3 = 3 }\n    address = \"10.0.0.1${each.value}\"\n    unit = \"etcd-${each.key}\"\n  }",
        "  member \"m2\" {\n    address = \"10.0.0.11\"\n    unit = \"etcd-two\"\n    client_url = \"http://10.0.0.11:3379\"\n    peer_url = \"http://10.0.0.11:3380\"\n  }",
    ];
    assert_snapshot!(all(specs, cluster_with));
}

#[test]
fn duplicates() {
    let mut shown = all(
        [
            "  member \"m1\" { address = \"10.0.0.12\" }",
            "  member \"m2\" { address = \"10.0.0.11\" }",
            "  member \"m2\" {\n    address = \"10.0.0.11\"\n    client_url = \"http://10.0.0.11:3379\"\n    peer_url = \"http://10.0.0.11:3380\"\n  }",
            "  member \"m2\" {\n    address = \"10.0.0.12\"\n    client_url = \"http://10.0.0.12:2380\"\n  }",
            "  version = \"3.2.32\"",
            "  runtime \"systemd\" {}\n  runtime \"systemd\" {}",
            "  member \"m2\" { address = \"10.0.0.12\" }\n  connection \"ssh\" { host = \"alias\" }",
        ],
        cluster_with,
    );
    let twice = "cluster \"p\" {\n  version = \"3.2.32\"\n  member \"m\" { address = \"a\" }\n}\n";
    shown += &Fixture::new(&(twice.to_owned() + twice)).rendered_errors();
    assert_snapshot!(shown);
}

#[test]
fn missing_and_empty() {
    let specs = [
        "cluster \"p\" {}\n",
        "cluster {\n  version = \"3.2.32\"\n  member { address = \"a\" }\n}\n",
        "cluster \"p\" {\n  version = \"3.2.32\"\n  member \"m\" {}\n}\n",
        "cluster \"p\" {\n  version = \"3.2.32\"\n  member \"m\" {\n    for_each = {}\n    address = each.value\n  }\n}\n",
        "cluster \"p\" {\n  version = \"3.2.32\"\n  member \"m\" {\n    for_each = [\"a\"]\n    address = each.value\n  }\n}\n",
        "cluster \"p\" {\n  version = \"3.2.32\"\n  member \"m\" {\n    for_each = { a = 1, b = \"b c\" }\n    name = each.kee\n    address = each.value\n  }\n}\n",
        "cluster \"p\" {\n  version = null\n  member \"m\" { address = each.key }\n}\n",
    ];
    assert_snapshot!(all(specs, Fixture::new));
}

#[test]
fn blocks_with_invalid_values() {
    let specs = [
        "  connection \"ssh\" {\n    port = 70000\n    user = \"-oX\"\n    become = \"root\"\n    host = \"-x\"\n    connect_timeout = \"0s\"\n    identity_file = \"~/.ssh/id\"\n  }",
        "  runtime \"systemd\" {\n    unit = \"etcd@.service\"\n    bin_dir = \"bin\"\n    user = \"a b\"\n    adopt = \"maybe\"\n  }",
        "  runtime \"systemd\" { unit = \"etcd.socket\" }",
        "  runtime \"systemd\" { unit = \"../etcd\" }",
        "  runtime \"process\" {}",
        "  runtime \"process\" { dir = \"run\" }",
        "  release {\n    sha256 = \"abc\"\n  }",
        "  release {\n    url = \"http://m.example/${verson}\"\n  }",
        "  release {\n    url = \"http://m.example/${version}\"\n  }",
        "  release {\n    url = \"https://m.example/${version}-${arch == \"amd64\" ? \"x86_64\" : \"aarch64\"}.tgz\"\n  }",
        "  release {\n    url = \"https://m.example/${replace(version, \".\", \"_\")}.tgz\"\n  }",
        "  release {\n    url = \"https://user:token@m.example/${version}\"\n  }",
        "  release {\n    url = \"ftp://m.example/${version}\"\n    sha256 = { \"3.2\" = \"x\", \"3.2.32-a/b\" = 5 }\n  }",
        "  release {\n    url = \"file://etcd\"\n  }",
        "  client {\n    ca = \"pki/ca.crt\"\n    cert = \"/etc/etcd/client.crt\"\n  }",
        "  client {\n    ca = \"-----BEGIN EC PRIVATE KEY-----\\nx\"\n  }",
        "  client {\n    ca = file(\"none.pem\")\n  }",
        "  rollout {\n    soak = \"10\"\n    hold_before = \"no-retrun\"\n    on_failure = \"panic\"\n    ready_timeout = \"0\"\n    gate_timeout = 5\n    compare_hashes = \"yes\"\n    stop_timeout = \"8d\"\n  }",
        "  backup {\n    to = \"gs://bucket\"\n    keep = 0\n    verify = \"hahs\"\n  }",
        "  backup {\n    keep = 1.5\n    to = \"\"\n  }",
        "  rollback_points {\n    enabled = []\n    max_size = \"lots\"\n  }",
        "  drift {\n    certificates = \"a month\"\n    backup = \"4000d\"\n    compare_hashes = 1\n    backups = \"1d\"\n    ignore = \"all\"\n  }",
    ];
    assert_snapshot!(all(specs, cluster_with));
}

#[test]
fn settings() {
    let specs = [
        "  settings = {\n    name = \"x\"\n    initial-cluster = \"a=b\"\n    force-new-cluster = true\n    QUOTA = 1\n    ETCD_QUOTA_BACKEND_BYTES = 5\n    \"--log-level\" = \"x\"\n  }",
        "  settings = {\n    quota_backend_bytes = 5\n    cors = [\"a,b\"]\n    x = { a = 1 }\n    y = [[1]]\n    z = \"a\\nb\"\n    \"é\" = 1\n  }",
        "  settings = \"x\"",
        "  settings = {\n    a = 1\n    (upper(\"a\")) = 2\n    (\"a\") = 3\n  }",
    ];
    assert_snapshot!(all(specs, cluster_with));
}

#[test]
fn failing_expressions() {
    let specs = [
        "var.none",
        "local.none",
        "upper(1, 2)",
        "uper(\"a\")",
        "frobnicate()",
        "a::b(1)",
        "upper([1])",
        "[1, 2][5]",
        "{ abc = 1 }.abd",
        "\"text\".x",
        "1 / 0",
        "\"a\" + 1",
        "-\"a\"",
        "!5",
        "1 && true",
        "5 ? 1 : 2",
        "true ? 1 : [1]",
        "sudo",
        "each.key",
        "var",
        "path.home",
        "[for x in 5 : x]",
        "{ for x in [1, 1] : \"k\" => x }",
        "[for x in [1] : y]",
        "\"${[1, 2]} and text\"",
        "{ (null) = 1 }",
        "file(\"none\")",
        "file(\"/dev/zero\")",
        "jsondecode(\"{\")",
        "regex(\"(\", \"a\")",
        "regex(\"b\", \"a\")",
        "format(\"%d\", \"a\")",
        "format(\"%s\")",
        "format(\"a\", 1)",
        "format(\"%99999s\", 1)",
        "range(5000)",
        "tonumber(\"x\")",
        "cidrhost(\"10.0.0.0/30\", 9)",
        "cidrhost(\"10.0.0.0/99\", 1)",
        "base64decode(\"!\")",
        "try(1 / 0)",
        "element([], 0)",
        "lookup({ a = 1 }, \"b\")",
        "1e300 * 1e300 * 1e300 * 1e300 * 1e300",
        "[1, nope, 2, var.nope]",
        "max([\"a\"]...)",
        "max(5...)",
    ];
    assert_snapshot!(all(specs, setting));
}

#[test]
fn cycles_in_locals() {
    let specs = [
        "locals {\n  a = local.a\n}\n",
        "locals {\n  a = local.b + 1\n  b = \"${local.c}\"\n  c = [for x in local.a : x]\n  d = local.a\n}\n",
        "locals {\n  a = 1\n  a = 2\n}\n",
        "locals {\n  a = 1\n}\nlocals {\n  a = 3\n}\n",
        "locals \"x\" {\n  block {}\n}\n",
    ];
    assert_snapshot!(all(specs, Fixture::new));
}

#[test]
fn follow_on_errors_are_not_reported() {
    let spec = |inside: &str| {
        format!(
            "variable \"ports\" {{ type = map(number) }}\ncluster \"p\" {{\n  version = \"3.2.32\"\n{inside}\n  runtime \"process\" {{ \
             dir = \"members\" }}\n  member \"all\" {{\n    for_each = var.ports\n    address = \"127.0.0.1\"\n  }}\n}}\n"
        )
    };
    let one = Fixture::new(&spec("  connection \"local\" {}")).var("ports", "[1, 2]");
    assert_eq!(one.errors().len(), 1, "{}", one.rendered_errors());
    let kind = Fixture::new(&spec("  connection \"telnet\" {}")).var("ports", "{ m1 = 1 }");
    assert_eq!(kind.errors().len(), 1, "{}", kind.rendered_errors());
}

#[test]
fn systemd_hint_does_not_suggest_sharing_a_host() {
    let twice = cluster_with("  member \"m2\" { address = \"10.0.0.11\" }").rendered_errors();
    assert!(twice.contains("systemd runtime supports one") && !twice.contains("client_url"), "{twice}");
}

#[test]
fn invalid_availability_settings() {
    let specs = [
        "  rollout {\n    availability = \"reads\"\n    availability_rate = 0\n    slo {}\n  }",
        "  rollout {\n    availability_rate = 21\n    slo {\n      max_stall = \"0\"\n      max_error_ratio = 1\n    }\n  }",
        "  rollout {\n    slo {\n      max_stall = \"399ms\"\n    }\n  }",
        "  rollout {\n    availability = \"off\"\n    slo {\n      max_stall = \"2s\"\n    }\n  }",
        "  rollout {\n    slo {\n      max_stall = \"1s\"\n    }\n    slo {\n      max_stall = \"2s\"\n    }\n  }",
    ];
    assert_snapshot!(all(specs, cluster_with));
}

/// Renders the errors of each spec in turn.
fn render_all_errors(specs: &[&str]) -> String {
    specs.iter().map(|spec| format!("{spec}\n{}\n", Fixture::new(spec).rendered_errors())).collect()
}

#[test]
fn misplaced_braces() {
    assert_snapshot!(render_all_errors(&[
        "cluster \"a\"\n{\n  version = \"latest\"\n  rollout\n  {\n    soak = 5\n  }\n  member \"m1\" { adress = \"10.0.0.11\" }\n}\n",
        "cluster \"one\" \n  version = \"latest\"\n  member \"m1\" { address = \"10.0.0.11\" }\n}\ncluster \"two\" {\n  version = \"late\"\n}\n",
        "cluster \"a\" {\n  connection \"ssh\" {\n    user = \"root\"\n  }\n}\n  member \"m1\" { address = \"10.0.0.\" }\n  version = \"3.5\"\n}\n",
        "cluster \"one\" {\n  version = \n  member \"m1\" { address = }\n  rollout { soak = var.soka }\n}\n",
    ]));
}

#[test]
fn a_key_that_is_set_twice() {
    assert_snapshot!(render_all_errors(&[
        "cluster \"a\" {\n  version = \"3.5.33\"\n  member \"m1\" { address = \"10.0.0.11\" }\n  settings = {\n    election-timeout = 1\n    election-timeout = 2\n    name = \"x\", snapshot-count = 1, snapshot-count = [2, 3], quota-backend-bytes = {}\n    snapshot-count = 4 }\n}\n",
    ]));
}

#[test]
fn one_mistake_causes_no_follow_on_errors() {
    let cluster = "cluster \"a\" {\n  version = \"3.5.33\"\n  member \"m1\" { address = local.hosts.m1 }\n}\n";
    let locals = [
        "locals {\n  hosts = {\n    m1 = \"10.0.0.11\n    m2 = \"10.0.0.12\"\n  }\n}\n",
        "locals {\n  hosts = { m1 = \"10.0.0.11\" }\n\n",
        "locals {\n  hosts {\n    m1 = \"10.0.0.11\"\n  }\n}\n",
    ];
    let mut specs: Vec<String> = locals.iter().map(|locals| format!("{locals}{cluster}")).collect();
    specs.push("variable \"v\" {\n  tpye = string\n  default = \"3.5.33\"\n}\ncluster \"a\" {\n  version = var.v\n  member \"m1\" {\n    foreach = { a = \"10.0.0.1\" }\n    address = each.value\n  }\n}\n".to_owned());
    assert_snapshot!(render_all_errors(&specs.iter().map(String::as_str).collect::<Vec<_>>()));
}

#[test]
fn names_are_checked_in_unevaluated_branches() {
    assert_snapshot!(render_all_errors(&[
        "variable \"env\" { default = \"prod\" }\nlocals {\n  a = [for x in [] : var.nope if x > y]\n  b = false && var.nope\n  c = \"%{ if false }${var.nope}%{ else }%{ endif }%{ for i in [] }${i}${j}%{ endfor }\"\n  d = true ? 1 : foo(local.zz)\n  e = nope ? local.xx : local.yy\n}\n",
    ]));
    let fine = "locals {\n  a = true ? 1 : [for k, v in var.env : \"${k}${v}\" if v != k]\n  b = true ? 1 : try(var.env.nope, local.a.zz)\n  c = true ? local.a : \"%{ for i in [] }${i}%{ endfor }\"\n  d = true ? 1 : var.env.x[local.a][*].b\n}\nvariable \"env\" { default = \"prod\" }\n";
    cluster_with("").file("locals.hcl", fine).spec();
}

#[test]
fn two_clusters_at_one_address() {
    let cluster = |name: &str, more: &str| {
        format!(
            "cluster \"{name}\" {{\n  version = \"3.5.33\"\n  member \"m1\" {{\n    address = \"10.0.0.1\"\n{more}  }}\n}}\n"
        )
    };
    let copied = Fixture::new(&cluster("prod", "")).file("stage.hcl", cluster("stage", ""));
    assert_snapshot!(copied.rendered_errors());
    let with_second_cluster =
        |more: &str| Fixture::new(&cluster("prod", "")).file("events.hcl", cluster("events", more));
    with_second_cluster("    client_url = \"http://10.0.0.1:4001\"\n    peer_url = \"http://10.0.0.1:4002\"\n").spec();
    let other_unit = "    unit = \"etcd-events\"\n";
    assert!(
        with_second_cluster(other_unit).rendered_errors().contains("Address used by another cluster"),
        "both members get the default port"
    );
    let adopted = |cluster: String| cluster.replace("  member", "  runtime \"systemd\" { adopt = true }\n  member");
    Fixture::new(&adopted(cluster("prod", ""))).file("events.hcl", adopted(cluster("events", other_unit))).spec();
    with_second_cluster("    connection \"ssh\" {\n      host = \"other-site-m1\"\n    }\n").spec();
}
