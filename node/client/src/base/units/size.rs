//! Sizes. As in coreutils, `G` and `GiB` are powers of 1024, and `GB` is a power of 1000, which is what the program prints.

use super::ParseError;
use super::number::Number;

const PREFIXES: [[&str; 3]; 4] =
    [["k", "kilo", "kibi"], ["m", "mega", "mebi"], ["g", "giga", "gibi"], ["t", "tera", "tebi"]];

/// Reads a number of bytes.
pub fn size(text: &str) -> Result<u64, String> {
    bytes(text).map_err(|why| why.explain("give a size in bytes, or with a unit, such as 500M, 1.5G or 4 GB"))
}

/// Reads a number of bytes a second. The speed of a link is often given in bits.
pub fn rate(text: &str) -> Result<u64, String> {
    let text = text.replace("Bps", "B");
    let amount = match text.split_once('/') {
        Some((amount, unit)) if unit.trim().eq_ignore_ascii_case("s") => amount.trim(),
        _ => text.trim(),
    };
    let before = |ends: &[&str]| ends.iter().find_map(|end| amount.strip_suffix(end));
    let rate = if let Some(start) = before(&["bit", "bits", "Bit", "BIT", "bps"]) {
        bytes(&format!("{start}B")).map(|bits| bits / 8)
    } else if let Some(start) = amount.strip_suffix('b') {
        // People write `Mb` for both bits and bytes. An error in the number itself is reported first.
        bytes(amount).and(Err(ParseError::Ambiguous(format!("{start}B/s"), format!("{start}bit/s"))))
    } else {
        bytes(amount)
    };
    rate.map_err(|why| why.explain("give the bytes a second, such as 10M, 125 MB or 100 Mbit/s"))
}

fn bytes(text: &str) -> Result<u64, ParseError> {
    let (number, unit) = Number::read(text.trim().trim_start_matches('+'))?;
    let unit = unit.to_lowercase().replace("bytes", "b").replace("byte", "b");
    if matches!(&*unit, "" | "b") && !number.has_decimals() {
        return number.times(1);
    }
    for (power, [short, decimal, binary]) in (1..).zip(PREFIXES) {
        let after_short = unit.strip_prefix(short);
        if after_short == Some("b") || unit.strip_prefix(decimal) == Some("b") {
            return number.times(1000_u64.pow(power));
        }
        if matches!(after_short, Some("" | "i" | "ib")) || unit.strip_prefix(binary) == Some("b") {
            return number.times(1024_u64.pow(power));
        }
    }
    Err(ParseError::Malformed)
}

#[cfg(test)]
mod tests {
    use distchat_node::ByteSize;
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn sizes_are_read_as_typed() {
        for (text, expect) in [
            ("0", 0),
            ("+5K", 5 << 10),
            ("18446744073709551615", u64::MAX),
            ("500M", 500 << 20),
            ("2T", 2 << 40),
            ("1.5G", 3 << 29),
            ("1,5 g", 3 << 29),
            (" 10\u{a0}GiB ", 10 << 30),
            ("4 GB", 4_000_000_000),
            ("4gb", 4_000_000_000),
            (".5 Megabytes", 500_000),
            ("1,000,000 bytes", 1_000_000),
        ] {
            assert_eq!(size(text), Ok(expect), "{text}");
        }
        for wrong in ["", "G", "-1G", "1.5", "1.2.3G", "1,000.500M", "4 GB each", "4 Gbit", "99999999T"] {
            assert!(size(wrong).unwrap_err().contains("500M"), "{wrong}");
        }
        for text in ["1,500 MB", "1.500 MB"] {
            assert_eq!(size(text).unwrap_err(), "this is ambiguous: write 1500 MB, or 1.50 MB");
        }
    }

    #[test]
    fn rates_tell_bits_from_bytes() {
        assert_eq!(rate("10M"), Ok(10 << 20));
        for text in ["125 MB", "125MB/s", "1 Gbit/s", "1000Mbps", "125 MBps", "1 GBIT / s"] {
            assert_eq!(rate(text), Ok(125_000_000), "{text}");
        }
        assert_eq!(rate("100 Mb/s").unwrap_err(), "this is ambiguous: write 100 MB/s, or 100 Mbit/s");
    }

    proptest! {
        #[test]
        fn printed_size_is_read_back(bytes in any::<u64>(), shift in 1..64) {
            let printed = ByteSize(bytes >> shift).to_string();
            prop_assert_eq!(ByteSize(size(&printed).unwrap()).to_string(), printed);
        }
    }
}
