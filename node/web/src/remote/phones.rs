//! The owner's devices that come through the proxy.
//!
//! The owner's token is printed and never expires, so it opens nothing there. A phone signs in with a code that works once and
//! for minutes, and gets the phones' own secret. The code is short, because a page on the home screen of iOS has its own cookies
//! and cannot be opened by a scan.

use std::sync::Mutex;
use std::time::{Duration, SystemTime};

use distchat_client::rpc::{Problem, operations};
use serde::Serialize;
use tokio_util::sync::CancellationToken;

use crate::calls::Caller;
use crate::public_url::PublicUrl;
use crate::saved::{Credential, Saved};
use crate::{lock, qr_code};

pub const CODE_MINUTES: u64 = 5;
/// Crockford's base 32, which has no letters that look like digits. Twelve of them are 60 bits.
const DIGITS: &[u8; 32] = b"0123456789ABCDEFGHJKMNPQRSTVWXYZ";

pub(crate) struct Phones {
    pub url: Option<PublicUrl>,
    /// The code, and when it was made. A monotonic clock would stand still while the computer sleeps.
    code: Mutex<Option<(Credential, SystemTime)>>,
    signed_out: Mutex<CancellationToken>,
}

#[derive(Serialize)]
pub(crate) struct PhoneCode {
    code: String,
    pub url: String,
    qr: Vec<Vec<bool>>,
    minutes: u64,
}

#[derive(Serialize)]
pub(crate) struct PhoneStatus {
    url: Option<String>,
    /// Whether the code that was asked about still works.
    is_valid: bool,
}

impl Phones {
    pub(crate) fn new(url: Option<PublicUrl>) -> Self {
        Self { url, code: Mutex::default(), signed_out: Mutex::default() }
    }

    /// Makes a code in place of the last one.
    pub(crate) fn new_code(&self) -> Option<PhoneCode> {
        let group = |()| rand::random::<[u8; 4]>().map(|byte| char::from(DIGITS[usize::from(byte) % DIGITS.len()]));
        let code = [(); 3].map(group).map(String::from_iter).join("-");
        let url = format!("{}/?token={code}", self.url.as_ref()?);
        *lock(&self.code) = Some((normalized(&code).into(), SystemTime::now()));
        Some(PhoneCode { code, qr: qr_code(&url), url, minutes: CODE_MINUTES })
    }

    pub(super) fn void_code(&self) {
        *lock(&self.code) = None;
    }

    /// Uses the code up, and returns the phones' secret.
    pub(crate) async fn sign_in(&self, saved: &Saved, code: &str) -> Result<Credential, Problem> {
        let why = "this code is wrong, used or expired: get a new one on your computer, under Settings › Phone";
        lock(&self.code).take_if(|own| is_valid(own, code)).ok_or_else(|| Problem::new("unauthorized", why))?;
        saved.change(|saved| saved.phone_token.get_or_insert_with(Credential::random).clone()).await
    }

    /// If this is the phones' secret, returns what is cancelled when they are signed out.
    pub(crate) fn with_cookie(&self, saved: &Saved, cookie: &str) -> Option<CancellationToken> {
        let signed_out = lock(&self.signed_out).clone();
        saved.read(|saved| saved.phone_token.as_ref().is_some_and(|token| token.is(cookie))).then_some(signed_out)
    }
}

fn is_valid((own, made): &(Credential, SystemTime), given: &str) -> bool {
    own.is(&normalized(given)) && made.elapsed().is_ok_and(|age| age < Duration::from_secs(60 * CODE_MINUTES))
}

/// Forgives what happens when a code is typed.
fn normalized(code: &str) -> String {
    let digits: String = code.chars().filter(char::is_ascii_alphanumeric).collect();
    digits.to_ascii_uppercase().replace('O', "0").replace(['I', 'L'], "1")
}

operations! {
    impl Caller, without stubs;

    #[operation("phone", Read, page = Owner)]
    fn phone(&self, code: Option<String>) -> PhoneStatus {
        let phones = &self.web.phones;
        let is_valid = lock(&phones.code).as_ref().zip(code).is_some_and(|(own, code)| is_valid(own, &code));
        Ok(PhoneStatus { url: phones.url.as_ref().map(ToString::to_string), is_valid })
    }

    #[operation("phone-code", Once, page = Owner)]
    fn phone_code(&self) -> PhoneCode {
        self.web.phones.new_code().ok_or_else(|| Problem::new("usage", "start with --public-url to sign in a phone"))
    }

    #[operation("sign-out-phones", Idempotent, page = Owner)]
    fn sign_out_phones(&self) {
        let phones = &self.web.phones;
        self.web.saved.change(|saved| saved.phone_token = None).await?;
        phones.void_code();
        std::mem::take(&mut *lock(&phones.signed_out)).cancel();
        Ok(())
    }
}
