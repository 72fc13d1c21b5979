//! Lists the files in `modules/etcd`, so that new knowledge files are embedded automatically.

use std::error::Error;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::{env, fs};

const KNOWLEDGE_DIR: &str = "modules/etcd";

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo::rerun-if-changed={KNOWLEDGE_DIR}");
    if env::var("CARGO_CFG_TARGET_OS")? != "linux" {
        println!(
            "cargo::error=Quorate runs only on Linux. Elsewhere, use its container image: see docs/how-to/install.md"
        );
        return Ok(());
    }
    list_knowledge(&PathBuf::from(env::var("OUT_DIR")?).join("knowledge.rs"))
}

/// Writes a sorted array of (relative path, content) pairs.
fn list_knowledge(out: &Path) -> Result<(), Box<dyn Error>> {
    let root = Path::new(&env::var("CARGO_MANIFEST_DIR")?).join(KNOWLEDGE_DIR);
    let mut files = Vec::new();
    find(&root, &mut files)?;
    files.sort();
    let mut list = "&[\n".to_owned();
    for file in &files {
        let relative = file.strip_prefix(&root)?.to_string_lossy().replace('\\', "/");
        writeln!(list, "    ({relative:?}, include_str!({:?})),", file.to_string_lossy())?;
    }
    list.push(']');
    Ok(fs::write(out, list)?)
}

fn find(dir: &Path, files: &mut Vec<PathBuf>) -> Result<(), Box<dyn Error>> {
    for entry in fs::read_dir(dir)? {
        let path = entry?.path();
        if path.is_dir() {
            find(&path, files)?;
        } else if path.extension().is_some_and(|extension| extension == "hcl") {
            files.push(path);
        }
    }
    Ok(())
}
