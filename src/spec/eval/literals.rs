//! Computes the literal text of a template, applying escapes, `~` markers and `<<-` dedenting.
//!
//! This works from the source, because the parser neither unescapes nor dedents the text inside `%{ if }` and `%{ for
//! }`. It follows HCL's reference implementation: a heredoc is split into lines, `~` strips only the adjacent line, and
//! the indentation is measured after that.

use std::collections::BTreeMap;

use hcl_edit::template::{Directive, Element, Strip};

use super::Evaluator;
use crate::spec::diagnostic::Failed;
use crate::spec::rule::SpecRule;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Quoting {
    Quoted,
    Heredoc,
    IndentedHeredoc,
}

/// The text of each literal, keyed by source offset.
pub type Literals = BTreeMap<usize, String>;

/// One part of a template that has been flattened in source order.
enum Part {
    Rendered {
        offset: usize,
        text: String,
    },
    /// `${…}` or `%{…}`.
    Marker(Strip),
}

impl Evaluator<'_, '_> {
    pub(super) fn literals(&mut self, elements: &[&Element], quoting: Quoting) -> Result<Literals, Failed> {
        let mut parts = Vec::new();
        self.flatten(elements.to_vec(), quoting, &mut parts)?;
        strip(&mut parts);
        if quoting == Quoting::IndentedHeredoc {
            dedent(&mut parts);
        }
        let mut literals = Literals::new();
        for part in parts {
            if let Part::Rendered { offset, text } = part {
                literals.entry(offset).or_default().push_str(&text);
            }
        }
        Ok(literals)
    }

    fn flatten(&mut self, elements: Vec<&Element>, quoting: Quoting, parts: &mut Vec<Part>) -> Result<(), Failed> {
        for element in elements {
            match element {
                Element::Literal(literal) => {
                    let site = self.site(literal);
                    let offset = site.start;
                    let source = self.cx.sources.text_at(site);
                    self.spend(site, source.len() as u64)?;
                    if quoting == Quoting::Quoted {
                        let Some(text) = unescape(literal.value(), source) else {
                            let detail = r#"To include a backslash in a string, escape it as "\\"."#;
                            return Err(self.error(SpecRule::Syntax, site, "Invalid escape sequence", detail));
                        };
                        parts.push(Part::Rendered { offset, text });
                    } else {
                        let text = source.replace("$${", "${").replace("%%{", "%{");
                        parts.extend(
                            text.split_inclusive('\n').map(|line| Part::Rendered { offset, text: line.into() }),
                        );
                    }
                }
                Element::Interpolation(interpolation) => parts.push(Part::Marker(interpolation.strip)),
                Element::Directive(directive) => match directive.as_ref() {
                    Directive::If(directive) => {
                        parts.push(Part::Marker(directive.if_expr.strip));
                        self.flatten(directive.if_expr.template.iter().collect(), quoting, parts)?;
                        if let Some(otherwise) = &directive.else_expr {
                            parts.push(Part::Marker(otherwise.strip));
                            self.flatten(otherwise.template.iter().collect(), quoting, parts)?;
                        }
                        parts.push(Part::Marker(directive.endif_expr.strip));
                    }
                    Directive::For(directive) => {
                        parts.push(Part::Marker(directive.for_expr.strip));
                        self.flatten(directive.for_expr.template.iter().collect(), quoting, parts)?;
                        parts.push(Part::Marker(directive.endfor_expr.strip));
                    }
                },
            }
        }
        Ok(())
    }
}

/// Reparses a literal that contains a backslash, because the parser may have skipped the escape.
fn unescape(parsed: &str, source: &str) -> Option<String> {
    if !parsed.contains('\\') {
        return Some(parsed.to_owned());
    }
    hcl_edit::parser::parse_expr(&format!("\"{source}\"")).ok()?.as_str().map(str::to_owned)
}

fn strip(parts: &mut [Part]) {
    for index in 1..parts.len() {
        match &mut parts[index - 1..=index] {
            [Part::Marker(marker), Part::Rendered { text, .. }] if marker.strip_end() => {
                *text = text.trim_start().into()
            }
            [Part::Rendered { text, .. }, Part::Marker(marker)] if marker.strip_start() => {
                *text = text.trim_end().into()
            }
            _ => {}
        }
    }
}

/// Removes the smallest indentation from every line that is not blank.
fn dedent(parts: &mut [Part]) {
    let mut lines = Vec::new();
    let mut starts_line = true;
    for part in parts {
        match part {
            Part::Marker(_) if starts_line => return,
            Part::Marker(_) => {}
            Part::Rendered { text, .. } => {
                let ends_line = text.ends_with('\n');
                if starts_line && !(ends_line && text.trim().is_empty()) {
                    lines.push(text);
                }
                starts_line = ends_line;
            }
        }
    }
    let indent = lines.iter().map(|line| line.chars().take_while(|c| c.is_whitespace()).count()).min().unwrap_or(0);
    for line in lines {
        *line = line.chars().skip(indent).collect();
    }
}
