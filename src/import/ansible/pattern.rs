//! Host patterns: `etcd[01:05]`, `db-[a:c]`, `node[1:9:2]:2222`, `[fd00::1]:2222`.

use std::net::Ipv6Addr;

use super::MAX_HOSTS;

/// Twice the length of the longest host name.
const MAX_PATTERN_LEN: usize = 512;

const LETTERS: &str = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";

/// Returns the host names of a pattern, and its port.
pub fn expand(written: &str) -> Result<(Vec<String>, Option<String>), String> {
    if written.len() > MAX_PATTERN_LEN {
        return Err(format!("a host name or pattern can have at most {MAX_PATTERN_LEN} bytes"));
    }
    let is_port = |port: &str| !port.is_empty() && port.bytes().all(|byte| byte.is_ascii_digit());
    let (mut rest, port) = match written.rsplit_once(':') {
        Some((host, port)) if is_port(port) && written.parse::<Ipv6Addr>().is_err() => (host, Some(port.to_owned())),
        _ => (written, None),
    };
    if let Some(address) = rest.strip_prefix('[').and_then(|rest| rest.strip_suffix(']'))
        && address.parse::<Ipv6Addr>().is_ok()
    {
        return Ok((vec![address.to_owned()], port));
    }
    if rest.is_empty() || rest.ends_with(':') || rest.contains('=') {
        return Err("expected a host name, such as etcd1, etcd[1:3] or 10.0.0.11:2222".to_owned());
    }
    let mut names = vec![String::new()];
    while let Some((head, after)) = rest.split_once('[') {
        let invalid = || "a host range is written [1:3], [01:10], [a:c] or [1:9:2]".to_owned();
        let (bounds, tail) = after.split_once(']').ok_or_else(invalid)?;
        let values = range(bounds).ok_or_else(invalid)?;
        if names.len() * values.len() > MAX_HOSTS {
            return Err(format!("the pattern has more than {MAX_HOSTS} hosts"));
        }
        names = names.iter().flat_map(|name| values.iter().map(move |value| format!("{name}{head}{value}"))).collect();
        rest = tail;
    }
    Ok((names.into_iter().map(|name| name + rest).collect(), port))
}

fn range(bounds: &str) -> Option<Vec<String>> {
    let (first, last, step) = match bounds.split(':').collect::<Vec<_>>()[..] {
        [first, last] => (first, last, 1),
        [first, last, step] => (first, last, step.parse().ok().filter(|step| *step > 0)?),
        _ => return None,
    };
    let letter = |text: &str| if text.len() == 1 { LETTERS.find(text) } else { None };
    if let (Some(first), Some(last)) = (letter(first), letter(last)) {
        return (first <= last).then(|| LETTERS[first..=last].chars().step_by(step).map(String::from).collect());
    }
    let width = if first.len() > 1 && first.starts_with('0') { first.len() } else { 0 };
    if width > 0 && last.len() != width {
        return None;
    }
    let first: u64 = if first.is_empty() { 0 } else { first.parse().ok()? };
    let last: u64 = last.parse().ok()?;
    Some((first..=last).step_by(step).take(MAX_HOSTS + 1).map(|number| format!("{number:0width$}")).collect())
}
