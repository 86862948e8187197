//! `distchat lab`: serves the lab, or checks its lessons.

use clap::Args;
use distchat_client::exit::Failure;
use distchat_client::files::blocking;
use distchat_client::stdio::diagnostics::Diagnostics;
use distchat_client::stdio::output;
use distchat_lab::lessons::LESSONS;
use distchat_lab::play::checker::{Agreement, Verdict};
use distchat_lab::play::play;
use distchat_lab::script::Design;
use distchat_web::lab::Server;
use serde_json::json;

use super::opener;

/// Learn how the chat works, on simulated computers.
///
/// Opens a page with seven lessons, which only this computer can reach. It needs no profile and no network, and stores
/// nothing.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Lab {
    /// Do not open the browser
    #[arg(long)]
    no_open: bool,

    /// Serve the page on this port instead of 7662
    #[arg(long, value_name = "PORT")]
    port: Option<u16>,

    /// Run all lessons without a browser; exit with 1 if one does not end as it says
    #[arg(long, conflicts_with = "port")]
    pub(in crate::cli) check: bool,
}

impl Lab {
    pub(in crate::cli) async fn run(&self, json: bool, diagnostics: &Diagnostics) -> Result<(), Failure> {
        if self.check {
            return blocking(move || Ok(check(json))).await?;
        }
        let server = Server::bind(self.port).await?;
        if let Some(notice) = &server.notice {
            diagnostics.say(&format!("* {notice}"));
        }
        let url = server.url();
        let line = if json { json!({ "event": "lab", "url": url }).to_string() } else { format!("the lab: {url}") };
        blocking(move || Ok(output::print(&(line + "\n")))).await??;
        let opening = async {
            if !self.no_open
                && let Err(error) = opener::open(url).await
            {
                diagnostics.say(&format!("* no browser could be opened ({error}): open the URL yourself"));
            }
        };
        tokio::join!(server.run(), opening);
        Ok(())
    }
}

fn check(json: bool) -> Result<(), Failure> {
    let (mut text, mut failed) = (String::new(), Vec::new());
    for (lesson, design) in LESSONS.iter().flat_map(|lesson| Design::ALL.map(|design| (lesson, design))) {
        let verdict = lesson.script(design).and_then(|script| play(&script)).map_err(Failure::unexpected)?.verdict();
        let Verdict { agreement, lost, forged, misordered, violations } = verdict;
        let (converged, ok) = (agreement == Agreement::Agreed, verdict == lesson.expected(design));
        let (lesson, design) = (lesson.id, design.name());
        text += &if json {
            let run = json!({
                "event": "lesson", "lesson": lesson, "design": design, "converged": converged, "ok": ok,
                "lost": lost, "forged": forged, "misordered": misordered, "violations": violations,
            });
            format!("{run}\n")
        } else {
            let counts = [(lost, "lost"), (forged, "forged"), (misordered, "out of order"), (violations, "violations")];
            let harm: String = counts.iter().filter(|it| it.0 > 0).map(|(n, what)| format!(", {n} {what}")).collect();
            let (mark, outcome) = (if ok { "ok" } else { "FAILED" }, if converged { "converged" } else { "diverged" });
            format!("{mark:8}{lesson:18}{design:10}{outcome}{harm}\n")
        };
        failed.extend((!ok).then(|| format!("{lesson} ({design})")));
    }
    output::print(&text)?;
    let failure = || Failure::unexpected(format!("these lessons do not end as they say: {}", failed.join(", ")));
    failed.is_empty().then_some(()).ok_or_else(failure)
}
