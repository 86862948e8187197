//! Tools that were written for Slack and Mattermost post unchanged. `.ci/common` installs them.

use std::{
    fs,
    net::TcpStream,
    process::{Child, Command, Stdio},
};

use distchat_tests::{
    Chat,
    helpers::{
        command::run,
        webhook::{add_hook, hook_address, post_json},
    },
    skip,
};
use serde_json::json;

use super::wait_listening;

const ALERTMANAGER: &str = "prometheus-alertmanager";
/// Debian's build reads its templates from `/usr/share`, also if the package is unpacked elsewhere.
const WITH_TEMPLATES: &str = r#"mount --bind "$(dirname "$(command -v "$0")")/../share" /usr/share && exec "$0" "$@""#;
const ALERTS: &str = "http://127.0.0.1:9093/api/v2/alerts";
const CLIENTS: &str = r#"
import sys, apprise, slack_sdk
url = sys.argv[1]
section = {"type": "section", "text": {"type": "mrkdwn", "text": ":tada: <http://ci.test/7|build 7> passed"}}
answer = slack_sdk.WebhookClient(url).send(blocks=[section])
assert (answer.status_code, answer.body) == (200, "ok")
assert apprise.Apprise(url.replace("http:", "mmost:").replace("/hooks", "")).notify(title="Disk", body="free < 5% & falling")
"#;

struct KillOnDrop(Child);

impl Drop for KillOnDrop {
    fn drop(&mut self) {
        if self.0.kill().is_ok() {
            self.0.wait().ok();
        }
    }
}

#[test]
#[ignore = "slow"]
fn alertmanager_slack_sdk_and_apprise_post_into_a_team() {
    if !skip::program_or_skip(ALERTMANAGER, ALERTMANAGER)
        || !["slack_sdk", "apprise"].into_iter().all(skip::python_package_or_skip)
    {
        return;
    }
    let Some(lan) = skip::lan_or_skip(2) else { return };
    let ann = lan.host(0).chat("ann").options(["--linger", "0"]).start();
    run(ann.launch(), &["team", "create", "acme"]);
    let local = add_hook(ann.launch(), "acme/general", "ops");
    let remote = local.replace("127.0.0.1", &lan.address(0));
    assert!(lan.on(1, || TcpStream::connect(hook_address(&remote)).is_err()));
    let all_interfaces = hook_address(&local).replace("127.0.0.1", "0.0.0.0");
    let listening = run(ann.launch(), &["hook", "listen", &all_interfaces]);
    assert_eq!(listening[0]["url"], remote);
    let tail = Chat::start(ann.launch().clone().options(["tail", "acme/general", "-f"]));

    let config = json!({
        "route": {"receiver": "chat", "group_by": ["alertname"], "group_wait": "0s"},
        "receivers": [{"name": "chat", "slack_configs": [{"api_url": remote}]}],
    });
    fs::write(lan.host(1).directory().join("alerts.yml"), config.to_string()).unwrap();
    let _running = lan.on(1, || {
        let output = Command::new("python3").args(["-c", CLIENTS, &remote]).env("no_proxy", "*").output().unwrap();
        assert!(output.status.success(), "{output:?}");
        let mut command = Command::new("unshare");
        command.args(["--mount", "sh", "-c", WITH_TEMPLATES, ALERTMANAGER]);
        command.args(["--config.file=alerts.yml", "--storage.path=alerts", "--cluster.listen-address="]);
        command.args([
            "--web.listen-address",
            hook_address(ALERTS),
            "--web.external-url=http://alerts.test",
            "--log.level=error",
        ]);
        let running = KillOnDrop(command.current_dir(lan.host(1).directory()).stdin(Stdio::null()).spawn().unwrap());
        wait_listening(ALERTS);
        assert!(post_json(ALERTS, r#"[{"labels": {"alertname": "DiskFull"}}]"#).starts_with("200"));
        running
    });
    tail.wait_text("[bot] ops: 🎉 build 7 (http://ci.test/7) passed");
    tail.wait_text("[bot] ops: Disk\nfree < 5% & falling");
    tail.wait_text("[bot] ops: 🔴 *[FIRING:1] DiskFull* (http://alerts.test/#/alerts?receiver=chat)");
}
