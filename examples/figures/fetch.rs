//! The program as users run it fetches a long history: a command with an empty profile, from a daemon.

use std::{fs, path::Path, process::Stdio, time::Instant};

use anyhow::{Result, ensure};
use distchat_tests::Machine;
use tokio::task::block_in_place;

use crate::machine;

pub(crate) async fn run(history: &Path, empty: &Path) -> Result<()> {
    let (host, profile) = (Machine::loopback(), empty.join("node0"));
    fs::create_dir(&profile)?;
    for file in ["key", "history.sqlite3"] {
        fs::copy(history.join("node0").join(file), profile.join(file))?;
    }
    let daemon = block_in_place(|| host.chat("node0").data_dir(empty).room("general").options(["daemon"]).start());
    // It builds its search index first, which must not be measured.
    machine::at_rest(daemon.pid()).await?;
    let mut command = host.chat("new").data_dir(empty).options(["tail", "general", "--sync", "-n", "1"]).command();
    let start = Instant::now();
    let status = block_in_place(|| command.stdout(Stdio::null()).stderr(Stdio::inherit()).status())?;
    ensure!(status.success(), "tail --sync: {status}");
    println!("  {:.1?} from the start of the command to its end", start.elapsed());
    Ok(())
}
