//! Moves a used profile out of the way of `distchat link` or `distchat restore`.

use std::fs;
use std::path::{Path, PathBuf};

use distchat_client::features::service::Service;
use distchat_client::model::question::{self, Question};
use distchat_node::durable::sync_name;
use tokio::task::block_in_place;

use crate::cli::commands::linking::free_path;
use crate::cli::commands::service::{NodelessContext, call_service, handle, report};
use distchat_client::rpc::Problem;
use distchat_node::Code;

/// The user's consent to stop the background program, and to put another profile in the place of this one.
pub(in crate::cli) struct SetAsideConsent<'a> {
    context: &'a NodelessContext<'a>,
    service: Service,
    /// `link` or `restore`.
    verb: &'static str,
    /// The code of a refusal.
    code: Code,
}

impl<'a> SetAsideConsent<'a> {
    /// Asks one question, unless `--set-aside` is given. Changes nothing.
    pub(in crate::cli) async fn ask(
        context: &'a NodelessContext<'a>,
        verb: &'static str,
        has_set_aside_flag: bool,
        code: Code,
    ) -> Result<Self, Problem> {
        let service = block_in_place(|| handle(context.args)).map_err(|failure| Problem { code, ..failure })?;
        let is_running = block_in_place(|| service.is_running());
        let consent = Self { context, service, verb, code };
        let name = &context.args.name;
        consent.check_no_other_holder()?;
        let stop = if is_running { "stop DistributedChat, " } else { "" };
        let steps = format!("{stop}keep that profile and its messages under another name, and {verb} in its place");
        let fact = format!("this computer already has a profile `{name}`");
        let if_unanswered = question::Consent::Withheld { fallback: "nothing is changed" };
        let question = Question::yes_or_no(format!("{fact}. Do you want to {steps}?"), if_unanswered);
        if has_set_aside_flag || context.agrees(&question).await? {
            return Ok(consent);
        }
        let message = format!("{fact}: add --set-aside to {steps}. To use both, choose another --name");
        Err(Problem { message, code })
    }

    /// Fails if the profile is held by anything but the background program, such as a chat. Only the user may end that.
    fn check_no_other_holder(&self) -> Result<(), Problem> {
        let Some(holder) = block_in_place(|| self.service.other_holder()) else { return Ok(()) };
        let name = &self.context.args.name;
        let remedy = holder.remedy();
        let message = format!(
            "profile `{name}` is in use by {holder}: {remedy}. Then {} again with --set-aside, which keeps that \
             profile under another name",
            self.verb
        );
        Err(Problem { message, code: self.code })
    }

    /// Stops the background program. Fails if another process still holds the profile.
    pub(in crate::cli) async fn stop(&self) -> Result<(), Problem> {
        if call_service(&self.service, Service::is_running).await? {
            call_service(&self.service, Service::stop).await??;
            let open = report::command("open", self.context.args);
            self.context.notice(&format!("DistributedChat is stopped: afterwards, open it again with {open}"));
        }
        self.check_no_other_holder()
    }

    /// Renames the stopped profile, and returns its new path.
    pub(in crate::cli) fn set_aside(&self, place: &Path) -> Result<PathBuf, Problem> {
        let kept = block_in_place(|| free_path(place, &format!("before-{}", self.verb)));
        let renamed = block_in_place(|| fs::rename(place, &kept).and_then(|()| sync_name(&kept)));
        renamed.map_err(|error| Problem::unexpected(format!("{} cannot be set aside: {error}", place.display())))?;
        let name = kept.file_name().unwrap_or_default().to_string_lossy();
        let command = |words: &str| report::command_for(&name, words, self.context.args);
        self.context.notice(&format!("after the {}, {} opens the profile that was here", self.verb, command("open")));
        for room in block_in_place(|| distchat_node::inspect::forgetting(&kept)).unwrap_or_default() {
            let forget = command(&format!("forget {room}"));
            self.context
                .notice(&format!("the disappearing messages of {room} stay there until it runs: {forget} erases them"));
        }
        Ok(kept)
    }
}

/// A profile that was renamed. Dropping this renames it back, unless a linked profile has taken its place.
pub(super) struct Aside {
    place: PathBuf,
    kept: PathBuf,
    /// Whether linking has returned an error. It stays `false` if a signal interrupts the command.
    pub(super) has_failed: bool,
}

impl Aside {
    pub(super) fn new(place: PathBuf, consent: &SetAsideConsent<'_>) -> Result<Self, Problem> {
        let kept = consent.set_aside(&place)?;
        Ok(Self { place, kept, has_failed: false })
    }
}

impl Drop for Aside {
    fn drop(&mut self) {
        let undo = || {
            // Without an error, linking has succeeded or was interrupted. Only a linked profile has an account file.
            let is_linked = !self.has_failed && self.place.join("account.cbor").exists();
            if is_linked {
                return Ok(());
            }
            if self.place.exists() {
                fs::remove_dir_all(&self.place)?;
            }
            fs::rename(&self.kept, &self.place)
        };
        if let Err(error) = block_in_place(undo) {
            tracing::warn!(%error, "the profile stays in {}", self.kept.display());
        }
    }
}
