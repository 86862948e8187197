//! What a user or a script types: lines, commands, options.

use distchat_client::base::stdio::input::{Splitter, StdinEvent};
use distchat_client::base::units;
use distchat_client::execute::slash::{self, ParsedLine};
use distchat_node::RoomName;

/// Each line must mean something, or be refused with a reason.
pub(super) fn run(bytes: &[u8]) {
    let mut splitter = Splitter::default();
    let mut found = Vec::new();
    // The input comes in pieces, which need not end where lines do.
    for piece in bytes.chunks(7) {
        splitter.feed(piece, &mut found);
    }
    splitter.end(&mut found);
    for line in found {
        let StdinEvent::Line(line) = line else { continue };
        assert!(!line.contains('\n'));
        match slash::read(line.clone()) {
            ParsedLine::Nothing => assert!(line.is_empty()),
            ParsedLine::Text(text) => assert!(line == text || line == format!("/{text}")),
            ParsedLine::Command(_) => assert!(line.starts_with('/')),
            ParsedLine::Wrong(problem) => assert!(line.starts_with('/') && !problem.message.is_empty()),
        }
        if let Ok(name) = RoomName::parse(&line) {
            assert_eq!(RoomName::parse(name.as_str()), Ok(name), "a name is its own normal form");
        }
        // It is enough that these parsers do not panic.
        let _ = units::seconds(&line);
        let _ = units::size(&line);
        let _ = units::lifetime(&line);
        let _ = units::Moment::parse(&line);
    }
}
