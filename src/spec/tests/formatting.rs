//! Tests of `fmt`: its output, and that it is idempotent.

use insta::assert_snapshot;

use super::super::format;
use super::Fixture;

const UNFORMATTED: &str = "# head\nquorate{\nrequired_version=\">= 0.1\"\n\n  state \"local\"{path=\"x\"}\n}\n\n\nvariable   \"v\"  {\n      type=list(object({a=string,b=optional(number,1)}))   # types\n  default=[]  // none\n}\nlocals {\n  short=1 # one\n  much_longer = [for   k,v in var.v:v.a if v.b!=- 1&&!false] /* two */\n\n  multi = {\n  a=1\n     \"b c\"  =  2, c:3\n  (\"d\")=4\n  }\n  after=-1\n  call = merge({a=1},\n{b=2},\n    [1,2]...)\n  text = <<-EOT\n      kept   as ${ upper( \"x\" ) }\n    EOT\n  next=\"a${1+1}b\"\n  splat = var.v[*] . a\n  other=var.v.*.a [ 0 ]\n  cond = true?1:2\n}\ncluster \"p\" {\nversion=var.v\n     member \"m1\" {address=\"a\"}\n  settings = {quota-backend-bytes=8*1024*1024*1024}\n}\n   \n\n";

#[test]
fn unformatted_text_is_formatted() {
    assert_snapshot!(format(UNFORMATTED).unwrap());
}

#[test]
fn formatting_is_idempotent() {
    let once = format(UNFORMATTED).unwrap();
    assert_eq!(format(&once).unwrap(), once);
}

#[test]
fn comments_line_endings_and_empty_input_are_preserved() {
    assert_eq!(format("").unwrap(), "");
    assert_eq!(format("\n\n").unwrap(), "");
    assert_eq!(format("# only\n").unwrap(), "# only\n");
    assert_eq!(format("a=1\r\nbb=2").unwrap(), "a  = 1\r\nbb = 2\r\n");
    assert_eq!(format("/* one\n   two */ a=1\n").unwrap(), "/* one\n   two */ a = 1\n");
}

/// Without the spaces, the tokens would merge into one number.
#[test]
fn a_dot_between_numbers_keeps_its_spaces() {
    assert_eq!(format("a = 8*1024 .  1024\nb = c . d\n").unwrap(), "a = 8 * 1024 . 1024\nb = c.d\n");
}

#[test]
fn syntax_error_is_reported_with_its_location() {
    let error = format("a = [1\n").unwrap_err();
    assert_eq!(error[0].place.as_ref().map(|place| (place.line, place.column)), Some((1, 5)));
    assert_snapshot!(Fixture::empty().render(&error));
}
