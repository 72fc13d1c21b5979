//! Fuzzes the readers and editors of static pod manifests and Compose files.

use super::{choose, parts};
use crate::formats::bare_container::Definition;
use crate::formats::compose;
use crate::formats::compose_image::Project;
use crate::formats::manifest::Manifest;
use crate::yaml::Node;

/// The input is a manifest, or a Compose file and its `.env`. An edit that succeeds must read back as it was meant.
pub fn definitions(bytes: &[u8]) {
    let Some((kind, bytes)) = choose(bytes, 2) else { return };
    let mut texts = parts(bytes).into_iter().map(|part| String::from_utf8_lossy(part).into_owned());
    let text = texts.next().unwrap_or_default();
    let env = texts.next().unwrap_or_default();
    if kind == 0 { manifest(&text) } else { project(&Project { compose: text, env }) }
}

fn manifest(text: &str) {
    let Ok(manifest) = Manifest::parse(text) else { return };
    drop((manifest.sources(), manifest.mounts(), manifest.probes().filter_map(|it| manifest.probe_port(it)).count()));
    let option = "--snapshot-count=a b, 'c': #d".to_owned();
    if let Ok(edited) = manifest.with_options(std::slice::from_ref(&option)) {
        let edited = Manifest::parse(&edited).expect("an edited manifest is valid");
        assert!(edited.args().iter().any(|word| word.text == option), "the option is missing");
        assert_eq!((edited.image(), edited.mounts()), (manifest.image(), manifest.mounts()));
    }
    let args = ["--data-dir=/new".to_owned(), "--name=new".to_owned()];
    if let Ok(edited) = manifest.for_new_member(&args, "/new", "https://10.0.0.9:2379") {
        assert_eq!(Manifest::parse(&edited).expect("a new manifest is valid").image(), manifest.image());
    }
}

fn project(project: &Project) {
    const IMAGE: &str = "registry.example/etcd:v3.6.14";
    let Ok(root) = Node::parse(&project.compose) else { return };
    for (service, _) in root.get("services").entries().take(3) {
        drop((project.is_literal(service), project.sharing(service), compose::section(&project.compose, service)));
        if let Some(last) = project.with_image(service, IMAGE).and_then(|mut states| states.pop()) {
            assert_eq!(last.image(service).as_deref(), Some(IMAGE));
        }
        if let Some(definition) = Definition::parse(&project.compose, service) {
            assert_eq!(Definition::parse(&definition.render("etcd"), "etcd"), Some(definition));
        }
    }
}
