//! Tests that span several modules.

mod runtimes_page;
mod schemas;
mod stored_formats;
