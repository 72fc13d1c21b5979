//! The `auth` block, with its roles and users.

use std::collections::{BTreeMap, BTreeSet};

use super::super::auth::{Auth, User};
use super::super::section::check_characters;
use super::{client, lists, member};
use crate::spec::model::Password;
use crate::spec::prelude::*;
use crate::units::{Access, KeyRange, Permission};

const AUTH: Schema = Schema { attributes: &["enabled"], blocks: &["role", "user"] };
const ROLE: Schema = Schema { attributes: &["state"], blocks: &["permission"] };
const USER: Schema = Schema { attributes: &["password", "roles", "state"], blocks: &[] };
const PERMISSION: Schema = Schema { attributes: &["prefix", "key", "range_end", "from_key"], blocks: &[] };

pub fn read(file: FileId, block: &Block, cx: &mut Cx) -> Auth {
    let section = Section::from_block(file, block, "auth block", cx).checked_against(&AUTH, cx);
    let mut auth = Auth { enabled: section.flag("enabled", cx).is_none_or(|flag| flag.value), ..Auth::default() };
    for (name, role) in named(&section, ("role", "role block", &ROLE), cx) {
        let permissions = permissions(&role, cx);
        match member::is_absent(&role, cx) {
            true => auth.absent_roles.extend([name]),
            false => auth.roles.extend([(name, permissions)]),
        }
    }
    for (name, user) in named(&section, ("user", "user block", &USER), cx) {
        let password = client::password(&user, cx).map(Password::Inline);
        let roles = lists::strings(&user, "roles", cx).into_iter().map(|role| role.value).collect();
        match member::is_absent(&user, cx) {
            true => auth.absent_users.extend([name]),
            false => auth.users.extend([(name, User { password, roles })]),
        }
    }
    auth
}

/// Returns the blocks of one kind by their names.
fn named<'a>(
    auth: &Section<'a>,
    (kind, what, schema): (&str, &'static str, &'static Schema),
    cx: &mut Cx,
) -> BTreeMap<String, Section<'a>> {
    let mut all = BTreeMap::new();
    for block in auth.blocks(kind) {
        let section = Section::from_block(auth.file, block, what, cx).with_schema(schema);
        section.expect(cx);
        let Some(name) = section.name_label(block, kind, &format!("{kind} \"app\" {{ … }}"), cx) else { continue };
        let site = section.site;
        if name.is_empty() {
            cx.reports.error(SpecRule::Name, site, "Empty name", format!("The name of a {kind} must not be empty."));
        } else if check_characters(site, kind, name, cx).is_ok() && all.insert(name.to_owned(), section).is_some() {
            let detail = format!("A {kind} named {} was already declared.", text::quoted(name));
            cx.reports.error(SpecRule::Duplicate, site, format!("Duplicate {kind}"), detail);
        }
    }
    all
}

/// etcd has one permission for each range, so `read` and `write` on the same one are joined.
fn permissions(role: &Section, cx: &mut Cx) -> BTreeSet<Permission> {
    const EXAMPLE: &str = "permission \"readwrite\" { prefix = \"/app/\" }";
    let mut ranges: BTreeMap<KeyRange, Access> = BTreeMap::new();
    for block in role.blocks("permission") {
        let section = Section::from_block(role.file, block, "permission block", cx).with_schema(&PERMISSION);
        section.expect(cx);
        let Some(label) = section.name_label(block, "Permission", EXAMPLE, cx) else { continue };
        let Some(access) = Access::ALL.into_iter().find(|access| access.word() == label) else {
            let detail =
                format!("{} is not a permission. Use \"read\", \"write\" or \"readwrite\".", text::quoted(label));
            cx.reports.error(SpecRule::Label, section.site, "Invalid permission", detail);
            continue;
        };
        let Some(keys) = range(&section, cx) else { continue };
        let joined = ranges.entry(keys).or_insert(access);
        *joined = if *joined == access { access } else { Access::ReadWrite };
    }
    ranges.into_iter().map(|(keys, access)| Permission { keys, access }).collect()
}

fn range(section: &Section, cx: &mut Cx) -> Option<KeyRange> {
    let names = ["prefix", "key", "range_end", "from_key"];
    let values = names.map(|name| section.text(name, cx).map(|text| text.value.into_bytes()));
    let detail = match values {
        // The value is unknown, or has been reported.
        _ if names.iter().zip(&values).any(|(name, value)| section.has(name) && value.is_none()) => return None,
        [Some(prefix), None, None, None] => return Some(KeyRange::prefix(&prefix)),
        [None, None, None, Some(key)] => return Some(KeyRange::from_key(&key)),
        [None, Some(key), _, None] if key.is_empty() => "key must not be empty. For all keys, use prefix = \"\".",
        [None, Some(key), Some(end), None] if end <= key => "range_end must come after key.",
        [None, Some(key), end, None] => return Some(KeyRange { key, end: end.unwrap_or_default() }),
        _ => "A permission has prefix, key, key and range_end, or from_key.",
    };
    cx.reports.error(SpecRule::Value, section.site, "Invalid range of keys", detail);
    None
}
