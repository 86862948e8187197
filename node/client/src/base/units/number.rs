//! The number before a unit: `15`, `1.5`, `1,5`, `1,000,000`.

use super::ParseError;

/// An exact decimal number. 1.25 has the `digits` 125, and 2 `decimals`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Number {
    digits: u128,
    decimals: u32,
}

impl Number {
    /// Reads the number with which a text begins, and returns the rest.
    pub(super) fn read(text: &str) -> Result<(Self, &str), ParseError> {
        let end = text.find(|c: char| !c.is_ascii_digit() && !".,_".contains(c)).unwrap_or(text.len());
        let (number, rest) = text.split_at(end);
        let number = number.replace('_', "");
        let (whole, fraction) = match number.split(['.', ',']).collect::<Vec<_>>()[..] {
            [whole, three] if three.len() == 3 && whole.starts_with(|c| c != '0') => {
                // `1,500` may have a thousands separator. The suggested decimal has two or four places, which is unambiguous.
                let fraction = match three.strip_suffix('0') {
                    Some(two) => two.to_owned(),
                    None => format!("{three}0"),
                };
                return Err(ParseError::Ambiguous(
                    format!("{whole}{three}{rest}"),
                    format!("{whole}.{fraction}{rest}"),
                ));
            }
            [whole, fraction] => (whole.to_owned(), fraction),
            // A whole number, plain or in groups of thousands.
            [first, ref groups @ ..]
                if groups.iter().all(|group| group.len() == 3) && !has_mixed_separators(&number) =>
            {
                (first.to_owned() + &groups.concat(), "")
            }
            _ => return Err(ParseError::Malformed),
        };
        let digits = (whole + fraction).parse().map_err(|_| ParseError::Malformed)?;
        let decimals = u32::try_from(fraction.len()).map_err(|_| ParseError::Malformed)?;
        Ok((Self { digits, decimals }, rest.trim_start()))
    }

    pub(super) fn has_decimals(self) -> bool {
        self.decimals > 0
    }

    /// Multiplies it by a unit, and rounds down.
    pub(super) fn times(self, unit: u64) -> Result<u64, ParseError> {
        let product = self.digits.checked_mul(unit.into()).ok_or(ParseError::Malformed)?;
        let scale = 10_u128.checked_pow(self.decimals).ok_or(ParseError::Malformed)?;
        u64::try_from(product / scale).map_err(|_| ParseError::Malformed)
    }
}

fn has_mixed_separators(number: &str) -> bool {
    number.contains('.') && number.contains(',')
}
