//! `format` and `formatlist`.

use num_bigint::{BigInt, Sign};

use super::super::json;
use super::super::text::graphemes;
use super::{argument_error, call_error, check_length, function, strings_to_list};
use crate::spec::functions::{Call, CallError, Function};
use crate::spec::number::Number;
use crate::spec::value::Value;

/// The maximum width or precision of a verb.
const MAX_WIDTH: usize = 1000;
/// The default number of decimal places for `%f` and `%e`, and the exponent at which `%g` switches to scientific
/// notation.
const DEFAULT_PRECISION: i64 = 6;

pub const ALL: &[Function] = &[
    function("format", 1, None, |call| format(&call.text(0)?, &call.arguments[1..]).map(Value::String)),
    function("formatlist", 1, None, format_list),
];

fn format_list(call: &mut Call) -> Result<Value, CallError> {
    let template = call.text(0)?;
    let arguments = &call.arguments[1..];
    let mut lengths = arguments.iter().filter_map(Value::items).map(<[Value]>::len);
    let rows = lengths.next().unwrap_or(1);
    if lengths.any(|length| length != rows) {
        return Err(call_error("All lists must have the same length."));
    }
    let mut texts = Vec::new();
    let mut total = 0;
    for row in 0..rows {
        let values: Vec<Value> =
            arguments.iter().map(|argument| argument.items().map_or(argument, |items| &items[row]).clone()).collect();
        let text = format(&template, &values)?;
        total += text.len();
        check_length(total)?;
        texts.push(text);
    }
    Ok(strings_to_list(texts))
}

fn format(template: &str, values: &[Value]) -> Result<String, CallError> {
    let mut out = String::new();
    let mut rest = template;
    // Values are counted from 1, like the arguments that follow the template.
    let mut previous = 0;
    let mut highest = 0;
    while let Some((text, after)) = rest.split_once('%') {
        out.push_str(text);
        rest = after;
        if let Some(after) = rest.strip_prefix('%') {
            out.push('%');
            rest = after;
            continue;
        }
        let verb = Verb::parse(&mut rest).map_err(|detail| argument_error(0, detail))?;
        let position = verb.position.unwrap_or(previous + 1);
        let missing =
            || argument_error(0, format!("Not enough arguments: the format string requires value {position}."));
        let value = values.get(position - 1).ok_or_else(missing)?;
        out.push_str(&verb.render(value).map_err(|detail| argument_error(position, detail))?);
        check_length(out.len())?;
        previous = position;
        highest = highest.max(position);
    }
    if highest < values.len() {
        return Err(argument_error(highest + 1, "The format string has no verb for this value."));
    }
    Ok(out + rest)
}

/// `%FLAGS WIDTH .PRECISION [POSITION] LETTER`.
struct Verb<'t> {
    flags: &'t str,
    width: usize,
    precision: Option<usize>,
    position: Option<usize>,
    letter: char,
}

fn take_while<'t>(rest: &mut &'t str, characters: &str) -> &'t str {
    let taken;
    (taken, *rest) = rest.split_at(rest.find(|c| !characters.contains(c)).unwrap_or(rest.len()));
    taken
}

fn take_number(rest: &mut &str) -> Result<usize, String> {
    match take_while(rest, "0123456789") {
        "" => Ok(0),
        digits => digits
            .parse()
            .ok()
            .filter(|n| *n <= MAX_WIDTH)
            .ok_or(format!("A width or precision can be at most {MAX_WIDTH}.")),
    }
}

impl<'t> Verb<'t> {
    /// Parses what follows a `%`, and advances `rest` past it.
    fn parse(rest: &mut &'t str) -> Result<Self, String> {
        let flags = take_while(rest, "-+0# ");
        let width = take_number(rest)?;
        let mut precision = None;
        let mut position = None;
        if let Some(after) = rest.strip_prefix('.') {
            *rest = after;
            precision = Some(take_number(rest)?);
        }
        if let Some(after) = rest.strip_prefix('[') {
            *rest = after;
            position = Some(take_number(rest)?);
            let closed = if after.starts_with(['0', ']']) { None } else { rest.strip_prefix(']') };
            *rest = closed.ok_or("An argument index must be a number starting at 1, such as %[1]s.")?;
        }
        let letter = rest.chars().next().filter(|letter| "sqdxXobfeEgGtv".contains(*letter));
        let letter = letter
            .ok_or("Unsupported format verb. Use %s %q %d %x %X %o %b %f %e %E %g %G %t %v, or %% for a literal %.")?;
        *rest = &rest[1..];
        Ok(Self { flags, width, precision, position, letter })
    }

    fn has(&self, flag: char) -> bool {
        self.flags.contains(flag)
    }

    fn render(&self, value: &Value) -> Result<String, String> {
        let type_error = |what: &str| format!("%{} requires a {what}, but got a {}.", self.letter, value.type_name());
        Ok(match (self.letter, value) {
            ('v', Value::String(text)) if !self.has('#') => self.pad_text(text),
            ('v', Value::Number(number)) if !self.has('#') => {
                let sign = if number.is_negative() { "-" } else { "" };
                self.pad_text(&format!("{sign}{}", number.shortest_digits().general(DEFAULT_PRECISION)))
            }
            ('v', _) => self.pad_text(&json::encode(value)),
            ('t', _) => value.to_bool().ok_or_else(|| type_error("bool"))?.to_string(),
            ('s' | 'q', _) => {
                let mut text = value.to_text().ok_or_else(|| type_error("string"))?;
                if let Some(precision @ 1..) = self.precision {
                    text = graphemes(&text).take(precision).collect();
                }
                self.pad_text(&if self.letter == 'q' { json::encode(&text.into()) } else { text })
            }
            ('f' | 'e' | 'E' | 'g' | 'G', _) => self.float(&value.to_number().ok_or_else(|| type_error("number"))?),
            _ => {
                let integer = value.to_number().ok_or_else(|| type_error("number"))?.to_integer();
                self.integer(&integer.ok_or_else(|| format!("%{} requires a whole number.", self.letter))?)
            }
        })
    }

    fn integer(&self, integer: &BigInt) -> String {
        if self.precision == Some(0) && integer.sign() == Sign::NoSign {
            return String::new();
        }
        let (radix, prefix) = match self.letter {
            'b' => (2, "0b"),
            'o' => (8, "0"),
            'x' | 'X' => (16, "0x"),
            _ => (10, ""),
        };
        let head = [self.sign(integer.sign() == Sign::Minus), if self.has('#') { prefix } else { "" }].concat();
        let digits = format!("{:0>1$}", integer.magnitude().to_str_radix(radix), self.precision.unwrap_or(0));
        if self.has('0') && !self.has('-') && self.precision.is_none() {
            self.zero_padded(&head, &digits)
        } else {
            self.space_padded(&head, &digits)
        }
    }

    fn float(&self, number: &Number) -> String {
        let precision = self.precision.map(|precision| precision as i64);
        let digits = match (self.letter.to_ascii_lowercase(), precision) {
            ('f', _) => number.exact_digits().fixed(precision.unwrap_or(DEFAULT_PRECISION)),
            ('e', _) => number.exact_digits().scientific(precision.unwrap_or(DEFAULT_PRECISION)),
            (_, Some(precision)) => number.exact_digits().rounded(precision.max(1)).general(precision.max(1)),
            (_, None) => number.shortest_digits().general(DEFAULT_PRECISION),
        };
        let sign = self.sign(number.is_negative());
        if self.has('0') { self.zero_padded(sign, &digits) } else { self.space_padded(sign, &digits) }
    }

    fn sign(&self, is_negative: bool) -> &'static str {
        match (is_negative, self.has('+'), self.has(' ')) {
            (true, _, _) => "-",
            (_, true, _) => "+",
            (_, _, true) => " ",
            _ => "",
        }
    }

    fn zero_padded(&self, head: &str, digits: &str) -> String {
        self.space_padded(head, &format!("{digits:0>0$}", self.width.saturating_sub(head.len())))
    }

    fn space_padded(&self, head: &str, digits: &str) -> String {
        let text = [head, digits].concat();
        self.pad(&if self.letter.is_ascii_uppercase() { text.to_ascii_uppercase() } else { text }, " ")
    }

    fn pad_text(&self, text: &str) -> String {
        self.pad(text, if self.has('0') { "0" } else { " " })
    }

    fn pad(&self, text: &str, filler: &str) -> String {
        let padding = filler.repeat(self.width - graphemes(text).take(self.width).count());
        if self.has('-') { [text, &padding].concat() } else { [&padding, text].concat() }
    }
}
