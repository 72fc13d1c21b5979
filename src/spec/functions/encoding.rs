//! JSON, YAML, CSV, base64 and digests.

use base64::Engine as _;
use base64::engine::general_purpose::{GeneralPurpose, PAD, STANDARD};

use super::super::json;
use super::super::text::without_bom;
use super::super::value::Value;
use super::{Function, argument_error, function, table, yaml};
use crate::units::Sha256;

pub const ALL: &[Function] = &[
    function("base64decode", 1, Some(1), |call| {
        let decoder = GeneralPurpose::new(&base64::alphabet::STANDARD, PAD.with_decode_allow_trailing_bits(true));
        let bytes = decoder
            .decode(call.text(0)?.replace(['\r', '\n'], ""))
            .map_err(|_| argument_error(0, "The string is not valid base64."))?;
        let text = String::from_utf8(bytes).map_err(|_| argument_error(0, "The decoded data is not valid UTF-8."))?;
        Ok(Value::String(text))
    }),
    function("base64encode", 1, Some(1), |call| Ok(STANDARD.encode(call.text(0)?).into())),
    function("csvdecode", 1, Some(1), |call| table::decode(&call.text(0)?).map_err(|reason| argument_error(0, reason))),
    function("jsondecode", 1, Some(1), |call| {
        let text = without_bom(&call.text(0)?).to_owned();
        json::check_size(&text)?;
        crate::erased::json::from_str::<serde_json::Value>(&text).map_err(|error| {
            let fault = if json::is_too_deep(&error) { "is nested too deeply" } else { "is not valid JSON" };
            argument_error(0, format!("The string {fault} (line {}, column {}).", error.line(), error.column()))
        })?;
        Ok(json::decode(&text))
    }),
    function("jsonencode", 1, Some(1), |call| Ok(json::encode(&call.take(0)).into())),
    function("sha256", 1, Some(1), |call| Ok(Sha256::of(call.text(0)?.as_bytes()).to_string().into())),
    function("yamldecode", 1, Some(1), |call| yaml::decode(&call.text(0)?).map_err(|reason| argument_error(0, reason))),
];
