//! Splits and joins DER sequences.

use x509_parser::der_parser::asn1_rs::{Any, FromDer as _};

pub const SEQUENCE: u8 = 0x30;
pub const BIT_STRING: u8 = 0x03;

/// Returns the encoded elements of a sequence.
pub fn elements(sequence: &[u8]) -> Option<Vec<&[u8]>> {
    let mut rest = Any::from_der(sequence).ok()?.1.data;
    let mut elements = Vec::new();
    while !rest.is_empty() {
        let after = Any::from_der(rest).ok()?.0;
        elements.push(&rest[..rest.len() - after.len()]);
        rest = after;
    }
    Some(elements)
}

/// Encodes one value whose content is the concatenation of `parts`.
pub fn encode(tag: u8, parts: &[&[u8]]) -> Vec<u8> {
    let content = parts.concat();
    let mut encoded = vec![tag];
    match u8::try_from(content.len()) {
        Ok(short @ ..0x80) => encoded.push(short),
        _ => {
            let length: Vec<u8> = content.len().to_be_bytes().into_iter().skip_while(|byte| *byte == 0).collect();
            encoded.push(0x80 | length.len() as u8);
            encoded.extend(length);
        }
    }
    encoded.extend(content);
    encoded
}
