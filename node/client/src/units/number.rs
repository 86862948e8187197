//! The number before a unit: `15`, `1.5`, `1,5`, `1,000,000`.

use super::Unread;

/// An exact decimal number.
#[derive(Clone, Copy, Debug)]
pub(super) struct Number {
    digits: u128,
    decimals: u32,
}

impl Number {
    /// Reads the number with which a text begins, and returns the rest.
    pub(super) fn read(text: &str) -> Result<(Self, &str), Unread> {
        let end = text.find(|c: char| !c.is_ascii_digit() && !".,_".contains(c)).unwrap_or(text.len());
        let (number, rest) = text.split_at(end);
        let number = number.replace('_', "");
        let (whole, fraction) = match number.split(['.', ',']).collect::<Vec<_>>()[..] {
            [whole, three] if three.len() == 3 && whole.starts_with(|c| c != '0') => {
                let fraction = three.strip_suffix('0').map_or(format!("{three}0"), str::to_owned);
                return Err(Unread::Ambiguous(format!("{whole}{three}{rest}"), format!("{whole}.{fraction}{rest}")));
            }
            [whole, fraction] => (whole.to_owned(), fraction),
            [first, ref groups @ ..] if groups.iter().all(|group| group.len() == 3) && !is_mixed(&number) => {
                (first.to_owned() + &groups.concat(), "")
            }
            _ => return Err(Unread::Malformed),
        };
        let parts = (whole + fraction).parse().ok().zip(u32::try_from(fraction.len()).ok());
        parts.map(|(digits, decimals)| (Self { digits, decimals }, rest.trim_start())).ok_or(Unread::Malformed)
    }

    pub(super) fn has_decimals(self) -> bool {
        self.decimals > 0
    }

    /// Multiplies it by a unit, and rounds down.
    pub(super) fn times(self, unit: u64) -> Result<u64, Unread> {
        let product = self.digits.checked_mul(unit.into()).zip(10_u128.checked_pow(self.decimals));
        product.and_then(|(product, scale)| (product / scale).try_into().ok()).ok_or(Unread::Malformed)
    }
}

fn is_mixed(number: &str) -> bool {
    number.contains('.') && number.contains(',')
}
