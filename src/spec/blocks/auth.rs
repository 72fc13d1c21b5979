//! The `auth` block, with its roles and users.

use std::collections::{BTreeMap, BTreeSet};

use hcl_edit::structure::Block;

use super::super::auth::{Auth, User};
use super::super::eval::Each;
use super::super::section::check_characters;
use super::for_each::{self, Repeated};
use super::{client, lists, member};
use crate::spec::dynamic;
use crate::spec::eval::Cx;
use crate::spec::model::Password;
use crate::spec::rule::SpecRule;
use crate::spec::section::{Schema, Section};
use crate::spec::source::FileId;
use crate::spec::text;
use crate::units::{Access, KeyRange, Permission};

const AUTH: Schema = Schema { attributes: &["enabled"], blocks: &["role", "user"] };
const ROLE: Schema = Schema { attributes: &["state", "name", "for_each"], blocks: &["permission"] };
const USER: Schema = Schema { attributes: &["password", "roles", "state", "name", "for_each"], blocks: &[] };
const PERMISSION: Schema = Schema { attributes: &["prefix", "key", "range_end", "from_key"], blocks: &[] };

struct NamedBlock {
    kind: &'static str,
    title: &'static str,
    schema: &'static Schema,
    repeated: Repeated,
}

const MAX_ELEMENTS: usize = 10_000;
const ROLES: NamedBlock = NamedBlock {
    kind: "role",
    title: "role block",
    schema: &ROLE,
    repeated: Repeated { plural: "roles", example: "{ app = \"/app/\" }", max: MAX_ELEMENTS },
};
const USERS: NamedBlock = NamedBlock {
    kind: "user",
    title: "user block",
    schema: &USER,
    repeated: Repeated { plural: "users", example: "{ app = [\"reader\"] }", max: MAX_ELEMENTS },
};

pub fn read(file: FileId, block: &Block, cx: &mut Cx) -> Auth {
    let section = Section::from_block(file, block, "auth block", cx).checked_against(&AUTH, cx);
    let mut auth = Auth { enabled: section.flag("enabled", cx).is_none_or(|flag| flag.value), ..Auth::default() };
    for (name, permissions) in read_named(&section, &ROLES, permissions, cx) {
        match permissions {
            Some(permissions) => auth.roles.extend([(name, permissions)]),
            None => auth.absent_roles.extend([name]),
        }
    }
    for (name, user) in read_named(&section, &USERS, user, cx) {
        match user {
            Some(user) => auth.users.extend([(name, user)]),
            None => auth.absent_users.extend([name]),
        }
    }
    auth
}

fn user(section: &Section, cx: &mut Cx) -> User {
    let password = match cx.optional_secret(|cx| client::password(section, cx)) {
        Ok(password) => password.map(Password::Inline),
        Err(absent) => Some(Password::Absent(absent)),
    };
    User { password, roles: lists::strings(section, "roles", cx).into_iter().map(|role| role.value).collect() }
}

/// Returns what the blocks of one kind declare, by name. `None` stands for `state = "absent"`.
fn read_named<T>(
    auth: &Section,
    named: &NamedBlock,
    read_body: fn(&Section, &mut Cx) -> T,
    cx: &mut Cx,
) -> BTreeMap<String, Option<T>> {
    let kind = named.kind;
    let mut all = BTreeMap::new();
    for block in auth.blocks(kind) {
        let section = Section::from_block(auth.file, block, named.title, cx).with_schema(named.schema);
        for_each::with(Each::Unknown, cx, |cx| section.expect(cx));
        let Some(label) = section.name_label(block, kind, &format!("{kind} \"app\" {{ … }}"), cx) else { continue };
        let mut declare = |default_name: &str, cx: &mut Cx| {
            let site = section.site;
            let body = dynamic::expanded(&section, cx, read_body);
            let body = (!member::is_absent(&section, cx)).then_some(body);
            let name = section.text("name", cx).map_or_else(|| default_name.to_owned(), |name| name.value);
            if name.is_empty() {
                cx.reports.error(
                    SpecRule::Name,
                    site,
                    "Empty name",
                    format!("The name of a {kind} must not be empty."),
                );
            } else if check_characters(site, kind, &name, cx).is_ok() && all.insert(name.clone(), body).is_some() {
                let detail = format!("A {kind} named {} was already declared.", text::quoted(&name));
                cx.reports.error(SpecRule::Duplicate, site, format!("Duplicate {kind}"), detail);
            }
        };
        if !section.has("for_each") {
            declare(label, cx);
        } else if let Some(elements) = for_each::elements(&section, &named.repeated, cx) {
            for_each::repeat(&elements, cx, declare);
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
        _ if names.iter().zip(&values).any(|(name, value)| value.is_none() && !section.is_null(name, cx)) => {
            return None;
        }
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
