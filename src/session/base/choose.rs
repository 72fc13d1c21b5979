//! Selects a cluster from the spec.

use crate::units::{ClusterName, some_of};

/// The minimum similarity for a "did you mean" suggestion.
const MIN_SIMILARITY: f64 = 0.7;

/// Returns the named cluster, or the only one. Otherwise, the error lists the declared clusters.
pub fn choose_cluster<'a>(declared: &'a [ClusterName], wanted: Option<&str>) -> Result<&'a ClusterName, String> {
    let all = || some_of(declared.iter().map(ClusterName::as_str));
    let Some(wanted) = wanted else {
        return match declared {
            [] => Err("the spec declares no cluster".to_owned()),
            [only] => Ok(only),
            several => {
                Err(format!("the spec declares {} clusters: select one with -cluster=NAME ({})", several.len(), all()))
            }
        };
    };
    if let Some(found) = declared.iter().find(|name| name.as_str() == wanted) {
        return Ok(found);
    }
    if is_glob(wanted) {
        return Err(format!("this command works on one cluster: give -cluster=NAME once, without a glob ({})", all()));
    }
    let closest = declared
        .iter()
        .map(|name| (strsim::jaro_winkler(name.as_str(), wanted), name))
        .max_by(|a, b| a.0.total_cmp(&b.0))
        .filter(|(similarity, _)| *similarity >= MIN_SIMILARITY);
    let hint = closest.map(|(_, name)| format!("; did you mean \"{name}\"?")).unwrap_or_default();
    Err(format!("-cluster=\"{wanted}\": no such cluster; the spec declares: {}{hint}", all()))
}

/// Returns whether a value of `-cluster` is a glob. No cluster name contains these characters.
pub(crate) fn is_glob(pattern: &str) -> bool {
    pattern.contains(['*', '?', '[', '{'])
}

/// Splits `{a,b*}` into its parts. Any other pattern has one.
pub(crate) fn alternatives(pattern: &str) -> Vec<&str> {
    let Some(inner) = pattern.strip_prefix('{').and_then(|rest| rest.strip_suffix('}')) else { return vec![pattern] };
    let mut depth = 0;
    let mut is_one_group = true;
    let is_separator = |c: char| {
        depth += i32::from(c == '{') - i32::from(c == '}');
        is_one_group &= depth >= 0;
        c == ',' && depth == 0
    };
    let parts: Vec<&str> = inner.split(is_separator).collect();
    if is_one_group && parts.len() > 1 { parts } else { vec![pattern] }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(names: &[&str]) -> Vec<ClusterName> {
        names.iter().map(|name| name.parse().unwrap()).collect()
    }

    #[test]
    fn a_single_cluster_needs_no_name() {
        let one = names(&["prod"]);
        assert_eq!(choose_cluster(&one, None), Ok(&one[0]));
        assert_eq!(choose_cluster(&one, Some("prod")), Ok(&one[0]));
    }

    #[test]
    fn several_clusters_require_a_name() {
        let two = names(&["prod", "staging"]);
        assert_eq!(choose_cluster(&two, Some("staging")), Ok(&two[1]));
        let error = choose_cluster(&two, None).unwrap_err();
        assert!(error.contains("2 clusters") && error.contains("prod, staging"), "{error}");
    }

    #[test]
    fn a_misspelled_name_gets_a_suggestion() {
        let two = names(&["prod", "staging"]);
        assert!(choose_cluster(&two, Some("stagin")).unwrap_err().contains("did you mean \"staging\"?"));
        assert!(!choose_cluster(&two, Some("xyz")).unwrap_err().contains("did you mean"));
        assert!(choose_cluster(&[], None).unwrap_err().contains("no cluster"));
    }
}
