//! Translates RE2 syntax, which OpenTofu uses, to that of the `regex` crate.
//!
//! The two differ in details. In RE2, `\d`, `\s`, `\w` and `\b` are ASCII only, a brace that starts no repetition is
//! literal, and so are `[`, `&&` and a stray `-` inside a class. Errors never quote the pattern: it may be sensitive.

/// The maximum count in `{n,m}`.
const MAX_REPEAT: u32 = 1000;
const POSIX_CLASSES: &str = "alnum alpha ascii blank cntrl digit graph lower print punct space upper word xdigit";

type Translated<T> = Result<T, &'static str>;

pub fn translate(pattern: &str) -> Translated<String> {
    let mut translator = Translator { rest: pattern, out: String::new() };
    translator.pattern()?;
    Ok(translator.out)
}

struct Translator<'p> {
    rest: &'p str,
    out: String,
}

impl<'p> Translator<'p> {
    fn next(&mut self) -> Option<char> {
        let c = self.rest.chars().next()?;
        self.rest = &self.rest[c.len_utf8()..];
        Some(c)
    }

    fn eat(&mut self, prefix: &str) -> bool {
        self.rest.strip_prefix(prefix).map(|rest| self.rest = rest).is_some()
    }

    /// Consumes the text up to and including `end`, and returns what precedes `end`.
    fn until(&mut self, end: &str) -> Option<&'p str> {
        let before;
        (before, self.rest) = self.rest.split_once(end)?;
        Some(before)
    }

    fn push_literal(&mut self, c: char) {
        self.out.push_str(&regex::escape(c.encode_utf8(&mut [0; 4])));
    }

    fn pattern(&mut self) -> Translated<()> {
        while !self.rest.is_empty() {
            if !self.repetition()? {
                self.atom()?;
            } else if self.repetition()? {
                return Err("a repetition cannot be repeated without parentheses");
            }
        }
        Ok(())
    }

    /// Copies `*`, `+`, `?` or `{n,m}`, and the `?` that makes it lazy. Returns whether there was one.
    fn repetition(&mut self) -> Translated<bool> {
        let length = if self.rest.starts_with(['*', '+', '?']) { 1 } else { counted_repetition(self.rest)? };
        if length == 0 {
            return Ok(false);
        }
        let operator;
        (operator, self.rest) = self.rest.split_at(length + usize::from(self.rest[length..].starts_with('?')));
        self.out.push_str(operator);
        Ok(true)
    }

    fn atom(&mut self) -> Translated<()> {
        const ASSERTIONS: [(&str, &str); 4] =
            [(r"\A", r"\A"), (r"\z", r"\z"), (r"\b", r"(?-u:\b)"), (r"\B", r"(?-u:\B)")];
        if let Some((_, assertion)) = ASSERTIONS.iter().find(|(written, _)| self.eat(written)) {
            self.out.push_str(assertion);
        } else if self.eat(r"\Q") {
            let quoted = self.until(r"\E").unwrap_or_else(|| std::mem::take(&mut self.rest));
            self.out.push_str(&regex::escape(quoted));
        } else if self.eat("(?") {
            self.group()?;
        } else if self.eat("[") {
            self.class()?;
        } else if self.rest.starts_with(['(', ')', '|', '.', '^', '$']) {
            let operator = self.next();
            self.out.extend(operator);
        } else if !self.named_class()? {
            let c = self.character()?;
            self.push_literal(c);
        }
        Ok(())
    }

    /// Translates what follows `(?`: a group name, or flags.
    fn group(&mut self) -> Translated<()> {
        if self.rest.starts_with(['=', '!']) || self.eat("<=") || self.eat("<!") {
            return Err("look-ahead and look-behind are not supported");
        }
        if self.eat("P<") || self.eat("<") {
            let name = self.until(">").ok_or("a group name has no closing >")?;
            self.out.extend(["(?P<", name, ">"]);
            return Ok(());
        }
        let after = self.rest.trim_start_matches(['i', 'm', 's', 'U', '-']);
        if !after.starts_with([':', ')']) {
            return Err("the supported flags are i, m, s and U");
        }
        let flags;
        (flags, self.rest) = self.rest.split_at(self.rest.len() - after.len() + 1);
        self.out.extend(["(?", flags]);
        Ok(())
    }

    /// Translates what follows `[`.
    fn class(&mut self) -> Translated<()> {
        let opening = if self.eat("^") { "[^" } else { "[" };
        self.out.push_str(opening);
        // The first item may be a literal `]`.
        loop {
            if !self.posix_class()? && !self.named_class()? {
                let low = self.character()?;
                self.push_literal(low);
                if !self.rest.starts_with("-]") && self.eat("-") {
                    let high = self.character()?;
                    self.out.push('-');
                    self.push_literal(high);
                }
            }
            if self.eat("]") {
                self.out.push(']');
                return Ok(());
            }
        }
    }

    /// Copies `[:alpha:]` and the like. Returns whether there was one.
    fn posix_class(&mut self) -> Translated<bool> {
        let Some(inside) = self.rest.strip_prefix("[:") else { return Ok(false) };
        let after = inside.trim_start_matches(|c: char| c.is_ascii_alphabetic() || c == '^');
        let Some(rest) = after.strip_prefix(":]") else { return Ok(false) };
        let name = &inside[..inside.len() - after.len()];
        if !POSIX_CLASSES.split(' ').any(|known| known == name.strip_prefix('^').unwrap_or(name)) {
            return Err("unknown [:class:]");
        }
        self.out.extend(["[:", name, ":]"]);
        self.rest = rest;
        Ok(true)
    }

    /// Translates `\d`, `\pL` and the like. Returns whether there was one.
    fn named_class(&mut self) -> Translated<bool> {
        let [b'\\', letter, ..] = self.rest.as_bytes() else { return Ok(false) };
        let mut is_negated = letter.is_ascii_uppercase();
        let ascii = match letter.to_ascii_lowercase() {
            b'd' => Some("0-9"),
            b's' => Some(r"\t\n\f\r "),
            b'w' => Some("0-9A-Za-z_"),
            b'p' => None,
            _ => return Ok(false),
        };
        self.rest = &self.rest[2..];
        let members = match ascii {
            Some(members) => members.to_owned(),
            None if self.eat("{") => {
                is_negated ^= self.eat("^");
                format!(r"\p{{{}}}", self.until("}").ok_or(r"\p{ has no closing }")?)
            }
            None => format!(r"\p{}", self.next().ok_or(r"\p has no class name")?),
        };
        self.out.extend([if is_negated { "[^" } else { "[" }, &members, "]"]);
        Ok(true)
    }

    /// Consumes one literal character, escaped or not.
    fn character(&mut self) -> Translated<char> {
        const INVALID: &str = "invalid escape sequence";
        if !self.eat("\\") {
            return self.next().ok_or("a character class has no closing ]");
        }
        let octal = self.rest.bytes().take(3).take_while(|byte| (b'0'..=b'7').contains(byte)).count();
        // A single digit other than 0 would be a backreference.
        let (digits, radix) = if octal > 1 || self.rest.starts_with('0') {
            (self.take(octal), 8)
        } else if self.eat("x{") {
            (self.until("}"), 16)
        } else if self.eat("x") {
            (self.take(2), 16)
        } else {
            return match self.next().ok_or(INVALID)? {
                'a' => Ok('\x07'),
                'f' => Ok('\x0c'),
                'n' => Ok('\n'),
                'r' => Ok('\r'),
                't' => Ok('\t'),
                'v' => Ok('\x0b'),
                c if c.is_ascii() && !c.is_ascii_alphanumeric() => Ok(c),
                _ => Err(INVALID),
            };
        };
        digits.and_then(|digits| u32::from_str_radix(digits, radix).ok()).and_then(char::from_u32).ok_or(INVALID)
    }

    fn take(&mut self, bytes: usize) -> Option<&'p str> {
        let taken;
        (taken, self.rest) = self.rest.split_at_checked(bytes)?;
        Some(taken)
    }
}

/// Returns the length of the `{n}`, `{n,}` or `{n,m}` at the start of `text`, or 0 if there is none.
fn counted_repetition(text: &str) -> Translated<usize> {
    let Some(inside) = text.strip_prefix('{') else { return Ok(0) };
    let after = inside.trim_start_matches(|c: char| c.is_ascii_digit() || c == ',');
    let counts = &inside[..inside.len() - after.len()];
    let (min, max) = counts.split_once(',').unwrap_or((counts, ""));
    let is_count = |count: &str| !count.contains(',') && (count == "0" || !count.starts_with('0'));
    if !after.starts_with('}') || min.is_empty() || !is_count(min) || !is_count(max) {
        return Ok(0);
    }
    let is_allowed = |count: &str| count.is_empty() || count.parse().is_ok_and(|count: u32| count <= MAX_REPEAT);
    if is_allowed(min) && is_allowed(max) {
        Ok(counts.len() + 2)
    } else {
        Err("a repetition count can be at most 1000")
    }
}
