//! The owner's *phones*: any of their browsers that reach the page through their TLS proxy.
//!
//! The owner's token is printed and never expires, so it is refused through the proxy. A phone signs in with a code that works
//! once and for minutes, and gets the phones' own secret. The code is short enough to type: a page on the home screen of iOS
//! has its own cookies, and a scan cannot open that page.

use std::sync::Mutex;
use std::time::{Duration, SystemTime};

use distchat_client::rpc::{Problem, operations};
use serde::Serialize;
use tokio_util::sync::CancellationToken;

use crate::calls::Caller;
use crate::public_url::PublicUrl;
use crate::saved::{Credential, WebStore};
use crate::{lock, qr_code};
use distchat_node::Code;

pub const CODE_MINUTES: u64 = 5;
/// Crockford's base 32, which has no letters that look like digits. Twelve of them are 60 bits.
const DIGITS: &[u8; 32] = b"0123456789ABCDEFGHJKMNPQRSTVWXYZ";

pub(crate) struct Phones {
    pub url: Option<PublicUrl>,
    code: Mutex<Option<IssuedCode>>,
    signed_out: Mutex<CancellationToken>,
}

struct IssuedCode {
    secret: Credential,
    /// Not an `Instant`, whose clock would stand still while the computer sleeps.
    made: SystemTime,
}

impl IssuedCode {
    fn accepts(&self, given: &str) -> bool {
        let lifetime = Duration::from_secs(60 * CODE_MINUTES);
        self.secret.is(&normalized(given)) && self.made.elapsed().is_ok_and(|age| age < lifetime)
    }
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

    /// Makes a code in place of the last one. Returns `None` if there is no proxy.
    pub(crate) fn new_code(&self) -> Option<PhoneCode> {
        let public_url = self.url.as_ref()?;
        let code = [random_group(), random_group(), random_group()].join("-");
        let url = format!("{public_url}/?token={code}");
        *lock(&self.code) = Some(IssuedCode { secret: normalized(&code).into(), made: SystemTime::now() });
        Some(PhoneCode { code, qr: qr_code(&url), url, minutes: CODE_MINUTES })
    }

    pub(super) fn void_code(&self) {
        *lock(&self.code) = None;
    }

    /// Uses the code up, and returns the phones' secret.
    pub(crate) async fn sign_in(&self, saved: &WebStore, code: &str) -> Result<Credential, Problem> {
        let why = "this code is wrong, used or expired: get a new one on your computer, under Settings › Phone";
        let redeemed = lock(&self.code).take_if(|issued| issued.accepts(code));
        if redeemed.is_none() {
            return Err(Problem::new(Code::Unauthorized, why));
        }
        saved.change(|saved| saved.phone_token.get_or_insert_with(Credential::random).clone()).await
    }

    /// If this is the phones' secret, returns what is cancelled when they are signed out.
    pub(crate) fn with_cookie(&self, saved: &WebStore, cookie: &str) -> Option<CancellationToken> {
        // This comes before the check, so that a sign-out in between still cancels it.
        let signed_out = lock(&self.signed_out).clone();
        let is_valid = saved.read(|saved| saved.phone_token.as_ref().is_some_and(|token| token.is(cookie)));
        is_valid.then_some(signed_out)
    }
}

fn random_group() -> String {
    let bytes: [u8; 4] = rand::random();
    bytes.into_iter().map(|byte| char::from(DIGITS[usize::from(byte) % DIGITS.len()])).collect()
}

/// Ignores case and separators in a typed code, and reads letters that look like digits as those digits.
fn normalized(code: &str) -> String {
    let digits: String = code.chars().filter(char::is_ascii_alphanumeric).collect();
    digits.to_ascii_uppercase().replace('O', "0").replace(['I', 'L'], "1")
}

operations! {
    impl Caller, without stubs;

    #[operation("phone", Read, page = Owner)]
    fn phone(&self, code: Option<String>) -> PhoneStatus {
        let phones = &self.web.phones;
        let is_valid = match (lock(&phones.code).as_ref(), code) {
            (Some(issued), Some(code)) => issued.accepts(&code),
            _ => false,
        };
        Ok(PhoneStatus { url: phones.url.as_ref().map(ToString::to_string), is_valid })
    }

    #[operation("phone-code", Once, page = Owner)]
    fn phone_code(&self) -> PhoneCode {
        self.web.phones.new_code().ok_or_else(|| Problem::new(Code::Usage, "start with --public-url to sign in a phone"))
    }

    #[operation("sign-out-phones", Idempotent, page = Owner)]
    fn sign_out_phones(&self) {
        let phones = &self.web.phones;
        self.web.saved.change(|saved| saved.phone_token = None).await?;
        phones.void_code();
        // Phones that sign in later get a new `CancellationToken`, which is not cancelled.
        std::mem::take(&mut *lock(&phones.signed_out)).cancel();
        Ok(())
    }
}
