//! Checks the README and docs: links resolve, command lines parse, specs are valid, and generated pages are current.

mod defaults;
mod lines;
mod links;
mod pages;
mod reference;
mod specs;
