//! Module-level tests, from source files to a spec or to rendered diagnostics.

mod absent;
mod accepted;
mod arbitrary;
mod backups;
mod dynamic;
mod expressions;
mod fleets;
mod formatting;
mod habits;
mod limits;
mod mistakes;
mod opentofu;
mod ordinary;
mod refused;
mod rules;
mod sensitive;
mod values;

use std::path::Path;

use super::model::{Cluster, Spec};
use super::{Diagnostic, Diagnostics, Inputs, Loaded, OptionName, Takes, VarArgument, load};

/// A temporary directory with spec files.
pub struct Fixture {
    dir: tempfile::TempDir,
    inputs: Inputs,
}

impl Fixture {
    pub fn new(spec: &str) -> Self {
        Self::empty().file("main.hcl", spec)
    }

    pub fn empty() -> Self {
        Self { dir: tempfile::tempdir().expect("failed to create a temporary directory"), inputs: Inputs::default() }
    }

    pub fn file(self, name: &str, content: impl AsRef<[u8]>) -> Self {
        std::fs::write(self.dir.path().join(name), content).expect("failed to write to the temporary directory");
        self
    }

    pub fn var(mut self, name: &str, value: &str) -> Self {
        self.inputs.given.push(VarArgument::Value { name: name.to_owned(), value: value.to_owned() });
        self
    }

    pub fn var_file(mut self, name: &str) -> Self {
        self.inputs.given.push(VarArgument::File(self.dir.path().join(name)));
        self
    }

    pub fn env(mut self, name: &str, value: &str) -> Self {
        self.inputs.env.push((name.to_owned(), value.to_owned()));
        self
    }

    pub fn options(mut self, known: &[(&str, Takes)]) -> Self {
        let option = |&(name, takes): &(&str, Takes)| OptionName { name: name.to_owned(), takes };
        self.inputs.names.options = known.iter().map(option).collect();
        self
    }

    pub fn path(&self) -> &Path {
        self.dir.path()
    }

    pub fn load(&self) -> Result<Loaded, Diagnostics> {
        load(self.path(), &self.inputs)
    }

    pub fn spec(&self) -> Spec {
        match self.load() {
            Ok(loaded) => loaded.spec,
            Err(diagnostics) => panic!("refused:\n{}", self.render(&diagnostics.0)),
        }
    }

    pub fn cluster(&self) -> Cluster {
        self.spec().clusters.remove(0)
    }

    pub fn errors(&self) -> Vec<Diagnostic> {
        match self.load() {
            Ok(_) => panic!("accepted"),
            Err(diagnostics) => diagnostics.0,
        }
    }

    /// Renders the errors as the user sees them, without the temporary directory's name.
    pub fn rendered_errors(&self) -> String {
        self.render(&self.errors())
    }

    pub fn render(&self, diagnostics: &[Diagnostic]) -> String {
        let handler =
            miette::GraphicalReportHandler::new_themed(miette::GraphicalTheme::unicode_nocolor()).with_width(110);
        let mut out = String::new();
        // The length of the directory name would affect line wrapping.
        let dir = format!("{}/", self.path().display());
        for diagnostic in diagnostics {
            let mut shown = diagnostic.clone();
            shown.summary = shown.summary.replace(&dir, "");
            shown.detail = shown.detail.replace(&dir, "").replace(dir.trim_end_matches('/'), "DIR");
            shown.summary = shown.summary.replace(dir.trim_end_matches('/'), "DIR");
            if let Some(place) = &mut shown.place {
                place.file = place.file.replace(&dir, "");
            }
            handler.render_report(&mut out, &shown).expect("writing to a string cannot fail");
            out.push('\n');
        }
        out
    }
}

/// Returns a valid cluster with `inside` added to its block.
pub fn cluster_with(inside: &str) -> Fixture {
    Fixture::new(&format!(
        "cluster \"prod\" {{\n  version = \"3.2.32\"\n  member \"m1\" {{ address = \"10.0.0.11\" }}\n{inside}\n}}\n"
    ))
}

/// Returns a cluster whose setting `x` is `expression`, for testing expressions.
pub fn setting(expression: &str) -> Fixture {
    cluster_with(&format!("  settings = {{\n    x = {expression}\n  }}"))
}
