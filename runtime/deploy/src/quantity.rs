//! Parses Kubernetes quantities of memory and storage.

/// The number of bytes in a mebibyte.
pub const MIB: f64 = 1_048_576.0;

/// Returns the number of bytes in a quantity such as `10Gi` or `500M`, or `None` if `text` is not one.
pub fn bytes(text: &str) -> Option<f64> {
    let binary = ["Ki", "Mi", "Gi", "Ti", "Pi", "Ei"].into_iter().zip(1..).map(|(unit, at)| (unit, 1024_f64.powi(at)));
    let decimal = ["k", "M", "G", "T", "P", "E"].into_iter().zip(1..).map(|(unit, at)| (unit, 1e3_f64.powi(at)));
    // The API server writes a fractional number of bytes in thousandths.
    let mut units = binary.chain(decimal).chain([("m", 1e-3)]);
    let (number, factor) =
        units.find_map(|(unit, factor)| Some((text.strip_suffix(unit)?, factor))).unwrap_or((text, 1.0));
    number.parse::<f64>().ok().map(|number| (number * factor).ceil()).filter(|bytes| bytes.is_finite() && *bytes >= 0.0)
}

/// Returns a quantity in an object as a number of cores or bytes.
pub(crate) fn amount(quantity: &serde_json::Value) -> Option<f64> {
    let Some(text) = quantity.as_str() else { return quantity.as_f64() };
    let thousandths = text.strip_suffix('m').and_then(|number| number.parse::<f64>().ok());
    thousandths.map(|number| number / 1e3).or_else(|| text.parse().ok()).or_else(|| bytes(text))
}
