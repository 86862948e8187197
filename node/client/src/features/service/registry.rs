//! Starting at login by a value in the registry of Windows. The module `systemd` describes the functions.

use winsafe::{HKEY, RegistryValue, co};

use super::entry::LoginEntry;
use super::failed;
use crate::base::system::System;
use crate::rpc::Problem;

const RUN: &str = r"Software\Microsoft\Windows\CurrentVersion\Run";
/// Where Windows notes its own switch for each value of [`RUN`]. An odd first byte means off.
const APPROVED: &str = r"Software\Microsoft\Windows\CurrentVersion\Explorer\StartupApproved\Run";

fn refused(key: &str, error: co::ERROR) -> Problem {
    failed(format!(r"the registry key HKCU\{key} cannot be used: {error}"))
}

fn if_found<T>(key: &str, result: Result<T, co::ERROR>) -> Result<Option<T>, Problem> {
    match result {
        Err(co::ERROR::FILE_NOT_FOUND) => Ok(None),
        result => result.map(Some).map_err(|error| refused(key, error)),
    }
}

fn read(key: &str, entry: &LoginEntry) -> Result<Option<RegistryValue>, Problem> {
    if_found(key, HKEY::CURRENT_USER.RegGetValue(Some(key), Some(&entry.name), co::RRF::RT_ANY))
}

fn delete(key: &str, entry: &LoginEntry) -> Result<(), Problem> {
    let opened = HKEY::CURRENT_USER.RegOpenKeyEx(Some(key), co::REG_OPTION::default(), co::KEY::SET_VALUE);
    if_found(key, opened.and_then(|key| key.RegDeleteValue(Some(&entry.name)))).map(drop)
}

pub(super) fn find(entry: &LoginEntry) -> Result<Option<String>, Problem> {
    Ok(read(RUN, entry)?.map(|_| format!(r"HKCU\{RUN}\{}", entry.name)))
}

pub(super) fn check_enabled(entry: &LoginEntry) -> Result<(), Problem> {
    match read(APPROVED, entry)? {
        Some(RegistryValue::Binary(bytes)) if bytes.first().is_some_and(|byte| byte & 1 == 1) => {
            Err(failed("it is switched off in the startup apps of Windows"))
        }
        _ => Ok(()),
    }
}

pub(super) fn check_addable(entry: &LoginEntry) -> Result<(), Problem> {
    // Only to see that Windows can start this command line.
    entry.text(System::Windows).map(drop)
}

pub(super) fn add(entry: &LoginEntry) -> Result<(), Problem> {
    let line = RegistryValue::Sz(entry.text(System::Windows)?);
    HKEY::CURRENT_USER.RegSetKeyValue(Some(RUN), Some(&entry.name), line).map_err(|error| refused(RUN, error))?;
    delete(APPROVED, entry)
}

pub(super) fn remove(entry: &LoginEntry) -> Result<(), Problem> {
    delete(RUN, entry)?;
    delete(APPROVED, entry)
}

pub(super) fn start(_: &LoginEntry) -> Option<Result<(), Problem>> {
    None
}

pub(super) fn halt(_: &LoginEntry) {}
