//! Checks that every relative link points to an existing file and heading.

use std::path::{Component, Path, PathBuf};

use crate::pages::{Page, pages, root};

/// Normalizes `docs/how-to/../spec.md` to `docs/spec.md`. Returns `None` if the path leaves the repository.
fn normalized(path: &Path) -> Option<PathBuf> {
    let mut normalized = PathBuf::new();
    for part in path.components() {
        match part {
            Component::ParentDir if !normalized.pop() => return None,
            Component::Normal(name) => normalized.push(name),
            _ => {}
        }
    }
    Some(normalized)
}

fn is_external(link: &str) -> bool {
    ["https://", "http://", "mailto:"].iter().any(|scheme| link.starts_with(scheme))
}

/// Returns the problem with a link on this page, if any.
fn problem(link: &str, page: &Page, all: &[Page]) -> Option<String> {
    let (path, anchor) = link.split_once('#').map_or((link, None), |(path, anchor)| (path, Some(anchor)));
    let target = match path {
        "" => PathBuf::from(&page.name),
        path => match normalized(&Path::new(&page.name).parent()?.join(path)) {
            Some(target) => target,
            None => return Some("points outside the repository".to_owned()),
        },
    };
    if !root().join(&target).exists() {
        return Some(format!("{} does not exist", target.display()));
    }
    let anchor = anchor?;
    let Some(page) = all.iter().find(|page| Path::new(&page.name) == target) else {
        return Some(format!("{} is not a page with headings", target.display()));
    };
    (!page.anchors().iter().any(|known| known == anchor)).then(|| format!("{} has no heading {anchor}", page.name))
}

#[test]
fn every_link_resolves() {
    let all = pages();
    let mut problems = Vec::new();
    let mut checked = 0;
    for page in &all {
        for (line, link) in page.links().into_iter().filter(|(_, link)| !is_external(link)) {
            checked += 1;
            problems.extend(problem(&link, page, &all).map(|why| format!("{}:{line}: {link}: {why}", page.name)));
        }
    }
    assert!(problems.is_empty(), "broken links:\n{}", problems.join("\n"));
    assert!(checked > 80, "found only {checked} links; the parser may be broken");
}

#[test]
fn a_broken_link_is_detected() {
    let page = |name: &str, text: &str| Page { name: name.to_owned(), text: text.to_owned() };
    let all = [page("docs/a.md", "# Here\n"), page("README.md", "# Top\n")];
    let is_broken = |link: &str| problem(link, &all[0], &all).is_some();
    assert!(!is_broken("../README.md#top") && !is_broken("../Cargo.toml"));
    assert!(
        is_broken("../README.md#bottom") && is_broken("CHANGELOG.md") && is_broken("#there") && is_broken("../../x")
    );
    assert!(is_broken("../Cargo.toml#here"));
}
