//! Tests of values and file names as users commonly write them.

use super::super::Takes;
use super::{Fixture, cluster_with, setting};
use crate::units::{Bytes, Minor, Span, Version};

fn with_variable(body: &str, expression: &str) -> Fixture {
    setting(expression).file("variables.hcl", format!("variable \"v\" {{\n{body}\n}}\n"))
}

#[test]
fn sizes_and_durations_are_accepted_in_blocks() {
    let cluster = cluster_with("rollout { soak = \"1.5h\" }\nrollback_points { max_size = \"8Gi\" }").cluster();
    assert_eq!(cluster.rollout.soak, Span::from_secs(5400));
    assert_eq!(cluster.rollback_points.max_size, Bytes(8 << 30));
}

#[test]
fn sizes_and_durations_in_settings_are_rewritten_for_etcd() {
    let whole = Takes::Whole { below_zero: false };
    let options =
        [("quota-backend-bytes", whole), ("snapshot-count", whole), ("grpc-keepalive-timeout", Takes::Duration)];
    let fixture = |option, value| cluster_with(&format!("settings = {{ {option} = \"{value}\" }}")).options(&options);
    for (option, written, expected) in [
        ("quota-backend-bytes", "8Gi", "8589934592"),
        ("quota-backend-bytes", "1.5GB", "1610612736"),
        ("quota-backend-bytes", "010", "010"),
        ("grpc-keepalive-timeout", "10 s", "10s"),
        ("grpc-keepalive-timeout", "5min", "5m"),
        ("grpc-keepalive-timeout", "1d", "24h"),
        ("grpc-keepalive-timeout", "1.5h", "1.5h"),
    ] {
        assert_eq!(fixture(option, written).cluster().settings[option], expected);
    }
    assert_eq!(fixture("snapshot-count", "10k").errors()[0].summary, "Incorrect value type");
}

#[test]
fn a_version_may_start_with_v_and_a_host_name_may_end_with_a_dot() {
    let spec = "cluster \"p\" {\n version = \"v3.5.33\"\n via = { \"v3.4\" = \"v3.4.45\" }\n member \"m\" { address = \"m.example.\" }\n}\n";
    let cluster = Fixture::new(spec).cluster();
    assert_eq!(cluster.version, Version::new(3, 5, 33));
    assert_eq!(cluster.via[&Minor::new(3, 4)], Version::new(3, 4, 45));
    assert_eq!(cluster.members[0].address, "m.example.");
}

#[test]
fn the_error_for_a_minor_version_names_its_latest_patch() {
    let detail = |version: &str| {
        let mut fixture =
            Fixture::new(&format!("cluster \"p\" {{\n version = {version}\n member \"m\" {{ address = \"a\" }}\n}}\n"));
        fixture.inputs.names.latest = Some(|minor| (minor == Minor::new(3, 6)).then(|| Version::new(3, 6, 14)));
        fixture.errors().remove(0).detail
    };
    for version in ["\"3.6\"", "\"v3.6\"", "3.6"] {
        assert!(detail(version).contains("Use \"3.6.14\""), "{version}");
    }
    assert!(detail("\"9.9\"").contains("specify all three numbers"));
}

#[test]
fn file_extensions_may_be_upper_case() {
    let fixture = setting("[var.a, var.b, var.c]")
        .file("VARIABLES.HCL", "variable \"a\" {}\nvariable \"b\" {}\nvariable \"c\" {}\n")
        .file("A.AUTO.HCLVARS", "a = 1\n")
        .file("b.auto.hclvars.JSON", "{\"b\": 2}")
        .file("C.JSON", "{\"c\": 3}")
        .var_file("C.JSON");
    assert_eq!(fixture.cluster().settings["x"], "1,2,3");
}

#[test]
fn the_value_of_a_variable_may_be_a_constant_expression() {
    let x = |fixture: Fixture| fixture.cluster().settings["x"].clone();
    assert_eq!(x(with_variable("default = 8 * 1024 * 1024 * 1024", "var.v")), "8589934592");
    assert_eq!(x(with_variable("default = [for n in [1, 2] : \"m${n}\"]", "var.v")), "m1,m2");
    assert_eq!(x(with_variable("", "var.v").file("v.auto.hclvars", "v = true ? -(1) : 2\n")), "-1");
    assert_eq!(x(with_variable("type = list(string)", "var.v").var("v", "[2 * 3, \"a${1}\"]")), "6,a1");
    for (default, summary) in [
        ("upper(\"a\")", "Invalid constant value"),
        ("path.module", "Invalid constant value"),
        ("3.5.33", "Invalid constant value"),
        ("1 / 0", "Division by zero"),
    ] {
        assert_eq!(with_variable(&format!("default = {default}"), "var.v").errors()[0].summary, summary, "{default}");
    }
}

#[test]
fn a_collection_of_any_is_unified_if_it_can_be() {
    for (body, expected) in [
        ("type = list(any)\ndefault = [1, \"a\"]", r#"["1";"a"]"#),
        ("type = map(any)\ndefault = { a = 1, b = true }", r#"{"a":1;"b":true}"#),
        ("type = any\ndefault = [1, \"a\"]", r#"[1;"a"]"#),
    ] {
        let fixture = with_variable(body, "replace(jsonencode(var.v), \",\", \";\")");
        assert_eq!(fixture.cluster().settings["x"], expected);
    }
}

#[test]
fn balanced_brackets_beyond_the_limit_are_reported_as_too_deep() {
    for (open, close) in [("[", "]"), ("(", ")"), ("{ a = ", " }"), ("\"${", "}\""), ("[\n", "]\n")] {
        let errors = setting(&format!("{}1{}", open.repeat(49), close.repeat(49))).errors();
        assert_eq!(
            errors.iter().map(|error| error.summary.as_str()).collect::<Vec<_>>(),
            ["Nesting too deep"],
            "{open}"
        );
    }
}

#[test]
fn a_url_without_a_host_follows_the_address() {
    for (address, expected) in [("10.9.0.1", "http://10.9.0.1:2380"), ("fd00::1", "http://[fd00::1]:2380")] {
        let member = format!("member \"m1\" {{\naddress = \"{address}\"\npeer_url = \"http://:2380\"\n}}");
        let cluster = Fixture::new(&format!("cluster \"prod\" {{\nversion = \"3.5.37\"\n{member}\n}}")).cluster();
        assert_eq!(cluster.members[0].peer_url.as_deref(), Some(expected));
    }
}

#[test]
fn signed_by_takes_only_public_keys() {
    let errors = |keys: &str| {
        Fixture::new(&format!(
            r#"cluster "prod" {{
              version = "3.5.37"
              member "kv-0" {{ address = "kv-0" }}
              backup {{ signed_by = {keys} }}
            }}"#
        ))
        .rendered_errors()
    };
    assert!(errors("[]").contains("The list is empty"));
    assert!(errors(r#"["ssh-rsa AAAA"]"#).contains("is not an Ed25519 public key"));
    let private = errors(r#"["-----BEGIN OPENSSH PRIVATE KEY-----\nb3BlbnNzaC1rZXk\n"]"#);
    assert!(private.contains("This is a private key") && !private.contains("b3BlbnNzaC1rZXk"), "{private}");
}

#[test]
fn keys_can_be_included_only_where_the_hosts_are_reachable() {
    let with_keys = |blocks: &str| {
        Fixture::new(&format!(
            r#"cluster "prod" {{
              version = "3.5.37"
              member "kv-0" {{ address = "kv-0" }}
              backup {{
                encrypt_to   = ["age1g4hzlj454gmuuadq800sk8ugpx04lc0x7a8pszjrnq7u5a872cyqdg0cca"]
                include_keys = true
              }}
              {blocks}
            }}"#
        ))
    };
    assert!(with_keys("runtime \"external\" {}\nconnection \"ssh\" {}").cluster().backup.include_keys);
    for blocks in ["runtime \"external\" {}", "runtime \"statefulset\" {\nnamespace = \"default\"\nname = \"kv\"\n}"] {
        assert!(with_keys(blocks).rendered_errors().contains("include_keys requires access to the hosts"), "{blocks}");
    }
}
