// Generated from `ir/std/analytics.ir` by `SUKI_BLESS=1 cargo test --test tidy protocols`. Do not edit.

/// Maps a float to an integer that is ordered as by `f64::total_cmp`.
pub fn float_key(value: f64) -> u64 {
    if value.is_sign_negative() { !value.to_bits() } else { value.to_bits() | (1 << 63) }
}

/// Inverts `float_key`.
pub fn key_float(key: u64) -> f64 {
    f64::from_bits(if key >> 63 == 0 { !key } else { key ^ (1 << 63) })
}

/// Parses an RFC 3339 time, or a date in UTC, to milliseconds since 1970. Returns `None` for earlier times and other text.
pub fn unix_ms(text: &str) -> Option<u64> {
    let field = |text: &str, start: usize, end: usize, separator: &str, limit: u64| {
        let digits = text.get(start..end).filter(|it| it.bytes().all(|byte| byte.is_ascii_digit()))?;
        digits.parse::<u64>().ok().filter(|number| *number <= limit && text[..start].ends_with(separator))
    };
    let year = field(text, 0, 4, "", 9_999)?;
    let month = field(text, 5, 7, "-", 12)?.checked_sub(1)? as usize;
    let leap_years = |last: u64| last / 4 - last / 100 + last / 400;
    let earlier = 365 * year.checked_sub(1_970)? + leap_years(year - 1) - leap_years(1_969);
    let lengths = [31, 28 + leap_years(year) - leap_years(year - 1), 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];
    let day = field(text, 8, 10, "-", lengths[month])?.checked_sub(1)?;
    let midnight = 86_400_000 * (earlier + lengths[..month].iter().sum::<u64>() + day);
    if text.len() == 10 {
        return Some(midnight);
    }
    let time = text[10..].strip_prefix(['T', 't', ' '])?;
    let (time, zone) = time.split_at(time.find(['Z', 'z', '+', '-', ' '])?);
    let minutes = 60 * field(time, 0, 2, "", 23)? + field(time, 3, 5, ":", 59)?;
    let seconds = 60 * minutes + field(time, 6, 8, ":", 60)?;
    let fraction = if time.len() == 8 { "0" } else { time[8..].strip_prefix(['.', ','])? };
    field(fraction, 0, fraction.len(), "", u64::MAX)?;
    let millis = fraction.bytes().zip([100, 10, 1]).map(|(digit, unit)| unit * u64::from(digit - b'0'));
    let local = midnight + 1_000 * seconds + millis.sum::<u64>();
    let zone = zone.trim_start();
    let minutes = match zone.len() {
        1 => return zone.eq_ignore_ascii_case("z").then_some(local),
        3 => 0,
        5 => field(zone, 3, 5, "", 59)?,
        6 => field(zone, 4, 6, ":", 59)?,
        _ => return None,
    };
    let offset = |sign: &str| Some(60_000 * (60 * field(zone, 1, 3, sign, 23)? + minutes));
    if zone.starts_with('-') { Some(local + offset("-")?) } else { local.checked_sub(offset("+")?) }
}
