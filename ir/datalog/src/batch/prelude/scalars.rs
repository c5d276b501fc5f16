//! Conversions, arithmetic, strings and ranges.

/// Returns the value of a `float`, which is stored as an integer with the same order.
pub fn float(key: i64) -> f64 {
    f64::from_bits((if key < 0 { key ^ i64::MAX } else { key }) as u64)
}

/// Returns the integer that stores a `float`. Both zeros have the same one, and all NaNs have the largest.
pub fn float_key(value: f64) -> i64 {
    let bits = (if value.is_nan() { f64::NAN.abs() } else { value + 0.0 }).to_bits() as i64;
    if bits < 0 { bits ^ i64::MAX } else { bits }
}

/// Formats a `float` with 17 significant digits, as C's `%.17g` does.
pub fn float_column(key: i64) -> String {
    let value = float(key);
    let scientific = format!("{value:.16e}");
    let Some((mantissa, exponent)) = scientific.split_once('e') else { return scientific.to_lowercase() };
    let exponent = exponent.parse::<i32>().unwrap_or(0);
    if !(-4..17).contains(&exponent) {
        return format!("{}e{exponent:+03}", mantissa.trim_end_matches('0').trim_end_matches('.'));
    }
    let fixed = format!("{value:.*}", (16 - exponent) as usize);
    if fixed.contains('.') { fixed.trim_end_matches('0').trim_end_matches('.').to_string() } else { fixed }
}

/// Formats a `float` for `to_string`.
pub fn float_symbol(key: i64) -> String {
    format!("{:.6}", float(key))
}

/// Returns a column of a line of a file, counted from 0.
pub fn read_symbol(text: &str, delimiter: &str, column: usize, file: &str, line: u64) -> String {
    match text.split(delimiter).nth(column) {
        Some(field) => field.to_string(),
        None => panic!("{file}:{}: column {} is missing; columns are separated by {delimiter:?}", line + 1, column + 1),
    }
}

/// Returns a `number` column of a line of a file.
pub fn read_number(text: &str, delimiter: &str, column: usize, file: &str, line: u64) -> i64 {
    let field = read_symbol(text, delimiter, column, file, line);
    let value = parse_integer(field.trim()).and_then(|value| i64::try_from(value).ok());
    value.unwrap_or_else(|| panic!("{file}:{}: column {} is {field:?}, not a `number`", line + 1, column + 1))
}

/// Returns an `unsigned` column of a line of a file.
pub fn read_unsigned(text: &str, delimiter: &str, column: usize, file: &str, line: u64) -> u64 {
    let field = read_symbol(text, delimiter, column, file, line);
    let value = parse_integer(field.trim()).and_then(|value| u64::try_from(value).ok());
    value.unwrap_or_else(|| panic!("{file}:{}: column {} is {field:?}, not `unsigned`", line + 1, column + 1))
}

/// Returns a `float` column of a line of a file.
pub fn read_float(text: &str, delimiter: &str, column: usize, file: &str, line: u64) -> i64 {
    let field = read_symbol(text, delimiter, column, file, line);
    let value = field.trim().parse::<f64>().ok();
    float_key(value.unwrap_or_else(|| panic!("{file}:{}: column {} is {field:?}, not a `float`", line + 1, column + 1)))
}

/// Parses a decimal, hexadecimal or binary integer.
pub fn parse_integer(text: &str) -> Option<i128> {
    match (text.split_once("0x"), text.split_once("0b")) {
        (Some((sign @ ("" | "-"), digits)), _) => i128::from_str_radix(&format!("{sign}{digits}"), 16).ok(),
        (_, Some((sign @ ("" | "-"), digits))) => i128::from_str_radix(&format!("{sign}{digits}"), 2).ok(),
        _ => text.parse::<i128>().ok(),
    }
}

/// Converts the integer at the start of a symbol.
pub fn symbol_to_integer(text: &str, line: u64) -> i128 {
    let text = text.trim_start();
    let value = (1..=text.len().min(80)).rev().find_map(|end| text.get(..end).and_then(parse_integer));
    value.unwrap_or_else(|| panic!("the rule in line {line} converts {text:?}, which is not an integer"))
}

/// Converts the number at the start of a symbol.
pub fn symbol_to_float(text: &str, line: u64) -> f64 {
    let text = text.trim_start();
    let value = (1..=text.len().min(80)).rev().find_map(|end| text.get(..end).and_then(|it| it.parse::<f64>().ok()));
    value.unwrap_or_else(|| panic!("the rule in line {line} converts {text:?}, which is not a number"))
}

/// Returns a divisor, or stops the program if it is zero.
pub fn nonzero(divisor: i64, line: u64) -> i64 {
    assert!(divisor != 0, "the rule in line {line} divides by zero");
    divisor
}

/// Returns `base ^ exponent`, truncated towards zero.
pub fn power(base: i64, exponent: i64) -> i64 {
    match u32::try_from(exponent) {
        Ok(exponent) => base.wrapping_pow(exponent),
        Err(_) if base == 1 || base == -1 => base.pow((exponent & 1) as u32),
        Err(_) => 0,
    }
}

/// Concatenates two symbols.
pub fn cat(first: &str, second: &str) -> String {
    format!("{first}{second}")
}

/// Returns `length` bytes from `start`, or the rest if there are fewer or `length` is negative.
pub fn substr(text: &str, start: i64, length: i64, line: u64) -> String {
    let rest = usize::try_from(start).ok().and_then(|start| text.as_bytes().get(start..)).unwrap_or_default();
    let part = String::from_utf8(rest[..rest.len().min(length as usize)].to_vec());
    part.unwrap_or_else(|_| panic!("the rule in line {line} splits a character of {text:?}: `substr` counts bytes"))
}

/// Returns the integers from `start` up to but excluding `end`. The default step is 1 towards `end`.
pub fn range_number(start: i64, end: i64, step: Option<i64>) -> Vec<i64> {
    let step = step.unwrap_or(if start <= end { 1 } else { -1 });
    let values = std::iter::successors(Some(start), |value| value.checked_add(step).filter(|_| step != 0));
    values.take_while(|value| if step == 0 { *value != end } else { end.cmp(value) == step.cmp(&0) }).collect()
}

/// Returns a range of `unsigned` values.
pub fn range_unsigned(start: u64, end: u64, step: Option<u64>) -> Vec<u64> {
    let values = range_number(start as i64 ^ i64::MIN, end as i64 ^ i64::MIN, step.map(|step| step as i64));
    values.into_iter().map(|value| (value ^ i64::MIN) as u64).collect()
}

/// Returns a range of `float` values.
pub fn range_float(start: i64, end: i64, step: Option<i64>) -> Vec<i64> {
    let (start, end) = (float(start), float(end));
    let step = step.map_or(if start <= end { 1.0 } else { -1.0 }, float);
    let values = std::iter::successors(Some(start), |value| Some(value + step).filter(|next| next != value));
    let is_inside = |value: &f64| if step == 0.0 { *value != end } else { (end - value) * step > 0.0 };
    values.take_while(is_inside).map(float_key).collect()
}

/// Pairs a row with each of the values.
pub fn with_each<T: Clone, U>(row: T, values: Vec<U>) -> Vec<(T, U)> {
    values.into_iter().map(|value| (row.clone(), value)).collect()
}

/// Adds a value to a sum of `float`s and their count.
pub fn add_float(total: (i64, u64), value: f64) -> (i64, u64) {
    (float_key(float(total.0) + value), total.1 + 1)
}
