//! The codecs of the probe protocol, and of the echo protocol with which a transfer is tested.

use distchat_crdt::sync::Blob;
use libp2p::StreamProtocol;

use super::wire::{Answer, MAX_FRAME, PROBE_PROTOCOL, Request};
use crate::net::sync::short_frames::ShortFrames;

/// The protocol whose response is its request.
pub(in crate::net) const ECHO_PROTOCOL: StreamProtocol = StreamProtocol::new("/distchat/echo/1");
/// The most bytes in an echo: a dozen full packets.
pub(super) const MAX_ECHO: usize = 16 * 1024;

pub(in crate::net) type ProbeCodec = ShortFrames<Request, Answer, MAX_FRAME>;
pub(in crate::net) type Echo = Blob<MAX_ECHO>;
/// CBOR puts a header of three bytes before the longest echo.
pub(in crate::net) type EchoCodec = ShortFrames<Echo, Echo, { MAX_ECHO + 3 }>;

/// The protocol's name, in libp2p's type.
pub(in crate::net) fn protocol() -> StreamProtocol {
    StreamProtocol::new(PROBE_PROTOCOL)
}

#[cfg(test)]
mod tests {
    use futures::{executor::block_on, io::Cursor};
    use libp2p::request_response::Codec;

    use super::{super::wire::*, *};

    fn bytes(answer: &Answer) -> Vec<u8> {
        let mut io = Cursor::new(Vec::new());
        block_on(ProbeCodec::default().write_response(&protocol(), &mut io, answer.clone())).unwrap();
        io.into_inner()
    }

    fn hex(bytes: &[u8]) -> String {
        bytes.iter().map(|byte| format!("{byte:02x}")).collect()
    }

    #[test]
    fn frames_are_as_the_protocol_says() {
        let request = |request| {
            let mut io = Cursor::new(Vec::new());
            block_on(ProbeCodec::default().write_request(&protocol(), &mut io, request)).unwrap();
            hex(&io.into_inner())
        };
        assert_eq!(request(Request::Who), "00000004".to_owned() + "63" + &hex(b"who"));
        let expect = "0000000d".to_owned() + "a169" + &hex(b"multicast") + "8201";
        assert_eq!(request(Request::Multicast(1, 2)), expect.replace("0000000d", "0000000e") + "02");
        assert_eq!(
            request(Request::Dial(Via::Tcp, 4001, 3)),
            "0000000f".to_owned() + "a164" + &hex(b"dial") + "8363" + &hex(b"tcp") + "190fa103"
        );
        let who = Answer::Who(Who { clock_ms: 1, interface: "e".into(), mdns: true });
        assert_eq!(hex(&bytes(&who)), "0000000a".to_owned() + "a163" + &hex(b"who") + "83016165f5");
    }

    #[test]
    fn oversized_frame_is_not_read() {
        for bytes in [
            &[0, 0, 4, 1][..],
            &[0xff; 8],
            &[0, 0, 0, 1, 0x61],
            &[0, 0, 0, 5, 0x63, b'w', b'h', b'o', 0],
            &[0, 0, 0, 4, 0x63, b'w', b'h', b'o', 0],
        ] {
            let read = block_on(ProbeCodec::default().read_request(&protocol(), &mut Cursor::new(bytes.to_vec())));
            assert!(read.is_err(), "{bytes:?}");
        }
    }

    #[test]
    fn the_longest_answer_fits() {
        let long = || "x".repeat(5000);
        let heard =
            Heard { interface: long(), heard: vec![long(); 50], deaf: Some(long()), mute: Some(long()), echo: true };
        let bytes = bytes(&Answer::Multicast(heard));
        let read = block_on(ProbeCodec::default().read_response(&protocol(), &mut Cursor::new(bytes))).unwrap();
        assert!(matches!(read, Answer::Multicast(heard) if heard.heard.len() == 4));
    }
}
