//! `templatefile(path, variables)`. The template sees only those variables.

use hcl_edit::Ident;
use hcl_edit::expr::FuncCall;

use super::super::functions;
use super::super::shared::Entries;
use super::super::source::Shown;
use super::Evaluator;
use crate::spec::diagnostic::{Failed, Reports};
use crate::spec::eval::{Cx, EvalResult};
use crate::spec::rule::SpecRule;
use crate::spec::source::{Site, Sources};
use crate::spec::text;
use crate::spec::value::Value;

/// How deeply templates can include each other.
const MAX_TEMPLATES: usize = 8;

impl Evaluator<'_, '_> {
    pub(super) fn template_file(&mut self, call: &FuncCall) -> EvalResult {
        let site = self.site(call);
        let arguments = self.arguments(call)?;
        let [path, variables] = arguments.values.as_slice() else {
            let detail = "templatefile() takes a path and a map of variables.";
            return Err(self.error(SpecRule::Expression, site, "Wrong number of arguments", detail));
        };
        let Value::Map(variables, _) = variables else {
            let detail = format!("The variables must be a map, but got a {}.", variables.type_name());
            return Err(self.template_error(site, detail));
        };
        if variables.keys().any(|name| Ident::try_new(name.as_str()).is_err()) {
            let detail = "A variable name must start with a letter and may contain only letters, digits, _ and -.";
            return Err(self.template_error(site, detail));
        }
        if self.cx.templates == MAX_TEMPLATES {
            let detail = format!("Templates can include each other at most {MAX_TEMPLATES} levels deep.");
            return Err(self.template_error(site, detail));
        }
        let path = path.to_text().ok_or_else(|| self.template_error(site, "The path must be a string."))?;
        let content = functions::read_text(&path, arguments.secret, self.cx);
        let content = content.map_err(|reason| self.template_error(site, reason))?;
        self.spend(site, content.len() as u64)?;
        let mut sources = Sources::default();
        let name = if arguments.secret { "template" } else { path.as_str() };
        sources.add(name, text::without_bom(&content), Shown::No);
        Ok(self.render_file(site, &sources, variables, arguments.secret)?.marked(arguments.secret))
    }

    /// Renders the only file in `sources`, and reports its errors at the call.
    fn render_file(&mut self, site: Site, sources: &Sources, variables: &Entries, secret: bool) -> EvalResult {
        let mut inner = Cx::new(self.cx.dir, sources, Reports::default());
        inner.home.clone_from(&self.cx.home);
        inner.templates = self.cx.templates + 1;
        for (name, value) in variables {
            inner.scope.template_variables.insert(name.clone(), value.clone().marked(secret));
        }
        let result = self.cx.budget.lend(&mut inner, |inner| {
            let file = sources.first();
            match hcl_edit::parser::parse_template(sources.text(file)) {
                Ok(template) => {
                    Evaluator { cx: inner, file, outer: sources.whole(file), splats: 0 }.bare_template(&template)
                }
                Err(error) => {
                    let start = error.location().offset();
                    let detail = "Check that every ${ and %{ is closed. To write a literal ${, use $${.";
                    Err(inner.reports.error(SpecRule::Syntax, Site { file, start, end: start }, "Syntax error", detail))
                }
            }
        });
        for found in inner.reports.finish(sources, &[]) {
            self.template_error(site, format!("{found}. {}", found.detail));
        }
        result
    }

    fn template_error(&mut self, site: Site, detail: impl Into<String>) -> Failed {
        self.error(SpecRule::Expression, site, "templatefile() failed", detail)
    }
}
