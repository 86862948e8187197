//! `distchat relay --install`: makes the relay a system service of systemd. Everything here blocks.
//!
//! The invariant: no relay's key is lost. A relay that ran by hand is copied, and its files are deleted only once the
//! service runs with the copy. If the service does not start, its earlier settings and program come back.

mod by_hand;
mod options;
mod system;
mod unit;

use std::fs::File;
use std::path::Path;

use distchat_node::relay;
use distchat_node::{Builder, RelayAddress};

use self::by_hand::HandRunRelay;
pub(super) use self::by_hand::record_options;
use self::options::Options;
use self::system::{SavedFile, unusable};
pub(super) use self::unit::{hint_if_installed, report_ready};
use distchat_client::rpc::Problem;

const LOCK: &str = "/run/distchat-relay-install.lock";

/// A service that runs.
pub(super) struct Installed {
    pub(super) address: RelayAddress,
    pub(super) notices: Vec<String>,
}

/// Installs the service, or updates it, and waits until it listens.
pub(super) fn run(config: &Builder) -> Result<Installed, Problem> {
    let given = Options::given(config)?;
    system::check_systemd_and_root()?;
    let lock = File::create(LOCK).map_err(unusable(Path::new(LOCK)))?;
    lock.lock().map_err(unusable(Path::new(LOCK)))?;

    let mut notices = Vec::new();
    let earlier = EarlierService::read()?;
    earlier.check_is_replaceable()?;
    let to_move = choose_relay(config, &given, &mut notices)?;
    let mut options = Options::read(earlier.options.text());
    if let Some(relay) = &to_move {
        options.merge(relay.options(&mut notices)?);
        // The host of a former service would change this relay's address.
        options.remove("--public");
    }
    options.merge(given);

    unit::add_user()?;
    notices.extend(unit::back_up_if_foreign(earlier.unit.text())?);
    unit::save_program()?;
    let program = unit::provide_program()?;
    if let Err(failure) = start(&earlier, &program, &options, to_move.as_ref()) {
        let outcome = match earlier.restore(to_move.as_ref()) {
            Ok(()) => "The relay and its options are as before".to_owned(),
            Err(second) => format!("Going back has failed, too: {}", second.message),
        };
        return Err(Problem::unexpected(format!("{}. {outcome}", failure.message)));
    }

    if let Err(failure) = unit::delete_saved_program() {
        notices.push(failure.message);
    }
    let address = relay::address(Path::new(unit::RELAY_FOLDER))?;
    if let Some(moved) = to_move {
        notices.push(moved.delete_original());
    }
    if options.is_empty() {
        notices.push("it runs with the default limits, and listens on all interfaces".to_owned());
    } else {
        notices.push(format!("its options are in {}: {}", options::FILE, options.line()));
    }
    if program == Path::new(unit::PROGRAM_COPY) {
        notices.push("the service runs a copy of this program: repeat this command after an upgrade".to_owned());
    }
    notices.push(format!("it starts with this computer; to undo that: `sudo systemctl disable --now {}`", unit::NAME));
    Ok(Installed { address, notices })
}

/// Returns the relay that must move to the service. `None` if the service keeps its own, or makes a new one.
fn choose_relay(config: &Builder, given: &Options, notices: &mut Vec<String>) -> Result<Option<HandRunRelay>, Problem> {
    let installed = by_hand::address_in(Path::new(unit::RELAY_FOLDER))?;
    match (HandRunRelay::find(config)?, installed) {
        (Some(found), None) => Ok(Some(found)),
        (None, Some(_)) => Ok(None),
        (Some(found), Some(installed)) => {
            found.check_is_copy_of(&installed)?;
            notices
                .push(format!("{} has a copy of this relay, which the service does not use", found.folder().display()));
            Ok(None)
        }
        (None, None) if given.has("--public") && config.data_dir.is_none() => {
            notices.push("no earlier relay was found, so this one has a new address".to_owned());
            Ok(None)
        }
        (None, None) => Err(Problem::usage(
            "no relay was found: give either --public HOST for a new one, or the --data-dir with which yours ran"
                .to_owned(),
        )),
    }
}

fn start(
    earlier: &EarlierService,
    program: &Path,
    options: &Options,
    to_move: Option<&HandRunRelay>,
) -> Result<(), Problem> {
    earlier.options.replace(&options.written_into(earlier.options.text()))?;
    earlier.unit.replace(&unit::text(program))?;
    unit::reload()?;
    unit::systemctl("stop")?;
    if let Some(relay) = to_move {
        relay.copy_to_service()?;
    }
    unit::systemctl("enable")?;
    unit::start()
}

/// The service as this command has found it. It need not exist.
struct EarlierService {
    unit: SavedFile,
    options: SavedFile,
    was_enabled: bool,
    was_active: bool,
}

impl EarlierService {
    fn read() -> Result<Self, Problem> {
        Ok(Self {
            unit: SavedFile::read(unit::FILE)?,
            options: SavedFile::read(options::FILE)?,
            was_enabled: unit::systemctl("is-enabled").is_ok(),
            was_active: unit::systemctl("is-active").is_ok(),
        })
    }

    /// Fails if the service runs a relay in another folder, whose users would be cut off.
    fn check_is_replaceable(&self) -> Result<(), Problem> {
        let has_key = by_hand::address_in(Path::new(unit::RELAY_FOLDER))?.is_some();
        if has_key || !self.was_active {
            return Ok(());
        }
        Err(Problem::usage(format!(
            "the service runs a relay outside of {}, so nothing was changed. To keep its address, run `sudo systemctl \
             stop {}`, and repeat this command with that relay's --data-dir",
            unit::DATA_DIR,
            unit::NAME
        )))
    }

    fn restore(&self, copied: Option<&HandRunRelay>) -> Result<(), Problem> {
        unit::restore_program()?;
        self.options.restore()?;
        if Path::new(unit::FILE).exists() {
            unit::systemctl("stop")?;
            if !self.was_enabled {
                unit::systemctl("disable")?;
            }
        }
        if copied.is_some() {
            system::delete_folder(Path::new(unit::RELAY_FOLDER))?;
        }
        self.unit.restore()?;
        unit::reload()?;
        if self.was_active {
            unit::start()?;
        }
        Ok(())
    }
}
