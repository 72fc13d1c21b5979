//! Expressions in a spec on disk. `opentofu.rs` covers the results of operators and functions.

use super::{Fixture, setting};

#[test]
fn file_paths_are_relative_to_the_spec() {
    let fixture = setting("\"${file(\"v.txt\")}${fileexists(\"none\")}\"").file("v.txt", "3");
    assert_eq!(fixture.cluster().settings["x"], "3false");
    let fixture = setting("path.module");
    assert_eq!(fixture.cluster().settings["x"], fixture.path().to_str().unwrap());
}

#[test]
fn locals_resolve_in_any_order() {
    let fixture = Fixture::new(
        "locals {\n  a = \"${local.b}!\"\n}\nlocals {\n  b = join(\"\", [for x in local.c : x])\n  c = [\"3.2\", \".\", \"32\"]\n}\ncluster \"p\" {\n  version = trimsuffix(local.a, \"!\")\n  member \"m\" { address = \"a\" }\n}\n",
    );
    assert_eq!(fixture.cluster().version.to_string(), "3.2.32");
}
