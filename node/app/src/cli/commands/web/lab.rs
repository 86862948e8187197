//! `distchat lab`: serves the lab, or checks its lessons.

use clap::Args;
use distchat_client::base::stdio::diagnostics::Diagnostics;
use distchat_client::features::files::blocking;
use distchat_client::rpc::{Problem, exit};
use distchat_lab::lessons::LESSONS;
use distchat_lab::play::checker::{Agreement, CheckerVerdict};
use distchat_lab::play::play;
use distchat_lab::script::Design;
use distchat_web::lab::LabServer;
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
    pub(in crate::cli) async fn run(&self, json: bool, diagnostics: &Diagnostics) -> Result<(), Problem> {
        if self.check {
            return blocking(move || Ok(check(json))).await?;
        }
        let server = LabServer::bind(self.port).await?;
        if let Some(notice) = &server.notice {
            diagnostics.say(&format!("* {notice}"));
        }
        let url = server.url();
        let line = if json { json!({ "event": "lab", "url": url }).to_string() } else { format!("the lab: {url}") };
        blocking(move || Ok(exit::print(&(line + "\n")))).await??;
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

fn check(json: bool) -> Result<(), Problem> {
    let mut text = String::new();
    let mut failed = Vec::new();
    for lesson in LESSONS.iter() {
        for design in Design::ALL {
            let script = lesson.script(design).map_err(Problem::unexpected)?;
            let verdict = play(&script).map_err(Problem::unexpected)?.verdict();
            let ok = verdict == lesson.expected(design);
            let run = LessonRun { lesson: lesson.id, design: design.name(), verdict, ok };
            let line = if json { run.json() } else { run.text() };
            text += &line;
            if !ok {
                failed.push(format!("{} ({})", run.lesson, run.design));
            }
        }
    }
    exit::print(&text)?;
    if failed.is_empty() {
        return Ok(());
    }
    Err(Problem::unexpected(format!("these lessons do not end as they say: {}", failed.join(", "))))
}

/// How a lesson has ended with one design.
struct LessonRun<'a> {
    lesson: &'a str,
    design: &'a str,
    verdict: CheckerVerdict,
    /// Whether the lesson predicts this verdict.
    ok: bool,
}

impl LessonRun<'_> {
    fn json(&self) -> String {
        let CheckerVerdict { agreement, lost, forged, misordered, violations } = self.verdict;
        let converged = agreement == Agreement::Agreed;
        let run = json!({
            "event": "lesson", "lesson": self.lesson, "design": self.design, "converged": converged, "ok": self.ok,
            "lost": lost, "forged": forged, "misordered": misordered, "violations": violations,
        });
        format!("{run}\n")
    }

    fn text(&self) -> String {
        let CheckerVerdict { agreement, lost, forged, misordered, violations } = self.verdict;
        let counts = [(lost, "lost"), (forged, "forged"), (misordered, "out of order"), (violations, "violations")];
        let mut harm = String::new();
        for (count, what) in counts {
            if count > 0 {
                harm += &format!(", {count} {what}");
            }
        }
        let mark = if self.ok { "ok" } else { "FAILED" };
        let outcome = if agreement == Agreement::Agreed { "converged" } else { "diverged" };
        format!("{mark:8}{:18}{:10}{outcome}{harm}\n", self.lesson, self.design)
    }
}
