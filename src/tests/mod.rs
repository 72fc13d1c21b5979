//! Tests that span several modules.

mod schemas;
mod stored_formats;
