//! The state of the files on the screen, which is shown in a row below each one's line.

use distchat_client::base::escape::visible;
use distchat_client::features::files::deposit::words;
use distchat_client::features::files::report::{awaited_sender, pace, percent};
use distchat_node::{Code, FileState, FileStatus, Line};

/// The width of the progress bar in columns.
const BAR_WIDTH: u64 = 10;

/// Returns what stands below a file's state, escaped: whether the relay has the file, or whom its download waits for.
pub(super) fn advice(line: &Line) -> Option<String> {
    match words::note(line.body.file()?) {
        Some(phrase) => Some(visible(&phrase).into_owned()),
        None => awaited_sender(line),
    }
}

/// Returns the text of the row below a line, escaped.
pub(super) fn row(line: &Line) -> Option<String> {
    let FileStatus { file, state, relay, .. } = line.body.file()?;
    let id = file.key.id.short();
    let state = match state {
        // The advice says where the file is.
        FileState::Held if relay.is_some() => return None,
        FileState::Held if line.own => "shared from here".to_owned(),
        FileState::Held => format!("downloaded · /get {id} saves it"),
        FileState::Queued => "queued · /cancel".to_owned(),
        FileState::Waiting { done: 0 } => "waiting: nobody online has it".to_owned(),
        FileState::Waiting { done } => format!("waiting at {} %: nobody online has it", percent(*done, file.size)),
        FileState::Fetching { done, rate } => {
            let percent = percent(*done, file.size);
            let pace = pace(file.size.saturating_sub(*done), *rate);
            let bar: String = (0..BAR_WIDTH).map(|at| if at < percent * BAR_WIDTH / 100 { '█' } else { '░' }).collect();
            format!("{bar} {percent} % · {pace} · /cancel")
        }
        FileState::Failed { code, message } if *code != Code::Cancelled => format!("failed: {}", visible(message)),
        _ => format!("/get {id} downloads it"),
    };
    Some(format!("↳ {state}"))
}
