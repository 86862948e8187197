//! An invitation is found in whatever mail and messengers make of it, and is never repeated.

use distchat_tests::{
    Launch, Machine, Terminal,
    helpers::{
        command::{objects, run},
        private::invitation_to,
        screen::enter,
    },
};

use crate::private::secret;

fn invitation(machine: &Machine) -> String {
    let ann = machine.chat("ann").options(["--linger", "0"]);
    run(&ann, &["private", "q3-café"]);
    invitation_to(&ann, "p/q3-café")
}

fn forms(invitation: &str) -> Vec<String> {
    let (start, end) = secret(invitation).split_at(10);
    vec![
        format!("Here you are: \"{invitation}\". See you!"),
        format!("(<{}>)", invitation.to_uppercase()),
        format!("On Monday, ann wrote:\r\n> > join q3-ca\r\n> > fé~{start}\r\n> > {end}.\r\n"),
        format!("“Q3–café∼{start}\u{ad}{end}”"),
        format!("q3-\u{200b}cafe\u{301}\\~{start}\u{200b}{end}"),
        format!("https://example.org/?text=join%20q3-caf%C3%A9%7E{start}%0A{end}&from=mail"),
    ]
}

fn offline(machine: &Machine, name: &str) -> Launch {
    machine.chat(name).options(["--linger", "0"])
}

#[test]
#[ignore = "slow"]
fn every_form_is_accepted_and_held_back() {
    let machine = Machine::loopback();
    let invitation = invitation(&machine);
    let bob = offline(&machine, "bob");
    run(&bob, &["send", "general", "hello"]);
    for form in forms(&invitation) {
        let mail = format!("{}\n{form}", "A long mail, with well-known words in it.\n".repeat(200));
        assert_eq!(objects(&bob.clone().options(["accept"]).run(mail.as_bytes()))[0]["room"], "p/q3-café", "{form}");
        assert_eq!(run(&bob, &["accept", &form])[0]["room"], "p/q3-café", "{form}");
        let sent = bob.clone().options(["send", "general", &form]).run(b"");
        assert!(sent.stderr.concat().contains("has an invitation"), "{sent:?}");
    }
    let chat = machine.chat("cem").room("general").start();
    for form in forms(&invitation) {
        assert_eq!(chat.ask(&format!("/accept {}", form.replace("\r\n", " ")), "joined")["room"], "p/q3-café");
    }
}

#[test]
#[ignore = "slow"]
fn no_form_with_a_typo_is_accepted_or_repeated() {
    let machine = Machine::loopback();
    let invitation = invitation(&machine);
    let bob = offline(&machine, "bob").plain();
    let wrong_digit = if invitation.ends_with('2') { '3' } else { '2' };
    let typo = format!("{}{wrong_digit}", &invitation[..invitation.len() - 1]);
    for form in forms(&typo) {
        for command in ["accept", "decline", "block"] {
            let refused = bob.clone().options([command, &form]).run(b"");
            let said = format!("{refused:?}").to_lowercase();
            assert_ne!(refused.code, Some(0), "{command} {form}: {said}");
            assert!(!said.contains(&secret(&typo)[12..24]), "{command} {form}: {said}");
        }
    }
}

#[test]
fn paste_on_a_terminal_may_be_wrapped() {
    let machine = Machine::loopback();
    let invitation = invitation(&machine);
    let (start, end) = invitation.split_at(20);
    let bob = Terminal::start(offline(&machine, "bob").plain().options(["accept"]), (200, 30));
    bob.wait_text("paste the invitation");
    enter(&bob, &format!("> {start}"));
    bob.wait_text("paste the rest");
    enter(&bob, &format!("> {end}."));
    bob.wait_text("you are in the private room p/q3-café");
}

#[test]
#[ignore = "slow"]
fn invitation_with_a_lost_or_escaped_tilde_is_found() {
    let machine = Machine::loopback();
    let invitation = invitation(&machine);
    let bob = offline(&machine, "bob");
    run(&bob, &["send", "general", "hello"]);
    let (start, end) = secret(&invitation).split_at(10);
    for (tilde, gap) in [("", ""), ("&#126;", ""), ("=7E", ""), ("~", "<wbr>")] {
        let form = format!("q3-café{tilde}{start}{gap}{end}");
        assert_ne!(bob.clone().room(&form).run(b"hello\n").code, Some(0), "{form}");
        let sent = bob.clone().options(["send", "general", &format!("see {form}.")]).run(b"");
        assert!(sent.stderr.concat().contains("has an invitation"), "{sent:?}");
        assert_eq!(run(&bob, &["accept", &form])[0]["room"], "p/q3-café", "{form}");
    }
}
